//! Copies the rows in batches, in the binary format of PostgreSQL's `COPY`. Unlike `INSERT`, that
//! command keeps the values of identity columns.

use std::ops::Range;

use futures_util::stream::FusedStream;
use futures_util::{StreamExt as _, TryStreamExt as _};
use sea_orm_migration::sea_orm::sqlx;

use super::packed_row::PackedRow;
use super::source::Source;
use super::table::{Table, Value};
use super::target::Target;
use super::{MoveError, Progress, Report};
use crate::connect::message;

const BATCH_BYTES: usize = 1 << 20;

/// The signature, no flags and no extension.
const HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
const TRAILER: &[u8] = &(-1_i16).to_be_bytes();
const NULL: [u8; 4] = (-1_i32).to_be_bytes();

pub(super) async fn all(
    source: &Source,
    target: &mut Target,
    tables: &[Table],
    report: Report<'_>,
) -> Result<(), MoveError> {
    // The triggers stay on, because `webhook_watch` must create the one that writes events.
    target.execute("SAVEPOINT empty_tables").await?;
    for table in tables {
        copy_table(source, target, table, report).await?;
    }
    // The highest stored id is not enough: a new webhook must not get the id of a deleted one.
    for (table, last_id) in source.last_ids().await? {
        let set = sqlx::query("SELECT setval(pg_get_serial_sequence($1, 'id'), $2)");
        let set = set.bind(table).bind(last_id).execute(&mut target.connection);
        set.await.map_err(MoveError::of_target)?;
    }
    Ok(())
}

async fn copy_table(
    source: &Source,
    target: &mut Target,
    table: &Table,
    report: Report<'_>,
) -> Result<(), MoveError> {
    let narrow_columns = format!(
        "SELECT attname::text FROM pg_attribute \
         WHERE attrelid = '{}'::regclass AND atttypid = 'integer'::regtype",
        table.name
    );
    let narrow_columns = target.values(&narrow_columns).await?;
    let total = source.count(table).await?;
    let mut rows = source.rows(table, "rowid").fuse();
    let mut batch = Batch::read(table, &narrow_columns, &mut rows).await?;
    let mut done = 0;
    while !batch.rows.is_empty() {
        // SQLite reads the next batch while PostgreSQL stores this one.
        let (sent, next) = tokio::join!(
            send(target, table, &batch.bytes),
            Batch::read(table, &narrow_columns, &mut rows)
        );
        if let Err(error) = sent {
            drop(rows);
            if is_about_a_value(&error) {
                batch.send_row_by_row(source, target).await?;
            }
            return Err(MoveError::of_target(error));
        }
        done += batch.rows.len();
        report(Progress::Rows { step: "copying", table: &table.name, done, total });
        batch = next?;
    }
    Ok(())
}

struct Batch<'a> {
    table: &'a Table,
    /// The columns whose integers have four bytes on PostgreSQL.
    narrow_columns: &'a [String],
    bytes: Vec<u8>,
    /// The `rowid` of each row, and its part of `bytes`.
    rows: Vec<(i64, Range<usize>)>,
}

impl<'a> Batch<'a> {
    /// The batch is empty after the last row.
    async fn read(
        table: &'a Table,
        narrow_columns: &'a [String],
        rows: &mut (impl FusedStream<Item = Result<PackedRow, MoveError>> + Unpin),
    ) -> Result<Self, MoveError> {
        let mut batch = Self { table, narrow_columns, bytes: Vec::new(), rows: Vec::new() };
        while batch.bytes.len() < BATCH_BYTES
            && let Some(row) = rows.try_next().await?
        {
            batch.push(&row)?;
        }
        Ok(batch)
    }

    fn push(&mut self, row: &PackedRow) -> Result<(), MoveError> {
        let start = self.bytes.len();
        self.bytes.extend((self.table.columns.len() as i16).to_be_bytes());
        for (column, value) in self.table.columns.iter().zip(row.values(self.table)?) {
            match value {
                None => self.bytes.extend(NULL),
                Some(Value::Bytes(bytes)) => self.push_field(bytes),
                // PostgreSQL refuses eight bytes for a narrow column, so no number is cut short.
                Some(Value::Integer(number)) => match i32::try_from(number) {
                    Ok(narrow) if self.narrow_columns.contains(&column.name) => {
                        self.push_field(&narrow.to_be_bytes());
                    }
                    _ => self.push_field(&number.to_be_bytes()),
                },
            }
        }
        self.rows.push((row.rowid()?, start..self.bytes.len()));
        Ok(())
    }

    /// The length fits, because SQLite stores no value of 2 GiB.
    fn push_field(&mut self, field: &[u8]) {
        self.bytes.extend((field.len() as i32).to_be_bytes());
        self.bytes.extend_from_slice(field);
    }

    /// Undoes the whole copy, and fails with the name of the row that PostgreSQL refuses. The server
    /// gives its number only in a sentence, in the server's language.
    async fn send_row_by_row(&self, source: &Source, target: &mut Target) -> Result<(), MoveError> {
        target.execute("ROLLBACK TO empty_tables").await?;
        for (rowid, part) in &self.rows {
            match send(target, self.table, &self.bytes[part.clone()]).await {
                Err(error) if is_about_a_value(&error) => {
                    let row = source.describe_row(self.table, *rowid).await;
                    return Err(MoveError::Unstorable { row, reason: message(&error) });
                }
                sent => sent.map_err(MoveError::of_target)?,
            }
        }
        Ok(())
    }
}

async fn send(target: &mut Target, table: &Table, rows: &[u8]) -> Result<(), sqlx::Error> {
    let sql = format!("COPY {} ({}) FROM STDIN (FORMAT binary)", table.name, table.column_list());
    let mut copy = target.connection.copy_in_raw(&sql).await?;
    copy.send([HEADER, rows, TRAILER].concat()).await?;
    copy.finish().await.map(drop)
}

/// The classes of invalid data, of violated constraints, and of limits such as an index entry's size.
fn is_about_a_value(error: &sqlx::Error) -> bool {
    let code = error.as_database_error().and_then(|error| error.code());
    code.is_some_and(|code| matches!(code.get(..2), Some("22" | "23" | "54")))
}
