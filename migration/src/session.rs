//! Sessions of PostgreSQL: whether a pooler shares them between clients.

use sea_orm_migration::sea_orm::{
    ConnectionTrait as _, DatabaseConnection, DatabaseTransaction, DbErr, SqliteTransactionMode,
    TransactionOptions, TransactionTrait as _,
};

/// Whether connections share the sessions of the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sessions {
    /// Each connection has a session of its own.
    Own,
    /// A pooler in transaction mode gives a session to one transaction after another. It may still
    /// have prepared statements of other clients.
    Shared,
}

impl Sessions {
    /// The parameter `statement-cache-capacity=0` in the URL means that sessions are shared.
    #[must_use]
    pub fn of(url: &str) -> Self {
        let query = url.split_once('?').map_or("", |(_, query)| query);
        let shared = url.starts_with("postgres")
            && query.split('&').any(|parameter| parameter == "statement-cache-capacity=0");
        if shared { Self::Shared } else { Self::Own }
    }

    /// Begins a transaction, on SQLite as a writer. In a shared session it first drops all prepared
    /// statements: sqlx uses the same names in every connection, so they would clash.
    ///
    /// # Errors
    /// The error of the database; no transaction is open.
    pub async fn begin(self, db: &DatabaseConnection) -> Result<DatabaseTransaction, DbErr> {
        let options = TransactionOptions {
            sqlite_transaction_mode: Some(SqliteTransactionMode::Immediate),
            ..Default::default()
        };
        let tx = db.begin_with_options(options).await?;
        if self == Self::Shared {
            tx.execute_unprepared("DEALLOCATE ALL").await?;
        }
        Ok(tx)
    }
}
