//! The lines of the start banner that say what the service assumes, where the keys are, and which
//! jobs look after them.

use humantime::format_duration;
use jobs::config::BookingArgs;

use crate::config::{SchedulerMode, Settings};

/// Names the settings that the service believes without proof. Both are true by default, so a
/// newcomer may never have chosen them.
pub(crate) fn assumptions(booking: &BookingArgs) -> Option<String> {
    const DEDUPLICATES: &str = "books a repeated request only once (BOOKING_IDEMPOTENT)";
    const LOOKS_UP: &str = "finds a booking by our reference (BOOKING_LOOKUP)";
    if booking.booking_url.is_none() || !booking.has_own_protocol() {
        return None;
    }
    let claims = match (booking.booking_idempotent, booking.booking_lookup) {
        (true, true) => &format!("{DEDUPLICATES} and {LOOKS_UP}"),
        (true, false) => DEDUPLICATES,
        (false, true) => LOOKS_UP,
        (false, false) => return None,
    };
    Some(format!(
        "Assumes     that the booking system {claims}. If that is wrong, one request can book \
         many times. Test it with `reservation-ctl booking check --book ITEM`"
    ))
}

/// `is_new` says that this start has created the tables. A start in the wrong folder or schema does
/// that, and retries of earlier requests would then book again.
pub(crate) fn lines(settings: &Settings, is_new: bool) -> [String; 3] {
    let database = migration::database_location(&settings.database.database_url);
    let new = if is_new { " (new: it knows no earlier keys)" } else { "" };
    let scheduler = match settings.http.scheduler {
        SchedulerMode::Embedded => format!(
            "releases stale leases and delivers webhooks at '{}', deletes expired keys at '{}' \
             (UTC)",
            settings.schedule.release_schedule, settings.schedule.cleanup_schedule
        ),
        SchedulerMode::Off => "off; another process or cron must release stale leases, deliver \
             webhooks and delete expired keys"
            .into(),
    };
    [
        format!("Database    {database}{new}"),
        format!(
            "Keys        lease {}, retention {}",
            format_duration(settings.keys.lease),
            format_duration(settings.keys.key_retention)
        ),
        format!("Scheduler   {scheduler}"),
    ]
}
