//! The events of one webhook that this process has taken, until their calls end.
//!
//! Taking a batch costs the database little more than taking one event. So the queue grows while
//! the receiver accepts events quickly, and shrinks to the number of calls if it does not.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{DeliveryVerdict, ReceiverResponse};
use crate::process::boot_clock::BootInstant;

/// The most concurrent calls, so that a hanging receiver cannot block the others.
const CALLS: usize = 16;
const MAX_LENGTH: usize = 256;
/// The queue grows while its events are delivered within this time.
const QUICK: Duration = Duration::from_millis(500);
/// An event that has waited this long is not sent. Its call must end before the event is due again.
const MAX_WAIT: Duration = Duration::from_secs(5);
/// How long a receiver's refusal holds without the database. Events that are taken while the pause
/// is being stored would be refused too, and their retries would come ever later.
const STORING_PAUSE: Duration = Duration::from_millis(500);
/// This many gateway errors without a delivery between them pause a webhook. A single one would
/// throttle a receiver that mostly works.
const GATEWAY_ERRORS_TO_PAUSE: u32 = 5;
const GATEWAY_PAUSE_S: i64 = 5;

#[derive(Debug)]
pub(crate) struct EventQueue {
    calls: Semaphore,
    /// Each event in the queue holds a permit.
    places: Arc<Semaphore>,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    length: usize,
    /// When the receiver last asked for a pause, or for no more events.
    refused_at: Option<BootInstant>,
    refusals: u64,
    /// The number of gateway errors since the last delivery.
    gateway_errors: u32,
}

impl Default for EventQueue {
    fn default() -> Self {
        Self {
            calls: Semaphore::new(CALLS),
            places: Arc::new(Semaphore::new(MAX_LENGTH)),
            state: Mutex::new(State {
                length: CALLS,
                refused_at: None,
                refusals: 0,
                gateway_errors: 0,
            }),
        }
    }
}

impl EventQueue {
    /// Begins a batch, unless more than half of the queue is full, or the receiver has just
    /// refused an event. Call it before the events are taken.
    pub(crate) fn next_batch(self: &Arc<Self>) -> Option<Batch> {
        let state = self.state();
        let room = state.length.saturating_sub(MAX_LENGTH - self.places.available_permits());
        let is_refused = state.refused_at.is_some_and(|at| at.elapsed() < STORING_PAUSE);
        (room >= state.length / 2 && !is_refused).then(|| Batch {
            room,
            queue: Arc::clone(self),
            taken_at: BootInstant::now(),
            refusals: state.refusals,
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.places.available_permits() == MAX_LENGTH
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Events that are taken together.
#[derive(Debug)]
pub(crate) struct Batch {
    /// How many events it may have.
    pub room: usize,
    queue: Arc<EventQueue>,
    taken_at: BootInstant,
    /// The receiver's refusals before this batch.
    refusals: u64,
}

impl Batch {
    /// Gives an event its place. The future makes the `call` in its turn. It returns `None` without
    /// a call if the receiver refuses another event first, the turn comes late, or `stop` is
    /// cancelled.
    pub(crate) fn push<F: Future<Output = ReceiverResponse>>(
        &self,
        call: F,
        stop: CancellationToken,
    ) -> impl Future<Output = Option<ReceiverResponse>> + use<F> {
        let (queue, taken_at, refusals) = (Arc::clone(&self.queue), self.taken_at, self.refusals);
        let place = Arc::clone(&queue.places).try_acquire_owned();
        async move {
            let _place = place;
            let _call = match queue.calls.try_acquire() {
                // A slow database must not keep every event from its call.
                Ok(call) => call,
                Err(_) => {
                    let wait = MAX_WAIT.saturating_sub(taken_at.elapsed());
                    stop.run_until_cancelled(timeout(wait, queue.calls.acquire()))
                        .await?
                        .ok()?
                        .ok()?
                }
            };
            if queue.state().refusals != refusals {
                return None;
            }
            let mut response = call.await;
            response.verdict = queue.state().note(response.verdict, taken_at.elapsed());
            Some(response)
        }
    }
}

impl State {
    /// Adapts the queue to a response that came this long after its event was taken. It turns the
    /// last of several gateway errors in a row into a pause.
    fn note(&mut self, mut verdict: DeliveryVerdict, took: Duration) -> DeliveryVerdict {
        let length = match verdict {
            DeliveryVerdict::Delivered if took < QUICK => self.length + 1,
            DeliveryVerdict::Delivered => self.length - 1,
            _ => CALLS,
        };
        self.length = length.clamp(CALLS, MAX_LENGTH);
        if verdict == DeliveryVerdict::Delivered {
            self.gateway_errors = 0;
        } else if verdict == DeliveryVerdict::GatewayError {
            self.gateway_errors = self.gateway_errors.saturating_add(1);
            if self.gateway_errors >= GATEWAY_ERRORS_TO_PAUSE {
                verdict = DeliveryVerdict::Busy { seconds: GATEWAY_PAUSE_S };
            }
        }
        if matches!(verdict, DeliveryVerdict::Busy { .. } | DeliveryVerdict::Gone) {
            self.refused_at = Some(BootInstant::now());
            self.refusals += 1;
        }
        verdict
    }
}

#[cfg(test)]
mod tests {
    use DeliveryVerdict::{Busy, Delivered, Failed, GatewayError, Gone};
    use futures_util::future::join_all;

    use super::*;

    #[test]
    fn only_five_gateway_errors_in_a_row_pause_a_webhook() {
        let queue = EventQueue::default();
        let verdicts = [[GatewayError; 4].as_slice(), &[Delivered], &[GatewayError; 5]].concat();
        let pauses = |verdict| matches!(queue.state().note(verdict, Duration::ZERO), Busy { .. });
        assert_eq!(verdicts.into_iter().position(pauses), Some(9));
    }

    #[test]
    fn the_queue_is_long_only_for_a_quick_receiver_that_works() {
        let queue = Arc::<EventQueue>::default();
        let room_after = |count, verdict, took| {
            (0..count).for_each(|_| _ = queue.state().note(verdict, took));
            queue.next_batch().unwrap().room
        };
        assert_eq!(room_after(100, Delivered, QUICK), CALLS);
        assert_eq!(room_after(1000, Delivered, Duration::ZERO), MAX_LENGTH);
        assert_eq!(room_after(56, Delivered, QUICK), MAX_LENGTH - 56);
        assert_eq!(room_after(1, Failed, Duration::ZERO), CALLS);
    }

    /// Counts the calls for a batch of 100 events that was taken so long ago.
    async fn calls(verdict: DeliveryVerdict, ago: Duration, stop: CancellationToken) -> usize {
        let batch = Arc::<EventQueue>::default().next_batch().unwrap();
        crate::process::boot_clock::skip_for_test(ago);
        let call = async || {
            tokio::time::sleep(Duration::from_millis(50)).await;
            ReceiverResponse { text: String::new(), verdict }
        };
        join_all((0..100).map(|_| batch.push(call(), stop.clone()))).await.iter().flatten().count()
    }

    #[tokio::test]
    async fn a_queued_event_is_not_sent_after_a_refusal_a_long_wait_or_a_stop() {
        let (now, stop) = (Duration::ZERO, CancellationToken::new());
        assert_eq!(calls(Failed, now, stop.clone()).await, 100);
        assert_eq!(calls(Busy { seconds: 1 }, now, stop.clone()).await, CALLS);
        assert_eq!(calls(Gone, now, stop.clone()).await, CALLS);
        assert!(calls(Delivered, MAX_WAIT, stop.clone()).await < 100);
        stop.cancel();
        assert_eq!(calls(Delivered, now, stop).await, CALLS);
    }
}
