//! Events that wait are indexed by their order number, because each waits for the earlier ones.

use sea_orm_migration::prelude::*;

use crate::late_indexes::LateIndex;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

pub(crate) const INDEX: LateIndex = LateIndex {
    name: "webhook_event_reference_idx",
    table: "webhook_event",
    entries: "(webhook_id, client_reference {bytewise}, id) WHERE next_attempt_at_ms IS NOT NULL \
         AND client_reference IS NOT NULL",
};

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        INDEX.migrate(manager).await
    }
}
