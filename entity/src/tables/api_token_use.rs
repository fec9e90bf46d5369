//! The table `api_token_use`: when each process last used a token. It shows an operator whether a
//! token is still needed, and by how many.

use sea_orm::QueryTrait as _;
use sea_orm::entity::prelude::*;
use sea_orm::sea_query::{Expr, ExprTrait as _, OnConflict, Query};

use crate::database::{Database, StoreError};

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "api_token_use")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub token_sha256: Vec<u8>,
    /// A random number that the process chose at its start. The worker's name would put text into
    /// the primary key, and an update of the system's collations can corrupt an index on text.
    #[sea_orm(primary_key, auto_increment = false)]
    pub process: i64,
    /// Milliseconds since the Unix epoch.
    pub last_used_at_ms: i64,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

const DAY_MS: i64 = 24 * 3600 * 1000;

/// Records that this process uses the token now, and forgets processes that used it more than a day
/// ago.
///
/// # Errors
/// [`StoreError`]: the list of tokens shows an older time.
pub async fn note(db: &Database, token_sha256: &[u8], process: i64) -> Result<(), StoreError> {
    let of_token = Column::TokenSha256.eq(token_sha256);
    let forget = Entity::delete_many()
        .filter(of_token)
        .filter(Expr::col(Column::LastUsedAtMs).lt(db.ago(DAY_MS)));
    db.execute_uncounted("forget token use", &forget.into_query()).await?;
    let mut note = Query::insert();
    note.into_table(Entity).columns([Column::TokenSha256, Column::Process, Column::LastUsedAtMs]);
    note.values_panic([token_sha256.into(), process.into(), db.now()]);
    note.on_conflict(
        OnConflict::columns([Column::TokenSha256, Column::Process])
            .update_column(Column::LastUsedAtMs)
            .to_owned(),
    );
    db.execute_uncounted("note token use", &note).await.map(|_| ())
}

/// Returns the uses of all tokens.
pub async fn all(db: &Database) -> Result<Vec<Model>, StoreError> {
    db.select_as("list token uses", &Entity::find().into_query()).await
}
