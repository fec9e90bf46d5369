//! Black-box tests: they start the real programs, talk to them over real sockets, and script the booking system.
//!
//! No test calls the code of the service. `support/ledger.rs` checks the rules that hold for every test.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::print_stderr, reason = "a test that cannot continue reports why and stops")]

// People reported these faults in public for systems of this kind. The labels stand above the tests: `git grep -w B25`.
//
// - B02: All spellings of a key are one key. Malformed keys get 400.
// - B06: A key belongs to an account, a method and a route. Nothing reveals that another account used it.
// - B08: A query or another spelling of the path never gets the response to another request.
// - B09, B10, B13: Spelling differences in JSON do not matter; differences in meaning do. `1.0` for an integer gets 400, never 422.
// - B15, B16, B18: A failure without effect, an invalid body and a 429 do not spend the key.
// - B20: The caller is authenticated before the key is looked up.
// - B21, B23: A replay has the stored headers and bytes, and a date of its own.
// - B24: While a key is in progress, another body gets 422 and not 409.
// - B25: Of many requests at once, one claims the key, and no connection stays in a broken transaction.
// - B27: The caller may hang up at any moment; the work goes on.
// - B28: Bodies that are too large or too slow claim nothing and cost little.
// - B29: A crash locks a key only until its lease lapses.
// - B32: After a lost response, every send carries the same key, and the caller gets the true 201 in the end.
// - B34: A response that cannot be stored yet is stored later.
// - B36: Many duplicates get different `Retry-After`, and delay no other caller.
// - B37: Without storage, nothing is sent: away, read-only, full, locked, without connections, without its standby.
// - B38, B39: Runs of a job never overlap or burst, and no lock of the scheduler can get stuck.
// - B40: A run that fails, panics or hangs does not stop the next one.
// - B41: Time zones and clock changes do not matter.
// - B42: A stop ends in time and loses no work.
// - B43, B45: The cleanup deletes in small batches, and only expired keys. An expired key counts as new.
// - B48, B50: A locked SQLite file delays requests. An SQLite database in memory is refused.
// - B51: Many processes may migrate at once, and one may die meanwhile.
// - B52: No connection is held during a call to the booking system.
// - B53: Every error is a problem document, also those of the framework.
// - B55, B57, B58: Redirects, silent or endless responses, and proxies from the environment cannot cause a booking.
// - B59, B60, B61: Swagger UI works under a sub-path and sends the token. The document is valid.
// - B62, B63, B64: Generated clients for Rust, Python and TypeScript compile, and read every response.
// - B67: A client keeps its key over retries, also in a browser.
// - F01: Compressed responses of the booking system are read, and cannot fill the memory.
// - F02: An open server serves only its own machine, also behind a proxy.
// - F03, F10: A refusal is stored only after a lookup. A change that took effect is never stored as refused.
// - F04, F09: No index depends on the system's rules for sorting. Only UTF-8 databases are accepted.
// - F05, F11, F16: A role with row rights is enough. Read-only sessions are replaced after a failover. PgBouncer works in two modes.
// - F06, F07: `If-Match` compares strongly. Responses vary by `Origin`.
// - F08: SQLite's write-ahead log shrinks after a long read.
// - F12, F13: A start that waits names what it waits for, and can be stopped.
// - F14, F15: The document offers no ready-made key. An unsupported transfer coding gets 501.

#[path = "../common/mod.rs"]
mod common;
#[macro_use]
mod support;

mod adapters;
mod answers;
mod backup;
mod booking_responses;
mod caller_gone;
mod changes;
mod config;
mod content_codings;
mod crash;
mod crash_points;
mod documents;
mod draining;
mod expired;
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
mod proxies;
mod reads;
mod refusals;
mod refused_changes;
mod released_databases;
mod rush;
mod sandbox;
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
mod time_zones;
mod tokens;
mod unknown_outcome;
mod unknown_retried;
mod webhooks;
mod write_ahead_log;
