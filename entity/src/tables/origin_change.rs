//! The table `origin_change`: when the origin in `booking_system` last changed. Only the bookings
//! since then tell the new system from the old one.

use sea_orm::QueryTrait as _;
use sea_orm::entity::prelude::*;
use sea_orm::sea_query::{InsertStatement, OnConflict, Query};

use super::booking_system;
use crate::database::{Database, StoreError};

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "origin_change")]
pub struct Model {
    /// Always 1.
    #[sea_orm(primary_key, auto_increment = false)]
    pub id: i64,
    /// The new origin. The row counts only while `booking_system` has it too, because a server of
    /// an earlier release has updated only that table.
    pub origin: String,
    /// Milliseconds since the Unix epoch.
    pub changed_at_ms: i64,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// Builds the statement that records a change to `origin` at the database's time.
pub(super) fn upsert(db: &Database, origin: &str) -> InsertStatement {
    let replace = OnConflict::column(Column::Id)
        .update_columns([Column::Origin, Column::ChangedAtMs])
        .to_owned();
    Query::insert()
        .into_table(Entity)
        .columns([Column::Id, Column::Origin, Column::ChangedAtMs])
        .values_panic([1_i64.into(), origin.into(), db.now()])
        .on_conflict(replace)
        .to_owned()
}

/// Returns when the stored origin replaced another one, if that is known.
pub async fn changed_at_ms(db: &Database) -> Result<Option<i64>, StoreError> {
    let stored = Query::select()
        .column(booking_system::Column::Origin)
        .from(booking_system::Entity)
        .to_owned();
    let query = Entity::find().filter(Column::Origin.in_subquery(stored)).into_query();
    Ok(db
        .select_as::<Model>("read origin change", &query)
        .await?
        .pop()
        .map(|row| row.changed_at_ms))
}
