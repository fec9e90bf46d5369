//! Measures a database that has grown: its size per key, and the time of a scrape.

use std::time::{Duration, Instant};

use sea_orm::{ConnectionTrait, Statement};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::BenchResult;
use crate::common::database::Engine;
use crate::database::connect;
use crate::http::message_length;
use crate::request::request;
use crate::server::Servers;

const SCRAPES: usize = 5;

/// Returns the `name` and the size in `bytes` of the table and of each index.
const POSTGRES_PARTS: &str = "SELECT relname::text AS name, pg_relation_size(oid) AS bytes \
     FROM pg_class WHERE relname LIKE 'idempotency_key%' AND relkind IN ('r', 'i') \
     ORDER BY relkind DESC, bytes DESC";
const SQLITE_PARTS: &str = "SELECT 'the whole file' AS name, page_count * page_size AS bytes \
     FROM pragma_page_count, pragma_page_size";

pub async fn print(servers: &Servers) -> BenchResult<()> {
    println!("\n| database | server | a scrape, ms | bytes per key |\n|---|---|---:|---|");
    for server in &servers.all {
        let process = servers.start(server, &[])?;
        let mut scrapes = Vec::new();
        for _ in 0..SCRAPES {
            scrapes.push(scrape(process.port).await?);
        }
        scrapes.sort_unstable();
        let connection = connect(&server.database.url).await?;
        let ask = async |sql: &str| {
            connection
                .query_all_raw(Statement::from_string(connection.get_database_backend(), sql))
                .await
        };
        let keys: i64 =
            ask("SELECT count(*) AS n FROM idempotency_key").await?[0].try_get("", "n")?;
        let mut parts = Vec::new();
        for part in ask(if server.database.engine == Engine::Postgres {
            POSTGRES_PARTS
        } else {
            SQLITE_PARTS
        })
        .await?
        {
            let (name, bytes): (String, i64) =
                (part.try_get("", "name")?, part.try_get("", "bytes")?);
            parts.push(format!(
                "{} {:.0}",
                name.trim_start_matches("idempotency_key_"),
                bytes as f64 / keys as f64
            ));
        }
        connection.close().await?;
        let (engine, ms) = (server.database.product(), scrapes[SCRAPES / 2].as_secs_f64() * 1e3);
        println!("| {engine} | {} | {ms:.1} | {} |", server.name, parts.join(", "));
    }
    Ok(())
}

async fn scrape(port: u16) -> BenchResult<Duration> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
    let began = Instant::now();
    stream.write_all(request("GET", "/metrics", &[], "").as_bytes()).await?;
    let mut received = Vec::new();
    while message_length(&received).is_none() {
        if stream.read_buf(&mut received).await? == 0 {
            return Err("the connection was closed before the metrics were complete".into());
        }
    }
    Ok(began.elapsed())
}
