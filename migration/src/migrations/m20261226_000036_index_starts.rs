//! Reservations are indexed by their start.

use sea_orm_migration::prelude::*;

use crate::late_indexes::LateIndex;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// A reservation without a start has no entry, so it costs nothing.
pub(crate) const INDEX: LateIndex = LateIndex {
    name: "reservation_start_idx",
    table: "reservation",
    entries: "(account {bytewise}, starts_at_us, id {bytewise}) WHERE starts_at_us IS NOT NULL",
};

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        INDEX.migrate(manager).await
    }
}
