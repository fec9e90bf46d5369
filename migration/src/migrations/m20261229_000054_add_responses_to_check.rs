//! Two responses of the booking system that a later worker compares with its lookup. The entities
//! explain the columns. A worker that finds neither decides without them.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 2] = [
    "ALTER TABLE idempotency_key ADD COLUMN unchecked_refusal text",
    "ALTER TABLE waiting_key ADD COLUMN adjusted text",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
