//! What any of our processes needs: connections, health, metrics, a log, a clock and a graceful
//! stop.

pub mod boot_clock;
pub mod drain;
pub mod health;
pub mod listener;
pub mod log_limiter;
pub mod metrics;
pub mod monitor;
mod recent_calls;
mod resources;
pub(crate) mod schedule;
mod span_export;
pub mod telemetry;
pub(crate) mod text_file;
pub(crate) mod tls;
pub(crate) mod values;
