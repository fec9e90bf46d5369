//! The table `closed_order` has one row per order that was cancelled by its number. It never
//! expires. A row has a next check until the order has no booking left.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const TABLE: [&str; 2] = [
    "CREATE TABLE closed_order (
        digest           {bytes} PRIMARY KEY NOT NULL,
        account          text NOT NULL,
        client_reference text NOT NULL,
        closed_at_ms     {int} NOT NULL,
        closings         {int} NOT NULL DEFAULT 1,
        next_check_at_ms {int}
    ){table_end}",
    "CREATE INDEX closed_order_check_idx ON closed_order (next_check_at_ms)
        WHERE next_check_at_ms IS NOT NULL",
];

/// A statement reads the tables as they were when it began, so a claim could miss a closing that
/// commits meanwhile. A claim therefore shares the order's lock until its commit, and reads the
/// table after it got the lock: under READ COMMITTED, each statement of a volatile function sees
/// the latest commits. SQLite has one writer, and needs none of this.
const LOCKS: [&str; 3] = [
    "CREATE FUNCTION order_is_open(wanted bytea) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
        PERFORM pg_advisory_xact_lock_shared(hashtextextended(encode(wanted, 'hex'), 0));
        RETURN NOT EXISTS (SELECT FROM closed_order WHERE digest = wanted);
    END $$",
    "CREATE FUNCTION order_is_locked(wanted bytea) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
        IF current_setting('transaction_isolation') <> 'read committed' THEN
            RAISE 'closing an order needs default_transaction_isolation = read committed';
        END IF;
        PERFORM pg_advisory_xact_lock(hashtextextended(encode(wanted, 'hex'), 0));
        RETURN true;
    END $$",
    "GRANT EXECUTE ON FUNCTION order_is_open, order_is_locked TO PUBLIC",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &TABLE).await?;
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        crate::run(manager, &LOCKS).await
    }
}
