//! Databases of the servers under test. Each holds completed keys before the first cell begins.

use std::fmt::Write as _;
use std::ops::Range;
use std::path::Path;
use std::time::Duration;

use entity::key::{KeyDigest, Operation};
use jobs::booking::rest::Mapping;
use sea_orm::{ConnectOptions, ConnectionTrait, DatabaseConnection, Statement};
use sha2::{Digest as _, Sha256};

use crate::BenchResult;
use crate::common::database::{Database as Store, Engine};
use crate::common::distant::DistantDatabase;
use crate::connection::Connection;
use crate::request::{OPERATOR_TOKEN, TOKEN, key_text};
use crate::workload::ExpectedResponse;

pub struct Database {
    pub engine: Engine,
    pub url: String,
    store: Store,
    /// The proxy to which `url` leads, if the database is delayed.
    _distant: Option<DistantDatabase>,
}

impl Database {
    /// `None`, with a line that says so, if there is no PostgreSQL server.
    pub async fn create(engine: Engine, folder: &Path, delay_ms: Option<u64>) -> Option<Self> {
        if engine == Engine::Postgres && !has_postgres() {
            return None;
        }
        let store = Store::create(engine, folder).await;
        let distant = match delay_ms {
            Some(delay_ms) => DistantDatabase::of(&store, delay_ms).await,
            None => None,
        };
        let url = distant.as_ref().map_or_else(|| store.url(None), |distant| distant.url.clone());
        Some(Self { engine, url, store, _distant: distant })
    }

    pub const fn product(&self) -> &'static str {
        match self.engine {
            Engine::Sqlite => "SQLite",
            Engine::Postgres => "PostgreSQL",
        }
    }

    /// Stores the tokens of the load, in a database that has its schema.
    pub async fn add_tokens(&self) -> BenchResult<()> {
        let rows = [(TOKEN, "client"), (OPERATOR_TOKEN, "operator")].map(|(token, role)| {
            format!(
                "({}, 'local', '{role}', 1)",
                self.bytes_sql(&hex::encode(Sha256::digest(token)))
            )
        });
        let insert = "INSERT INTO api_token (token_sha256, account, role, created_at_ms) VALUES";
        self.execute(&format!("{insert} {}", rows.join(", "))).await
    }

    /// Runs a query for one number.
    pub async fn number(&self, sql: &str) -> BenchResult<i64> {
        let connection = connect(&self.url).await?;
        let query = Statement::from_string(connection.get_database_backend(), sql);
        let row = connection.query_one_raw(query).await?.ok_or("the query returned no row")?;
        connection.close().await?;
        Ok(row.try_get_by_index(0)?)
    }

    pub async fn execute(&self, sql: &str) -> BenchResult<()> {
        let connection = connect(&self.url).await?;
        connection.execute_unprepared(sql).await?;
        Ok(connection.close().await?)
    }

    /// Completes `count` keys. A request to the server makes the first one, the others are copies
    /// of its row.
    pub async fn prepare_keys(&self, port: u16, count: u64) -> BenchResult<()> {
        Connection::open(port).await?.exchange(0, ExpectedResponse::Created).await?;
        let connection = connect(&self.url).await?;
        let columns = match self.engine {
            Engine::Sqlite => "SELECT name FROM pragma_table_info('idempotency_key')",
            Engine::Postgres => {
                "SELECT column_name::text FROM information_schema.columns \
                 WHERE table_name = 'idempotency_key'"
            }
        };
        let columns = connection
            .query_all_raw(Statement::from_string(connection.get_database_backend(), columns))
            .await?;
        let columns: Vec<String> =
            columns.iter().map(|row| row.try_get_by_index(0)).collect::<Result<_, _>>()?;
        let values = columns.iter().map(|column| match column.as_str() {
            "digest" => "copy.digest",
            "reference" | "reservation_id" => "copy.reference",
            same => same,
        });
        let (columns, values) = (columns.join(", "), values.collect::<Vec<_>>().join(", "));
        let original = self.digest(0);
        // A statement of SQLite has at most 1 MB.
        let rows = 2000;
        for first in (1..count).step_by(rows as usize) {
            let copies = self.copies(first..count.min(first + rows))?;
            let copy = format!(
                "WITH copy (digest, reference) AS ({copies}), original AS (SELECT * \
                 FROM idempotency_key WHERE digest = {original}) \
                 INSERT INTO idempotency_key ({columns}) SELECT {values} FROM copy, original"
            );
            connection.execute_unprepared(&copy).await?;
        }
        if self.engine == Engine::Postgres {
            connection.execute_unprepared("VACUUM ANALYZE").await?;
        }
        Ok(connection.close().await?)
    }

    /// Gives each copied key a reservation, with a reference that no new order has, a guest, and a
    /// start in 2031. One in 400 starts in 2020 instead, as a night's work for an erasure by age. A
    /// quarter of them belong to nine other accounts. The call log gets two entries for each,
    /// because a search reads it too.
    pub async fn prepare_reservations(&self) -> BenchResult<()> {
        let connection = connect(&self.url).await?;
        let insert = r#"INSERT INTO reservation (id, account, status, item_code, quantity,
                reserved_by, booking_id, created_at_ms, updated_at_ms, client_reference,
                starts_at_us, extras)
            SELECT reference, CASE WHEN n % 4 = 0 THEN 'shop-' || (n % 9) ELSE account END,
                'confirmed', CASE WHEN n = 1 THEN 'RARE' ELSE 'ROOM-101' END, 1,
                CASE n % 3 WHEN 0 THEN 'Taro Yamada-' WHEN 1 THEN '佐藤 花子 ' ELSE 'Anna Müller-'
                    END || n,
                reference, created_at_ms, created_at_ms, substr(reference, 5),
                CASE WHEN n % 400 = 0 THEN 1577836800000000 ELSE 1924992000000000 END
                    + n * 7919 % 8760 * 3600000000,
                '{"contact":{"email":"guest' || n || '@example.com","phone":"090-'
                    || (10000000 + n) || '"}}'
            FROM (SELECT reference, account, created_at_ms,
                    row_number() OVER (ORDER BY reference) AS n
                FROM idempotency_key WHERE reference NOT LIKE '%-%') AS copied ORDER BY n"#;
        connection.execute_unprepared(insert).await?;
        let call_log = "INSERT INTO attempt_journal (reference, attempt, what, result,
                duration_ms, at_ms, worker, request_id)
            SELECT id, 1, column1, column2, 1, created_at_ms,
                'benchmark', CASE column1 WHEN 'attempt' THEN id END
            FROM reservation, (VALUES ('book', 'booked'), ('attempt', 'completed')) AS entries";
        connection.execute_unprepared(call_log).await?;
        let tidy = match self.engine {
            // Otherwise the first booking would wait until this huge commit is copied from the log.
            Engine::Sqlite => "PRAGMA wal_checkpoint(TRUNCATE)",
            Engine::Postgres => "VACUUM ANALYZE reservation, attempt_journal",
        };
        connection.execute_unprepared(tidy).await?;
        Ok(connection.close().await?)
    }

    /// A server refuses a database that was used with another protocol. Here both make the same
    /// bookings.
    pub async fn switch_to(&self, mapping: Option<&Mapping>) -> BenchResult<()> {
        let noted =
            mapping.map_or_else(|| "NULL".into(), |mapping| format!("'{}'", mapping.record()));
        self.execute(&format!("UPDATE booking_system SET mapping = {noted}")).await
    }

    /// A query for the digests and references of these keys.
    fn copies(&self, keys: Range<u64>) -> BenchResult<String> {
        let mut copies = String::from("VALUES ");
        for key in keys.clone() {
            let comma = if key == keys.start { "" } else { ", " };
            write!(copies, "{comma}({}, '{key:036x}')", self.digest(key))?;
        }
        Ok(copies)
    }

    /// SQL literal of the digest under which the key is stored.
    fn digest(&self, key: u64) -> String {
        self.bytes_sql(&KeyDigest::of("local", Operation::Create, &key_text(key)).to_string())
    }

    fn bytes_sql(&self, hex: &str) -> String {
        match self.engine {
            Engine::Sqlite => format!("x'{hex}'"),
            Engine::Postgres => format!("'\\x{hex}'::bytea"),
        }
    }

    pub async fn remove(self) {
        self.store.remove().await;
    }
}

/// Whether there is a PostgreSQL server. If not, a line says so.
pub fn has_postgres() -> bool {
    let is_set = std::env::var_os("TEST_DATABASE_URL").is_some_and(|url| !url.is_empty());
    if !is_set {
        println!("PostgreSQL: left out, TEST_DATABASE_URL is not set (make bench sets it)");
    }
    is_set
}

/// Opens one connection just as the server does, with the same pragmas on SQLite.
pub async fn connect(url: &str) -> BenchResult<DatabaseConnection> {
    let mut options = ConnectOptions::new(url);
    options.max_connections(1);
    Ok(migration::connect::open(options, Duration::from_secs(10)).await?)
}

/// Settings that decide how long a commit takes.
pub async fn describe_postgres(url: &str) -> BenchResult<String> {
    let connection = connect(url).await?;
    let mut settings = Vec::new();
    for name in ["server_version", "fsync", "synchronous_commit", "full_page_writes"] {
        let row = connection
            .query_one_raw(Statement::from_string(
                connection.get_database_backend(),
                format!("SHOW {name}"),
            ))
            .await?;
        let value: String = row.ok_or("no such setting")?.try_get_by_index(0)?;
        settings.push(format!("{name}={value}"));
    }
    connection.close().await?;
    Ok(settings.join(", "))
}
