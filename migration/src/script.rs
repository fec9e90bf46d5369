//! Sends the DDL of all pending migrations to PostgreSQL in one message.
//!
//! Requests queue behind the first lock of a migration until the commit. Sent one by one, each
//! statement would add a round trip to that time.

use std::cell::RefCell;

use sea_orm_migration::sea_orm::{ConnectionTrait, DatabaseBackend, DbErr};

tokio::task_local! {
    static STATEMENTS: RefCell<Vec<String>>;
}

/// Runs `migrate`, and then the statements that it has given to [`execute`]. So a migration cannot
/// read the result of its own DDL, or that of an earlier one.
pub(crate) async fn collect_and_send<T>(
    db: &impl ConnectionTrait,
    migrate: impl Future<Output = Result<T, DbErr>>,
) -> Result<T, DbErr> {
    let collect = async { (migrate.await, STATEMENTS.with(RefCell::take)) };
    let (migrated, statements) = STATEMENTS.scope(RefCell::default(), collect).await;
    let migrated = migrated?;
    if !statements.is_empty() {
        db.execute_unprepared(&statements.join(";\n")).await?;
    }
    Ok(migrated)
}

/// Adds a statement to the message of [`collect_and_send`]. SQLite runs it immediately.
pub(crate) async fn execute(db: &impl ConnectionTrait, sql: String) -> Result<(), DbErr> {
    if db.get_database_backend() == DatabaseBackend::Postgres {
        STATEMENTS.with(|statements| statements.borrow_mut().push(sql));
        return Ok(());
    }
    db.execute_unprepared(&sql).await.map(drop)
}
