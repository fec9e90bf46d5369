//! Refresh: store that the booking system has cancelled a booking by itself. There is no key, so no
//! recovery can ever send a cancellation.

use super::Keys;
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::tables::operator_action::{OperatorAction, Subject};
use crate::tables::reservation::Reservation;
use crate::tables::webhook;

statement!(
    CANCEL = "follow cancellation",
    "UPDATE reservation SET status = 'cancelled', version = version + 1, updated_at_ms = {{now}} \
     WHERE id{{by_bytes}} = $1 AND version = $2 AND status = 'confirmed' AND (busy_until_ms IS \
     NULL OR busy_until_ms <= {{now}})"
);

statement!(
    UNSETTLED_CHANGE = "find unsettled change",
    "SELECT 1 FROM idempotency_key WHERE reservation_id{{by_bytes}} = $1 \
     AND operation <> 'createReservation' AND state IN ('in_progress', 'outcome_unknown')"
);

impl Keys {
    /// Cancels the reservation as it was `seen` before the booking system was asked. The same
    /// commit writes the event and the audit row. Returns false, and stores nothing, if the
    /// reservation has changed since or a change is under way: the answer may be outdated, and the
    /// worker of that change could never store its outcome.
    ///
    /// # Errors
    /// [`StoreError`]: nothing or everything was stored.
    pub async fn follow_cancellation(
        &self,
        seen: &Reservation,
        action: &OperatorAction,
    ) -> Result<bool, StoreError> {
        let tx = self.db.begin().await?;
        // The claim of a change locks the reservation too. So it has committed before the second
        // statement begins, or it will see the new status.
        // One statement would not do: after waiting for the lock, PostgreSQL does not read other
        // tables again.
        let is_cancelled =
            tx.execute(&CANCEL, vec![seen.id.clone().into(), seen.version.into()]).await? > 0;
        if !is_cancelled
            || !tx.query(&UNSETTLED_CHANGE, vec![seen.id.clone().into()]).await?.is_empty()
        {
            tx.rollback().await?;
            return Ok(false);
        }
        tx.execute_built("write events", &webhook::event::cancelled_there(&self.db, seen)?).await?;
        action
            .write(&tx, Subject { reference: &seen.id, account: &seen.account, attempt: 0 })
            .await?;
        tx.commit().await?;
        Ok(true)
    }
}
