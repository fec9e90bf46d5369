//! Deletes rows that an earlier read has found. On SQLite, a `DELETE` that searched for them itself
//! would hold the write lock while it passes over the rows that stay.

use super::sql::{Sql, guard, id_in_sql};
use super::{Database, StoreError};

/// Builds a statement for [`Database::delete_by_ids`] that deletes only rows that still meet
/// `condition`. It skips the rows that another process is deleting.
pub(crate) fn delete_by_ids_sql(name: &'static str, table: &str, condition: &str) -> Sql {
    let condition = guard(condition);
    let [is_listed, _] = id_in_sql("SELECT json_array_elements_text($1::text::json)::bigint");
    let [is_locked, _] =
        id_in_sql(&format!("SELECT id FROM {table} WHERE {is_listed} {{skip_locked}}"));
    let [postgres, sqlite] = [&*is_locked, "id IN (SELECT value FROM json_each($1))"]
        .map(|is_chosen| format!("DELETE FROM {table} WHERE {is_chosen} AND {condition}"));
    Sql::per_backend(name, &postgres, &sqlite)
}

impl Database {
    /// Returns the number of deleted rows. Without ids it takes no lock.
    pub(crate) async fn delete_by_ids(&self, sql: &Sql, ids: &[i64]) -> Result<u64, StoreError> {
        if ids.is_empty() {
            return Ok(0);
        }
        self.execute(sql, vec![serde_json::Value::from(ids).to_string().into()]).await
    }
}
