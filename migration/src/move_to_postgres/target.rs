//! The PostgreSQL database. Its transaction rolls back when the connection is dropped.
//!
//! No statement outside that transaction is prepared, because a pooler may run each one in another
//! session.

use std::time::Duration;

use sea_orm_migration::sea_orm::DatabaseConnection;
use sea_orm_migration::sea_orm::sqlx::{self, AssertSqlSafe, PgConnection, Postgres, Row as _};

use super::MoveError;
use super::table::Table;
use crate::locks::LockWait;
use crate::retired::Notice;
use crate::session::{Sessions, SettingScope, safety_sql};
use crate::{connect, server};

/// The limits of a host suit requests, and not a copy. If this machine vanishes, the keepalives free
/// the tables for the next run.
const SETTINGS: &str = "DEALLOCATE ALL;
    SELECT set_config(name, '0', true) FROM pg_settings
        WHERE name IN ('statement_timeout', 'transaction_timeout');
    SET LOCAL lock_timeout = '60s'; SET LOCAL idle_in_transaction_session_timeout = '5min';
    SET LOCAL tcp_keepalives_idle = 10; SET LOCAL tcp_keepalives_interval = 5;
    SET LOCAL tcp_keepalives_count = 3";

/// The column `said` of the move's row in the audit log.
const MOVED: &str = "moved from SQLite";

pub(super) struct Target {
    /// The server, the database and the schema, without a login.
    pub(super) name: String,
    pub(super) connection: PgConnection,
    for_migrations: DatabaseConnection,
    sessions: Sessions,
}

pub(super) enum ExistingRows {
    /// Our tables are missing or have no rows. Those of other applications do not count.
    None,
    /// The audit log has the id of the notice.
    OfThisMove,
    InTable(String),
}

impl Target {
    pub(super) async fn connect(url: &str, timeout: Duration) -> Result<Self, MoveError> {
        if !connect::is_postgres(url) {
            return Err(MoveError::TargetScheme);
        }
        let mut options = connect::options(url).map_err(MoveError::TargetUrl)?;
        options.max_connections(1);
        let db = Box::pin(connect::open(options, timeout)).await.map_err(MoveError::TargetUrl)?;
        let pool = db.get_postgres_connection_pool();
        let mut connection = pool.acquire().await.map_err(MoveError::of_target)?.detach();
        let place =
            sqlx::raw_sql("SELECT format('%s (schema %s)', current_database(), current_schema())");
        let place = place.fetch_one(&mut connection).await.and_then(|row| row.try_get(0));
        let place: String = place.map_err(MoveError::of_target)?;
        let name = format!("postgres://{}/{place}", server::address(&pool.connect_options()));
        Ok(Self { name, connection, for_migrations: db, sessions: Sessions::of(url) })
    }

    pub(super) async fn existing_rows(
        &mut self,
        tables: &[Table],
        notice: Option<&Notice>,
    ) -> Result<ExistingRows, MoveError> {
        let existing = format!("SELECT tablename::text {} ORDER BY 1", from_catalog(tables));
        let mut with_rows = Vec::new();
        for table in self.values::<String>(&existing).await? {
            if self.value(&format!("SELECT EXISTS (TABLE {table})")).await? {
                with_rows.push(table);
            }
        }
        if let Some(notice) = notice
            && with_rows.iter().any(|table| table == "operator_action")
        {
            let moves = format!("SELECT reference FROM operator_action WHERE said = '{MOVED}'");
            if self.values::<String>(&moves).await?.contains(&notice.id) {
                return Ok(ExistingRows::OfThisMove);
            }
        }
        Ok(with_rows.into_iter().next().map_or(ExistingRows::None, ExistingRows::InTable))
    }

    pub(super) async fn check_owner_and_schema_version(
        &mut self,
        tables: &[Table],
    ) -> Result<(), MoveError> {
        let other_owners = format!(
            "SELECT tableowner::text {} AND NOT pg_has_role(tableowner, 'USAGE')",
            from_catalog(tables)
        );
        if let Some(owner) = self.values(&other_owners).await?.pop() {
            return Err(MoveError::NotOwner(owner));
        }
        match crate::newer_migration(&self.for_migrations, self.sessions).await {
            Ok(None) => Ok(()),
            Ok(Some(migration)) => {
                Err(MoveError::NewerRelease { database: self.name.clone(), migration })
            }
            Err(error) => Err(MoveError::Target(error.to_string())),
        }
    }

    pub(super) async fn now_ms(&mut self) -> Result<i64, MoveError> {
        self.value("SELECT (extract(epoch FROM clock_timestamp()) * 1000)::bigint").await
    }

    pub(super) async fn migrate(&self) -> Result<(), MoveError> {
        let up = crate::up_within(&self.for_migrations, self.sessions, LockWait::Limited);
        Box::pin(up).await.map_err(|error| MoveError::Target(error.to_string()))
    }

    /// The check after the lock must see the latest commits. And the commit must reach the disk,
    /// because the operator will delete the retired file.
    async fn begin(&mut self) -> Result<(), MoveError> {
        self.execute(&format!("BEGIN; {} {SETTINGS}", safety_sql(SettingScope::Transaction))).await
    }

    /// Readers wait too, because a server that starts now must not conclude that a key is new.
    pub(super) async fn begin_and_lock(&mut self, tables: &[Table]) -> Result<(), MoveError> {
        self.begin().await?;
        self.execute(&format!("LOCK TABLE {} IN ACCESS EXCLUSIVE MODE", list(tables))).await
    }

    /// The id follows the time, as that of every row in the audit log does.
    pub(super) async fn write_audit_log(
        &mut self,
        notice: &Notice,
        operator: &str,
    ) -> Result<(), MoveError> {
        let insert = "INSERT INTO operator_action (id, at_ms, reference, account, attempt, said, \
             reason, operator) OVERRIDING SYSTEM VALUE VALUES ($1 * 1000000, $1, $2, '', 0, $3, \
             'database move', $4)";
        let now = self.now_ms().await?;
        let insert = sqlx::query(insert).bind(now).bind(&notice.id).bind(MOVED).bind(operator);
        insert.execute(&mut self.connection).await.map(drop).map_err(MoveError::of_target)
    }

    pub(super) async fn commit(&mut self) -> Result<(), MoveError> {
        self.execute("COMMIT").await
    }

    pub(super) async fn analyze_and_count(
        &mut self,
        tables: &[Table],
    ) -> Result<Vec<(String, i64)>, MoveError> {
        self.begin().await?;
        self.execute(&format!("ANALYZE {}", list(tables))).await?;
        let mut counts = Vec::new();
        for Table { name, .. } in tables {
            counts.push((name.clone(), self.value(&format!("SELECT count(*) FROM {name}")).await?));
        }
        self.commit().await.map(|()| counts)
    }

    pub(super) async fn execute(&mut self, sql: &str) -> Result<(), MoveError> {
        let done = sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut self.connection).await;
        done.map(drop).map_err(MoveError::of_target)
    }

    /// Returns the first column of each row.
    pub(super) async fn values<T>(&mut self, sql: &str) -> Result<Vec<T>, MoveError>
    where
        T: for<'a> sqlx::Decode<'a, Postgres> + sqlx::Type<Postgres>,
    {
        let rows = sqlx::raw_sql(AssertSqlSafe(sql)).fetch_all(&mut self.connection).await;
        rows.and_then(|rows| rows.iter().map(|row| row.try_get(0)).collect())
            .map_err(MoveError::of_target)
    }

    async fn value<T>(&mut self, sql: &str) -> Result<T, MoveError>
    where
        T: for<'a> sqlx::Decode<'a, Postgres> + sqlx::Type<Postgres>,
    {
        self.values(sql).await?.pop().ok_or_else(|| MoveError::of_target(sqlx::Error::RowNotFound))
    }
}

fn list(tables: &[Table]) -> String {
    Vec::from_iter(tables.iter().map(|table| table.name.as_str())).join(", ")
}

/// The `FROM` and `WHERE` that find those of the tables that exist.
fn from_catalog(tables: &[Table]) -> String {
    let names = list(tables);
    format!(
        "FROM pg_tables WHERE schemaname = current_schema() AND tablename = ANY ('{{{names}}}')"
    )
}
