//! Runs one attempt under its lease, from the claim to its outcome.

use entity::key::{Operation, Record};
use entity::lifecycle::{LeaseOrigin, LeasedKey};
use entity::tables::failed_cancellation;
use tracing::Instrument as _;
use tracing::field::Empty;

use super::accepted::AttemptSetup;
use super::attempt::Attempt;
use super::heartbeat::LiveLease;
use super::outcome::{AttemptResult, CancellationOutcome, Outcome};
use super::policy::{self, Trigger};
use super::put_back::PutBack;
use super::settler::Settler;
use super::{attempt_log, cancellation, change, create};
use crate::limiter::QueuePlace;
use crate::process::boot_clock::BootInstant;
use crate::process::telemetry::{TRACE, link_trace};

impl Settler {
    /// Works on the key and returns how the attempt ended. `claim_sent_at` is taken before the
    /// claim or takeover was sent. So this worker believes that its lease ends a little earlier
    /// than it does, never later.
    ///
    /// Dropping the future would stop the work between two steps, so callers run it in a task of
    /// its own ([`Settler::tasks`]). If the task panics or the process stops, the lease expires and
    /// another worker takes over.
    pub async fn run(
        &self,
        leased: LeasedKey,
        claim_sent_at: BootInstant,
        trigger: Trigger,
    ) -> Outcome {
        self.run_attempt(leased, claim_sent_at, trigger, None, AttemptSetup::default())
            .await
            .outcome
    }

    /// Like [`Settler::run`], but the first call uses `place` in the limiter's queue. It waits for
    /// that slot without a timeout, because the caller may have got a 202.
    pub async fn run_attempt(
        &self,
        leased: LeasedKey,
        claim_sent_at: BootInstant,
        trigger: Trigger,
        place: Option<QueuePlace>,
        setup: AttemptSetup,
    ) -> AttemptResult {
        let Record { reference, attempt, operation, .. } = &*leased.record;
        let span = tracing::debug_span!(
            target: TRACE,
            "attempt",
            %reference,
            attempt,
            operation = operation.as_str(),
            outcome = Empty
        );
        if leased.origin != LeaseOrigin::First
            && let Some(first) = &leased.record.trace
        {
            link_trace(&span, first);
        }
        let settings = self.settings();
        let lease = LiveLease::new(&leased, claim_sent_at, settings.lease);
        let mut attempt = Attempt::new(self, &settings, leased, trigger, &lease, place, setup);
        let work = async {
            tokio::select! {
                biased;
                () = lease.renew_until_lost(self.keys()) => Outcome::LeaseLost,
                outcome = load_state_and_dispatch(&mut attempt) => outcome,
            }
        };
        let outcome = work.instrument(span.clone()).await;
        span.record("outcome", outcome.name());
        attempt_log::record_attempt(&attempt, &outcome);
        let awaits_approval = attempt.still_awaits_approval(&outcome) && !attempt.lookup_failed;
        if attempt.record.operation == Operation::Cancel {
            // Box this future, so that it does not enlarge the future of every booking.
            Box::pin(self.record_cancellation_if_failed(
                &attempt.record.reservation_id,
                CancellationOutcome::of(&outcome),
            ))
            .await;
        }
        let awaits_window = outcome == Outcome::Pending && only_awaits_window(&attempt);
        AttemptResult {
            outcome,
            awaits_approval,
            awaits_window,
            has_reached_system: attempt.has_reached_system(),
            needs_rest: attempt.accepted.put_back == Some(PutBack::WorkerRests),
        }
    }

    /// Records a failed cancellation in the reservation's history, and returns `end` unchanged. A
    /// crash just before loses only that entry.
    pub(in crate::engine) async fn record_cancellation_if_failed(
        &self,
        id: &str,
        end: CancellationOutcome,
    ) -> CancellationOutcome {
        if let Some(failure) = end.failure()
            && let Err(error) = failed_cancellation::store(self.keys().db(), id, failure).await
        {
            tracing::warn!(%error, reservation = id, "cannot note why a cancellation failed");
        }
        end
    }
}

/// Whether nothing failed, and the attempt began too early to believe that the call had no effect.
fn only_awaits_window(attempt: &Attempt<'_>) -> bool {
    let situation = attempt.situation();
    let age_at_start_ms =
        situation.unknown_send_age_ms.map(|age| age - attempt.started.elapsed_ms());
    attempt.ended_with_answered_lookup.unwrap_or(!situation.capabilities.lookup)
        && age_at_start_ms.is_some_and(|age| age < attempt.timing().in_flight_window_ms())
}

/// Reads what earlier attempts have stored, and does the work of the key's operation.
async fn load_state_and_dispatch(attempt: &mut Attempt<'_>) -> Outcome {
    if attempt.origin != LeaseOrigin::First {
        // Stop if we cannot read whether the key is marked as not sent. A call could otherwise
        // leave that mark behind, and the next worker would book again.
        let read = || attempt.settler.keys().marks_under_lease(&attempt.record, &attempt.lease);
        let Some(marks) = attempt.retry_statement(read).await else { return Outcome::Pending };
        // A cancellation may have completed the key since the takeover.
        let Some(marks) = marks else { return Outcome::LeaseLost };
        if marks.awaits_approval {
            let Some(row) = attempt
                .retry_statement(|| attempt.settler.keys().find_approval_row(&attempt.record))
                .await
            else {
                return Outcome::Pending;
            };
            attempt.approval = row.map(Box::new);
        }
        attempt.marks = marks;
        attempt.restore_accepted_state();
    }
    if let Some(before) = &attempt.before {
        attempt.replacement_reference.clone_from(&before.booked_as);
    } else if attempt.origin != LeaseOrigin::First || attempt.record.operation != Operation::Create
    {
        match attempt
            .settler
            .latest_reference(attempt.record.operation, &attempt.record.reservation_id)
            .await
        {
            Ok(reference) => attempt.replacement_reference = reference,
            Err(error) => {
                tracing::warn!(%error, "cannot read the booking's reference");
                return attempt.stop().await;
            }
        }
    }
    if attempt.trigger == Trigger::Request
        && attempt.origin == LeaseOrigin::TakeOver
        && !attempt.situation().no_call_in_doubt()
    {
        // Slow down a client that retries quickly. Our lease keeps its further retries out during
        // the pause.
        let pause = policy::pause_before_takeover(attempt.record.attempt)
            .min(attempt.settings().answer_within / 4);
        if !pause.is_zero() {
            attempt.place = None;
            tokio::time::sleep(pause).await;
        }
    }
    match attempt.record.operation {
        Operation::Create => create::run(attempt).await,
        Operation::Change => change::run(attempt).await,
        Operation::Cancel => cancellation::run(attempt).await,
    }
}
