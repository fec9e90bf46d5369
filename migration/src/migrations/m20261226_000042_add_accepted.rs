//! | column | meaning |
//! |---|---|
//! | `accepted_at_ms` | The caller got a 202 at this time. |
//! | `unsent_item` | The item of a key that the release job left because that item's circuit breaker was open. |

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 2] = [
    "ALTER TABLE idempotency_key ADD COLUMN accepted_at_ms {int}",
    "ALTER TABLE idempotency_key ADD COLUMN unsent_item text",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
