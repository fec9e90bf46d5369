//! Sessions of PostgreSQL: whether a pooler shares them between clients, and the settings without
//! which they would lose or miss keys.

use sea_orm_migration::sea_orm::{
    ConnectionTrait as _, DatabaseBackend, DatabaseConnection, DatabaseTransaction, DbErr,
    SqliteTransactionMode, TransactionOptions, TransactionTrait as _,
};

/// How long a setting lasts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SettingScope {
    Session,
    Transaction,
}

/// Returns statements that override the unsafe defaults of a server, a database or a role. They
/// return no row. In a transaction they must come first, because any other statement fixes its
/// isolation level.
///
/// - Our guards rely on `read committed`: a statement that has waited for a lock sees the latest
///   commits.
/// - A row that a policy hides looks like a missing token or key. With `row_security` off, such a
///   statement fails instead.
/// - With `synchronous_commit` at `off`, a crash loses acknowledged commits. With `local`, a
///   promotion does, and without a synchronous standby `on` costs no more. Other values are set to
///   themselves, so that a reload of the server's settings cannot lower them.
pub fn safety_sql(scope: SettingScope) -> String {
    let (isolation, is_local) = match scope {
        SettingScope::Session => ("default_transaction_isolation", false),
        SettingScope::Transaction => ("LOCAL transaction_isolation", true),
    };
    format!(
        "SET {isolation} = 'read committed'; \
         SELECT 1 WHERE (set_config('row_security', 'off', {is_local}) \
         || set_config('synchronous_commit', \
         CASE WHEN current_setting('synchronous_commit') IN ('off', 'local') THEN 'on' \
         ELSE current_setting('synchronous_commit') END, {is_local})) IS NULL;"
    )
}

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
    pub fn of(url: &str) -> Self {
        let query = url.split_once('?').map_or("", |(_, query)| query);
        let shared = url.starts_with("postgres")
            && query.split('&').any(|parameter| parameter == "statement-cache-capacity=0");
        if shared { Self::Shared } else { Self::Own }
    }

    /// Begins a transaction, on SQLite as a writer, and on PostgreSQL with [`safety_sql`]. In a
    /// shared session it drops all prepared statements: sqlx uses the same names in every
    /// connection, so they would clash.
    ///
    /// # Errors
    /// The error of the database; no transaction is open.
    pub(crate) async fn begin(self, db: &DatabaseConnection) -> Result<DatabaseTransaction, DbErr> {
        let options = TransactionOptions {
            sqlite_transaction_mode: Some(SqliteTransactionMode::Immediate),
            ..Default::default()
        };
        let tx = db.begin_with_options(options).await?;
        if db.get_database_backend() == DatabaseBackend::Postgres {
            tx.execute_unprepared(&safety_sql(SettingScope::Transaction)).await?;
        }
        if self == Self::Shared {
            tx.execute_unprepared("DEALLOCATE ALL").await?;
        }
        Ok(tx)
    }
}
