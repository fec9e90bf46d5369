//! `reservation-ctl booking moved`

use std::error::Error;

use entity::database::Database;
use entity::tables::booking_system;

use super::Action;
use crate::config::BookingArgs;

/// Stores the new `BOOKING_URL` of a mapping without `[find]`. Keys may be unsettled, because only
/// the system at the new URL can settle them.
pub(super) async fn run(
    db: &Database,
    booking: &BookingArgs,
    action: &Action,
) -> Result<String, Box<dyn Error>> {
    let mapping = booking.rest.mapping().filter(|mapping| !mapping.has_find()).ok_or(
        "this command is only for a BOOKING_MAPPING without [find]; with other settings, start \
         `api` with the new BOOKING_URL",
    )?;
    let url = booking.booking_url.as_ref().ok_or("BOOKING_URL is not set: name the new URL")?;
    let noted = booking_system::noted(db).await?.and_then(|noted| noted.mapping);
    let before = noted.filter(|noted| mapping.differs_at_most_in_url(noted)).ok_or(
        "this database was not last used with such a mapping, so more than BOOKING_URL has \
         changed; start `api`, which says what to do",
    )?;
    let after = mapping.sample_reference();
    if before == after {
        return Ok("this BOOKING_URL is recorded already".into());
    }
    let origin = url.origin().ascii_serialization();
    let audit = action.audit_action(&format!("moved to {origin}"));
    if !action.dry_run
        && !booking_system::store_new_url(db, &origin, &before, &after, &audit).await?
    {
        return Err("another process has just recorded its settings; run this again".into());
    }
    Ok(action.done_or_dry_run(&format!(
        "the move to {origin} is recorded; start all processes with the new BOOKING_URL"
    )))
}
