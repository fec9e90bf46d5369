//! `--clash`: tests that the system refuses a slot that is taken.

use super::BookingCheck;
use super::book::was_received;
use super::look_up::is_absent_or_inactive;
use super::output::{describe_result, print_step};
use super::trial::TrialBooking;
use crate::booking::adapter::{Lookup, WriteReply};
use crate::process::boot_clock::BootInstant;

impl BookingCheck<'_> {
    /// Asks for a slot that another trial holds. Returns how long the refusal took, or `None` if
    /// nobody decided.
    pub(super) async fn try_conflicting_booking(
        &self,
        rival: &mut TrialBooking,
    ) -> Result<Option<i64>, String> {
        print_step("Asking for the same slot again, which the system must refuse");
        let began = BootInstant::now();
        let has_lookup = self.settings.capabilities.lookup;
        let twice = || {
            let advice =
                self.advice_if_mapping(", or `state` in [booking] does not read its answer");
            format!(
                "one slot is booked under two references, so two callers would both be confirmed: \
                 the system accepts overlaps{advice}"
            )
        };
        let found = match self.send_first_request(rival).await {
            WriteReply::Done { .. } => return Err(twice()),
            WriteReply::Refused(_) => {
                let took_ms = began.elapsed_ms();
                if has_lookup && !is_absent_or_inactive(&self.look_up(rival).await) {
                    return Err("the second booking of the slot gave a refusal, but the lookup \
                                does not confirm that"
                        .into());
                }
                return Ok(Some(took_ms));
            }
            result if has_lookup && was_received(&result) => {
                self.look_up_until(rival, "it is refused", |found| {
                    matches!(found, Lookup::Found(_) | Lookup::Refused(_))
                })
                .await
            }
            other => {
                let advice = self.advice_if_mapping(
                    "; add a rule `refused` only if this response never follows a booking, because \
                     a caller who is refused by mistake books again",
                );
                return Err(format!(
                    "the second booking of the slot gave {}{advice}",
                    describe_result(&other)
                ));
            }
        };
        rival.was_found =
            matches!(found, Lookup::Found(_) | Lookup::Pending(_) | Lookup::Refused(_));
        match found {
            Lookup::Found(_) => Err(twice()),
            Lookup::Refused(_) => Ok(Some(began.elapsed_ms())),
            // It would get the slot as soon as the other booking leaves.
            Lookup::Pending(booking) => {
                rival.ids.insert(booking.booking_id);
                rival.is_pending = true;
                self.cancel_twice(rival).await.map(|()| None)
            }
            _ => Err("no lookup shows what became of the second booking of the slot, so its \
                      caller would get no answer"
                .into()),
        }
    }
}
