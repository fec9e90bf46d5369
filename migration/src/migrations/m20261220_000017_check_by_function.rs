//! On PostgreSQL, a function checks the rows of the two tables that every reservation writes. The
//! rules are those of the CHECKs that it replaces.
//!
//! PostgreSQL reads the text of each CHECK anew in every statement that writes, which took half of
//! the instructions of a single reservation. It compiles a function once per session. On SQLite,
//! CHECKs cost nothing.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// Every row that is there obeys the rules already. NOT VALID means that it is not read again,
/// which would block all requests meanwhile.
const REPLACE: &str = "DO $do$ DECLARE rules text; drops text; columns text; parameters text; BEGIN
    SELECT string_agg(format('(%s)', pg_get_expr(conbin, conrelid)), ' AND ' \
      ORDER BY conname), string_agg(format('DROP CONSTRAINT %I', conname), ', ')
        INTO rules, drops FROM pg_constraint WHERE conrelid = '{table}'::regclass AND contype = 'c';
    SELECT string_agg(attname, ', ' ORDER BY attnum), \
      string_agg(format('%s %s', attname, atttypid::regtype), ', ' ORDER BY attnum)
        INTO columns, parameters FROM pg_attribute WHERE attrelid = '{table}'::regclass
        AND attnum IN (SELECT unnest(conkey) FROM pg_constraint \
          WHERE conrelid = '{table}'::regclass AND contype = 'c');
    EXECUTE format('CREATE FUNCTION {table}_is_valid(%s) RETURNS boolean \
      LANGUAGE plpgsql IMMUTABLE AS $$ BEGIN RETURN %s; END $$', parameters, rules);
    GRANT EXECUTE ON FUNCTION {table}_is_valid TO PUBLIC;
    EXECUTE format('ALTER TABLE {table} %s, ADD CONSTRAINT {table}_is_valid \
      CHECK ({table}_is_valid(%s)) NOT VALID', drops, columns);
END $do$";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        let replace = |table| REPLACE.replace("{table}", table);
        crate::run(
            manager,
            &[
                // Requests queue behind these locks while they wait for a long reader, so they wait
                // briefly, and `up` tries again.
                "SET LOCAL lock_timeout = '500ms'",
                &replace("idempotency_key"),
                &replace("reservation"),
                "SET LOCAL lock_timeout TO DEFAULT",
            ],
        )
        .await
    }
}
