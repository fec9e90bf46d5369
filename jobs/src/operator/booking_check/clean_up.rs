//! Removes the bookings of a check that has ended, also after a failure or a signal.

use super::BookingCheck;
use super::look_up::is_absent_or_inactive;
use super::output::print_step;
use super::trial::{TrialBooking, new_key};
use crate::booking::Context;
use crate::booking::adapter::Lookup;

impl BookingCheck<'_> {
    /// Names the bookings whose end only a status has shown. Some systems send errors with 200,
    /// and some answer 204 although nothing has matched.
    pub(super) fn describe_unverified_cancellations(
        &self,
        trials: &[TrialBooking],
    ) -> Option<String> {
        let ids = trials.iter().flat_map(|trial| trial.cancelled_ids.union(&trial.ids));
        let ids = Vec::from_iter(ids.map(String::as_str));
        (!self.settings.capabilities.lookup && self.can_cancel() && !ids.is_empty()).then(|| {
            format!(
                "no lookup can confirm a cancellation, so verify in the booking system that these \
                 ids are cancelled: {}",
                ids.join(", ")
            )
        })
    }

    /// Cancels what is left of a trial. Returns false if a booking may still be active.
    pub(super) async fn clean_up(&self, trial: &TrialBooking) -> bool {
        print_step(format_args!("Cleaning up {}", self.system.form_of(&trial.reference)));
        let has_lookup = self.settings.capabilities.lookup;
        let mut ids: Vec<_> = trial.ids.iter().map(|id| Some(id.as_str())).collect();
        // Our protocol cancels and looks up by the reference, which may reach only one of two bookings.
        let may_hide_copy =
            self.has_own_protocol() && (ids.len() > 1 || trial.may_have_unnamed_copy);
        if ids.is_empty() {
            // No response has named it, but it may exist. A lookup that has never found it proves
            // little.
            if has_lookup && !may_hide_copy && is_absent_or_inactive(&self.look_up(trial).await) {
                return trial.was_found || trial.was_declined;
            }
            ids.push(None);
        }
        // A booking that no lookup shows any more, although nothing has cancelled it, gets no
        // cancellation either.
        if has_lookup && trial.was_found && self.look_up(trial).await == Lookup::NotFound {
            return false;
        }
        let mut is_cancelled = true;
        for booking_id in ids {
            let result =
                self.system.cancel(&Context { booking_id, ..trial.context() }, &new_key()).await;
            is_cancelled &= self.has_cancelled(&result) && !self.may_have_missed(trial, &result);
        }
        if may_hide_copy {
            return false;
        }
        if has_lookup && !self.can_cancel() {
            return trial.was_found && is_absent_or_inactive(&self.look_up(trial).await);
        }
        if has_lookup {
            return is_absent_or_inactive(
                &self.look_up_until(trial, "it has ended", is_absent_or_inactive).await,
            ) && (is_cancelled || trial.was_found);
        }
        is_cancelled || trial.was_declined
    }
}
