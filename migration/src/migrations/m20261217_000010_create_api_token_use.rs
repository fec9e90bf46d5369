//! The table `api_token_use` holds when each process last used a token.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(
            manager,
            &["CREATE TABLE api_token_use (
                token_sha256    {bytes} NOT NULL,
                process         {int} NOT NULL,
                last_used_at_ms {int} NOT NULL,
                PRIMARY KEY (token_sha256, process)
            ){table_end}"],
        )
        .await
    }
}
