//! An undelivered event is kept without a time limit, so there may be millions. With one index per
//! state, neither the cleanup nor the metrics pass over them.

use sea_orm_migration::prelude::*;

use crate::late_indexes::LateIndex;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

pub(crate) const DELIVERED: LateIndex = LateIndex {
    name: "webhook_event_delivered_idx",
    table: "webhook_event",
    entries: "(created_at_ms) WHERE delivered_at_ms IS NOT NULL",
};

pub(crate) const WAITING: LateIndex = LateIndex {
    name: "webhook_event_age_idx",
    table: "webhook_event",
    entries: "(webhook_id, created_at_ms) WHERE next_attempt_at_ms IS NOT NULL",
};

pub(crate) const GIVEN_UP: LateIndex = LateIndex {
    name: "webhook_event_given_up_idx",
    table: "webhook_event",
    entries: "(webhook_id) WHERE next_attempt_at_ms IS NULL AND delivered_at_ms IS NULL",
};

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        for index in [DELIVERED, WAITING, GIVEN_UP] {
            index.migrate(manager).await?;
        }
        Ok(())
    }
}
