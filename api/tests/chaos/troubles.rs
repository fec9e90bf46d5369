//! Records which faults hit which process and when. The checks use this to ignore what a fault
//! explains.

use std::sync::Mutex;
use std::time::{Duration, Instant};

/// How a fault affects a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// The process is paused or dead, its connection to the booking system is disturbed, or the
    /// machine has stalled.
    /// Its sends may arrive late.
    Sending,
    /// The process cannot reach its database.
    Storing,
    /// Its database connections have ended, but it can open new ones at once.
    Sudden,
    /// The database's clock has just stepped, so a lease may lapse earlier than its worker knows.
    Stepped,
}

#[derive(Clone, Debug)]
struct Trouble {
    kind: Kind,
    /// One process, or `None` for all of them.
    affected: Option<String>,
    from: Instant,
    /// `None` while it lasts.
    to: Option<Instant>,
}

#[derive(Default)]
pub struct Troubles(Mutex<Vec<Trouble>>);

/// The trouble lasts until this is dropped.
pub struct Lasting<'a>(&'a Troubles, usize);

impl Troubles {
    pub fn begin(&self, kind: Kind, affected: Option<&str>) -> Lasting<'_> {
        let mut all = self.0.lock().unwrap();
        all.push(Trouble {
            kind,
            affected: affected.map(str::to_owned),
            from: Instant::now(),
            to: None,
        });
        Lasting(self, all.len() - 1)
    }

    /// Whether one of these kinds hit the process in this period.
    pub fn hit(&self, kinds: &[Kind], process: &str, from: Instant, to: Instant) -> bool {
        let overlaps = |t: &Trouble| t.from <= to && t.to.is_none_or(|end| end >= from);
        let hits_process =
            |t: &Trouble| t.affected.as_deref().is_none_or(|affected| affected == process);
        self.0
            .lock()
            .unwrap()
            .iter()
            .any(|t| kinds.contains(&t.kind) && hits_process(t) && overlaps(t))
    }

    /// Records when the machine stalls, because then the processes stall, too. Passes every delay
    /// to `report` and never returns.
    pub async fn watch_for_stalls(&self, report: impl Fn(Duration)) {
        const TICK: Duration = Duration::from_millis(50);
        const STALL: Duration = Duration::from_millis(150);
        loop {
            let from = Instant::now();
            tokio::time::sleep(TICK).await;
            let late = from.elapsed().saturating_sub(TICK);
            if late > STALL {
                let to = Some(Instant::now());
                self.0.lock().unwrap().push(Trouble {
                    kind: Kind::Sending,
                    affected: None,
                    from,
                    to,
                });
            }
            report(late);
        }
    }
}

impl Drop for Lasting<'_> {
    fn drop(&mut self) {
        self.0.0.lock().unwrap()[self.1].to = Some(Instant::now());
    }
}
