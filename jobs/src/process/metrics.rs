//! Counters of this process, and the text of `/metrics` (OpenMetrics). `docs/reference/metrics.md`
//! explains every metric.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use entity::database::StoreError;
use entity::key::Operation;
use entity::lifecycle::{Backlog, Keys};
use entity::tables::call_log_words::EntryKind;
use entity::tables::job_run::{self, LastSuccess};
use entity::tables::{broken_promise, refresh_finding, standing_booking, webhook};
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::encoding::text::encode;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::{Family, MetricConstructor};
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::metrics::info::Info;
use prometheus_client::registry::{Registry, Unit};

use crate::process::boot_clock::BootInstant;
use crate::process::recent_calls::RecentCalls;
use crate::process::{resources, telemetry};

/// A scrape answers within this time, whatever the database does.
const DATABASE_READ_TIMEOUT: Duration = Duration::from_secs(1);

const USUAL_WRITE_RESULTS: &[&str] =
    &["done", "refused", "no connection", "not accepted", "busy", "unknown"];
/// Each kind of call with its usual results, which include every result that an alert selects.
const USUAL_CALL_RESULTS: [(EntryKind, &[&str]); 5] = [
    (EntryKind::Book, USUAL_WRITE_RESULTS),
    (EntryKind::Confirm, USUAL_WRITE_RESULTS),
    (EntryKind::Change, USUAL_WRITE_RESULTS),
    (EntryKind::Cancel, USUAL_WRITE_RESULTS),
    (EntryKind::LookUp, &["found", "not found", "unknown"]),
];

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct AttemptLabels {
    operation: &'static str,
    outcome: &'static str,
    trigger: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct CallLabels {
    call: &'static str,
    result: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct CallLabel {
    call: &'static str,
}

/// One label whose name depends on the metric.
type Label = [(&'static str, String); 1];

/// Makes the histograms of a family.
#[derive(Debug, Clone, Copy)]
pub struct DurationHistograms;

impl MetricConstructor<Histogram> for DurationHistograms {
    fn new_metric(&self) -> Histogram {
        Histogram::new([0.005, 0.025, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0])
    }
}

/// A part of the process that has metrics of its own. Each scrape asks it.
pub(crate) trait MetricsSource: std::fmt::Debug + Send + Sync {
    fn register(&self, registry: &mut Registry);
}

/// What the workers of this process have done. Clones share their values.
#[derive(Debug, Clone)]
pub struct Metrics {
    attempts: Family<AttemptLabels, Counter>,
    calls: Family<CallLabels, Counter>,
    call_seconds: Family<CallLabel, Histogram, DurationHistograms>,
    recent_calls: RecentCalls,
    final_checks: Family<Label, Counter>,
    webhook_calls: Family<Label, Counter>,
    given_up_requests: Counter,
    limiter: Option<Arc<dyn MetricsSource>>,
}

impl Default for Metrics {
    fn default() -> Self {
        let metrics = Self {
            attempts: Family::default(),
            calls: Family::default(),
            call_seconds: Family::new_with_constructor(DurationHistograms),
            recent_calls: RecentCalls::default(),
            final_checks: Family::default(),
            webhook_calls: Family::default(),
            given_up_requests: Counter::default(),
            limiter: None,
        };
        // Prometheus sees no increase in a series that begins at 1. So these series begin at 0, or
        // an alert would miss its first event.
        for outcome in ["completed", "pending"] {
            drop(metrics.attempts.get_or_create(&AttemptLabels {
                operation: Operation::Create.as_str(),
                outcome,
                trigger: "request",
            }));
        }
        for (kind, results) in USUAL_CALL_RESULTS {
            let call = kind.as_str();
            for &result in results {
                drop(metrics.calls.get_or_create(&CallLabels { call, result }));
            }
            drop(metrics.call_seconds.get_or_create(&CallLabel { call }));
        }
        for result in ["booked", "not booked", "inconclusive"] {
            drop(metrics.final_checks.get_or_create(&[("result", result.to_owned())]));
        }
        for result in ["delivered", "failed"] {
            drop(metrics.webhook_calls.get_or_create(&[("result", result.to_owned())]));
        }
        metrics
    }
}

impl Metrics {
    pub(crate) fn with_limiter(limiter: impl MetricsSource + 'static) -> Self {
        Self { limiter: Some(Arc::new(limiter)), ..Self::default() }
    }

    pub fn attempt_ended(
        &self,
        operation: Operation,
        outcome: &'static str,
        trigger: &'static str,
    ) {
        self.attempts
            .get_or_create(&AttemptLabels { operation: operation.as_str(), outcome, trigger })
            .inc();
    }

    /// `result` is one of a few classes.
    pub fn call_ended(&self, call: &'static str, result: &'static str, took_ms: i64) {
        self.calls.get_or_create(&CallLabels { call, result }).inc();
        self.recent_calls
            .add(matches!(result, "unknown" | "no connection" | "busy" | "not accepted"));
        self.call_seconds
            .get_or_create(&CallLabel { call })
            .observe(f64::from(i32::try_from(took_ms).unwrap_or(i32::MAX)) / 1000.0);
    }

    pub(crate) fn count_given_up(&self) {
        self.given_up_requests.inc();
    }

    pub(crate) fn final_check_ended(&self, result: &'static str) {
        self.final_checks.get_or_create(&[("result", result.to_owned())]).inc();
    }

    pub(crate) fn webhook_called(&self, result: &'static str) {
        self.webhook_calls.get_or_create(&[("result", result.to_owned())]).inc();
    }
}

/// Values that are read from the database.
#[derive(Debug, Clone, Default)]
struct DatabaseGauges {
    backlog: Backlog,
    runs: Vec<LastSuccess>,
    oldest_event_ms: Option<i64>,
    oldest_unknown_ms: Option<i64>,
    oldest_accepted_request_ms: Option<i64>,
    disabled_webhooks: usize,
    uncancelled_bookings: i64,
    open_given_up_requests: i64,
    refresh_findings: i64,
    approval_keys: i64,
    /// How far the database's clock has moved against the steady clock of this process, since the
    /// first reading.
    clock_jump_ms: i64,
}

/// Writes the text of `/metrics`.
#[derive(Debug, Clone)]
pub struct Exposition {
    keys: Keys,
    metrics: Metrics,
    /// The in-flight window. No gauge calls a person for a key that only waits for its end.
    window_ms: i64,
    /// The last reading, for scrapes while the database is away.
    last: Arc<Mutex<Option<(BootInstant, DatabaseGauges)>>>,
    started: BootInstant,
    /// The clock offset between the database and this process's steady clock, at the first
    /// reading. A later change of the offset is a jump of the database's clock.
    first_offset_ms: Arc<OnceLock<i64>>,
}

impl Exposition {
    pub fn new(keys: Keys, metrics: Metrics, window_ms: i64) -> Self {
        Self {
            keys,
            metrics,
            window_ms,
            last: Arc::default(),
            started: BootInstant::now(),
            first_offset_ms: Arc::default(),
        }
    }

    /// Returns all metrics. `register` adds those of the caller.
    pub async fn text(&self, register: impl FnOnce(&mut Registry)) -> String {
        self.refresh_database_gauges().await;
        let mut registry = Registry::with_prefix("reservation_api");
        self.register_process(&mut registry);
        self.register_database(&mut registry);
        register(&mut registry);
        let mut text = String::new();
        // Writing into a `String` cannot fail.
        let _ = encode(&mut text, &registry);
        text
    }

    async fn refresh_database_gauges(&self) {
        let (keys, window_ms) = (self.keys.clone(), self.window_ms);
        // A statement must not be cancelled half-way, so it runs in a task of its own.
        let reading = tokio::spawn(async move {
            let backlog = keys.backlog().await?;
            let runs = job_run::all(keys.db()).await?;
            let oldest_event_ms = webhook::oldest_waiting_ms(keys.db()).await?;
            let disabled_webhooks = webhook::count_disabled(keys.db()).await?;
            Ok::<_, StoreError>(DatabaseGauges {
                backlog,
                runs,
                oldest_event_ms,
                oldest_unknown_ms: keys.oldest_overdue_unknown_ms(window_ms).await?,
                oldest_accepted_request_ms: keys.queued_requests(window_ms).await?.failing_for_ms(),
                disabled_webhooks,
                uncancelled_bookings: standing_booking::count(keys.db()).await?,
                open_given_up_requests: broken_promise::count(keys.db()).await?,
                refresh_findings: refresh_finding::count(keys.db()).await?,
                approval_keys: keys.count_awaiting_approval().await?,
                clock_jump_ms: 0,
            })
        });
        let began = BootInstant::now();
        if let Ok(Ok(Ok(mut reading))) = tokio::time::timeout(DATABASE_READ_TIMEOUT, reading).await
        {
            let offset_ms = reading.backlog.now_ms - self.started.elapsed_ms();
            reading.clock_jump_ms = offset_ms - self.first_offset_ms.get_or_init(|| offset_ms);
            *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some((began, reading));
        }
    }

    fn register_process(&self, registry: &mut Registry) {
        let Metrics {
            attempts,
            calls,
            call_seconds,
            recent_calls,
            final_checks,
            webhook_calls,
            given_up_requests,
            limiter,
        } = &self.metrics;
        if let Some(limiter) = limiter {
            limiter.register(registry);
        }
        registry.register(
            "attempts",
            "Attempts of this process, by how they ended",
            attempts.clone(),
        );
        registry.register(
            "booking_calls",
            "Calls to the booking system, by their result",
            calls.clone(),
        );
        registry.register_with_unit(
            "booking_call",
            "Duration of calls to the booking system",
            Unit::Seconds,
            call_seconds.clone(),
        );
        let recent = Family::<Label, Gauge>::default();
        for (result, count) in ["answered", "failed"].into_iter().zip(recent_calls.counts()) {
            recent.get_or_create(&[("result", result.to_owned())]).set(count);
        }
        registry.register(
            "recent_booking_calls",
            "Calls to the booking system in the last three minutes",
            recent,
        );
        registry.register(
            "final_checks",
            "Final checks of released keys, by their result",
            final_checks.clone(),
        );
        registry.register(
            "broken_promises",
            "Requests with a 202 that this process has given up",
            given_up_requests.clone(),
        );
        registry.register(
            "webhook_calls",
            "Events sent to webhooks, by their result",
            webhook_calls.clone(),
        );

        let statistics = self.keys.db().statistics();
        registry.register(
            "sql_statements",
            "SQL statements of this process",
            statistics.statements.clone(),
        );
        registry.register_with_unit(
            "sql_statement",
            "Duration of SQL statements",
            Unit::Seconds,
            statistics.statement_seconds.clone(),
        );
        registry.register("batch_rows", "Rows that shared a commit", statistics.batch_rows.clone());
        registry.register(
            "deleted_keys",
            "Expired keys that this process has deleted",
            statistics.deleted_keys.clone(),
        );
        registry.register(
            "cleanup_unfinished",
            "1 if the last cleanup of this process has used up its time",
            statistics.cleanup_unfinished.clone(),
        );
        let (open, idle) = self.keys.db().connections();
        let connections = Family::<Label, Gauge>::default();
        let count = |state: &str, count: i64| {
            connections.get_or_create(&[("state", state.to_owned())]).set(count)
        };
        count("idle", i64::try_from(idle).unwrap_or(i64::MAX));
        // They are counted one after the other, so one connection may count as open no more and as
        // idle still.
        count("busy", (i64::from(open) - i64::try_from(idle).unwrap_or(0)).max(0));
        registry.register(
            "database_connections",
            "Open connections to the database",
            connections.clone(),
        );

        let dropped: Counter = Counter::default();
        dropped.inc_by(telemetry::dropped_lines());
        registry.register(
            "log_lines_dropped",
            "Lines of the log that were dropped because nobody read it",
            dropped,
        );

        registry.register(
            "build",
            "The version of this process",
            Info::new([("version", env!("CARGO_PKG_VERSION"))]),
        );
        if let Some(usage) = resources::usage() {
            let cpu = Counter::<f64, std::sync::atomic::AtomicU64>::default();
            cpu.inc_by(usage.cpu_seconds);
            registry.register_with_unit(
                "process_cpu",
                "Processor time of this process",
                Unit::Seconds,
                cpu,
            );
            registry.register_with_unit(
                "process_resident_memory",
                "Memory of this process",
                Unit::Bytes,
                gauge(usage.resident_bytes),
            );
        }
    }

    /// Without any reading these metrics are absent, not wrong.
    fn register_database(&self, registry: &mut Registry) {
        let last = self.last.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let Some((
            read_at,
            DatabaseGauges {
                backlog,
                runs,
                oldest_event_ms,
                oldest_unknown_ms,
                oldest_accepted_request_ms,
                disabled_webhooks,
                uncancelled_bookings,
                open_given_up_requests,
                refresh_findings,
                approval_keys,
                clock_jump_ms,
            },
        )) = last
        else {
            return;
        };
        let age = gauge(read_at.elapsed_ms() / 1000);
        registry.register_with_unit(
            "database_reading_age",
            "Age of the values below, which are read from the database",
            Unit::Seconds,
            age,
        );
        let jump = gauge(clock_jump_ms / 1000);
        registry.register_with_unit(
            "database_clock_jump",
            "How far the database's clock has jumped since the first scrape of this process",
            Unit::Seconds,
            jump,
        );

        let keys = Family::<Label, Gauge>::default();
        for (state, count) in [
            ("in_progress", backlog.in_progress - backlog.lapsed),
            ("lapsed", backlog.lapsed),
            ("outcome_unknown", backlog.outcome_unknown),
            ("released", backlog.released),
        ] {
            keys.get_or_create(&[("state", state.to_owned())]).set(count);
        }
        registry.register("keys", "Keys of all accounts that are not settled", keys);
        for (name, help, age_ms) in [
            (
                "oldest_lapsed_lease",
                "How long the oldest lapsed lease waits for another worker",
                backlog.oldest_lapsed_ms,
            ),
            (
                "oldest_unknown_key",
                "Age of the oldest key whose outcome is unknown",
                oldest_unknown_ms,
            ),
            (
                "oldest_promise_at_risk",
                "How long a request with a 202 has failed, or waited behind an open circuit breaker",
                oldest_accepted_request_ms,
            ),
            (
                "oldest_expired_key",
                "How long the oldest expired key waits to be deleted",
                backlog.oldest_expired_ms,
            ),
            (
                "oldest_webhook_event",
                "How long the oldest event waits for its webhook",
                oldest_event_ms,
            ),
        ] {
            registry.register_with_unit(
                name,
                help,
                Unit::Seconds,
                gauge(age_ms.unwrap_or(0) / 1000),
            );
        }
        let disabled = gauge(i64::try_from(disabled_webhooks).unwrap_or(i64::MAX));
        registry.register(
            "disabled_webhooks",
            "Webhooks that a 410 or a move has switched off",
            disabled,
        );
        registry.register(
            "uncancelled_bookings",
            "Bookings of closed orders that stand, and need a person",
            gauge(uncancelled_bookings),
        );
        registry.register(
            "open_broken_promises",
            "Requests with a 202 that any process has given up, and that need a person",
            gauge(open_given_up_requests),
        );
        registry.register(
            "refresh_findings",
            "Bookings that the refresh job has found at odds with their reservations, and that need a person",
            gauge(refresh_findings),
        );
        registry.register(
            "keys_waiting_for_approval",
            "Bookings and changes about which the booking system still decides",
            gauge(approval_keys),
        );
        let ages = Family::<[(&'static str, String); 2], Gauge>::default();
        for run in runs {
            // Prometheus gives `job` a meaning of its own and renames ours, so rules need the
            // second label.
            ages.get_or_create(&[("job", run.job.clone()), ("scheduled_job", run.job)])
                .set(run.age_ms / 1000);
        }
        registry.register_with_unit(
            "job_last_success_age",
            "Time since the job last succeeded in any process",
            Unit::Seconds,
            ages,
        );
    }
}

pub(crate) fn gauge(value: i64) -> Gauge {
    let gauge = Gauge::default();
    gauge.set(value);
    gauge
}
