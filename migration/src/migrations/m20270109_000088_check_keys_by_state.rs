//! On PostgreSQL, the check of a key tests the same rules with half the instructions.
//!
//! Each statement reads the text of the CHECK anew, so it passes the row and not 18 columns. Each
//! transaction prepares the expressions that it reaches, so there is one for each state.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const IN_EVERY_STATE: &str = "key.attempt >= 1 AND key.looks >= 0
    AND length(key.digest) = 32 AND length(key.fingerprint) = 32
    AND key.operation = CASE
        WHEN key.reference <> key.reservation_id AND key.change_to IS NULL THEN 'cancelReservation'
        WHEN key.reference <> key.reservation_id THEN 'changeReservation'
        WHEN key.change_to IS NULL THEN 'createReservation'
    END";

/// `RETURN` takes `IS TRUE`, because a CHECK would accept a null.
const BY_STATE: [(&str, &str); 4] = [
    (
        "in_progress",
        "num_nulls(key.lease_token, key.lease_until_ms) = 0
        AND num_nonnulls(key.answer_status, key.answer_body, key.completed_at_ms,
            key.expires_at_ms, key.next_look_at_ms) = 0",
    ),
    (
        "completed",
        "num_nulls(key.answer_body, key.completed_at_ms, key.expires_at_ms) = 0
        AND num_nonnulls(key.lease_until_ms, key.lease_ended_at_ms, key.next_look_at_ms) = 0
        AND key.answer_status BETWEEN 200 AND 499
        AND (key.answer_status = 204
            OR key.answer_content_type IS NOT NULL AND length(key.answer_body) > 0)",
    ),
    (
        "released",
        "num_nonnulls(key.expires_at_ms, key.next_look_at_ms) = 1
        AND num_nonnulls(key.answer_status, key.answer_body, key.completed_at_ms,
            key.lease_until_ms, key.lease_ended_at_ms) = 0",
    ),
    (
        "outcome_unknown",
        "(key.lease_until_ms IS NULL OR key.lease_token IS NOT NULL)
        AND num_nonnulls(key.answer_status, key.answer_body, key.completed_at_ms,
            key.expires_at_ms, key.lease_ended_at_ms) = 0",
    ),
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        let branches = BY_STATE.map(|(state, rules)| {
            format!(
                "IF key.state = '{state}' THEN
                    RETURN ({rules} AND {IN_EVERY_STATE}) IS TRUE;
                END IF;"
            )
        });
        let function = format!(
            "CREATE FUNCTION idempotency_key_is_valid(key record) RETURNS boolean
                LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN {} RETURN false; END $$",
            branches.join("\n")
        );
        let statements = [
            // Requests queue behind this lock, so it waits briefly, and `up` tries again.
            "SET LOCAL lock_timeout = '500ms'",
            "ALTER TABLE idempotency_key DROP CONSTRAINT idempotency_key_is_valid",
            // An administrator's copy of the table may still use the old function.
            "DO $$ BEGIN DROP FUNCTION idempotency_key_is_valid;
                EXCEPTION WHEN dependent_objects_still_exist THEN NULL; END $$",
            &function,
            "GRANT EXECUTE ON FUNCTION idempotency_key_is_valid(record) TO PUBLIC",
            // The stored rows obey the rules, and reading them would block all requests.
            "ALTER TABLE idempotency_key ADD CONSTRAINT idempotency_key_is_valid
                CHECK (idempotency_key_is_valid(idempotency_key)) NOT VALID",
            "SET LOCAL lock_timeout TO DEFAULT",
        ];
        crate::run(manager, &statements).await
    }
}
