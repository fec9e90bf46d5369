//! Work that holds a lease on an idempotency key, and the jobs that run on a schedule.
//!
//! - [`settle`] is the engine: it calls the booking system for one claimed key and stores the outcome. It lives here, not in `api`, because
//!   the work must outlive the request: a caller may hang up and a process may die. A request only waits for the result.
//! - [`scheduled`] runs the two cron jobs. One takes over keys whose worker is gone, the other deletes expired keys.
//! - [`operator`] is the command-line tool `jobs keys`.
//!
//! This crate knows the booking system and the scheduler. It does not know who calls the API.

pub mod booking;
pub mod boot_clock;
pub mod config;
pub mod drain;
pub mod health;
pub mod listener;
pub mod log_limiter;
pub mod metrics;
pub mod monitor;
pub mod operator;
mod process;
pub mod representation;
mod retry;
pub mod scheduled;
pub mod settle;
pub mod telemetry;
mod text_file;
pub mod webhooks;
