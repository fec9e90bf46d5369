//! The server notes the `deduplicates` of its mapping for the other processes.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 1] = ["ALTER TABLE server_settings ADD COLUMN mapping_deduplicates_ms {int}"];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
