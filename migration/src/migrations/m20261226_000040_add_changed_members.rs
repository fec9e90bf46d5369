//! A reservation counts the changes that note their members (`noted_changes`), and has a bit for
//! each member that one of them changed (`changed_members`).

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub struct Migration;

const ADD: [&str; 2] = [
    "ALTER TABLE reservation ADD COLUMN noted_changes {int}",
    "ALTER TABLE reservation ADD COLUMN changed_members {int}",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
