//! The table `webhook_event`: what a webhook is told. A trigger writes the events, in the commit
//! that settles a key. A reservation that changes without a key of its own gets its event from
//! `insert_for_reservation`.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::{InsertStatement, Query};
use sea_orm::{FromQueryResult, QueryOrder as _, QuerySelect as _, QueryTrait as _};

use super::Webhook;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::tables::reservation::Reservation;

/// Times are milliseconds since the Unix epoch, by the database's clock. [`Event`] explains the
/// columns.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "webhook_event")]
pub struct Model {
    #[sea_orm(primary_key)]
    pub id: i64,
    pub webhook_id: i64,
    pub event_type: String,
    pub operation: String,
    pub reservation_id: String,
    pub key_id: String,
    pub client_reference: Option<String>,
    pub created_at_ms: i64,
    pub attempts: i64,
    pub next_attempt_at_ms: Option<i64>,
    pub delivered_at_ms: Option<i64>,
    pub last_answer: Option<String>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {
    #[sea_orm(belongs_to = "super::Entity", from = "Column::WebhookId", to = "super::Column::Id")]
    Webhook,
}

impl ActiveModelBehavior for ActiveModel {}

/// An event for one webhook, with its account and the database's time.
#[derive(Debug, Clone, PartialEq, Eq, FromQueryResult)]
pub struct Event {
    pub id: i64,
    pub webhook_id: i64,
    pub account: String,
    /// Such as `reservation.confirmed`.
    pub event_type: String,
    /// The operationId of the request.
    pub operation: String,
    pub reservation_id: String,
    /// The reference of the key.
    pub key_id: String,
    pub client_reference: Option<String>,
    pub created_at_ms: i64,
    pub attempts: i64,
    /// `None`: delivered, or given up.
    pub next_attempt_at_ms: Option<i64>,
    pub delivered_at_ms: Option<i64>,
    pub last_answer: Option<String>,
    pub now_ms: i64,
}

impl Event {
    /// For a person.
    pub const fn state(&self) -> &'static str {
        match (self.next_attempt_at_ms, self.delivered_at_ms) {
            (Some(_), _) => "waiting",
            (None, Some(_)) => "delivered",
            (None, None) => "given up",
        }
    }

    /// The `webhook-id`, the same for every attempt. The time is part of it, because a restored
    /// database counts on from an old number.
    pub fn message_id(&self) -> String {
        format!("msg_{}_{}", self.created_at_ms, self.id)
    }
}

/// Which events to list, newest first.
#[derive(Debug, Clone, Default)]
pub struct EventFilter {
    pub webhook_id: Option<i64>,
    pub undelivered: bool,
    /// Only events with a smaller id.
    pub before: Option<i64>,
    pub limit: u64,
}

/// The conditions of a waiting event and of one that was given up. Each has an index that begins
/// with `webhook_id`.
pub(super) const UNDELIVERED_STATES: [&str; 2] =
    ["next_attempt_at_ms IS NOT NULL", "next_attempt_at_ms IS NULL AND delivered_at_ms IS NULL"];

/// The event is neither delivered nor given up.
pub(super) fn is_pending() -> Expr {
    Column::NextAttemptAtMs.is_not_null()
}

/// The databases take a signed `LIMIT`.
fn clamp_limit(limit: u64) -> u64 {
    Ord::min(limit, i64::MAX.unsigned_abs())
}

/// Builds the statement that adds one event per webhook of the reservation's account. The trigger
/// on the keys writes no event if a reservation changes without a key of its own.
pub(crate) fn insert_for_reservation(
    db: &Database,
    reservation: &Reservation,
    event_type: &str,
    operation: &str,
) -> Result<InsertStatement, DbErr> {
    let (columns, values): (Vec<_>, Vec<_>) = [
        (Column::WebhookId, super::Column::Id.into_expr()),
        (Column::EventType, event_type.into()),
        (Column::Operation, operation.into()),
        (Column::ReservationId, reservation.id.as_str().into()),
        (Column::KeyId, reservation.id.as_str().into()),
        (Column::ClientReference, reservation.details.client_reference.clone().into()),
        (Column::CreatedAtMs, db.now()),
        (Column::NextAttemptAtMs, db.now()),
    ]
    .into_iter()
    .unzip();
    let webhooks = Query::select()
        .exprs(values)
        .from(super::Entity)
        .and_where(super::Column::Account.eq(&reservation.account))
        .take();
    let mut insert = Query::insert();
    insert
        .into_table(Entity)
        .columns(columns)
        .select_from(webhooks)
        .map_err(|error| DbErr::Custom(error.to_string()))?;
    Ok(insert)
}

/// Reads the database's clock.
pub(super) async fn clock_ms(db: &Database) -> Result<i64, StoreError> {
    let rows = db.select("read clock", Query::select().expr(db.now())).await?;
    Ok(rows.first().ok_or_else(StoreError::timed_out)?.try_get_by_index(0)?)
}

/// Returns an event that only tests the webhook. It is not stored.
pub async fn test_event(db: &Database, webhook: &Webhook) -> Result<Event, StoreError> {
    let now_ms = clock_ms(db).await?;
    let nothing = uuid::Uuid::nil().to_string();
    Ok(Event {
        id: 0,
        webhook_id: webhook.id,
        account: webhook.account.clone(),
        event_type: "webhook.test".into(),
        operation: "test".into(),
        reservation_id: nothing.clone(),
        key_id: nothing,
        client_reference: None,
        created_at_ms: now_ms,
        attempts: 1,
        next_attempt_at_ms: None,
        delivered_at_ms: None,
        last_answer: None,
        now_ms,
    })
}

/// Lists events of all accounts.
pub async fn events(db: &Database, filter: &EventFilter) -> Result<Vec<Event>, StoreError> {
    let query = Entity::find()
        .join(sea_orm::JoinType::InnerJoin, Relation::Webhook.def())
        .column(super::Column::Account)
        .expr_as(db.now(), "now_ms")
        .apply_if(filter.webhook_id, |query, id| query.filter(Column::WebhookId.eq(id)))
        .apply_if(filter.before, |query, id| query.filter(Column::Id.lt(id)))
        .apply_if(filter.undelivered.then(|| Column::DeliveredAtMs.is_null()), QueryFilter::filter)
        .order_by_desc(Column::Id)
        .limit(clamp_limit(filter.limit));
    db.select_as("list events", &query.into_query()).await
}

statement!(COUNT_UNDELIVERED as Sql, {
    let counts = UNDELIVERED_STATES.map(|state| {
        format!("(SELECT count(*) FROM webhook_event WHERE webhook_id = $1 AND {state})")
    });
    let template = format!("SELECT {} FROM webhook WHERE id = $1", counts.join(" + "));
    Sql::new("count undelivered events", &template)
});

/// Returns how many events of the webhook wait or were given up, and 0 if there is no such webhook.
pub async fn count_undelivered(db: &Database, webhook_id: i64) -> Result<i64, StoreError> {
    let rows = db.read(&COUNT_UNDELIVERED, vec![webhook_id.into()]).await?;
    Ok(rows.first().map_or(Ok(0), |row| row.try_get_by_index(0))?)
}

// It reads one event per webhook, so the backlog of a disabled one costs nothing.
statement!(OLDEST_WAITING as Sql, {
    let template = "SELECT {now} - min((SELECT event.created_at_ms FROM webhook_event AS event \
         WHERE webhook_id = webhook.id AND next_attempt_at_ms IS NOT NULL \
         ORDER BY event.created_at_ms LIMIT 1)) FROM webhook WHERE disabled_at_ms IS NULL";
    Sql::new("oldest waiting event", template).in_index_order()
});

/// Returns the age of the oldest event that waits for a webhook that is switched on.
pub async fn oldest_waiting_ms(db: &Database) -> Result<Option<i64>, StoreError> {
    let rows = db.read(&OLDEST_WAITING, Vec::new()).await?;
    Ok(rows.first().map_or(Ok(None), |row| row.try_get_by_index(0))?)
}
