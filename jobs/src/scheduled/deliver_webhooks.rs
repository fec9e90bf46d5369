//! The webhook job: sends the events that are due.
//!
//! Any number of processes may run it at once, because the statement that takes an event also
//! postpones it. If a run dies, its events come up again, so each arrives at least once. Of one
//! reservation or order, an event is sent only after the earlier ones.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use entity::database::{Database, StoreError};
use entity::tables::webhook::{self, Event, Next, Webhook};
use tokio::sync::Semaphore;
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

use crate::engine::retry::add_jitter_ms;
use crate::process::boot_clock::{BootInstant, millis};
use crate::process::metrics::Metrics;
use crate::webhooks::{Answer, CALL_TIMEOUT, Receiver, Verdict};

/// The most concurrent calls per webhook, so that a hanging receiver cannot block the others.
const CALLS: usize = 16;
/// How often a run looks for events while calls are under way.
const TAKE_AGAIN: Duration = Duration::from_secs(1);
/// An event that was taken becomes due again after this time, unless its result was stored.
const HOLD: Duration = CALL_TIMEOUT.saturating_mul(2);
/// The batch size for postponing events that must wait for an earlier one.
const POSTPONE_AT_ONCE: u32 = 500;
/// The pauses between the attempts for one event, in seconds, as Standard Webhooks recommends.
const PAUSES_S: [i64; 9] = [5, 300, 1800, 7200, 18_000, 36_000, 50_400, 72_000, 86_400];

/// The webhook job. Clones share their HTTP connections.
#[derive(Debug, Clone)]
pub struct DeliverWebhooks {
    pub(super) db: Database,
    metrics: Metrics,
    /// After this time a run takes no more events, and lets hanging calls finish in the background.
    pub(super) time_limit: Duration,
    /// The webhooks that this process has called, by their ids.
    called: Arc<Mutex<HashMap<i64, Called>>>,
}

/// How many deliveries of a run succeeded and failed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DeliveryReport {
    pub delivered: u64,
    pub failed: u64,
}

/// A webhook that was called before. Its connections stay open, also between runs.
#[derive(Debug, Clone)]
struct Called {
    receiver: Result<Receiver, String>,
    free: Arc<Semaphore>,
}

type Calls = JoinSet<(Event, Answer)>;

impl DeliverWebhooks {
    #[must_use]
    pub fn new(db: Database, metrics: Metrics, time_limit: Duration) -> Self {
        Self { db, metrics, time_limit, called: Arc::default() }
    }

    /// Runs until nothing is due, the time is up, or `stop` is cancelled.
    ///
    /// # Errors
    /// [`StoreError`]: the next run goes on.
    pub async fn run_once(&self, stop: &CancellationToken) -> Result<DeliveryReport, StoreError> {
        let began = BootInstant::now();
        let mut report = DeliveryReport::default();
        let mut failed = None;
        let mut calls = Calls::new();
        let mut postponed_at: Option<BootInstant> = None;
        loop {
            let is_over = began.elapsed_ms() >= millis(self.time_limit);
            let may_take = failed.is_none() && !stop.is_cancelled() && !is_over;
            if may_take {
                let postpones = postponed_at.is_none_or(|at| at.elapsed() >= TAKE_AGAIN);
                failed = self.take(&mut calls, postpones).await.err();
                postponed_at = if postpones { Some(BootInstant::now()) } else { postponed_at };
            }
            tokio::select! {
                ended = calls.join_next() => match ended {
                    None => break,
                    Some(ended) => self.note(ended, &mut calls, &mut report).await,
                },
                () = tokio::time::sleep(TAKE_AGAIN), if may_take => {}
                // A receiver that hangs must not hold up the next run, which calls the others.
                () = tokio::time::sleep(TAKE_AGAIN), if is_over && !stop.is_cancelled() => {
                    tokio::spawn(self.clone().finish(calls));
                    break;
                }
            }
        }
        failed.map_or(Ok(report), Err)
    }

    async fn finish(self, mut calls: Calls) {
        while let Some(ended) = calls.join_next().await {
            self.note(ended, &mut calls, &mut DeliveryReport::default()).await;
        }
    }

    /// Takes the events that are due, and starts their calls. With `postpones`, it first postpones
    /// the events that must wait for an earlier one.
    async fn take(&self, calls: &mut Calls, postpones: bool) -> Result<(), StoreError> {
        for webhook in webhook::due(&self.db).await? {
            let id = webhook.id;
            let postpone =
                || webhook::postpone_waiting(&self.db, id, POSTPONE_AT_ONCE, millis(HOLD));
            while postpones && postpone().await? > u64::from(POSTPONE_AT_ONCE / 2) {}
            let Called { receiver, free } = self.called(webhook);
            // Wait until half of the permits are free, because taking a batch costs the database no
            // more than taking one event.
            if free.available_permits() < CALLS / 2 {
                continue;
            }
            for event in webhook::take(&self.db, id, free.available_permits(), millis(HOLD)).await?
            {
                let receiver = receiver.clone();
                let permit = Arc::clone(&free).acquire_owned().await;
                calls.spawn(async move {
                    let _permit = permit;
                    let answer = match receiver {
                        Ok(receiver) => receiver.send(&event).await,
                        Err(why) => Answer { text: why, verdict: Verdict::Failed },
                    };
                    (event, answer)
                });
            }
        }
        Ok(())
    }

    /// Returns the client for a webhook. It reuses the connections, but takes the current settings,
    /// such as a new secret.
    fn called(&self, webhook: Webhook) -> Called {
        let mut called = self.called.lock().unwrap_or_else(PoisonError::into_inner);
        let before = called.get(&webhook.id);
        let free = before
            .map_or_else(|| Arc::new(Semaphore::new(CALLS)), |before| Arc::clone(&before.free));
        let id = webhook.id;
        let receiver = match before {
            Some(Called { receiver: Ok(receiver), .. }) => Ok(receiver.with(webhook)),
            Some(_) | None => Receiver::new(webhook),
        };
        let now = Called { receiver, free };
        called.insert(id, now.clone());
        now
    }

    /// Stores this result, and all others that have arrived meanwhile, in one commit.
    async fn note(
        &self,
        ended: Result<(Event, Answer), JoinError>,
        calls: &mut Calls,
        report: &mut DeliveryReport,
    ) {
        let more = std::iter::from_fn(|| calls.try_join_next());
        let answers: Vec<_> = std::iter::once(ended).chain(more).flatten().collect();
        for (_, answer) in &answers {
            let is_delivered = answer.verdict == Verdict::Delivered;
            *(if is_delivered { &mut report.delivered } else { &mut report.failed }) += 1;
            self.metrics.webhook_called(if is_delivered { "delivered" } else { "failed" });
        }
        if let Err(error) = self.store(answers).await {
            tracing::warn!(%error, "cannot store answers of webhooks; their events are sent again");
        }
    }

    async fn store(&self, answers: Vec<(Event, Answer)>) -> Result<(), StoreError> {
        let mut noted = Vec::new();
        let mut busy_s = BTreeMap::<i64, i64>::new();
        let mut gone = BTreeSet::new();
        for (event, Answer { text, verdict }) in answers {
            let next = match verdict {
                Verdict::Delivered => Next::Delivered,
                Verdict::Gone => Next::Again { in_ms: 0 },
                Verdict::Failed => after_failure(event.attempts, 0),
                Verdict::Busy { seconds } => {
                    let longest = busy_s.entry(event.webhook_id).or_default();
                    *longest = seconds.max(*longest);
                    after_failure(event.attempts, seconds)
                }
            };
            if verdict == Verdict::Gone {
                gone.insert(event.webhook_id);
            } else if next == Next::GiveUp {
                tracing::warn!(
                    webhook = event.webhook_id,
                    event = event.id,
                    answer = text,
                    "gave up an event; see `reservation-ctl webhook send-again`"
                );
            }
            noted.push((event, text, next));
        }
        for (id, seconds) in busy_s {
            webhook::pause(&self.db, id, seconds * 1000).await?;
        }
        for id in gone {
            webhook::disable(&self.db, id).await?;
            tracing::warn!(
                webhook = id,
                "a webhook answered 410 and is switched off; its events wait for `reservation-ctl \
                 webhook enable`"
            );
        }
        webhook::answered(&self.db, &noted).await
    }
}

/// Decides whether and when to retry after this failed attempt. `busy_s` is the receiver's
/// `Retry-After`.
fn after_failure(attempt: i64, busy_s: i64) -> Next {
    let pause_s = usize::try_from(attempt - 1).ok().and_then(|retry| PAUSES_S.get(retry));
    pause_s.map_or(Next::GiveUp, |pause_s| Next::Again {
        in_ms: add_jitter_ms((*pause_s).max(busy_s) * 1000),
    })
}

impl DeliveryReport {
    /// Summarises the run for the log. Returns `None` if nothing was due.
    #[must_use]
    pub fn sentence(&self) -> Option<String> {
        (*self != Self::default())
            .then(|| format!("{} delivered, {} failed", self.delivered, self.failed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pauses_grow_until_the_event_is_given_up() {
        let pause_s = |attempt, busy_s| match after_failure(attempt, busy_s) {
            Next::Again { in_ms } => in_ms / 1000,
            Next::Delivered | Next::GiveUp => -1,
        };
        assert!((5..=6).contains(&pause_s(1, 0)));
        assert!((300..=375).contains(&pause_s(2, 0)));
        assert!((86_400..=108_000).contains(&pause_s(9, 0)));
        assert_eq!(pause_s(10, 60), -1);
        assert!((60..=75).contains(&pause_s(1, 60)), "as long as the receiver wants");
    }
}
