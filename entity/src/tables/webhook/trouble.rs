//! What keeps events from their receivers, for the console.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::ExprTrait as _;
use sea_orm::{FromQueryResult, QuerySelect as _, QueryTrait as _};

use super::event::{self, UNDELIVERED_STATES};
use super::{Column, Entity};
use crate::database::{Database, Planning, StoreError};

/// A younger event may only wait for its first retry.
const LATE_AFTER_MS: i64 = 60_000;
/// The console asks every few seconds, so a large backlog must not be read to its end.
const MOST_COUNTED: usize = 1000;

/// A webhook that gets no calls now.
#[derive(Debug, Clone, PartialEq, Eq, FromQueryResult)]
pub struct Halted {
    pub id: i64,
    pub disabled_at_ms: Option<i64>,
    /// It is in the future, unless the webhook is disabled.
    pub paused_until_ms: Option<i64>,
}

/// Lists the webhooks that are disabled or paused.
pub async fn halted(db: &Database) -> Result<Vec<Halted>, StoreError> {
    let is_paused = Expr::col(Column::PausedUntilMs).gt(db.now());
    let query = Entity::find()
        .select_only()
        .columns([Column::Id, Column::DisabledAtMs, Column::PausedUntilMs])
        .filter(Expr::col(Column::DisabledAtMs).is_not_null().or(is_paused));
    db.select_as("list halted webhooks", &query.into_query()).await
}

/// Counts up to 1,000 events that are older than a minute, and still wait or were given up.
pub async fn count_late_events(db: &Database) -> Result<usize, StoreError> {
    let mut count = 0;
    for state in UNDELIVERED_STATES {
        let webhooks = Entity::find().select_only().column(Column::Id).into_query();
        let is_old = Expr::col(event::Column::CreatedAtMs).lte(db.ago(LATE_AFTER_MS));
        let query = event::Entity::find()
            .select_only()
            .column(event::Column::WebhookId)
            .filter(event::Column::WebhookId.in_subquery(webhooks))
            .filter(Expr::cust(state))
            .filter(is_old)
            .limit((MOST_COUNTED - count) as u64);
        count += db
            .select_with(Planning::IndexOrder, "count late events", &query.into_query())
            .await?
            .len();
    }
    Ok(count)
}
