//! Short transactions.

use sea_orm::{DatabaseBackend, QueryResult, Statement, StatementBuilder, Value};
use tokio::sync::Mutex;

use super::batch::{Batch, WriteBatches};
use super::open::INDEX_ORDER_SQL;
use super::session::{Session, StatementOutput};
use super::sql::Sql;
use super::writer::WriterGuard;
use super::{Database, Planning, StoreError, with_crash_points, write_sqlite_batches};

/// A short transaction. If it is dropped without [`Transaction::commit`], the database rolls it
/// back.
pub(crate) struct Transaction<'a> {
    pub(super) database: &'a Database,
    pub(super) inner: TransactionConnection,
}

pub(super) enum TransactionConnection {
    Sqlite(Mutex<WriterGuard>),
    Postgres(Mutex<Session>),
}

impl Transaction<'_> {
    /// See [`Database::now`].
    pub(crate) fn now(&self) -> sea_orm::sea_query::Expr {
        self.database.now()
    }

    /// Returns the number of rows that changed.
    pub(crate) async fn execute(&self, sql: &Sql, values: Vec<Value>) -> Result<u64, StoreError> {
        Ok(self.run_sql(sql, values).await?.changed)
    }

    /// Returns the rows that the statement reads or writes.
    pub(crate) async fn query(
        &self,
        sql: &Sql,
        values: Vec<Value>,
    ) -> Result<Vec<QueryResult>, StoreError> {
        Ok(self.run_sql(sql, values).await?.rows)
    }

    /// The settings for an index order last until the transaction ends.
    async fn run_sql(&self, sql: &Sql, values: Vec<Value>) -> Result<StatementOutput, StoreError> {
        if let TransactionConnection::Postgres(session) = &self.inner
            && sql.planning != Planning::Statistics
        {
            session.lock().await.run_unprepared(INDEX_ORDER_SQL).await?;
        }
        self.run(sql.name, &sql.with_values(self.database.backend(), values)).await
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
                TransactionConnection::Sqlite(guard) => guard.into_inner().end("COMMIT").await,
                TransactionConnection::Postgres(session) => {
                    session.into_inner().end("COMMIT").await
                }
            }
        };
        let done = with_crash_points(&["commit"], end).await;
        Ok(done.inspect_err(|_| self.database.note_write_failure())?)
    }

    pub(crate) async fn rollback(self) -> Result<(), StoreError> {
        let end = async {
            match self.inner {
                TransactionConnection::Sqlite(guard) => guard.into_inner().end("ROLLBACK").await,
                TransactionConnection::Postgres(session) => {
                    session.into_inner().end("ROLLBACK").await
                }
            }
        };
        Ok(with_crash_points(&["rollback"], end).await?)
    }

    async fn run(&self, name: &str, statement: &Statement) -> Result<StatementOutput, StoreError> {
        self.database.statistics().statements.inc();
        let answer = async {
            match &self.inner {
                TransactionConnection::Postgres(session) => {
                    session.lock().await.run(statement).await
                }
                TransactionConnection::Sqlite(guard) => guard.lock().await.run(statement).await,
            }
        };
        let done = with_crash_points(&[name], answer).await;
        Ok(done.inspect_err(|_| self.database.note_write_failure())?)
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
            TransactionConnection::Postgres(_) => {
                for batch in batches {
                    rows.push(self.run(batch.name, &batch.statement).await?.rows);
                }
            }
            TransactionConnection::Sqlite(guard) => {
                self.database.statistics().statements.inc_by(batches.len() as u64);
                let done = write_sqlite_batches(&mut *guard.lock().await, batches).await;
                rows = done.inspect_err(|_| self.database.note_write_failure())?;
            }
        }
        Ok(rows)
    }
}
