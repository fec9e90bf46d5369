//! Which event is sent when: a sender takes events that are due and records the answers, and an
//! operator can make events due again.
//!
//! Five partial indexes hold the waiting events. So each statement that searches them names its index
//! with an `ORDER BY`, and runs [`Database::in_index_order_unprepared`]. It takes only integers, so
//! it needs one round trip.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::ExprTrait as _;
use sea_orm::{FromQueryResult as _, QueryOrder as _, QuerySelect as _, QueryTrait as _};

use super::bulk::{change_listed_sql, in_batches};
use super::event::{Column, Entity, Event, Model, clock_ms, is_pending};
use crate::database::batch::{BatchSql, ColumnType, WriteBatches as _};
use crate::database::cleanup::id_list;
use crate::database::sql::{Sql, column_list, guard, id_in_sql, statement};
use crate::database::{Database, StoreError};
use crate::tables::webhook::{self, Webhook};

/// What became of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryOutcome {
    Delivered,
    Again { in_ms: i64 },
    GiveUp,
}

/// Which events to send again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResendSelection {
    One { id: i64 },
    Since { webhook_id: i64, ms_ago: i64 },
}

/// Returns the webhooks that may be called and have events to send. Their events are not counted:
/// `waiting` is 1.
pub async fn due(db: &Database) -> Result<Vec<Webhook>, StoreError> {
    let paused_until = webhook::Column::PausedUntilMs;
    let next_attempt = webhook::events_subquery()
        .column(Column::NextAttemptAtMs)
        .filter(is_pending())
        .order_by_asc(Column::NextAttemptAtMs)
        .limit(1);
    let query = webhook::select(db, 1_i64)
        .filter(webhook::Column::DisabledAtMs.is_null())
        .filter(paused_until.is_null().or(Expr::col(paused_until).lte(db.now())))
        .filter(Expr::from(next_attempt.into_query()).lte(db.now()));
    db.in_index_order_unprepared().select_as("find due webhooks", &query.into_query()).await
}

statement!(TAKE as Sql, {
    let is_due = "next_attempt_at_ms <= {now}";
    let [leads_reservation, leads_order] = ["reservation_id", "client_reference"].map(|group| {
        let first = first_of_group_sql("id", "webhook_id = $1", group, &format!("due.{group}"));
        format!("coalesce({first}, due.id) = due.id")
    });
    let next = format!(
        "SELECT id FROM webhook_event AS due WHERE webhook_id = $1 AND {is_due} \
         AND {leads_reservation} AND {leads_order} ORDER BY next_attempt_at_ms \
         LIMIT $3 {{skip_locked}}"
    );
    let [postgres, sqlite] = id_in_sql(&next).map(|is_next| {
        format!(
            "UPDATE webhook_event SET attempts = attempts + 1, next_attempt_at_ms = {{now}} + $2 \
             WHERE {is_next} AND {} RETURNING {}, '' AS account, {{now}} AS now_ms",
            guard(is_due),
            column_list::<Column>()
        )
    });
    Sql::per_backend("take events", &postgres, &sqlite)
});

/// Takes at most `limit` events of a webhook that are due. An event waits until all earlier ones of
/// its reservation and of its order are delivered or given up. If nobody records an answer within
/// `hold_ms`, the events come up again. Their `account` is empty.
///
/// # Errors
/// [`StoreError`]: they may have been taken.
pub async fn take(
    db: &Database,
    webhook_id: i64,
    limit: usize,
    hold_ms: i64,
) -> Result<Vec<Event>, StoreError> {
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let values = vec![webhook_id.into(), hold_ms.into(), limit.into()];
    let rows = db.in_index_order_unprepared().write(&TAKE, values).await?;
    rows.iter().map(|row| Ok(Event::from_query_result(row, "")?)).collect()
}

/// Returns a query for a `column` of the waiting events that meet `condition` and have `value` in
/// the column `group`, oldest first.
///
/// With `=` instead of the range, PostgreSQL would drop `group` from the order, and could read all
/// waiting events by their ids.
fn group_sql(column: &str, condition: &str, group: &str, value: &str) -> String {
    format!(
        "SELECT {column} FROM webhook_event WHERE {condition} AND next_attempt_at_ms IS NOT NULL \
         AND {group} IS NOT NULL AND {group}{{by_bytes}} BETWEEN {value} AND {value} \
         ORDER BY {group}{{by_bytes}}, id"
    )
}

/// Returns a subquery for the first row of [`group_sql`].
fn first_of_group_sql(column: &str, condition: &str, group: &str, value: &str) -> String {
    format!("({} LIMIT 1)", group_sql(column, condition, group, value))
}

/// Like [`first_of_group_sql`], for the events of an order, or else for those of a reservation.
fn first_pending_event_sql(
    column: &str,
    condition: &str,
    order: &str,
    reservation: &str,
) -> String {
    let first = [("client_reference", order), ("reservation_id", reservation)]
        .map(|(group, value)| first_of_group_sql(column, condition, group, value));
    format!("coalesce({})", first.join(", "))
}

statement!(POSTPONE as Sql, {
    let earlier = "webhook_id = $1 AND id < due.id";
    let until_ms = first_pending_event_sql(
        "next_attempt_at_ms",
        earlier,
        "due.client_reference",
        "due.reservation_id",
    );
    let postponed = id_in_sql("SELECT event_id FROM behind WHERE until_ms > {now} + $2");
    let [postgres, sqlite] = postponed.map(|is_postponed| {
        format!(
            "WITH due AS MATERIALIZED (SELECT id, reservation_id, client_reference \
             FROM webhook_event WHERE webhook_id = $1 AND next_attempt_at_ms <= {{now}} \
             ORDER BY next_attempt_at_ms LIMIT $3 {{skip_locked}}), behind AS MATERIALIZED \
             (SELECT id AS event_id, {until_ms} AS until_ms FROM due) UPDATE webhook_event \
             SET next_attempt_at_ms = until_ms FROM behind WHERE id = event_id AND {is_postponed}"
        )
    });
    Sql::per_backend("postpone events", &postgres, &sqlite)
});

/// Postpones events that wait for an earlier one until its next attempt, and returns their number.
/// Otherwise each [`take`] would read them all again. It looks at the `limit` events that are due
/// longest.
///
/// An earlier event that is due within `hold_ms` may be in progress, and be delivered at any
/// moment. The events behind it stay due.
pub async fn postpone_blocked_events(
    db: &Database,
    webhook_id: i64,
    limit: u32,
    hold_ms: i64,
) -> Result<u64, StoreError> {
    let values = vec![webhook_id.into(), hold_ms.into(), i64::from(limit).into()];
    db.in_index_order_unprepared().execute(&POSTPONE, values).await
}

/// Records the answers to attempts in one commit, and then lets the events behind them go. A crash
/// in between only delays those. An event that was taken, sent again or given
/// up meanwhile stays as it is, but one that was given up may still turn out to be delivered.
///
/// # Errors
/// [`StoreError`]: the events come up again.
pub async fn answered(
    db: &Database,
    answers: &[(Event, String, DeliveryOutcome)],
) -> Result<(), StoreError> {
    let values = |(event, answer, next): &(Event, String, DeliveryOutcome)| -> [Value; 6] {
        let pause_ms =
            if let DeliveryOutcome::Again { in_ms } = next { Some(*in_ms) } else { None };
        let is_delivered = i64::from(*next == DeliveryOutcome::Delivered);
        [
            event.id.into(),
            event.attempts.into(),
            event.next_attempt_at_ms.into(),
            answer.clone().into(),
            pause_ms.into(),
            is_delivered.into(),
        ]
    };
    // Sorted, as `change_listed_sql` locks them.
    let mut answers: Vec<_> = answers.iter().collect();
    answers.sort_by_key(|(event, ..)| event.id);
    let done = answers.iter().filter(|(.., next)| !matches!(next, DeliveryOutcome::Again { .. }));
    let done: Vec<[Value; 1]> = done.map(|(event, ..)| [event.id.into()]).collect();
    let record = ANSWERED.batch(db.backend(), answers.into_iter().map(values).collect());
    let resume = (!done.is_empty()).then(|| RESUME.batch(db.backend(), done));
    if !db.is_postgres() {
        return db.write_batches([record].into_iter().chain(resume).collect()).await.map(drop);
    }
    // The answers find their events by the primary key, so they need no order.
    db.write_batches(vec![record]).await?;
    db.in_index_order_unprepared().write_batches(Vec::from_iter(resume)).await.map(drop)
}

// An answer must belong to the event's current attempt. The attempt number cannot show that alone,
// because `send_again` resets it. So the statement also compares the time until which `take` held
// the event.
statement!(ANSWERED as BatchSql<6>, {
    let columns = [
        ("event_id", ColumnType::Number),
        ("attempt", ColumnType::Number),
        ("held_until_ms", ColumnType::Number),
        ("answer", ColumnType::Text),
        ("pause_ms", ColumnType::Number),
        ("is_delivered", ColumnType::Number),
    ];
    let update = " UPDATE webhook_event \
         SET last_answer = answer, next_attempt_at_ms = {now} + pause_ms, delivered_at_ms = CASE \
         WHEN is_delivered = 1 THEN {now} ELSE delivered_at_ms END FROM batch \
         WHERE id = event_id AND attempts = attempt AND (next_attempt_at_ms = held_until_ms \
         OR (next_attempt_at_ms IS NULL AND is_delivered = 1))";
    BatchSql::new("note answers", columns, update, update)
});

// Makes the event behind a finished one due now. It was postponed until the next attempt of that
// event, which an operator may have sent earlier.
statement!(RESUME as BatchSql<1>, {
    let columns = [("done_id", ColumnType::Number)];
    let later = "webhook_id = done.webhook_id AND id > done.id";
    let next = first_pending_event_sql("id", later, "done.client_reference", "done.reservation_id");
    let next = format!("(SELECT {next} FROM webhook_event AS done WHERE done.id = done_id)");
    let [postgres, sqlite] = id_in_sql(&format!("SELECT {next} FROM batch")).map(|is_next| {
        format!(
            " UPDATE webhook_event SET next_attempt_at_ms = {{now}} WHERE {is_next} \
             AND attempts = 0 AND coalesce(next_attempt_at_ms, 0) > {{now}}"
        )
    });
    BatchSql::new("resume events", columns, &postgres, &sqlite)
});

statement!(FIND_EARLIER as Sql, {
    let [of_reservation, of_order] = [("reservation_id", "$3"), ("client_reference", "$4")]
        .map(|(group, value)| group_sql("id", "webhook_id = $1 AND id < $2", group, value));
    let template = format!(
        "SELECT id FROM ({of_reservation}) AS of_reservation \
         UNION ALL SELECT id FROM ({of_order}) AS of_order"
    );
    Sql::new("find earlier events", &template)
});

statement!(MAKE_DUE as Sql, {
    let update = "UPDATE webhook_event SET attempts = 0, next_attempt_at_ms = {now}, \
         delivered_at_ms = NULL";
    change_listed_sql("send events again", update)
});

/// Makes events due now, also delivered ones, and returns their number. A webhook that is switched
/// off gets none.
///
/// Nothing may hold them back: the pause of the webhook ends, and earlier events that wait become
/// due as well.
///
/// # Errors
/// [`StoreError`]: the oldest of the events may be due. Repeating the call is safe.
pub async fn send_again(db: &Database, which: ResendSelection) -> Result<u64, StoreError> {
    match which {
        ResendSelection::Since { webhook_id, ms_ago } => {
            if !is_enabled(db, webhook_id).await? {
                return Ok(0);
            }
            // The time is read once, because the batches may take minutes.
            let since_ms = clock_ms(db).await?.saturating_sub(ms_ago);
            let events = Column::CreatedAtMs.gte(since_ms).or(is_pending());
            let events = events.and(Column::WebhookId.eq(webhook_id));
            in_batches(db, events, |ids| make_due(db, webhook_id, ids)).await
        }
        ResendSelection::One { id } => {
            let find = Entity::find_by_id(id).into_query();
            let Some(event) = db.select_as::<Model>("find event", &find).await?.pop() else {
                return Ok(0);
            };
            let Model { webhook_id, reservation_id, client_reference, .. } = event;
            if !is_enabled(db, webhook_id).await? {
                return Ok(0);
            }
            let values =
                vec![webhook_id.into(), id.into(), reservation_id.into(), client_reference.into()];
            let mut ids = vec![id];
            for earlier in db.in_index_order().read(&FIND_EARLIER, values).await? {
                ids.push(earlier.try_get_by_index(0)?);
            }
            make_due(db, webhook_id, ids).await
        }
    }
}

async fn is_enabled(db: &Database, webhook_id: i64) -> Result<bool, StoreError> {
    let find = webhook::enabled_ids_query().and_where(webhook::Column::Id.eq(webhook_id)).take();
    Ok(!db.select("find enabled webhook", &find).await?.is_empty())
}

async fn make_due(db: &Database, webhook_id: i64, ids: Vec<i64>) -> Result<u64, StoreError> {
    let end_pause =
        webhook::update(webhook_id).col_expr(webhook::Column::PausedUntilMs, Expr::null());
    let tx = db.begin().await?;
    let count = tx.execute(&MAKE_DUE, vec![id_list(&ids)]).await?;
    tx.execute_built("end pause", &end_pause.into_query()).await?;
    tx.commit().await?;
    Ok(count)
}
