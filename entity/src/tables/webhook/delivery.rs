//! Which event is sent when: a sender takes events that are due and records the answers, and an
//! operator can make events due again.
//!
//! Four partial indexes hold the waiting events. So each statement that searches them names its index
//! with an `ORDER BY`, and runs with [`Planning::IndexOrderUnprepared`]. It takes only integers, so
//! it needs one round trip.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::ExprTrait as _;
use sea_orm::{FromQueryResult as _, QueryOrder as _, QuerySelect as _, QueryTrait as _};

use super::bulk::{change_listed_sql, in_batches};
use super::event::{Column, Entity, Event, Model, clock_ms, is_pending};
use crate::database::batch::{BatchSql, ColumnType, WriteBatches as _};
use crate::database::cleanup::id_list;
use crate::database::sql::{Sql, column_list, guard, id_in_sql, now, statement};
use crate::database::{Database, Planning, StoreError};
use crate::tables::webhook::{self, Webhook};

/// What became of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryOutcome {
    Delivered,
    Again {
        in_ms: i64,
    },
    GiveUp,
    /// No call was made. The event is due again, and the attempt does not count.
    NotSent,
}

/// A webhook, and the part of its events that a sender looks at.
///
/// While a dump runs, the index of due events keeps the entries of all that were delivered since it
/// began. [`due`] passes over those once, and the statements after it begin behind them. They miss
/// an event that is committed with an earlier time, until the next [`due`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DueEvents {
    pub webhook_id: i64,
    /// The time since when its first event is due.
    pub from_ms: i64,
}

/// Which events to send again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResendSelection {
    One { id: i64 },
    Since { webhook_id: i64, ms_ago: i64 },
}

/// Returns the webhooks that may be called and have events to send. Their events are not counted:
/// `waiting` is 1.
pub async fn due(db: &Database) -> Result<Vec<(Webhook, DueEvents)>, StoreError> {
    let next_attempt = webhook::events_subquery()
        .column(Column::NextAttemptAtMs)
        .filter(is_pending())
        .order_by_asc(Column::NextAttemptAtMs)
        .limit(1);
    // The subquery may pass over many dead entries, so it stands only once.
    let query = webhook::select(db, 1_i64)
        .expr_as(next_attempt.into_query(), "from_ms")
        .expr_as(db.now(), "now_ms")
        .filter(Expr::cust(MAY_CALL.replace("{now}", now(db.backend()))))
        .into_query();
    let mut due = Vec::new();
    for row in db.select_with(Planning::IndexOrderUnprepared, "find due webhooks", &query).await? {
        let now_ms = row.try_get("", "now_ms")?;
        if let Some(from_ms) = row.try_get::<Option<i64>>("", "from_ms")?.filter(|at| *at <= now_ms)
        {
            let webhook = Webhook::from_query_result(&row, "")?;
            let events = DueEvents { webhook_id: webhook.id, from_ms };
            due.push((webhook, events));
        }
    }
    Ok(due)
}

/// Matches a webhook that is neither switched off nor paused.
const MAY_CALL: &str = "disabled_at_ms IS NULL AND coalesce(paused_until_ms, 0) <= {now}";

statement!(TAKE as Sql, {
    let is_due = "next_attempt_at_ms <= {now}";
    let [leads_reservation, leads_order] = ["reservation_id", "client_reference"].map(|group| {
        let first = first_of_group_sql("id", "webhook_id = $1", group, &format!("due.{group}"));
        format!("coalesce({first}, due.id) = due.id")
    });
    let next = format!(
        "SELECT id FROM webhook_event AS due WHERE webhook_id = $1 AND {is_due} \
         AND next_attempt_at_ms >= $4 \
         AND (SELECT 1 FROM webhook WHERE webhook.id = $1 AND {MAY_CALL}) IS NOT NULL \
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
    Sql::per_backend("take events", &postgres, &sqlite).in_index_order_unprepared()
});

/// Takes at most `limit` events of a webhook that are due. An event waits until all earlier ones of
/// its reservation and of its order are delivered or given up. If nobody records an answer within
/// `hold_ms`, the events come up again. Their `account` is empty.
///
/// # Errors
/// [`StoreError`]: they may have been taken.
pub async fn take(
    db: &Database,
    DueEvents { webhook_id, from_ms }: DueEvents,
    limit: usize,
    hold_ms: i64,
) -> Result<Vec<Event>, StoreError> {
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let values = vec![webhook_id.into(), hold_ms.into(), limit.into(), from_ms.into()];
    let rows = db.write(&TAKE, values).await?;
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
/// `event` names the row that has them, and the subquery passes over `skipped` of them.
fn pending_event_sql(column: &str, condition: &str, event: &str, skipped: u32) -> String {
    let first = ["client_reference", "reservation_id"].map(|group| {
        let events = group_sql(column, condition, group, &format!("{event}.{group}"));
        format!("({events} LIMIT 1 OFFSET {skipped})")
    });
    format!("coalesce({})", first.join(", "))
}

statement!(POSTPONE as Sql, {
    let [first_ms, second_ms] = [0, 1].map(|skipped| {
        pending_event_sql("next_attempt_at_ms", "webhook_id = $1 AND id < due.id", "due", skipped)
    });
    let postponed = id_in_sql("SELECT event_id FROM behind WHERE until_ms IS NOT NULL");
    let [postgres, sqlite] = postponed.map(|is_postponed| {
        format!(
            "WITH oldest AS MATERIALIZED (SELECT id, reservation_id, client_reference, attempts, \
             {first_ms} AS first_ms FROM webhook_event AS due WHERE webhook_id = $1 \
             AND next_attempt_at_ms BETWEEN $4 AND {{now}} ORDER BY next_attempt_at_ms LIMIT $3 \
             {{skip_locked}}), behind AS MATERIALIZED (SELECT id AS event_id, \
             CASE WHEN first_ms > {{now}} + $2 THEN first_ms \
             WHEN attempts = 0 AND {second_ms} IS NOT NULL THEN {{now}} + $2 END AS until_ms \
             FROM oldest AS due WHERE first_ms IS NOT NULL) UPDATE webhook_event SET next_attempt_at_ms = until_ms \
             FROM behind WHERE id = event_id AND {is_postponed}"
        )
    });
    Sql::per_backend("postpone events", &postgres, &sqlite).in_index_order_unprepared()
});

/// Postpones events that wait for an earlier one until its next attempt, at least by `hold_ms`, and
/// returns their number. Otherwise each [`take`] would read them all again. It looks at the `limit`
/// events that are due longest.
///
/// An earlier event that is due within `hold_ms` may be in progress, and be delivered at any
/// moment. The one directly behind it stays due, because [`answered`] may just have passed it.
/// So does one that was tried before, which [`answered`] would not make due.
pub async fn postpone_blocked_events(
    db: &Database,
    DueEvents { webhook_id, from_ms }: DueEvents,
    limit: u32,
    hold_ms: i64,
) -> Result<u64, StoreError> {
    let values = vec![webhook_id.into(), hold_ms.into(), i64::from(limit).into(), from_ms.into()];
    db.execute(&POSTPONE, values).await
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
        let (pause_ms, answer) = match next {
            DeliveryOutcome::Again { in_ms } => (Some(*in_ms), Some(answer.clone())),
            DeliveryOutcome::NotSent => (Some(0), None),
            DeliveryOutcome::Delivered | DeliveryOutcome::GiveUp => (None, Some(answer.clone())),
        };
        let is_delivered = i64::from(*next == DeliveryOutcome::Delivered);
        [
            event.id.into(),
            event.attempts.into(),
            event.next_attempt_at_ms.into(),
            answer.into(),
            pause_ms.into(),
            is_delivered.into(),
        ]
    };
    // Sorted, as `change_listed_sql` locks them.
    let mut answers: Vec<_> = answers.iter().collect();
    answers.sort_by_key(|(event, ..)| event.id);
    let done = answers
        .iter()
        .filter(|(.., next)| matches!(next, DeliveryOutcome::Delivered | DeliveryOutcome::GiveUp));
    let done: Vec<[Value; 1]> = done.map(|(event, ..)| [event.id.into()]).collect();
    let told: Vec<[Value; 1]> = answers
        .iter()
        .filter(|(event, _, next)| {
            *next == DeliveryOutcome::Delivered && event.event_type == "reservation.not_booked"
        })
        .map(|(event, ..)| [event.key_id.clone().into()])
        .collect();
    // This comes first, because a crash after it only repeats the event.
    let end = (!told.is_empty()).then(|| END_BROKEN_PROMISES.batch(db.backend(), told));
    let record = ANSWERED.batch(db.backend(), answers.into_iter().map(values).collect());
    let resume = (!done.is_empty()).then(|| RESUME.batch(db.backend(), done));
    db.write_batches(end.into_iter().chain([record]).chain(resume).collect()).await.map(drop)
}

// The shop has been told that its request was given up, so no person has to tell it.
statement!(END_BROKEN_PROMISES as BatchSql<1>, {
    let delete =
        " DELETE FROM broken_promise WHERE reference IN (SELECT told_reference FROM batch)";
    BatchSql::new("end broken promises", [("told_reference", ColumnType::Text)], delete, delete)
});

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
         SET last_answer = coalesce(answer, last_answer), \
         attempts = attempts - CASE WHEN answer IS NULL THEN 1 ELSE 0 END, \
         next_attempt_at_ms = {now} + pause_ms, delivered_at_ms = CASE \
         WHEN is_delivered = 1 THEN {now} ELSE delivered_at_ms END FROM batch \
         WHERE id = event_id AND attempts = attempt AND (next_attempt_at_ms = held_until_ms \
         OR (next_attempt_at_ms IS NULL AND is_delivered = 1))";
    BatchSql::new("note answers", columns, update, update)
});

// Makes the event behind a finished one due now, if it was postponed.
statement!(RESUME as BatchSql<1>, {
    let columns = [("done_id", ColumnType::Number)];
    let later = "webhook_id = done.webhook_id AND id > done.id";
    let next = pending_event_sql("id", later, "done", 0);
    let next = format!("(SELECT {next} FROM webhook_event AS done WHERE done.id = done_id)");
    let [postgres, sqlite] = id_in_sql(&format!("SELECT {next} FROM batch")).map(|is_next| {
        format!(
            " UPDATE webhook_event SET next_attempt_at_ms = {{now}} WHERE {is_next} \
             AND attempts = 0 AND coalesce(next_attempt_at_ms, 0) > {{now}}"
        )
    });
    BatchSql::new("resume events", columns, &postgres, &sqlite).in_index_order_unprepared()
});

statement!(FIND_EARLIER as Sql, {
    let [of_reservation, of_order] = [("reservation_id", "$3"), ("client_reference", "$4")]
        .map(|(group, value)| group_sql("id", "webhook_id = $1 AND id < $2", group, value));
    let template = format!(
        "SELECT id FROM ({of_reservation}) AS of_reservation \
         UNION ALL SELECT id FROM ({of_order}) AS of_order"
    );
    Sql::new("find earlier events", &template).in_index_order()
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
            for earlier in db.read(&FIND_EARLIER, values).await? {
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
