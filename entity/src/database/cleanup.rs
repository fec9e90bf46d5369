//! Lets the cleanup search with plain reads. On SQLite, a `DELETE` that searched for its rows itself
//! would hold the write lock while it passes over the rows that stay.

use sea_orm::{DatabaseBackend, Value};

use super::sql::{Sql, guard, id_in_sql};
use super::{Access, Database, StoreError};

/// Returns the condition that `$1`, an [`id_list`], has the row's id, for PostgreSQL and for SQLite.
/// PostgreSQL first locks the rows with the clause `lock`.
pub(crate) fn is_listed_sql(table: &str, lock: &str) -> [String; 2] {
    let [is_listed, _] = id_in_sql("SELECT json_array_elements_text($1::text::json)::bigint");
    let [is_locked, _] = id_in_sql(&format!("SELECT id FROM {table} WHERE {is_listed} {lock}"));
    [is_locked, "id IN (SELECT value FROM json_each($1))".into()]
}

pub(crate) fn id_list(ids: &[i64]) -> Value {
    serde_json::Value::from(ids).to_string().into()
}

/// Builds a statement for [`Database::delete_by_ids`] that deletes only rows that still meet
/// `condition`. It skips the rows that another process is deleting.
pub(crate) fn delete_by_ids_sql(name: &'static str, table: &str, condition: &str) -> Sql {
    let condition = guard(condition);
    let [postgres, sqlite] = is_listed_sql(table, "{skip_locked}")
        .map(|is_chosen| format!("DELETE FROM {table} WHERE {is_chosen} AND {condition}"));
    Sql::per_backend(name, &postgres, &sqlite)
}

impl Database {
    /// Whether a write can be left out, because `search` finds no row for it. The next run finds a
    /// row that appears meanwhile. PostgreSQL needs no search, because a write locks only its rows.
    pub(crate) async fn can_skip_write(
        &self,
        search: &Sql,
        values: Vec<Value>,
    ) -> Result<bool, StoreError> {
        if self.backend() == DatabaseBackend::Postgres {
            return Ok(false);
        }
        let statement = search.with_values(self.backend(), values);
        Ok(self.query(search.name, search.planning, Access::Read, &statement).await?.is_empty())
    }

    /// Returns the number of deleted rows. Without ids it takes no lock.
    pub(crate) async fn delete_by_ids(&self, sql: &Sql, ids: &[i64]) -> Result<u64, StoreError> {
        if ids.is_empty() {
            return Ok(0);
        }
        self.execute(sql, vec![id_list(ids)]).await
    }
}
