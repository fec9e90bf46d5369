//! The database of one test, and what a test does to it.

use super::Engine;
use super::link::Link;
use crate::common::database::{self, open};
use sea_orm::{ConnectionTrait, DatabaseConnection};
use std::ops::Deref;
use std::path::Path;
use tokio::sync::OnceCell;

pub struct Database {
    database: database::Database,
    link: OnceCell<Link>,
}

impl Deref for Database {
    type Target = database::Database;

    fn deref(&self) -> &database::Database {
        &self.database
    }
}

/// A lock that another session holds until [`Self::release`].
pub struct HeldLock(DatabaseConnection);

impl HeldLock {
    pub async fn release(self) {
        self.end("ROLLBACK").await;
    }

    /// Keeps what the statement of the lock has changed.
    pub async fn commit(self) {
        self.end("COMMIT").await;
    }

    async fn end(self, how: &str) {
        self.0.execute_unprepared(how).await.expect("the lock is released");
        self.0.close().await.expect("the connection of the lock is closed");
    }
}

impl Database {
    /// Replaces the database by an empty one, with these options of `CREATE DATABASE` (PostgreSQL).
    /// No session may be connected to it.
    pub async fn recreate(&self, options: &str) {
        self.run_as_admin(&format!("DROP DATABASE {}", self.name())).await;
        self.run_as_admin(&format!("CREATE DATABASE {} TEMPLATE template0 {options}", self.name()))
            .await;
    }

    pub async fn create(engine: Engine, folder: &Path) -> Self {
        Self { database: database::Database::create(engine, folder).await, link: OnceCell::new() }
    }

    pub async fn create_migrated(engine: Engine, folder: &Path) -> Self {
        Self { database: super::template::copy(engine, folder).await, link: OnceCell::new() }
    }

    pub async fn remove(&self) {
        self.database.remove().await;
        if self.engine == Engine::Postgres {
            self.run_as_admin(&format!("DROP ROLE IF EXISTS {}, {}", self.name(), self.role()))
                .await;
        }
    }

    /// The URL for the service.
    pub fn url(&self) -> String {
        self.database.url(self.link.get().map(|link| link.port()))
    }

    /// The proxy between the service and PostgreSQL. Call this before the service starts.
    pub async fn link(&self) -> &Link {
        self.link.get_or_init(|| Link::to(self.address())).await
    }

    /// Connects in the same way as the service, through the link if there is one. It creates a
    /// missing SQLite file.
    pub async fn connect_like_the_service(&self) -> DatabaseConnection {
        open(&self.url()).await.expect("a connection")
    }

    /// Creates an empty database next to this one and returns its address. It is removed together
    /// with this one.
    pub async fn sibling_url(&self, name: &str) -> String {
        match self.engine {
            Engine::Sqlite => self.url().replace(".db", &format!("-{name}.db")),
            Engine::Postgres => {
                self.execute(&format!("CREATE SCHEMA {name}")).await;
                format!("{}?options=-c%20search_path%3D{name}", self.database.url(None))
            }
        }
    }

    /// Counts the rows in all tables that contain this text. Do not search for a short number: it
    /// can occur in a timestamp or an id.
    pub async fn rows_with(&self, text: &str) -> i64 {
        let mut found = 0;
        for table in self.tables().await {
            let as_text = match self.engine {
                Engine::Postgres => format!("position('{text}' in t::text) > 0"),
                Engine::Sqlite => {
                    let columns =
                        self.texts(&format!("SELECT name FROM pragma_table_info('{table}')")).await;
                    columns
                        .iter()
                        .map(|c| format!("instr(CAST(\"{c}\" AS TEXT), '{text}') > 0"))
                        .collect::<Vec<_>>()
                        .join(" OR ")
                }
            };
            found += self
                .number(&format!("SELECT count(*) AS n FROM \"{table}\" t WHERE {as_text}"))
                .await;
        }
        found
    }

    /// The columns of every table as they are now, but for the list of migrations.
    pub async fn columns(&self) -> Vec<(String, Vec<String>)> {
        let mut columns = Vec::new();
        for table in self.tables().await.into_iter().filter(|table| table != "seaql_migrations") {
            let sql = match self.engine {
                Engine::Sqlite => format!("SELECT name FROM pragma_table_info('{table}')"),
                Engine::Postgres => {
                    format!(
                        "SELECT column_name::text AS name FROM information_schema.columns \
                         WHERE table_name = '{table}'"
                    )
                }
            };
            columns.push((table, self.texts(&sql).await));
        }
        columns
    }

    /// Every row of these tables, with these columns.
    pub async fn rows_of(&self, tables: &[(String, Vec<String>)]) -> Vec<String> {
        let mut rows = Vec::new();
        for (table, columns) in tables {
            let quote = if self.engine == Engine::Sqlite { "quote" } else { "quote_nullable" };
            let columns: Vec<_> =
                columns.iter().map(|column| format!("{quote}({column})")).collect();
            rows.extend(
                self.texts(&format!(
                    "SELECT '{table}' || ' ' || {} AS name FROM {table} ORDER BY 1",
                    columns.join(" || ' ' || ")
                ))
                .await,
            );
        }
        rows
    }

    /// Runs a query that returns a text `name`.
    pub async fn texts(&self, sql: &str) -> Vec<String> {
        self.rows(sql).await.iter().map(|row| row.try_get("", "name").expect("a name")).collect()
    }

    /// Blocks all writes until the lock is released. Reads continue.
    pub async fn block_writes(&self) -> HeldLock {
        let connection = self.connect().await;
        let lock = match self.engine {
            Engine::Sqlite => "BEGIN IMMEDIATE".to_owned(),
            Engine::Postgres => {
                let tables = self.tables().await;
                let tables =
                    tables.iter().map(|t| format!("\"{t}\"")).collect::<Vec<_>>().join(", ");
                format!("BEGIN; LOCK TABLE {tables} IN SHARE MODE")
            }
        };
        connection.execute_unprepared(&lock).await.expect("the writes are blocked");
        HeldLock(connection)
    }

    /// Runs `lock` in a transaction and keeps it open until the lock is released (PostgreSQL).
    pub async fn hold_lock(&self, lock: &str) -> HeldLock {
        let connection = self.connect().await;
        connection
            .execute_unprepared(&format!("BEGIN; {lock}"))
            .await
            .unwrap_or_else(|e| panic!("{lock}: {e}"));
        HeldLock(connection)
    }

    /// Whether the database rejects this statement.
    pub async fn refuses(&self, sql: &str) -> bool {
        let connection = self.connect().await;
        let refused = connection.execute_unprepared(sql).await.is_err();
        connection.close().await.expect("the connection is closed");
        refused
    }

    /// Creates a role that owns the database and is no superuser, so that limits and permissions
    /// apply to it. Returns its address (PostgreSQL).
    pub async fn owner_url(&self) -> String {
        let name = self.name();
        self.run_as_admin(&format!("CREATE ROLE {name} LOGIN PASSWORD 'owner'")).await;
        self.run_as_admin(&format!("ALTER DATABASE {name} OWNER TO {name}")).await;
        format!("postgres://{name}:owner@{}/{name}", self.address())
    }

    /// Creates a role that owns nothing and may only use the schema `public`. Returns its address
    /// (PostgreSQL).
    pub async fn role_url(&self) -> String {
        let role = self.role();
        self.run_as_admin(&format!("CREATE ROLE {role} LOGIN PASSWORD 'role'")).await;
        self.execute(&format!("GRANT USAGE ON SCHEMA public TO {role}")).await;
        format!("postgres://{role}:role@{}/{}", self.address(), self.name())
    }

    /// The name of the role that [`Self::role_url`] creates.
    pub fn role(&self) -> String {
        format!("{}_rows", self.name())
    }

    /// Ends all sessions with this application name, or all sessions of the database (PostgreSQL).
    pub async fn end_sessions(&self, application: Option<&str>) {
        let which = application
            .map_or_else(String::new, |name| format!(" AND application_name = '{name}'"));
        let sql = format!(
            "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{}'{which}",
            self.name()
        );
        self.run_as_admin(&sql).await;
    }

    /// Counts the sessions that have been idle in an open transaction for half a second
    /// (PostgreSQL).
    pub async fn idle_in_transaction(&self) -> i64 {
        let idle = "SELECT count(*) AS n FROM pg_stat_activity \
             WHERE datname = current_database() AND state LIKE 'idle in transaction%' \
             AND now() - state_change > interval '500 milliseconds'";
        self.number(idle).await
    }

    async fn tables(&self) -> Vec<String> {
        self.texts(match self.engine {
            Engine::Sqlite => {
                "SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite_%'"
            }
            Engine::Postgres => {
                "SELECT tablename::text AS name FROM pg_tables WHERE schemaname = 'public'"
            }
        })
        .await
    }
}
