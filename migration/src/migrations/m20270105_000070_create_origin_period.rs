//! What a process needs to know after a move to another origin: which bookings a lookup has found,
//! and which webhooks the move has disabled. The entities explain the columns.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const TABLE: &str = "CREATE TABLE origin_period (
    began_at_ms  {int} PRIMARY KEY NOT NULL,
    found_in_ms  {int},
    confirmed_id text
){table_end}";

const ADD: [&str; 2] = [
    "ALTER TABLE webhook ADD COLUMN disabled_by_move_at_ms {int}",
    "ALTER TABLE reservation ADD COLUMN confirmed_at_ms {int}",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &[TABLE]).await?;
        crate::add_columns(manager, &ADD).await
    }
}
