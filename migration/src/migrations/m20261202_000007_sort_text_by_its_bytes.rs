//! Makes PostgreSQL sort text by its bytes in every unique index, and in the indexes that lists are
//! read from.
//!
//! Without `COLLATE "C"`, an index is sorted by the rules of the operating system. These rules
//! change with the C library. After such a change, a unique index may accept a second row with the
//! same key. SQLite always compares bytes, so it needs no change.
//!
//! The indexes get the collation, not the columns. A new collation of a column would break the
//! prepared statements of processes that still run the earlier release. Statements that compare
//! text for equality use the hash indexes, in the earlier release as well as in this one.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// There is at most one such row per reservation.
const UNSETTLED_CHANGE: &str =
    "WHERE operation <> 'createReservation' AND state IN ('in_progress', 'outcome_unknown')";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        let one_change = format!(
            "CREATE UNIQUE INDEX idempotency_key_one_change_c_idx \
             ON idempotency_key (reservation_id COLLATE \"C\") {UNSETTLED_CHANGE}"
        );
        let change = format!(
            "CREATE INDEX idempotency_key_change_hash_idx ON idempotency_key \
             USING hash (reservation_id) {UNSETTLED_CHANGE}"
        );
        crate::run(
            manager,
            &[
                // This takes all locks first, because upgrading a lock later could deadlock with a
                // session that has the weaker lock. A session that holds one of these tables and
                // waits for another could deadlock too. This timeout is shorter than PostgreSQL's
                // deadlock check, which might end that session. `up` tries again.
                "SET LOCAL lock_timeout = '500ms'",
                "LOCK TABLE idempotency_key, reservation, job_run, seaql_migrations IN ACCESS \
                 EXCLUSIVE MODE",
                "SET LOCAL lock_timeout TO DEFAULT",
                // Create the new indexes.
                "CREATE UNIQUE INDEX idempotency_key_reference_c_idx \
                 ON idempotency_key (reference COLLATE \"C\")",
                "CREATE INDEX idempotency_key_reference_hash_idx ON idempotency_key \
                 USING hash (reference)",
                &one_change,
                &change,
                "CREATE UNIQUE INDEX reservation_id_c_idx ON reservation (id COLLATE \"C\")",
                "CREATE INDEX reservation_id_hash_idx ON reservation USING hash (id)",
                "CREATE INDEX reservation_account_c_idx \
                 ON reservation (account COLLATE \"C\", id COLLATE \"C\")",
                "CREATE INDEX reservation_account_status_c_idx \
                 ON reservation (account COLLATE \"C\", status COLLATE \"C\", id COLLATE \"C\")",
                "CREATE UNIQUE INDEX job_run_job_c_idx ON job_run (job COLLATE \"C\")",
                "CREATE UNIQUE INDEX seaql_migrations_version_c_idx \
                 ON seaql_migrations (version COLLATE \"C\")",
                // Logical replication identifies rows by the primary key by default, and a primary
                // key cannot have its own collation.
                "ALTER TABLE reservation REPLICA IDENTITY USING INDEX reservation_id_c_idx",
                "ALTER TABLE job_run REPLICA IDENTITY USING INDEX job_run_job_c_idx",
                "ALTER TABLE seaql_migrations REPLICA IDENTITY \
                 USING INDEX seaql_migrations_version_c_idx",
                // Drop the old indexes. The columns stay NOT NULL.
                "DROP INDEX IF EXISTS idempotency_key_reference_idx, \
                 idempotency_key_one_change_idx",
                "DROP INDEX IF EXISTS reservation_account_idx, reservation_account_status_idx",
                "ALTER TABLE reservation DROP CONSTRAINT reservation_pkey",
                "ALTER TABLE job_run DROP CONSTRAINT job_run_pkey",
                "ALTER TABLE seaql_migrations DROP CONSTRAINT seaql_migrations_pkey",
            ],
        )
        .await
    }
}
