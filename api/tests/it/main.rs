//! Black-box tests: they start the real programs, talk to them over real sockets, and script the
//! booking system.
//!
//! Only a few tests call our crates, to read a mapping or a URL. `support/ledger.rs` checks the
//! rules that hold for every test.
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

mod advice;
mod approvals;
mod booking_systems;
mod databases;
mod keys;
mod manual;
mod operators;
mod processes;
mod recovery;
mod requests;
mod reservations;
