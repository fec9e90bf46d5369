//! Deletes the events that nobody needs any more. An undelivered event stays for as long as its
//! webhook exists, so each search reads an index that passes over none of those.

use super::event::UNDELIVERED_STATES;
use crate::database::cleanup::delete_by_ids_sql;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};

/// How long after its creation a delivered event is kept, so that an operator can resend it.
const RETENTION_MS: i64 = 7 * 86_400_000;

fn is_expired_sql() -> String {
    format!("delivered_at_ms IS NOT NULL AND created_at_ms < {{now}} - {RETENTION_MS}")
}

statement!(FIND_EXPIRED as Sql, {
    let template = format!(
        "SELECT id FROM webhook_event WHERE {} ORDER BY created_at_ms LIMIT $1",
        is_expired_sql()
    );
    Sql::new("find old events", &template).in_index_order_unprepared()
});

/// Builds the search for the events in this state that an interrupted [`super::delete`] has left.
/// It jumps through the index from one webhook to the next.
///
/// With `=` instead of the range, PostgreSQL would drop `webhook_id` from the order, and could read
/// all events in this state.
fn find_orphans_sql(state: &str) -> Sql {
    let events = format!("FROM webhook_event WHERE {state}");
    let template = format!(
        "WITH RECURSIVE owner (id) AS (SELECT (SELECT webhook_id {events} ORDER BY webhook_id \
         LIMIT 1) UNION ALL SELECT (SELECT webhook_id {events} AND webhook_id > owner.id \
         ORDER BY webhook_id LIMIT 1) FROM owner WHERE owner.id IS NOT NULL), \
         deleted AS MATERIALIZED (SELECT min(id) AS id FROM owner \
         WHERE id NOT IN (SELECT id FROM webhook)) SELECT id {events} \
         AND webhook_id BETWEEN (SELECT id FROM deleted) AND (SELECT id FROM deleted) \
         ORDER BY webhook_id LIMIT $1"
    );
    Sql::new("find events of deleted webhooks", &template).in_index_order_unprepared()
}

statement!(FIND_WAITING_ORPHANS as Sql, find_orphans_sql(UNDELIVERED_STATES[0]));
statement!(FIND_GIVEN_UP_ORPHANS as Sql, find_orphans_sql(UNDELIVERED_STATES[1]));

// It tests its rows again, because an operator may have resent an event since the search.
statement!(DELETE as Sql, {
    let condition = format!("({}) OR webhook_id NOT IN (SELECT id FROM webhook)", is_expired_sql());
    delete_by_ids_sql("delete old events", "webhook_event", &condition)
});

/// Deletes at most `limit` events, and returns their number: delivered ones after their retention,
/// and undelivered ones whose webhook is deleted.
///
/// # Errors
/// [`StoreError`]: the next call finds the remaining events.
pub async fn delete_obsolete_events(db: &Database, limit: u64) -> Result<u64, StoreError> {
    let mut ids: Vec<i64> = Vec::new();
    for find in [&FIND_EXPIRED, &FIND_WAITING_ORPHANS, &FIND_GIVEN_UP_ORPHANS] {
        let room = i64::try_from(limit - ids.len() as u64).unwrap_or(i64::MAX);
        if room == 0 {
            break;
        }
        for row in db.read(find, vec![room.into()]).await? {
            ids.push(row.try_get_by_index(0)?);
        }
    }
    db.delete_by_ids(&DELETE, &ids).await
}
