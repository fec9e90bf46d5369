//! Reads a row of SQLite as one value.
//!
//! sqlx copies each value on SQLite's thread and frees it on ours, under SQLite's global lock. With
//! one value for each column, the two threads would spend most of a move on that lock.
//!
//! An integer is written as `42;`, a text or blob with its length as `5;hello`, and null as `;`.

use sea_orm_migration::sea_orm::sqlx::Row as _;
use sea_orm_migration::sea_orm::sqlx::sqlite::SqliteRow;

use super::MoveError;
use super::table::{Kind, Table, Value};

/// A row of [`select_sql`].
pub(super) struct PackedRow(pub(super) SqliteRow);

/// The table must be `STRICT`. `concat` skips null, and copies any bytes as they are.
pub(super) fn select_sql(table: &Table, order: &str) -> String {
    let fields = table.columns.iter().map(|column| match column.kind {
        Kind::Integer => format!("{}, ';'", column.quoted()),
        Kind::Text | Kind::Bytes => format!("octet_length({0}), ';', {0}", column.quoted()),
    });
    let fields = Vec::from_iter(fields).join(", ");
    format!("SELECT rowid, concat({fields}) FROM {} ORDER BY {order}", table.name)
}

impl PackedRow {
    pub(super) fn rowid(&self) -> Result<i64, MoveError> {
        self.0.try_get(0).map_err(MoveError::of_source)
    }

    /// Returns one value for each column.
    pub(super) fn values(&self, table: &Table) -> Result<Vec<Option<Value<'_>>>, MoveError> {
        let packed = self.0.try_get(1).map_err(MoveError::of_source)?;
        unpack(packed, table)
            .ok_or_else(|| MoveError::Source(format!("a row of {} cannot be read", table.name)))
    }
}

fn unpack<'a>(mut packed: &'a [u8], table: &Table) -> Option<Vec<Option<Value<'a>>>> {
    let mut values = Vec::with_capacity(table.columns.len());
    for column in &table.columns {
        let end = packed.iter().position(|&byte| byte == b';')?;
        let number = str::from_utf8(&packed[..end]).ok()?;
        packed = &packed[end + 1..];
        values.push(match column.kind {
            _ if number.is_empty() => None,
            Kind::Integer => Some(Value::Integer(number.parse().ok()?)),
            Kind::Text | Kind::Bytes => {
                Some(Value::Bytes(packed.split_off(..number.parse().ok()?)?))
            }
        });
    }
    packed.is_empty().then_some(values)
}

#[cfg(test)]
mod tests {
    use sea_orm_migration::sea_orm::sqlx::sqlite::SqliteConnectOptions;
    use sea_orm_migration::sea_orm::sqlx::{self, AssertSqlSafe, SqlitePool};

    use super::super::{source, table};
    use super::*;

    async fn create_table() -> (SqlitePool, Table) {
        let pool = source::open_once(SqliteConnectOptions::new().in_memory(true));
        let create = "CREATE TABLE sample (a text, b integer, c blob)";
        sqlx::query(create).execute(&pool).await.unwrap();
        let table = table::read(&pool).await.unwrap().remove(0);
        (pool, table)
    }

    async fn newest_row(pool: &SqlitePool, table: &Table) -> PackedRow {
        let select = AssertSqlSafe(select_sql(table, "rowid DESC"));
        PackedRow(sqlx::query(select).fetch_one(pool).await.unwrap())
    }

    /// The comparison reads the source in the same way, so it would not notice a fault here.
    #[tokio::test]
    async fn every_value_comes_back_as_it_was_stored() {
        let (pool, table) = create_table().await;
        let every_byte = Vec::from_iter((0..=u8::MAX).cycle().take(10_000));
        let strings: [&[u8]; _] =
            [b"", b";", b"1;;", b"a\0b\0", b"\xff\xfe", "\u{feff}花子".as_bytes(), &every_byte];
        let strings = || strings.into_iter().map(Some).chain([None]);
        for (text, blob) in strings().flat_map(|text| strings().map(move |blob| (text, blob))) {
            for number in [None, Some(0), Some(i64::MIN), Some(i64::MAX)] {
                let insert = sqlx::query("INSERT INTO sample VALUES (CAST($1 AS text), $2, $3)");
                let stored = insert.bind(text).bind(number).bind(blob).execute(&pool).await;
                let row = newest_row(&pool, &table).await;
                assert_eq!(row.rowid().unwrap(), stored.unwrap().last_insert_rowid());
                assert_eq!(
                    row.values(&table).unwrap(),
                    [text.map(Value::Bytes), number.map(Value::Integer), blob.map(Value::Bytes)]
                );
            }
        }
    }

    #[tokio::test]
    async fn a_malformed_row_is_an_error() {
        let (pool, table) = create_table().await;
        for value in ["1.5", "two", "1;", "1;9"] {
            let insert = sqlx::query("INSERT INTO sample (b) VALUES ($1)");
            insert.bind(value).execute(&pool).await.unwrap();
            assert!(newest_row(&pool, &table).await.values(&table).is_err(), "{value}");
        }
    }
}
