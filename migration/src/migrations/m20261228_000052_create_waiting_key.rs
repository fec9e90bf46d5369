//! Bookings and changes about which the booking system still decides, and the wishes to withdraw
//! them. The entities explain the columns.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const WAITING_KEY: &str = "CREATE TABLE waiting_key (
    digest            {bytes} PRIMARY KEY NOT NULL,
    reference         text NOT NULL,
    booking_id        text NOT NULL,
    since_ms          {int} NOT NULL,
    slow_from_ms      {int} NOT NULL,
    list_at_ms        {int} NOT NULL,
    answered_until_ms {int},
    absent_since_ms   {int},
    withdrawn_at_ms   {int},
    refused_wish_ms   {int}
){table_end}";

const WITHDRAWAL: &str = "CREATE TABLE withdrawal (
    reservation_id   text {bytewise} PRIMARY KEY NOT NULL,
    account          text NOT NULL,
    wished_at_ms     {int} NOT NULL,
    next_check_at_ms {int} NOT NULL
){table_end}";

const ADD: [&str; 1] = ["ALTER TABLE idempotency_key ADD COLUMN was_pending {int}"];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &[WAITING_KEY, WITHDRAWAL]).await?;
        crate::add_columns(manager, &ADD).await
    }
}
