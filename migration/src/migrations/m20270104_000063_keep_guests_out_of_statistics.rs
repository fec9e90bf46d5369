//! PostgreSQL keeps no statistics of the columns with personal data. They hold sample values, so
//! `pg_stats` showed names after their erasure. No statement finds its rows by these columns.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// A change that gets between two of these locks makes the try fail, so they are taken together.
const LOCK: &str =
    "LOCK TABLE idempotency_key, reservation, failed_cancellation IN ACCESS EXCLUSIVE MODE";

const COLUMNS: [(&str, &str); 8] = [
    ("idempotency_key", "request"),
    ("idempotency_key", "change_to"),
    ("idempotency_key", "answer_body"),
    ("idempotency_key", "unchecked_refusal"),
    ("reservation", "reserved_by"),
    ("reservation", "note"),
    ("reservation", "extras"),
    ("failed_cancellation", "detail"),
];

/// `SET STATISTICS 0` alone would keep the present statistics forever. A change to the same type
/// deletes them, and reads no row.
///
/// A column keeps its statistics if a user's object depends on it. PostgreSQL refuses the change
/// under a view, a trigger or a policy. It would also rebuild an index with an expression or a
/// condition, and test a validated constraint again, while all requests wait. The exception is for
/// a user's table that stores our rows in one column.
const FORGET: &str = "DO $$ DECLARE same_type text; BEGIN
    SELECT format_type(atttypid, atttypmod)
        || coalesce(' COLLATE ' || nullif(attcollation, 0)::regcollation, '') INTO same_type
    FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attname = '{column}'
    AND NOT EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_class'::regclass
        AND refobjid = attrelid AND refobjsubid = attnum
        AND NOT (classid = 'pg_constraint'::regclass
            AND objid IN (SELECT oid FROM pg_constraint WHERE contype = 'n' OR NOT convalidated))
        AND NOT (classid = 'pg_class'::regclass
            AND objid IN (SELECT indexrelid FROM pg_index WHERE indexprs IS NULL
                AND indpred IS NULL AND indisvalid)));
    IF FOUND THEN
        EXECUTE 'ALTER TABLE {table} ALTER {column} TYPE ' || same_type
            || ', ALTER {column} SET STATISTICS 0';
    END IF;
EXCEPTION WHEN feature_not_supported THEN NULL;
END $$";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        let statements = COLUMNS
            .map(|(table, column)| FORGET.replace("{table}", table).replace("{column}", column));
        let ddl = Vec::from_iter([LOCK].into_iter().chain(statements.iter().map(String::as_str)));
        // Like a new column, this waits only briefly for its locks.
        crate::add_columns(manager, &ddl).await
    }
}
