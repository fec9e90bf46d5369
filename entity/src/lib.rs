//! The tables, and every change to the state of an idempotency key.
//!
//! [`tables`] has the sea-orm entities and the statements that read them or add rows. [`key`]
//! describes an idempotency key:
//! its scope, its states, its stored record. [`lifecycle`] moves a key from one state to the next;
//! each move is one guarded SQL statement.
//!
//! This crate knows SQL and the database's clock. It does not know HTTP or the booking system.

pub mod crash_point;
pub mod database;
pub mod differences;
pub mod extras;
pub mod key;
pub mod lifecycle;
pub mod search;
pub mod spelling;
pub mod tables;
pub mod timestamp;
