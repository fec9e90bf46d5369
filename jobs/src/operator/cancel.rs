//! An operator cancels a reservation: in the booking system, as its caller's `DELETE` would, or
//! here only. An order that is not booked yet is closed, as by `POST /reservations/cancel`.

use entity::database::StoreError;
use entity::key::{Record, State};
use entity::lifecycle::OrderId;
use entity::spelling::operator_id;
use entity::tables::audit_word::AuditWord;
use entity::tables::change_history;
use entity::tables::failed_cancellation::{CancellationFailure, DENIED, REFUSED};
use entity::tables::operator_action::{self, OperatorAction};
use entity::tables::reservation::{self, Reservation, Status};

use super::{Cause, CauseCode, Operator};
use crate::booking::adapter::{Adapter, BookingState, Fault};
use crate::booking::freshness::LookupStamp;
use crate::booking::{Context, Refusal, Standing, lookups};
use crate::engine::cancel::{CancelKey, CancellationOutcome, WithdrawnBy};
use crate::engine::closed_order::CancellationProgress;
use crate::engine::settle::Settler;

/// Why a reservation stays as it is.
#[derive(Debug, thiserror::Error)]
pub enum CancelError {
    #[error("there is no reservation with this id")]
    NotFound,
    #[error(transparent)]
    Because(#[from] Cause),
    /// The database failed, perhaps after it had committed the claim of the cancellation. Nobody
    /// renews that lease, so the release job takes the key over and carries the cancellation out.
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl CancelError {
    pub(crate) fn busy() -> Self {
        busy().into()
    }
}

fn busy() -> Cause {
    let text = "the reservation is not settled yet, or a change or a cancellation of it is not";
    Cause::new(CauseCode::ReservationBusy, text)
}

fn reservation_changed() -> Cause {
    Cause::new(CauseCode::ReservationChanged, "the reservation has changed since it was read")
}

fn never_confirmed() -> Cause {
    Cause::new(CauseCode::NeverConfirmed, "no booking of this reservation is confirmed")
}

/// It is only a subcode, because scripts compare the released code.
fn may_be_booked() -> Cause {
    let text = "a call may have booked this request, so cancel it again when its outcome is known";
    Cause::new(CauseCode::NeverConfirmed, text).with_subcode(CauseCode::MayBeBooked)
}

/// What an operator may cancel.
#[derive(Debug)]
pub enum Cancellable {
    Booked(Box<Reservation>),
    /// The key of a booking or a change that waits for approval.
    Waiting(Box<Record>),
    /// The key of a creation that waits for the booking system, or is finally released.
    Unbooked(Box<Record>),
    /// The key of an `ensure` whose order has no reservation. A refusal would not stop a corrected
    /// request, and it expires, so the order is closed.
    Order(Box<Record>, OrderId),
}

impl Cancellable {
    pub(crate) fn id(&self) -> &str {
        match self {
            Self::Booked(reservation) => &reservation.id,
            Self::Waiting(key) | Self::Unbooked(key) | Self::Order(key, _) => &key.reservation_id,
        }
    }

    pub const fn closes_order(&self) -> bool {
        matches!(self, Self::Order(..))
    }
}

impl Operator {
    /// Finds a reservation that has or had a booking.
    pub async fn find_booked_reservation(&self, id: &str) -> Result<Reservation, CancelError> {
        let id = operator_id(id).ok_or(CancelError::NotFound)?;
        let key = self.keys.find_by_reference(&id).await?.filter(|key| key.reservation_id == id);
        match reservation::find_any(self.keys.db(), &id).await? {
            Some(reservation) => Ok(reservation),
            None if key.is_some() => Err(never_confirmed().into()),
            None => Err(CancelError::NotFound),
        }
    }

    /// Finds a reservation that may be cancelled now, and that still has the `version` that the
    /// operator saw. Before a cancellation `here_only`, it asks the booking system if it can.
    pub async fn find_cancellable(
        &self,
        id: &str,
        version: Option<i64>,
        here_only: bool,
    ) -> Result<Cancellable, CancelError> {
        let id = &operator_id(id).ok_or(CancelError::NotFound)?;
        let waiting = self.keys.find_awaiting_approval(id).await?;
        let waiting = waiting.filter(|_| !here_only && self.booking.is_some()).map(Box::new);
        let seen = match (self.find_booked_reservation(id).await, waiting.clone()) {
            (Err(CancelError::Because(_)), Some(creation)) => {
                return Ok(Cancellable::Waiting(creation));
            }
            (Err(CancelError::Because(_)), None) if !here_only => {
                return self.find_unbooked(id).await;
            }
            (seen, _) => seen?,
        };
        if seen.status == Status::Cancelled {
            let text = "the reservation is cancelled already";
            return Err(Cause::new(CauseCode::CancelledAlready, text).into());
        }
        if version.is_some_and(|version| version != seen.version) {
            return Err(reservation_changed().into());
        }
        if let Some(change) = waiting {
            return Ok(Cancellable::Waiting(change));
        }
        let is_changing = match self.keys.find_unsettled_change(&seen.id).await? {
            Some(change) => here_only || !self.keys.is_unsent_change(&change).await?,
            None => false,
        };
        if seen.busy_for_ms.is_some() || is_changing {
            return Err(self.name_blocking_change(busy(), &seen.id).await?.into());
        }
        let booking = self.adapter().map_err(|error| error.cause())?;
        if here_only && self.settings.capabilities.lookup {
            let history = change_history::of(self.keys.db(), &seen.id).await?;
            let (is_active, stamp) = is_active(&*booking, &seen, history.now_ms).await;
            if is_active {
                let text = "the booking system still has this booking, so cancel it there too";
                return Err(Cause::new(CauseCode::BookingStands, text).into());
            }
            if !stamp
                .may_cancel_locally(&history, self.settings.timing.lag_ms(&booking.properties()))
            {
                return Err(CancelError::busy());
            }
        }
        Ok(Cancellable::Booked(Box::new(seen)))
    }

    async fn find_unbooked(&self, id: &str) -> Result<Cancellable, CancelError> {
        let key = self.keys.find_by_reference(id).await?.filter(|key| !key.is_expired());
        let key = Box::new(key.ok_or_else(never_confirmed)?);
        let has_no_effect = match &key.state {
            // It has booked since the reservation was read.
            State::Completed { response, .. } if response.is_success() => {
                return Err(reservation_changed().into());
            }
            State::Completed { .. } => return Err(never_confirmed().into()),
            State::InProgress { .. } => self.keys.marks(&key).await?.is_unsent,
            State::Released { next_check_at_ms, .. } => next_check_at_ms.is_none(),
            State::OutcomeUnknown { .. } => false,
        };
        self.adapter().map_err(|error| error.cause())?;
        // Closing would also cancel a reservation that another key has made for this order, and that
        // the operator has not named. That reservation stops every later `ensure` anyway.
        if let Some(number) = key.digest.order(&key.account, &key.request)
            && reservation::of_order(self.keys.db(), &key.account, &number).await?.is_none()
        {
            let order = OrderId { account: key.account.clone(), number };
            return Ok(Cancellable::Order(key, order));
        }
        if has_no_effect { Ok(Cancellable::Unbooked(key)) } else { Err(may_be_booked().into()) }
    }

    /// Cancels the reservation as it was `seen`, and sends nothing to the booking system.
    pub async fn cancel_locally(
        &self,
        seen: &Cancellable,
        reason: String,
        operator: String,
    ) -> Result<(), CancelError> {
        let Cancellable::Booked(seen) = seen else { return Err(CancelError::busy()) };
        let action = OperatorAction { said: AuditWord::CancelledHere.into(), reason, operator };
        let is_stored = self.keys.follow_cancellation(seen, &action).await?;
        if is_stored { Ok(()) } else { Err(CancelError::busy()) }
    }
}

/// The operator may know more than a system that does not answer, but not more than one that shows
/// a booking.
async fn is_active(booking: &dyn Adapter, seen: &Reservation, now_ms: i64) -> (bool, LookupStamp) {
    let context = Context::of(seen.reference(), None, Some(seen));
    let (standing, mut stamp) = lookups::look_up_status(booking, &context, now_ms).await;
    let is_active = match standing {
        Ok(Standing::Other) => {
            let (shown, second) = lookups::inspect(booking, &context, now_ms).await;
            stamp.age_s = stamp.age_s.max(second.age_s);
            shown.ok().flatten().is_some_and(|shown| shown.state == BookingState::Pending)
        }
        Ok(standing) => matches!(standing, Standing::Booked(_)),
        Err(why) => why == Fault::SEVERAL_BOOKINGS,
    };
    (is_active, stamp)
}

/// Cancels the booking and its reservation. Returns false if the outcome is not known yet: the
/// release job goes on.
///
/// The audit entry comes first, so no crash leaves a cancellation that nobody answers for. The
/// future must run to its end, like that of any worker.
pub async fn cancel(
    settler: &Settler,
    seen: &Cancellable,
    reason: String,
    operator: String,
) -> Result<bool, CancelError> {
    let action = OperatorAction { said: AuditWord::CancelRequested.into(), reason, operator };
    let announce = |account| {
        operator_action::write_before_action(settler.keys().db(), seen.id(), account, &action)
    };
    let end = match seen {
        Cancellable::Booked(reservation) => {
            announce(&reservation.account).await?;
            let end = settler.cancel_or_withdraw(reservation).await?;
            if matches!(end, CancellationOutcome::Refused(_)) {
                // The refusal may be a stored one. The operator's next try must reach the booking
                // system.
                let key = CancelKey::of(&reservation.account, &reservation.id);
                settler.keys().expire_refused_cancellation(&key.digest).await?;
            }
            end
        }
        Cancellable::Waiting(key) => {
            announce(&key.account).await?;
            settler.withdraw_and_cancel(key, WithdrawnBy::Service).await?
        }
        Cancellable::Unbooked(key) => {
            announce(&key.account).await?;
            // A worker may have begun its call since the key was read.
            let is_withdrawn = settler.try_withdraw_creation(key).await?;
            return if is_withdrawn { Ok(true) } else { Err(may_be_booked().into()) };
        }
        Cancellable::Order(_, order) => {
            announce(&order.account).await?;
            match settler.close_and_cancel_order(order).await? {
                CancellationProgress::Cancelled => CancellationOutcome::Done,
                CancellationProgress::InProgress => CancellationOutcome::Pending,
                // It was booked in the last moment.
                CancellationProgress::Refused => CancellationOutcome::Refused(Refusal::default()),
            }
        }
    };
    end.failure().map_or(Ok(end == CancellationOutcome::Done), |failure| {
        Err(cancellation_failure_cause(&failure).into())
    })
}

/// Says why a cancellation failed.
pub(super) fn cancellation_failure_cause(
    CancellationFailure { cause, detail }: &CancellationFailure,
) -> Cause {
    let refused = "the booking system refused the cancellation";
    match (cause.as_str(), detail) {
        (REFUSED, Some(why)) => {
            Cause::with_value(CauseCode::RefusedBecause, why, format!("{refused}: {why}"))
        }
        (REFUSED, None) => Cause::new(CauseCode::CancellationRefused, refused),
        (DENIED, _) => Cause::new(
            CauseCode::BookingDenied,
            "the booking system does not show this booking, so it may still be active; check \
             BOOKING_URL and the token, and cancel again. If the booking is gone, or you have \
             cancelled it in another system, run `reservation-ctl reservations cancel --here-only`",
        ),
        ("reservation_busy", _) => busy(),
        ("no_connection", _) => {
            Cause::new(CauseCode::NoConnection, "there was no connection to the booking system")
        }
        ("booking_system_busy", _) => {
            Cause::new(CauseCode::BookingSystemBusy, "the booking system was too busy")
        }
        ("call_not_accepted", Some(status)) => {
            let text = format!("the booking system did not accept our call (status {status})");
            Cause::with_value(CauseCode::CallNotAccepted, status, text)
        }
        (cause, why) => {
            let why = why.as_deref().unwrap_or(cause);
            Cause::new(CauseCode::Other, format!("nothing was cancelled: {why}"))
        }
    }
}
