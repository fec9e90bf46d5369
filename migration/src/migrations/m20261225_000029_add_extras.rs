//! The column `extras` of a reservation holds its `contact` and `metadata` as a JSON object, or
//! NULL if it has neither.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: &str = "ALTER TABLE reservation ADD COLUMN extras text";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return crate::run(manager, &[ADD]).await;
        }
        // Requests queue behind this lock while it waits for a long reader, so it waits briefly,
        // and `up` tries again.
        crate::run(
            manager,
            &["SET LOCAL lock_timeout = '500ms'", ADD, "SET LOCAL lock_timeout TO DEFAULT"],
        )
        .await
    }
}
