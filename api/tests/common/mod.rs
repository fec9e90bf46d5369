//! What the black-box tests, the chaos tests and the benchmarks share: our programs, their
//! databases, and what is between them.
#![expect(dead_code, reason = "each of these programs uses another part")]

pub mod aged;
pub mod backlog;
pub mod booking_system;
pub mod clock;
pub mod database;
pub mod distant;
pub mod lists;
pub mod mock;
pub mod ports;
pub mod postgres;
pub mod process;
pub mod proxy;
pub mod reply;
pub mod seeded_rng;
pub mod wait;
pub mod wire;
