//! The transitions without a final response: unclaim, release and mark unknown.
//!
//! A duplicate request may store a 202 at any moment without the worker's knowledge. So unclaim never
//! deletes an accepted key, and release leaves it unchanged unless the worker knows of the 202. If it
//! gives up an accepted request, the same commit lists it for operators in `broken_promise`.

use super::fragments::{UNSENT, later_time_sql};
use super::{Keys, Lease, Transition};
use crate::database::sql::{Sql, statement};
use crate::database::{StoreError, Transaction};
use crate::key::{COLUMNS, Event, KeyRow, Operation};
use crate::tables::broken_promise;

statement!(
    pub(super) UNCLAIM = Event::Unclaim.as_str(),
    "DELETE FROM idempotency_key WHERE digest = $1 AND lease_token = $2 AND {}",
    Event::Unclaim.state_filter()
);

// The quick path of an unclaim. Unless the caller gets the outcome ($3), it skips creations whose
// account has a webhook, because those need an event.
statement!(
    UNCLAIM_WITHOUT_EVENT = Event::Unclaim.as_str(),
    "DELETE FROM idempotency_key WHERE digest = $1 AND lease_token = $2 \
     AND {} AND ($3 OR NOT (operation = '{}' AND EXISTS (SELECT 1 FROM webhook \
     WHERE webhook.account = idempotency_key.account))) AND accepted_at_ms IS NULL",
    Event::Unclaim.state_filter(),
    Operation::Create.as_str()
);

// A cancellation has no reference to lose, and repeating it does no harm.
statement!(
    UNCLAIM_CANCELLATION = Event::Unclaim.as_str(),
    "DELETE FROM idempotency_key WHERE digest = $1 AND lease_token = $2 AND {} \
     AND operation = '{}'",
    Event::Finalize.state_filter(),
    Operation::Cancel.as_str()
);

// Marks a creation as released, only to make the trigger write its `not_booked` event. Nobody sees
// this state, because the same transaction deletes the key.
statement!(
    TELL_NOT_BOOKED = "tell not booked",
    "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL, \
     lease_ended_at_ms = NULL, expires_at_ms = {{now}}, next_look_at_ms = NULL \
     WHERE digest = $1 AND lease_token = $2 AND {} AND operation = '{}' \
     AND accepted_at_ms IS NULL",
    Event::Unclaim.state_filter(),
    Operation::Create.as_str()
);
statement!(DELETE_TOLD = Event::Unclaim.as_str(), "DELETE FROM idempotency_key WHERE digest = $1");

// The trigger cannot know that the caller gets the outcome, so the transaction that releases its key
// deletes the new events again. Earlier events of the key stay.
statement!(LAST_EVENT = "find last event", "SELECT coalesce(max(id), 0) FROM webhook_event");
statement!(
    DROP_NEW_EVENTS = "drop events of release",
    "DELETE FROM webhook_event WHERE id > $2 \
     AND key_id = (SELECT reference FROM idempotency_key WHERE digest = $1)"
);

// A key that was not sent always keeps a cause, which tells its release from an operator's.
statement!(
    RELEASE = Event::Release.as_str(),
    "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL, \
     lease_ended_at_ms = NULL, looks = 0, maybe_sent_until_ms = {}, \
     next_look_at_ms = {{now}} + $4, expires_at_ms = {{now}} + $5, \
     unsent_cause = coalesce(unsent_cause, CASE WHEN {UNSENT} THEN '' END) \
     WHERE digest = $1 AND lease_token = $2 AND {} AND ($6 OR accepted_at_ms IS NULL) \
     RETURNING {}",
    later_time_sql("maybe_sent_until_ms", "$3"),
    Event::Release.state_filter(),
    *COLUMNS
);

statement!(
    MARK_UNKNOWN = Event::MarkUnknown.as_str(),
    "UPDATE idempotency_key SET state = 'outcome_unknown', lease_until_ms = NULL, \
     lease_ended_at_ms = NULL, looks = looks + $5, next_look_at_ms = {{now}} + $4, \
     maybe_sent_until_ms = {} WHERE digest = $1 AND lease_token = $2 AND {}",
    later_time_sql("maybe_sent_until_ms", "$3"),
    Event::MarkUnknown.state_filter()
);

/// In how many milliseconds the release job asks again about an unknown key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NextRecheck {
    /// It adds to the key's count of rechecks, which lengthens later pauses. `None` leaves the key to
    /// an operator.
    Counted(Option<i64>),
    /// It lies inside the in-flight window, and leaves the count as it is.
    Early(i64),
}

/// What the worker knows about the caller of a key that it unclaims or releases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Caller {
    /// It learns the outcome from its response, so it gets no event.
    GetsOutcome,
    /// It has hung up, or has got `outcome-pending`.
    HasLeft,
    Has202,
}

/// Runs a statement that returns a key which is given up. If its request was accepted, also lists it
/// for operators.
pub(super) async fn run_and_list_if_accepted(
    tx: &Transaction<'_>,
    sql: &Sql,
    values: Vec<sea_orm::Value>,
) -> Result<Transition, StoreError> {
    let Some(row) = tx.query(sql, values).await?.pop() else { return Ok(Transition::NotApplied) };
    broken_promise::store_if_accepted(tx, KeyRow::read(&row)?.key).await?;
    Ok(Transition::Applied)
}

impl Keys {
    /// Undoes the claim: deletes the key. Only allowed if no request to the booking system can have
    /// had an effect. For a creation, the same commit writes the event `not_booked`, unless the
    /// `caller` gets the outcome.
    ///
    /// The key of an accepted request stays unchanged: a duplicate may have got a 202 since the
    /// worker decided, and its caller may never ask again.
    ///
    /// # Errors
    /// [`StoreError`]: the key may or may not be gone.
    pub async fn unclaim(&self, lease: &Lease, caller: Caller) -> Result<Transition, StoreError> {
        let owner = || vec![lease.digest.into(), lease.token.clone().into()];
        let values = [owner(), vec![(caller == Caller::GetsOutcome).into()]].concat();
        if self.db.execute(&UNCLAIM_WITHOUT_EVENT, values).await? > 0 {
            return Ok(Transition::Applied);
        }
        let tx = self.db.begin().await?;
        let told = Transition::from_rows(tx.execute(&TELL_NOT_BOOKED, owner()).await?);
        if told == Transition::Applied {
            tx.execute(&DELETE_TOLD, vec![lease.digest.into()]).await?;
        }
        told.commit_if_applied(tx).await
    }

    /// Deletes the key of a cancellation whose booking the system denies, also during a recheck.
    ///
    /// # Errors
    /// [`StoreError`]: the key may or may not be gone.
    pub async fn unclaim_cancellation(&self, lease: &Lease) -> Result<Transition, StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into()];
        Ok(Transition::from_rows(self.db.execute(&UNCLAIM_CANCELLATION, values).await?))
    }

    /// Marks the key `released`: there is no such booking, and the same request may run again.
    ///
    /// With `final_check_in_ms` the release job looks once more at that time, and only then is the
    /// release final. Without it the release is final immediately. The retention of `retention_ms`
    /// begins with the final release. `last_sent_ms_ago` is as in [`Keys::end_lease`]. The key
    /// of an accepted request stays unchanged unless the worker knows that its `caller` has a 202.
    ///
    /// # Errors
    /// [`StoreError`]: the lease expires, and the release job takes the key again.
    pub async fn release(
        &self,
        lease: &Lease,
        last_sent_ms_ago: Option<i64>,
        final_check_in_ms: Option<i64>,
        retention_ms: i64,
        caller: Caller,
    ) -> Result<Transition, StoreError> {
        let expires_in_ms = if final_check_in_ms.is_some() { None } else { Some(retention_ms) };
        let values = vec![
            lease.digest.into(),
            lease.token.clone().into(),
            last_sent_ms_ago.into(),
            final_check_in_ms.into(),
            expires_in_ms.into(),
            (caller == Caller::Has202).into(),
        ];
        let tx = self.db.begin().await?;
        let last_event = match caller {
            Caller::GetsOutcome => tx.query(&LAST_EVENT, Vec::new()).await?.pop(),
            Caller::HasLeft | Caller::Has202 => None,
        };
        let released = run_and_list_if_accepted(&tx, &RELEASE, values).await?;
        if let Some(row) = last_event {
            let id: i64 = row.try_get_by_index(0)?;
            tx.execute(&DROP_NEW_EVENTS, vec![lease.digest.into(), id.into()]).await?;
        }
        released.commit_if_applied(tx).await
    }

    /// Marks the key `outcome_unknown`, and schedules its `next` recheck. `last_sent_ms_ago` is as
    /// in [`Keys::end_lease`].
    ///
    /// # Errors
    /// [`StoreError`]: the lease expires, and the release job takes the key again.
    pub async fn mark_unknown(
        &self,
        lease: &Lease,
        last_sent_ms_ago: Option<i64>,
        next: NextRecheck,
    ) -> Result<Transition, StoreError> {
        let (next_check_in_ms, added_to_count) = match next {
            NextRecheck::Counted(in_ms) => (in_ms, 1_i64),
            NextRecheck::Early(in_ms) => (Some(in_ms), 0),
        };
        let values = vec![
            lease.digest.into(),
            lease.token.clone().into(),
            last_sent_ms_ago.into(),
            next_check_in_ms.into(),
            added_to_count.into(),
        ];
        Ok(Transition::from_rows(self.db.execute(&MARK_UNKNOWN, values).await?))
    }
}
