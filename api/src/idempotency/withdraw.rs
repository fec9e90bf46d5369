//! Cancels a reservation that was never booked.

use entity::key::{Record, State};
use entity::lifecycle::{Effect, Transition};
use jobs::booking::Refusal;
use jobs::engine::representation;
use jobs::process::boot_clock::millis;

use crate::problem::Problem;
use crate::state::Service;

/// Makes sure that the key of this `creation` books nothing any more. Returns false if it still
/// may.
///
/// A released key lets the same request run again, so a late retry would book what its caller has
/// cancelled. It gets a stored refusal instead. The statement compares the attempt, so either the
/// retry or the cancellation wins.
///
/// # Errors
/// As [`Service::storage`]. The refusal may be stored.
pub(super) async fn withdraw(service: &Service, creation: &Record) -> Result<bool, Problem> {
    match creation.state {
        State::Completed { .. } => return Ok(true),
        State::Released { next_check_at_ms: None, .. } => {}
        State::Released { .. } | State::InProgress { .. } | State::OutcomeUnknown { .. } => {
            return Ok(false);
        }
    }
    let refusal = Refusal {
        detail: Some("The reservation was cancelled before it was booked.".into()),
        ..Refusal::default()
    };
    let response =
        representation::rejected(&service.public_base, &creation.reservation_id, &refusal);
    let (keys, seen, retention_ms) =
        (service.keys.clone(), creation.clone(), millis(service.settler.settings().retention));
    let stored = service
        .storage(
            async move { keys.find_late(&seen, &response, &Effect::Refused, retention_ms).await },
        )
        .await?;
    Ok(stored == Transition::Applied)
}
