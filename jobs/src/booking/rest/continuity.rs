//! Refuses a process whose protocol or form of references differs from that of the bookings in its
//! database.
//!
//! It would find none of them. So it would book unsettled keys again, and take each cancellation
//! for done. A cron job without `BOOKING_MAPPING` is enough for that.

use std::error::Error;

use entity::database::{Database, StoreError};
use entity::lifecycle::Keys;
use entity::tables::{booking_system, reservation};
use reqwest::Url;
use sha2::{Digest as _, Sha256};

use super::Mapping;
use crate::booking::Unknown;
use crate::booking::adapter::Adapter;
use crate::booking::latest_bookings::{BookingsLookup, LatestBookings};

const SAMPLE_REFERENCE: &str = "00000000-0000-7000-8000-000000000000";
/// Separates the sample from the hash of `BOOKING_URL`, in the note of a file without `[find]`.
const AT_URL: &str = "-at-";
/// Follows the hash if the file claims deduplication.
const DEDUPLICATES: &str = "-deduplicates";
/// Ends that note if the file has no `[cancel]`.
const NO_CANCEL_SUFFIX: &str = "-never-cancels";
const URL_CHANGED_MESSAGE: &str = "this database was used with another BOOKING_URL, and without [find] nothing \
     shows whether this is the same booking system. Give all processes the same BOOKING_URL. If the \
     system has moved and kept its ids, run `reservation-ctl booking moved --reason ...` with the \
     new URL";
const LEAVE_SANDBOX: &str =
    "Stop the server of the sandbox and delete the folder data/, or use another DATABASE_URL";

impl Mapping {
    /// The table `booking_system` notes this of a mapping. It changes with `[reference]`.
    ///
    /// Without `[find]`, it also changes with `BOOKING_URL`. No lookup would notice another system,
    /// where a stored id is a stranger's booking and a repeated request is a new one.
    #[must_use]
    pub fn sample_reference(&self) -> String {
        let sample = self
            .reference
            .as_ref()
            .map_or_else(|| SAMPLE_REFERENCE.to_owned(), |form| form.hash_uuid(SAMPLE_REFERENCE));
        if self.has_find() {
            return sample;
        }
        let claim = if self.deduplicates.is_some() { DEDUPLICATES } else { "" };
        let cancellation = if self.has_cancel() { "" } else { NO_CANCEL_SUFFIX };
        format!("{sample}{AT_URL}{}{claim}{cancellation}", self.url_hash)
    }

    /// Adds `BOOKING_URL` for [`Mapping::sample_reference`]. It is hashed, because its path may
    /// hold a secret.
    pub(super) fn with_url_hash(self, url: &Url) -> Self {
        let hash = Sha256::digest(url.as_str().trim_end_matches('/'));
        Self { url_hash: hash[..8].iter().map(|byte| format!("{byte:02x}")).collect(), ..self }
    }

    /// Whether the latest server has recorded other settings, and its file or this one has no
    /// `[find]`. A scheduler asks before each run, because it may have started while the database
    /// was empty.
    pub(crate) async fn conflicts_with_server(&self, db: &Database) -> Result<bool, StoreError> {
        let Some(noted) = booking_system::noted(db).await?.and_then(|noted| noted.mapping) else {
            return Ok(false);
        };
        let lacks_find = noted.contains(AT_URL) || !self.has_find();
        Ok(lacks_find && noted != self.sample_reference())
    }

    /// Whether this file has no `[find]`, and the `noted` sample differs at most in its URL.
    pub(crate) fn differs_at_most_in_url(&self, noted: &str) -> bool {
        match (noted.split_once(AT_URL), self.sample_reference().split_once(AT_URL)) {
            (Some((noted, noted_rest)), Some((ours, our_rest))) => {
                noted == ours && split_claims(noted_rest).1 == split_claims(our_rest).1
            }
            _ => false,
        }
    }
}

/// Splits a note before [`DEDUPLICATES`] and [`NO_CANCEL_SUFFIX`].
fn split_claims(note: &str) -> (&str, &str) {
    note.split_at(note.trim_end_matches(NO_CANCEL_SUFFIX).trim_end_matches(DEDUPLICATES).len())
}

/// Refuses a claim that may be untrue for the calls of keys that are still unsettled.
fn refuse_new_claims(noted: &str, ours: &str) -> Result<(), &'static str> {
    let is_new = |claim| ours.contains(claim) && !noted.contains(claim);
    // An earlier call may have had no key, so the system would not recognise its repetition.
    if is_new(DEDUPLICATES) {
        return Err(
            "this database was used with `deduplicates = false` in BOOKING_MAPPING, and has \
                    unsettled keys, which could book twice now. Settle them with the earlier file \
                    first",
        );
    }
    if is_new(NO_CANCEL_SUFFIX) {
        return Err("this database was used with [cancel] in BOOKING_MAPPING, and has unsettled \
                    keys, which may have cancelled a booking. Settle them with the earlier file \
                    first");
    }
    Ok(())
}

/// Compares the `mapping` of this process, or its lack of one, with that of the latest server. They
/// may differ, as when a mapping replaces a proxy, if no key is unsettled and `booking` finds the
/// bookings of the database.
///
/// # Errors
/// One line for the user.
pub(crate) async fn check_mapping_continuity(
    keys: &Keys,
    booking: &dyn Adapter,
    mapping: Option<&Mapping>,
) -> Result<(), Box<dyn Error>> {
    let noted = booking_system::noted(keys.db()).await?.and_then(|noted| noted.mapping);
    let ours = mapping.map(Mapping::sample_reference);
    if noted == ours {
        return Ok(());
    }
    let backlog = keys.backlog().await?;
    let waiting = keys.count_waiting().await?;
    let has_unsettled_keys =
        backlog.in_progress + backlog.outcome_unknown + backlog.released + waiting > 0;
    if !has_unsettled_keys && reservation::latest_confirmed(keys.db(), 1).await?.is_empty() {
        return Ok(());
    }
    if let (Some(noted), Some(ours)) = (&noted, &ours)
        && split_claims(noted).0 == split_claims(ours).0
    {
        if has_unsettled_keys {
            refuse_new_claims(noted, ours)?;
        }
        return Ok(());
    }
    let is_of_sandbox = booking_system::used(keys.db()).await?.is_none();
    let was = match (&noted, mapping) {
        (None, _) if is_of_sandbox => "with the sandbox",
        (None, _) => "without a mapping",
        (Some(_), None) => "with BOOKING_PROTOCOL=rest and BOOKING_MAPPING",
        (Some(noted), Some(ours)) if ours.differs_at_most_in_url(noted) => {
            return Err(URL_CHANGED_MESSAGE.into());
        }
        (Some(noted), Some(ours)) => match (noted.contains(AT_URL), ours.has_find()) {
            (true, true) => "without [find] in BOOKING_MAPPING",
            (false, false) => "with [find] in BOOKING_MAPPING",
            (false, true) => "with another [reference] in BOOKING_MAPPING",
            (true, false) => "with another [reference], or another BOOKING_URL and BOOKING_MAPPING",
        },
    };
    if has_unsettled_keys {
        let advice = if is_of_sandbox { LEAVE_SANDBOX } else { "Use the earlier settings" };
        return Err(format!(
            "this database was used {was}, and has unsettled keys, which could book twice now. \
             {advice}"
        )
        .into());
    }
    match finds_bookings(keys, booking).await? {
        Ok(true) => return Ok(()),
        Err(why) if is_outage(&why) => {
            return Err(lookup_failed_error(&format!("was used {was}"), &why));
        }
        // A system of another protocol may respond with anything.
        Ok(false) | Err(_) => {}
    }
    if is_of_sandbox {
        return Err(
            format!("this database has reservations of the sandbox. {LEAVE_SANDBOX}").into()
        );
    }
    let condition = match mapping {
        Some(ours) if !ours.has_find() => "If this is the same system with the same ids",
        _ => "If all bookings are over",
    };
    // A sample has only letters, digits and hyphens.
    let value = ours.map_or_else(|| "NULL".into(), |sample| format!("'{sample}'"));
    Err(format!(
        "this database was used {was}, and these settings find none of its latest bookings. \
         Use the earlier settings or another DATABASE_URL. {condition}, run: \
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
    booking: &dyn Adapter,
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
    if found.map_err(|why| lookup_failed_error("may have reservations of the sandbox", &why))? {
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
fn lookup_failed_error(doubt: &str, why: &Unknown) -> Box<dyn Error> {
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
    booking: &dyn Adapter,
) -> Result<Result<bool, Unknown>, Box<dyn Error>> {
    let latest = LatestBookings::read(keys.db()).await?;
    Ok(match latest.look_up(booking).await {
        BookingsLookup::Found | BookingsLookup::FoundOnlyOlder => Ok(true),
        BookingsLookup::FoundInOtherState | BookingsLookup::Denied => Ok(latest.is_empty()),
        BookingsLookup::Failed(why) => Err(why),
    })
}
