//! Refresh: store that the booking system has cancelled or changed a booking by itself. There is no
//! key, so no recovery can ever send a cancellation or a change.

use sea_orm::Value;

use super::Keys;
use crate::database::sql::{Sql, statement};
use crate::database::{StoreError, Transaction};
use crate::differences::Differences;
use crate::key::Operation;
use crate::tables::operator_action::{AuditSubject, OperatorAction};
use crate::tables::reservation::Reservation;
use crate::tables::reservation_versions::KEEP_VERSION;
use crate::tables::webhook;
use crate::timestamp::Timestamp;

fn refresh_update(values: &str) -> String {
    format!(
        "UPDATE reservation SET {values}, version = version + 1, updated_at_ms = {{now}}, \
         {KEEP_VERSION} WHERE id{{by_bytes}} = $1 AND version = $2 AND status = 'confirmed' \
         AND (busy_until_ms IS NULL OR busy_until_ms <= {{now}})"
    )
}

statement!(CANCEL = "follow cancellation", "{}", refresh_update("status = 'cancelled'"));
statement!(
    CHANGE = "follow change",
    "{}",
    refresh_update(
        "quantity = $3, starts_at_us = $4, ends_at_us = $5, booking_id = $6, differences = $7, \
         differences_version = version + 1"
    )
);
statement!(
    END_DIFFERENCES = "end differences",
    "UPDATE reservation SET differences = $3 WHERE id{{by_bytes}} = $1 AND version = $2"
);

statement!(
    UNSETTLED_CHANGE = "find unsettled change",
    "SELECT 1 FROM idempotency_key WHERE reservation_id{{by_bytes}} = $1 \
     AND operation <> 'createReservation' AND state IN ('in_progress', 'outcome_unknown')"
);

impl Keys {
    /// Cancels a reservation whose booking is gone, and commits the event and the audit entry with
    /// it. `seen` is the reservation as it was read before the lookup.
    ///
    /// Returns false and stores nothing if the reservation has changed since, or has an unsettled
    /// change. The lookup may then be outdated, and that change could never store its outcome.
    ///
    /// # Errors
    /// [`StoreError`]: nothing or everything was stored.
    pub async fn follow_cancellation(
        &self,
        seen: &Reservation,
        action: &OperatorAction,
    ) -> Result<bool, StoreError> {
        let tx = self.db.begin().await?;
        let is_stored = update_unless_changed(&tx, seen, &CANCEL, Vec::new(), action).await?;
        if is_stored {
            self.write_events(&tx, seen, "reservation.cancelled", "refreshReservation").await?;
        }
        commit_if(is_stored, tx).await
    }

    /// Like [`Keys::follow_cancellation`], but stores the quantity, the times and the booking id of
    /// `there`, which is the reservation with the values that the booking system shows.
    pub async fn store_external_change(
        &self,
        seen: &Reservation,
        there: &Reservation,
        action: &OperatorAction,
    ) -> Result<bool, StoreError> {
        let tx = self.db.begin().await?;
        let is_stored = self.follow_change(&tx, seen, there, action).await?;
        commit_if(is_stored, tx).await
    }

    /// Keeps only these `remaining` differences, unless the reservation has changed since it was
    /// `seen`. Its values stay, so it gets neither a new version nor an event.
    ///
    /// # Errors
    /// [`StoreError`]: the next refresh stores them.
    pub async fn end_differences(
        &self,
        seen: &Reservation,
        remaining: Differences,
    ) -> Result<(), StoreError> {
        let values = vec![seen.id.clone().into(), seen.version.into(), remaining.stored().into()];
        self.db.execute(&END_DIFFERENCES, values).await.map(drop)
    }

    /// If this returns false, the transaction must be rolled back.
    pub(super) async fn follow_change(
        &self,
        tx: &Transaction<'_>,
        seen: &Reservation,
        there: &Reservation,
        action: &OperatorAction,
    ) -> Result<bool, StoreError> {
        let values = vec![
            i64::from(there.details.quantity).into(),
            there.details.starts_at.map(Timestamp::micros).into(),
            there.details.ends_at.map(Timestamp::micros).into(),
            there.booking_id.clone().into(),
            there.differences.stored().into(),
        ];
        let is_stored = update_unless_changed(tx, seen, &CHANGE, values, action).await?;
        if is_stored {
            // Name the operation `changeReservation`, because webhook receivers treat every
            // `refreshReservation` as a cancellation.
            self.write_events(tx, seen, "reservation.changed", Operation::Change.as_str()).await?;
        }
        Ok(is_stored)
    }

    async fn write_events(
        &self,
        tx: &Transaction<'_>,
        seen: &Reservation,
        event_type: &str,
        operation: &str,
    ) -> Result<(), StoreError> {
        let events = webhook::event::insert_for_reservation(&self.db, seen, event_type, operation)?;
        tx.execute_built("write events", &events).await.map(drop)
    }
}

/// Runs an `update` whose first parameters are the id and the version of `seen`, and writes its audit
/// entry. Returns false if the reservation has changed since, or has an unsettled change. The
/// transaction must then be rolled back.
pub(super) async fn update_unless_changed(
    tx: &Transaction<'_>,
    seen: &Reservation,
    update: &Sql,
    values: Vec<Value>,
    action: &OperatorAction,
) -> Result<bool, StoreError> {
    let values = [vec![seen.id.clone().into(), seen.version.into()], values].concat();
    // Update first, and then look for an unsettled change. Its claim locks the reservation too, so
    // it has either committed by then or will see the new version. This needs two statements,
    // because PostgreSQL does not read other tables again after waiting for a lock.
    if tx.execute(update, values).await? == 0
        || !tx.query(&UNSETTLED_CHANGE, vec![seen.id.clone().into()]).await?.is_empty()
    {
        return Ok(false);
    }
    action
        .write(tx, AuditSubject { reference: &seen.id, account: &seen.account, attempt: 0 })
        .await?;
    Ok(true)
}

pub(super) async fn commit_if(is_stored: bool, tx: Transaction<'_>) -> Result<bool, StoreError> {
    match is_stored {
        true => tx.commit().await?,
        false => tx.rollback().await?,
    }
    Ok(is_stored)
}
