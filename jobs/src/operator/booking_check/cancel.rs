//! Cancels a booking, and tests that a repeated cancellation is safe.

use super::BookingCheck;
use super::look_up::is_absent_or_inactive;
use super::output::{describe_result, print_step};
use super::trial::{TrialBooking, new_key};
use crate::booking::Refusal;
use crate::booking::adapter::{Fault, Lookup, WriteReply};
use crate::booking::http_advice::PATH_HOLDS_REFERENCE;
use crate::limiter::CallResult as _;

impl BookingCheck<'_> {
    pub(super) async fn cancel_twice(&self, trial: &mut TrialBooking) -> Result<(), String> {
        print_step(match trial.is_pending {
            true => "Nobody has decided. Withdrawing it, twice",
            false => "Cancelling, twice",
        });
        let key = new_key();
        let first = self.system.cancel(&trial.context(), &key).await;
        if !matches!(first, WriteReply::Done { .. } | WriteReply::Unknown(Fault::Undecided)) {
            let advice = self.advice_for_cancellation(&first, first.fault());
            return Err(format!("the cancellation gave {}{advice}", describe_result(&first)));
        }
        if self.may_have_missed(trial, &first) {
            return Err(format!(
                "the cancellation of an active booking gave status 404, so its booking stays; \
                 check the route of DELETE, and {PATH_HOLDS_REFERENCE}"
            ));
        }
        trial.was_cancelled = true;
        // Staff may have moved it out of the search, and may still approve it.
        if trial.is_pending
            && matches!(&first, WriteReply::Done { result, .. } if result.was_absent)
        {
            return Err("the booking left the search before it was withdrawn".into());
        }
        let mut is_kept = false;
        if self.settings.capabilities.lookup {
            let found = self.look_up_until(trial, "it has ended", is_absent_or_inactive).await;
            if !is_absent_or_inactive(&found) {
                let advice = self.advice_for_cancellation(&first, found.fault());
                return Err(format!(
                    "a lookup does not show that the booking is cancelled{advice}"
                ));
            }
            is_kept = found != Lookup::NotFound;
        }
        trial.cancelled_ids.append(&mut trial.ids);
        match (self.mapping.map(|mapping| mapping.keeps_cancelled), is_kept) {
            (Some(true), false) => {
                return Err(
                    "[find] does not show the cancelled booking; write `keeps_cancelled = false`"
                        .into(),
                );
            }
            (Some(false), false) => print_step(
                "    The system hides cancelled bookings, so an absent one counts as cancelled",
            ),
            (None, false) if self.has_own_protocol() && self.settings.capabilities.lookup => {
                print_step(
                    "    The system hides cancelled bookings (duty 8), so a caller gets 502 for \
                     cancelling one that staff have cancelled",
                );
            }
            (Some(_), true) | (None, _) => {}
        }
        match self.system.cancel(&trial.context(), &key).await {
            WriteReply::Done { .. } => Ok(()),
            // The engine then looks the booking up.
            WriteReply::Refused(_) if self.settings.capabilities.lookup => Ok(()),
            second => {
                let advice = self.advice_for(second.fault());
                Err(format!("the second cancellation gave {}{advice}", describe_result(&second)))
            }
        }
    }

    /// Cancels without lookups, and tests `reuses_ids = false` with a second booking. The repeated
    /// cancellation comes after that test, because with a reused id it could hit a guest's booking.
    pub(super) async fn cancel_and_check_id_reuse(
        &self,
        first: &mut TrialBooking,
        successor: &mut TrialBooking,
    ) -> Result<(), String> {
        let key = new_key();
        self.cancel_active(first, &key).await?;
        print_step("Booking once more, which must give another id");
        let result = self.send_first_request(successor).await;
        if !matches!(result, WriteReply::Done { .. }) {
            return Err(format!(
                "the booking after the cancellation gave {}",
                describe_result(&result)
            ));
        }
        if successor.ids == first.ids {
            return Err("the system gave the id of the cancelled booking to the next one, so a \
                        repeated cancellation would hit another guest. `reuses_ids = false` is \
                        wrong: add [find], or remove [cancel]"
                .into());
        }
        print_step("Repeating the first cancellation");
        let repeated = self.system.cancel(&first.context(), &key).await;
        if !matches!(repeated, WriteReply::Done { .. }) {
            return Err(format!(
                "the second cancellation gave {}; add a rule `done` whose `when` recognises a \
                 booking that is cancelled already",
                describe_result(&repeated)
            ));
        }
        self.cancel_active(successor, &new_key()).await
    }

    async fn cancel_active(&self, trial: &mut TrialBooking, key: &str) -> Result<(), String> {
        print_step("Cancelling");
        let result = self.system.cancel(&trial.context(), key).await;
        if !self.has_cancelled(&result) {
            return Err(format!(
                "the cancellation of an active booking gave {}; it needs a 2xx that a rule calls \
                 `done`, so check the path and the rules of [cancel]",
                describe_result(&result)
            ));
        }
        trial.may_exist = false;
        Ok(())
    }

    /// Explains a failed cancellation by its `result`, or by the `fault` of a call.
    fn advice_for_cancellation(&self, result: &WriteReply, fault: Option<&Fault>) -> String {
        match result {
            WriteReply::Done { status: 404, .. }
            | WriteReply::Refused(Refusal { status: Some(400 | 422), .. }) => {
                self.advice_if_own_protocol(Some(PATH_HOLDS_REFERENCE))
            }
            _ => self.advice_for(fault),
        }
    }

    /// Whether a 404 may mean that the system does not know our reference at all, and not that the
    /// booking is gone.
    pub(super) fn may_have_missed(&self, trial: &TrialBooking, result: &WriteReply) -> bool {
        let is_known = trial.was_found || trial.was_cancelled;
        self.has_own_protocol()
            && !is_known
            && matches!(result, WriteReply::Done { status: 404, .. })
    }

    /// Whether a call has cancelled an active booking. Without `[find]` only a 2xx shows that,
    /// because a 404 that the file calls `done` may come from a wrong path.
    pub(super) fn has_cancelled(&self, result: &WriteReply) -> bool {
        matches!(result, WriteReply::Done { status, .. } if *status < 300 || !self.mapping_lacks_lookup())
    }
}
