//! The trigger also writes events for a webhook that is switched off, so that it misses none after
//! a 410 by mistake. No release sends them before the webhook is switched on again.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::{DatabaseBackend, Statement};

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ONLY_IF_SWITCHED_ON: &str = " AND disabled_at_ms IS NULL";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    /// Takes the definition from the database and removes that one condition, so all else stays as
    /// the earlier migrations left it.
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        let (db, backend) = (manager.get_connection(), manager.get_database_backend());
        if backend == DatabaseBackend::Postgres {
            let rewrite = format!(
                "DO $$ BEGIN EXECUTE replace(pg_get_functiondef('webhook_event()'::regprocedure), \
                 '{ONLY_IF_SWITCHED_ON}', ''); END $$"
            );
            return crate::run(manager, &[&rewrite]).await;
        }
        let read =
            "SELECT sql FROM sqlite_master WHERE type = 'trigger' AND name = 'webhook_event'";
        let drop = "DROP TRIGGER webhook_event;";
        let row = db.query_one_raw(Statement::from_string(backend, read)).await?;
        let definition: String = row
            .ok_or_else(|| DbErr::Migration("the trigger webhook_event is missing".into()))?
            .try_get_by_index(0)?;
        db.execute_unprepared(&format!("{drop}{}", definition.replace(ONLY_IF_SWITCHED_ON, "")))
            .await?;
        Ok(())
    }
}
