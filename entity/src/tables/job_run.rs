//! The table `job_run`: when each scheduled job last succeeded, in any process.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::ExprTrait as _;
use sea_orm::{FromQueryResult, QueryOrder as _, QuerySelect as _, QueryTrait as _};

use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "job_run")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub job: String,
    /// Milliseconds since the Unix epoch.
    pub last_success_ms: i64,
    /// The process that ran it.
    pub worker: String,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// The last success of a job.
#[derive(Debug, Clone, PartialEq, Eq, FromQueryResult)]
pub struct LastSuccess {
    pub job: String,
    /// How long ago, by the database's clock.
    pub age_ms: i64,
}

statement!(SUCCEEDED as Sql, {
    Sql::new(
        "note job run",
        "INSERT INTO job_run (job, last_success_ms, worker) VALUES ($1, {now}, $2) ON CONFLICT \
         (job) DO UPDATE SET last_success_ms = excluded.last_success_ms, worker = excluded.worker",
    )
});

/// Records that `job` has just succeeded.
pub async fn succeeded(db: &Database, job: &str, worker: &str) -> Result<(), StoreError> {
    db.execute(&SUCCEEDED, vec![job.into(), worker.into()]).await.map(|_| ())
}

statement!(FORGET = "forget job run", "DELETE FROM job_run WHERE job = $1");

/// Forgets a job that is switched off, so that no alert waits for its next success.
pub async fn forget(db: &Database, job: &str) -> Result<(), StoreError> {
    if all(db).await?.iter().all(|run| run.job != job) {
        return Ok(());
    }
    db.execute(&FORGET, vec![job.into()]).await.map(drop)
}

/// Returns the last success of every job that ever succeeded.
pub async fn all(db: &Database) -> Result<Vec<LastSuccess>, StoreError> {
    let age = db.now().sub(Expr::col(Column::LastSuccessMs));
    let query =
        Entity::find().order_by_asc(db.bytewise(Column::Job)).expr_as(age, "age_ms").into_query();
    db.select_as("list job runs", &query).await
}
