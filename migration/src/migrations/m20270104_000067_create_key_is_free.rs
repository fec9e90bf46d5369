//! The function `key_is_free` lets a claim check that its UUID is not stored in the other letter
//! case.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// The two spellings have different digests, so no unique index keeps their claims apart. They share
/// a lock instead, which a claim holds until its commit. It reads the table after it got the lock:
/// under READ COMMITTED, each statement of a volatile function sees the latest commits. The seed 1
/// keeps this lock apart from that of `order_is_open`. SQLite has one writer, and needs none of this.
const FUNCTION: [&str; 2] = [
    "CREATE FUNCTION key_is_free(own bytea, other bytea) RETURNS boolean LANGUAGE plpgsql AS $$
    DECLARE
        locked text := pg_advisory_xact_lock(hashtextextended(encode(least(own, other), 'hex'), 1));
    BEGIN
        PERFORM FROM idempotency_key WHERE digest = other;
        RETURN NOT FOUND;
    END $$",
    "GRANT EXECUTE ON FUNCTION key_is_free TO PUBLIC",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        crate::run(manager, &FUNCTION).await
    }
}
