//! Step 2: checks the reservation, the storage and the account's rate limit
//! (`docs/reference/http-api.md#order-of-checks`). Only new keys are checked, so a replay is never
//! refused.

use std::sync::Arc;

use entity::key::{Record, State};
use entity::lifecycle::Precondition;
use entity::tables::reservation::{Reservation, Status};
use jobs::engine::representation;

use super::fingerprint;
use super::keyed::{Intent, KeyedRequest};
use super::problems::reservation_busy;
use super::response::{Content, KeyedResponse};
use crate::entity_tag::Condition;
pub use crate::entity_tag::IfMatch;
use crate::found::Found;
use crate::problem::{Code, FieldError, Problem};
use crate::reservations::fields::{Change, check_period};
use crate::state::Service;

/// The precondition for the claim to check again, and the reservation as this step read it.
#[derive(Debug, Default)]
pub(super) struct NewClaim {
    pub(super) precondition: Option<Precondition>,
    pub(super) before: Option<Arc<Reservation>>,
}

pub(super) enum Checked {
    Met(NewClaim),
    /// The key is not new after all.
    KeyExists,
    /// The reservation to cancel has no booking, so the request succeeds without a claim.
    Done(KeyedResponse),
}

/// Checks whether the request may claim a new key.
pub(super) async fn of_new_key(
    service: &Service,
    request: &KeyedRequest,
) -> Result<Checked, Problem> {
    let checked = match of_reservation(service, request).await {
        // Before refusing, check whether the key exists after all. An earlier request with this key
        // may have changed the reservation, and its retry must get the replay.
        Err(problem) if problem.code() != Code::StorageUnavailable => {
            match service.find(&request.digest).await? {
                Some(record) if !record.is_expired() => Checked::KeyExists,
                Some(_) | None => return Err(problem),
            }
        }
        checked => checked?,
    };
    if matches!(checked, Checked::Met(_)) {
        // Refuse new keys while the storage fails. A full disk may have room for the claim and none
        // for the outcome.
        service.check_suspect_storage().await?;
        if service.is_rate_limited() && !request.is_admitted {
            // Check for a busy reservation first, so that a refused request does not use up the
            // rate limit.
            refuse_if_busy(service, request).await?;
            service.admit(&request.account, request.digest)?;
        }
    }
    Ok(checked)
}

async fn of_reservation(service: &Service, request: &KeyedRequest) -> Result<Checked, Problem> {
    let account = &request.account;
    let public_base = &service.public_base;
    Ok(Checked::Met(match &request.intent {
        Intent::Create { .. } | Intent::Order { .. } => NewClaim::default(),
        Intent::Change { id, change, if_match } => match Found::find(service, account, id).await? {
            Found::Permanent(before) => NewClaim {
                precondition: Some(of_change(&before, change, if_match, public_base)?),
                before: Some(before),
            },
            Found::KeyOnly(creation) if is_settled(&creation) => {
                return Err(too_late(id, public_base));
            }
            Found::KeyOnly(_) => return Err(reservation_busy(None)),
        },
        Intent::Cancel { id, if_match } => match Found::find(service, account, id).await? {
            Found::Permanent(reservation) if reservation.status == Status::Confirmed => NewClaim {
                precondition: Some(of_cancellation(&reservation, if_match)?),
                before: Some(reservation),
            },
            Found::KeyOnly(creation) if !withdraw(service, &creation).await? => {
                return Err(reservation_busy(None));
            }
            // No booking is active, so the cancellation succeeds whatever `If-Match` says.
            Found::Permanent(_) | Found::KeyOnly(_) => {
                return Ok(Checked::Done(
                    Content::new(&representation::cancelled(), public_base).into(),
                ));
            }
        },
    }))
}

/// Stops an unbooked `creation` from booking later. Returns false if it may still book.
async fn withdraw(service: &Service, creation: &Record) -> Result<bool, Problem> {
    let settler = service.settler.clone();
    let creation = creation.clone();
    service.storage(async move { settler.withdraw(&creation).await }).await
}

/// Refuses a change or a cancellation while another one of its reservation is not settled. A
/// cancellation first tries to withdraw it.
pub(super) async fn refuse_if_busy(
    service: &Service,
    request: &KeyedRequest,
) -> Result<(), Problem> {
    let Some(id) = request.intent.path_id().map(str::to_owned) else { return Ok(()) };
    let keys = service.keys.clone();
    match service.storage(async move { keys.find_unsettled_change(&id).await }).await? {
        Some(unsettled) if unsettled.digest != request.digest => {
            let is_free = matches!(request.intent, Intent::Cancel { .. })
                && Box::pin(withdraw_change(service, request, unsettled)).await?;
            if is_free { Ok(()) } else { Err(reservation_busy(None)) }
        }
        Some(_) | None => Ok(()),
    }
}

/// Withdraws an unsent `change` so that the cancellation can proceed. Returns false if the change
/// may have been sent. A cancellation that fails its preconditions or the rate limit withdraws
/// nothing.
async fn withdraw_change(
    service: &Service,
    cancellation: &KeyedRequest,
    change: Record,
) -> Result<bool, Problem> {
    let keys = service.keys.clone();
    let seen = change.clone();
    if !service.storage(async move { keys.is_unsent_change(&seen).await }).await? {
        return Ok(false);
    }
    // Check `If-Match` again, because an earlier change may have completed since the first check.
    of_reservation(service, cancellation).await?;
    if !cancellation.is_admitted {
        service.admit(&cancellation.account, cancellation.digest)?;
    }
    let settler = service.settler.clone();
    service.storage(async move { settler.withdraw_change(&change).await }).await
}

/// Checks a change of this reservation.
fn of_change(
    before: &Reservation,
    change: &Change,
    if_match: &IfMatch,
    public_base: &str,
) -> Result<Precondition, Problem> {
    if *if_match == Ok(None) {
        let detail =
            "A change needs the header If-Match with the ETag of the reservation that it changes.";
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
        let fault = if change.ends_at.is_some() {
            fault
        } else {
            FieldError::new("/starts_at", "must be before ends_at")
        };
        Problem::invalid(vec![fault])
    })?;
    Ok(Precondition::Change { version: before.version, change_to: fingerprint::canonical(&after) })
}

/// Checks the cancellation of a confirmed reservation.
fn of_cancellation(reservation: &Reservation, if_match: &IfMatch) -> Result<Precondition, Problem> {
    let if_match = valid(if_match)?;
    check_version(if_match, reservation)?;
    check_delay(reservation)?;
    Ok(Precondition::Cancel { version: if_match.map(|_| reservation.version) })
}

fn too_late(id: &str, public_base: &str) -> Problem {
    Problem::new(
        Code::BookingRejected,
        "The reservation is cancelled, rejected or released, so it cannot be changed any more.",
    )
    .instance(representation::location(public_base, id))
}

/// Whether the key is completed or finally released, so that it can make no further booking.
pub(crate) fn is_settled(record: &Record) -> bool {
    match record.state {
        State::Completed { .. } => true,
        State::Released { next_check_at_ms, .. } => next_check_at_ms.is_none(),
        State::InProgress { .. } | State::OutcomeUnknown { .. } => false,
    }
}

fn valid(if_match: &IfMatch) -> Result<Option<&Condition>, Problem> {
    let malformed = |fault| {
        Problem::invalid(vec![FieldError::new("", format!("the header `If-Match` {fault}"))])
    };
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
            "If-Match names the current version by a weak tag, which never matches. Send the tag \
             without `W/`."
        } else if condition.names_with_suffix(&current) {
            "If-Match names the current version, but a proxy has altered the tag by adding a \
             suffix such as `-gzip`. Send the tag without it, or turn off compression in the proxy."
        } else {
            "The reservation has changed. Read it again, then decide whether you still want to \
             change it."
        },
    ))
}
