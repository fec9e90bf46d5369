//! Finds row level security at the start. Every statement on such a table would fail
//! ([`crate::session::safety_sql`]), and for a reservation only after its booking was made.

use sea_orm_migration::sea_orm::{ConnectionTrait, DatabaseBackend, DbErr, Statement};

use crate::own_tables;

/// Returns those of our tables whose policies apply to the current role.
pub(crate) async fn restricted_tables(db: &impl ConnectionTrait) -> Result<Vec<String>, DbErr> {
    if db.get_database_backend() != DatabaseBackend::Postgres {
        return Ok(Vec::new());
    }
    let find = format!(
        "SELECT oid::regclass::text FROM unnest(ARRAY({})) AS oid \
         WHERE row_security_active(oid) ORDER BY 1",
        own_tables::oids_sql()
    );
    let rows = db.query_all_raw(Statement::from_string(DatabaseBackend::Postgres, find)).await?;
    rows.iter().map(|row| row.try_get_by_index(0)).collect()
}
