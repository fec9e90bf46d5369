//! Warns an operator who calls a key not booked, where a lookup may deny a booking that exists.
//! After a move, the new booking system denies every booking of the old one. A system with a faulty
//! lookup denies a booking that it has reported.
//!
//! A refusal would send the operator to `--force`, which also skips the in-flight window.

use std::collections::HashMap;

use entity::database::StoreError;
use entity::key::{Doubt, KeyMarks, Record};
use entity::tables::origin_change;

use super::{Cause, CauseCode, Finding, Operator};

/// The warnings for some keys, by reference.
#[derive(Debug, Default)]
pub struct SettleWarnings(HashMap<String, Cause>);

impl SettleWarnings {
    pub fn get(&self, key: &Record, finding: &Finding) -> Option<Cause> {
        self.0.get(&key.reference).filter(|_| *finding == Finding::NotBooked).cloned()
    }
}

impl Operator {
    /// Call it before the keys are settled, which removes their marks.
    pub async fn settle_warnings(&self, keys: &[&Record]) -> Result<SettleWarnings, StoreError> {
        let mut warnings = SettleWarnings::default();
        if keys.is_empty() {
            return Ok(warnings);
        }
        let moved_at_ms = origin_change::changed_at_ms(self.keys.db()).await?;
        let references: Vec<_> = keys.iter().map(|key| key.reference.as_str()).collect();
        for (key, marks) in self.keys.find_uncompleted(&references).await? {
            if let Some(warning) = warning(&key, &marks, moved_at_ms) {
                warnings.0.insert(key.reference, warning);
            }
        }
        Ok(warnings)
    }

    /// Returns the warning for an operator who settles the key with this `finding`.
    pub async fn warning_for(
        &self,
        key: &Record,
        finding: &Finding,
    ) -> Result<Option<Cause>, StoreError> {
        Ok(self.settle_warnings(&[key]).await?.get(key, finding))
    }
}

pub(super) fn reported_created() -> Cause {
    let text = "a successful response may have reported a booking for this key, so \"not found\" \
         proves nothing; search the booking system by the guest and the item, because each call may \
         have booked, and a wrong release can book twice";
    Cause::new(CauseCode::ReportedCreated, text)
}

/// Whether the booking system may have reported a booking for a call that is still in doubt.
pub(super) fn is_reported_created(key: &Record, marks: &KeyMarks) -> bool {
    marks.doubt == Some(Doubt::ReportedCreated) && key.last_possible_send_ms().is_some()
}

fn warning(key: &Record, marks: &KeyMarks, moved_at_ms: Option<i64>) -> Option<Cause> {
    if marks.is_parked && moved_at_ms > Some(key.created_at_ms) {
        let text = "the key was parked before a move, so only the old booking system knows its \
             outcome; run `keys lookup` with the old settings, because a wrong release can book twice";
        Some(Cause::new(CauseCode::ParkedBeforeMove, text))
    } else if is_reported_created(key, marks) {
        Some(reported_created())
    } else {
        // No move is recorded before the first start at the new origin, or for a new path.
        marks.is_parked.then(Cause::parked)
    }
}
