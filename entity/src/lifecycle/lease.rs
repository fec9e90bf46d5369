//! The lease of a worker: renew it, end it, or take over the keys of workers that are gone.

use std::sync::Arc;

use super::fragments::{UNSENT, later_time_sql, next_attempt_sql, waiting_key_column};
use super::shared_write::{BatchedWrite, RenewalRow};
use super::{Keys, Lease, LeaseOrigin, LeasedKey, Transition};
use crate::database::sql::{Sql, guard, statement};
use crate::database::{Database, StoreError};
use crate::key::{COLUMNS, Event, Record};

statement!(
    END_LEASE = Event::EndLease.as_str(),
    "UPDATE idempotency_key SET lease_until_ms = {{now}} + $4, lease_ended_at_ms = {{now}}, \
     maybe_sent_until_ms = {} WHERE digest = $1 AND lease_token = $2 AND {}",
    later_time_sql("maybe_sent_until_ms", "$3"),
    Event::EndLease.state_filter()
);

// Repeats the state with `=`, so that the statement can use the partial index of leases.
statement!(
    TAKE_OVER = Event::TakeOver.as_str(),
    "{}",
    lease_due_keys_sql(
        Event::TakeOver,
        &format!("state = 'in_progress' AND {STALE} AND ({UNSENT}) IS NOT TRUE"),
        "lease_until_ms"
    )
);

/// Selects the texts of the JSON list in this parameter, on PostgreSQL and on SQLite.
fn list_sql(parameter: &str) -> [String; 2] {
    [
        format!("SELECT json_array_elements_text({parameter}::text::json)"),
        format!("SELECT value FROM json_each({parameter})"),
    ]
}

/// Matches the stale keys that were not sent, unless the query `blocked_items` gives their item.
fn due_unsent_sql(blocked_items: &str) -> String {
    format!("{STALE} AND {UNSENT} AND (unsent_item IN ({blocked_items})) IS NOT TRUE")
}

// This statement and the next sort all stale keys, because no index has them in the order of their
// arrival.
statement!(TAKE_OVER_UNSENT as Sql, {
    let [postgres, sqlite] = list_sql("$4").map(|blocked| {
        lease_due_keys_sql(Event::TakeOver, &due_unsent_sql(&blocked), "created_at_ms")
    });
    Sql::per_backend(Event::TakeOver.as_str(), &postgres, &sqlite)
});

statement!(OLDEST_UNSENT as Sql, {
    let [postgres, sqlite] = list_sql("$2").map(|blocked| {
        let due = due_unsent_sql(&blocked);
        format!("SELECT reference FROM idempotency_key WHERE {due} ORDER BY created_at_ms LIMIT $1")
    });
    Sql::per_backend("list unsent keys", &postgres, &sqlite)
});

statement!(TAKE_OVER_LISTED as Sql, {
    let is_stale_and_unsent = guard(&[STALE, UNSENT].join(" AND "));
    let [postgres, sqlite] = list_sql("$4");
    let lists = [format!("= ANY (ARRAY({postgres}))"), format!("IN ({sqlite})")];
    let [postgres, sqlite] = lists.map(|in_list| {
        let due = format!("reference{{by_bytes}} {in_list} AND {is_stale_and_unsent}");
        lease_due_keys_sql(Event::TakeOver, &due, "created_at_ms")
    });
    Sql::per_backend(Event::TakeOver.as_str(), &postgres, &sqlite)
});

const STALE: &str = "lease_until_ms <= {now}";

statement!(RECHECK = Event::Recheck.as_str(), "{}", recheck_sql("IS NOT TRUE"));
statement!(RECHECK_WAITING = Event::Recheck.as_str(), "{}", recheck_sql("IS TRUE"));

/// Builds the statement that leases unknown keys for a recheck. `is_slow` is `IS TRUE` to select
/// the keys that have long waited for approval, and `IS NOT TRUE` to select all others.
fn recheck_sql(is_slow: &str) -> String {
    // Exclude parked keys explicitly, because `keys look-again` of an earlier release may have
    // scheduled a recheck for one.
    let due = format!(
        "next_look_at_ms <= {{now}} AND (lease_until_ms IS NULL OR lease_until_ms <= {{now}}) \
         AND parked_at_ms IS NULL AND ({} <= {{now}}) {is_slow}",
        waiting_key_column("slow_from_ms")
    );
    lease_due_keys_sql(Event::Recheck, &due, "next_look_at_ms")
}

/// Leases the keys that are due, longest due first.
fn lease_due_keys_sql(event: Event, due: &str, order: &str) -> String {
    let state = event.state_filter();
    let still_due = guard(due);
    let new_attempt = next_attempt_sql();
    // MATERIALIZED: PostgreSQL may run a plain subquery once per row and so exceed the LIMIT. State
    // and deadline are compared again.
    format!(
        "WITH due AS MATERIALIZED (SELECT digest FROM idempotency_key WHERE {state} AND {due} \
         ORDER BY {order} LIMIT $3 {{skip_locked}}) UPDATE idempotency_key \
         SET {new_attempt}, lease_token = $1, lease_until_ms = {{now}} + $2 \
         WHERE digest IN (SELECT digest FROM due) AND {state} AND {still_due} RETURNING {}",
        *COLUMNS
    )
}

impl Keys {
    /// Extends the lease to `lease_ms` from now. Renewals that arrive together share a statement.
    ///
    /// # Errors
    /// [`StoreError`]: the lease may or may not have been extended, so the worker must count on the
    /// old deadline.
    pub async fn renew(&self, lease: &Lease, lease_ms: i64) -> Result<Transition, StoreError> {
        let written = self
            .write_batched(BatchedWrite::Renew(RenewalRow { lease: lease.clone(), lease_ms }))
            .await?;
        Ok(written.transition())
    }

    /// Ends the lease now, so the next worker can start immediately. `last_sent_ms_ago` is how long
    /// ago this attempt began its last request to the booking system that may have had an effect.
    ///
    /// # Errors
    /// [`StoreError`]: the lease expires by itself, and this worker counts as vanished.
    pub async fn end_lease(
        &self,
        lease: &Lease,
        last_sent_ms_ago: Option<i64>,
    ) -> Result<Transition, StoreError> {
        self.end_lease_in(lease, last_sent_ms_ago, 0).await
    }

    /// Like [`Keys::end_lease`], but the next worker can start only after `leave_for_ms`.
    pub async fn end_lease_in(
        &self,
        lease: &Lease,
        last_sent_ms_ago: Option<i64>,
        leave_for_ms: i64,
    ) -> Result<Transition, StoreError> {
        let digest = lease.digest.into();
        let token = lease.token.clone().into();
        let values = vec![digest, token, last_sent_ms_ago.into(), leave_for_ms.into()];
        Ok(Transition::from_rows(self.db.execute(&END_LEASE, values).await?))
    }

    /// Takes over at most `limit` keys whose lease has expired, earliest expiry first. It leaves
    /// those that are marked as not sent. An unreadable row is skipped and logged.
    ///
    /// # Errors
    /// [`StoreError`]: the keys may have been taken. Then their leases expire, and they come up
    /// again.
    pub async fn take_over_stale(
        &self,
        token: &str,
        lease_ms: i64,
        limit: u64,
    ) -> Result<Vec<LeasedKey>, StoreError> {
        Self::lease_keys(
            &self.db.in_index_order(),
            &TAKE_OVER,
            LeaseOrigin::TakeOver,
            token,
            lease_ms,
            limit,
            None,
        )
        .await
    }

    /// Like [`Keys::take_over_stale`], for the keys that are marked as not sent, oldest first. It
    /// skips keys for `blocked_items`, whose circuit breakers are open, if
    /// [`Keys::store_item_code`] has stored their item.
    pub async fn take_over_unsent(
        &self,
        token: &str,
        lease_ms: i64,
        limit: u64,
        blocked_items: &[String],
    ) -> Result<Vec<LeasedKey>, StoreError> {
        let blocked = Some(serde_json::Value::from(blocked_items).to_string());
        let mut taken = Self::lease_keys(
            &self.db,
            &TAKE_OVER_UNSENT,
            LeaseOrigin::TakeOver,
            token,
            lease_ms,
            limit,
            blocked,
        )
        .await?;
        taken.sort_by_key(|leased| leased.record.created_at_ms);
        Ok(taken)
    }

    /// Returns the references of the next `limit` keys that [`Keys::take_over_unsent`] would take.
    pub async fn oldest_unsent(
        &self,
        limit: u32,
        blocked_items: &[String],
    ) -> Result<Vec<String>, StoreError> {
        let blocked = serde_json::Value::from(blocked_items).to_string();
        let rows =
            self.db.read(&OLDEST_UNSENT, vec![i64::from(limit).into(), blocked.into()]).await?;
        rows.iter().map(|row| Ok(row.try_get_by_index(0)?)).collect()
    }

    /// Like [`Keys::take_over_unsent`], but reads only the keys with these references. It skips a
    /// key that another worker has taken since [`Keys::oldest_unsent`] listed it.
    pub async fn take_over_listed(
        &self,
        token: &str,
        lease_ms: i64,
        references: &[String],
    ) -> Result<Vec<LeasedKey>, StoreError> {
        let list = Some(serde_json::Value::from(references).to_string());
        let limit = references.len() as u64;
        let mut keys = Self::lease_keys(
            &self.db,
            &TAKE_OVER_LISTED,
            LeaseOrigin::TakeOver,
            token,
            lease_ms,
            limit,
            list,
        )
        .await?;
        keys.sort_by_key(|key| key.record.created_at_ms);
        Ok(keys)
    }

    /// Leases at most `limit` unknown keys whose next recheck is due. Their state and their
    /// responses stay as they are meanwhile.
    ///
    /// # Errors
    /// [`StoreError`]: the keys may have been leased. Then they come up again once the leases have
    /// expired.
    pub async fn take_for_recheck(
        &self,
        token: &str,
        lease_ms: i64,
        limit: u64,
    ) -> Result<Vec<LeasedKey>, StoreError> {
        Self::lease_keys(
            &self.db.in_index_order(),
            &RECHECK,
            LeaseOrigin::Recheck,
            token,
            lease_ms,
            limit,
            None,
        )
        .await
    }

    /// Leases one due key that has long waited for approval. [`Keys::take_for_recheck`] skips such
    /// keys.
    pub async fn take_waiting(
        &self,
        token: &str,
        lease_ms: i64,
    ) -> Result<Option<LeasedKey>, StoreError> {
        Ok(Self::lease_keys(
            &self.db.in_index_order(),
            &RECHECK_WAITING,
            LeaseOrigin::Recheck,
            token,
            lease_ms,
            1,
            None,
        )
        .await?
        .pop())
    }

    async fn lease_keys(
        db: &Database,
        sql: &Sql,
        origin: LeaseOrigin,
        token: &str,
        lease_ms: i64,
        limit: u64,
        json_list: Option<String>,
    ) -> Result<Vec<LeasedKey>, StoreError> {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let mut values = vec![token.into(), lease_ms.into(), limit.into()];
        values.extend(json_list.map(sea_orm::Value::from));
        let rows = db.write(sql, values).await?;
        let leased = |record: Record| LeasedKey {
            lease: Lease { digest: record.digest, token: token.to_owned() },
            origin,
            record: Arc::new(record),
            before: None,
        };
        Ok(Record::read_all(&rows).into_iter().map(leased).collect())
    }
}
