//! Says which settings a system with our own protocol has earned, and how it earns the others.

use super::CheckFindings;
use super::partial_patch::PartialPatch;
use super::repeated_change::{APPLY_ONCE, RepeatedChange};
use crate::engine::settle::SettleSettings;

impl CheckFindings {
    /// Names a setting that is on, although the check could not verify it.
    pub(crate) fn unverified_setting(&self, settings: &SettleSettings) -> Option<&'static str> {
        if settings.capabilities.idempotent && !self.verifies_deduplication() {
            return Some("BOOKING_IDEMPOTENT=true");
        }
        (settings.partial_patch && self.partial_patch != PartialPatch::KeepsFields)
            .then_some("BOOKING_PARTIAL_PATCH=true")
    }

    /// A system that gets no changes need not deduplicate them.
    fn verifies_deduplication(&self) -> bool {
        self.possible_copy.is_none()
            && (self.partial_patch != PartialPatch::KeepsFields
                || self.repeated_change == RepeatedChange::HasNoEffect)
    }

    /// The last line has only the settings, so that a shell can use it.
    pub(crate) fn earned_settings(&self, settings: &SettleSettings) -> String {
        let lookup = settings.capabilities.lookup;
        let idempotent = settings.capabilities.idempotent && self.verifies_deduplication();
        let partial = self.partial_patch == PartialPatch::KeepsFields;
        let deduplication = match settings.capabilities.idempotent {
            true if idempotent => {
                "Use BOOKING_IDEMPOTENT=true only if you have seen the unique constraint (duty 11).\n"
            }
            true => "",
            false => &self.way_to_deduplication(settings),
        };
        format!(
            "{}{deduplication}The system has earned these settings:\n\
             BOOKING_LOOKUP={lookup} BOOKING_IDEMPOTENT={idempotent} BOOKING_PARTIAL_PATCH={partial}",
            self.partial_patch.explanation()
        )
    }

    /// Without the setting, the check repeats no `POST`. A system without deduplication would make a
    /// second booking, which a `DELETE` by the reference may not reach.
    fn way_to_deduplication(&self, settings: &SettleSettings) -> String {
        let finding = match &self.repeated_change {
            RepeatedChange::HasNoEffect => {
                "The system seems to deduplicate a PATCH. That says nothing about a POST.\n"
            }
            RepeatedChange::Fails(why) => {
                &format!("The system misses duty 9: {why}. First {APPLY_ONCE}.\n")
            }
            RepeatedChange::NotTested => "",
        };
        let timing = &settings.timing;
        let wait_s =
            timing.in_flight_window_ms().saturating_add(timing.late_call_delay_ms()) / 1000;
        let price = match settings.capabilities.lookup {
            true => &format!("a wait of {wait_s} s"),
            false => "a person's decision",
        };
        format!(
            "{finding}With deduplication, a failed call is repeated within seconds, instead of \
             after {price}. To turn it on:\n\
             1. Confirm in your schema that `reference` has a unique constraint. No check can prove \
             that, and without one a slow call books twice.\n\
             2. Repeat this `booking check` with `--booking-idempotent true`, which tests the rest.\n"
        )
    }
}
