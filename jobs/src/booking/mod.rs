//! The booking system: what an adapter does, and the classes of its results. `docs/adapters.md`
//! shows how to write one.
//!
//! Every response and every failure falls into exactly one class (contract, section 5). The engine
//! in `settle` decides by the class alone, so it does not know which system it talks to.

pub(crate) mod check;
pub(crate) mod client;
mod content_coding;
mod context;
pub mod http;
pub mod octo;
pub(crate) mod proxy;
mod refusal;
pub mod rest;
mod secrets;
pub mod shown;
mod transcript;
pub(crate) mod unreadable;

use async_trait::async_trait;
use entity::tables::reservation::Details;

pub use client::{HttpSettings, SetUpError};
pub use context::Context;
pub(crate) use context::sample;
pub use refusal::{Reason, Refusal};

/// One kind of booking system. An adapter keeps no state about bookings: every process must reach
/// the same conclusions.
#[async_trait]
pub trait BookingSystem: std::fmt::Debug + Send + Sync {
    /// Checks the settings against the booking system before the service starts.
    async fn check(&self) -> Result<(), CheckError> {
        Ok(())
    }

    /// Asks for a booking, or for a hold that [`BookingSystem::confirm`] turns into one.
    async fn create(&self, new: &NewBooking<'_>) -> SendResult<Created>;

    /// As [`BookingSystem::create`], for an adapter that sends [`Context::extras`]. The service
    /// calls this one.
    async fn create_with(
        &self,
        new: &NewBooking<'_>,
        _context: &Context<'_>,
    ) -> SendResult<Created> {
        self.create(new).await
    }

    /// Turns the hold into a booking. Only systems whose `create` returns [`Created::Held`] need
    /// it.
    async fn confirm(&self, _held: &NewBooking<'_>) -> SendResult<Booking> {
        SendResult::Unknown(Unknown::Unreadable)
    }

    /// As [`BookingSystem::confirm`], with the context. The service calls this one.
    async fn confirm_with(
        &self,
        held: &NewBooking<'_>,
        _context: &Context<'_>,
    ) -> SendResult<Booking> {
        self.confirm(held).await
    }

    /// Changes the booking of `reference` to these values. The change has a `key` of its own, and
    /// repeating it has no further effect. For `lease_lasts` see [`NewBooking`].
    async fn change(
        &self,
        reference: &str,
        key: &str,
        details: &Details,
        lease_lasts: LeaseLasts<'_>,
    ) -> SendResult;

    /// Cancels the booking or the hold of `reference`. The cancellation has a `key` of its own.
    async fn cancel(&self, reference: &str, key: &str) -> SendResult;

    /// Looks up the booking of `reference`. This has no effect.
    async fn look_up(&self, reference: &str) -> LookupResult;

    /// As [`BookingSystem::look_up`], for an adapter that needs more than the reference. The
    /// service calls this one, as it does the next two.
    async fn look_up_with(&self, context: &Context<'_>) -> LookupResult {
        self.look_up(context.reference).await
    }

    /// As [`BookingSystem::change`]. The `context` has the values before the change, which tell
    /// whether a response shows the change.
    async fn change_with(&self, context: &Context<'_>, key: &str, details: &Details) -> SendResult {
        self.change(context.reference, key, details, context.lease_lasts).await
    }

    /// As [`BookingSystem::cancel`].
    async fn cancel_with(&self, context: &Context<'_>, key: &str) -> SendResult {
        self.cancel(context.reference, key).await
    }

    /// Returns a reference as it stands in the booking system, if that accepts no UUID.
    fn form_of(&self, reference: &str) -> String {
        reference.to_owned()
    }

    /// Looks up the booking of a confirmed reservation, for a refresh. The default never says
    /// [`Standing::Ended`], because [`LookupResult`] does not tell a cancellation from other ends.
    async fn standing(&self, context: &Context<'_>) -> Standing {
        self.look_up_with(context).await.into()
    }

    /// Reads all that the booking of `reference` says about its reservation, for an operator.
    /// `None` if it does not say enough.
    async fn describe(&self, _reference: &str) -> Option<Details> {
        None
    }

    /// Whether the system first makes a hold. Then a reference can be [`SendResult::Spent`], the
    /// adapter asks for availability before it books, and a change that was delayed may undo a
    /// later one.
    fn holds_first(&self) -> bool {
        false
    }
}

/// Whether the lease lasts long enough for another request. An adapter that first asks for
/// availability calls this again before it books.
pub type LeaseLasts<'a> = &'a (dyn Fn() -> bool + Send + Sync);

/// The booking that a key asks for.
#[derive(Clone, Copy)]
pub struct NewBooking<'a> {
    /// A UUID under which the booking system knows the booking. It is the reservation's id until
    /// that is spent.
    pub reference: &'a str,
    /// A UUID that never changes.
    pub reservation_id: &'a str,
    pub details: &'a Details,
    /// An earlier attempt may have used the reference. If the system refuses to use it again, the
    /// result is [`SendResult::Spent`].
    pub used_before: bool,
    pub lease_lasts: LeaseLasts<'a>,
}

/// Why the service cannot start, or cannot tell yet whether it may.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CheckError {
    /// One line for each mistake in the settings.
    #[error("{}", .0.join("\n"))]
    Mistakes(Vec<String>),
    #[error("the booking system cannot be asked: {0}")]
    Unavailable(String),
}

/// A booking as the booking system returns it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Booking {
    /// 1..=255 characters ([`is_booking_id`]).
    pub booking_id: String,
    /// The members that a change can change.
    pub shown: shown::Shown,
}

/// Result of [`BookingSystem::create`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Created {
    Booked(Booking),
    /// The booking system waits for our confirmation.
    Held,
}

/// Whether a text can be the id of a booking: a person must be able to read and repeat it.
#[must_use]
pub fn is_booking_id(text: &str) -> bool {
    (1..=255).contains(&text.chars().count())
        && !text.trim().is_empty()
        && !text.contains(char::is_control)
}

/// Whether two ids are the same. A UUID is the same in capitals (RFC 9562, section 4); any other id
/// is not.
#[must_use]
pub fn is_same_id(one: &str, other: &str) -> bool {
    one == other || (one.eq_ignore_ascii_case(other) && uuid::Uuid::try_parse(one).is_ok())
}

/// The booking system certainly did nothing, provided that this was the first request under its
/// reference.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoEffect {
    /// There was no connection, or a request that must come before the booking, such as a check of
    /// availability, got no response.
    NoConnection,
    /// 401, 403, 404, 405 or 407: our token, our address or the password of our proxy is wrong.
    Misconfigured { status: u16 },
    /// 429.
    Busy {
        /// 1 if the response did not say.
        retry_after_s: u64,
    },
}

/// Result of a request that creates, changes or cancels a booking.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SendResult<T = ()> {
    Done {
        status: u16,
        result: T,
    },
    Refused(Refusal),
    /// Nothing is booked under this reference, and nothing can be any more: its hold has expired.
    Spent,
    NoEffect(NoEffect),
    /// The request may have had an effect, or may still have one.
    Unknown(Unknown),
}

/// Result of a lookup by reference.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LookupResult {
    Found(Booking),
    /// The booking system waits for our confirmation.
    Held,
    /// Somebody cancelled the hold before it was confirmed.
    HoldCancelled,
    /// The booking system rejected the booking, or it was cancelled there after its confirmation.
    Refused(Refusal),
    /// There is no such booking at this moment.
    NotFound,
    /// As [`SendResult::Spent`].
    Spent,
    Unknown(Unknown),
}

/// The booking system shows one of these for a booking that was confirmed.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Standing {
    Booked(Booking),
    /// The booking system shows the booking with this id as cancelled or expired. Its absence is
    /// never enough: a wrong address looks the same.
    Ended {
        booking_id: String,
    },
    /// It shows another state, such as a hold or a rejection.
    Other,
    NotFound,
    Unknown(Unknown),
}

impl From<LookupResult> for Standing {
    fn from(result: LookupResult) -> Self {
        match result {
            LookupResult::Found(booking) => Self::Booked(booking),
            LookupResult::NotFound => Self::NotFound,
            LookupResult::Held
            | LookupResult::HoldCancelled
            | LookupResult::Refused(_)
            | LookupResult::Spent
            | LookupResult::Unknown(Unknown::Undecided) => Self::Other,
            LookupResult::Unknown(why) => Self::Unknown(why),
        }
    }
}

/// Why a call was inconclusive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Unknown {
    /// No response within `BOOKING_TIMEOUT`.
    TimedOut,
    /// The connection broke.
    Disconnected,
    /// A status that says nothing about the booking.
    Status(u16),
    /// A response that cannot be read, is too large, or names another booking.
    Unreadable,
    /// A response in a content coding that we do not know.
    ContentCoding(String),
    /// The booking system has not decided yet.
    Undecided,
    /// The booking system accepted a change, but shows other values than we sent.
    NotShown,
}

impl std::fmt::Display for Unknown {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::TimedOut => f.write_str("no response in time"),
            Self::Disconnected => f.write_str("the connection broke"),
            Self::Status(status) => write!(f, "status {status}"),
            Self::Unreadable => f.write_str("an unreadable response"),
            Self::Undecided => f.write_str("no decision yet"),
            Self::NotShown => f.write_str("a change that the booking does not show"),
            Self::ContentCoding(name) => {
                write!(f, "a response with the unknown content coding {name}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{is_booking_id, is_same_id};

    #[test]
    fn a_uuid_is_the_same_in_capitals() {
        let uuid = "01a2844c-c415-72ff-ac79-3d3a552dd1e2";
        assert!(is_same_id(uuid, &uuid.to_uppercase()) && is_same_id("tour", "tour"));
        assert!(
            !is_same_id("tour", "TOUR")
                && !is_same_id(uuid, "01a2844c-c415-72ff-ac79-3d3a552dd1e3")
        );
    }

    #[test]
    fn a_person_can_read_and_repeat_a_booking_id() {
        for good in ["B", "BK-1", "予約 1", &"x".repeat(255)] {
            assert!(is_booking_id(good), "{good:?}");
        }
        for bad in ["", " ", "\u{3000}", "BK\n1", "\u{0}", &"x".repeat(256)] {
            assert!(!is_booking_id(bad), "{bad:?}");
        }
    }
}
