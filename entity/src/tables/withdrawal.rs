//! The table `withdrawal`: the requests to cancel a reservation whose booking or change waits for a
//! decision.
//!
//! The worker of the undecided key carries a withdrawal out. The row outlives the key, because the
//! booking may be confirmed first, also by a release that has no withdrawals. Then the release job
//! cancels it.

use sea_orm::entity::prelude::*;
use sea_orm::{FromQueryResult as _, QueryTrait as _};

use crate::database::sql::{Sql, column_list, statement};
use crate::database::{Database, StoreError};
use crate::key::Record;

/// Times are milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "withdrawal")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub reservation_id: String,
    pub account: String,
    /// When the withdrawal was last requested.
    pub wished_at_ms: i64,
    pub next_check_at_ms: i64,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

statement!(
    REQUEST = "wish withdrawal",
    "INSERT INTO withdrawal (reservation_id, account, wished_at_ms, next_check_at_ms) \
     VALUES ($1, $2, {{now}}, {{now}} + $3) ON CONFLICT (reservation_id) \
     DO UPDATE SET wished_at_ms = excluded.wished_at_ms RETURNING {}",
    column_list::<Column>()
);

// MATERIALIZED: as in `lifecycle/lease.rs`.
statement!(
    TAKE = "take withdrawals",
    "WITH due AS MATERIALIZED (SELECT reservation_id FROM withdrawal \
     WHERE next_check_at_ms <= {{now}} ORDER BY next_check_at_ms LIMIT $2 {{skip_locked}}) \
     UPDATE withdrawal SET next_check_at_ms = {{now}} + $1 + CASE \
     WHEN wished_at_ms < {{now}} - 600000 THEN 60000 ELSE ({{now}} - wished_at_ms) / 10 END \
     WHERE reservation_id {{in_due}} RETURNING {}",
    column_list::<Column>()
);

statement!(
    END = "end withdrawal",
    "DELETE FROM withdrawal WHERE reservation_id = $1 AND wished_at_ms = $2"
);

/// Stores the request to cancel the reservation of this key. The release job checks it in
/// `check_in_ms`, and again until [`delete_unless_renewed`].
pub async fn request(db: &Database, key: &Record, check_in_ms: i64) -> Result<Model, StoreError> {
    let values =
        vec![key.reservation_id.clone().into(), key.account.clone().into(), check_in_ms.into()];
    let row = db.write(&REQUEST, values).await?.pop().ok_or(DbErr::RecordNotInserted)?;
    Ok(Model::from_query_result(&row, "")?)
}

pub async fn find(db: &Database, reservation_id: &str) -> Result<Option<Model>, StoreError> {
    Ok(db
        .select_as("find withdrawal", &Entity::find_by_id(reservation_id).into_query())
        .await?
        .pop())
}

/// Returns at most `limit` withdrawals whose check is due. Each is postponed by `hold_ms`, so that
/// no other process checks it meanwhile, and by a tenth of its age, up to a minute.
pub async fn take_due(db: &Database, hold_ms: i64, limit: u64) -> Result<Vec<Model>, StoreError> {
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let rows = db.write(&TAKE, vec![hold_ms.into(), limit.into()]).await?;
    rows.iter().map(|row| Ok(Model::from_query_result(row, "")?)).collect()
}

/// Deletes the withdrawal, unless somebody has renewed it since it was read.
pub async fn delete_unless_renewed(db: &Database, request: &Model) -> Result<(), StoreError> {
    db.execute(&END, vec![request.reservation_id.clone().into(), request.wished_at_ms.into()])
        .await
        .map(drop)
}
