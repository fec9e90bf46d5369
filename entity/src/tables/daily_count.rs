//! The table `daily_count`: how often things happened on each day (UTC). Keys are deleted after
//! their retention; these numbers stay.
//!
//! Every process adds up its own numbers and writes them now and then, so a crash loses the last
//! ones.

use std::collections::BTreeMap;

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::{ExprTrait as _, OnConflict, Query};
use sea_orm::{QueryOrder as _, QueryTrait as _};

use crate::database::{Database, StoreError};

pub const DAY_MS: i64 = 24 * 3600 * 1000;

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "daily_count")]
pub struct Model {
    /// Days since 1970-01-01 by the database's clock.
    #[sea_orm(primary_key, auto_increment = false)]
    pub day: i64,
    #[sea_orm(primary_key, auto_increment = false)]
    pub name: String,
    pub count: i64,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// Adds these numbers to those of today. No request waits for it.
///
/// # Errors
/// [`StoreError`]: they may or may not be added.
pub async fn add(db: &Database, counts: &BTreeMap<String, i64>) -> Result<(), StoreError> {
    if counts.is_empty() {
        return Ok(());
    }
    let mut insert = Query::insert();
    insert.into_table(Entity).columns([Column::Day, Column::Name, Column::Count]);
    // In the order of their names, so two processes never wait for each other's rows.
    for (name, count) in counts {
        insert.values_panic([db.now().div(DAY_MS), name.as_str().into(), (*count).into()]);
    }
    let sum = Expr::col((Entity, Column::Count)).add(Expr::col(("excluded", Column::Count)));
    insert.on_conflict(
        OnConflict::columns([Column::Day, Column::Name]).value(Column::Count, sum).to_owned(),
    );
    db.execute_uncounted("add counts", &insert).await.map(|_| ())
}

/// Returns the numbers of all days since the one `ms` milliseconds ago, oldest first.
pub async fn since(db: &Database, ms: i64) -> Result<Vec<Model>, StoreError> {
    let query = Entity::find().filter(Expr::col(Column::Day).gte(db.ago(ms).div(DAY_MS)));
    db.select_as(
        "read counts",
        &query.order_by_asc(Column::Day).order_by_asc(db.bytewise(Column::Name)).into_query(),
    )
    .await
}
