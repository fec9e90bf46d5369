//! Live requests at a fixed rate, each with a new key.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::Mutex;

use crate::common::reply::Reply;
use crate::common::wire::{HttpConnection, UnframedBody};

pub const BODY: &str = r#"{"item_code":"ROOM-101","quantity":1,"reserved_by":"taro"}"#;

static KEYS: AtomicU64 = AtomicU64::new(0);

/// The latencies and failures of the requests in one period.
#[derive(Default)]
pub struct LatencyStats {
    latencies: Vec<Duration>,
    /// The number of responses other than 201.
    pub failed: usize,
}

impl LatencyStats {
    pub fn ms(&self, share: f64) -> f64 {
        let at = ((self.latencies.len() as f64 - 1.0) * share).max(0.0) as usize;
        self.latencies.get(at).map_or(f64::NAN, |l| l.as_secs_f64() * 1e3)
    }

    pub fn count(&self) -> usize {
        self.latencies.len()
    }

    pub fn and(mut self, other: Self) -> Self {
        self.latencies.extend(other.latencies);
        self.latencies.sort_unstable();
        self.failed += other.failed;
        self
    }
}

/// A stream of requests until [`LiveTraffic::stop`].
pub struct LiveTraffic {
    stopped: Arc<AtomicBool>,
    sending: tokio::task::JoinHandle<LatencyStats>,
}

impl LiveTraffic {
    pub fn start(port: u16, rate: u64) -> Self {
        let stopped = Arc::new(AtomicBool::new(false));
        let sending = tokio::spawn(send(port, rate, Arc::clone(&stopped)));
        Self { stopped, sending }
    }

    pub async fn stop(self) -> LatencyStats {
        self.stopped.store(true, Ordering::SeqCst);
        self.sending.await.expect("no panic")
    }
}

/// Sends live requests for this long.
pub async fn run(port: u16, rate: u64, length: Duration) -> LatencyStats {
    let live = LiveTraffic::start(port, rate);
    tokio::time::sleep(length).await;
    live.stop().await
}

async fn send(port: u16, rate: u64, stopped: Arc<AtomicBool>) -> LatencyStats {
    // Each request takes an idle connection, or opens a new one if there is none.
    let idle = Arc::new(Mutex::new(Vec::<(HttpConnection, Instant)>::new()));
    let mut due = tokio::time::interval(Duration::from_micros(1_000_000 / rate));
    let mut running = tokio::task::JoinSet::new();
    while !stopped.load(Ordering::SeqCst) {
        // The latency counts from the planned start, so it includes the time that a request waits
        // for its turn.
        let at = due.tick().await.into_std();
        let idle = Arc::clone(&idle);
        running.spawn(async move {
            // The server may close a connection that is idle for longer.
            let connection = idle
                .lock()
                .await
                .pop()
                .filter(|(_, since)| since.elapsed() < Duration::from_secs(2));
            let mut wire = match connection {
                Some((wire, _)) => wire,
                None => HttpConnection::connect(port).await.expect("a connection to the server"),
            };
            let key = format!("live-{:016x}", KEYS.fetch_add(1, Ordering::Relaxed));
            let status = exchange(&mut wire, &key).await;
            let responded = Instant::now();
            idle.lock().await.push((wire, responded));
            (responded - at, status)
        });
    }
    let mut figures = LatencyStats::default();
    while let Some(done) = running.join_next().await {
        let (latency, status) = done.expect("a response");
        figures.latencies.push(latency);
        figures.failed += usize::from(status != 201);
    }
    figures.latencies.sort_unstable();
    figures
}

/// Creates a reservation under this key and returns the status.
pub async fn exchange(wire: &mut HttpConnection, key: &str) -> u16 {
    post(wire, key, "", BODY).await
}

/// Like [`exchange`], with further lines of the head and any body.
pub async fn post(wire: &mut HttpConnection, key: &str, headers: &str, body: &str) -> u16 {
    let request = format!(
        "POST /reservations HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\n\
         {headers}Idempotency-Key: \"{key}\"\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    wire.write(request.as_bytes()).await.expect("the request is sent");
    Reply::new(wire.read(UnframedBody::Empty).await.expect("a response")).status
}

/// Sends `count` requests over 16 connections. `send` gets the number of each.
pub async fn send_all(port: u16, count: usize, send: impl AsyncFn(&mut HttpConnection, usize)) {
    const CALLERS: usize = 16;
    let caller = async |first| {
        let mut wire = HttpConnection::connect(port).await.expect("a connection to the server");
        for number in (first..count).step_by(CALLERS) {
            send(&mut wire, number).await;
        }
    };
    futures_util::future::join_all((0..CALLERS).map(caller)).await;
}
