//! Warns an operator who calls a parked key not booked. After a move, the new booking system denies
//! every booking of the old one.
//!
//! A refusal would send the operator to `--force`, which also skips the in-flight window.

use std::collections::HashMap;

use entity::database::StoreError;
use entity::key::Record;
use entity::tables::origin_change;

use super::{Cause, Operator};

pub(super) const PARKED_BEFORE_MOVE: &str = "parked_before_move";

impl Operator {
    /// Returns the warnings for these keys by their references. Call it before the release, which
    /// removes the mark of a parked key.
    #[doc(hidden)]
    pub async fn release_warnings(
        &self,
        keys: &[&Record],
    ) -> Result<HashMap<String, Cause>, StoreError> {
        if keys.is_empty() {
            return Ok(HashMap::new());
        }
        let moved_at_ms = origin_change::changed_at_ms(self.keys.db()).await?;
        let references: Vec<_> = keys.iter().map(|key| key.reference.as_str()).collect();
        let found = self.keys.find_uncompleted(&references).await?;
        let parked = found.into_iter().filter(|(_, marks)| marks.is_parked);
        Ok(parked
            .map(|(key, _)| (key.reference, warning(key.created_at_ms, moved_at_ms)))
            .collect())
    }

    /// Like [`Operator::release_warnings`], for one key.
    #[doc(hidden)]
    pub async fn release_warning(&self, key: &Record) -> Result<Option<Cause>, StoreError> {
        Ok(self.release_warnings(&[key]).await?.remove(&key.reference))
    }
}

fn warning(created_at_ms: i64, moved_at_ms: Option<i64>) -> Cause {
    if moved_at_ms > Some(created_at_ms) {
        let text = "the key was parked before a move, so only the old booking system knows its \
             outcome; run `keys lookup` with the old settings, because a wrong release can book twice";
        Cause::new(PARKED_BEFORE_MOVE, text)
    } else {
        // No move is recorded before the first start at the new origin, or for a new path.
        Cause::parked()
    }
}
