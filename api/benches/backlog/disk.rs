//! Measures the disk space of a booking, and the write-ahead log of a server that has nothing to do.

use std::path::Path;
use std::time::Duration;

use sea_orm::ConnectionTrait as _;
use serde_json::json;

use crate::arguments::Arguments;
use crate::common::booking_system::{System, SystemCapabilities};
use crate::common::database::{Engine, SQLITE_FILE};
use crate::common::reply::Reply;
use crate::common::wait::eventually;
use crate::common::wire::{HttpConnection, UnframedBody};
use crate::live;
use crate::process::ProcessSetup;
use crate::store::Store;

pub const SIZES_HEAD: &str =
    "| database | kB per reservation | per key | per call log |\n|---|---:|---:|---:|";
pub const IDLE_HEAD: &str = "| database | write-ahead log when idle, GB per day |\n|---|---:|";

/// As in the Kubernetes manifest.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// Books with an order number, times and a contact, and divides each table with its indexes by the
/// number of bookings.
pub async fn measure_sizes(arguments: &Arguments, store: &Store, folder: &Path) {
    let (_, url) = System::start_as(SystemCapabilities::Instant, Duration::ZERO);
    let api = ProcessSetup::new(folder, store, url, arguments).api(&[]).await;
    live::send_all(api.port, arguments.sizes, async |wire, number| {
        let day = format!("2031-{:02}-{:02}", number % 12 + 1, number % 27 + 1);
        let body = json!({
            "item_code": "ROOM-101",
            "quantity": 1,
            "reserved_by": "Taro Yamada",
            "client_reference": format!("order-{number:08}"),
            "starts_at": format!("{day}T10:00:00Z"),
            "ends_at": format!("{day}T11:00:00Z"),
            "contact": {"email": "taro.yamada@example.com", "phone": "+819012345678"},
        });
        let key = format!("sized-{number:016x}");
        assert_eq!(live::post(wire, &key, "", &body.to_string()).await, 201);
    })
    .await;
    eventually("the call log is written", async || {
        let logged = store.number("SELECT count(*) AS n FROM attempt_journal").await;
        (logged >= arguments.sizes as i64).then_some(())
    })
    .await;
    let mut sizes = Vec::new();
    for table in ["reservation", "idempotency_key", "attempt_journal"] {
        let bytes = match store.engine {
            Engine::Postgres => format!("SELECT pg_total_relation_size('{table}') AS n"),
            Engine::Sqlite => format!(
                "SELECT sum(pgsize) AS n FROM dbstat JOIN sqlite_schema USING (name) \
                 WHERE tbl_name = '{table}'"
            ),
        };
        let kilobytes = store.number(&bytes).await as f64 / 1000.0;
        sizes.push(format!("{:.2}", kilobytes / arguments.sizes as f64));
    }
    println!("| {} | {} |", store.engine.name(), sizes.join(" | "));
}

/// The server runs its jobs and answers a readiness probe.
pub async fn measure_idle(arguments: &Arguments, store: &Store, folder: &Path) {
    let (_, url) = System::start(Duration::ZERO);
    let api = ProcessSetup::new(folder, store, url, arguments).api(&[]).await;
    let mut wire = HttpConnection::connect(api.port).await.expect("a connection to the server");
    let reader = store.connect().await;
    if store.engine == Engine::Sqlite {
        // During a read, SQLite only appends to its log, so the file's size counts all writes.
        let read = "PRAGMA wal_checkpoint(TRUNCATE); BEGIN; SELECT count(*) FROM job_run";
        reader.execute_unprepared(read).await.expect("a read");
    }
    let logged_bytes = async || match store.engine {
        Engine::Postgres => {
            store.number("SELECT (pg_current_wal_insert_lsn() - '0/0')::bigint AS n").await as f64
        }
        Engine::Sqlite => {
            folder.join(format!("{SQLITE_FILE}-wal")).metadata().expect("the log").len() as f64
        }
    };
    let before = logged_bytes().await;
    let probe = async {
        loop {
            let request = b"GET /health/ready HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n";
            wire.write(request).await.expect("the request is sent");
            let reply = Reply::new(wire.read(UnframedBody::Empty).await.expect("a response"));
            assert_eq!(reply.status, 200, "readiness");
            tokio::time::sleep(PROBE_INTERVAL).await;
        }
    };
    let _elapsed = tokio::time::timeout(Duration::from_secs(arguments.idle as u64), probe).await;
    let per_day = (logged_bytes().await - before) / arguments.idle as f64 * 86_400.0;
    println!("| {} | {:.2} |", store.engine.name(), per_day / 1e9);
}
