//! The server saves its `RETRY_ACCEPTED_FOR`, so that a job from cron can follow it.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 1] = ["ALTER TABLE server_settings ADD COLUMN retry_accepted_for_ms {int}"];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
