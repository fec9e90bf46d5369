//! What a person must know about a cancellation that did not succeed.
//!
//! - `failed_cancellation` says why, for the history of a reservation.
//! - `standing_booking` has the bookings that closed orders still have. It stays small, so that its
//!   list and its gauge read no finished order. `listed_at_ms` is null once a row is dismissed.
//! - `closed_order.reviewed_closings` equals `closings` once `standing_booking` has all that the
//!   finished order has left. Release 0.5.0 does not write it.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const TABLES: [&str; 3] = [
    "CREATE TABLE failed_cancellation (
        reservation_id  text {bytewise} NOT NULL,
        after_action_ms {int} NOT NULL,
        at_ms           {int} NOT NULL,
        cause           text NOT NULL,
        detail          text,
        PRIMARY KEY (reservation_id, after_action_ms)
    ){table_end}",
    "CREATE TABLE standing_booking (
        reservation_id text {bytewise} PRIMARY KEY NOT NULL,
        closings       {int} NOT NULL,
        is_refused     {int} NOT NULL,
        listed_at_ms   {int}
    ){table_end}",
    "CREATE INDEX standing_booking_listed_idx ON standing_booking (listed_at_ms)
        WHERE listed_at_ms IS NOT NULL",
];

const ADD: &str = "ALTER TABLE closed_order ADD COLUMN reviewed_closings {int} NOT NULL DEFAULT 0";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &TABLES).await?;
        crate::add_columns(manager, &[ADD]).await
    }
}
