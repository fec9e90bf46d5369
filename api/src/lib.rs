//! The HTTP API.
//!
//! A request passes through these folders in order: [`server`] accepts the connection, [`auth`]
//! finds the account, [`body`] reads and validates the JSON, [`reservations`] says what each
//! operation asks for, and [`idempotency`] claims the key and waits for the outcome.
//! The work itself runs in the `jobs` crate.

mod auth;
mod banner;
pub mod body;
pub mod config;
pub mod console;
mod entity_tag;
mod first_request;
pub mod found;
pub mod idempotency;
pub mod keys;
pub mod metrics;
pub mod openapi;
pub mod operator;
pub mod problem;
pub mod query;
mod rate_limit;
pub mod reservations;
pub mod sandbox;
pub mod serve;
pub mod server;
pub mod state;
pub mod storage;
