//! Tests that a system with our own protocol applies a `PATCH` once per key (duty 9).

use entity::tables::reservation::Details;

use super::BookingCheck;
use super::output::{describe_result, print_step};
use super::partial_patch::FIRST_NOTE;
use super::trial::{TrialBooking, new_key};
use crate::booking::Context;
use crate::booking::adapter::{AppliedChange, Fault, Lookup, WriteReply};
use crate::booking::shown::Shown;

pub(super) const APPLY_ONCE: &str = "store the Idempotency-Key of each PATCH with its change, and \
     answer a known key with 200 and the current booking";

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) enum RepeatedChange {
    HasNoEffect,
    /// The text says what went wrong.
    Fails(String),
    /// The system makes no changes, or shows too little.
    #[default]
    NotTested,
}

impl BookingCheck<'_> {
    /// Sends the first change again with its `key`, as a slow copy would arrive after a later change.
    ///
    /// # Errors
    /// The system fails the test, although `BOOKING_IDEMPOTENT` is on. The service would not wait
    /// for such a copy before the next change.
    pub(super) async fn check_repeated_change(
        &self,
        trial: &TrialBooking,
        key: &str,
    ) -> Result<RepeatedChange, String> {
        match self.repeat_first_change(trial, key).await {
            RepeatedChange::Fails(why) if self.settings.capabilities.idempotent => {
                Err(format!("{why}; {APPLY_ONCE}, or set BOOKING_IDEMPOTENT=false"))
            }
            result => Ok(result),
        }
    }

    async fn repeat_first_change(&self, trial: &TrialBooking, key: &str) -> RepeatedChange {
        let first = Details { note: Some(FIRST_NOTE.into()), ..trial.details.clone() };
        if first == trial.details {
            return RepeatedChange::NotTested;
        }
        print_step("Repeating the first PATCH with its key, which must not undo the later one");
        let context = Context { named: &["note"], ..trial.context() };
        match self.system.change(&context, key, &first).await {
            WriteReply::Done { .. } | WriteReply::Unknown(Fault::NotShown) => {}
            WriteReply::NoEffect(_) => return RepeatedChange::NotTested,
            other => {
                let result = describe_result(&other);
                return RepeatedChange::Fails(format!("a repeated PATCH gave {result}"));
            }
        }
        let seen = self.read_current_values(trial).await;
        let shows = |details| seen.iter().any(|shown| shown.matches("note", details) == Some(true));
        if shows(&first) {
            RepeatedChange::Fails("a repeated PATCH has undone a later change".into())
        } else if shows(&trial.details) {
            RepeatedChange::HasNoEffect
        } else {
            RepeatedChange::NotTested
        }
    }

    /// The response to a repetition may be a stored one, and a lookup may lag or be missing. So this
    /// sends a new `PATCH`, which repeats our quantity, and returns its response if it succeeds.
    pub(super) async fn read_by_change(&self, trial: &TrialBooking) -> Option<AppliedChange> {
        let context = Context { named: &["quantity"], ..trial.context() };
        match self.system.change(&context, &new_key(), &trial.details).await {
            WriteReply::Done { result, .. } => Some(result),
            _ => None,
        }
    }

    async fn read_current_values(&self, trial: &TrialBooking) -> Vec<Shown> {
        let mut seen = Vec::from_iter(self.read_by_change(trial).await.map(|it| it.shown));
        if self.settings.capabilities.lookup
            && let Lookup::Found(booking) = self.look_up_after_lag(trial).await
        {
            seen.push(booking.shown);
        }
        seen
    }
}
