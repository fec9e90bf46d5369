//! The table `origin_change` has one row once the origin in `booking_system` has changed.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const TABLE: &str = "CREATE TABLE origin_change (
    id            {int} PRIMARY KEY NOT NULL,
    origin        text NOT NULL,
    changed_at_ms {int} NOT NULL
){table_end}";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &[TABLE]).await
    }
}
