//! Says in the log why spans do not reach the collector. The library drops them silently.

use std::time::Duration;

use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{SpanData, SpanExporter};

use super::boot_clock::BootInstant;
use super::log_limiter::LogLimiter;

/// Logs at most one failed export per minute.
#[derive(Debug)]
pub(super) struct LoggingExporter<E> {
    inner: E,
    warnings: LogLimiter,
}

impl<E> LoggingExporter<E> {
    pub(super) fn new(inner: E) -> Self {
        Self { inner, warnings: LogLimiter::default() }
    }
}

impl<E: SpanExporter> SpanExporter for LoggingExporter<E> {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let result = self.inner.export(batch).await;
        if let Err(error) = &result
            && let Some(left_out) = self.warnings.pass("export", BootInstant::now())
        {
            // The error has the status, but neither the URL nor the body, which may hold secrets.
            tracing::warn!(
                %error,
                left_out,
                "spans do not reach the collector; check OTEL_EXPORTER_OTLP_HEADERS, and that \
                 OTEL_EXPORTER_OTLP_ENDPOINT accepts http/protobuf, usually on port 4318"
            );
        }
        result
    }

    fn shutdown_with_timeout(&self, timeout: Duration) -> OTelSdkResult {
        self.inner.shutdown_with_timeout(timeout)
    }

    fn shutdown(&self) -> OTelSdkResult {
        self.inner.shutdown()
    }

    fn force_flush(&self) -> OTelSdkResult {
        self.inner.force_flush()
    }

    fn set_resource(&mut self, resource: &Resource) {
        self.inner.set_resource(resource);
    }
}
