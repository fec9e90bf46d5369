//! The tables to move. They are read from the schema, so a new table or column needs no code here.

use sea_orm_migration::sea_orm::sqlx::sqlite::SqliteConnectOptions;
use sea_orm_migration::sea_orm::sqlx::{self, SqlitePool};

use super::{MoveError, source};

const COLUMNS: &str = r"SELECT own.name, own.strict, field.name, lower(field.type), field.pk > 0
    FROM pragma_table_list AS own, pragma_table_info(own.name) AS field
    WHERE own.type <> 'view' AND own.name <> 'seaql_migrations'
        AND own.name NOT LIKE 'sqlite\_%' ESCAPE '\'
    ORDER BY own.name, field.cid";

pub(super) struct Table {
    pub(super) name: String,
    pub(super) columns: Vec<Column>,
    /// Whether SQLite lets each column hold only values of its kind.
    is_strict: bool,
}

#[derive(PartialEq, Eq)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) kind: Kind,
    is_key: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Integer,
    Text,
    Bytes,
}

/// A value that is not null. Text counts as bytes, so that nothing repairs invalid UTF-8 unnoticed.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Value<'a> {
    Integer(i64),
    Bytes(&'a [u8]),
}

impl Table {
    /// The quoted names of all columns, for a statement.
    pub(super) fn column_list(&self) -> String {
        Vec::from_iter(self.columns.iter().map(Column::quoted)).join(", ")
    }

    /// The columns of the primary key, or all if there is none.
    pub(super) fn key(&self) -> impl Iterator<Item = &Column> {
        let has_key = self.columns.iter().any(|column| column.is_key);
        self.columns.iter().filter(move |column| column.is_key || !has_key)
    }
}

impl Column {
    pub(super) fn quoted(&self) -> String {
        format!("\"{}\"", self.name)
    }
}

/// Migrates a database in memory, because both sides are checked before they are migrated.
pub(super) async fn of_this_release() -> Result<Vec<Table>, MoveError> {
    let pool = source::open_once(SqliteConnectOptions::new().in_memory(true));
    source::migrate(&pool).await?;
    read(&pool).await
}

pub(super) async fn read(pool: &SqlitePool) -> Result<Vec<Table>, MoveError> {
    let columns: Vec<(String, bool, String, String, bool)> =
        sqlx::query_as(COLUMNS).fetch_all(pool).await.map_err(MoveError::of_source)?;
    let mut tables = Vec::<Table>::new();
    for (table, is_strict, name, kind, is_key) in columns {
        let kind = match kind.as_str() {
            "integer" => Kind::Integer,
            "text" => Kind::Text,
            "blob" => Kind::Bytes,
            _ => return Err(MoveError::NotInSchema(format!("the column {table}.{name}"))),
        };
        let column = Column { name, kind, is_key };
        match tables.last_mut().filter(|last| last.name == table) {
            Some(last) => last.columns.push(column),
            None => tables.push(Table { name: table, columns: vec![column], is_strict }),
        }
    }
    Ok(tables)
}

/// Names a table or a column that the move would leave behind.
pub(super) fn find_unknown(found: &[Table], known: &[Table]) -> Option<String> {
    found.iter().find_map(|Table { name, columns, .. }| {
        let Some(known) = known.iter().find(|known| known.name == *name) else {
            return Some(format!("the table {name}"));
        };
        let is_unknown = |column: &&Column| known.columns.iter().all(|it| it.name != column.name);
        columns.iter().find(is_unknown).map(|column| format!("the column {name}.{}", column.name))
    })
}

/// Names a table that the move would misread. SQLite reads a missing column as its name, and an
/// empty text in place of an integer would become null.
pub(super) fn find_altered(found: &[Table], known: &[Table]) -> Option<String> {
    let is_intact = |known: &Table| {
        let table = found.iter().find(|table| table.name == known.name && table.is_strict);
        table.is_some_and(|table| known.columns.iter().all(|it| table.columns.contains(it)))
    };
    known.iter().find(|known| !is_intact(known)).map(|known| known.name.clone())
}
