//! Measures how fast several processes delete many expired keys. One of them is killed halfway. It
//! also measures the largest batch, deadlocks, and the effect on live requests.

use std::path::Path;
use std::time::{Duration, Instant};

use crate::arguments::Arguments;
use crate::common::booking_system::System;
use crate::live::{self, LiveTraffic};
use crate::process::ProcessSetup;
use crate::store::Store;

const LIMIT: Duration = Duration::from_secs(1800);
/// The number of processes that delete at the same time.
const PROCESSES: usize = 3;

pub const HEAD: &str = "| database | expired keys | deleted in s | per second | largest batch | \
     deadlocks | errors in logs | live p50 ms: without, with | live p99 ms: without, with | ratio \
     of p99 | live not 201 |\n|---|---:|---:|---:|---:|---:|---:|---|---|---:|---:|";

pub async fn measure(arguments: &Arguments, store: &Store, folder: &Path) {
    let (_, url) = System::start(crate::CALL_TIME);
    let setup = ProcessSetup::new(folder, store, url, arguments);

    let api = setup.api(&[("SCHEDULER", "off")]).await;
    store.add_expired(arguments.expired).await;
    let quiet = live::run(api.port, arguments.rate, arguments.quiet).await;
    let live = LiveTraffic::start(api.port, arguments.rate);
    let mut processes: Vec<_> =
        (0..PROCESSES).map(|_| setup.jobs(&[("CLEANUP_SCHEDULE", "* * * * * *")])).collect();
    let (started, total) = (Instant::now(), store.expired().await);
    let mut left = total;
    while left > 0 {
        assert!(started.elapsed() < LIMIT, "{left} expired keys are left after {LIMIT:?}");
        tokio::time::sleep(Duration::from_millis(250)).await;
        left = store.expired().await;
        if left < total / 2 && processes.len() == PROCESSES {
            processes.remove(0).kill();
        }
    }
    let took = started.elapsed().as_secs_f64();
    let meanwhile = live.stop().await;
    let quiet = quiet.and(live::run(api.port, arguments.rate, arguments.quiet).await);
    let batches = store.batches().await;
    let or_none = |number: Option<i64>| number.map_or_else(|| "-".to_owned(), |n| n.to_string());
    println!(
        "| {} | {total} | {took:.1} | {:.0} | {} | {} | {} | {:.1}, {:.1} | {:.1}, {:.1} | {:.2} | \
         {} of {} |",
        store.engine.name(),
        total as f64 / took,
        or_none(batches.map(|(largest, _)| largest)),
        or_none(batches.map(|(_, deadlocks)| deadlocks)),
        processes.iter().map(|process| process.errors()).sum::<usize>() + api.errors(),
        quiet.ms(0.5),
        meanwhile.ms(0.5),
        quiet.ms(0.99),
        meanwhile.ms(0.99),
        meanwhile.ms(0.99) / quiet.ms(0.99),
        meanwhile.failed,
        meanwhile.count(),
    );
    assert_eq!(total, arguments.expired as i64, "expired keys at the start");
    assert_eq!(quiet.failed + meanwhile.failed, 0, "live requests without a 201");
}
