//! The server notes `BOOKING_PARTIAL_PATCH` and `BOOKING_STATUSES` for the other programs.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 2] = [
    "ALTER TABLE server_settings ADD COLUMN booking_partial_patch {int}",
    "ALTER TABLE server_settings ADD COLUMN booking_statuses text",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
