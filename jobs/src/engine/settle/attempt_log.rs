//! Writes the calls and the end of an attempt to the metrics, the log and the call log.

use entity::key::{Operation, Record};
use entity::lifecycle::LeaseOrigin;
use entity::tables::attempt_journal::Entry;
use entity::tables::call_log_words::EntryKind;

use super::attempt::Attempt;
use super::call_log::CallEntry;
use super::outcome::Outcome;
use super::policy::Trigger;
use crate::booking::adapter::{Fault, FaultClass};
use crate::process::boot_clock::BootInstant;
use crate::process::telemetry::REQUEST_ID;

/// The log target of these lines. It must not change, because operators filter by it.
const LOG_TARGET: &str = "jobs::engine::settle::attempt";

/// Whether the call log leaves out what only repeats a failure. It keeps attempts 1, 2, 4, 8 and so
/// on, so a request that fails for a day leaves a dozen.
fn is_left_out(attempt: &Attempt<'_>) -> bool {
    attempt.only_repeats_failure() && !attempt.record.attempt.unsigned_abs().is_power_of_two()
}

pub(super) fn record_call(
    attempt: &mut Attempt<'_>,
    kind: EntryKind,
    call: CallEntry,
    began: BootInstant,
) {
    attempt.ended_with_answered_lookup = Some(kind == EntryKind::LookUp && !call.is_unknown());
    attempt.settler.metrics().call_ended(kind.as_str(), call.class, began.elapsed_ms());
    if is_left_out(attempt) && call.shows_nothing(kind) {
        return;
    }
    let entry = entry(&attempt.record, kind, call.result, began);
    attempt.settler.call_log().log(Entry { status: call.status, ..entry });
}

pub(super) fn record_attempt(attempt: &Attempt<'_>, outcome: &Outcome) {
    let Attempt { settler, record, origin, .. } = attempt;
    let trigger = if attempt.trigger == Trigger::Request { "request" } else { "release_job" };
    settler.metrics().attempt_ended(record.operation, outcome.name(), trigger);
    let was_unknown = *origin == LeaseOrigin::Recheck && attempt.approval.is_none();
    settler.counts().count_outcome(record.operation, outcome, was_unknown);
    // Do not log each recheck of a key that waits for approval. That may take days, and the call
    // log has the lookups.
    if *origin == LeaseOrigin::Recheck && attempt.still_awaits_approval(outcome) {
        return;
    }
    let end = || entry(record, EntryKind::Attempt, outcome.name().into(), attempt.started);
    if attempt.accepted.is_retry_from_queue && attempt.accepted.put_back.is_some() {
        if !is_left_out(attempt) {
            settler.call_log().log(end());
        }
        if let Some(why) = attempt.accepted.last_fault() {
            log_no_effect(attempt, why);
        }
        return;
    }
    settler.call_log().log(Entry {
        request_id: REQUEST_ID.try_with(Clone::clone).ok(),
        unclaimed: matches!(outcome, Outcome::Unclaimed(_)).then_some(attempt.lease.digest),
        ..end()
    });
    tracing::info!(target: LOG_TARGET,
        operation = record.operation.as_str(),
        reference = %record.reference,
        attempt = record.attempt,
        outcome = outcome.name(),
        "attempt ended"
    );
    if let Outcome::Unclaimed(why) = outcome {
        log_no_effect(attempt, why);
        if record.operation == Operation::Create {
            settler.call_log().log_unsent_order(&record.account, &record.request, end());
        }
    }
}

/// Logs, with a rate limit, why a call had no effect, so that an operator can find the cause if all
/// requests fail.
fn log_no_effect(attempt: &Attempt<'_>, why: &Fault) {
    let is_mapping = attempt.settler.raw_adapter().properties().is_mapping;
    let text = match (why.class(), why) {
        (FaultClass::Unavailable, _) => "a request could not be sent to the booking system",
        (FaultClass::Busy { .. }, _) => "the booking system is too busy",
        (_, Fault::LoginRefused { .. }) => {
            "the login failed; check [login] and its secrets. `reservation-ctl booking check` \
             shows the provider's explanation"
        }
        (_, Fault::NotAccepted { status: 407 }) => {
            "the proxy refuses our calls; check the user and the password in BOOKING_PROXY"
        }
        // 400 and 422 count as "not accepted" only by a rule in a mapping, so advise checking the
        // item.
        (_, Fault::NotAccepted { status: 400 | 422 }) => {
            "the booking system does not accept the request; check the item and the secrets. \
             `reservation-ctl booking check --book ITEM` shows its response"
        }
        (_, Fault::NotAccepted { .. }) if is_mapping => {
            "the booking system does not accept our calls; check BOOKING_URL and the credentials"
        }
        (_, Fault::NotAccepted { .. }) => {
            "the booking system does not accept our calls; check BOOKING_URL and BOOKING_TOKEN"
        }
        _ => "a request was not sent",
    };
    let logs = attempt.settler.no_effect_log_limiter();
    let reference = &attempt.record.reference;
    let Some(left_out) = logs.pass(text, BootInstant::now()) else { return };
    match why.class() {
        FaultClass::Misconfigured => {
            tracing::error!(target: LOG_TARGET, %reference, %why, left_out, "{text}")
        }
        FaultClass::Unavailable => {
            tracing::warn!(target: LOG_TARGET, %reference, %why, left_out, "{text}")
        }
        FaultClass::Busy { retry_after_s } => {
            tracing::warn!(target: LOG_TARGET, %reference, retry_after_s, left_out, "{text}");
        }
    }
}

fn entry(record: &Record, kind: EntryKind, result: String, began: BootInstant) -> Entry {
    Entry {
        reference: record.reference.clone(),
        attempt: record.attempt,
        what: kind.as_str(),
        result,
        status: None,
        duration_ms: began.elapsed_ms(),
        ended_ms_ago: 0,
        request_id: None,
        unclaimed: None,
    }
}
