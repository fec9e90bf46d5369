//! The table `webhook`: who is told about the keys of an account. [`event`] has what it is told,
//! and `delivery` says which event is sent when.

mod bulk;
mod cleanup;
mod delivery;
pub mod event;
pub mod trouble;

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::{ExprTrait as _, Query, SelectStatement};
use sea_orm::{
    FromQueryResult, Iterable as _, QueryOrder as _, QuerySelect as _, QueryTrait as _, Select,
    UpdateMany,
};

pub use cleanup::delete_obsolete_events;
pub use delivery::postpone_blocked_events;
pub use delivery::{DeliveryOutcome, DueEvents, ResendSelection, answered, due, send_again, take};
pub use event::{Event, EventFilter, count_undelivered, events, oldest_waiting_ms, test_event};

use crate::database::cleanup::id_list;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};

/// How long the secret before the last rotation still signs, too.
const OLD_SECRET_MS: i64 = 86_400_000;

/// Times are milliseconds since the Unix epoch, by the database's clock.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "webhook")]
pub struct Model {
    #[sea_orm(primary_key)]
    pub id: i64,
    pub account: String,
    pub url: String,
    pub secret: String,
    pub old_secret: Option<String>,
    pub old_secret_until_ms: Option<i64>,
    pub allows_private: i64,
    pub created_at_ms: i64,
    pub disabled_at_ms: Option<i64>,
    /// Its receiver asked to be left alone until then.
    pub paused_until_ms: Option<i64>,
    /// It equals `disabled_at_ms` if a server at another booking system has disabled the webhook.
    pub disabled_by_move_at_ms: Option<i64>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// A webhook as it is now. Times are milliseconds since the Unix epoch, by the database's clock.
#[derive(Debug, Clone, PartialEq, Eq, FromQueryResult)]
pub struct Webhook {
    pub id: i64,
    pub account: String,
    pub url: String,
    /// `whsec_` and base64.
    pub secret: String,
    /// The secret before the last rotation, as long as it is valid.
    pub old_secret: Option<String>,
    /// 1 if the name in `url` may lead to a private address.
    pub allows_private: i64,
    pub created_at_ms: i64,
    /// Its receiver answered 410, or a server has moved. Its events wait until it is switched on again.
    pub disabled_at_ms: Option<i64>,
    /// Events that wait.
    pub waiting: i64,
}

/// Selects the columns of [`Webhook`].
fn select(db: &Database, waiting: impl Into<Expr>) -> Select<Entity> {
    let old_secret =
        Expr::case(Expr::col(Column::OldSecretUntilMs).gt(db.now()), Expr::col(Column::OldSecret));
    Entity::find()
        .select_only()
        .columns([
            Column::Id,
            Column::Account,
            Column::Url,
            Column::Secret,
            Column::AllowsPrivate,
            Column::CreatedAtMs,
            Column::DisabledAtMs,
        ])
        .expr_as(old_secret, "old_secret")
        .expr_as(waiting, "waiting")
}

/// Selects the ids of the webhooks that are switched on.
fn enabled_ids_query() -> SelectStatement {
    Entity::find()
        .select_only()
        .column(Column::Id)
        .filter(Column::DisabledAtMs.is_null())
        .into_query()
}

/// Whether the webhook job has anybody to call.
pub async fn is_any_enabled(db: &Database) -> Result<bool, StoreError> {
    Ok(!db.select("find enabled webhook", enabled_ids_query().limit(1)).await?.is_empty())
}

/// The events of the webhook that the query around this one reads.
fn events_subquery() -> Select<event::Entity> {
    event::Entity::find()
        .select_only()
        .filter(event::Column::WebhookId.into_expr().equals((Entity, Column::Id)))
}

fn update(id: i64) -> UpdateMany<Entity> {
    Entity::update_many().filter(Column::Id.eq(id))
}

/// Makes a webhook and returns its id. It gets an event for every key that is settled after this
/// commit.
///
/// # Errors
/// [`StoreError`]: it may have been made.
pub async fn create(
    db: &Database,
    account: &str,
    url: &str,
    secret: &str,
    allows_private: bool,
) -> Result<i64, StoreError> {
    let mut insert = Query::insert();
    insert.into_table(Entity).columns([
        Column::Account,
        Column::Url,
        Column::Secret,
        Column::AllowsPrivate,
        Column::CreatedAtMs,
    ]);
    insert
        .values_panic([
            account.into(),
            url.into(),
            secret.into(),
            i64::from(allows_private).into(),
            db.now(),
        ])
        .returning(Query::returning().columns(Column::iter()));
    Ok(db
        .execute_returning::<Model>("create webhook", &insert)
        .await?
        .first()
        .ok_or_else(StoreError::timed_out)?
        .id)
}

/// Returns all webhooks, oldest first.
pub async fn all(db: &Database) -> Result<Vec<Webhook>, StoreError> {
    let waiting =
        events_subquery().filter(event::is_pending()).expr(event::Column::Id.count()).into_query();
    db.select_as("list webhooks", &select(db, waiting).order_by_asc(Column::Id).into_query()).await
}

/// Returns a webhook with its current secrets. Its events are not counted: `waiting` is 0.
pub async fn find(db: &Database, id: i64) -> Result<Option<Webhook>, StoreError> {
    let query = select(db, 0_i64).filter(Column::Id.eq(id)).into_query();
    Ok(db.select_as("find webhook", &query).await?.pop())
}

/// Returns the number of webhooks that are switched off.
pub async fn count_disabled(db: &Database) -> Result<usize, StoreError> {
    let off =
        Entity::find().select_only().column(Column::Id).filter(Column::DisabledAtMs.is_not_null());
    Ok(db.select("find disabled webhooks", &off.into_query()).await?.len())
}

/// Gives the webhook a new secret. The old one signs as well for another day. Returns false if
/// there is no such webhook.
pub async fn rotate(db: &Database, id: i64, secret: &str) -> Result<bool, StoreError> {
    let rotate = update(id)
        .col_expr(Column::OldSecret, Expr::col(Column::Secret))
        .col_expr(Column::OldSecretUntilMs, db.now().add(OLD_SECRET_MS))
        .col_expr(Column::Secret, secret.into());
    Ok(db.execute_uncounted("rotate secret", &rotate.into_query()).await? > 0)
}

/// Switches the webhook on again, and ends its pause. Returns false if there is no such webhook.
pub async fn enable(db: &Database, id: i64) -> Result<bool, StoreError> {
    let enable = update(id)
        .col_expr(Column::DisabledAtMs, Expr::null())
        .col_expr(Column::PausedUntilMs, Expr::null());
    Ok(db.execute_uncounted("enable webhook", &enable.into_query()).await? > 0)
}

/// Switches the webhook off. Its events wait, because a receiver may answer 410 by mistake.
pub async fn disable(db: &Database, id: i64) -> Result<(), StoreError> {
    let disable =
        update(id).col_expr(Column::DisabledAtMs, db.now()).filter(Column::DisabledAtMs.is_null());
    db.execute_uncounted("disable webhook", &disable.into_query()).await.map(drop)
}

/// Switches all webhooks off, because this database may be a copy of the one that their receivers
/// belong to. Returns how many were on.
pub async fn disable_for_move(db: &Database) -> Result<u64, StoreError> {
    let disable = Entity::update_many()
        .col_expr(Column::DisabledAtMs, db.now())
        .col_expr(Column::DisabledByMoveAtMs, db.now())
        .filter(Column::DisabledAtMs.is_null());
    db.execute_uncounted("disable webhooks", &disable.into_query()).await
}

/// Lists the webhooks that [`disable_for_move`] has switched off, and nobody has enabled since.
pub async fn disabled_for_move(db: &Database) -> Result<Vec<Model>, StoreError> {
    let is_by_move = Expr::col(Column::DisabledAtMs).equals(Column::DisabledByMoveAtMs);
    let query = Entity::find().filter(is_by_move).order_by_asc(Column::Id);
    db.select_as("list moved webhooks", &query.into_query()).await
}

/// Sends nothing to the webhook for a while. A longer pause stays, because concurrent calls may ask
/// for different ones.
pub async fn pause(db: &Database, id: i64, ms: i64) -> Result<(), StoreError> {
    let until = || db.now().add(ms);
    let is_longer =
        Column::PausedUntilMs.is_null().or(Expr::col(Column::PausedUntilMs).lt(until()));
    let pause = update(id).col_expr(Column::PausedUntilMs, until()).filter(is_longer);
    db.execute_uncounted("pause webhook", &pause.into_query()).await.map(drop)
}

statement!(
    DELETE_EVENTS as Sql,
    bulk::change_listed_sql("delete events", "DELETE FROM webhook_event")
);

/// Deletes the webhook and its events, also the undelivered ones. Returns false if there is no such
/// webhook.
///
/// The webhook has a commit of its own: on PostgreSQL no key can be settled during it, and there
/// may be many events. After a crash, the cleanup deletes the remaining ones.
pub async fn delete(db: &Database, id: i64) -> Result<bool, StoreError> {
    let deleted = db
        .execute_uncounted(
            "delete webhook",
            &Entity::delete_many().filter(Column::Id.eq(id)).into_query(),
        )
        .await?
        > 0;
    let delete = |ids: Vec<i64>| db.execute(&DELETE_EVENTS, vec![id_list(&ids)]);
    bulk::in_batches(db, event::Column::WebhookId.eq(id), delete).await?;
    Ok(deleted)
}
