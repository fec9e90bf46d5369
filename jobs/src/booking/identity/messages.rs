//! The refusals and warnings of the check, with what each tells an operator to do.

use thiserror::Error;

use crate::booking::adapter::Fault;

pub(super) const NEW_DATABASE_ADVICE: &str = "use a new database, such as \
     DATABASE_URL='sqlite://data/new.db?mode=rwc'. It knows no earlier keys, so retries of real \
     orders would book again";
pub(super) const NEW_PROJECT_ADVICE: &str = "stop this Compose project, and start one with a new project \
     name (docs/operate/containers.md#compose). Its database knows no earlier keys, so retries of \
     real orders would book again";
pub(super) const WEBHOOKS_DISABLED: &str = "the system at BOOKING_URL has none of our latest \
     bookings, so the webhooks are disabled, and their events wait. Leave them off if this database \
     is a practice copy. After a real move, run `reservation-ctl webhook enable ID`";
const FALLEN_BACK: &str = "this real database has fallen back to the sandbox \
     (docs/operate/containers.md#if-compose-has-fallen-back-to-the-sandbox)";
const FORCE: &str =
    "run `reservation-ctl booking moved --force --reason ...` with the new settings";
const SETTLE: &str = "Start with the earlier BOOKING_URL, and let the release job settle the keys";
const PARK: &str = "stop all processes, and leave the keys to a person with `reservation-ctl keys \
     park --reason ...`. With --dry-run it lists them, also released keys that await their final \
     check";

/// Why the settings of a process do not fit its database.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum Mismatch {
    #[error(
        "BOOKING_URL leads to the sandbox (BOOKING_SANDBOX_URL), but this database was used with \
         {0}. The sandbox would confirm orders without booking them. Set the real BOOKING_URL and \
         its credentials; with Compose, pass your --env-file (docs/operate/containers.md#compose). If this \
         is only a trial, start it under a new project name"
    )]
    SandboxForRealDatabase(RealUse),
    #[error("{FALLEN_BACK}, and its unsettled keys could book a second time. To return, {PARK}")]
    KeysAfterFallback,
    #[error(
        "this database was last used with the sandbox, and its unsettled keys could now book for \
         real. If any of its orders is real, {PARK}"
    )]
    KeysOfSandbox,
    #[error(
        "{FALLEN_BACK}, so no lookup finds its latest bookings. Only if BOOKING_URL and \
         BOOKING_MAPPING are those from before, {FORCE}; otherwise DELETE may miss its booking"
    )]
    MappingAfterFallback,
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
         URL. At another system, DELETE would then cancel the bookings of other guests"
    )]
    UrlChanged,
    #[error(
        "this database was used {0}, and has unsettled keys, which could book twice now. Use the \
         earlier settings"
    )]
    UnsettledKeys(EarlierUse),
    #[error("{}", lookup_failed(&format!("was used {}", .0), .1))]
    EditUnverified(EarlierUse, Fault),
    #[error(
        "this database was used {earlier}, and these settings find none of its latest bookings. \
         Use the earlier settings. A new database is only for another booking system, and retries \
         of earlier orders then book again. Only if {}, {FORCE}; otherwise DELETE may miss its \
         booking",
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
    #[error(
        "this database seems to have reservations of the sandbox. If they are real, use the \
         earlier settings"
    )]
    MappingAfterSandbox,
    #[error(
        "this database seems to have reservations of the sandbox, and the booking system at \
         BOOKING_URL does not show them. If they are real, check BOOKING_URL. To accept that \
         DELETE may miss their bookings, {FORCE}"
    )]
    BookingsOfSandbox,
    #[error("{}", lookup_failed("may have reservations of the sandbox", .0))]
    SandboxUnverified(Fault),
    #[error(
        "{0}. The system at BOOKING_URL has none of our latest bookings ({1}), and unsettled keys \
         could book there a second time. {SETTLE}. Or {PARK}"
    )]
    UnparkedKeys(Origins, Counted),
    #[error(
        "{0}. Our latest bookings cannot be looked up at BOOKING_URL ({1}). If it is another \
         system, unsettled keys could book there a second time. {SETTLE}. Or fix the credentials \
         or wait until the system is back, and start again. Or {PARK}"
    )]
    MoveUnverified(Origins, Fault),
    #[error(
        "this database has unsettled keys, which could book a second time at a new BOOKING_URL. \
         {SETTLE}. Or {PARK}"
    )]
    ForcedOverUnparkedKeys,
    #[error(
        "{0}. The system at BOOKING_URL has none of our latest bookings ({1}), so nothing was \
         changed. Set BOOKING_URL as for the server. If both URLs name one system and staff have \
         deleted those bookings, this URL works again after the next booking"
    )]
    OtherSystem(Origins, Counted),
    #[error(
        "{0}. Our latest bookings cannot be looked up at BOOKING_URL ({1}), so nothing was \
         changed. Set BOOKING_URL as for the server, or try again"
    )]
    OriginUnverified(Origins, Fault),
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

impl Mismatch {
    pub(super) const fn is_after_sandbox(&self) -> bool {
        matches!(
            self,
            Self::UnsettledKeys(EarlierUse::Sandbox)
                | Self::KeysOfSandbox
                | Self::MappingAfterSandbox
                | Self::BookingsOfSandbox
        )
    }
}

/// What shows that a database is not a trial's.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum RealUse {
    #[error("the booking system at {0}")]
    Origin(String),
    #[error("a real booking system (see the reservation {0})")]
    Reservation(String),
}

/// Which bookings were looked up, with the id of the newest reservation.
#[derive(Debug, PartialEq, Eq, Error)]
pub enum Counted {
    #[error("up to five count, the newest being the reservation {0}")]
    Latest(String),
    #[error(
        "only those since BOOKING_URL last changed count, the newest being the reservation {0}"
    )]
    SinceMove(String),
}

#[derive(Debug, PartialEq, Eq, Error)]
pub(super) enum Warning {
    #[error("{0}; make sure that both are the same booking system")]
    OtherOrigin(Origins),
    #[error(
        "{0}; make sure that both are the same booking system. Otherwise DELETE may miss earlier \
         bookings, and even report success, while they stay active in the old system"
    )]
    CannotLookUp(Origins),
    #[error(
        "{0}; make sure that both are the same booking system. Otherwise earlier bookings can be \
         changed and cancelled only in the old system"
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
fn lookup_failed(doubt: &str, why: &Fault) -> String {
    let failure = if why.is_outage() { "cannot be reached" } else { "gives no clear answer" };
    format!(
        "the booking system at BOOKING_URL {failure} ({why}). This database {doubt}, so the start \
         must look its bookings up. Check the booking system and its settings, and start again"
    )
}
