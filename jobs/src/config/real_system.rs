//! Tells a real booking system from a trial. Only a trial may do without a named database and
//! without tokens.

use entity::database::{Database, StoreError};
use entity::tables::booking_system;
use migration::default_database;
use reqwest::Url;

use super::BookingArgs;

fn is_real(booking: &BookingArgs, url: &str) -> bool {
    default_database::is_real_system(url, booking.booking_sandbox_url.as_ref().map(Url::as_str))
}

/// Whether `BOOKING_URL` is set, and does not lead to `BOOKING_SANDBOX_URL`.
pub fn has_real_system(booking: &BookingArgs) -> bool {
    booking.booking_url.as_ref().is_some_and(|url| is_real(booking, url.as_str()))
}

/// Call it before the database is opened.
///
/// # Errors
/// One line for the user, if a real booking system would get the default database.
pub fn require_named_database(booking: &BookingArgs) -> Result<(), String> {
    if has_real_system(booking) { default_database::refuse() } else { Ok(()) }
}

/// Whether the latest server had a real booking system, or a reservation has a real booking.
pub(super) async fn is_real_database(
    db: &Database,
    booking: &BookingArgs,
) -> Result<bool, StoreError> {
    Ok(booking_system::noted(db).await?.is_some_and(|noted| is_real(booking, &noted.origin))
        || booking_system::find_real_booking(db).await?.is_some())
}
