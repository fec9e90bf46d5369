//! `doubted_reference`: a booking system that makes holds answered a repetition of this reference
//! with 5xx. Nothing more is booked under it (`entity/src/lifecycle/doubt.rs`).

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: [&str; 1] = ["ALTER TABLE idempotency_key ADD COLUMN doubted_reference text"];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &ADD).await
    }
}
