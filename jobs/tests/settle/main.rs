//! Runs workers against a real SQLite database and a booking system whose responses the tests
//! control.
//!
//! A test can hold a response back, and so decides what happens first. `entity/tests/it` tests the
//! SQL statements, and `api/tests/it` tests what callers see.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test fails by panicking")]

mod accepted;
mod booking;
mod changes;
mod cleanup;
mod closed_orders;
mod contexts;
mod creations;
mod early_rechecks;
mod holds;
mod octo;
mod operator;
mod order;
mod release_job;
mod replies;
mod reports;
mod rest;
mod slots;
mod webhooks;
mod world;
