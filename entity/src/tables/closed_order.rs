//! The table `closed_order`: one row per order that was cancelled by its number. It never expires.
//! Its statements are in `lifecycle/closed_order.rs`, because they decide which keys may be
//! claimed.

use sea_orm::entity::prelude::*;
use sea_orm::{QuerySelect as _, QueryTrait as _};

use crate::database::{Database, StoreError};

/// Times are milliseconds since the Unix epoch by the database's clock.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "closed_order")]
pub struct Model {
    /// The [`KeyDigest`](crate::key::KeyDigest) of the order's own key.
    #[sea_orm(primary_key, auto_increment = false)]
    pub digest: Vec<u8>,
    pub account: String,
    pub client_reference: String,
    /// When it was first closed.
    pub closed_at_ms: i64,
    /// How often it was closed.
    pub closings: i64,
    /// `None` once another check could do nothing.
    pub next_check_at_ms: Option<i64>,
    /// Equals `closings` once `standing_booking` has all that the finished order has left.
    pub reviewed_closings: i64,
    /// When it was last closed again. Releases before 0.7.0 do not write it.
    pub last_closed_at_ms: Option<i64>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// Whether the account has a closed order. No index serves this.
pub async fn any_of(db: &Database, account: &str) -> Result<bool, StoreError> {
    let first = Entity::find().filter(Column::Account.eq(account)).limit(1).into_query();
    Ok(!db.select("any closed order", &first).await?.is_empty())
}
