//! What the booking system showed in place of a reservation's values, and two facts by which a
//! worker judges the lookups around a change or a cancellation. The entities explain the columns.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 4] = [
    "ALTER TABLE reservation ADD COLUMN differences text",
    "ALTER TABLE reservation ADD COLUMN differences_version {int}",
    "ALTER TABLE reservation ADD COLUMN note_changed_at_ms {int}",
    "ALTER TABLE idempotency_key ADD COLUMN found_booking text",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
