//! Tells our tables from those of other applications in the same schema of PostgreSQL.

const NAMES: &[&str] = &[
    "api_token",
    "api_token_use",
    "attempt_journal",
    "booking_reference",
    "booking_system",
    "broken_promise",
    "closed_order",
    "daily_count",
    "failed_cancellation",
    "idempotency_key",
    "job_run",
    "operator_action",
    "origin_change",
    "origin_period",
    "refresh_finding",
    "refresh_run",
    "reservation",
    "seaql_migrations",
    "server_settings",
    "standing_booking",
    "waiting_key",
    "webhook",
    "webhook_event",
    "withdrawal",
];

/// Returns a query for the `oid` of each of our tables that exists.
pub(crate) fn oids_sql() -> String {
    format!(
        "SELECT pg_class.oid FROM pg_class JOIN pg_namespace ON pg_namespace.oid = relnamespace \
         WHERE nspname = current_schema() AND relname = ANY ('{{{}}}')",
        NAMES.join(",")
    )
}
