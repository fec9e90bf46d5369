//! Keeps a process from speaking another language than the one in which the bookings of its database were made.
//!
//! It would find none of them. So it would book unsettled keys again, and take each cancellation for done. A cron job without `BOOKING_MAPPING` is
//! enough for that.

use std::error::Error;

use entity::key::KeyState;
use entity::lifecycle::{KeyFilter, Keys};
use entity::tables::{booking_system, reservation};

use super::Mapping;

const SAMPLE: &str = "00000000-0000-7000-8000-000000000000";

impl Mapping {
    /// What the table `booking_system` notes of a mapping. It changes with `[reference]`.
    #[must_use]
    pub fn sample_reference(&self) -> String {
        self.reference.as_ref().map_or_else(|| SAMPLE.to_owned(), |form| form.of(SAMPLE))
    }
}

/// Compares the `mapping` of this process, or its lack of one, with that of the latest server.
///
/// # Errors
/// One line for the user.
pub async fn check_continuity(keys: &Keys, mapping: Option<&Mapping>) -> Result<(), Box<dyn Error>> {
    let noted = booking_system::noted(keys.db()).await?.and_then(|noted| noted.mapping);
    if noted == mapping.map(Mapping::sample_reference) {
        return Ok(());
    }
    let was = match (&noted, mapping) {
        (None, _) => "without a mapping",
        (Some(_), None) => "with BOOKING_PROTOCOL=rest and BOOKING_MAPPING",
        (Some(_), Some(_)) => "with another [reference] in BOOKING_MAPPING",
    };
    for state in [KeyState::InProgress, KeyState::OutcomeUnknown, KeyState::Released] {
        if !keys.list(&KeyFilter { state: Some(state), limit: 1, ..KeyFilter::default() }).await?.is_empty() {
            return Err(format!(
                "this database was used {was}, and has {state} keys, which could book twice now. Use the earlier settings"
            )
            .into());
        }
    }
    // A mapping may replace a proxy that made the same bookings, so only the way from a mapping is closed.
    if noted.is_some() && !reservation::confirmed(keys.db(), "", "g", 1).await?.is_empty() {
        return Err(format!(
            "this database was used {was}, so its bookings would not be found now. Use the earlier settings; or, if all of them are over, \
             run `UPDATE booking_system SET mapping = NULL`"
        )
        .into());
    }
    Ok(())
}
