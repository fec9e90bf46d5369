//! Reads a table from both sides in the order of its key, and compares every value.

use futures_util::TryStreamExt as _;
use sea_orm_migration::sea_orm::sqlx::postgres::PgRow;
use sea_orm_migration::sea_orm::sqlx::{self, AssertSqlSafe, Row as _};

use super::packed_row::PackedRow;
use super::source::Source;
use super::table::{Column, Kind, Table, Value};
use super::target::Target;
use super::{MoveError, Progress, Report};

const ROWS_PER_REPORT: usize = 5000;

pub(super) async fn table(
    source: &Source,
    target: &mut Target,
    table: &Table,
    report: Report<'_>,
) -> Result<(), MoveError> {
    let total = source.count(table).await?;
    let order = Vec::from_iter(table.key().map(Column::quoted)).join(", ");
    let mut originals = source.rows(table, &order);
    let copies = sqlx::query(AssertSqlSafe(select_copies(table))).fetch(&mut target.connection);
    let mut copies = copies.map_err(MoveError::of_target);
    let mut done = 0;
    while let Some(original) = originals.try_next().await? {
        if done % ROWS_PER_REPORT == 0 {
            report(Progress::Rows { step: "comparing", table: &table.name, done, total });
        }
        match copies.try_next().await? {
            Some(copy) if are_equal(table, &original, &copy)? => done += 1,
            _ => {
                drop(originals);
                return Err(MoveError::Differs(
                    source.describe_row(table, original.rowid()?).await,
                ));
            }
        }
    }
    match copies.try_next().await? {
        Some(_) => Err(MoveError::Differs(format!("the number of rows of {}", table.name))),
        None => Ok(()),
    }
}

/// Sorts text by its bytes, as SQLite does.
fn select_copies(table: &Table) -> String {
    let expression = |column: &Column| match column.kind {
        Kind::Integer => format!("{}::bigint", column.quoted()),
        Kind::Text => format!("{} COLLATE \"C\"", column.quoted()),
        Kind::Bytes => column.quoted(),
    };
    let columns = Vec::from_iter(table.columns.iter().map(expression)).join(", ");
    let order = Vec::from_iter(table.key().map(expression)).join(", ");
    format!("SELECT {columns} FROM {} ORDER BY {order}", table.name)
}

fn are_equal(table: &Table, original: &PackedRow, copy: &PgRow) -> Result<bool, MoveError> {
    let values = original.values(table)?;
    for (at, column) in table.columns.iter().enumerate() {
        if values[at] != read(column, copy, at).map_err(MoveError::of_target)? {
            return Ok(false);
        }
    }
    Ok(true)
}

fn read<'a>(column: &Column, row: &'a PgRow, at: usize) -> Result<Option<Value<'a>>, sqlx::Error> {
    Ok(match column.kind {
        Kind::Integer => row.try_get::<Option<i64>, _>(at)?.map(Value::Integer),
        Kind::Text => row.try_get::<Option<&str>, _>(at)?.map(str::as_bytes).map(Value::Bytes),
        Kind::Bytes => row.try_get::<Option<&[u8]>, _>(at)?.map(Value::Bytes),
    })
}
