//! The problems of requests with an idempotency key, each with its `Retry-After`.

use entity::key::{Operation, Record, State};
use jobs::booking::Refusal;
use jobs::booking::adapter::{Fault, FaultClass};
use jobs::engine::representation::location;
use jobs::engine::settle::early_recheck;
use serde_json::Value;

use super::keyed::RequestIntent;
use super::response::PREFERENCE_APPLIED;
use super::wait_policy::WaitPolicy;
use crate::body;
use crate::problem::{Code, Problem};
use crate::state::Service;

/// Returns a random `Retry-After`, so that duplicates do not return together. It does not exceed
/// the rest of the lease, after which a retry can take over.
pub(super) fn retry_within_lease_s(record: &Record) -> u64 {
    let left_s = u64::try_from(record.lease_left_ms().unwrap_or(0)).unwrap_or(0).div_ceil(1000);
    rand::random_range(1..=left_s.clamp(1, 5))
}

pub(super) fn key_in_progress(record: &Record, policy: &WaitPolicy) -> Problem {
    let problem =
        Problem::new(Code::KeyInProgress, "The first request with this key is still in progress.")
            .retry_after_s(retry_within_lease_s(record));
    match policy.preference_applied() {
        Some(applied) => problem.header(PREFERENCE_APPLIED, applied),
        None => problem,
    }
}

/// Like [`key_in_progress`], while the first request waits for a slot and has no record yet.
pub(super) fn key_waits_for_slot() -> Problem {
    Problem::new(Code::KeyInProgress, "The first request with this key waits for its turn.")
        .retry_after_s(rand::random_range(1..=5))
}

pub(super) fn outcome_unknown(service: &Service, record: &Record) -> Problem {
    let problem = Problem::new(
        Code::OutcomeUnknown,
        "We do not know yet whether this request took effect. Send it again with the same key; a \
         new key could book twice.",
    );
    match record.state {
        State::OutcomeUnknown { next_check_at_ms: Some(at) } => {
            let timing = &service.settler.settings().timing;
            let in_window_ms = early_recheck::retry_after_ms(record, timing).unwrap_or(0);
            let wait_ms = u64::try_from(in_window_ms.max(at - record.now_ms)).unwrap_or(0);
            problem.retry_after_s(wait_ms.div_ceil(1000).clamp(1, 300))
        }
        State::OutcomeUnknown { .. }
        | State::InProgress { .. }
        | State::Completed { .. }
        | State::Released { .. } => problem,
    }
}

/// Returns `key-reused` with the names of the fields that differ from `body`. It never shows the
/// other request's values.
pub(super) fn key_reused(record: &Record, body: &[u8]) -> Problem {
    let read = |body: &[u8]| serde_json::from_slice::<Value>(body).unwrap_or_default();
    let mismatch = body::mismatch(&read(&record.request), &read(body));
    let detail = match record.operation {
        Operation::Create => {
            "This key belongs to an earlier request, which may have taken effect. Read the key at \
             GET /idempotency-keys/{key}?operation=createReservation, and then its reservation. \
             If that is this same order, change it once confirmed; for another item or name, \
             cancel it by its id, and after the 204 book under a new key. Before that, a new key \
             can book twice. If it is another order, leave it alone: each order needs its own key."
        }
        _ if mismatch.is_empty() => {
            "This key was already used to change another reservation. This attempt changed \
             nothing. Send this change under a new key."
        }
        Operation::Change | Operation::Cancel => {
            "This key belongs to an earlier change, which may have taken effect. Read the \
             reservation, and send what is still missing under a new key."
        }
    };
    Problem::new(Code::KeyReused, detail).mismatch(mismatch)
}

/// Returns the problem for a cancellation that the booking system refused.
pub(super) fn cancellation_refused(service: &Service, id: &str, refusal: Refusal) -> Problem {
    let why = match (refusal.status, refusal.detail.as_deref()) {
        // The adapter has refused without a call.
        (None, Some(detail)) => detail,
        _ => "The booking system refused this request.",
    };
    Problem::new(Code::BookingRejected, format!("{why} This attempt did not cancel this booking."))
        .instance(location(&service.public_base, id))
        .reason(refusal.reason, refusal.reason_text)
}

/// Adds to a storage failure before the claim that nothing was sent to the booking system.
pub(super) fn with_nothing_sent_detail(problem: Problem, intent: &RequestIntent) -> Problem {
    match problem.code() {
        Code::StorageUnavailable => {
            let under_its_key = same_key_hint(intent);
            problem.detail_is(format!(
                "The service cannot reach its storage, so this attempt sent nothing to the booking \
                 system. Send it again{under_its_key}."
            ))
        }
        _ => problem,
    }
}

/// Returns the words " with the same key", except for orders and cancellations, whose callers send
/// no key.
const fn same_key_hint(intent: &RequestIntent) -> &'static str {
    match intent {
        RequestIntent::Create { .. } | RequestIntent::Change { .. } => " with the same key",
        RequestIntent::Order { .. } | RequestIntent::Cancel { .. } => "",
    }
}

/// Returns the problem for a request whose outcome was not known in time.
pub(super) fn outcome_pending(record: &Record, intent: &RequestIntent) -> Problem {
    let under_its_key = same_key_hint(intent);
    Problem::new(
        Code::OutcomePending,
        format!("The outcome is not known yet. Send the same request again{under_its_key}."),
    )
    .retry_after_s(retry_within_lease_s(record))
}

/// Like [`outcome_pending`], without a record.
pub(super) fn outcome_pending_retry_soon() -> Problem {
    Problem::new(Code::OutcomePending, "The outcome is not known yet. Send the same request again.")
        .retry_after_s(rand::random_range(1..=3))
}

/// Returns the problem for a request whose key was unclaimed, because its call had no effect.
pub(super) fn unclaimed(why: &Fault, intent: &RequestIntent) -> Problem {
    let nothing = match intent {
        RequestIntent::Create { .. } => {
            "This attempt booked nothing. You can retry with the same key."
        }
        RequestIntent::Order { .. } => "This attempt booked nothing. You can retry.",
        RequestIntent::Change { .. } => {
            "This attempt changed nothing. You can retry with the same key."
        }
        RequestIntent::Cancel { .. } => "This attempt cancelled nothing.",
    };
    booking_system_problem(why, format!("{} {nothing}", why.caller_message()))
}

/// Replaces "nothing was booked" in the problem of an unclaimed key, because a waiting duplicate
/// may still book.
pub(super) fn duplicate_may_succeed(problem: Problem) -> Problem {
    problem.detail_is(
        "This attempt had no effect, but a duplicate of the request goes on, and may succeed. Send \
         the same request again.",
    )
}

/// Returns the problem for a call that had no effect: the booking system is unavailable,
/// misconfigured or busy.
pub(crate) fn booking_system_problem(why: &Fault, detail: String) -> Problem {
    let (code, retry_after_s) = match why.class() {
        FaultClass::Unavailable => (Code::BookingSystemUnavailable, rand::random_range(1..=3)),
        FaultClass::Misconfigured => (Code::BookingSystemMisconfigured, rand::random_range(5..=15)),
        FaultClass::Busy { retry_after_s } => (Code::BookingSystemBusy, retry_after_s),
    };
    Problem::new(code, detail).retry_after_s(retry_after_s)
}

/// Returns the problem for a reservation whose creation, or another change, is unsettled.
pub(crate) fn reservation_busy(for_ms: Option<i64>) -> Problem {
    let wait_s = for_ms
        .and_then(|ms| u64::try_from(ms).ok())
        .map_or_else(|| rand::random_range(1..=3), |ms| ms.div_ceil(1000).max(1));
    Problem::new(
        Code::ReservationBusy,
        "This reservation, or another change of it, is not settled yet. This attempt did nothing.",
    )
    .retry_after_s(wait_s)
}

/// Turns a storage failure after the claim into `outcome-pending`. A call may have been sent by
/// then, so we must not say that nothing was done.
pub(super) fn pending_if_storage_failed(
    problem: Problem,
    record: &Record,
    intent: &RequestIntent,
) -> Problem {
    match problem.code() {
        Code::StorageUnavailable => outcome_pending(record, intent),
        _ => problem,
    }
}
