//! Finished orders are indexed until the cleanup job has looked for bookings that they have left.

use sea_orm_migration::prelude::*;

use crate::late_indexes::LateIndex;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

pub(crate) const INDEX: LateIndex = LateIndex {
    name: "closed_order_review_idx",
    table: "closed_order",
    entries: "(closed_at_ms) WHERE next_check_at_ms IS NULL AND reviewed_closings < closings",
};

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        INDEX.migrate(manager).await
    }
}
