//! A new database for each test: an SQLite file, or a database on a PostgreSQL server.

use std::path::Path;
use std::sync::Mutex;

use sea_orm::{
    ConnectOptions, ConnectionTrait, Database as Sea, DatabaseConnection, DbBackend, DbErr,
    QueryResult, Statement,
};

use super::wait::TIMEOUT;

pub const SQLITE_FILE: &str = "reservations.db";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Engine {
    Sqlite,
    Postgres,
}

impl Engine {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Sqlite => "sqlite",
            Self::Postgres => "postgres",
        }
    }

    pub const fn backend(self) -> DbBackend {
        match self {
            Self::Sqlite => DbBackend::Sqlite,
            Self::Postgres => DbBackend::Postgres,
        }
    }
}

pub struct Database {
    pub engine: Engine,
    /// `sqlite://FILE`, or `postgres://user:password@host:port`.
    server: String,
    /// Empty on SQLite.
    name: String,
    /// The connection of the last query (PostgreSQL). Tests ask again and again, and a new session
    /// costs the server many times as much as a query. On SQLite it would keep the files open.
    idle: Mutex<Option<DatabaseConnection>>,
}

impl Database {
    /// Creates a file in the folder, or a database on the server that `TEST_DATABASE_URL` names.
    pub async fn create(engine: Engine, folder: &Path) -> Self {
        match engine {
            Engine::Sqlite => Self {
                engine,
                server: format!("sqlite://{}", folder.join(SQLITE_FILE).display()),
                name: String::new(),
                idle: Mutex::default(),
            },
            Engine::Postgres => Self::create_on(server_of_the_run()).await,
        }
    }

    /// Creates a database on this PostgreSQL server.
    pub async fn create_on(server: String) -> Self {
        // A template with open connections cannot be copied. Nobody can connect to template0.
        Self::from_template(server, "template0").await
    }

    /// Copies a PostgreSQL database to which no session is connected.
    pub async fn copy(&self) -> Self {
        Self::from_template(self.server.clone(), &self.name).await
    }

    async fn from_template(server: String, template: &str) -> Self {
        let database = Self {
            engine: Engine::Postgres,
            server,
            name: format!("test_{}", uuid::Uuid::new_v4().simple()),
            idle: Mutex::default(),
        };
        database
            .run_as_admin(&format!("CREATE DATABASE {} TEMPLATE {template}", database.name))
            .await;
        database
    }

    pub async fn remove(&self) {
        if self.engine == Engine::Postgres {
            self.run_as_admin(&format!("DROP DATABASE IF EXISTS {} WITH (FORCE)", self.name)).await;
        }
    }

    pub fn server(&self) -> &str {
        &self.server
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// `host:port` (PostgreSQL).
    pub fn address(&self) -> String {
        self.server.rsplit_once('@').map_or("", |(_, address)| address).to_owned()
    }

    /// The address for a process. On PostgreSQL it may lead through a proxy on this port.
    pub fn url(&self, proxy: Option<u16>) -> String {
        match (self.engine, proxy) {
            (Engine::Sqlite, _) => format!("{}?mode=rwc", self.server),
            (Engine::Postgres, None) => format!("{}/{}", self.server, self.name),
            (Engine::Postgres, Some(port)) => {
                let (user, _) = self.server.rsplit_once('@').expect("user@host:port");
                format!("{user}@127.0.0.1:{port}/{}?sslmode=disable", self.name)
            }
        }
    }

    pub async fn try_connect(&self) -> Result<DatabaseConnection, DbErr> {
        match self.engine {
            Engine::Sqlite => open(&self.server).await,
            Engine::Postgres => open(&self.url(None)).await,
        }
    }

    pub async fn connect(&self) -> DatabaseConnection {
        let connection = self
            .try_connect()
            .await
            .unwrap_or_else(|e| panic!("the test cannot connect to {}: {e}", self.server));
        if self.engine == Engine::Sqlite {
            // On a slow disk, the programs may hold the write lock beyond the default of 5 s.
            let wait = format!("PRAGMA busy_timeout = {}", TIMEOUT.as_millis());
            connection.execute_unprepared(&wait).await.expect("the timeout is set");
        }
        connection
    }

    /// Runs SQL that the service itself never runs.
    pub async fn execute(&self, sql: &str) {
        let connection = self.connect().await;
        connection.execute_unprepared(sql).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
        connection.close().await.expect("the connection is closed");
    }

    pub async fn try_rows(&self, sql: &str) -> Result<Vec<QueryResult>, DbErr> {
        let idle = self.idle.lock().unwrap().take();
        let connection = match idle {
            Some(connection) => connection,
            None => self.try_connect().await?,
        };
        let rows =
            connection.query_all_raw(Statement::from_string(self.engine.backend(), sql)).await;
        if self.engine == Engine::Postgres && rows.is_ok() {
            *self.idle.lock().unwrap() = Some(connection);
        } else {
            let _ = connection.close().await;
        }
        rows
    }

    pub async fn rows(&self, sql: &str) -> Vec<QueryResult> {
        self.try_rows(sql).await.unwrap_or_else(|e| panic!("{sql}: {e}"))
    }

    /// Runs a query that returns one row with a number `n`.
    pub async fn number(&self, sql: &str) -> i64 {
        self.rows(sql).await.first().expect("a row").try_get("", "n").expect("a number")
    }

    pub async fn close_idle_connection(&self) {
        let idle = self.idle.lock().unwrap().take();
        if let Some(connection) = idle {
            let _ = connection.close().await;
        }
    }

    pub async fn try_as_admin(&self, sql: &str) -> Result<(), DbErr> {
        // An open session would block a DROP DATABASE, and miss the settings of an ALTER DATABASE.
        self.close_idle_connection().await;
        let connection = open(&format!("{}/postgres", self.server)).await?;
        let done = connection.execute_unprepared(sql).await;
        let _ = connection.close().await;
        done.map(drop)
    }

    pub async fn run_as_admin(&self, sql: &str) {
        self.try_as_admin(sql).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
    }
}

pub async fn open(url: &str) -> Result<DatabaseConnection, DbErr> {
    let mut options = ConnectOptions::new(url);
    options.max_connections(1).sqlx_logging(false);
    // This future is large, and a test with many queries would overflow its stack.
    Box::pin(Sea::connect(options)).await
}

/// `postgres://user:password@host:port`.
fn server_of_the_run() -> String {
    let url = std::env::var("TEST_DATABASE_URL").ok().filter(|url| !url.is_empty());
    let url = url.expect("TEST_DATABASE_URL is not set: run the test with .ci/test or make");
    let (scheme, rest) = url.split_once("://").expect("TEST_DATABASE_URL is an address");
    assert!(
        rest.contains('@'),
        "TEST_DATABASE_URL must look like postgres://user@host:port/postgres"
    );
    format!("{scheme}://{}", rest.split('/').next().expect("a server"))
}
