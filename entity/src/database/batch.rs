//! Many rows in one statement, for either database.

use std::sync::OnceLock;

use sea_orm::sea_query::ArrayType;
use sea_orm::sqlx::Arguments as _;
use sea_orm::sqlx::error::BoxDynError;
use sea_orm::sqlx::postgres::PgArguments;
use sea_orm::{DatabaseBackend, QueryResult, Statement, Value};

use super::sql::Sql;
use super::{Planning, StoreError};

/// A statement over a table named `batch`, which holds one row per entry. On SQLite it may be
/// several, with a semicolon between them.
///
/// PostgreSQL takes one array per column, so the text does not depend on the number of rows and is
/// prepared once. SQLite has no arrays; it takes a list of `VALUES`. Empty rows fill it up to a
/// power of two, so that few texts have to be prepared.
///
/// The first column finds the rows of a table: write `WHERE key = first AND ...` or
/// `key IN (SELECT first FROM batch)` (see [`with_index_lookups`]). Every other column may be NULL.
pub(crate) struct BatchSql<const COLUMNS: usize> {
    columns: [(&'static str, ColumnType); COLUMNS],
    statement: Sql,
    /// On PostgreSQL.
    for_one_row: Sql,
    /// The texts for SQLite: for one row, two, four, eight, and so on.
    filled: [OnceLock<String>; 32],
}

/// A [`BatchSql`] with its rows.
pub(crate) struct Batch {
    pub(super) name: &'static str,
    pub(super) planning: Planning,
    pub(super) statement: Statement,
}

/// Runs batches: the database commits them, a transaction does so together with its other
/// statements.
pub(crate) trait WriteBatches: Sync {
    fn backend(&self) -> DatabaseBackend;

    /// Returns the rows of each statement. On PostgreSQL, a database commits each batch by itself.
    fn write_batches(
        &self,
        batches: Vec<Batch>,
    ) -> impl Future<Output = Result<Vec<Vec<QueryResult>>, StoreError>> + Send;
}

/// Between the statements for SQLite.
pub(super) const SEPARATOR: char = ';';

/// Limits how long a batch waits for locks on PostgreSQL: a row that somebody keeps locked must not
/// hold up the others. It applies to this statement only.
const LIMIT_LOCKS: &str = "set_config('lock_timeout', '1s', true)";

/// Type of a column.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ColumnType {
    Bytes,
    Text,
    Number,
}

impl ColumnType {
    const fn postgres_type(self) -> (ArrayType, &'static str) {
        match self {
            Self::Bytes => (ArrayType::Bytes, "bytea"),
            Self::Text => (ArrayType::String, "text"),
            Self::Number => (ArrayType::BigInt, "bigint"),
        }
    }
}

impl<const COLUMNS: usize> BatchSql<COLUMNS> {
    /// Each template follows the definition of `batch`: a statement, or a comma and further common
    /// table expressions.
    pub(crate) fn new(
        name: &'static str,
        columns: [(&'static str, ColumnType); COLUMNS],
        postgres: &str,
        sqlite: &str,
    ) -> Self {
        let names = columns.map(|(name, _)| name).join(", ");
        let values = |array: &str| {
            let values = columns
                .iter()
                .enumerate()
                .map(|(i, (_, kind))| format!("${}::{}{array}", i + 1, kind.postgres_type().1));
            values.collect::<Vec<_>>().join(", ")
        };
        let many = format!(
            "WITH batch({names}) AS (SELECT item.* \
             FROM {LIMIT_LOCKS}, unnest({}) AS item){}",
            values("[]"),
            with_index_lookups(postgres, columns[0].0)
        );
        // If `batch` calls no function, PostgreSQL puts its values where they are used, and has a
        // plain statement. That takes a fifth less time.
        let limited = postgres.replacen("FROM batch", &format!("FROM {LIMIT_LOCKS}, batch"), 1);
        let one =
            format!("WITH batch({names}) AS NOT MATERIALIZED (SELECT {}){limited}", values(""));
        let with_rows = |statement| {
            let given = format!("given({names}) AS (VALUES {{rows}})");
            let first = columns[0].0;
            format!(
                "WITH {given}, batch AS (SELECT * FROM given WHERE {first} IS NOT NULL){statement}"
            )
        };
        let sqlite =
            sqlite.split(SEPARATOR).map(with_rows).collect::<Vec<_>>().join(&SEPARATOR.to_string());
        Self {
            columns,
            statement: Sql::per_backend(name, &many, &sqlite),
            for_one_row: Sql::new(name, &one),
            filled: [const { OnceLock::new() }; 32],
        }
    }

    /// See [`Sql::in_index_order_unprepared`].
    pub(crate) fn in_index_order_unprepared(self) -> Self {
        Self { statement: self.statement.in_index_order_unprepared(), ..self }
    }

    #[cfg(test)]
    pub(crate) fn postgres_forms(&self) -> Vec<(&str, Planning)> {
        let text = |form| Sql::text(form, DatabaseBackend::Postgres);
        [&self.statement, &self.for_one_row]
            .map(|form| (text(form), self.statement.planning))
            .into()
    }

    pub(super) const fn name(&self) -> &'static str {
        self.statement.name
    }

    /// All forms of the statement, for the snapshot.
    #[cfg(test)]
    pub(crate) fn text(&self, backend: DatabaseBackend) -> String {
        let many = self.statement.text(backend);
        let one = self.for_one_row.text(backend);
        if backend == DatabaseBackend::Postgres {
            format!("{many};\n-- for one row\n{one}")
        } else {
            many.into()
        }
    }

    pub(crate) fn batch(&self, backend: DatabaseBackend, rows: Vec<[Value; COLUMNS]>) -> Batch {
        let Sql { name, planning, .. } = self.statement;
        Batch { name, planning, statement: self.with_rows(backend, rows) }
    }

    pub(super) fn with_rows(
        &self,
        backend: DatabaseBackend,
        rows: Vec<[Value; COLUMNS]>,
    ) -> Statement {
        let text = self.statement.text(backend);
        if backend == DatabaseBackend::Postgres {
            if rows.len() == 1 {
                return self.for_one_row.with_values(backend, rows.into_iter().flatten().collect());
            }
            let mut arrays = self.columns.map(|_| Vec::with_capacity(rows.len()));
            for row in rows {
                for (array, value) in arrays.iter_mut().zip(row) {
                    array.push(value);
                }
            }
            let values = arrays.into_iter().zip(self.columns);
            let values = values.map(|(array, (_, kind))| {
                Value::Array(kind.postgres_type().0, Some(Box::new(array)))
            });
            return Statement::from_sql_and_values(backend, text, values);
        }
        let count = rows.len().next_power_of_two();
        let fill = || {
            text.replace(
                "{rows}",
                &vec![format!("({})", ["?"; COLUMNS].join(", ")); count].join(", "),
            )
        };
        let text = self.filled[count.trailing_zeros() as usize].get_or_init(fill);
        let mut values: Vec<Value> = rows.into_iter().flatten().collect();
        values.resize(count * COLUMNS, Value::BigInt(None));
        // Each statement has a list of its own.
        let values = std::iter::repeat_n(values, text.matches(SEPARATOR).count() + 1).flatten();
        Statement::from_sql_and_values(backend, text, values)
    }
}

/// Makes PostgreSQL look up each row of a batch in the table's index.
///
/// For a join with `=`, the planner may read the whole table in the order of that index. It prefers
/// that if the statistics show only a few rows, and the session keeps the plan while the table
/// grows. `= ANY` gives it no order to use, so only the lookup remains.
fn with_index_lookups(template: &str, first_column: &str) -> String {
    let rows = format!("(SELECT {first_column} FROM batch)");
    template
        .replace(&format!("= {first_column} AND"), &format!("= ANY (ARRAY[{first_column}]) AND"))
        .replace(&format!("IN {rows}"), &format!("= ANY (ARRAY{rows})"))
}

/// Encodes the arrays of a batch for PostgreSQL. sea-query's own encoder panics if an array
/// contains NULL.
pub(super) fn encode_arrays(columns: &[Value]) -> Result<PgArguments, BoxDynError> {
    let mut arguments = PgArguments::default();
    for column in columns {
        match column {
            Value::Array(ArrayType::BigInt, Some(values)) => {
                arguments.add(elements(values, |value| match value {
                    Value::BigInt(number) => Some(*number),
                    _ => None,
                })?)
            }
            Value::Array(ArrayType::String, Some(values)) => {
                arguments.add(elements(values, |value| match value {
                    Value::String(text) => Some(text.as_deref()),
                    _ => None,
                })?)
            }
            Value::Array(ArrayType::Bytes, Some(values)) => {
                arguments.add(elements(values, |value| match value {
                    Value::Bytes(bytes) => Some(bytes.as_deref()),
                    _ => None,
                })?)
            }
            _ => Err(WRONG_TYPE.into()),
        }?;
    }
    Ok(arguments)
}

const WRONG_TYPE: &str = "a value of a batch does not have the type of its column";

/// `read` returns `None` for a value of another type.
fn elements<'a, T>(
    values: &'a [Value],
    read: impl Fn(&'a Value) -> Option<Option<T>>,
) -> Result<Vec<Option<T>>, &'static str> {
    values.iter().map(|value| read(value).ok_or(WRONG_TYPE)).collect()
}
