//! Metrics of the HTTP side of this process. `jobs::process::metrics` writes all others.

use std::time::Duration;

use jobs::process::metrics::DurationHistograms;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct ResponseLabels {
    method: &'static str,
    status: u16,
    /// The code of a problem, otherwise empty.
    code: &'static str,
    replayed: &'static str,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, EncodeLabelSet)]
struct MethodLabel {
    method: &'static str,
}

#[derive(Debug)]
pub struct Metrics {
    responses: Family<ResponseLabels, Counter>,
    seconds: Family<MethodLabel, Histogram, DurationHistograms>,
    /// Replays that needed no database.
    pub replays_from_memory: Counter,
}

impl Default for Metrics {
    fn default() -> Self {
        let seconds = Family::new_with_constructor(DurationHistograms);
        // Prometheus sees no increase in a series that begins above zero, so an alert would miss the
        // first requests.
        drop(seconds.get_or_create(&MethodLabel { method: "POST" }));
        Self { responses: Family::default(), seconds, replays_from_memory: Counter::default() }
    }
}

impl Metrics {
    /// Counts a response. `code` is that of a problem.
    pub fn answered(
        &self,
        method: &'static str,
        status: u16,
        code: Option<&'static str>,
        replayed: bool,
        took: Duration,
    ) {
        let replayed = if replayed { "true" } else { "false" };
        self.responses
            .get_or_create(&ResponseLabels {
                method,
                status,
                code: code.unwrap_or_default(),
                replayed,
            })
            .inc();
        self.seconds.get_or_create(&MethodLabel { method }).observe(took.as_secs_f64());
    }

    pub(crate) fn register(&self, registry: &mut Registry) {
        registry.register(
            "http_answers",
            "Responses by method, status, problem code and whether they were replays",
            self.responses.clone(),
        );
        registry.register_with_unit(
            "http_request",
            "Time until the response began",
            Unit::Seconds,
            self.seconds.clone(),
        );
        registry.register(
            "replays_from_memory",
            "Replays that needed no database",
            self.replays_from_memory.clone(),
        );
    }
}
