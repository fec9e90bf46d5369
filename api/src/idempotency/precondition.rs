//! The requirements of a change or a cancellation on its reservation (contract, section 3). Only a new key is checked, so no replay is
//! refused.

use entity::key::{Record, State};
use entity::lifecycle::Precondition;
use entity::tables::reservation::{Reservation, Status};
use jobs::engine::representation;

use super::fingerprint;
use super::problems::reservation_busy;
use crate::entity_tag::{Condition, MalformedCondition};
use crate::problem::{Code, FieldError, Problem};
use crate::reservations::fields::{Change, check_period};

/// The header `If-Match` as the caller sent it.
pub type IfMatch = Result<Option<Condition>, MalformedCondition>;

/// Checks a change of this reservation.
pub(super) fn of_change(before: &Reservation, change: &Change, if_match: &IfMatch, public_base: &str) -> Result<Precondition, Problem> {
    if *if_match == Ok(None) {
        let detail = "A change needs the header If-Match with the ETag of the reservation that it changes.";
        return Err(Problem::new(Code::IfMatchMissing, detail));
    }
    let if_match = valid(if_match)?;
    if before.status == Status::Cancelled {
        return Err(too_late(&before.id, public_base));
    }
    check_delay(before)?;
    check_version(if_match, before)?;
    let after = change.apply(&before.details);
    check_period(after.starts_at, after.ends_at).map_err(|fault| {
        // Name a member that the caller sent.
        let fault = if change.ends_at.is_some() { fault } else { FieldError::new("/starts_at", "must be before ends_at") };
        Problem::invalid(vec![fault])
    })?;
    Ok(Precondition::Change { version: before.version, change_to: fingerprint::canonical(&after) })
}

/// Checks the cancellation of a confirmed reservation.
pub(super) fn of_cancellation(reservation: &Reservation, if_match: &IfMatch) -> Result<Precondition, Problem> {
    let if_match = valid(if_match)?;
    check_version(if_match, reservation)?;
    check_delay(reservation)?;
    Ok(Precondition::Cancel { version: if_match.map(|_| reservation.version) })
}

pub(super) fn too_late(id: &str, public_base: &str) -> Problem {
    Problem::new(Code::BookingRejected, "The reservation is cancelled, rejected or released, so it cannot be changed any more.")
        .instance(representation::location(public_base, id))
}

/// Rejected or finally released: there is no booking, and none can appear under this reference.
pub(super) fn is_settled(record: &Record) -> bool {
    match record.state {
        State::Completed { .. } => true,
        State::Released { next_check_at_ms, .. } => next_check_at_ms.is_none(),
        State::InProgress { .. } | State::OutcomeUnknown { .. } => false,
    }
}

fn valid(if_match: &IfMatch) -> Result<Option<&Condition>, Problem> {
    let malformed = |fault| Problem::invalid(vec![FieldError::new("", format!("the header `If-Match` {fault}"))]);
    if_match.as_ref().map(Option::as_ref).map_err(malformed)
}

/// Checks that no copy of an earlier change may still arrive.
fn check_delay(reservation: &Reservation) -> Result<(), Problem> {
    reservation.busy_for_ms.map_or(Ok(()), |ms| Err(reservation_busy(Some(ms))))
}

/// Checks that the reservation is still the version that `If-Match` names.
fn check_version(if_match: Option<&Condition>, reservation: &Reservation) -> Result<(), Problem> {
    let Some(condition) = if_match else { return Ok(()) };
    let current = representation::represent(reservation).etag;
    if condition.matches_strong(&current) {
        return Ok(());
    }
    Err(Problem::new(
        Code::VersionStale,
        if condition.names_weakly(&current) {
            // A proxy that compresses responses weakens their entity tags.
            "If-Match names the current version by a weak tag, which never matches. Send the tag without `W/`."
        } else {
            "The reservation has changed. Read it again, then decide whether you still want to change it."
        },
    ))
}
