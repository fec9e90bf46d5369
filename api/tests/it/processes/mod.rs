//! Settings, starts and stops, and what a process shows of itself.

mod banner;
mod config;
mod draining;
mod health;
mod incidents;
mod missing_jobs;
mod monitoring;
pub(crate) mod named_database;
mod open_files;
mod settings_files;
mod shutdown;
mod starts;
mod systemd;
mod telemetry;
pub(crate) mod warnings;
