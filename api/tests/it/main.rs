//! Black-box tests: they start the real programs, talk to them over real sockets, and script the
//! booking system.
//!
//! No test calls the code of the service. `support/ledger.rs` checks the rules that hold for every
//! test.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::print_stderr,
    reason = "a test that cannot continue reports why and stops"
)]

#[path = "../common/mod.rs"]
mod common;
#[macro_use]
mod support;

mod accepted;
mod adapters;
mod adopt;
mod after_staff;
mod answers;
mod attention;
mod backup;
mod booking_responses;
mod caller_gone;
mod cancel_order;
mod changes;
mod command_line;
mod config;
mod content_codings;
mod crash;
mod crash_points;
mod desk;
mod documents;
mod draining;
mod ensure;
mod erase_ended;
mod expired;
mod extras;
mod failover;
mod forgotten_connections;
mod framework_errors;
mod http2;
mod incidents;
mod instruments;
mod jobs;
mod key_syntax;
mod leases;
mod limits;
mod mappings;
mod monitoring;
mod move_account;
mod named_tests;
mod octo;
mod operator;
mod operator_api;
mod operator_many;
mod operator_restore;
mod other_side;
mod panics;
mod pooler;
mod postgres_addresses;
mod prefer;
mod pretix;
mod proxies;
mod reads;
mod refresh;
mod refusals;
mod refused_changes;
mod released_databases;
mod rush;
mod sandbox;
mod scans;
mod scenarios;
mod scope;
mod shutdown;
mod starts;
mod statements;
mod storage;
mod storage_postgres;
mod storage_refuses;
mod storage_replicas;
mod strict_body;
mod sweeps;
mod systemd;
mod telemetry;
mod tickets;
mod time_zones;
mod tokens;
mod unknown_outcome;
mod unknown_retried;
mod webhooks;
mod write_ahead_log;
