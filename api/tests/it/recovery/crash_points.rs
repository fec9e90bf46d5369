//! The service may crash at any statement or call, and crash there again during recovery. It still
//! loses nothing and books once.
//!
//! The test learns the crash points from the service. It first runs each scenario with a process
//! that records every crash point it passes.

use crate::support::Engine;
use crate::support::prelude::*;
use futures_util::{StreamExt, stream};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

tests!(both[a_crash_at_any_point_and_again_there_books_once: "slow"]);

/// The number of scenarios that run at the same time. They mostly wait for leases, so they need
/// little CPU.
const AT_ONCE: usize = 6;

/// Together, the scenarios must pass all of these.
const TRANSITIONS: [&str; 11] = [
    "claim",
    "renew",
    "end lease",
    "finalize",
    "unclaim",
    "take over",
    "mark unknown",
    "recheck",
    "expire",
    "book",
    "look up",
];

/// How often to repeat a scenario for crash points that it missed. Whether it passes a renewal or a
/// recheck depends on timing.
const ROUNDS: usize = 4;

/// Every machine must crash at these within [`ROUNDS`].
const CERTAIN: [&str; 8] =
    ["claim", "finalize", "unclaim", "end lease", "take over", "expire", "book", "look up"];

const IN_PROGRESS: &str = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'in_progress'";

/// What the caller does. Together, the scenarios pass every transition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scenario {
    /// The booking system books immediately.
    Plain,
    /// The booking system books but never responds.
    Unanswered,
    /// The booking system is busy, so the key is unclaimed. A retry books.
    Busy,
    /// The booking system neither deduplicates nor responds. The outcome is unknown until
    /// `ABSENT_AFTER`.
    Unknown,
    /// The caller books, changes and cancels.
    Changed,
    /// The retention ends soon after the booking.
    Expired,
}

const SCENARIOS: [Scenario; 6] = [
    Scenario::Plain,
    Scenario::Unanswered,
    Scenario::Busy,
    Scenario::Unknown,
    Scenario::Changed,
    Scenario::Expired,
];

/// One run of a scenario, through several processes.
struct ScenarioRun {
    case: Case,
    upstream: Upstream,
    scenario: Scenario,
    key: String,
    body: Value,
    change: String,
}

impl ScenarioRun {
    async fn new(engine: Engine, scenario: Scenario) -> Self {
        let case = Case::new(engine).await;
        let upstream = case.upstream_with(scenario != Scenario::Unknown, true).await;
        let (key, body, change) = (case.key(), case.body(), case.key());
        match scenario {
            Scenario::Plain | Scenario::Changed | Scenario::Expired => {}
            Scenario::Unanswered => upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]),
            Scenario::Busy => upstream.on_post(&body, [vec![Busy(429, "1")], vec![Answer]]),
            Scenario::Unknown => upstream.on_post(&body, [vec![Silence], vec![Answer]]),
        }
        Self { case, upstream, scenario, key, body, change }
    }

    fn process(&self, setting: Option<(&str, &str)>) -> Service {
        let setup = self
            .case
            .api(&self.upstream)
            .set("LEASE", "900ms")
            .set("BOOKING_TIMEOUT", "400ms")
            .set("ANSWER_WITHIN", "800ms");
        let setup = setup
            .set("KEY_RETENTION", if self.scenario == Scenario::Expired { "1400ms" } else { "1h" })
            .set("ABSENT_AFTER", if self.scenario == Scenario::Unknown { "3s" } else { "300ms" });
        match setting {
            Some((name, value)) => setup.set(name, value).spawn(),
            None => setup.spawn(),
        }
    }

    /// Retries until a response is final. Returns false if the process has exited.
    async fn until_final(
        &self,
        service: &Service,
        request: impl Fn() -> crate::support::client::Request,
    ) -> bool {
        let end = Instant::now() + Duration::from_secs(120);
        while Instant::now() < end {
            if service.has_exited() {
                return false;
            }
            match request().attempt().await {
                Ok(reply) if reply.status < 300 => return true,
                // Only the release job marks the key unknown, and quick retries would keep it away.
                Ok(reply) if reply.status == 503 && self.scenario == Scenario::Unknown => {
                    eventually("the release job has had the key", async || {
                        (service.has_exited() || self.case.database.number(IN_PROGRESS).await == 0)
                            .then_some(())
                    })
                    .await;
                }
                Ok(reply) if matches!(reply.status, 409 | 429 | 502 | 503) => {}
                // An earlier process has already made the change, and this request uses the version
                // after it.
                Ok(reply)
                    if self.scenario == Scenario::Changed && matches!(reply.status, 412 | 422) =>
                {
                    return true;
                }
                Ok(reply) => panic!("{:?}: {reply:?}", self.scenario),
                Err(_) => {}
            }
            sleep_ms(150).await;
        }
        panic!("{:?} did not finish: {}", self.scenario, service.log());
    }

    /// Runs the scenario until it ends or the process exits.
    async fn run_scenario(&self, service: &Service) {
        if !self.until_final(service, || service.post(&self.key, &self.body)).await
            || self.scenario != Scenario::Changed
        {
            return;
        }
        let Some(id) = self.upstream.bookings_of(&self.body).first().map(|b| b.reference.clone())
        else {
            return;
        };
        let Ok(read) = service.reservation(&id).attempt().await else { return };
        let etag = read.header("etag").unwrap_or_default().to_owned();
        let change = json!({"quantity": 2});
        if self.until_final(service, || service.patch(&id, &self.change, &etag, &change)).await {
            self.until_final(service, || service.delete(&id)).await;
        }
    }

    /// Runs the scenario with this setting and gives the jobs time to finish. Returns whether the
    /// process crashed.
    async fn run_with(&self, name: &str, value: &str) -> bool {
        let service = self.process(Some((name, value)));
        for _ in 0..100 {
            let ready = service
                .get("/health/ready")
                .unchecked()
                .attempt()
                .await
                .is_ok_and(|reply| reply.status == 200);
            if ready || service.has_exited() {
                break;
            }
            sleep_ms(50).await;
        }
        self.run_scenario(&service).await;
        // This is long enough for a stale lease, a final check, an expiry and the runs of the jobs.
        for _ in 0..40 {
            if service.has_exited() {
                return true;
            }
            sleep_ms(100).await;
        }
        if service.has_exited() {
            return true;
        }
        service.kill_9();
        false
    }
}

/// Returns every crash point that this scenario passes.
async fn crash_points_of(engine: Engine, scenario: Scenario) -> Vec<(Scenario, String)> {
    let run = ScenarioRun::new(engine, scenario).await;
    let seen = run.case.folder().join("crash-points");
    let path = seen.display().to_string();
    run.run_with("CRASH_POINTS_SEEN", &path).await;
    let lines = std::fs::read_to_string(&seen).expect("the service records its crash points");
    let crash_points = lines.lines().map(|line| (scenario, line.to_owned())).collect();
    run.case.verify_and_remove().await;
    crash_points
}

/// Runs the scenario with up to two crashes at `crash_point`, then finishes it. Returns the number
/// of crashes.
async fn crash_twice_and_finish(engine: Engine, scenario: Scenario, crash_point: &str) -> u32 {
    let run = ScenarioRun::new(engine, scenario).await;
    let mut crashes = 0;
    for _ in 0..2 {
        crashes += u32::from(run.run_with("CRASH_AT", crash_point).await);
    }
    let service = run.process(None);
    service.wait_until_ready().await;
    run.run_scenario(&service).await;
    eventually("no key is left without a worker", async || {
        let state = service.key_state(&run.key).await;
        (state.as_deref() != Some("in_progress")).then_some(())
    })
    .await;
    let bookings = run.upstream.bookings_of(&run.body);
    // An expired key counts as new. A retry then books again, under another reference.
    let references: BTreeSet<_> = bookings.iter().map(|b| &b.reference).collect();
    assert_eq!(
        bookings.len(),
        if scenario == Scenario::Expired { references.len() } else { 1 },
        "{scenario:?} at {crash_point}: {bookings:?}"
    );
    run.case.expect_no_orphans(&run.upstream, &service).await;
    drop(service);
    run.case.database.remove().await;
    crashes
}

async fn a_crash_at_any_point_and_again_there_books_once(case: &Case) {
    let engine = case.engine;
    // The scenarios that pass each crash point. A slow machine passes some by chance.
    let mut crash_points: BTreeMap<String, Vec<Scenario>> = BTreeMap::new();
    for _ in 0..ROUNDS {
        let passed: Vec<_> = stream::iter(SCENARIOS)
            .map(|scenario| crash_points_of(engine, scenario))
            .buffered(AT_ONCE)
            .collect()
            .await;
        for (scenario, crash_point) in passed.into_iter().flatten() {
            crash_points.entry(crash_point).or_default().push(scenario);
        }
        if TRANSITIONS
            .iter()
            .all(|transition| crash_points.contains_key(&format!("{transition}:before")))
        {
            break;
        }
    }
    for transition in TRANSITIONS {
        assert!(
            crash_points.contains_key(&format!("{transition}:before")),
            "no scenario passes {transition}: {crash_points:?}"
        );
    }
    let (mut crashed, mut crashed_again) = (0, 0);
    let mut missed: Vec<&str> = crash_points.keys().map(String::as_str).collect();
    for round in 0..ROUNDS {
        // Repeat the missed ones with less and less running beside them.
        let scenario =
            |crash_point: &str| crash_points[crash_point][round % crash_points[crash_point].len()];
        let crashes: Vec<(&str, u32)> = stream::iter(missed)
            .map(async |crash_point| {
                (
                    crash_point,
                    crash_twice_and_finish(engine, scenario(crash_point), crash_point).await,
                )
            })
            .buffer_unordered(AT_ONCE >> round.min(2))
            .collect()
            .await;
        crashed += crashes.iter().filter(|(_, n)| *n > 0).count();
        crashed_again += crashes.iter().filter(|(_, n)| *n == 2).count();
        missed = crashes
            .into_iter()
            .filter(|(crash_point, n)| *n == 0 && is_certain(crash_point))
            .map(|(crash_point, _)| crash_point)
            .collect();
    }
    eprintln!(
        "{} crash points on {engine:?}: crashed at {crashed}, and at {crashed_again} of them again \
         during recovery",
        crash_points.len()
    );
    assert!(missed.is_empty(), "passed in the first run, but never again: {missed:?}");
}

/// Only a slow machine passes some crash points, such as a renewal. The test may miss those, but
/// not the ones in [`CERTAIN`].
fn is_certain(crash_point: &str) -> bool {
    CERTAIN
        .contains(&crash_point.rsplit_once(':').map_or(crash_point, |(transition, _)| transition))
}
