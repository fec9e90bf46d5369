//! On PostgreSQL, the events of a refresh are numbered after the last event, as those of keys are.
//!
//! The counter is behind in a copy that logical replication has made, and in a cell that
//! `move-account` of release 0.5.0 has filled. The trigger on the keys catches up by itself, so
//! this one leaves its inserts alone.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const CATCH_UP: [&str; 4] = [
    "CREATE FUNCTION webhook_event_count() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
        SET search_path = pg_catalog, pg_temp AS $$ BEGIN
        PERFORM set_config('search_path', pronamespace::regnamespace || ', pg_temp', true)
            FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid
            WHERE tgrelid = TG_RELID AND tgname = TG_NAME;
        PERFORM setval('webhook_event_id_seq', last.id)
            FROM (SELECT max(id) AS id FROM webhook_event) AS last, webhook_event_id_seq AS counter
            WHERE last.id > counter.last_value - (NOT counter.is_called)::int;
        RETURN NULL;
    END $$",
    // Requests queue behind its lock, so it waits briefly, and `up` tries again.
    "SET LOCAL lock_timeout = '500ms'",
    "CREATE TRIGGER webhook_event_count BEFORE INSERT ON webhook_event FOR EACH STATEMENT
        WHEN (pg_trigger_depth() = 0) EXECUTE FUNCTION webhook_event_count()",
    "SET LOCAL lock_timeout TO DEFAULT",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        crate::run(manager, &CATCH_UP).await
    }
}
