//! The text of a statement, built once per process for each of the two databases.

use sea_orm::{DatabaseBackend, Iden, Iterable, Statement, Value};
use uuid::Uuid;

use super::Planning;

/// One statement. Its name appears in logs and names its crash points.
///
/// A template may contain these placeholders, which stand for what the two databases do
/// differently:
///
/// - `{now}`: the database's clock in milliseconds since the Unix epoch.
/// - `{skip_locked}`: several processes share the rows of a table; each skips what another one
///   holds.
/// - `{for_update}`: locks the rows that are read until the transaction ends. SQLite has one writer
///   at a time and needs neither.
/// - `{by_bytes}` after a text: compares and sorts it by its bytes. SQLite always does. An order
///   that followed the rules of the operating system would change with its C library, and could not
///   use our indexes.
/// - `{in_due}` after a column: the query `due`, which has one column, gives its value. With `IN`,
///   PostgreSQL may begin with all rows of the table.
/// - `{with_id}` after the columns of an `INSERT`: the statement gives the row its id ([`ROW_ID`]).
pub(crate) struct Sql {
    pub(super) name: &'static str,
    pub(super) planning: Planning,
    postgres: String,
    sqlite: String,
}

/// `extract` would compute with `numeric`, which is slower.
const POSTGRES_NOW: &str = "(date_part('epoch', statement_timestamp()) * 1000)::bigint";
const SQLITE_NOW: &str = "CAST(round(unixepoch('subsec') * 1000) AS INTEGER)";

/// The database's clock as an expression for sea-orm's query builder.
pub(crate) fn now(backend: DatabaseBackend) -> &'static str {
    if backend == DatabaseBackend::Postgres { POSTGRES_NOW } else { SQLITE_NOW }
}

/// The id of a new row is this and one of [`tie_breaker`]: rows of different moments never get the
/// same one. We do not let the database count, because PostgreSQL begins at 1 again in a copy that
/// logical replication has made.
pub(crate) const ROW_ID: &str = "{now} * 1000000";

/// Tells apart the rows that are written in the same millisecond.
pub(crate) fn tie_breaker() -> impl Iterator<Item = i64> {
    let first = Uuid::new_v4().as_u128() % 1_000_000;
    (first..).map(|tie| i64::try_from(tie % 1_000_000).unwrap_or_default())
}

/// Makes `condition` a guard: the database tests it on each row, but uses no index for it.
///
/// Statistics from a quiet time tell PostgreSQL that a partial index is empty. It then prefers that
/// index even to the primary key, and reads a whole backlog to find one row.
pub(crate) fn guard(condition: &str) -> String {
    format!("({condition}) IS TRUE")
}

/// Returns the condition that the query `ids` gives the row's id, for PostgreSQL and for SQLite.
/// With `IN`, PostgreSQL may begin with all rows of the table.
pub(crate) fn id_in_sql(ids: &str) -> [String; 2] {
    [format!("id = ANY (ARRAY({ids}))"), format!("id IN ({ids})")]
}

/// Lists the columns of an entity. A prepared statement with `*` would break when a later release
/// adds a column under this process.
pub(crate) fn column_list<Column: Iden + Iterable>() -> String {
    Column::iter().map(|column| column.unquoted().to_owned()).collect::<Vec<_>>().join(", ")
}

impl Sql {
    pub(crate) fn new(name: &'static str, template: &str) -> Self {
        Self::per_backend(name, template, template)
    }

    /// A statement whose templates differ.
    pub(crate) fn per_backend(name: &'static str, postgres: &str, sqlite: &str) -> Self {
        let placeholders = [
            ("{now}", POSTGRES_NOW, SQLITE_NOW),
            ("{skip_locked}", "FOR UPDATE SKIP LOCKED", ""),
            ("{for_update}", "FOR UPDATE", ""),
            ("{by_bytes}", " COLLATE \"C\"", ""),
            ("{in_due}", "= ANY (ARRAY(SELECT * FROM due))", "IN (SELECT * FROM due)"),
            ("{with_id}", "OVERRIDING SYSTEM VALUE", ""),
        ];
        let (mut postgres, mut sqlite) = (postgres.to_owned(), sqlite.to_owned());
        for (placeholder, on_postgres, on_sqlite) in placeholders {
            postgres = postgres.replace(placeholder, on_postgres);
            sqlite = sqlite.replace(placeholder, on_sqlite);
        }
        Self { name, planning: Planning::Statistics, postgres, sqlite }
    }

    /// The statement runs with [`Planning::IndexOrder`].
    pub(crate) fn in_index_order(self) -> Self {
        Self { planning: Planning::IndexOrder, ..self }
    }

    /// The statement runs with [`Planning::IndexOrderUnprepared`].
    pub(crate) fn in_index_order_unprepared(self) -> Self {
        Self { planning: Planning::IndexOrderUnprepared, ..self }
    }

    /// Returns the text of each form, and how PostgreSQL plans it.
    #[cfg(test)]
    pub(crate) fn postgres_forms(&self) -> Vec<(&str, Planning)> {
        vec![(&self.postgres, self.planning)]
    }

    pub(crate) fn text(&self, backend: DatabaseBackend) -> &str {
        if backend == DatabaseBackend::Postgres { &self.postgres } else { &self.sqlite }
    }

    pub(super) fn with_values(&self, backend: DatabaseBackend, values: Vec<Value>) -> Statement {
        Statement::from_sql_and_values(backend, self.text(backend), values)
    }
}

/// Declares a statement whose text is built on first use, and adds it to the snapshots in
/// `entity/tests/sql`.
macro_rules! statement {
    ($visibility:vis $name:ident = $label:expr, $($template:tt)*) => {
        statement!($visibility $name as Sql, Sql::new($label, &format!($($template)*)));
    };
    ($visibility:vis $name:ident as $kind:ty, $build:expr) => {
        $visibility static $name: std::sync::LazyLock<$kind> = std::sync::LazyLock::new(|| $build);
        #[cfg(test)]
        inventory::submit!($crate::database::snapshot::RegisteredStatement {
            name: concat!(module_path!(), "::", stringify!($name)),
            text: |backend| $name.text(backend).into(),
            postgres_forms: || $name.postgres_forms(),
        });
    };
}
pub(crate) use statement;
