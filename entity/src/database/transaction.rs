//! Short transactions.

use sea_orm::{DatabaseBackend, QueryResult, Statement, StatementBuilder, Value};
use tokio::sync::Mutex;

use super::batch::{Batch, WriteBatches};
use super::session::{Output, Session};
use super::sql::Sql;
use super::writer::WriterGuard;
use super::{Database, StoreError, with_crash_points, write_together};

/// A short transaction. If it is dropped without [`Transaction::commit`], the database rolls it
/// back.
pub(crate) struct Transaction<'a> {
    pub(super) database: &'a Database,
    pub(super) inner: Inner,
}

pub(super) enum Inner {
    Sqlite(Mutex<WriterGuard>),
    Postgres(Mutex<Session>),
}

impl Transaction<'_> {
    /// Returns the number of rows that changed.
    pub(crate) async fn execute(&self, sql: &Sql, values: Vec<Value>) -> Result<u64, StoreError> {
        Ok(self.run(sql.name, &sql.with(self.database.backend(), values)).await?.changed)
    }

    /// Returns the rows that the statement reads or writes.
    pub(crate) async fn query(
        &self,
        sql: &Sql,
        values: Vec<Value>,
    ) -> Result<Vec<QueryResult>, StoreError> {
        Ok(self.run(sql.name, &sql.with(self.database.backend(), values)).await?.rows)
    }

    /// Runs a statement that sea-orm built, and returns the number of rows that changed.
    pub(crate) async fn execute_built(
        &self,
        name: &str,
        statement: &impl StatementBuilder,
    ) -> Result<u64, StoreError> {
        Ok(self.run(name, &self.database.backend().build(statement)).await?.changed)
    }

    pub(crate) async fn commit(self) -> Result<(), StoreError> {
        let end = async {
            match self.inner {
                Inner::Sqlite(guard) => guard.into_inner().end("COMMIT").await,
                Inner::Postgres(session) => session.into_inner().end("COMMIT").await,
            }
        };
        Ok(with_crash_points(&["commit"], end).await?)
    }

    pub(crate) async fn rollback(self) -> Result<(), StoreError> {
        let end = async {
            match self.inner {
                Inner::Sqlite(guard) => guard.into_inner().end("ROLLBACK").await,
                Inner::Postgres(session) => session.into_inner().end("ROLLBACK").await,
            }
        };
        Ok(with_crash_points(&["rollback"], end).await?)
    }

    async fn run(&self, name: &str, statement: &Statement) -> Result<Output, StoreError> {
        self.database.statistics().statements.inc();
        let answer = async {
            match &self.inner {
                Inner::Postgres(session) => session.lock().await.run(statement).await,
                Inner::Sqlite(guard) => guard.lock().await.run(statement).await,
            }
        };
        Ok(with_crash_points(&[name], answer).await?)
    }
}

impl WriteBatches for Transaction<'_> {
    fn backend(&self) -> DatabaseBackend {
        self.database.backend()
    }

    async fn write_batches(
        &self,
        batches: Vec<Batch>,
    ) -> Result<Vec<Vec<QueryResult>>, StoreError> {
        let mut rows = Vec::new();
        match &self.inner {
            Inner::Postgres(_) => {
                for batch in batches {
                    rows.push(self.run(batch.name, &batch.statement).await?.rows);
                }
            }
            Inner::Sqlite(guard) => {
                self.database.statistics().statements.inc_by(batches.len() as u64);
                rows = write_together(&mut *guard.lock().await, batches).await?;
            }
        }
        Ok(rows)
    }
}
