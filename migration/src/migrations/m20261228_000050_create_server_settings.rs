//! The table `server_settings` has one row once a server of 0.7.0 or later was started.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const TABLE: &str = "CREATE TABLE server_settings (
    id                       {int} PRIMARY KEY NOT NULL,
    booking_protocol         text NOT NULL,
    booking_idempotent       {int} NOT NULL,
    booking_lookup           {int} NOT NULL,
    booking_timeout_ms       {int} NOT NULL,
    absent_after_ms          {int} NOT NULL,
    key_retention_ms         {int} NOT NULL,
    booking_key_retention_ms {int} NOT NULL
){table_end}";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &[TABLE]).await
    }
}
