//! The log and the traces of a process, and its name.

use std::backtrace::BacktraceStatus;
use std::io::{IsTerminal, Write as _};
use std::sync::OnceLock;
use std::time::Duration;

use opentelemetry::Context;
use opentelemetry::propagation::TextMapPropagator as _;
use opentelemetry::trace::{TraceContextExt as _, TracerProvider as _};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::resource::{EnvResourceDetector, ResourceDetector as _};
use opentelemetry_sdk::trace::SdkTracerProvider;
use program::terminal::{briefly, logs_to_journal, printable};
use tracing::field::Field;
use tracing::{Event, Level, Span, Subscriber};
use tracing_appender::non_blocking::{ErrorCounter, NonBlockingBuilder, WorkerGuard};
use tracing_opentelemetry::OpenTelemetrySpanExt as _;
use tracing_subscriber::field::MakeExt;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::FmtContext;
use tracing_subscriber::fmt::format::{self, FormatEvent, FormatFields, Writer};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _};

use crate::process::resources;
use crate::process::span_export::LoggingExporter;

/// Target of the spans that go into traces. The log filters this target out, so without a collector
/// nothing records these spans and they cost nothing. The span of a request is the exception: it
/// has the level ERROR, which passes that filter, so log lines get its fields.
pub const TRACE: &str = "trace";
/// A collector that does not answer delays the end of a process by no more than this.
const SPAN_FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

tokio::task_local! {
    /// The `Request-Id` of the request for which this task works.
    pub static REQUEST_ID: String;
}

/// Lines that may wait for the reader of the log, a few MiB at most.
const LOG_BUFFER_LINES: usize = 10_000;

static DROPPED_LINES: OnceLock<ErrorCounter> = OnceLock::new();
static SENDS_SPANS: OnceLock<()> = OnceLock::new();

/// Whether spans are recorded. A collector gets them unless `OTEL_TRACES_EXPORTER` is `none`.
/// `tracing::enabled!` would answer this too, but with several layers it makes the log lose the
/// next line (tokio-rs/tracing#2704).
pub fn sends_spans() -> bool {
    SENDS_SPANS.get().is_some()
}

/// Returns a warning if the variables ask for a protocol that the exporter does not speak.
pub fn protocol_warning() -> Option<String> {
    let (name, protocol) = ["OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "OTEL_EXPORTER_OTLP_PROTOCOL"]
        .into_iter()
        .find_map(|name| Some((name, std::env::var(name).ok().filter(|it| !it.is_empty())?)))?;
    let exports = sends_spans() && !is_exporter_off();
    (exports && !protocol.trim().eq_ignore_ascii_case("http/protobuf")).then(|| {
        format!(
            "{name} is ignored: spans are always sent as http/protobuf, which collectors usually \
             accept on port 4318"
        )
    })
}

fn is_exporter_off() -> bool {
    std::env::var("OTEL_TRACES_EXPORTER").is_ok_and(|name| name.trim().eq_ignore_ascii_case("none"))
}

/// How many lines of the log were dropped, because nobody read it.
pub(crate) fn dropped_lines() -> u64 {
    DROPPED_LINES.get().map_or(0, |count| count.dropped_lines() as u64)
}

/// Sends the last spans and writes the last lines of the log when it is dropped.
#[derive(Debug)]
pub struct Telemetry {
    traces: Option<SdkTracerProvider>,
    log: Option<WorkerGuard>,
}

impl Drop for Telemetry {
    fn drop(&mut self) {
        if let Some(traces) = &self.traces {
            // Spans are evidence; losing some at the end changes nothing.
            let _ = traces.shutdown_with_timeout(SPAN_FLUSH_TIMEOUT);
        }
        let log = self.log.take();
        briefly(move || drop(log));
    }
}

/// Logs to standard error. `RUST_LOG` filters; by default it lets our own `info` and the warnings
/// of libraries pass. If the usual variables of OpenTelemetry name a collector, spans are sent
/// there.
///
/// # Errors
/// One line for the user. An unreadable filter must not hide what he looks for.
pub fn start(program: &'static str) -> Result<Telemetry, String> {
    start_with_directives(program, "")
}

/// `directives` are added to the default filter.
pub(crate) fn start_with_directives(
    program: &'static str,
    directives: &str,
) -> Result<Telemetry, String> {
    let filter = match std::env::var(EnvFilter::DEFAULT_ENV) {
        Ok(text) if !text.is_empty() => {
            EnvFilter::try_new(text).map_err(|error| format!("RUST_LOG: {error}"))?
        }
        Ok(_) | Err(_) => EnvFilter::new(format!(
            "warn,api=info,jobs=info,entity=info,migration=info,program=info,{directives}"
        )),
    };
    let filter = filter.add_directive(
        format!("{TRACE}=error").parse().map_err(|error| format!("RUST_LOG: {error}"))?,
    );
    // A thread of its own writes the log. If nobody reads it, lines are dropped and no request
    // waits.
    let (writer, guard) = NonBlockingBuilder::default()
        .lossy(true)
        .buffered_lines_limit(LOG_BUFFER_LINES)
        .finish(std::io::stderr());
    let _ = DROPPED_LINES.set(writer.error_counter());
    let panics = writer.clone();
    std::panic::set_hook(Box::new(move |panic| {
        let thread = std::thread::current();
        let trace = std::backtrace::Backtrace::capture();
        let trace = if trace.status() == BacktraceStatus::Captured {
            format!("\n{trace}")
        } else {
            String::new()
        };
        let _ = panics.clone().write_all(
            format!("thread '{}' {panic}{trace}\n", thread.name().unwrap_or("-")).as_bytes(),
        );
    }));
    // On a full disk a line is lost. Reporting that would panic and end the task that logged it.
    let log = tracing_subscriber::fmt::layer().with_writer(writer).log_internal_errors(false);
    let log = match std::env::var("LOG_FORMAT").unwrap_or_default().as_str() {
        "json" => log
            .json()
            .flatten_event(true)
            .with_span_list(false)
            .map_event_format(WithSeverity::new)
            .boxed(),
        "" | "text" => {
            let fields = format::debug_fn(write_field).delimited(" ");
            log.with_ansi(std::io::stderr().is_terminal())
                .fmt_fields(fields)
                .map_event_format(WithSeverity::new)
                .boxed()
        }
        other => {
            return Err(format!("LOG_FORMAT: '{}' is neither text nor json", printable(other)));
        }
    };
    let traces = build_tracer_provider(program)?;
    if traces.is_some() {
        let _ = SENDS_SPANS.set(());
    }
    let spans = traces.as_ref().map(|traces| {
        let layer = tracing_opentelemetry::layer().with_tracer(traces.tracer(program));
        layer.with_filter(Targets::new().with_target(TRACE, Level::DEBUG))
    });
    let registry = tracing_subscriber::registry();
    // A second start in one process (tests) keeps the first. A filter for a single layer takes more
    // time for each line.
    let _ = match spans {
        Some(spans) => registry.with(log.with_filter(filter)).with(spans).try_init(),
        None => registry.with(log).with(filter).try_init(),
    };
    resources::configure_process_limits()
        .map_err(|error| format!("cannot receive signals: {error}"))?;
    Ok(Telemetry { traces, log: Some(guard) })
}

/// Marks each line with its severity if it goes to the journal of systemd. So `journalctl -p err`
/// finds the errors. The journal removes the mark (sd-daemon(3)).
struct WithSeverity<F> {
    format: F,
    marks: bool,
}

impl<F> WithSeverity<F> {
    fn new(format: F) -> Self {
        Self { format, marks: logs_to_journal() }
    }
}

impl<S, N, F> FormatEvent<S, N> for WithSeverity<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> std::fmt::Result {
        // This is no directive of the filter, because `RUST_LOG` could override one.
        if quotes_password_file(event) {
            return Ok(());
        }
        let severity = match *event.metadata().level() {
            Level::ERROR => 3,
            Level::WARN => 4,
            Level::INFO => 6,
            Level::DEBUG | Level::TRACE => 7,
        };
        if self.marks {
            write!(writer, "<{severity}>")?;
        }
        self.format.format_event(context, writer, event)
    }
}

/// sqlx logs each malformed line of the password file, and such a line usually has the password.
/// Its debug events name a file that does not exist, and `PGPASSFILE` may be the password by mistake.
fn quotes_password_file(event: &Event<'_>) -> bool {
    let metadata = event.metadata();
    metadata.target().ends_with("::pgpass")
        && (metadata.fields().field("line").is_some() || *metadata.level() >= Level::DEBUG)
}

/// `None` if no variable names a collector. Spans are sent by a thread of their own, and dropped if
/// the collector is too slow.
fn build_tracer_provider(program: &'static str) -> Result<Option<SdkTracerProvider>, String> {
    let is_set = |name| std::env::var(name).is_ok_and(|value| !value.is_empty());
    let is_off =
        std::env::var("OTEL_SDK_DISABLED").is_ok_and(|value| value.eq_ignore_ascii_case("true"));
    if is_off
        || !(is_set("OTEL_EXPORTER_OTLP_ENDPOINT") || is_set("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"))
    {
        return Ok(None);
    }
    if is_exporter_off() {
        // Spans still get their ids, so the caller's `traceparent` reaches the booking system.
        return Ok(Some(SdkTracerProvider::builder().build()));
    }
    migration::pem_file::check_trusted_cas()?;
    crate::process::tls::install_crypto_provider();
    let exporter = opentelemetry_otlp::SpanExporter::builder().with_http().build();
    let exporter = exporter.map_err(|error| {
        format!("OTEL_EXPORTER_OTLP_ENDPOINT: {error}; check it, and SSL_CERT_FILE if that is set")
    })?;
    let resource = Resource::builder().with_service_name(service_name(program));
    Ok(Some(
        SdkTracerProvider::builder()
            .with_batch_exporter(LoggingExporter::new(exporter))
            .with_resource(resource.build())
            .build(),
    ))
}

/// OpenTelemetry's specification puts `OTEL_SERVICE_NAME` before the attribute, but its library
/// does the opposite.
fn service_name(program: &str) -> String {
    let attribute = EnvResourceDetector::new().detect().get(&"service.name".into());
    [std::env::var("OTEL_SERVICE_NAME").ok(), attribute.map(|name| name.to_string())]
        .into_iter()
        .flatten()
        .find(|name| !name.is_empty())
        .unwrap_or_else(|| format!("reservation-{program}"))
}

/// Adds OpenTelemetry's attributes for HTTP to the span of a request. They are no fields of the
/// span, because those would appear in every line of the log.
pub fn describe_request(span: &Span, method: &str, route: Option<&str>, status: u16) {
    const METHODS: [&str; 9] =
        ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "CONNECT", "TRACE"];
    let method = METHODS.into_iter().find(|known| *known == method).unwrap_or("_OTHER");
    span.set_attribute("http.request.method", method);
    span.set_attribute("http.response.status_code", i64::from(status));
    if let Some(route) = route {
        span.set_attribute("http.route", route.to_owned());
    }
}

/// Makes the span a part of the caller's trace. `traceparent` is the header of W3C Trace Context.
pub fn continue_trace(span: &Span, traceparent: Option<&str>) {
    if let Some(traceparent) = traceparent {
        let _ = span.set_parent(context(traceparent));
    }
}

/// Links the span to another trace.
pub(crate) fn link_trace(span: &Span, traceparent: &str) {
    span.add_link(context(traceparent).span().span_context().clone());
}

fn context(traceparent: &str) -> Context {
    let header =
        std::collections::HashMap::from([("traceparent".to_owned(), traceparent.to_owned())]);
    TraceContextPropagator::new().extract(&header)
}

/// The header that makes a call a part of the current trace; `None` without a trace.
pub fn traceparent() -> Option<String> {
    let context = Span::current().context();
    let span = context.span().span_context().clone();
    span.is_valid().then(|| {
        format!("00-{}-{}-{:02x}", span.trace_id(), span.span_id(), span.trace_flags().to_u8())
    })
}

/// Writes `name=value`, or the bare message. Control characters are escaped, so a value stays
/// within its line.
fn write_field(
    writer: &mut Writer<'_>,
    field: &Field,
    value: &dyn std::fmt::Debug,
) -> std::fmt::Result {
    let text = format!("{value:?}");
    match field.name() {
        "message" => write!(writer, "{}", printable(&text)),
        name => write!(writer, "{name}={}", printable(&text)),
    }
}

/// Names this process in the database: its id and a random part.
pub(crate) fn worker_id() -> String {
    format!("{}-{:08x}", std::process::id(), rand::random::<u32>())
}
