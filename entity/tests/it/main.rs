//! The tables and transitions on real databases, the same suite on SQLite and PostgreSQL.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod batches;
mod call_log;
mod changes;
mod choke_points;
mod collations;
mod failed_commits;
mod guards;
mod late_calls;
mod letter_case;
mod lifecycle;
mod operators;
mod orders;
mod plans;
mod refresh;
mod schema;
mod search;
mod sessions;
mod support;
mod triggers;
mod unsent;
mod upgrades;
mod webhooks;
