//! Tests the claim that the system deduplicates.

use std::collections::BTreeSet;

use super::output::{describe_result, print_step};
use super::trial::TrialBooking;
use super::{BookingCheck, CheckFindings};
use crate::booking::Booking;
use crate::booking::adapter::{Fault, Lookup, WriteReply};

pub(super) const RETURN_FIRST_BOOKING: &str = "answer a repeated reference with its first booking, \
     also while the first request still runs, or set BOOKING_IDEMPOTENT=false";

impl BookingCheck<'_> {
    pub(super) async fn check_repetition(&self, trial: &mut TrialBooking) -> Result<(), String> {
        print_step("Sending the same booking again");
        let result = self.create(trial, true).await;
        trial.record_booking_id(&result);
        trial.may_have_unnamed_copy = matches!(result, WriteReply::Unknown(_));
        self.expect_booking(trial).await?;
        // Any other refusal, such as "full" or 429, says nothing about the next repetition.
        if !matches!(
            result,
            WriteReply::Done { .. }
                | WriteReply::Pending { .. }
                | WriteReply::Unknown(Fault::Exists)
        ) {
            let advice = if self.has_own_protocol() {
                &format!("; {RETURN_FIRST_BOOKING}")
            } else if self.mapping_lacks_lookup() {
                "; write `deduplicates = false`"
            } else {
                self.advice_if_mapping(
                    "; write `deduplicates = false`. Add a rule `exists` only if this response \
                     always means that the reference was used before; if it can mean \"full\", a \
                     repetition may book twice",
                )
            };
            return Err(format!(
                "the repeated booking gave {}, which does not prove that the system \
                 deduplicates{advice}",
                describe_result(&result)
            ));
        }
        if !self.settings.capabilities.lookup && !matches!(result, WriteReply::Done { .. }) {
            return Err(format!(
                "without a lookup, a repeated request must return its booking, but it gave {}",
                describe_result(&result)
            ));
        }
        Ok(())
    }

    /// With deduplication, the service does not wait for a slow copy before it cancels. A system
    /// that deletes the row, or whose constraint covers only active bookings, then books again.
    /// `first_ids` are those from before the changes.
    pub(super) async fn check_repetition_after_cancellation(
        &self,
        trial: &mut TrialBooking,
        first_ids: &BTreeSet<String>,
    ) -> Result<(), String> {
        print_step("Sending the booking again, which must stay cancelled");
        let result = self.create(trial, true).await;
        trial.record_booking_id(&result);
        trial.ids.retain(|id| !first_ids.contains(id) && !trial.cancelled_ids.contains(id));
        trial.may_have_unnamed_copy = !trial.ids.is_empty() || may_have_booked_anew(&result);
        let is_active = match self.settings.capabilities.lookup {
            true => matches!(self.look_up_after_lag(trial).await, Lookup::Found(_)),
            false => {
                matches!(result, WriteReply::Done { .. })
                    && self.read_by_change(trial).await.is_some_and(|it| it.booking_id.is_some())
            }
        };
        let what = if is_active || !trial.ids.is_empty() {
            "has booked again"
        } else if trial.may_have_unnamed_copy {
            &format!("gave {}", describe_result(&result))
        } else {
            return Ok(());
        };
        Err(format!(
            "a repeated POST after the cancellation {what}; keep a cancelled booking, and answer \
             with it, or set BOOKING_IDEMPOTENT=false"
        ))
    }

    /// A proxy may send a request twice. The engine believes a refusal if a lookup then finds
    /// nothing.
    pub(super) async fn check_concurrent_duplicates(
        &self,
        trial: &mut TrialBooking,
        findings: &mut CheckFindings,
    ) -> Result<(), String> {
        print_step(format_args!(
            "Sending two copies at once under the reference {}",
            self.system.form_of(&trial.reference)
        ));
        trial.may_exist = true;
        // The lookup does not wait for the pace, because the other copy would finish meanwhile.
        let copy = async || {
            let result = self.create(trial, true).await;
            let is_believed = matches!(result, WriteReply::Refused(_))
                && (!self.settings.capabilities.lookup
                    || self.look_up_immediately(trial).await == Lookup::NotFound);
            (result, is_believed)
        };
        let ((one, one_is_believed), (other, other_is_believed)) = tokio::join!(copy(), copy());
        trial.record_booking_id(&one);
        trial.record_booking_id(&other);
        // Only the search of a mapping lists every booking of a reference. The step does not fail,
        // because a unique constraint that works may cause a 500 too.
        if (self.has_own_protocol() || !self.settings.capabilities.lookup)
            && let Some(result) = [&one, &other].into_iter().find(|it| may_have_booked_anew(it))
        {
            findings.unproven.push(format!(
                "that two concurrent copies of a request book once, because one gave {}",
                describe_result(result)
            ));
            findings.possible_copy = Some(format!(
                "a second booking with the reference {} may be left, so search for it in the \
                 booking system",
                self.system.form_of(&trial.reference)
            ));
        }
        if one_is_believed && other_is_believed {
            trial.was_declined = true;
            return Err(format!("both copies gave {}", describe_result(&one)));
        }
        self.expect_booking(trial).await?;
        if one_is_believed || other_is_believed {
            let advice = match self.has_own_protocol() {
                true => RETURN_FIRST_BOOKING,
                false => "that response must count as undecided",
            };
            return Err(format!("one copy counts as refused although the other booked; {advice}"));
        }
        Ok(())
    }
}

/// Whether a copy may have made a booking of its own, whose id the response does not show.
const fn may_have_booked_anew(result: &WriteReply<Booking>) -> bool {
    match result {
        // The system has noticed the other copy.
        WriteReply::Unknown(
            Fault::Exists | Fault::Undecided | Fault::Status { status: 409, .. },
        ) => false,
        WriteReply::Unknown(_) => true,
        _ => false,
    }
}
