//! The mark of a key whose caller has a 202, and whose request was not sent yet.
//!
//! | column | meaning |
//! |---|---|
//! | `unsent_attempt` | The mark counts only while the key is `in_progress` in this attempt. |
//! | `unsent_version` | Counts the writes of the mark within an attempt. |
//! | `unsent_failed_at_ms` | The booking system was first unreachable or busy at this time. |

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 3] = [
    "ALTER TABLE idempotency_key ADD COLUMN unsent_attempt {int}",
    "ALTER TABLE idempotency_key ADD COLUMN unsent_version {int}",
    "ALTER TABLE idempotency_key ADD COLUMN unsent_failed_at_ms {int}",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
