//! The words of a booking system's refusal, for operators. They may name a guest, so PostgreSQL
//! keeps no statistics of them.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: &str = "ALTER TABLE idempotency_key ADD COLUMN refusal_words text";
const NO_STATISTICS: &str = "ALTER TABLE idempotency_key ALTER refusal_words SET STATISTICS 0";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        let is_postgres = manager.get_database_backend() == DatabaseBackend::Postgres;
        crate::add_columns(manager, if is_postgres { &[ADD, NO_STATISTICS] } else { &[ADD] }).await
    }
}
