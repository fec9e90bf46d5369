//! A token records whether it came from `API_TOKENS`, so that it ends when that list drops it.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 1] = ["ALTER TABLE api_token ADD COLUMN source text \
     CONSTRAINT api_token_source CHECK (source IN ('command', 'listed', 'unlisted'))"];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
