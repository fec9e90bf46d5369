//! On PostgreSQL, the trigger `webhook_event` writes the events of webhooks. It exists only while
//! there is a webhook, and the trigger `webhook_watch` creates it. A data-only restore may disable
//! `webhook_watch` while it loads the webhooks, so each start checks for `webhook_event`.

use sea_orm_migration::sea_orm::{ConnectionTrait, DatabaseBackend, DbErr, Statement};

const IS_MISSING: &str = "SELECT 1 WHERE EXISTS (SELECT FROM webhook) AND NOT EXISTS (SELECT \
     FROM pg_trigger WHERE tgrelid = 'idempotency_key'::regclass AND tgname = 'webhook_event' \
     AND tgenabled IN ('O', 'A'))";

/// Makes the trigger if it is missing or switched off. This needs no right to change the schema.
pub(crate) async fn repair(db: &impl ConnectionTrait) -> Result<(), DbErr> {
    if db.get_database_backend() != DatabaseBackend::Postgres || !is_missing(db).await? {
        return Ok(());
    }
    db.execute_unprepared(
        "UPDATE webhook SET account = account WHERE id = (SELECT min(id) FROM webhook)",
    )
    .await?;
    if is_missing(db).await? {
        let advice = "webhooks would get no events: as the owner of the tables, \
             run ALTER TABLE webhook ENABLE ALWAYS TRIGGER webhook_watch";
        return Err(DbErr::Migration(advice.into()));
    }
    Ok(())
}

async fn is_missing(db: &impl ConnectionTrait) -> Result<bool, DbErr> {
    Ok(!db
        .query_all_raw(Statement::from_string(DatabaseBackend::Postgres, IS_MISSING))
        .await?
        .is_empty())
}
