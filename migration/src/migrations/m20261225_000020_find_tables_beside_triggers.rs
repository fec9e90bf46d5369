//! On PostgreSQL, the function of a trigger finds the tables in its own schema.
//!
//! Before, it kept the search path of the day of its migration. That path leads elsewhere once the
//! schema is renamed, or once the function has another owner, because `$user` is then the new
//! owner.
//!
//! An update of a webhook's account now makes the trigger that writes events, if a restore has left
//! it out. A role with row rights can do that.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// Puts a statement before the body of each function. The `SET` of the function undoes it at the
/// end.
///
/// The schema is that of the function, not `TG_TABLE_SCHEMA`: some of them run with their owner's
/// rights, and anybody may attach them to a table of their own.
const REWRITE: &str = "DO $do$ DECLARE old_function record; BEGIN
    FOR old_function IN SELECT oid, prosrc FROM pg_proc \
      WHERE pronamespace = (SELECT oid FROM pg_namespace WHERE nspname = current_schema())
        AND proname IN ('reservation_client_reference', 'webhook_count', 'webhook_event', \
          'webhook_watch')
    LOOP
        EXECUTE replace(pg_get_functiondef(old_function.oid), old_function.prosrc, $first$ BEGIN
            PERFORM set_config('search_path', pronamespace::regnamespace || ', pg_temp', true)
                FROM pg_trigger JOIN pg_proc ON pg_proc.oid = tgfoid \
                  WHERE tgrelid = TG_RELID AND tgname = TG_NAME;
            $first$ || replace(old_function.prosrc, $$TG_OP = 'INSERT'$$, \
              $$TG_OP <> 'DELETE'$$) || '; END');
        EXECUTE format('ALTER FUNCTION %s SET search_path = pg_catalog, pg_temp', \
          old_function.oid::regprocedure);
    END LOOP;
END $do$";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        crate::run(
            manager,
            &[
                REWRITE,
                "SET LOCAL lock_timeout = '500ms'",
                "CREATE OR REPLACE TRIGGER webhook_watch AFTER INSERT \
                     OR DELETE OR UPDATE OF account ON webhook
                    FOR EACH ROW EXECUTE FUNCTION webhook_watch()",
                // Logical replication runs only triggers of this kind.
                "ALTER TABLE webhook ENABLE ALWAYS TRIGGER webhook_watch",
                "SET LOCAL lock_timeout TO DEFAULT",
            ],
        )
        .await
    }
}
