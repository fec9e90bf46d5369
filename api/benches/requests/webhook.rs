//! A webhook for the account of the load. The booking system takes the place of its receiver.

use std::time::{Duration, Instant};

use crate::BenchResult;
use crate::database::Database;
use crate::load::LoadResult;
use crate::process::cpu_seconds;
use crate::server::{Server, Servers};

const PATIENCE: Duration = Duration::from_secs(120);
/// The events for each second of `--seconds`.
const EVENTS_PER_SECOND: f64 = 2500.0;

pub async fn create(database: &Database, servers: &Servers) -> BenchResult<()> {
    let (url, secret) = (servers.booking.url(), jobs::webhooks::new_secret());
    database
        .execute(&format!(
            "INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) \
             VALUES ('local', '{url}/events', '{secret}', 1, 1)"
        ))
        .await
}

/// Its delivered events stay, as they do for a week in any database.
pub async fn delete(database: &Database) -> BenchResult<()> {
    database.execute("DELETE FROM webhook").await
}

pub async fn waiting_events(database: &Database) -> BenchResult<i64> {
    let count = "SELECT count(*) FROM webhook_event \
         WHERE webhook_id = (SELECT max(id) FROM webhook) AND next_attempt_at_ms IS NOT NULL";
    database.number(count).await
}

/// Lets the webhook job deliver a backlog. The time runs from its first delivery to its last.
pub async fn measure(
    server: &Server,
    servers: &Servers,
    length: Duration,
) -> BenchResult<LoadResult> {
    let (database, events) = (&server.database, (length.as_secs_f64() * EVENTS_PER_SECOND).ceil());
    let now_ms = std::time::UNIX_EPOCH.elapsed()?.as_millis() - 10_000;
    create(database, servers).await?;
    let add = format!(
        "INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, key_id, \
         client_reference, created_at_ms, next_attempt_at_ms) WITH RECURSIVE number (n) AS \
         (SELECT 1 UNION ALL SELECT n + 1 FROM number WHERE n < {events}) \
         SELECT id, 'reservation.confirmed', 'createReservation', {ID}, {ID}, 'order-' || n, \
         {now_ms} + n / 10, {now_ms} + n / 10 FROM number, webhook",
        ID = "'00000000-0000-7000-8000-' || (100000000000 + n)"
    );
    database.execute(&add).await?;
    let (process, began) = (servers.start(server, &[])?, Instant::now());
    let cpu_before = cpu_seconds(process.pid());
    while waiting_events(database).await? > 0 {
        if began.elapsed() > PATIENCE {
            return Err(format!("events still wait after {PATIENCE:?}").into());
        }
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    let span = "SELECT max(delivered_at_ms) - min(delivered_at_ms) + 1 FROM webhook_event \
         WHERE webhook_id = (SELECT max(id) FROM webhook)";
    let result = LoadResult {
        cpu_us: (cpu_seconds(process.pid()) - cpu_before) * 1e6 / events,
        peak_mib: process.peak_mib(),
        ..LoadResult::of_rate(events * 1e3 / database.number(span).await? as f64)
    };
    delete(database).await?;
    Ok(result)
}
