//! [`BookingSystem`], the supported trait for adapters in other crates.
//!
//! Every [`Adapter`] of ours implements it, and [`adapter_of`] turns any implementation into an
//! adapter. Its results have fewer causes than [`Fault`], so the engine decides by the fault.
//! Operators' commands, the refresh and `identity` still decide by [`Unknown`], and the call log and
//! the operator API keep its words.
//! Only released signatures name this trait. All other code passes an [`Adapter`].

use std::ops::Deref;
use std::sync::Arc;

use async_trait::async_trait;
use entity::tables::reservation::Details;

use super::adapter::{
    Adapter, AdapterProperties, AppliedChange, Fault, FaultClass, Lookup, WriteReply,
};
use super::{Booking, CheckError, Context, Created, LeaseLasts, NewBooking, Refusal, Standing};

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

    /// Like [`BookingSystem::create`], for an adapter that sends [`Context::extras`]. The service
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

    /// Like [`BookingSystem::confirm`], with the context. The service calls this one.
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

    /// Like [`BookingSystem::look_up`], for an adapter that needs more than the reference. The
    /// service calls this one, as it does the next two.
    async fn look_up_with(&self, context: &Context<'_>) -> LookupResult {
        self.look_up(context.reference).await
    }

    /// Like [`BookingSystem::change`]. The `context` has the values before the change, which tell
    /// whether a response shows the change.
    async fn change_with(&self, context: &Context<'_>, key: &str, details: &Details) -> SendResult {
        self.change(context.reference, key, details, context.lease_lasts).await
    }

    /// Like [`BookingSystem::cancel`].
    async fn cancel_with(&self, context: &Context<'_>, key: &str) -> SendResult {
        self.cancel(context.reference, key).await
    }

    /// Returns a reference as it appears in the booking system, if that accepts no UUID.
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

    /// Our own adapters return themselves, so the causes of their results are not lost.
    #[doc(hidden)]
    fn into_adapter(self: Arc<Self>) -> Option<Arc<dyn Adapter>> {
        None
    }
}

/// The booking system certainly did nothing, provided that this was the first request under its
/// reference.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NoEffect {
    /// There was no connection, or a request that must come before the booking, such as a check of
    /// availability, got no response.
    NoConnection,
    /// 401, 403, 404, 405 or 407: our token, our URL or the password of our proxy is wrong.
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
    /// Like [`SendResult::Spent`].
    Spent,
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

// A method that is not passed on would silently get the trait's default instead of the adapter's.
#[deny(clippy::missing_trait_methods)]
#[async_trait]
impl<A: Adapter + 'static> BookingSystem for A {
    async fn check(&self) -> Result<(), CheckError> {
        Adapter::check(self).await
    }

    async fn create(&self, new: &NewBooking<'_>) -> SendResult<Created> {
        self.create_with(new, &Context::new(new.reference)).await
    }

    async fn create_with(
        &self,
        new: &NewBooking<'_>,
        context: &Context<'_>,
    ) -> SendResult<Created> {
        Adapter::create(self, new, context).await.into()
    }

    async fn confirm(&self, held: &NewBooking<'_>) -> SendResult<Booking> {
        self.confirm_with(held, &Context::new(held.reference)).await
    }

    async fn confirm_with(
        &self,
        held: &NewBooking<'_>,
        context: &Context<'_>,
    ) -> SendResult<Booking> {
        Adapter::confirm(self, held, context).await.into()
    }

    async fn change(
        &self,
        reference: &str,
        key: &str,
        details: &Details,
        lease_lasts: LeaseLasts<'_>,
    ) -> SendResult {
        self.change_with(&Context { lease_lasts, ..Context::new(reference) }, key, details).await
    }

    async fn change_with(&self, context: &Context<'_>, key: &str, details: &Details) -> SendResult {
        Adapter::change(self, context, key, details).await.map(drop).into()
    }

    async fn cancel(&self, reference: &str, key: &str) -> SendResult {
        self.cancel_with(&Context::new(reference), key).await
    }

    async fn cancel_with(&self, context: &Context<'_>, key: &str) -> SendResult {
        Adapter::cancel(self, context, key).await.map(drop).into()
    }

    async fn look_up(&self, reference: &str) -> LookupResult {
        self.look_up_with(&Context::new(reference)).await
    }

    async fn look_up_with(&self, context: &Context<'_>) -> LookupResult {
        super::adapter::reject_cached_absence(Adapter::look_up(self, context)).await.into()
    }

    fn form_of(&self, reference: &str) -> String {
        Adapter::form_of(self, reference)
    }

    async fn standing(&self, context: &Context<'_>) -> Standing {
        Adapter::standing(self, context).await.unwrap_or_else(|why| Standing::Unknown(why.into()))
    }

    async fn describe(&self, reference: &str) -> Option<Details> {
        Adapter::describe(self, reference).await
    }

    fn holds_first(&self) -> bool {
        self.properties() != AdapterProperties::default()
    }

    fn into_adapter(self: Arc<Self>) -> Option<Arc<dyn Adapter>> {
        Some(self)
    }
}

/// Returns the adapter behind a booking system that has passed through a released signature.
#[must_use]
pub fn adapter_of(system: Arc<dyn BookingSystem>) -> Arc<dyn Adapter> {
    Arc::clone(&system).into_adapter().unwrap_or_else(|| Arc::new(ThirdPartyAdapter(system)))
}

/// An adapter of another author, behind an `Arc` or a reference.
#[derive(Debug)]
pub(crate) struct ThirdPartyAdapter<P>(pub(crate) P);

#[async_trait]
impl<P> Adapter for ThirdPartyAdapter<P>
where
    P: Deref<Target: BookingSystem> + std::fmt::Debug + Send + Sync,
{
    fn properties(&self) -> AdapterProperties {
        let any = self.0.holds_first();
        AdapterProperties {
            holds: any,
            asks_first: any,
            repeats_changes: any,
            ..AdapterProperties::default()
        }
    }

    fn form_of(&self, reference: &str) -> String {
        self.0.form_of(reference)
    }

    async fn check(&self) -> Result<(), CheckError> {
        self.0.check().await
    }

    async fn create(&self, new: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Created> {
        self.0.create_with(new, context).await.into()
    }

    async fn confirm(&self, held: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Booking> {
        self.0.confirm_with(held, context).await.into()
    }

    async fn change(&self, context: &Context<'_>, key: &str, details: &Details) -> WriteReply {
        WriteReply::from(self.0.change_with(context, key, details).await)
            .map(|()| AppliedChange::default())
    }

    async fn cancel(&self, context: &Context<'_>, key: &str) -> WriteReply {
        WriteReply::from(self.0.cancel_with(context, key).await).map(|()| AppliedChange::default())
    }

    async fn look_up(&self, context: &Context<'_>) -> Lookup {
        self.0.look_up_with(context).await.into()
    }

    async fn standing(&self, context: &Context<'_>) -> Result<Standing, Fault> {
        match self.0.standing(context).await {
            Standing::Unknown(why) => Err(why.into()),
            standing => Ok(standing),
        }
    }

    async fn describe(&self, reference: &str) -> Option<Details> {
        self.0.describe(reference).await
    }
}

impl From<Fault> for NoEffect {
    fn from(fault: Fault) -> Self {
        match (fault.class(), fault) {
            (FaultClass::Unavailable, _) => Self::NoConnection,
            (FaultClass::Busy { retry_after_s }, _) => Self::Busy { retry_after_s },
            (
                FaultClass::Misconfigured,
                Fault::NotAccepted { status } | Fault::LoginRefused { status, .. },
            ) => Self::Misconfigured { status },
            (FaultClass::Misconfigured, Fault::CertificateRefused(_)) => {
                Self::Misconfigured { status: 403 }
            }
            // No request was made, so there is no status.
            (FaultClass::Misconfigured, Fault::Expression) => Self::Misconfigured { status: 0 },
            (FaultClass::Misconfigured, _) => Self::Misconfigured { status: 404 },
        }
    }
}

impl From<Fault> for Unknown {
    fn from(fault: Fault) -> Self {
        match fault {
            Fault::TimedOut | Fault::NoTurn { .. } => Self::TimedOut,
            Fault::NoConnection(_) | Fault::Disconnected(_) | Fault::NotBuilt => Self::Disconnected,
            Fault::Busy { .. } => Self::Status(429),
            Fault::CertificateRefused(_) => Self::Status(403),
            Fault::NotAccepted { status }
            | Fault::LoginRefused { status, .. }
            | Fault::Status { status, .. } => Self::Status(status),
            Fault::ContentCoding(name) => Self::ContentCoding(name),
            Fault::ReportedCreated(why) => (*why).into(),
            Fault::NotShown => Self::NotShown,
            Fault::Undecided
            | Fault::UnknownStatus(_)
            | Fault::Exists
            | Fault::Missing
            | Fault::OtherBooking
            | Fault::EarlierChangeUndecided
            | Fault::NotListedYet
            | Fault::ListIncomplete
            | Fault::LeaseTooShort => Self::Undecided,
            _ => Self::Unreadable,
        }
    }
}

impl From<NoEffect> for Fault {
    fn from(why: NoEffect) -> Self {
        match why {
            NoEffect::NoConnection => Self::NoConnection(None),
            NoEffect::Misconfigured { status } => Self::NotAccepted { status },
            NoEffect::Busy { retry_after_s } => Self::Busy { retry_after_s },
        }
    }
}

impl From<Unknown> for Fault {
    fn from(why: Unknown) -> Self {
        match why {
            Unknown::TimedOut => Self::TimedOut,
            Unknown::Disconnected => Self::Disconnected(None),
            Unknown::Status(status) => Self::Status { status, retry_after: None },
            Unknown::Unreadable => Self::Unreadable(None),
            Unknown::ContentCoding(name) => Self::ContentCoding(name),
            Unknown::Undecided => Self::Undecided,
            Unknown::NotShown => Self::NotShown,
        }
    }
}

impl<T> WriteReply<T> {
    fn map<U>(self, convert: impl FnOnce(T) -> U) -> WriteReply<U> {
        match self {
            Self::Done { status, result } => WriteReply::Done { status, result: convert(result) },
            Self::Refused(refusal) => WriteReply::Refused(refusal),
            Self::Pending { status, booking, is_shown } => {
                WriteReply::Pending { status, booking, is_shown }
            }
            Self::Declined => WriteReply::Declined,
            Self::Spent => WriteReply::Spent,
            Self::NoEffect(why) => WriteReply::NoEffect(why),
            Self::Unknown(why) => WriteReply::Unknown(why),
        }
    }
}

impl<T> From<WriteReply<T>> for SendResult<T> {
    fn from(sent: WriteReply<T>) -> Self {
        match sent {
            WriteReply::Done { status, result } => Self::Done { status, result },
            WriteReply::Refused(refusal) => Self::Refused(refusal),
            WriteReply::Pending { .. } | WriteReply::Declined => Self::Unknown(Unknown::Undecided),
            WriteReply::Spent => Self::Spent,
            WriteReply::NoEffect(why) => Self::NoEffect(why.into()),
            WriteReply::Unknown(why) => Self::Unknown(why.into()),
        }
    }
}

impl<T> From<SendResult<T>> for WriteReply<T> {
    fn from(sent: SendResult<T>) -> Self {
        match sent {
            SendResult::Done { status, result } => Self::Done { status, result },
            SendResult::Refused(refusal) => Self::Refused(refusal),
            SendResult::Spent => Self::Spent,
            SendResult::NoEffect(why) => Self::NoEffect(why.into()),
            SendResult::Unknown(why) => Self::Unknown(why.into()),
        }
    }
}

impl From<Lookup> for LookupResult {
    fn from(found: Lookup) -> Self {
        match found {
            Lookup::Found(booking) => Self::Found(booking),
            Lookup::Pending(_) | Lookup::Declined => Self::Unknown(Unknown::Undecided),
            Lookup::Lost => Self::Refused(Refusal::with_status(200)),
            Lookup::Held => Self::Held,
            Lookup::HoldCancelled => Self::HoldCancelled,
            Lookup::Refused(refusal) => Self::Refused(refusal),
            Lookup::NotFound => Self::NotFound,
            Lookup::Spent => Self::Spent,
            Lookup::Unknown(why) => Self::Unknown(why.into()),
        }
    }
}

impl From<LookupResult> for Lookup {
    fn from(found: LookupResult) -> Self {
        match found {
            LookupResult::Found(booking) => Self::Found(booking),
            LookupResult::Held => Self::Held,
            LookupResult::HoldCancelled => Self::HoldCancelled,
            LookupResult::Refused(refusal) => Self::Refused(refusal),
            LookupResult::NotFound => Self::NotFound,
            LookupResult::Spent => Self::Spent,
            LookupResult::Unknown(why) => Self::Unknown(why.into()),
        }
    }
}
