//! Keys that are left to a person.
//!
//! A restored backup does not know what became of its unsettled keys. Their callers may have booked
//! again under another reference, or changed a reservation once more. So an operator *parks* them:
//! a parked key is `outcome_unknown` without a next recheck, which no release sends or releases.

use super::Keys;
use super::fragments::{SAME_ATTEMPT, waiting};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::{COLUMNS, Obstacle, Record};
use crate::tables::operator_action::{OperatorAction, Subject};

// For a released key, this is its claim and "mark unknown" in one statement. The new attempt ends
// any lease and voids the mark "not sent". The 202 stays, so a release breaks its promise.
statement!(
    PARK = "park",
    "UPDATE idempotency_key SET state = 'outcome_unknown', attempt = attempt + 1, \
     lease_token = NULL, lease_until_ms = NULL, lease_ended_at_ms = NULL, next_look_at_ms = NULL, \
     accepted_at_ms = CASE WHEN state <> 'released' THEN accepted_at_ms END, \
     maybe_sent_until_ms = {{now}}, parked_at_ms = {{now}} WHERE operation <> 'cancelReservation' \
     AND (state = 'in_progress' OR state = 'outcome_unknown' \
     OR (state = 'released' AND next_look_at_ms IS NOT NULL)) \
     AND (operation <> 'createReservation' OR state = 'released' OR {} IS NULL) RETURNING {}",
    waiting("since_ms"),
    *COLUMNS
);

statement!(
    NOTE_OBSTACLE = "note obstacle",
    "UPDATE idempotency_key SET obstacle = $3 WHERE {SAME_ATTEMPT}"
);

#[doc(hidden)]
impl Keys {
    /// Parks every unsettled creation and change, and every released key before its final check.
    /// A creation that waits is never sent or released, so it goes on. Returns the parked keys.
    /// Without an `action` it changes nothing.
    ///
    /// # Errors
    /// [`StoreError`]: all or none are parked. Parking them again is harmless.
    pub async fn park(&self, action: Option<&OperatorAction>) -> Result<Vec<Record>, StoreError> {
        let tx = self.db.begin().await?;
        let parked = Record::read_all(&tx.query(&PARK, Vec::new()).await?);
        match action {
            Some(action) => {
                action.write_each(&tx, &Vec::from_iter(parked.iter().map(Subject::from))).await?;
                tx.commit().await?;
            }
            None => tx.rollback().await?,
        }
        Ok(parked)
    }

    /// Puts the key on the list for a person, or takes it off. This changes no decision.
    pub async fn store_obstacle(
        &self,
        seen: &Record,
        obstacle: Option<Obstacle>,
    ) -> Result<(), StoreError> {
        let values = vec![seen.reference.clone().into(), seen.attempt.into(), obstacle.into()];
        self.db.execute(&NOTE_OBSTACLE, values).await.map(drop)
    }
}
