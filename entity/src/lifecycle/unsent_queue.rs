//! Takes over the keys that are marked as not sent. After an outage there may be very many, so each
//! statement reads them from an index that has its order.

use sea_orm::Value;

use super::fragments::{INDEXED_UNSENT, UNSENT};
use super::lease::{STALE, lease_due_keys_sql, lease_first_keys};
use super::{Keys, LeaseOrigin, LeasedKey};
use crate::database::StoreError;
use crate::database::sql::{Sql, guard, statement};
use crate::key::{Event, Rejected};

/// Selects the texts of the JSON list in this parameter, on PostgreSQL and on SQLite.
fn list_sql(parameter: &str) -> [String; 2] {
    [
        format!("SELECT json_array_elements_text({parameter}::text::json)"),
        format!("SELECT value FROM json_each({parameter})"),
    ]
}

/// The key's [`Rejected`]. The index by age begins with it.
const REJECTED: &str = "coalesce(unsent_rejections, 0)";

const PAST_OWN_LIMIT: &str = "retry_until_ms <= {now} AND retry_until_ms > accepted_at_ms";

/// Matches a stale key with this [`Rejected`], unless the query `skipped_items` gives its item. It
/// leaves out keys past their own limit, whose last lookups would delay those that can still book.
fn is_due_sql(rejected: &str, skipped_items: &str) -> String {
    format!(
        "{REJECTED} = {rejected} AND {STALE} AND (unsent_item IN ({skipped_items})) IS NOT TRUE \
         AND ({PAST_OWN_LIMIT}) IS NOT TRUE"
    )
}

statement!(TAKE_OLDEST as Sql, {
    let [postgres, sqlite] = list_sql("$4").map(|skipped| {
        let due = format!("{INDEXED_UNSENT} AND {}", is_due_sql("$5", &skipped));
        lease_due_keys_sql(Event::TakeOver, &due, "created_at_ms", None)
    });
    Sql::per_backend(Event::TakeOver.as_str(), &postgres, &sqlite).in_index_order()
});

statement!(LIST_OLDEST as Sql, {
    let [postgres, sqlite] = list_sql("$2").map(|skipped| {
        format!(
            "SELECT reference FROM idempotency_key WHERE {INDEXED_UNSENT} AND {} \
             ORDER BY created_at_ms LIMIT $1",
            is_due_sql("0", &skipped)
        )
    });
    Sql::per_backend("list unsent keys", &postgres, &sqlite).in_index_order()
});

statement!(TAKE_LISTED as Sql, {
    let is_stale_and_unsent = guard(&[STALE, UNSENT].join(" AND "));
    let [postgres, sqlite] = list_sql("$4");
    let lists = [format!("= ANY (ARRAY({postgres}))"), format!("IN ({sqlite})")];
    let [postgres, sqlite] = lists.map(|in_list| {
        let due = format!("reference{{by_bytes}} {in_list} AND {is_stale_and_unsent}");
        lease_due_keys_sql(Event::TakeOver, &due, "created_at_ms", None)
    });
    Sql::per_backend(Event::TakeOver.as_str(), &postgres, &sqlite)
});

statement!(TAKE_OF_NEXT_ITEM as Sql, {
    let due = format!(
        "{INDEXED_UNSENT} AND (unsent_rejections IS NULL) = $5 AND unsent_item IS NOT NULL \
         AND unsent_item{{by_bytes}} > $4 AND {STALE}"
    );
    let order = "unsent_item{by_bytes}, lease_until_ms";
    lease_first_keys(Event::TakeOver, &due, order, None)
});

statement!(TAKE_FROM_POSITION as Sql, {
    let [oldest, newest] = ["ASC", "DESC"].map(|order| {
        format!(
            "(SELECT created_at_ms FROM idempotency_key WHERE {INDEXED_UNSENT} AND {REJECTED} = $5 \
             ORDER BY created_at_ms {order} LIMIT 1)"
        )
    });
    let from = format!("{oldest} + ({newest} - {oldest}) * $4 / {}", u16::MAX);
    let due =
        format!("{INDEXED_UNSENT} AND {REJECTED} = $5 AND created_at_ms >= {from} AND {STALE}");
    lease_first_keys(Event::TakeOver, &due, "created_at_ms", None)
});

// No key is accepted before its claim, so the time of the claim limits the search.
statement!(TAKE_PAST_SETTING as Sql, {
    let due = format!(
        "{INDEXED_UNSENT} AND {REJECTED} IN (0, 1, 2) AND created_at_ms <= {{now}} - $4 AND {STALE} \
         AND coalesce(accepted_at_ms, created_at_ms) <= {{now}} - $4"
    );
    let order = format!("{REJECTED}, created_at_ms");
    lease_first_keys(Event::TakeOver, &due, &order, None)
});

statement!(TAKE_LONGEST_REJECTED as Sql, {
    let due = format!("{INDEXED_UNSENT} AND unsent_rejections IS NOT NULL AND {STALE}");
    lease_first_keys(Event::TakeOver, &due, "lease_until_ms", None)
});

statement!(TAKE_PAST_OWN_LIMIT as Sql, {
    let due = format!("{INDEXED_UNSENT} AND {PAST_OWN_LIMIT} AND {STALE}");
    lease_first_keys(Event::TakeOver, &due, "retry_until_ms", None)
});

/// Which of the stale keys that were not sent a worker takes.
#[derive(Debug, Clone, Copy)]
pub enum UnsentChoice<'a> {
    Oldest {
        rejected: Rejected,
        skipped_items: &'a [String],
    },
    /// Those of these references that no other worker has taken since [`Keys::oldest_unsent`].
    Listed(&'a [String]),
    /// Those of the item whose code follows `after`. The one that was tried longest ago comes first.
    OfNextItem {
        is_rejected: bool,
        after: &'a str,
    },
    /// The oldest from a point of their time span. Position 0 is its start, and the maximum its end.
    FromPosition {
        rejected: Rejected,
        position: u16,
    },
    /// The rejected ones that were tried longest ago.
    LongestRejected,
    /// Those whose 202 is at least this many milliseconds ago.
    AcceptedFor(i64),
    /// Those whose own limit has passed.
    PastOwnLimit,
}

fn json_list(texts: &[String]) -> Value {
    serde_json::Value::from(texts).to_string().into()
}

impl Keys {
    /// Like [`Keys::take_over_stale`], for the keys that are marked as not sent. It returns the
    /// oldest first.
    pub async fn take_over_unsent(
        &self,
        token: &str,
        lease_ms: i64,
        limit: u64,
        choice: UnsentChoice<'_>,
    ) -> Result<Vec<LeasedKey>, StoreError> {
        let (sql, values): (&Sql, _) = match choice {
            UnsentChoice::Oldest { rejected, skipped_items } => {
                (&TAKE_OLDEST, vec![json_list(skipped_items), (rejected as i64).into()])
            }
            UnsentChoice::Listed(references) => (&TAKE_LISTED, vec![json_list(references)]),
            UnsentChoice::OfNextItem { is_rejected, after } => {
                (&TAKE_OF_NEXT_ITEM, vec![after.into(), (!is_rejected).into()])
            }
            UnsentChoice::FromPosition { rejected, position } => {
                let values = vec![i64::from(position).into(), (rejected as i64).into()];
                (&TAKE_FROM_POSITION, values)
            }
            UnsentChoice::LongestRejected => (&TAKE_LONGEST_REJECTED, Vec::new()),
            UnsentChoice::AcceptedFor(ms) => (&TAKE_PAST_SETTING, vec![ms.into()]),
            UnsentChoice::PastOwnLimit => (&TAKE_PAST_OWN_LIMIT, Vec::new()),
        };
        let mut taken =
            self.lease_keys(sql, LeaseOrigin::TakeOver, token, lease_ms, limit, values).await?;
        taken.sort_by_key(|leased| leased.record.created_at_ms);
        Ok(taken)
    }

    /// Returns the references of the next `limit` keys that [`UnsentChoice::Oldest`] would take of
    /// those that were never rejected.
    pub async fn oldest_unsent(
        &self,
        limit: u32,
        skipped_items: &[String],
    ) -> Result<Vec<String>, StoreError> {
        let values = vec![i64::from(limit).into(), json_list(skipped_items)];
        let rows = self.db.read(&LIST_OLDEST, values).await?;
        rows.iter().map(|row| Ok(row.try_get_by_index(0)?)).collect()
    }
}
