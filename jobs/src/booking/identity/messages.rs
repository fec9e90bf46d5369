//! The refusals and warnings of the check, with what each tells an operator to do.

use thiserror::Error;

use super::samples::is_outage;
use crate::booking::Unknown;

const LEAVE_SANDBOX: &str =
    "Stop the server of the sandbox and delete the folder data/, or use another DATABASE_URL";
const FORCE: &str =
    "run `reservation-ctl booking moved --force --reason ...` with the new settings";
const SETTLE_OR_PARK: &str = "`reservation-ctl keys park --dry-run` lists them, also released keys \
     that await their final check. Let the release job settle them with the earlier BOOKING_URL, or \
     leave them to a person with `reservation-ctl keys park --reason ...`";

/// Why the settings of a process do not fit its database.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum Mismatch {
    #[error(
        "this database was used with `deduplicates = false` in BOOKING_MAPPING, and has unsettled \
         keys, which could book twice now. Settle them with the earlier file first"
    )]
    BeginsToDeduplicate,
    #[error(
        "this database was used with [cancel] in BOOKING_MAPPING, and has unsettled keys, which \
         may have cancelled a booking. Settle them with the earlier file first"
    )]
    LosesCancel,
    #[error(
        "this database was used with another BOOKING_URL, and without [find] nothing shows whether \
         this is the same booking system. Give all processes the same BOOKING_URL. If the system \
         has moved and kept its ids, run `reservation-ctl booking moved --reason ...` with the new \
         URL"
    )]
    UrlChanged,
    #[error(
        "this database was used {0}, and has unsettled keys, which could book twice now. {advice}",
        advice = if *.0 == EarlierUse::Sandbox { LEAVE_SANDBOX } else { "Use the earlier settings" }
    )]
    UnsettledKeys(EarlierUse),
    #[error("{}", lookup_failed(&format!("was used {}", .0), .1))]
    EditUnverified(EarlierUse, Unknown),
    #[error(
        "this database was used {earlier}, and these settings find none of its latest bookings. \
         Use the earlier settings or another DATABASE_URL. If {}, {FORCE}",
        if *.lacks_find { "this is the same system with the same ids" } else { "all bookings are over" }
    )]
    LatestNotFound { earlier: EarlierUse, lacks_find: bool },
    #[error(
        "this database was used without [find] in BOOKING_MAPPING, and these settings do not find \
         the booking of the reservation {id}, the oldest that has not ended. DELETE could leave \
         such a booking active. Add our references to the earlier bookings, or keep the earlier \
         file until they have ended. To accept that risk, {FORCE}"
    )]
    OldestNotFound { id: String },
    #[error("this database has reservations of the sandbox. {LEAVE_SANDBOX}")]
    MappingAfterSandbox,
    #[error(
        "this database has reservations of the sandbox, and the booking system at BOOKING_URL does \
         not show them. Use another DATABASE_URL, or delete the folder data/. If they are real, \
         {FORCE}"
    )]
    BookingsOfSandbox,
    #[error("{}", lookup_failed("may have reservations of the sandbox", .0))]
    SandboxUnverified(Unknown),
    #[error(
        "{0}. The system at BOOKING_URL has none of our latest bookings, and unsettled keys could \
         book there a second time. {SETTLE_OR_PARK}"
    )]
    UnparkedKeys(Origins),
    #[error(
        "this database has unsettled keys, which could book a second time at a new BOOKING_URL. \
         {SETTLE_OR_PARK}"
    )]
    ForcedOverUnparkedKeys,
    #[error(
        "{0}. The system at BOOKING_URL has none of our latest bookings, so nothing was changed. \
         Set BOOKING_URL as for the server"
    )]
    OtherSystem(Origins),
    #[error(
        "{0}. Our latest bookings cannot be looked up at BOOKING_URL ({1}), so nothing was \
         changed. Set BOOKING_URL as for the server, or try again"
    )]
    OriginUnverified(Origins, Unknown),
    #[error(
        "the latest server has another BOOKING_URL or BOOKING_MAPPING, and without [find] no lookup \
         can compare them, so nothing was changed. Use the settings of the server; to change them, \
         start `api` first"
    )]
    OtherMappingSettings,
    #[error(
        "without --force, this command is only for a BOOKING_MAPPING without [find]; with other \
         settings, start `api` with the new BOOKING_URL"
    )]
    MoveWithLookups,
    #[error(
        "this database was not last used with such a mapping, so more than BOOKING_URL has \
         changed; start `api`, which says what to do"
    )]
    MoreThanUrl,
}

#[derive(Debug, PartialEq, Eq, Error)]
pub(super) enum Warning {
    #[error("{0}; make sure that both are the same booking system")]
    OtherOrigin(Origins),
    #[error(
        "{0}; make sure that both are the same booking system. Otherwise DELETE may miss earlier \
         bookings: it reports success, and they stay active in the old system"
    )]
    MayMissBookings(Origins),
    #[error("the reservations of this database look like those of the sandbox")]
    LooksLikeSandbox,
}

#[derive(Debug, PartialEq, Eq, Error)]
#[error("BOOKING_URL leads to {own}, but the latest server used {stored}")]
pub struct Origins {
    pub(super) own: String,
    pub(super) stored: String,
}

/// Ends the sentence "this database was used ...".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum EarlierUse {
    #[error("with the sandbox")]
    Sandbox,
    #[error("without a mapping")]
    WithoutMapping,
    #[error("with BOOKING_PROTOCOL=rest and BOOKING_MAPPING")]
    WithMapping,
    #[error("without [find] in BOOKING_MAPPING")]
    WithoutFind,
    #[error("with [find] in BOOKING_MAPPING")]
    WithFind,
    #[error("with another [reference] in BOOKING_MAPPING")]
    OtherReference,
    #[error("with another [reference], or another BOOKING_URL and BOOKING_MAPPING")]
    OtherReferenceOrUrl,
}

/// The bookings may be real, so this gives no advice that would lose them.
fn lookup_failed(doubt: &str, why: &Unknown) -> String {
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
}
