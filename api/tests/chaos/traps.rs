//! Traps wait for a rare moment. The booking system then pauses until the fault has happened.

use std::sync::Mutex;
use std::time::Duration;

use tokio::sync::oneshot;

/// A moment at which a fault can strike.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultPoint {
    /// A process is about to learn that it has booked.
    Booked,
    /// A process is about to learn that a scarce item is sold out.
    Refused,
    /// A call had no effect, but its outcome will stay unknown to the process, which may send
    /// again.
    Unknown,
    /// A process has booked, but the response will be lost.
    Lost,
    /// A booking was sent under this reference.
    Sent { reference: String },
}

/// The moment has come. The booking system waits until this is dropped, for at most a second.
pub struct FaultPointGuard {
    pub reference: String,
    /// The process that sent.
    pub process: String,
    _resume: oneshot::Sender<()>,
}

#[derive(Default)]
pub struct FaultTraps(Mutex<Vec<(FaultPoint, oneshot::Sender<FaultPointGuard>)>>);

impl FaultTraps {
    /// Waits for a moment. Returns `None` if it does not come in time.
    pub async fn wait(&self, when: FaultPoint, timeout: Duration) -> Option<FaultPointGuard> {
        let (sender, receiver) = oneshot::channel();
        self.0.lock().unwrap().push((when, sender));
        tokio::time::timeout(timeout, receiver).await.ok()?.ok()
    }

    /// Reports a moment and gives a waiting fault up to a second to act.
    pub async fn reach(&self, now: &FaultPoint, reference: &str, process: &str) {
        let waiting = {
            let mut all = self.0.lock().unwrap();
            all.retain(|(_, sender)| !sender.is_closed());
            all.iter().position(|(when, _)| when == now).map(|at| all.swap_remove(at))
        };
        let Some((_, sender)) = waiting else { return };
        let (resume, resumed) = oneshot::channel();
        if sender
            .send(FaultPointGuard {
                reference: reference.to_owned(),
                process: process.to_owned(),
                _resume: resume,
            })
            .is_ok()
        {
            let _ = tokio::time::timeout(Duration::from_secs(1), resumed).await;
        }
    }
}
