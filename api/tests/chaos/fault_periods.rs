//! Records which faults hit which process and when. The checks use this to ignore what a fault
//! explains.

use std::sync::Mutex;
use std::time::{Duration, Instant};

/// How a fault affects a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultEffect {
    /// The process is paused or dead, its connection to the booking system is disturbed, or the
    /// machine has stalled. Its calls may arrive late.
    Sending,
    /// The process cannot reach its database.
    Storing,
    /// Its database connections have ended, but it can open new ones immediately.
    Sudden,
    /// The database's clock has just stepped, so a lease may expire earlier than its worker knows.
    Stepped,
}

#[derive(Clone, Debug)]
struct FaultPeriod {
    kind: FaultEffect,
    /// One process, or `None` for all of them.
    affected: Option<String>,
    from: Instant,
    /// `None` while it lasts.
    to: Option<Instant>,
}

#[derive(Default)]
pub struct FaultPeriods(Mutex<Vec<FaultPeriod>>);

/// The trouble lasts until this is dropped.
pub struct FaultPeriodGuard<'a>(&'a FaultPeriods, usize);

impl FaultPeriods {
    pub fn begin(&self, kind: FaultEffect, affected: Option<&str>) -> FaultPeriodGuard<'_> {
        let mut all = self.0.lock().unwrap();
        all.push(FaultPeriod {
            kind,
            affected: affected.map(str::to_owned),
            from: Instant::now(),
            to: None,
        });
        FaultPeriodGuard(self, all.len() - 1)
    }

    /// Whether one of these kinds hit the process in this period.
    pub fn hit(&self, kinds: &[FaultEffect], process: &str, from: Instant, to: Instant) -> bool {
        let overlaps = |t: &FaultPeriod| t.from <= to && t.to.is_none_or(|end| end >= from);
        let hits_process =
            |t: &FaultPeriod| t.affected.as_deref().is_none_or(|affected| affected == process);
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
                self.0.lock().unwrap().push(FaultPeriod {
                    kind: FaultEffect::Sending,
                    affected: None,
                    from,
                    to,
                });
            }
            report(late);
        }
    }
}

impl Drop for FaultPeriodGuard<'_> {
    fn drop(&mut self) {
        self.0.0.lock().unwrap()[self.1].to = Some(Instant::now());
    }
}
