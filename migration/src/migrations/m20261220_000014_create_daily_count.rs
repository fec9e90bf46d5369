//! Creates the table `daily_count`, with one row per day and counter. Adds two columns to the call
//! log: the `Request-Id` of an attempt, and the digest of a key that was unclaimed.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        let is_postgres = manager.get_database_backend() == DatabaseBackend::Postgres;
        if is_postgres {
            // The journals of running processes queue behind this lock while it waits for a long
            // reader, so it waits briefly, and `up` tries again.
            crate::run(manager, &["SET LOCAL lock_timeout = '500ms'"]).await?;
        }
        crate::run(
            manager,
            &[
                "CREATE TABLE daily_count (
                    day   {int} NOT NULL,
                    name  text {bytewise} NOT NULL,
                    count {int} NOT NULL,
                    PRIMARY KEY (day, name)
                ){table_end}",
                "ALTER TABLE attempt_journal ADD COLUMN request_id text",
                "ALTER TABLE attempt_journal ADD COLUMN unclaimed {bytes}",
            ],
        )
        .await?;
        if is_postgres {
            crate::run(manager, &["SET LOCAL lock_timeout TO DEFAULT"]).await
        } else {
            Ok(())
        }
    }
}
