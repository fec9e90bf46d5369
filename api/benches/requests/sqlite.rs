//! How often one writer can commit twice to a SQLite file: the least that a request costs if it
//! commits by itself.

use std::path::Path;
use std::time::{Duration, Instant};

use sea_orm::ConnectionTrait;

use crate::BenchResult;
use crate::database::connect;

pub async fn commit_pairs_per_second(folder: &Path, length: Duration) -> BenchResult<f64> {
    let connection =
        connect(&format!("sqlite://{}?mode=rwc", folder.join("limit.db").display())).await?;
    connection
        .execute_unprepared(
            "CREATE TABLE IF NOT EXISTS entry (id integer PRIMARY KEY, done integer NOT NULL)",
        )
        .await?;
    // A commit that makes the write-ahead log longer takes more time than one that overwrites it,
    // as on a server that has run for a while.
    // This commit makes it as long as it ever gets.
    connection.execute_unprepared("CREATE TABLE filler AS SELECT zeroblob(5000000)").await?;
    connection.execute_unprepared("DROP TABLE filler").await?;
    let began = Instant::now();
    let mut pairs = 0.0;
    while began.elapsed() < length {
        connection.execute_unprepared("INSERT INTO entry (done) VALUES (0)").await?;
        connection
            .execute_unprepared("UPDATE entry SET done = 1 WHERE id = last_insert_rowid()")
            .await?;
        pairs += 1.0;
    }
    let rate = pairs / began.elapsed().as_secs_f64();
    connection.close().await?;
    Ok(rate)
}
