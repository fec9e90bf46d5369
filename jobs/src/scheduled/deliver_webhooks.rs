//! The webhook job: sends the events that are due.
//!
//! Any number of processes may run it at the same time, because the statement that takes an event
//! also postpones it. If a run dies, its events come up again, so each arrives at least once. Of
//! one reservation or order, an event is sent only after the earlier ones.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use entity::database::{Database, StoreError};
use entity::tables::webhook::{self, DeliveryOutcome, Event, Webhook};
use reqwest::Url;
use tokio::sync::Semaphore;
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

use crate::engine::retry::add_jitter_ms;
use crate::process::boot_clock::{BootInstant, millis};
use crate::process::metrics::Metrics;
use crate::webhooks::{CALL_TIMEOUT, DeliveryVerdict, Receiver, ReceiverResponse};

/// The most concurrent calls per webhook, so that a hanging receiver cannot block the others.
const CALLS_PER_WEBHOOK: usize = 16;
/// How often a run looks for events while calls are in flight.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A run waits for the end of a shorter pause. The next run, by default after five seconds, would
/// leave a receiver that allows some events per second idle for most of the time.
const SHORT_PAUSE_MS: i64 = 5000;
/// How often a run looks for events while it waits for the end of a pause.
const PAUSE_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long a receiver's request for a pause holds without the database. Events that are taken
/// while the pause is being stored would be refused too, and their retries would come ever later.
const STORING_PAUSE: Duration = Duration::from_millis(500);
/// This many gateway errors without a delivery between them pause a webhook. A single one would
/// throttle a receiver that mostly works.
const GATEWAY_ERRORS_TO_PAUSE: u32 = 5;
const GATEWAY_PAUSE_S: i64 = 5;
/// An event that was taken becomes due again after this time, unless its result was stored.
const REDELIVER_AFTER: Duration = CALL_TIMEOUT.saturating_mul(2);
/// The batch size for postponing events that must wait for an earlier one.
const POSTPONE_BATCH_SIZE: u32 = 500;
/// How often an event is retried. The pauses double from one second, and add up to three days.
///
/// Standard Webhooks suggests five minutes after the second failure, which would keep a backlog
/// from a receiver that only limits its rate. A 429 has no schedule of its own, because all
/// failures share one count of attempts: after many 429s, a single 500 would end the event.
const RETRIES: i64 = 18;

/// The webhook job. Clones share their HTTP connections.
#[derive(Debug, Clone)]
pub struct DeliverWebhooks {
    pub(super) db: Database,
    /// `WEBHOOK_PROXY`.
    proxy: Option<Url>,
    metrics: Metrics,
    /// After this time a run takes no more events, and lets hanging calls finish in the background.
    pub(super) time_limit: Duration,
    /// The webhooks that this process has called, by their ids.
    called: Arc<Mutex<HashMap<i64, WebhookClient>>>,
}

/// How many deliveries of a run succeeded and failed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct DeliveryReport {
    pub delivered: u64,
    pub failed: u64,
}

/// A webhook that was called before. Its connections stay open, also between runs.
#[derive(Debug, Clone)]
struct WebhookClient {
    receiver: Result<Receiver, String>,
    free: Arc<Semaphore>,
    /// When the receiver last asked for a pause.
    busy_at: Arc<Mutex<Option<BootInstant>>>,
    /// The number of gateway errors since the last delivery.
    gateway_errors: Arc<AtomicU32>,
}

type RunningDeliveries = JoinSet<(Event, ReceiverResponse)>;

impl DeliverWebhooks {
    pub fn new(db: Database, proxy: Option<Url>, metrics: Metrics, time_limit: Duration) -> Self {
        Self { db, proxy, metrics, time_limit, called: Arc::default() }
    }

    /// Runs until nothing is due and no short pause lasts, the time is up, or `stop` is cancelled.
    ///
    /// # Errors
    /// [`StoreError`]: the next run goes on.
    pub async fn run_once(&self, stop: &CancellationToken) -> Result<DeliveryReport, StoreError> {
        let began = BootInstant::now();
        let mut report = DeliveryReport::default();
        let mut failed = None;
        let mut calls = RunningDeliveries::new();
        let mut postponed_at: Option<BootInstant> = None;
        let mut waits_until_ms = 0;
        loop {
            let is_over = began.elapsed_ms() >= millis(self.time_limit);
            let may_take = failed.is_none() && !stop.is_cancelled() && !is_over;
            // This is read before the events are taken, so the last look comes after the pause.
            let is_waiting = may_take && began.elapsed_ms() < waits_until_ms;
            if may_take {
                let postpones = postponed_at.is_none_or(|at| at.elapsed() >= POLL_INTERVAL);
                failed = self.start_due_deliveries(&mut calls, postpones).await.err();
                postponed_at = if postpones { Some(BootInstant::now()) } else { postponed_at };
            }
            tokio::select! {
                ended = calls.join_next(), if !(is_waiting && calls.is_empty()) => {
                    let Some(ended) = ended else { break };
                    let wait_ms = self.record_results(ended, &mut calls, &mut report).await;
                    waits_until_ms = waits_until_ms.max(began.elapsed_ms() + wait_ms);
                }
                () = tokio::time::sleep(PAUSE_POLL_INTERVAL), if is_waiting => {}
                () = tokio::time::sleep(POLL_INTERVAL), if may_take => {}
                // A receiver that hangs must not hold up the next run, which calls the others.
                () = tokio::time::sleep(POLL_INTERVAL), if is_over && !stop.is_cancelled() => {
                    tokio::spawn(self.clone().drain_deliveries(calls));
                    break;
                }
            }
        }
        failed.map_or(Ok(report), Err)
    }

    async fn drain_deliveries(self, mut calls: RunningDeliveries) {
        while let Some(ended) = calls.join_next().await {
            self.record_results(ended, &mut calls, &mut DeliveryReport::default()).await;
        }
    }

    /// Takes the events that are due, and starts their calls. With `postpones`, it first postpones
    /// the events that must wait for an earlier one.
    async fn start_due_deliveries(
        &self,
        calls: &mut RunningDeliveries,
        postpones: bool,
    ) -> Result<(), StoreError> {
        for webhook in webhook::due(&self.db).await? {
            let id = webhook.id;
            let postpone = || {
                webhook::postpone_blocked_events(
                    &self.db,
                    id,
                    POSTPONE_BATCH_SIZE,
                    millis(REDELIVER_AFTER),
                )
            };
            while postpones && postpone().await? > u64::from(POSTPONE_BATCH_SIZE / 2) {}
            let WebhookClient { receiver, free, busy_at, gateway_errors } =
                self.client_for(webhook);
            let last_busy = *busy_at.lock().unwrap_or_else(PoisonError::into_inner);
            if last_busy.is_some_and(|at| at.elapsed() < STORING_PAUSE) {
                continue;
            }
            // Wait until half of the permits are free, because taking a batch costs the database no
            // more than taking one event.
            if free.available_permits() < CALLS_PER_WEBHOOK / 2 {
                continue;
            }
            for event in
                webhook::take(&self.db, id, free.available_permits(), millis(REDELIVER_AFTER))
                    .await?
            {
                let (receiver, busy_at) = (receiver.clone(), Arc::clone(&busy_at));
                let gateway_errors = Arc::clone(&gateway_errors);
                let permit = Arc::clone(&free).acquire_owned().await;
                calls.spawn(async move {
                    let _permit = permit;
                    let mut answer = match receiver {
                        Ok(receiver) => receiver.send(&event).await,
                        Err(why) => {
                            ReceiverResponse { text: why, verdict: DeliveryVerdict::Failed }
                        }
                    };
                    answer.verdict = count_gateway_errors(answer.verdict, &gateway_errors);
                    if matches!(answer.verdict, DeliveryVerdict::Busy { .. }) {
                        *busy_at.lock().unwrap_or_else(PoisonError::into_inner) =
                            Some(BootInstant::now());
                    }
                    (event, answer)
                });
            }
        }
        Ok(())
    }

    /// Returns the client for a webhook. It reuses the connections, but takes the current settings,
    /// such as a new secret.
    fn client_for(&self, webhook: Webhook) -> WebhookClient {
        let mut called = self.called.lock().unwrap_or_else(PoisonError::into_inner);
        let before = called.get(&webhook.id);
        let free = before.map_or_else(
            || Arc::new(Semaphore::new(CALLS_PER_WEBHOOK)),
            |before| Arc::clone(&before.free),
        );
        let busy_at = before.map(|before| Arc::clone(&before.busy_at)).unwrap_or_default();
        let gateway_errors =
            before.map(|before| Arc::clone(&before.gateway_errors)).unwrap_or_default();
        let id = webhook.id;
        let receiver = match before {
            Some(WebhookClient { receiver: Ok(receiver), .. }) => Ok(receiver.with(webhook)),
            Some(_) | None => Receiver::new(webhook, self.proxy.as_ref()),
        };
        let now = WebhookClient { receiver, free, busy_at, gateway_errors };
        called.insert(id, now.clone());
        now
    }

    /// Stores this result, and all others that have arrived meanwhile, in one commit. Returns how
    /// long the run should wait for paused receivers, in milliseconds.
    async fn record_results(
        &self,
        ended: Result<(Event, ReceiverResponse), JoinError>,
        calls: &mut RunningDeliveries,
        report: &mut DeliveryReport,
    ) -> i64 {
        let more = std::iter::from_fn(|| calls.try_join_next());
        let answers: Vec<_> = std::iter::once(ended).chain(more).flatten().collect();
        for (_, answer) in &answers {
            let is_delivered = answer.verdict == DeliveryVerdict::Delivered;
            *(if is_delivered { &mut report.delivered } else { &mut report.failed }) += 1;
            self.metrics.webhook_called(if is_delivered { "delivered" } else { "failed" });
        }
        self.apply_responses(answers).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot store answers of webhooks; their events may be sent again or late");
            0
        })
    }

    async fn apply_responses(
        &self,
        answers: Vec<(Event, ReceiverResponse)>,
    ) -> Result<i64, StoreError> {
        let mut noted = Vec::new();
        let mut waits_ms = Vec::new();
        let mut busy_s = BTreeMap::<i64, i64>::new();
        let mut gone = BTreeSet::new();
        for (event, ReceiverResponse { text, verdict }) in answers {
            let next = match verdict {
                DeliveryVerdict::Delivered => DeliveryOutcome::Delivered,
                DeliveryVerdict::Gone => DeliveryOutcome::Again { in_ms: 0 },
                DeliveryVerdict::Failed | DeliveryVerdict::GatewayError => {
                    retry_or_give_up(event.attempts, 0)
                }
                DeliveryVerdict::Busy { seconds } => {
                    let longest = busy_s.entry(event.webhook_id).or_default();
                    *longest = seconds.max(*longest);
                    let next = retry_or_give_up(event.attempts, seconds);
                    waits_ms.push(seconds * 1000);
                    // The refused event is due a little after the pause.
                    if let DeliveryOutcome::Again { in_ms } = next {
                        waits_ms.push(in_ms);
                    }
                    next
                }
            };
            if verdict == DeliveryVerdict::Gone {
                gone.insert(event.webhook_id);
            } else if next == DeliveryOutcome::GiveUp {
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
        webhook::answered(&self.db, &noted).await?;
        Ok(waits_ms.into_iter().filter(|ms| *ms < SHORT_PAUSE_MS).max().unwrap_or(0))
    }
}

/// Turns the last of several gateway errors in a row into a pause.
fn count_gateway_errors(verdict: DeliveryVerdict, count: &AtomicU32) -> DeliveryVerdict {
    match verdict {
        DeliveryVerdict::Delivered => count.store(0, Ordering::Relaxed),
        DeliveryVerdict::GatewayError
            if count.fetch_add(1, Ordering::Relaxed) >= GATEWAY_ERRORS_TO_PAUSE - 1 =>
        {
            return DeliveryVerdict::Busy { seconds: GATEWAY_PAUSE_S };
        }
        _ => {}
    }
    verdict
}

/// Decides whether and when to retry after this failed attempt. `busy_s` is the receiver's
/// `Retry-After`.
fn retry_or_give_up(attempt: i64, busy_s: i64) -> DeliveryOutcome {
    if !(1..=RETRIES).contains(&attempt) {
        return DeliveryOutcome::GiveUp;
    }
    let pause_s = 1_i64 << (attempt - 1);
    DeliveryOutcome::Again { in_ms: add_jitter_ms(pause_s.max(busy_s) * 1000) }
}

impl DeliveryReport {
    /// Summarises the run for the log. Returns `None` if nothing was due.
    pub(crate) fn sentence(&self) -> Option<String> {
        (*self != Self::default())
            .then(|| format!("{} delivered, {} failed", self.delivered, self.failed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_five_gateway_errors_in_a_row_pause_a_webhook() {
        use DeliveryVerdict::{Busy, Delivered, GatewayError};
        let count = AtomicU32::default();
        let verdicts = [[GatewayError; 4].as_slice(), &[Delivered], &[GatewayError; 5]].concat();
        let first_pause = verdicts
            .into_iter()
            .position(|verdict| matches!(count_gateway_errors(verdict, &count), Busy { .. }));
        assert_eq!(first_pause, Some(9));
    }

    #[test]
    fn the_pauses_grow_until_the_event_is_given_up() {
        let pause_s = |attempt, busy_s| match retry_or_give_up(attempt, busy_s) {
            DeliveryOutcome::Again { in_ms } => in_ms / 1000,
            DeliveryOutcome::Delivered | DeliveryOutcome::GiveUp => -1,
        };
        assert_eq!([pause_s(1, 0), pause_s(2, 0)], [1, 2]);
        assert!((512..=640).contains(&pause_s(10, 60)));
        let hours = (1..=18).map(|attempt| pause_s(attempt, 0)).sum::<i64>() / 3600;
        assert!((72..=91).contains(&hours), "{hours}");
        assert_eq!([pause_s(19, 0), pause_s(19, 60)], [-1, -1]);
        assert!((60..=75).contains(&pause_s(1, 60)), "as long as the receiver wants");
    }
}
