//! Measures how fast stale leases are cleared after an outage of the booking system in which the
//! workers died. It also measures the concurrent lookups and the effect on live requests.

use std::path::Path;
use std::time::{Duration, Instant};

use crate::arguments::Arguments;
use crate::common::booking_system::System;
use crate::common::wire::HttpConnection;
use crate::live::{self, LiveTraffic};
use crate::process::{Process, ProcessSetup};
use crate::store::Store;

/// The number of concurrent callers while the booking system is down.
const CALLERS: usize = 100;
/// The benchmark fails if clearing takes longer.
const LIMIT: Duration = Duration::from_secs(900);
/// A call that times out or is lost in a crash gets four in-flight windows, and waiting is no work.
const SHORT_WINDOW: (&str, &str) = ("ABSENT_AFTER", "1ms");

pub const HEAD: &str = "| database | lapsed leases | cleared in s | per second | completed, \
     released | peak concurrent lookups (allowed) | live p50 ms: without, with | live p99 ms: \
     without, with | ratio of p99 | live not 201 |\n|---|---:|---:|---:|---|---|---|---|---:|---:|";

pub async fn measure(arguments: &Arguments, store: &Store, folder: &Path) {
    let (booking, url) = System::start(crate::CALL_TIME);
    let setup = ProcessSetup::new(folder, store, url, arguments);

    let (api, jobs) = start_both(&setup).await;
    let before = live::run(api.port, arguments.rate, arguments.quiet).await;
    jobs.kill();
    api.kill();

    let others = store.of_state("completed", i64::MAX).await;
    create_backlog(&setup, &booking, arguments.leases).await;
    let until_ms = store.newest_ms().await;
    let leases = store.unsettled(until_ms).await;
    booking.set_down(false);

    let (api, jobs) = start_both(&setup).await;
    let live = LiveTraffic::start(api.port, arguments.rate);
    let started = Instant::now();
    while store.unsettled(until_ms).await > 0 {
        assert!(
            started.elapsed() < LIMIT,
            "{} lapsed leases are left after {LIMIT:?}",
            store.unsettled(until_ms).await
        );
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
    let took = started.elapsed().as_secs_f64();
    let meanwhile = live.stop().await;
    let [completed, released] = [
        store.of_state("completed", until_ms).await - others,
        store.of_state("released", until_ms).await,
    ];
    let (peak, allowed) = (booking.counts().max_concurrent_lookups, 2 * recovery_calls(arguments));
    let quiet = before.and(live::run(api.port, arguments.rate, arguments.quiet).await);
    println!(
        "| {} | {leases} | {took:.1} | {:.0} | {}, {} | {peak} ({allowed}) | {:.1}, {:.1} | {:.1}, \
         {:.1} | {:.2} | {} of {} |",
        store.engine.name(),
        leases as f64 / took,
        completed,
        released,
        quiet.ms(0.5),
        meanwhile.ms(0.5),
        quiet.ms(0.99),
        meanwhile.ms(0.99),
        meanwhile.ms(0.99) / quiet.ms(0.99),
        meanwhile.failed,
        meanwhile.count(),
    );
    assert!(peak <= allowed, "{peak} concurrent lookups, but only {allowed} are allowed");
    // On a busy machine, a 503 may come before the claim, and the kill then leaves no key.
    assert!((1..=arguments.leases as i64).contains(&leases), "{leases} unsettled keys");
    // The booking system made every second booking, so both results occur.
    assert_eq!([completed, released].iter().sum::<i64>(), leases, "settled keys");
    assert_eq!(quiet.failed + meanwhile.failed, 0, "live requests without a 201");
    drop((api, jobs));
}

/// Starts a server with an embedded scheduler, and a separate scheduler.
async fn start_both(setup: &ProcessSetup<'_>) -> (Process, Process) {
    let api = setup.api(&[SHORT_WINDOW]).await;
    (api, setup.jobs(&[SHORT_WINDOW]))
}

/// Sends requests while the booking system is down and then kills the server. This leaves keys with
/// an unknown outcome.
async fn create_backlog(setup: &ProcessSetup<'_>, booking: &System, leases: usize) {
    booking.set_down(true);
    let short = [
        ("SCHEDULER", "off"),
        ("LEASE", "2s"),
        // The concurrency limiter would keep most requests from being sent.
        ("BOOKING_CONCURRENCY", "off"),
        ("BOOKING_TIMEOUT", "100ms"),
        ("BOOKING_CONNECT_TIMEOUT", "100ms"),
        ("ANSWER_WITHIN", "100ms"),
        SHORT_WINDOW,
    ];
    let api = setup.api(&short).await;
    let callers = (0..CALLERS).map(|caller| {
        let port = api.port;
        tokio::spawn(async move {
            let mut wire = HttpConnection::connect(port).await.expect("a connection to the server");
            for number in (caller..leases).step_by(CALLERS) {
                let status = live::exchange(&mut wire, &format!("left-{number:016x}")).await;
                assert_eq!(
                    status, 503,
                    "a request got a final response although the booking system is down"
                );
            }
        })
    });
    for caller in futures_util::future::join_all(callers).await {
        caller.expect("no panic");
    }
    api.kill();
    // Wait until the remaining leases have expired.
    tokio::time::sleep(Duration::from_secs(3)).await;
}

fn recovery_calls(arguments: &Arguments) -> usize {
    let set = arguments.settings.iter().find(|(name, _)| name == "RECOVERY_CALLS");
    set.map_or(8, |(_, value)| value.parse().expect("RECOVERY_CALLS is a number"))
}
