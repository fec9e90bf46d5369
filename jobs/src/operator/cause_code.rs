//! The codes and subcodes of a [`Cause`](super::Cause). Scripts compare them, so renaming a variant
//! breaks the API. Each needs a translation in `api/src/console/causes.js`.

use strum::{EnumString, IntoStaticStr, VariantArray};

#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub enum CauseCode {
    // A key stays as it is.
    KeyChanged,
    KeyNotUnknown,
    NoSuchKey,
    KeyExpired,
    SeveralAccounts,
    SeveralReservations,
    DatabaseFailed,
    MayStillArrive,
    RepeatedReleaseSoon,
    RepeatedReleaseLater,
    RepeatedStopJob,
    BookingIdTaken,
    BookingIdCancelled,
    BookingIdRepeated,
    NoBookingSystem,
    NothingToAsk,

    // A reservation stays as it is.
    ReservationBusy,
    BlockedByChange,
    ReservationChanged,
    CancelledAlready,
    NeverConfirmed,
    MayBeBooked,
    BookingStands,
    CancellationRefused,
    RefusedBecause,
    BookingDenied,
    NotDismissible,
    NoEntryOfKind,

    // A decision has a risk.
    ParkedBeforeMove,
    ReportedCreated,

    // Something needs a person.
    ReasonNotStored,
    NoResultYet,
    CannotFindOut,
    UnknownForLong,
    BookedTwice,
    WaitsForApproval,
    WaitingBookingVanished,
    ApprovedOtherwise,
    NotWithdrawn,
    Parked,
    SendAgain,
    OrderHasReservation,
    RequestUnderWay,
    ChangedSince,
    AskAfterRestore,
    DisabledByMove,
    RequestsWaiting,

    // The booking system says otherwise.
    BookingExists,
    NoSuchBooking,
    BookingHeld,
    NoClearAnswer,
    ChangeShown,
    ChangeNotShown,

    // The refresh job has found this.
    FieldsDiffer,
    RefreshFoundNothing,
    CancelledButActive,

    // A list does not tell.
    ListShowsNoChange,
    BookingCancelled,
    PartlyCancelled,
    StatusUnclear,
    SeveralBookings,
    ReferenceUnread,
    RowsSkipped,
    OlderThanList,
    CancellationGoesOn,
    NeedsLaterList,

    // A list cannot be used.
    ListEmpty,
    ListNotText,
    ListEncoding,
    ListHasNul,
    ListNotJson,
    QuoteNotClosed,
    NoColumns,
    NoReferenceColumn,
    NoBookingIdColumn,
    NoStatusColumn,
    NothingOfOurs,
    ListIsAPage,
    ListLacksBooking,
    ListIdAltered,
    ListOfTheFuture,

    // A row is skipped.
    RowFields,
    RowWithoutBookingId,
    RowIdRounded,
    RowSeveralReferences,
    RowBrokenReference,

    // A request had no effect.
    NoConnection,
    NotSent,
    NotSentAfterLookup,
    BookingSystemBusy,
    CallNotAccepted,

    // The result of a call is unknown.
    TimedOut,
    Disconnected,
    Unreadable,
    Undecided,
    NotShown,

    /// Only the sentence says why, so the console shows it in English.
    Other,
}

impl CauseCode {
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}
