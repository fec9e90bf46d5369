//! Refuses a process whose protocol or form of references differs from that of the bookings in its
//! database.
//!
//! It would find none of them. So it would book unsettled keys again, and take each cancellation
//! for done. A cron job without `BOOKING_MAPPING` is enough for that.

use std::error::Error;

use entity::lifecycle::Keys;
use entity::tables::{booking_system, reservation};

use super::Mapping;
use crate::booking::latest_bookings::{BookingsLookup, LatestBookings};
use crate::booking::{BookingSystem, Unknown};

const SAMPLE: &str = "00000000-0000-7000-8000-000000000000";

impl Mapping {
    /// The table `booking_system` notes this of a mapping. It changes with `[reference]`.
    #[must_use]
    pub fn sample_reference(&self) -> String {
        self.reference.as_ref().map_or_else(|| SAMPLE.to_owned(), |form| form.of(SAMPLE))
    }
}

/// Compares the `mapping` of this process, or its lack of one, with that of the latest server. They
/// may differ, as when a mapping replaces a proxy, if no key is unsettled and `booking` finds the
/// bookings of the database.
///
/// # Errors
/// One line for the user.
pub async fn check_continuity(
    keys: &Keys,
    booking: &dyn BookingSystem,
    mapping: Option<&Mapping>,
) -> Result<(), Box<dyn Error>> {
    let (noted, ours) = (
        booking_system::noted(keys.db()).await?.and_then(|noted| noted.mapping),
        mapping.map(Mapping::sample_reference),
    );
    if noted == ours {
        return Ok(());
    }
    let was = match (&noted, mapping) {
        (None, _) => "without a mapping",
        (Some(_), None) => "with BOOKING_PROTOCOL=rest and BOOKING_MAPPING",
        (Some(_), Some(_)) => "with another [reference] in BOOKING_MAPPING",
    };
    let backlog = keys.backlog().await?;
    let waiting = keys.count_waiting().await?;
    if backlog.in_progress + backlog.outcome_unknown + backlog.released + waiting > 0 {
        return Err(format!(
            "this database was used {was}, and has unsettled keys, which could book twice now. \
                 Use the earlier settings"
        )
        .into());
    }
    match finds_bookings(keys, booking).await? {
        Ok(true) => return Ok(()),
        Err(why) if is_outage(&why) => return Err(unchecked(&format!("was used {was}"), &why)),
        // A system of another protocol may respond with anything.
        Ok(false) | Err(_) => {}
    }
    // A sample has only letters, digits and hyphens.
    let value = ours.map_or_else(|| "NULL".into(), |sample| format!("'{sample}'"));
    Err(format!(
        "this database was used {was}, and these settings find none of its latest bookings. \
         Use the earlier settings or another DATABASE_URL. If all bookings are over, run: \
         INSERT INTO booking_system VALUES (1, '', {value}) ON CONFLICT (id) DO UPDATE \
         SET mapping = {value}"
    )
    .into())
}

/// Refuses a server with a `BOOKING_URL` on a database that has seen only the built-in sandbox,
/// unless `booking` has its bookings. `ensure` would show them as booked.
///
/// # Errors
/// One line for the user.
pub async fn refuse_bookings_of_sandbox(
    keys: &Keys,
    booking: &dyn BookingSystem,
    answers_lookups: bool,
) -> Result<(), Box<dyn Error>> {
    let db = keys.db();
    if booking_system::used(db).await?.is_some()
        || reservation::latest_confirmed(db, 1).await?.is_empty()
    {
        return Ok(());
    }
    if !answers_lookups {
        tracing::warn!("the reservations of this database look like those of the sandbox");
        return Ok(());
    }
    let found = finds_bookings(keys, booking).await?;
    if found.map_err(|why| unchecked("may have reservations of the sandbox", &why))? {
        return Ok(());
    }
    Err("this database has reservations of the sandbox, \
         and the booking system at BOOKING_URL does not show them. Use another DATABASE_URL, \
         or delete the folder data/. If they are real, run: INSERT INTO booking_system \
         VALUES (1, '', NULL)"
        .into())
}

const fn is_outage(why: &Unknown) -> bool {
    matches!(why, Unknown::TimedOut | Unknown::Disconnected | Unknown::Status(408 | 429 | 500..))
}

/// The bookings may be real, so this gives no advice that would lose them.
fn unchecked(doubt: &str, why: &Unknown) -> Box<dyn Error> {
    let failure = match why {
        // This also stands for a connection that was never made.
        Unknown::Disconnected => "cannot be reached".into(),
        why if is_outage(why) => format!("cannot be reached ({why})"),
        why => format!("gives no clear answer ({why})"),
    };
    format!(
        "the booking system at BOOKING_URL {failure}. This database {doubt}, so the start must \
         look its bookings up. Check the booking system and its settings, and start again"
    )
    .into()
}

/// Returns true also if there are none. The reservations of the sandbox count: `ensure` would show
/// them as booked. The inner error: none was found, but a lookup failed.
async fn finds_bookings(
    keys: &Keys,
    booking: &dyn BookingSystem,
) -> Result<Result<bool, Unknown>, Box<dyn Error>> {
    let latest = LatestBookings::read(keys.db()).await?;
    Ok(match latest.look_up(booking).await {
        BookingsLookup::Found => Ok(true),
        BookingsLookup::FoundInOtherState | BookingsLookup::Denied => Ok(latest.is_empty()),
        BookingsLookup::Failed(why) => Err(why),
    })
}
