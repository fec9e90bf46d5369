//! On PostgreSQL, the trigger on the keys writes the same events with fewer instructions. This is
//! the whole function, which earlier migrations had changed piece by piece.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// The function runs with its owner's rights, and anybody may attach it to a table. So it finds the
/// tables in its own schema, and not in `TG_TABLE_SCHEMA`.
///
/// The counter of events is behind in a copy that logical replication has made, so it catches up.
///
/// Reading the order number from the reservation is cheaper than parsing the request. A canonical
/// request begins with that number if it has one. No other is parsed, so an unreadable one can still
/// be settled.
const FUNCTION: &str = r#"CREATE OR REPLACE FUNCTION webhook_event() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    now_ms bigint := date_part('epoch', statement_timestamp()) * 1000;
BEGIN
    PERFORM set_config('search_path',
            (pg_identify_object('pg_proc'::regclass, tgfoid, 0)).schema || ', pg_temp', true)
        FROM pg_trigger WHERE tgrelid = TG_RELID AND tgname = TG_NAME;
    IF NOT EXISTS (SELECT FROM keys_after JOIN webhook USING (account)) THEN
        RETURN NULL;
    END IF;
    PERFORM setval('webhook_event_id_seq', max(id)) FROM webhook_event
        HAVING max(id) > (SELECT last_value FROM webhook_event_id_seq);
    INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, key_id,
            client_reference, created_at_ms, next_attempt_at_ms)
        SELECT id,
            CASE
                WHEN key.state = 'outcome_unknown' THEN 'reservation.outcome_unknown'
                WHEN key.state = 'released' THEN 'reservation.not_booked'
                WHEN key.answer_status = 201 THEN 'reservation.confirmed'
                WHEN key.answer_status = 200 THEN 'reservation.changed'
                WHEN key.answer_status = 204 THEN 'reservation.cancelled'
                ELSE 'reservation.rejected'
            END,
            key.operation, key.reservation_id, key.reference,
            coalesce(
                (SELECT nullif(client_reference, '') FROM reservation
                    WHERE reservation.id COLLATE "C" = key.reservation_id),
                CASE WHEN key.operation = 'createReservation'
                    AND position('{"client_reference":' IN key.request) = 1
                    THEN convert_from(key.request, 'UTF8')::json ->> 'client_reference'
                END),
            now_ms, now_ms
        FROM webhook, keys_after AS key JOIN keys_before AS before USING (digest)
        WHERE webhook.account = key.account AND key.state <> 'in_progress'
            AND (key.state <> 'released' OR key.next_look_at_ms IS NULL)
            AND (key.state <> before.state
                OR (key.state = 'released' AND before.next_look_at_ms IS NOT NULL));
    RETURN NULL;
END $$"#;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        crate::run(manager, &[FUNCTION]).await
    }
}
