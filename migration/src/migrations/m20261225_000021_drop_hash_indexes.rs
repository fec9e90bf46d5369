//! Drops the three hash indexes of PostgreSQL, so a booking writes two index entries less.
//!
//! Only releases up to 0.2.0 used them. Later ones compare text by its bytes, and so use the unique
//! indexes.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        crate::run(
            manager,
            &[
                // Requests queue behind these locks while they wait for a long reader, so they wait
                // briefly, and `up` tries again.
                "SET LOCAL lock_timeout = '500ms'",
                "DROP INDEX IF EXISTS idempotency_key_reference_hash_idx, \
                 idempotency_key_change_hash_idx, reservation_id_hash_idx",
                "SET LOCAL lock_timeout TO DEFAULT",
            ],
        )
        .await
    }
}
