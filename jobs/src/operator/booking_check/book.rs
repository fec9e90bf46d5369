//! Makes a booking, and verifies it.

use super::BookingCheck;
use super::output::{describe_result, print_step};
use super::trial::TrialBooking;
use crate::booking::adapter::{Fault, WriteReply};
use crate::booking::rest::CHECK_CREDENTIALS;
use crate::booking::{Booking, Context, Created, NewBooking, Refusal, http_advice};
use crate::limiter::CallResult as _;

impl BookingCheck<'_> {
    /// Leaves a booking that is active, or that waits for approval.
    pub(super) async fn book_and_verify(&self, trial: &mut TrialBooking) -> Result<(), String> {
        let result = self.send_first_request(trial).await;
        if self.mapping.is_some()
            && result == WriteReply::NoEffect(Fault::NotAccepted { status: 401 })
        {
            return Err(format!(
                "the booking gave {}; {CHECK_CREDENTIALS}",
                describe_result(&result)
            ));
        }
        // The service keeps looking after a 202 or an unknown `status`, and so does the check.
        let is_followed_up = self.settings.capabilities.lookup
            && result.fault().is_some_and(Fault::is_provisional_success);
        if !was_received(&result) && !is_followed_up {
            let advice =
                self.advice_if_own_protocol(result.fault().and_then(http_advice::for_creation));
            return Err(format!("the booking gave {}{advice}", describe_result(&result)));
        }
        if self.mapping_lacks_lookup()
            && let WriteReply::Done { result: booking, .. } = &result
        {
            let fields = booking.shown.differences(&trial.details).join(", ");
            if !fields.is_empty() {
                return Err(format!("the response shows other values than were sent: {fields}"));
            }
        }
        self.expect_booking(trial).await?;
        // Only now is there certainly a booking that a search without its filter would return.
        self.expect_absence(Some(&trial.details)).await?;
        if self.settings.capabilities.idempotent {
            self.check_repetition(trial).await?;
        }
        Ok(())
    }

    /// Sends the first request of a trial.
    pub(super) async fn send_first_request(&self, trial: &mut TrialBooking) -> WriteReply<Booking> {
        print_step(format_args!(
            "Booking under the reference {}",
            self.system.form_of(&trial.reference)
        ));
        trial.may_exist = true;
        let result = self.create(trial, false).await;
        trial.may_exist = !matches!(result, WriteReply::Refused(Refusal { status: None, .. }));
        // A wrong rule may call a booking refused, so the lookup of the cleanup has to agree.
        trial.was_declined = matches!(result, WriteReply::Refused(_) | WriteReply::NoEffect(_));
        trial.was_refused = matches!(result, WriteReply::Refused(_));
        trial.record_booking_id(&result);
        result
    }

    pub(super) async fn create(
        &self,
        trial: &TrialBooking,
        used_before: bool,
    ) -> WriteReply<Booking> {
        let reference = &*trial.reference;
        let details = &trial.details;
        let new = NewBooking { reference, reservation_id: reference, details, used_before };
        let context = Context {
            awaits_decision: self.settings.capabilities.lookup,
            is_duplicate: used_before,
            ..trial.context()
        };
        match self.system.create(&new, &context).await {
            WriteReply::Done { status, result: Created::Booked(result) } => {
                WriteReply::Done { status, result }
            }
            WriteReply::Done { result: Created::Held, .. } => {
                self.system.confirm(&new, &context).await
            }
            WriteReply::Refused(refusal) => WriteReply::Refused(refusal),
            WriteReply::Pending { status, booking, is_shown } => {
                WriteReply::Pending { status, booking, is_shown }
            }
            WriteReply::Declined => WriteReply::Declined,
            WriteReply::Spent => WriteReply::Spent,
            WriteReply::NoEffect(why) => WriteReply::NoEffect(why),
            WriteReply::Unknown(why) => WriteReply::Unknown(why),
        }
    }
}

/// Whether the system has the request, so that a lookup must show it.
pub(super) const fn was_received(result: &WriteReply<Booking>) -> bool {
    matches!(
        result,
        WriteReply::Done { .. }
            | WriteReply::Pending { .. }
            | WriteReply::Unknown(Fault::Undecided | Fault::Exists)
    )
}
