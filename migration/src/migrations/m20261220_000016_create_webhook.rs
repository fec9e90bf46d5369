//! The tables `webhook` and `webhook_event`, and the triggers that write an event in the commit
//! that settles a key.
//!
//! A trigger sees every settled key, also one that an operator or a process of the release before
//! settles, and its event is stored with the key or not at all. From the commit that makes a
//! webhook, no event is missing.
//!
//! An account without a webhook pays nothing. On PostgreSQL, the condition of the trigger names the
//! accounts that have one; whenever webhooks are made or deleted, `webhook_watch` writes it anew.
//! On SQLite, where a condition may not change but a lookup costs almost nothing, the trigger reads
//! the empty table.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const TABLES: &[&str] = &[
    "CREATE TABLE webhook (
        id                  {serial}{never_reused},
        account             text NOT NULL,
        url                 text NOT NULL,
        secret              text NOT NULL,
        old_secret          text,
        old_secret_until_ms {int},
        allows_private      {int} NOT NULL,
        created_at_ms       {int} NOT NULL,
        disabled_at_ms      {int},
        paused_until_ms     {int}
    ){table_end}",
    // Without a next attempt, an event is delivered or given up.
    "CREATE TABLE webhook_event (
        id                 {serial}{never_reused},
        webhook_id         {int} NOT NULL,
        event_type         text NOT NULL,
        operation          text NOT NULL,
        reservation_id     text NOT NULL,
        key_id             text NOT NULL,
        client_reference   text,
        created_at_ms      {int} NOT NULL,
        attempts           {int} NOT NULL DEFAULT 0,
        next_attempt_at_ms {int},
        delivered_at_ms    {int},
        last_answer        text
    ){table_end}",
    "CREATE INDEX webhook_event_waiting_idx ON webhook_event (id) \
     WHERE next_attempt_at_ms IS NOT NULL",
    "CREATE INDEX webhook_event_due_idx ON webhook_event (webhook_id, next_attempt_at_ms) \
     WHERE next_attempt_at_ms IS NOT NULL",
    "CREATE INDEX webhook_event_order_idx ON webhook_event (webhook_id, reservation_id {bytewise}, \
     id) WHERE next_attempt_at_ms IS NOT NULL",
];

/// The key has a final response, is finally released, or is marked `outcome_unknown` for the first
/// time.
pub(crate) const SETTLED: &str =
    "NEW.state <> 'in_progress' AND (NEW.state <> 'released' OR NEW.next_look_at_ms IS NULL)
    AND (NEW.state <> OLD.state OR (NEW.state = 'released' AND OLD.next_look_at_ms IS NOT NULL))";

/// The reservation of a creation may not be stored yet, so its reference comes from the request.
const WRITE_EVENTS: &str = "INSERT INTO webhook_event
    (webhook_id, event_type, operation, reservation_id, key_id, client_reference, created_at_ms, \
      next_attempt_at_ms)
    SELECT id, CASE
            WHEN NEW.state = 'outcome_unknown' THEN 'reservation.outcome_unknown'
            WHEN NEW.state = 'released' THEN 'reservation.not_booked'
            WHEN NEW.answer_status = 201 THEN 'reservation.confirmed'
            WHEN NEW.answer_status = 200 THEN 'reservation.changed'
            WHEN NEW.answer_status = 204 THEN 'reservation.cancelled'
            ELSE 'reservation.rejected'
        END, NEW.operation, NEW.reservation_id, NEW.reference, CASE
            WHEN NEW.operation <> 'createReservation'
            THEN (SELECT NULLIF(client_reference, '') FROM reservation \
              WHERE reservation.id {bytewise} = NEW.reservation_id)
            WHEN {has_reference} THEN {reference}
        END, {now}, {now}
    FROM webhook WHERE account = NEW.account AND disabled_at_ms IS NULL;";

/// Here `reference` is the order number, which comes first in a canonical request that has one.
/// The trigger parses only such requests, so an unreadable one can still be settled.
fn write_events(has_reference: &str, reference: &str, now: &str) -> String {
    WRITE_EVENTS
        .replace("{has_reference}", has_reference)
        .replace("{reference}", reference)
        .replace("{now}", now)
}

pub(crate) fn write_events_on_postgres() -> String {
    write_events(
        "position(convert_to('{\"client_reference\":', 'UTF8') IN NEW.request) = 1",
        "convert_from(NEW.request, 'UTF8')::json ->> 'client_reference'",
        "(extract(epoch FROM statement_timestamp()) * 1000)::bigint",
    )
}

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        let is_postgres = manager.get_database_backend() == DatabaseBackend::Postgres;
        crate::run(manager, TABLES).await?;
        if !is_postgres {
            let write_events = write_events(
                "instr(NEW.request, CAST('{\"client_reference\":' AS blob)) = 1",
                "json_extract(CAST(NEW.request AS text), '$.client_reference')",
                "CAST(round(unixepoch('subsec') * 1000) AS INTEGER)",
            );
            let trigger = format!(
                "CREATE TRIGGER webhook_event AFTER UPDATE ON idempotency_key \
                 WHEN {SETTLED} BEGIN {write_events} END"
            );
            return crate::run(manager, &[&trigger]).await;
        }
        let write_events = write_events_on_postgres();
        crate::run(
            manager,
            &[
                // A key cannot be settled without its event. So the numbers go on after the last
                // one, because PostgreSQL begins at 1 again in a copy that logical replication has
                // made. And the functions run with the rights of the role that migrates: the
                // service need not own the tables.
                &format!(
                    "CREATE FUNCTION webhook_event() RETURNS trigger LANGUAGE plpgsql \
                         SECURITY DEFINER SET search_path FROM CURRENT AS $$ BEGIN
                        PERFORM setval('webhook_event_id_seq', last.id) \
                          FROM (SELECT max(id) AS id FROM webhook_event) AS last
                            WHERE last.id > (SELECT last_value FROM webhook_event_id_seq);
                        {write_events}
                        RETURN NULL;
                    END $$"
                ),
                // Requests queue behind this lock, so it waits briefly. It comes first: of two
                // webhooks made at the same time, the second must see the first.
                &format!(
                    "CREATE FUNCTION webhook_watch() RETURNS trigger LANGUAGE plpgsql \
                         SECURITY DEFINER
                    SET search_path FROM CURRENT SET lock_timeout = '2s' AS $$ BEGIN
                        LOCK TABLE idempotency_key IN SHARE ROW EXCLUSIVE MODE;
                        EXECUTE 'CREATE OR REPLACE TRIGGER webhook_event AFTER UPDATE \
                          ON idempotency_key FOR EACH ROW WHEN (NEW.account IN ('
                            || coalesce((SELECT string_agg(DISTINCT quote_literal(account), ', ') \
                              FROM webhook), 'NULL')
                            || $condition$) AND {SETTLED}) \
                              EXECUTE FUNCTION webhook_event()$condition$;
                        RETURN NULL;
                    END $$"
                ),
                // Logical replication runs only triggers of this kind. Without it, the copy would
                // write no events.
                "CREATE TRIGGER webhook_watch AFTER INSERT OR DELETE ON webhook FOR EACH ROW \
                 EXECUTE FUNCTION webhook_watch()",
                "ALTER TABLE webhook ENABLE ALWAYS TRIGGER webhook_watch",
                "CREATE FUNCTION webhook_count() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER \
                     SET search_path FROM CURRENT AS $$ BEGIN
                    PERFORM setval('webhook_id_seq', last.id) \
                      FROM (SELECT max(id) AS id FROM webhook) AS last
                        WHERE last.id > (SELECT last_value FROM webhook_id_seq);
                    RETURN NULL;
                END $$",
                "CREATE TRIGGER webhook_count BEFORE INSERT ON webhook FOR EACH STATEMENT \
                 EXECUTE FUNCTION webhook_count()",
            ],
        )
        .await
    }
}
