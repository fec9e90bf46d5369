//! The entities and the files in `entity/tests/sql` show the schema that the migrations give.

use std::collections::BTreeSet;

use entity::tables::*;
use sea_orm::{
    ColumnTrait as _, ColumnType, ConnectionTrait as _, DatabaseBackend, EntityTrait,
    IdenStatic as _, Iterable as _, PrimaryKeyToColumn as _, Statement,
};

use crate::on_both_databases;
use crate::support::TestDatabase;

on_both_databases!(every_table_has_an_entity_with_all_its_columns, the_stored_schema_is_up_to_date);

async fn texts(fresh: &TestDatabase, postgres: &str, sqlite: &str) -> Vec<String> {
    let backend = fresh.raw.get_database_backend();
    let sql = if backend == DatabaseBackend::Postgres { postgres } else { sqlite };
    let rows = fresh.raw.query_all_raw(Statement::from_string(backend, sql)).await.unwrap();
    rows.iter().map(|row| row.try_get_by_index(0).unwrap()).collect()
}

/// One line per column, such as `job_run.job text key`.
fn columns_of<E: EntityTrait>(entity: E) -> Vec<String> {
    let describe = |column: E::Column| {
        let definition = column.def();
        let kind = match definition.get_column_type() {
            ColumnType::Integer | ColumnType::BigInteger => "number",
            ColumnType::String(_) | ColumnType::Text => "text",
            ColumnType::VarBinary(_) | ColumnType::Blob => "bytes",
            other => panic!("{other:?}"),
        };
        let is_key = E::PrimaryKey::iter().any(|key| key.into_column().as_str() == column.as_str());
        let role = match (is_key, definition.is_null()) {
            (true, _) => "key",
            (false, true) => "optional",
            (false, false) => "required",
        };
        format!("{}.{} {kind} {role}", entity.table_name(), column.as_str())
    };
    E::Column::iter().map(describe).collect()
}

async fn every_table_has_an_entity_with_all_its_columns(fresh: TestDatabase) {
    let entities = [
        columns_of(api_token::Entity),
        columns_of(api_token_use::Entity),
        columns_of(attempt_journal::Entity),
        columns_of(booking_reference::Entity),
        columns_of(booking_system::Entity),
        columns_of(broken_promise::Entity),
        columns_of(closed_order::Entity),
        columns_of(daily_count::Entity),
        columns_of(failed_cancellation::Entity),
        columns_of(idempotency_key::Entity),
        columns_of(job_run::Entity),
        columns_of(operator_action::Entity),
        columns_of(origin_change::Entity),
        columns_of(origin_period::Entity),
        columns_of(refresh_finding::Entity),
        columns_of(refresh_run::Entity),
        columns_of(reservation::Entity),
        columns_of(server_settings::Entity),
        columns_of(standing_booking::Entity),
        columns_of(waiting_key::Entity),
        columns_of(webhook::Entity),
        columns_of(webhook::event::Entity),
        columns_of(withdrawal::Entity),
    ];
    // On PostgreSQL, a unique index that compares bytes stands for a primary key of text.
    let postgres = "SELECT relname || '.' || attname || CASE atttypid::regtype::text \
         WHEN 'bigint' THEN ' number' WHEN 'integer' THEN ' number' WHEN 'text' THEN ' text' \
         WHEN 'bytea' THEN ' bytes' ELSE ' other' END || CASE WHEN EXISTS (SELECT FROM pg_index \
         WHERE indrelid = attrelid AND attnum = ANY (indkey) AND (indisprimary OR indisunique \
         AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = attrelid AND indisprimary))) \
         THEN ' key' \
         WHEN attnotnull THEN ' required' ELSE ' optional' END \
         FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid WHERE relkind = 'r' \
         AND relnamespace = 'public'::regnamespace AND attnum > 0 AND NOT attisdropped";
    let sqlite = "SELECT t.name || '.' || c.name || CASE upper(c.type) WHEN 'INTEGER' \
         THEN ' number' WHEN 'TEXT' THEN ' text' WHEN 'BLOB' THEN ' bytes' ELSE ' other' END \
         || CASE WHEN pk > 0 THEN ' key' WHEN \"notnull\" THEN ' required' ELSE ' optional' END \
         FROM sqlite_schema AS t, pragma_table_info(t.name) AS c \
         WHERE t.type = 'table' AND t.name NOT LIKE 'sqlite_%'";
    let mut migrated = BTreeSet::from_iter(texts(&fresh, postgres, sqlite).await);
    migrated.retain(|column| !column.starts_with("seaql_migrations."));
    // Only 0.19.0 uses these. No statement may name them, so that the next release can drop them.
    migrated.remove("idempotency_key.unsent_rejections number optional");
    migrated.remove("server_settings.retry_accepted_for_ms number optional");
    let entities = BTreeSet::from_iter(entities.concat());
    assert!(
        entities == migrated,
        "only in the entities: {:#?}\nonly in the database: {:#?}",
        Vec::from_iter(entities.difference(&migrated)),
        Vec::from_iter(migrated.difference(&entities))
    );
}

/// PostgreSQL's versions print expressions differently, so its file has only the names of
/// constraints, triggers and functions. SQLite's file has their text.
async fn the_stored_schema_is_up_to_date(fresh: TestDatabase) {
    let postgres = "SELECT text FROM (SELECT relname::text AS name, 0 AS rank, \
         'CREATE TABLE ' || relname || E' (\\n' || (SELECT string_agg('    ' || attname || ' ' \
         || format_type(atttypid, atttypmod) || CASE WHEN attcollation > 100 THEN ' COLLATE ' \
         || attcollation::regcollation ELSE '' END || CASE WHEN attnotnull THEN ' NOT NULL' \
         ELSE '' END || coalesce(' DEFAULT ' || pg_get_expr(adbin, adrelid), '') \
         || CASE WHEN attidentity <> '' THEN ' GENERATED ALWAYS AS IDENTITY' ELSE '' END, \
         E',\\n' ORDER BY attnum) FROM pg_attribute LEFT JOIN pg_attrdef ON adrelid = attrelid \
         AND adnum = attnum WHERE attrelid = pg_class.oid AND attnum > 0 AND NOT attisdropped) \
         || E'\\n);' AS text FROM pg_class WHERE relkind = 'r' \
         AND relnamespace = 'public'::regnamespace \
         UNION ALL SELECT tablename, 1, replace(indexdef, 'public.', '') || ';' FROM pg_indexes \
         WHERE schemaname = 'public' \
         UNION ALL SELECT conrelid::regclass::text, 2, '-- constraint ' || conname \
         FROM pg_constraint WHERE contype IN ('c', 'f') AND connamespace = 'public'::regnamespace \
         UNION ALL SELECT tgrelid::regclass::text, 3, '-- trigger ' || tgname FROM pg_trigger \
         WHERE NOT tgisinternal \
         UNION ALL SELECT '~', 4, '-- function ' || proname FROM pg_proc \
         WHERE pronamespace = 'public'::regnamespace) AS objects \
         WHERE name <> 'seaql_migrations' ORDER BY name COLLATE \"C\", rank, text COLLATE \"C\"";
    let sqlite = "SELECT sql || ';' FROM sqlite_schema WHERE sql IS NOT NULL \
         AND tbl_name <> 'seaql_migrations' AND tbl_name NOT LIKE 'sqlite_%' \
         ORDER BY tbl_name, type <> 'table', type, name";
    let objects = texts(&fresh, postgres, sqlite).await.join("\n");
    let schema = format!(
        "-- The schema that the migrations give. Generated by `make sql`; do not edit.\n{}\n",
        objects.replace("CREATE TABLE", "\nCREATE TABLE")
    );
    match fresh.raw.get_database_backend() {
        DatabaseBackend::Postgres => expect_test::expect_file!["../sql/schema.postgres.sql"],
        _ => expect_test::expect_file!["../sql/schema.sqlite.sql"],
    }
    .assert_eq(&schema);
}
