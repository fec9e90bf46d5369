//! Keys whose request waits for approval in the booking system. They get a row in `waiting_key`
//! beside their state.

use std::sync::Arc;

use sea_orm::sea_query::OnConflict;
use sea_orm::{
    ColumnTrait as _, EntityTrait as _, IntoActiveModel as _, Iterable as _, QueryFilter as _,
    QueryTrait as _,
};

use super::fragments::{JOIN_APPROVAL_ROW, SAME_ATTEMPT, later_time_sql, next_attempt_sql};
use super::{Keys, Lease, LeaseOrigin, LeasedKey, Transition};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::{BeforeChange, COLUMNS, KeyState, Record};
use crate::tables::waiting_key::{Column, Entity, Model};

const UNSETTLED: &str = "state IN ('in_progress', 'outcome_unknown')";

// The request has reached the booking system, so clear the mark *not sent* and the time of its
// first failure.
statement!(
    NOTE_SEND = "note waiting",
    "UPDATE idempotency_key SET maybe_sent_until_ms = CASE WHEN maybe_sent_until_ms > {{now}} \
     AND $3 IS NOT NULL THEN {{now}} - $3 ELSE {} END, unsent_attempt = NULL, \
     unsent_failed_at_ms = NULL WHERE digest = $1 AND lease_token = $2 AND {UNSETTLED} \
     RETURNING maybe_sent_until_ms",
    later_time_sql("maybe_sent_until_ms", "$3")
);

statement!(
    NOTE_WAS_PENDING = "note pending before",
    "UPDATE idempotency_key SET was_pending = $3 WHERE digest = $1 AND lease_token = $2"
);

// Leases an unsettled key that has no live lease, even if its recheck is not due yet.
statement!(
    TAKE_NOW = "take waiting",
    "UPDATE idempotency_key SET {}, lease_token = $3, lease_until_ms = {{now}} + $4 \
     WHERE {SAME_ATTEMPT} AND {UNSETTLED} AND parked_at_ms IS NULL \
     AND (lease_until_ms IS NULL OR lease_until_ms <= {{now}}) RETURNING {}",
    next_attempt_sql(Some(5)),
    *COLUMNS
);

// Moves a released key to `outcome_unknown`, which combines the transitions "claim" and "mark
// unknown".
statement!(
    REOPEN = "reopen",
    "UPDATE idempotency_key SET state = 'outcome_unknown', attempt = attempt + 1, \
     lease_token = NULL, accepted_at_ms = NULL, next_look_at_ms = {{now}} WHERE {SAME_ATTEMPT} \
     AND state = 'released' AND expires_at_ms IS NULL"
);

statement!(
    COUNT = "count waiting keys",
    "SELECT count(*) FROM waiting_key WHERE (SELECT 1 FROM idempotency_key WHERE {JOIN_APPROVAL_ROW} \
     AND {UNSETTLED} AND obstacle IS NULL AND parked_at_ms IS NULL) = 1"
);

/// Matches the rows of keys that are completed or gone. A key that an older version has released
/// keeps its row, which stops a retry from booking again.
fn has_ended_sql() -> String {
    format!(
        "(SELECT 1 FROM idempotency_key WHERE {JOIN_APPROVAL_ROW} AND state <> 'completed') IS NULL"
    )
}

statement!(
    ANY_ENDED = "find an ended waiting key",
    "SELECT 1 FROM waiting_key WHERE {} LIMIT 1",
    has_ended_sql()
);

statement!(
    DELETE_ENDED = "delete waiting keys",
    "DELETE FROM waiting_key WHERE {}",
    has_ended_sql()
);

statement!(
    pub(super) FORGET = "forget waiting key",
    "DELETE FROM waiting_key WHERE digest = $1"
);

/// Whether a call of an undecided key may still be in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CallsAnswered {
    /// A response has just named the booking, and no earlier call can still arrive.
    All,
    /// This write learns nothing new, so `answered_until_ms` keeps its value.
    Unknown,
}

impl Keys {
    /// Stores that the key waits for approval, in one commit with the time of its last call.
    /// A call time in the future, which a timeout has left, is replaced by the given one.
    /// Returns the stored row and the key's `maybe_sent_until_ms`, or `None` if the lease is lost.
    ///
    /// # Errors
    /// [`StoreError`]: the row may be stored. Storing it again is harmless.
    pub async fn store_approval_row(
        &self,
        lease: &Lease,
        mut row: Model,
        last_sent_ms_ago: Option<i64>,
        calls: CallsAnswered,
    ) -> Result<Option<(Model, Option<i64>)>, StoreError> {
        let tx = self.db.begin().await?;
        let values = vec![lease.digest.into(), lease.token.clone().into(), last_sent_ms_ago.into()];
        let Some(key) = tx.query(&NOTE_SEND, values).await?.pop() else {
            return tx.rollback().await.map(|()| None);
        };
        let maybe_sent_until_ms = key.try_get_by_index(0)?;
        if calls == CallsAnswered::All {
            row.answered_until_ms = maybe_sent_until_ms;
        }
        let replace =
            OnConflict::column(Column::Digest).update_columns(Column::iter().skip(1)).to_owned();
        let upsert = Entity::insert(row.clone().into_active_model()).on_conflict(replace);
        tx.execute_built("write waiting key", &upsert.into_query()).await?;
        tx.commit().await?;
        Ok(Some((row, maybe_sent_until_ms)))
    }

    /// Stores the state that the booking had before this change was sent.
    pub async fn record_state_before_change(
        &self,
        lease: &Lease,
        before: BeforeChange,
    ) -> Result<Transition, StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), (before as i64).into()];
        Ok(Transition::from_rows(self.db.execute(&NOTE_WAS_PENDING, values).await?))
    }

    /// Returns the key's row in `waiting_key`, even if the key is settled by now.
    pub async fn find_approval_row(&self, key: &Record) -> Result<Option<Model>, StoreError> {
        let query = Entity::find_by_id(key.digest.as_bytes().to_vec())
            .filter(Column::Reference.eq(&key.reference));
        Ok(self.db.select_as("find waiting key", &query.into_query()).await?.pop())
    }

    /// Finds the reservation's creation or change that waits for approval, unless it is parked.
    pub async fn find_awaiting_approval(
        &self,
        reservation_id: &str,
    ) -> Result<Option<Record>, StoreError> {
        let key = match self.find_unsettled_change(reservation_id).await? {
            Some(change) => Some(change),
            None => self.find_by_reference(reservation_id).await?,
        };
        match key.filter(|key| key.reservation_id == reservation_id) {
            Some(key) if self.awaits_approval(&key).await? => Ok(Some(key)),
            Some(_) | None => Ok(None),
        }
    }

    /// Whether the key is unsettled, waits for approval, and is not parked.
    pub async fn awaits_approval(&self, key: &Record) -> Result<bool, StoreError> {
        Ok(matches!(key.key_state(), KeyState::InProgress | KeyState::OutcomeUnknown)
            && self.find_approval_row(key).await?.is_some()
            && !self.marks(key).await?.is_parked)
    }

    /// Leases an unsettled key. Returns `None` if it has a live lease, is parked, or has changed
    /// since `seen` was read.
    pub async fn lease_now(
        &self,
        seen: &Record,
        token: String,
        lease_ms: i64,
    ) -> Result<Option<LeasedKey>, StoreError> {
        let reference = seen.reference.clone().into();
        let attempt = seen.attempt.into();
        let mut values = vec![reference, attempt, token.clone().into(), lease_ms.into()];
        values.extend(self.crash_delay().values());
        let Some(row) = self.db.write(&TAKE_NOW, values).await?.pop() else { return Ok(None) };
        let record = Arc::new(Record::read(&row)?);
        let origin = match record.key_state() {
            KeyState::OutcomeUnknown => LeaseOrigin::Recheck,
            _ => LeaseOrigin::TakeOver,
        };
        let lease = Lease { digest: record.digest, token };
        Ok(Some(LeasedKey { lease, origin, record, before: None }))
    }

    /// Undoes a release after the final check found a pending booking, and schedules an immediate
    /// recheck. Does nothing if the key has changed since `seen` was read.
    pub async fn undo_release(&self, seen: &Record) -> Result<(), StoreError> {
        let values = vec![seen.reference.clone().into(), seen.attempt.into()];
        self.db.execute(&REOPEN, values).await.map(drop)
    }

    /// Counts the keys that wait for approval and have no other problem. [`Keys::backlog`] does not
    /// count them as unknown.
    pub async fn count_awaiting_approval(&self) -> Result<i64, StoreError> {
        let row = self.db.read(&COUNT, Vec::new()).await?.pop();
        Ok(row.map(|row| row.try_get_by_index(0)).transpose()?.unwrap_or_default())
    }

    /// Deletes the rows of keys that are completed or gone.
    pub async fn delete_obsolete_approval_rows(&self) -> Result<(), StoreError> {
        if self.db.can_skip_write(&ANY_ENDED, Vec::new()).await? {
            return Ok(());
        }
        self.db.execute(&DELETE_ENDED, Vec::new()).await.map(drop)
    }
}
