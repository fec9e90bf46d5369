//! On PostgreSQL, one trigger per statement writes the events of webhooks, not one per key.
//! Requests share their statements, so it runs less often.
//!
//! The trigger exists as long as there is a webhook.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

use super::m20261220_000016_create_webhook::{SETTLED, write_events_on_postgres};

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const CREATE_TRIGGER: &str = "CREATE OR REPLACE TRIGGER webhook_event AFTER UPDATE \
     ON idempotency_key
    REFERENCING OLD TABLE AS keys_before NEW TABLE AS keys_after FOR EACH STATEMENT \
      EXECUTE FUNCTION webhook_event();";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        let by_statement = |sql: &str| sql.replace("NEW.", "key.").replace("OLD.", "before.");
        let insert = by_statement(&write_events_on_postgres()).replace(
            "FROM webhook WHERE account",
            "FROM webhook, keys_after AS key JOIN keys_before AS before USING (digest) \
             WHERE webhook.account",
        );
        let settled = by_statement(SETTLED);
        crate::run(
            manager,
            &[
                // Requests queue behind these locks while they wait for a long reader, so they wait
                // briefly, and `up` tries again. The first one waits for webhooks that are just
                // being made: the function of before would go on after this commit, and bring its
                // trigger back.
                "SET LOCAL lock_timeout = '500ms'",
                "LOCK TABLE webhook IN SHARE ROW EXCLUSIVE MODE",
                "DROP TRIGGER IF EXISTS webhook_event ON idempotency_key",
                "SET LOCAL lock_timeout TO DEFAULT",
                &format!(
                    "CREATE OR REPLACE FUNCTION webhook_event() RETURNS trigger LANGUAGE plpgsql \
                         SECURITY DEFINER SET search_path FROM CURRENT AS $$ BEGIN
                        IF EXISTS (SELECT FROM keys_after JOIN webhook USING (account)) THEN
                            PERFORM setval('webhook_event_id_seq', last.id) \
                              FROM (SELECT max(id) AS id FROM webhook_event) AS last
                                WHERE last.id > (SELECT last_value FROM webhook_event_id_seq);
                            {} AND {settled};
                        END IF;
                        RETURN NULL;
                    END $$",
                    insert.trim_end_matches(';')
                ),
                // Requests queue behind the locks, so these wait briefly. If the trigger cannot be
                // dropped in that time, it stays and writes nothing. The table is read again under
                // the lock, because somebody may just have made another webhook.
                &format!(
                    "CREATE OR REPLACE FUNCTION webhook_watch() RETURNS trigger LANGUAGE plpgsql \
                         SECURITY DEFINER
                    SET search_path FROM CURRENT SET lock_timeout = '2s' AS $$ BEGIN
                        IF TG_OP = 'INSERT' THEN
                            {CREATE_TRIGGER}
                        ELSIF NOT EXISTS (SELECT FROM webhook) THEN
                            LOCK TABLE idempotency_key IN ACCESS EXCLUSIVE MODE;
                            IF NOT EXISTS (SELECT FROM webhook) THEN
                                DROP TRIGGER IF EXISTS webhook_event ON idempotency_key;
                            END IF;
                        END IF;
                        RETURN NULL;
                    EXCEPTION WHEN lock_not_available THEN
                        IF TG_OP = 'INSERT' THEN RAISE; END IF;
                        RETURN NULL;
                    END $$"
                ),
                &format!(
                    "DO $do$ BEGIN IF EXISTS (SELECT \
                     FROM webhook) THEN {CREATE_TRIGGER} END IF; END $do$"
                ),
            ],
        )
        .await
    }
}
