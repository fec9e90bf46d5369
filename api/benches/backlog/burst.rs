//! Measures a burst after a quiet week: PostgreSQL's statistics say that nothing waits. Each backlog
//! is also cleared after an `ANALYZE`, and at a tenth of its size. SQLite has no statistics.

use std::path::Path;
use std::time::{Duration, Instant};

use crate::arguments::Arguments;
use crate::common::aged::{FUTURE_MS, KeyKind, Reads};
use crate::common::booking_system::{Limits, System, SystemCapabilities, listen};
use crate::common::database::Engine;
use crate::live;
use crate::process::ProcessSetup;
use crate::store::Store;

const SETTLED_PER_EVENT: usize = 20;
const LIMIT: Duration = Duration::from_secs(600);

pub const HEAD: &str = "| after a quiet week | per second: stale, fresh statistics | stale ÷ fresh \
     | rows read for each: stale, fresh | rows read ÷ those for a tenth | round trips for \
     each |\n|---|---|---:|---|---:|---:|";

#[derive(Clone, Copy)]
enum Backlog {
    Events,
    QueuedRequests,
    ExpiredKeys,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Statistics {
    Stale,
    Fresh,
}

#[derive(Clone, Copy)]
struct Cleared {
    per_second: f64,
    rows_read: f64,
    round_trips: Option<u64>,
}

/// The settled database, of which each measurement gets a copy.
struct QuietWeek<'a> {
    arguments: &'a Arguments,
    template: &'a Store,
    folder: &'a Path,
    settled: usize,
}

pub async fn measure(arguments: &Arguments, store: &Store, folder: &Path) {
    if store.engine == Engine::Sqlite {
        return;
    }
    let settled = arguments.burst * SETTLED_PER_EVENT;
    let (_, receiver) = System::start_as(SystemCapabilities::Instant, Duration::ZERO);
    ProcessSetup::new(folder, store, receiver.clone(), arguments).api(&[]).await.kill();
    store.age(settled, &receiver).await;
    let week = QuietWeek { arguments, template: store, folder, settled };

    for (backlog, name, size) in [
        (Backlog::Events, "events", arguments.burst),
        (Backlog::QueuedRequests, "queued requests with a 202", (arguments.burst * 4).div_ceil(5)),
        (Backlog::ExpiredKeys, "expired keys", arguments.burst * 4),
    ] {
        let (mut stale, mut fresh) = (Vec::new(), Vec::new());
        for _ in 0..arguments.rounds.get() {
            stale.push(week.clear(backlog, size, Statistics::Stale).await);
            fresh.push(week.clear(backlog, size, Statistics::Fresh).await);
        }
        let (stale, fresh) = (median(stale), median(fresh));
        let tenth = week.clear(backlog, size.div_ceil(10), Statistics::Stale).await;
        println!(
            "| {size} {name} | {:.0}, {:.0} | {:.2} | {:.1}, {:.1} | {:.1} | {} |",
            stale.per_second,
            fresh.per_second,
            stale.per_second / fresh.per_second,
            stale.rows_read / size as f64,
            fresh.rows_read / size as f64,
            stale.rows_read / tenth.rows_read,
            stale.round_trips.map_or("-".into(), |all| format!("{:.2}", all as f64 / size as f64)),
        );
    }
}

fn median(mut rounds: Vec<Cleared>) -> Cleared {
    rounds.sort_by(|one, other| one.per_second.total_cmp(&other.per_second));
    rounds[rounds.len() / 2]
}

impl QuietWeek<'_> {
    async fn clear(&self, backlog: Backlog, size: usize, statistics: Statistics) -> Cleared {
        let store = self.template.copy().await;
        // The booking system takes no call until the whole backlog is there.
        let listener = listen().expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        store.set_origin(&url).await;
        let setup = ProcessSetup::new(self.folder, &store, url, self.arguments);
        let numbers = self.settled..self.settled + size;
        let mut api = None;
        match backlog {
            Backlog::Events => store.add_due_events(numbers).await,
            Backlog::QueuedRequests => api = Some(queue_requests(&setup, size).await),
            Backlog::ExpiredKeys => store.add_keys(numbers, KeyKind::Expired).await,
        }
        if statistics == Statistics::Fresh {
            store.execute("ANALYZE").await;
        }

        let (began, earlier_trips) = (Instant::now(), store.round_trips());
        match backlog {
            Backlog::Events => setup.run_job("webhooks").await,
            Backlog::QueuedRequests => book_all(&store, listener, size).await,
            Backlog::ExpiredKeys => setup.run_job("cleanup").await,
        }
        let seconds = began.elapsed().as_secs_f64();
        let round_trips =
            store.round_trips().zip(earlier_trips).map(|(all, earlier)| all - earlier);
        drop(api);
        let rows_read = store.rows_read(Reads::All).await as f64;
        let left = match backlog {
            Backlog::Events => store.waiting_events().await,
            Backlog::QueuedRequests => store.unsettled(FUTURE_MS).await,
            Backlog::ExpiredKeys => store.expired().await,
        };
        store.remove().await;
        assert_eq!(left, 0, "the rest of the backlog after {seconds:.0} s and {rows_read} reads");
        Cleared { per_second: size as f64 / seconds, rows_read, round_trips }
    }
}

async fn queue_requests(setup: &ProcessSetup<'_>, count: usize) -> crate::process::Process {
    let patient = [
        ("SCHEDULER", "off"),
        ("BOOKING_CONCURRENCY", "8"),
        ("BOOKING_TIMEOUT", "2m"),
        ("ANSWER_WITHIN", "2m"),
    ];
    let api = setup.api(&patient).await;
    live::send_all(api.port, count, async |wire, number| {
        let key = format!("queued-{number:016x}");
        assert_eq!(live::post(wire, &key, "Prefer: respond-async\r\n", live::BODY).await, 202);
    })
    .await;
    api
}

async fn book_all(store: &Store, listener: tokio::net::TcpListener, count: usize) {
    const RUNNING: &str = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress'";
    let system = System::new(SystemCapabilities::Both, Limits::default(), Instant::now().into());
    // The database is asked only at the end, because these reads count too.
    let all_stored = async {
        while system.counts().booked_at.len() < count || store.number(RUNNING).await > 0 {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::select! {
        error = system.serve(listener) => panic!("the booking system has stopped: {error}"),
        done = tokio::time::timeout(LIMIT, all_stored) => done.expect("all requests are booked"),
    }
}
