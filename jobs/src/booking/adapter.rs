//! What an adapter does, and the classes of its results. `docs/develop/adapters.md` shows how to
//! write one.
//!
//! Every response and every failure falls into exactly one class (`docs/connect/protocol.md`). The
//! engine decides by the class alone. A [`Fault`] says why, for the concurrency limiter, the log
//! and the caller.

use std::time::Duration;

use async_trait::async_trait;
use entity::key::{BeforeChange, RecoveryObstacle};
use entity::tables::reservation::Details;
use serde_json::{Map, Value};

use super::shown::Shown;
pub use super::system::adapter_of as of;
use super::{Booking, CheckError, Context, Created, NewBooking, Refusal, Standing};

/// One kind of booking system. An adapter keeps no state about bookings: every process must reach
/// the same conclusions.
#[async_trait]
pub trait Adapter: std::fmt::Debug + Send + Sync {
    fn properties(&self) -> AdapterProperties {
        AdapterProperties::default()
    }

    /// Returns a reference as it appears in the booking system, if that accepts no UUID.
    fn form_of(&self, reference: &str) -> String {
        reference.to_owned()
    }

    /// Checks the settings against the booking system before the service starts.
    async fn check(&self) -> Result<(), CheckError> {
        Ok(())
    }

    /// Sends the health check that precedes this adapter's writes, for `booking check`.
    #[doc(hidden)]
    async fn check_health(&self) -> Result<(), Fault> {
        Ok(())
    }

    /// Asks for a booking, or for a hold that [`Adapter::confirm`] turns into one.
    async fn create(&self, new: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Created>;

    /// Turns the hold into a booking. Only a system that [`AdapterProperties::holds`] needs it.
    async fn confirm(&self, _held: &NewBooking<'_>, _context: &Context<'_>) -> WriteReply<Booking> {
        WriteReply::Unknown(Fault::Unreadable(None))
    }

    /// Changes the booking to these values. The change has a `key` of its own, and repeating it has
    /// no further effect. The `context` has the values before the change.
    async fn change(&self, context: &Context<'_>, key: &str, details: &Details) -> WriteReply;

    /// Cancels the booking or the hold. The cancellation has a `key` of its own.
    async fn cancel(&self, context: &Context<'_>, key: &str) -> WriteReply;

    /// Looks the booking up. This has no effect. The result may be old, so a caller that acts on it
    /// goes through [`super::lookups`], as for the next two methods.
    async fn look_up(&self, context: &Context<'_>) -> Lookup;

    /// Looks up the booking of a confirmed reservation. Unlike [`Lookup`], the result tells a
    /// cancellation from other ends.
    async fn standing(&self, context: &Context<'_>) -> Result<Standing, Fault>;

    /// Reads the booking of a reservation for its caller. `None`: there is none.
    async fn inspect(&self, context: &Context<'_>) -> Result<Option<InspectedBooking>, Fault> {
        match self.standing(context).await? {
            Standing::Booked(booking) => {
                Ok(Some(InspectedBooking::new(booking, BookingState::Booked)))
            }
            Standing::Ended { booking_id } => {
                let booking = Booking { booking_id, shown: Shown::default() };
                Ok(Some(InspectedBooking::new(booking, BookingState::Cancelled)))
            }
            Standing::NotFound => Ok(None),
            Standing::Other | Standing::Unknown(_) => Err(Fault::Undecided),
        }
    }

    /// Reads all that the booking of `reference` says about its reservation, for an operator.
    /// `None` if it does not say enough.
    async fn describe(&self, _reference: &str) -> Option<Details> {
        None
    }
}

/// What the engine has to allow for with this adapter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct AdapterProperties {
    /// The system first makes a hold. A hold can expire, so a booking may need a new reference.
    pub holds: bool,
    /// A login, a lookup or a question may come before the request that has an effect. That request
    /// may then be sent long after the call began.
    pub asks_first: bool,
    /// The system does not recognise a repeated change, even if it recognises a repeated booking.
    /// So a delayed copy may undo a later change.
    pub repeats_changes: bool,
    /// A lookup may show the old values for this long after a change.
    pub lags_for: Duration,
    /// The system may take a request, and decide about it later.
    pub decides_later: bool,
    /// A change tells the system the end. If not, the system may move the end with the start.
    pub sets_end: bool,
    /// A mapping describes the system, so the credentials and the states come from its file.
    pub is_mapping: bool,
    /// The system has sent `Age`, so a cache may keep a lookup that follows a write too closely. A
    /// mapping does not set this, because its lookup before the write has filled that cache
    /// already.
    pub(crate) delays_lookups: bool,
    /// Only staff can cancel a booking, so a booking for a cancelled order would stay.
    pub(crate) never_cancels: bool,
    /// No booking id ever passes to another booking.
    pub(crate) has_unique_ids: bool,
}

/// Result of a request that creates, changes or cancels a booking.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WriteReply<T = AppliedChange> {
    Done {
        status: u16,
        result: T,
    },
    Refused(Refusal),
    /// The system has answered the request with this booking, and decides later. Return it through
    /// [`WriteReply::pending`].
    Pending {
        status: u16,
        /// An approval may confirm the values that it shows.
        booking: Booking,
        /// If not, a lookup must show the state. `booking` then has only the id of a new booking,
        /// or is the booking from before a change.
        is_shown: bool,
    },
    /// Like [`Lookup::Declined`].
    Declined,
    /// Nothing is booked under this reference, and nothing can be any more: its hold has expired.
    Spent,
    /// This call certainly did nothing.
    NoEffect(Fault),
    /// The request may have had an effect, or may still have one.
    Unknown(Fault),
}

impl<T> WriteReply<T> {
    /// A caller that awaits no decision takes a pending booking for an unknown outcome.
    #[must_use]
    pub fn pending(status: u16, booking: Booking, context: &Context<'_>) -> Self {
        match context.awaits_decision {
            true => Self::Pending { status, booking, is_shown: true },
            false => Self::Unknown(Fault::Undecided),
        }
    }
}

/// What a change or a cancellation found out besides.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct AppliedChange {
    /// The id of the changed booking, if the system has shown it. Some systems give it a new one.
    pub booking_id: Option<String>,
    /// No cancellation was sent, because a search did not find the booking.
    pub was_absent: bool,
    /// No request of this key has sent the change, because the booking had its values already.
    pub(crate) was_unsent: bool,
}

impl AppliedChange {
    pub(crate) const fn with_booking_id(booking_id: Option<String>) -> Self {
        Self { booking_id, was_absent: false, was_unsent: false }
    }
}

/// A booking as the booking system shows it now.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct InspectedBooking {
    pub booking_id: String,
    pub state: BookingState,
    pub shown: Shown,
    /// Tickets, vouchers and links of a booking that is active. They are secrets, so this type has
    /// no `Debug`.
    pub details: Option<Map<String, Value>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BookingState {
    Booked,
    /// The system has not decided yet.
    Pending,
    Cancelled,
    Expired,
    Refused,
}

impl InspectedBooking {
    pub(crate) fn new(booking: Booking, state: BookingState) -> Self {
        Self { booking_id: booking.booking_id, state, shown: booking.shown, details: None }
    }
}

/// Result of a lookup by reference.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Lookup {
    Found(Booking),
    /// The system has the booking or its change, and decides later. Only for a context that
    /// [awaits the decision](Context::awaits_decision), as the next.
    Pending(Booking),
    /// The system has refused the booking as our change has left it, so the old one is lost too.
    Declined,
    /// The booking that a change names is cancelled or expired.
    Lost,
    /// The booking system waits for our confirmation.
    Held,
    /// Somebody cancelled the hold before it was confirmed.
    HoldCancelled,
    /// The booking system rejected the booking, or it was cancelled there after its confirmation.
    Refused(Refusal),
    /// There is no such booking at this moment.
    NotFound,
    /// Like [`WriteReply::Spent`].
    Spent,
    Unknown(Fault),
}

impl Lookup {
    /// Never [`Standing::Ended`], because a lookup does not tell a cancellation from other ends.
    pub(crate) fn standing(self) -> Result<Standing, Fault> {
        match self {
            Self::Found(booking) => Ok(Standing::Booked(booking)),
            Self::NotFound => Ok(Standing::NotFound),
            Self::Held
            | Self::Pending(_)
            | Self::Declined
            | Self::Lost
            | Self::HoldCancelled
            | Self::Refused(_)
            | Self::Spent
            | Self::Unknown(Fault::Undecided) => Ok(Standing::Other),
            Self::Unknown(fault) => Err(fault),
        }
    }
}

/// Why a call gave no result. It does not say whether the call had an effect: a timeout of the
/// lookup before a cancellation has none. No fault holds a value of a response, which may be a
/// guest's data.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Fault {
    /// The connection was refused or never made. The text names the origin and the cause, never the
    /// path or the query, which may hold a secret.
    #[error("no connection{}", after_colon(.0.as_deref()))]
    NoConnection(Option<String>),
    /// No response within `BOOKING_TIMEOUT`.
    #[error("no response in time")]
    TimedOut,
    #[error("the connection broke")]
    Disconnected,
    /// 429, or what the protocol has in its place. `retry_after_s` is 1 if it did not say.
    #[error("too many requests")]
    Busy { retry_after_s: u64 },
    /// Our token, our URL or the password of our proxy is wrong.
    #[error("status {status}")]
    NotAccepted { status: u16 },
    /// The text is the TLS alert, or the title of nginx's page.
    #[error(
        "the server needs a valid client certificate ({0}); check BOOKING_CLIENT_CERTIFICATE, its \
         issuer and its expiry"
    )]
    CertificateRefused(&'static str),
    /// `[login]` got this status. `code` is the provider's `error` (RFC 6749, section 5.2).
    #[error("the login failed with status {status}{}", after_colon(.code.as_deref()))]
    LoginRefused { status: u16, code: Option<String> },
    /// A later lookup will tell.
    #[error("the lookup may be older than our last call")]
    Outdated,
    /// The `Age` of the response is too high for this use.
    #[error("a cache has given an old response; let it pass lookups on")]
    Cached,
    /// A status that says nothing about the booking, such as 503, with its `Retry-After`.
    #[error("status {status}")]
    Status { status: u16, retry_after: Option<Duration> },
    /// A response that cannot be read, is too large, or names another booking.
    #[error("an unreadable response{}", after_colon(*.0))]
    Unreadable(Option<&'static str>),
    #[error("a response with the unknown content coding {0}")]
    ContentCoding(String),
    /// The booking system has not decided yet.
    #[error("no decision yet")]
    Undecided,
    /// The booking system says that the reference was used before.
    #[error("a reference that was used before")]
    Exists,
    /// The booking system keeps what is cancelled, so a confirmed booking cannot be absent.
    #[error("the booking system does not show this booking, not even as cancelled")]
    Missing,
    /// A booking with another id is active under our reference. Only a person knows what it is.
    #[error("a booking with another id stands under the reference")]
    OtherBooking,
    /// The supplier still decides about an earlier change.
    #[error("no decision yet about an earlier change")]
    EarlierChangeUndecided,
    /// The engine must store this before the first write of a change, because a later lookup cannot
    /// tell.
    #[error("the state before the change is not stored yet")]
    StoreFirst(BeforeChange),
    /// The booking system accepted a change, but shows other values than we sent.
    #[error("a change that the booking does not show")]
    NotShown,
    /// The booking or its last change is so new that a search may not show it yet.
    #[error("the search does not show the new or changed booking yet, or staff have changed it")]
    NotListedYet,
    /// The booking may be on another page of the list.
    #[error("the list has more pages, and the first does not show the booking")]
    ListIncomplete,
    #[error("BOOKING_MAPPING has no [find], so nothing can be looked up")]
    NoFind,
    /// The refusal may mean "duplicate", and no lookup can tell.
    #[error("a refusal after a call with an unknown outcome, which may have taken effect")]
    RefusedRepetition,
    /// `OCTO_ITEMS` names the item, but the supplier does not. An operator can correct that.
    #[error("the supplier does not list the item")]
    NotInCatalogue,
    /// An expression of the mapping failed before its request was sent.
    #[error("an expression of BOOKING_MAPPING failed")]
    Expression,
    /// The request cannot be built, or the adapter lacks the values of the reservation.
    #[error("the request cannot be built")]
    NotBuilt,
    /// Too little of the lease is left for another request.
    #[error("the lease ends too soon")]
    LeaseTooShort,
    /// The call got no slot from the concurrency limiter in time. Logs show this variant's name.
    #[error("no turn at the gate in time")]
    NoTurn { retry_after_s: u64 },
}

/// What a [`Fault`] means for a call that had no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FaultClass {
    /// The same call may succeed later.
    Unavailable,
    /// It may succeed after this time.
    Busy { retry_after_s: u64 },
    /// It fails until a person corrects something.
    Misconfigured,
}

impl Fault {
    pub(crate) const SEVERAL_BOOKINGS: Self =
        Self::unreadable("several bookings have this reference");

    pub(super) const fn unreadable(cause: &'static str) -> Self {
        Self::Unreadable(Some(cause))
    }

    pub(crate) const fn is_429(&self) -> bool {
        matches!(self, Self::Busy { .. } | Self::Status { status: 429, .. })
    }

    /// Whether the other side has turned our credentials or our URL down.
    pub(crate) const fn is_access_denied(&self) -> bool {
        matches!(
            self,
            Self::NotAccepted { .. } | Self::LoginRefused { .. } | Self::CertificateRefused(_)
        )
    }

    /// What only a person can put right.
    pub(crate) fn recovery_obstacle(&self) -> Option<RecoveryObstacle> {
        (*self == Self::SEVERAL_BOOKINGS || *self == Self::OtherBooking)
            .then_some(RecoveryObstacle::SeveralBookings)
    }

    /// Decides the caller's problem, the label in the metrics, and whether a 202 is sent again.
    #[must_use]
    pub const fn class(&self) -> FaultClass {
        match *self {
            Self::Busy { retry_after_s } | Self::NoTurn { retry_after_s } => {
                FaultClass::Busy { retry_after_s }
            }
            Self::EarlierChangeUndecided => FaultClass::Busy { retry_after_s: 1 },
            Self::NotAccepted { .. }
            | Self::LoginRefused { .. }
            | Self::CertificateRefused(_)
            | Self::NotInCatalogue
            | Self::NoFind
            | Self::Missing
            | Self::Expression => FaultClass::Misconfigured,
            Self::NoConnection(_)
            | Self::TimedOut
            | Self::Disconnected
            | Self::Status { .. }
            | Self::Unreadable(_)
            | Self::ContentCoding(_)
            | Self::Undecided
            | Self::Exists
            | Self::OtherBooking
            | Self::StoreFirst(_)
            | Self::NotShown
            | Self::NotListedYet
            | Self::Cached
            | Self::Outdated
            | Self::ListIncomplete
            | Self::RefusedRepetition
            | Self::NotBuilt
            | Self::LeaseTooShort => FaultClass::Unavailable,
        }
    }

    /// Tells a caller why a call gave no result. Only the log has the URL and the line of the
    /// mapping.
    #[must_use]
    pub fn caller_message(&self) -> String {
        match self {
            Self::NoConnection(_) | Self::NotBuilt | Self::LeaseTooShort => {
                "The request did not reach the booking system.".into()
            }
            Self::Busy { .. } | Self::NoTurn { .. } => "The booking system is too busy.".into(),
            Self::NotAccepted { .. } | Self::LoginRefused { .. } | Self::CertificateRefused(_) => {
                "The booking system does not accept this service's calls.".into()
            }
            Self::Expression => "This service's mapping cannot build the request.".into(),
            Self::Missing => {
                "The booking system does not show this booking, not even as cancelled.".into()
            }
            Self::NotListedYet => {
                "The booking system does not show the booking as it was just stored here. Either \
                 its search lags, or staff have changed the booking since. The service waits until \
                 the search cannot lag any more."
                    .into()
            }
            other => format!("A question to the booking system got no clear answer: {other}."),
        }
    }
}

fn after_colon(cause: Option<&str>) -> String {
    cause.map(|cause| format!(": {cause}")).unwrap_or_default()
}
