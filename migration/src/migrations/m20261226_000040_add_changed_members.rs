//! A reservation counts the changes that note their fields (`noted_changes`), and has a bit for
//! each field that one of them changed (`changed_members`). `changed_at_ms` says when the last one
//! was stored, which may be long after its claim.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 3] = [
    "ALTER TABLE reservation ADD COLUMN noted_changes {int}",
    "ALTER TABLE reservation ADD COLUMN changed_members {int}",
    "ALTER TABLE reservation ADD COLUMN changed_at_ms {int}",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
