//! The transitions without a final response: unclaim, release and mark unknown.
//!
//! A duplicate request may store a 202 at any moment without the worker's knowledge. So unclaim and
//! release leave an accepted key unchanged unless the worker knows of the 202. If they give up an
//! accepted request, the same commit lists it for operators in `broken_promise`.

use super::fragments::later_time_sql;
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

// The quick path of an unclaim. It skips accepted requests, and creations whose account has a
// webhook, because those need an entry for operators or an event.
statement!(
    UNCLAIM_WITHOUT_EVENT = Event::Unclaim.as_str(),
    "DELETE FROM idempotency_key WHERE digest = $1 AND lease_token = $2 \
     AND {} AND NOT (operation = '{}' AND EXISTS (SELECT 1 FROM webhook \
     WHERE webhook.account = idempotency_key.account)) AND accepted_at_ms IS NULL",
    Event::Unclaim.state_filter(),
    Operation::Create.as_str()
);

// Marks a creation as released, only to make the trigger write its `not_booked` event. Nobody sees
// this state, because the same transaction deletes the key.
statement!(
    TELL_NOT_BOOKED = "tell not booked",
    "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL, \
     lease_ended_at_ms = NULL, expires_at_ms = {{now}}, next_look_at_ms = NULL \
     WHERE digest = $1 AND lease_token = $2 AND {} AND operation = '{}'",
    Event::Unclaim.state_filter(),
    Operation::Create.as_str()
);
statement!(
    UNCLAIM_AND_TELL = Event::Unclaim.as_str(),
    "DELETE FROM idempotency_key WHERE digest = $1 AND lease_token = $2 \
     AND ({} OR $4) AND ($3 OR accepted_at_ms IS NULL) RETURNING {}",
    Event::Unclaim.state_filter(),
    *COLUMNS
);

statement!(
    RELEASE = Event::Release.as_str(),
    "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL, \
     lease_ended_at_ms = NULL, looks = 0, maybe_sent_until_ms = {}, \
     next_look_at_ms = {{now}} + $4, expires_at_ms = {{now}} + $5 \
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

/// Runs a statement that unclaims or releases a key. If its request was accepted, also lists it as
/// given up.
pub(super) async fn unclaim_or_release(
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
    /// had an effect. For a creation, the same commit writes the event `not_booked`.
    ///
    /// Unless the worker `knows_202`, the key of an accepted request stays unchanged: a duplicate
    /// may have got a 202 since the worker decided, and its caller may never ask again.
    ///
    /// # Errors
    /// [`StoreError`]: the key may or may not be gone.
    pub async fn unclaim(&self, lease: &Lease, knows_202: bool) -> Result<Transition, StoreError> {
        let owner = || vec![lease.digest.into(), lease.token.clone().into()];
        if self.db.execute(&UNCLAIM_WITHOUT_EVENT, owner()).await? > 0 {
            return Ok(Transition::Applied);
        }
        let tx = self.db.begin().await?;
        let is_told = tx.execute(&TELL_NOT_BOOKED, owner()).await? > 0;
        let values = [owner(), vec![knows_202.into(), is_told.into()]].concat();
        unclaim_or_release(&tx, &UNCLAIM_AND_TELL, values).await?.commit_if_applied(tx).await
    }

    /// Marks the key `released`: there is no such booking, and the same request may run again.
    ///
    /// With `final_check_in_ms` the release job looks once more at that time, and only then is the
    /// release final. Without it the release is final immediately. The retention of `retention_ms`
    /// begins with the final release. `last_sent_ms_ago` is as in [`Keys::end_lease`], and
    /// `knows_202` as in [`Keys::unclaim`].
    ///
    /// # Errors
    /// [`StoreError`]: the lease expires, and the release job takes the key again.
    pub async fn release(
        &self,
        lease: &Lease,
        last_sent_ms_ago: Option<i64>,
        final_check_in_ms: Option<i64>,
        retention_ms: i64,
        knows_202: bool,
    ) -> Result<Transition, StoreError> {
        let expires_in_ms = if final_check_in_ms.is_some() { None } else { Some(retention_ms) };
        let values = vec![
            lease.digest.into(),
            lease.token.clone().into(),
            last_sent_ms_ago.into(),
            final_check_in_ms.into(),
            expires_in_ms.into(),
            knows_202.into(),
        ];
        let tx = self.db.begin().await?;
        unclaim_or_release(&tx, &RELEASE, values).await?.commit_if_applied(tx).await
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
