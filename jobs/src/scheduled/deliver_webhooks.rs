//! The webhook job: sends the events that are due.
//!
//! Any number of processes may run it at the same time, because the statement that takes an event
//! also postpones it. If a run dies, its events come up again, so each arrives at least once. Of
//! one reservation or order, an event is sent only after the earlier ones.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use entity::database::{Database, StoreError};
use entity::tables::webhook::{self, DeliveryOutcome, DueEvents, Event, Webhook};
use reqwest::Url;
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use crate::engine::retry::add_jitter_ms;
use crate::process::boot_clock::{BootInstant, millis};
use crate::process::metrics::Metrics;
use crate::webhooks::queue::EventQueue;
use crate::webhooks::{CALL_TIMEOUT, DeliveryVerdict, Receiver, ReceiverResponse};

/// How often a run looks for further webhooks with events.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A run that has caught up with the bookings lets new events gather for this long. It would
/// otherwise spend its statements on a few events at a time.
const GATHER_EVENTS_MS: i64 = 200;
/// A run has caught up if its batch is not full, and has no event older than this.
const NEW_EVENT_MS: i64 = 1000;
/// How long a response waits for others, so that they share a commit.
const GATHER_RESPONSES: Duration = Duration::from_millis(50);
/// A run waits for the end of a shorter pause. The next run, by default after five seconds, would
/// leave a receiver that allows some events per second idle for most of the time.
const SHORT_PAUSE_MS: i64 = 5000;
/// How often a run looks for events while it waits for the end of a pause.
const PAUSE_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// An event that was taken becomes due again after this time, unless its result was stored.
const REDELIVER_AFTER: Duration = CALL_TIMEOUT.saturating_mul(2);
/// How often, and in which batches, a run postpones events that must wait for an earlier one.
const POSTPONE_INTERVAL: Duration = Duration::from_millis(500);
const POSTPONE_BATCH_SIZE: u32 = 128;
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
    queue: Arc<EventQueue>,
}

/// An event, and the response to its call if it had one.
type Delivery = (Event, Option<ReceiverResponse>);
type RunningDeliveries = JoinSet<Delivery>;

/// What a run remembers from one look for events to the next.
#[derive(Default)]
struct Run {
    calls: RunningDeliveries,
    /// The webhooks that had events at the last search, unless a batch has since found none.
    due: Vec<(Arc<EventQueue>, DueEvents)>,
    searched_at: Option<BootInstant>,
    postponed_at: Option<BootInstant>,
    /// When the run last caught up with each webhook.
    caught_up_at: HashMap<i64, BootInstant>,
}

impl Run {
    fn knows(&self, webhook_id: i64) -> bool {
        self.due.iter().any(|(_, due)| due.webhook_id == webhook_id)
    }

    fn lets_events_gather(&self, webhook_id: i64) -> bool {
        self.caught_up_at.get(&webhook_id).is_some_and(|at| at.elapsed_ms() < GATHER_EVENTS_MS)
    }

    fn lets_any_gather(&self) -> bool {
        self.caught_up_at.keys().any(|id| self.lets_events_gather(*id))
    }
}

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
        let mut run = Run::default();
        let mut waits_until_ms = 0;
        loop {
            let is_over = began.elapsed_ms() >= millis(self.time_limit);
            let may_take = failed.is_none() && !stop.is_cancelled() && !is_over;
            // This is read before the events are taken, so the last look comes after the pause.
            let is_waiting =
                may_take && (began.elapsed_ms() < waits_until_ms || run.lets_any_gather());
            if may_take {
                failed = self.start_due_deliveries(&mut run, stop).await.err();
            }
            let calls = &mut run.calls;
            tokio::select! {
                ended = calls.join_next(), if !(is_waiting && calls.is_empty()) => {
                    let Some(ended) = ended else { break };
                    let answers = self.gather_answers(ended, calls).await;
                    // An answer may let the next event of its order go.
                    if answers.iter().any(|(event, _)| !run.knows(event.webhook_id)) {
                        run.searched_at = None;
                    }
                    let wait_ms = self.record_results(answers, &mut report).await;
                    waits_until_ms = waits_until_ms.max(began.elapsed_ms() + wait_ms);
                }
                () = tokio::time::sleep(PAUSE_POLL_INTERVAL), if is_waiting => {}
                () = tokio::time::sleep(POLL_INTERVAL), if may_take => {}
                // A receiver that hangs must not hold up the next run, which calls the others.
                () = tokio::time::sleep(POLL_INTERVAL), if is_over && !stop.is_cancelled() => {
                    tokio::spawn(self.clone().drain_deliveries(std::mem::take(calls)));
                    break;
                }
            }
        }
        let called = self.called.lock().unwrap_or_else(PoisonError::into_inner).clone();
        for receiver in called.into_values().filter_map(|client| client.receiver.ok()) {
            receiver.finish_bodies().await;
        }
        failed.map_or(Ok(report), Err)
    }

    async fn drain_deliveries(self, mut calls: RunningDeliveries) {
        while let Some(ended) = calls.join_next().await {
            let answers = self.gather_answers(ended, &mut calls).await;
            self.record_results(answers, &mut DeliveryReport::default()).await;
        }
    }

    /// Takes the events that are due, and starts their calls.
    async fn start_due_deliveries(
        &self,
        run: &mut Run,
        stop: &CancellationToken,
    ) -> Result<(), StoreError> {
        if run.searched_at.is_some_and(|at| at.elapsed() < POLL_INTERVAL) {
            self.start_batches(run, stop).await?;
            // Only a new search can show that nothing else is due.
            let would_end = run.calls.is_empty() && !run.lets_any_gather();
            if !run.due.is_empty() && !would_end {
                return Ok(());
            }
        }
        let due = webhook::due(&self.db).await?;
        run.due =
            due.into_iter().map(|(hook, events)| (self.client_for(hook).queue, events)).collect();
        run.searched_at = Some(BootInstant::now());
        self.start_batches(run, stop).await
    }

    /// Starts a batch for each known webhook whose queue has room.
    async fn start_batches(
        &self,
        run: &mut Run,
        stop: &CancellationToken,
    ) -> Result<(), StoreError> {
        let hold_ms = millis(REDELIVER_AFTER);
        if !run.due.is_empty()
            && run.postponed_at.is_none_or(|at| at.elapsed() >= POSTPONE_INTERVAL)
        {
            for (_, due) in &run.due {
                let postpone = || {
                    webhook::postpone_blocked_events(&self.db, *due, POSTPONE_BATCH_SIZE, hold_ms)
                };
                while postpone().await? > u64::from(POSTPONE_BATCH_SIZE / 2) {}
            }
            run.postponed_at = Some(BootInstant::now());
        }
        for (queue, due) in std::mem::take(&mut run.due) {
            let batch = queue.next_batch();
            if let Some(batch) = batch.filter(|_| !run.lets_events_gather(due.webhook_id)) {
                let events = webhook::take(&self.db, due, batch.room, hold_ms).await?;
                if events.is_empty() {
                    continue;
                }
                // The secret may have been rotated since the search, and before these events.
                let Some(current) = webhook::find(&self.db, due.webhook_id).await? else {
                    continue;
                };
                let receiver = self.client_for(current).receiver;
                let is_new = |event: &Event| {
                    (0..NEW_EVENT_MS).contains(&(event.now_ms - event.created_at_ms))
                };
                if events.len() < batch.room && events.iter().all(is_new) {
                    run.caught_up_at.insert(due.webhook_id, BootInstant::now());
                }
                for event in events {
                    let response = batch.push(send(receiver.clone(), event.clone()), stop.clone());
                    run.calls.spawn(async move { (event, response.await) });
                }
            }
            run.due.push((queue, due));
        }
        Ok(())
    }

    /// Returns the client for a webhook. It reuses the connections, but takes the current settings,
    /// such as a new secret.
    fn client_for(&self, webhook: Webhook) -> WebhookClient {
        let mut called = self.called.lock().unwrap_or_else(PoisonError::into_inner);
        let id = webhook.id;
        let before = called.get(&id);
        let queue = before.map(|before| Arc::clone(&before.queue)).unwrap_or_default();
        let receiver = match before {
            Some(WebhookClient { receiver: Ok(receiver), .. }) => Ok(receiver.with(webhook)),
            Some(_) | None => Receiver::new(webhook, self.proxy.as_ref()),
        };
        let now = WebhookClient { receiver, queue };
        called.insert(id, now.clone());
        now
    }

    /// Returns this result with those that arrive soon. It waits only for calls of the same webhook,
    /// so a receiver that hangs does not slow the others down.
    async fn gather_answers(
        &self,
        ended: Result<Delivery, JoinError>,
        calls: &mut RunningDeliveries,
    ) -> Vec<Delivery> {
        let until = Instant::now() + GATHER_RESPONSES;
        let mut answers = Vec::from_iter(ended);
        let queue = answers.first().and_then(|(event, _)| {
            let called = self.called.lock().unwrap_or_else(PoisonError::into_inner);
            called.get(&event.webhook_id).map(|client| Arc::clone(&client.queue))
        });
        while queue.as_ref().is_some_and(|queue| !queue.is_empty())
            && let Ok(Some(ended)) = timeout_at(until, calls.join_next()).await
        {
            answers.extend(ended);
        }
        answers.extend(std::iter::from_fn(|| calls.try_join_next()).flatten());
        answers
    }

    /// Stores the results in one commit. Returns how long the run should wait for paused receivers,
    /// in milliseconds.
    async fn record_results(&self, answers: Vec<Delivery>, report: &mut DeliveryReport) -> i64 {
        for answer in answers.iter().filter_map(|(_, answer)| answer.as_ref()) {
            let is_delivered = answer.verdict == DeliveryVerdict::Delivered;
            *(if is_delivered { &mut report.delivered } else { &mut report.failed }) += 1;
            self.metrics.webhook_called(if is_delivered { "delivered" } else { "failed" });
        }
        self.apply_responses(answers).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot store answers of webhooks; their events may be sent again or late");
            0
        })
    }

    async fn apply_responses(&self, answers: Vec<Delivery>) -> Result<i64, StoreError> {
        let mut noted = Vec::new();
        let mut waits_ms = Vec::new();
        let mut busy_s = BTreeMap::<i64, i64>::new();
        let mut gone = BTreeSet::new();
        for (event, answer) in answers {
            let Some(ReceiverResponse { text, verdict }) = answer else {
                noted.push((event, String::new(), DeliveryOutcome::NotSent));
                continue;
            };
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

async fn send(receiver: Result<Receiver, String>, event: Event) -> ReceiverResponse {
    match receiver {
        Ok(receiver) => receiver.send(&event).await,
        Err(why) => ReceiverResponse { text: why, verdict: DeliveryVerdict::Failed },
    }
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
    fn the_pauses_grow_until_the_event_is_given_up() {
        let pause_s = |attempt, busy_s| match retry_or_give_up(attempt, busy_s) {
            DeliveryOutcome::Again { in_ms } => in_ms / 1000,
            DeliveryOutcome::Delivered | DeliveryOutcome::GiveUp | DeliveryOutcome::NotSent => -1,
        };
        assert_eq!([pause_s(1, 0), pause_s(2, 0)], [1, 2]);
        assert!((512..=640).contains(&pause_s(10, 60)));
        let hours = (1..=18).map(|attempt| pause_s(attempt, 0)).sum::<i64>() / 3600;
        assert!((72..=91).contains(&hours), "{hours}");
        assert_eq!([pause_s(19, 0), pause_s(19, 60)], [-1, -1]);
        assert!((60..=75).contains(&pause_s(1, 60)), "as long as the receiver wants");
    }
}
