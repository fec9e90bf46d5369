//! Leaves the planner fewer indexes to choose from.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// No statement reads it, and each event wrote it twice.
const DROP_UNUSED: &str = "DROP INDEX IF EXISTS webhook_event_waiting_idx";

/// With the statistics of a small table, PostgreSQL may read a whole account to find one id or one
/// order. Every row meets the new condition, but only lists name it.
///
/// A large table keeps its index: its statistics give the right plans, the build would stop
/// bookings, and each list of the release before would read the whole table.
const ONLY_FOR_LISTS: &str = "DO $$ BEGIN
    IF NOT EXISTS (SELECT FROM reservation OFFSET 50000) THEN
        DROP INDEX IF EXISTS reservation_account_c_idx;
        CREATE INDEX reservation_account_c_idx ON reservation (account {bytewise}, id {bytewise})
            WHERE id <> '';
    END IF;
END $$";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return crate::run(manager, &[DROP_UNUSED]).await;
        }
        // Requests queue behind these locks, so they wait briefly, and `up` tries again.
        let briefly = "SET LOCAL lock_timeout = '500ms'";
        let as_usual = "SET LOCAL lock_timeout TO DEFAULT";
        crate::run(manager, &[briefly, ONLY_FOR_LISTS, DROP_UNUSED, as_usual]).await
    }
}
