//! Finds a setting with which PostgreSQL acknowledges commits that it may still lose. A lost claim
//! lets a retry book again.

use sea_orm_migration::sea_orm::{
    ConnectionTrait as _, DatabaseBackend, DatabaseConnection, DbErr, Statement,
};

use crate::session::Sessions;

/// Every role may read these settings. The names come from the server, because a pooler may log in
/// under others than those of the URL.
const READ: &str = "SELECT setting, source IN ('client', 'session') AS is_set_by_connection,
        current_setting('synchronous_standby_names') <> '' AS has_standby,
        format('%I IN DATABASE %I', session_user, current_database()) AS login
    FROM pg_settings WHERE name = 'synchronous_commit'";

/// Returns a warning if a crash or a promotion can lose commits of our sessions.
///
/// # Errors
/// The error of the database.
pub async fn warning(db: &DatabaseConnection, sessions: Sessions) -> Result<Option<String>, DbErr> {
    if db.get_database_backend() != DatabaseBackend::Postgres {
        return Ok(None);
    }
    let read = async {
        let tx = sessions.begin(db).await?;
        let row = tx.query_one_raw(Statement::from_string(DatabaseBackend::Postgres, READ)).await?;
        tx.rollback().await.map(|()| row)
    };
    let Some(row) = crate::with_check_timeout(db, read).await? else { return Ok(None) };
    let setting: String = row.try_get("", "setting")?;
    let event = match (setting.as_str(), row.try_get("", "has_standby")?) {
        ("off", _) => "a crash of PostgreSQL",
        ("local", true) => "a promotion of the standby",
        _ => return Ok(None),
    };
    // A setting for one role in one database overrides all others, except that of the connection.
    let first = if row.try_get("", "is_set_by_connection")? {
        "remove it from the options in DATABASE_URL, PGOPTIONS or the pooler, "
    } else {
        ""
    };
    let login: String = row.try_get("", "login")?;
    Ok(Some(format!(
        "synchronous_commit is {setting}, so {event} can lose keys, and their retries book again; \
         {first}run `ALTER ROLE {login} SET synchronous_commit = on`, and restart every process \
         and any connection pooler"
    )))
}
