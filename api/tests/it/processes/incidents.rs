//! Plays the incidents of the runbook (`docs/operate/monitoring.md`). The alert that the runbook
//! names must fire, by our rules over real scrapes.

use crate::support::prelude::*;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

tests!("needs promtool": both [
    requests_cannot_be_stored,
    keys_are_stuck,
    outcomes_stay_unknown,
    the_cleanup_is_behind,
] sqlite [
    the_disk_is_full,
    a_receiver_of_events_fails,
    the_booking_system_is_down,
    the_booking_system_rejects_us,
    the_first_cancellation_is_rejected,
    a_receiver_of_events_fails_under_cron,
    only_the_cleanup_runs,
    a_202_is_at_risk_and_then_given_up,
    a_spike_of_202s_risks_no_accepted_request,
] postgres [
    the_database_is_away,
    the_clock_of_the_database_jumps,
]);

/// Scrapes before the incident.
const HEALTHY: usize = 4;
/// Scrapes during it. Prometheus sees one every 30 s, so this is the time within which the alert
/// must fire.
const SCRAPES: usize = 24;

/// The values of each series that a rule uses, one per scrape.
struct Scrapes {
    rules: String,
    series: BTreeMap<String, Vec<String>>,
    taken: usize,
}

impl Scrapes {
    fn new() -> Self {
        let rules = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/monitoring/alerts.yaml");
        Self { rules: std::fs::read_to_string(rules).unwrap(), series: BTreeMap::new(), taken: 0 }
    }

    async fn take(&mut self, service: &Service) {
        let text = service.get("/metrics").await.text();
        for (series, value) in text
            .lines()
            .filter(|line| !line.starts_with('#'))
            .filter_map(|line| line.rsplit_once(' '))
        {
            if self.rules.contains(series.split('{').next().unwrap()) {
                // Prometheus puts its own labels into each series, and renames ours of the same
                // name.
                let (name, labels) = series.split_once('{').unwrap_or((series, "}"));
                let labels = labels
                    .replace("job=", "exported_job=")
                    .replace("scheduled_exported_job=", "scheduled_job=");
                let series = format!("{name}{{job=\"reservation-api\",{labels}").replace(",}", "}");
                let values = self.series.entry(series).or_default();
                values.resize(self.taken, "_".to_owned());
                values.push(value.to_owned());
            }
        }
        self.taken += 1;
    }

    /// Lets Prometheus' own tool evaluate the rules.
    #[track_caller]
    fn expect_alert(&self, case: &Case, alert: &str) {
        self.expect_at_the_end(case, alert, 1);
    }

    #[track_caller]
    fn expect_at_the_end(&self, case: &Case, alert: &str, count: u8) {
        let series: Vec<_> = self
            .series
            .iter()
            .map(|(name, values)| json!({"series": name, "values": values.join(" ")}))
            .collect();
        let firing = |scrape: usize, expected: u8| {
            let expr = format!(
                "count(ALERTS{{alertname=\"{alert}\", alertstate=\"firing\"}}) or vector(0)"
            );
            json!({
                "expr": expr,
                "eval_time": format!("{}s", scrape * 30),
                "exp_samples": [{"labels": "{}", "value": expected}]
            })
        };
        let test = json!({
            "rule_files": ["alerts.yaml"],
            "evaluation_interval": "30s",
            "tests": [
                {
                    "interval": "30s",
                    "input_series": series,
                    "promql_expr_test": [firing(HEALTHY - 1, 0), firing(self.taken - 1, count)]
                }
            ],
        });
        std::fs::write(case.folder().join("alerts.yaml"), &self.rules).unwrap();
        let file = case.folder().join("incident.yaml");
        std::fs::write(&file, test.to_string()).unwrap();
        let output = Command::new("promtool")
            .args(["test", "rules"])
            .arg(&file)
            .output()
            .expect("promtool (Debian: prometheus)");
        assert!(
            output.status.success(),
            "{}\n{:#?}",
            String::from_utf8_lossy(&output.stderr),
            self.series
        );
    }
}

/// Scrapes the service in good health, then `begin`s the incident and scrapes after each `step`.
async fn play(
    case: &Case,
    service: &Service,
    begin: impl AsyncFnOnce(),
    step: impl AsyncFn(),
) -> Scrapes {
    let mut scrapes = Scrapes::new();
    for _ in 0..HEALTHY {
        service.settle(&case.key(), &case.body()).await.expect_reserved();
        scrapes.take(service).await;
    }
    begin().await;
    for _ in 0..SCRAPES {
        step().await;
        scrapes.take(service).await;
    }
    scrapes
}

async fn the_booking_system_is_down(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let step = async || {
        service
            .post(&case.key(), &case.body())
            .await
            .expect_problem(503, "booking-system-unavailable");
    };
    play(case, &service, async || upstream.close().await, step)
        .await
        .expect_alert(case, "ReservationBookingSystemFailing");
}

async fn the_booking_system_rejects_us(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let step = async || {
        let body = case.body();
        upstream.on_post(&body, [vec![Status(401)]]);
        service.post(&case.key(), &body).await.expect_problem(502, "booking-system-misconfigured");
    };
    play(case, &service, async || {}, step)
        .await
        .expect_alert(case, "ReservationBookingSystemRejectsUs");
}

/// One call is enough, although the process has never sent a cancellation before.
async fn the_first_cancellation_is_rejected(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let order = json!({"client_reference": "order-1"});
    service.post(&case.key(), &changed(&case.body(), order.clone())).await.expect_created();
    let mut scrapes = Scrapes::new();
    for _ in 0..HEALTHY {
        scrapes.take(&service).await;
    }
    upstream.on_change([vec![Status(403)]]);
    let refused = service.request("POST", "/reservations/cancel").json(&order).await;
    refused.expect_problem(502, "booking-system-misconfigured");
    scrapes.take(&service).await;
    scrapes.expect_alert(case, "ReservationBookingSystemRejectsUs");
}

async fn a_202_is_at_risk_and_then_given_up(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let (service, key, body) = (case.api(&upstream).start().await, case.key(), case.body());
    let age_by = async |seconds: u32| {
        let failed = "SELECT count(unsent_failed_at_ms) AS n FROM idempotency_key";
        eventually("it fails", async || (case.database.number(failed).await == 1).then_some(()))
            .await;
        let aged = format!("unsent_failed_at_ms = unsent_failed_at_ms - {seconds}000");
        case.database.execute(&format!("UPDATE idempotency_key SET {aged}")).await;
    };
    let begin = async || {
        upstream.on_post(&body, [vec![Status(502)]]);
        assert_eq!(service.post(&key, &body).prefer("respond-async").await.status, 202);
        // During its first in-flight window, the key only waits.
        eventually("it is sent again", async || {
            (upstream.requests("POST").len() > HEALTHY + 2).then_some(())
        })
        .await;
        age_by(125).await;
    };
    let mut scrapes = play(case, &service, begin, async || {}).await;
    scrapes.expect_alert(case, "ReservationPromiseAtRisk");
    scrapes.expect_at_the_end(case, "ReservationPromiseBroken", 0);

    case.database.execute("UPDATE idempotency_key SET retry_until_ms = accepted_at_ms + 1").await;
    eventually("it is given up", async || {
        service.get("/metrics").await.text().contains("broken_promises_total 1\n").then_some(())
    })
    .await;
    scrapes.take(&service).await;
    scrapes.expect_alert(case, "ReservationPromiseBroken");
    scrapes.expect_at_the_end(case, "ReservationPromiseAtRisk", 0);
}

async fn a_spike_of_202s_risks_no_accepted_request(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_RATE", "5/s").start().await;
    let step = async || {
        assert_eq!(
            service.post(&case.key(), &case.body()).prefer("respond-async").await.status,
            202
        );
        case.database
            .execute("UPDATE idempotency_key SET created_at_ms = created_at_ms - 30000")
            .await;
    };
    let scrapes = play(case, &service, async || {}, step).await;
    scrapes.expect_at_the_end(case, "ReservationPromiseAtRisk", 0);
    scrapes.expect_at_the_end(case, "ReservationPromiseBroken", 0);
}

async fn requests_cannot_be_stored(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1s").start().await;
    let lock = std::cell::Cell::new(None);
    let step = async || {
        service.post(&case.key(), &case.body()).await.expect_problem(503, "storage-unavailable");
    };
    let begin = async || lock.set(Some(case.database.block_writes().await));
    play(case, &service, begin, step).await.expect_alert(case, "ReservationRequestsNotStored");
    lock.take().unwrap().release().await;
}

async fn the_disk_is_full(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1s").start().await;
    let step = async || {
        service.post(&case.key(), &case.body()).await.expect_problem(503, "storage-unavailable");
    };
    play(case, &service, async || service.set_disk_full(true), step)
        .await
        .expect_alert(case, "ReservationRequestsNotStored");
    service.set_disk_full(false);
}

async fn the_database_is_away(case: &Case) {
    let link = case.database.link().await;
    let (_, service) = case.start_service().await;
    // The rule waits for 30 s without a reading.
    let begin = async || {
        link.down();
        sleep_ms(31_000).await;
    };
    play(case, &service, begin, async || {}).await.expect_alert(case, "ReservationDatabaseAway");
    link.up().await;
}

/// The worker gives up, and there is no release job.
async fn keys_are_stuck(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("SCHEDULER", "off").set("ANSWER_WITHIN", "1s").start().await;
    case.jobs(&upstream).arguments(["--once"]).run().await.expect_success();
    let begin = async || {
        let body = case.body();
        upstream.on_post(&body, [vec![Status(500)]]);
        upstream.on_lookup([vec![Status(500)]]);
        service.post(&case.key(), &body).await.expect_problem(503, "outcome-pending");
        case.wait_for_workers().await;
        case.database
            .execute(
                "UPDATE idempotency_key SET lease_until_ms = lease_until_ms - 600000 \
             WHERE state = 'in_progress'",
            )
            .await;
        case.database
            .execute("UPDATE job_run SET last_success_ms = last_success_ms - 600000")
            .await;
    };
    let scrapes = play(case, &service, begin, async || {}).await;
    scrapes.expect_alert(case, "ReservationKeysStuck");
    scrapes.expect_alert(case, "ReservationReleaseJobFails");
}

/// The line of the release job is missing in the crontab.
async fn only_the_cleanup_runs(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    case.jobs(&upstream).arguments(["--once", "--job", "cleanup"]).run().await.expect_success();
    let scrapes = play(case, &service, async || {}, async || {}).await;
    scrapes.expect_alert(case, "ReservationReleaseJobFails");
}

async fn outcomes_stay_unknown(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("SCHEDULER", "off").set("ANSWER_WITHIN", "1s").start().await;
    let begin = async || {
        let body = case.body();
        upstream.on_post(&body, [vec![Book, Status(500)]]);
        upstream.on_lookup([vec![Status(500)]]);
        service.post(&case.key(), &body).await.expect_problem(503, "outcome-pending");
        case.wait_for_workers().await;
        case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
        case.database
            .execute(
                "UPDATE idempotency_key SET created_at_ms = created_at_ms - 1200000, \
                 maybe_sent_until_ms = maybe_sent_until_ms - 1200000 \
                 WHERE state = 'outcome_unknown'",
            )
            .await;
    };
    play(case, &service, begin, async || {}).await.expect_alert(case, "ReservationOutcomesUnknown");
    upstream.on_lookup([]);
}

async fn the_cleanup_is_behind(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let begin = async || {
        case.database
            .execute("UPDATE idempotency_key SET expires_at_ms = expires_at_ms - 20000000")
            .await
    };
    play(case, &service, begin, async || {}).await.expect_alert(case, "ReservationCleanupBehind");
}

async fn a_receiver_of_events_fails(case: &Case) {
    let (_, service) = case.start_service().await;
    let nobody = format!("http://127.0.0.1:{}/", free_port());
    let begin = async || {
        case.program("api")
            .arguments(["webhook", "create", "--account", "local", &nobody])
            .run()
            .await
            .expect_success();
    };
    let failed = async || {
        let text = service.get("/metrics").await.text();
        let count = text.lines().find_map(|line| {
            line.strip_prefix("reservation_api_webhook_calls_total{result=\"failed\"} ")
        });
        count.unwrap().parse::<u64>().unwrap()
    };
    let step = async || {
        let before = failed().await;
        service.post(&case.key(), &case.body()).await.expect_created();
        eventually("the event has failed", async || (failed().await > before).then_some(())).await;
    };
    play(case, &service, begin, step).await.expect_alert(case, "ReservationWebhookFailing");
}

/// Nothing scrapes the process that calls the receiver, so only the database shows the failure.
async fn a_receiver_of_events_fails_under_cron(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let nobody = format!("http://127.0.0.1:{}/", free_port());
    let begin = async || {
        let create = ["webhook", "create", "--account", "local", &nobody];
        case.program("api").arguments(create).run().await.expect_success();
        service.post(&case.key(), &case.body()).await.expect_created();
        case.jobs(&upstream).arguments(["--once", "--job", "webhooks"]).run().await;
        let attempts = "SELECT max(attempts) AS n FROM webhook_event";
        // A slow run can outlast the first pause, which is one second.
        assert!(case.database.number(attempts).await >= 1);
        let aged = "UPDATE webhook_event SET created_at_ms = created_at_ms - 3700000";
        case.database.execute(aged).await;
    };
    let scrapes = play(case, &service, begin, async || {}).await;
    scrapes.expect_at_the_end(case, "ReservationWebhookFailing", 0);
    scrapes.expect_alert(case, "ReservationWebhookLate");
}

/// A function of our own takes the place of PostgreSQL's clock.
async fn the_clock_of_the_database_jumps(case: &Case) {
    let (_, service) = case.start_service().await;
    let clock = "CREATE SCHEMA clock; CREATE TABLE clock.jump (shift interval NOT NULL); \
         INSERT INTO clock.jump \
         VALUES ('0'); CREATE FUNCTION clock.statement_timestamp() RETURNS timestamptz STABLE \
         LANGUAGE sql AS 'SELECT pg_catalog.statement_timestamp() + shift FROM clock.jump'";
    case.database.execute(clock).await;
    case.database
        .run_as_admin(&format!(
            "ALTER DATABASE {} SET search_path = public, clock, pg_catalog",
            case.database.name()
        ))
        .await;
    service.kill_9();
    service.restart().await;
    let begin = async || case.database.execute("UPDATE clock.jump SET shift = '10 minutes'").await;
    play(case, &service, begin, async || {}).await.expect_alert(case, "ReservationClockJumped");
}
