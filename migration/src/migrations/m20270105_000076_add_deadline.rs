//! An accepted request may wait for a day, so there may be very many. These columns and indexes let
//! each statement find its keys without passing over them.
//!
//! The conditions have the form of a guard, so that a statement which repeats them can use no other
//! index of keys in progress.

use sea_orm_migration::prelude::*;

use crate::late_indexes::LateIndex;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

pub(crate) const SENT: LateIndex = LateIndex {
    name: "idempotency_key_sent_idx",
    table: "idempotency_key",
    entries: "(lease_until_ms) \
         WHERE (unsent_attempt = attempt) IS NOT TRUE AND (state = 'in_progress') IS TRUE",
};

pub(crate) const UNSENT_BY_AGE: LateIndex = LateIndex {
    name: "idempotency_key_unsent_age_idx",
    table: "idempotency_key",
    entries: "(coalesce(unsent_rejections, 0), created_at_ms) \
         WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE",
};

pub(crate) const UNSENT_BY_ITEM: LateIndex = LateIndex {
    name: "idempotency_key_unsent_item_idx",
    table: "idempotency_key",
    entries: "((unsent_rejections IS NULL), unsent_item {bytewise}, lease_until_ms) \
         WHERE unsent_attempt = attempt AND (state = 'in_progress') IS TRUE AND unsent_item IS NOT NULL",
};

pub(crate) const REJECTED: LateIndex = LateIndex {
    name: "idempotency_key_rejected_idx",
    table: "idempotency_key",
    entries: "(lease_until_ms) WHERE unsent_attempt = attempt \
         AND (state = 'in_progress') IS TRUE AND unsent_rejections IS NOT NULL",
};

pub(crate) const UNSENT_BY_LIMIT: LateIndex = LateIndex {
    name: "idempotency_key_unsent_limit_idx",
    table: "idempotency_key",
    entries: "(retry_until_ms) WHERE unsent_attempt = attempt \
         AND (state = 'in_progress') IS TRUE AND retry_until_ms IS NOT NULL",
};

pub(crate) const UNSENT_BY_ORDER: LateIndex = LateIndex {
    name: "idempotency_key_unsent_order_idx",
    table: "idempotency_key",
    entries: "(unsent_order) WHERE unsent_attempt = attempt \
         AND (state = 'in_progress') IS TRUE AND (operation = 'createReservation') IS TRUE",
};

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        let columns = [
            "ALTER TABLE idempotency_key ADD COLUMN retry_until_ms {int}",
            "ALTER TABLE idempotency_key ADD COLUMN unsent_cause text",
            "ALTER TABLE idempotency_key ADD COLUMN unsent_order {bytes}",
            "ALTER TABLE idempotency_key ADD COLUMN unsent_rejections {int}",
            "ALTER TABLE server_settings ADD COLUMN deadline_after_202_ms {int}",
        ];
        crate::add_columns(manager, &columns).await?;
        for index in
            [SENT, REJECTED, UNSENT_BY_AGE, UNSENT_BY_ITEM, UNSENT_BY_LIMIT, UNSENT_BY_ORDER]
        {
            index.migrate(manager).await?;
        }
        Ok(())
    }
}
