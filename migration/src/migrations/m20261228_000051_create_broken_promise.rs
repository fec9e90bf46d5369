//! Creates the table `broken_promise`, for accepted requests (202) that were given up. Adds
//! `parked_at_ms` and `obstacle` to the keys, and `last_closed_at_ms` to the closed orders. The
//! entities explain the columns.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const TABLE: &str = "CREATE TABLE broken_promise (
    digest           {bytes} PRIMARY KEY NOT NULL,
    account          text NOT NULL,
    operation        text NOT NULL,
    reference        text NOT NULL,
    attempt          {int} NOT NULL,
    reservation_id   text NOT NULL,
    item_code        text,
    client_reference text,
    order_digest     {bytes},
    claimed_at_ms    {int} NOT NULL,
    broken_at_ms     {int} NOT NULL
){table_end}";

const ADD: [&str; 3] = [
    "ALTER TABLE idempotency_key ADD COLUMN parked_at_ms {int}",
    "ALTER TABLE idempotency_key ADD COLUMN obstacle text",
    "ALTER TABLE closed_order ADD COLUMN last_closed_at_ms {int}",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &[TABLE]).await?;
        crate::add_columns(manager, &ADD).await
    }
}
