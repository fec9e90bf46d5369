//! Stops automatic recovery for keys that an operator must settle.
//!
//! A restored backup does not know what became of its unsettled keys. Their callers may have booked
//! again under another reference, or changed a reservation once more. So an operator *parks* them.
//! A parked key is `outcome_unknown` with no scheduled recheck, so no version of the service sends
//! or releases it.

use super::fragments::{SAME_ATTEMPT, approval_column};
use super::late_calls::late_call_time_sql;
use super::{Keys, LateCallDelay};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::{COLUMNS, Record, RecoveryObstacle};
use crate::tables::operator_action::{AuditSubject, OperatorAction};

/// The condition for the keys that [`Keys::park`] takes.
fn may_be_parked() -> String {
    format!(
        "operation <> 'cancelReservation' AND (state = 'in_progress' OR state = 'outcome_unknown' \
         OR (state = 'released' AND next_look_at_ms IS NOT NULL)) \
         AND (operation <> 'createReservation' OR state = 'released' OR {} IS NULL)",
        approval_column("since_ms")
    )
}

// Each state has its own partial index. One condition with `OR` could read the whole table.
statement!(FIND_UNPARKED as Sql, {
    let unparked = [
        "state = 'in_progress'",
        "state = 'outcome_unknown' AND parked_at_ms IS NULL",
        "state = 'released' AND next_look_at_ms IS NOT NULL",
    ];
    let selects = unparked.map(|state| {
        format!("SELECT 1 FROM idempotency_key WHERE {state} AND {}", may_be_parked())
    });
    Sql::new("find unparked key", &format!("{} LIMIT 1", selects.join(" UNION ALL ")))
});

// Incrementing the attempt ends any lease and invalidates the mark *not sent*. An unsettled key
// keeps its 202, so a later release lists the request as given up. For a released key, this
// statement combines the transitions "claim" and "mark unknown".
statement!(
    PARK = "park",
    "UPDATE idempotency_key SET state = 'outcome_unknown', attempt = attempt + 1, \
     lease_token = NULL, lease_until_ms = NULL, lease_ended_at_ms = NULL, next_look_at_ms = NULL, \
     accepted_at_ms = CASE WHEN state <> 'released' THEN accepted_at_ms END, \
     maybe_sent_until_ms = CASE WHEN maybe_sent_until_ms > {sent_ms} THEN maybe_sent_until_ms \
     ELSE {sent_ms} END, parked_at_ms = {{now}} WHERE {} RETURNING {}",
    may_be_parked(),
    *COLUMNS,
    sent_ms = late_call_time_sql("{now}", 1)
);

statement!(
    NOTE_OBSTACLE = "note obstacle",
    "UPDATE idempotency_key SET obstacle = $3 WHERE {SAME_ATTEMPT}"
);

impl Keys {
    /// Parks every unsettled creation and change, and every released key before its final check. It
    /// skips creations that wait for approval, because recovery never sends or releases those.
    /// Returns the parked keys. Without an `action`, this is a dry run.
    ///
    /// A key does not know its last call after a restore, so that call counts as beginning now, and
    /// as having got no response.
    ///
    /// # Errors
    /// [`StoreError`]: all or none are parked. Parking them again only restarts their wait.
    pub async fn park(
        &self,
        delay: LateCallDelay,
        action: Option<&OperatorAction>,
    ) -> Result<Vec<Record>, StoreError> {
        let tx = self.db.begin().await?;
        let parked = Record::read_all(&tx.query(&PARK, delay.values()).await?);
        match action {
            Some(action) => {
                action
                    .write_each(&tx, &Vec::from_iter(parked.iter().map(AuditSubject::from)))
                    .await?;
                tx.commit().await?;
            }
            None => tx.rollback().await?,
        }
        Ok(parked)
    }

    /// Whether [`Keys::park`] would take a key that is not parked yet.
    pub async fn has_keys_to_park(&self) -> Result<bool, StoreError> {
        Ok(!self.db.read(&FIND_UNPARKED, Vec::new()).await?.is_empty())
    }

    /// Stores why recovery cannot settle this key, which puts it on the operators' list. `None`
    /// clears that reason. The release job keeps trying in both cases.
    pub async fn store_obstacle(
        &self,
        seen: &Record,
        obstacle: Option<RecoveryObstacle>,
    ) -> Result<(), StoreError> {
        let values = vec![seen.reference.clone().into(), seen.attempt.into(), obstacle.into()];
        self.db.execute(&NOTE_OBSTACLE, values).await.map(drop)
    }
}
