//! Takes keys from the queue, which consists of the keys that are marked as not sent.
//! `jobs/src/scheduled/release_stale_leases/queue.rs` has the rule.
//!
//! While no worker has such a key, its `lease_until_ms` is its due time. After an outage there may be
//! very many, so each statement reads them from an index that has its order.

use sea_orm::Value;

use super::fragments::{INDEXED_UNSENT, UNSENT};
use super::lease::{IS_FREE, STALE, lease_due_keys_sql, lease_first_keys};
use super::{Keys, LeaseOrigin, LeasedKey};
use crate::database::StoreError;
use crate::database::sql::{Sql, guard, statement};
use crate::key::Event;

const PAST_OWN_LIMIT: &str = "retry_until_ms <= {now} AND retry_until_ms > accepted_at_ms";
const IN_LAST_MINUTE: &str = "retry_until_ms > {now} AND retry_until_ms <= {now} + 60000";
/// Of the due keys in their last minute, a statement compares at most this many.
const MAX_IN_LAST_MINUTE: u32 = 500;

// It jumps from one account to the next, and so reads two entries of the index per account.
statement!(ACCOUNTS as Sql, {
    let first = |column: &str, condition: &str| {
        format!(
            "(SELECT {column} FROM idempotency_key WHERE {INDEXED_UNSENT} AND {condition} \
             ORDER BY account{{by_bytes}}, lease_until_ms LIMIT 1)"
        )
    };
    let template = format!(
        "WITH RECURSIVE queued (name) AS (SELECT {} UNION ALL SELECT {} FROM queued \
         WHERE name IS NOT NULL) SELECT name, {} - {{now}} FROM queued WHERE name IS NOT NULL",
        first("account", "account{by_bytes} >= ''"),
        first("account", "account{by_bytes} > name"),
        first("lease_until_ms", "account{by_bytes} = name"),
    );
    Sql::new("list accounts in the queue", &template).in_index_order()
});

/// Matches a key unless its item is in the JSON list `$5`, on PostgreSQL and on SQLite.
const IS_NOT_SKIPPED: [&str; 2] = [
    "(unsent_item IN (SELECT json_array_elements_text($5::text::json))) IS NOT TRUE",
    "(unsent_item IN (SELECT value FROM json_each($5))) IS NOT TRUE",
];

fn take_longest_due(conditions: [String; 2]) -> Sql {
    let [postgres, sqlite] =
        conditions.map(|due| lease_due_keys_sql(Event::TakeOver, &due, "lease_until_ms", None));
    Sql::per_backend(Event::TakeOver.as_str(), &postgres, &sqlite).in_index_order()
}

// It leaves out keys past their own limit, whose last lookups would delay those that can still book.
statement!(TAKE_DUE as Sql, {
    take_longest_due(IS_NOT_SKIPPED.map(|is_not_skipped| {
        format!(
            "{INDEXED_UNSENT} AND account{{by_bytes}} = $4 AND lease_until_ms >= $6 AND {STALE} \
             AND {is_not_skipped} AND ({PAST_OWN_LIMIT}) IS NOT TRUE"
        )
    }))
});

// These keys go by their due times too. In the order of their limits, a few that always fail would be
// due again before the others had their try.
statement!(TAKE_IN_LAST_MINUTE as Sql, {
    let is_due = guard(&format!("{UNSENT} AND account = $4 AND {STALE}"));
    let [postgres, sqlite] = IS_NOT_SKIPPED.map(|is_not_skipped| {
        format!(
            "SELECT digest FROM idempotency_key WHERE {INDEXED_UNSENT} AND {IN_LAST_MINUTE} \
             AND {is_due} AND {is_not_skipped} ORDER BY retry_until_ms LIMIT {MAX_IN_LAST_MINUTE}"
        )
    });
    take_longest_due([
        format!("digest = ANY (ARRAY({postgres})) AND {is_due}"),
        format!("digest IN ({sqlite}) AND {is_due}"),
    ])
});

// No key is accepted before its claim, so the time of the claim limits the search.
statement!(TAKE_PAST_SETTING as Sql, {
    let due = format!(
        "{INDEXED_UNSENT} AND created_at_ms <= {{now}} - $4 AND {IS_FREE} \
         AND coalesce(accepted_at_ms, created_at_ms) <= {{now}} - $4"
    );
    lease_first_keys(Event::TakeOver, &due, "created_at_ms", None)
});

statement!(TAKE_PAST_OWN_LIMIT as Sql, {
    let due = format!("{INDEXED_UNSENT} AND {PAST_OWN_LIMIT} AND {IS_FREE}");
    lease_first_keys(Event::TakeOver, &due, "retry_until_ms", None)
});

/// Which keys of the queue a worker takes.
#[derive(Debug, Clone, Copy)]
pub enum QueueChoice<'a> {
    /// The account's keys that have been due longest, apart from those due before `from_ms`.
    Due { account: &'a str, skipped_items: &'a [String], from_ms: i64 },
    /// The same, among those whose own limit is at most a minute away.
    InLastMinute { account: &'a str, skipped_items: &'a [String] },
    /// Those whose 202 is at least this many milliseconds ago, whether they are due or not.
    AcceptedFor(i64),
    /// Those whose own limit has passed, whether they are due or not.
    PastOwnLimit,
}

/// An account that has keys in the queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueuedAccount {
    pub name: String,
    pub has_due_key: bool,
}

fn json_list(texts: &[String]) -> Value {
    serde_json::Value::from(texts).to_string().into()
}

impl Keys {
    /// Lists the accounts that have keys in the queue, sorted by the bytes of their names.
    pub async fn queued_accounts(&self) -> Result<Vec<QueuedAccount>, StoreError> {
        let mut accounts = Vec::new();
        for row in self.db.read(&ACCOUNTS, Vec::new()).await? {
            let (name, due_in_ms): (String, i64) = row.try_get_many_by_index()?;
            accounts.push(QueuedAccount { name, has_due_key: due_in_ms <= 0 });
        }
        Ok(accounts)
    }

    /// Like [`Keys::take_over_stale`], for the keys of the queue. It returns them oldest first.
    pub async fn take_from_queue(
        &self,
        token: &str,
        lease_ms: i64,
        limit: u64,
        choice: QueueChoice<'_>,
    ) -> Result<Vec<LeasedKey>, StoreError> {
        let (sql, values): (&Sql, _) = match choice {
            QueueChoice::Due { account, skipped_items, from_ms } => {
                (&TAKE_DUE, vec![account.into(), json_list(skipped_items), from_ms.into()])
            }
            QueueChoice::InLastMinute { account, skipped_items } => {
                (&TAKE_IN_LAST_MINUTE, vec![account.into(), json_list(skipped_items)])
            }
            QueueChoice::AcceptedFor(ms) => (&TAKE_PAST_SETTING, vec![ms.into()]),
            QueueChoice::PastOwnLimit => (&TAKE_PAST_OWN_LIMIT, Vec::new()),
        };
        let mut taken =
            self.lease_keys(sql, LeaseOrigin::TakeOver, token, lease_ms, limit, values).await?;
        taken.sort_by_key(|leased| leased.record.created_at_ms);
        Ok(taken)
    }
}
