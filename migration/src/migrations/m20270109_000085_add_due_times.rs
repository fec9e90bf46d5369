//! The release job takes each account's queued requests in the order of their due times.
//!
//! Only 0.19.0 still uses `unsent_rejections` and the indexes `idempotency_key_rejected_idx`,
//! `idempotency_key_unsent_age_idx` and `idempotency_key_unsent_item_idx`. They can go once no process
//! of that release may run beside a later one.

use sea_orm_migration::prelude::*;

use crate::late_indexes::LateIndex;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// With the item, SQLite passes over the keys of a blocked item without reading their rows.
pub(crate) const UNSENT_BY_DUE_TIME: LateIndex = LateIndex {
    name: "idempotency_key_unsent_due_idx",
    table: "idempotency_key",
    entries: "(account {bytewise}, lease_until_ms, unsent_item {bytewise}) \
         WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE",
};

pub(crate) const UNSENT_BY_CLAIM: LateIndex = LateIndex {
    name: "idempotency_key_unsent_claim_idx",
    table: "idempotency_key",
    entries: "(created_at_ms) WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE",
};

const ADD: [&str; 1] = ["ALTER TABLE idempotency_key ADD COLUMN unsent_last_failed_at_ms {int}"];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await?;
        UNSENT_BY_DUE_TIME.migrate(manager).await?;
        UNSENT_BY_CLAIM.migrate(manager).await
    }
}
