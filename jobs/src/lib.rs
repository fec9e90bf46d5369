//! Everything that works on a key after its claim, for requests, for the scheduled jobs and for
//! operators.
//!
//! - [`engine`] calls the booking system for one claimed key and stores the outcome. It lives here,
//!   not in `api`, because the work must outlive the request: a caller may hang up and a process
//!   may die. A request only waits for the result.
//! - [`booking`] has the adapters of booking systems, and [`limiter`] lets through only as many calls
//!   as the system can serve.
//! - [`scheduled`] runs four jobs: one takes over keys whose worker is gone, one deletes expired
//!   keys, one delivers [`webhooks`], and one notices what staff have done to bookings.
//! - [`operator`] is what `reservation-ctl` and the console can do.
//! - [`cli`] has the programs `jobs` and `reservation-ctl`, and their commands.
//! - [`process`] is what any of our processes needs, whatever it serves.

pub mod booking;
pub mod cli;
pub mod config;
pub mod engine;
pub mod limiter;
pub mod operator;
pub mod process;
pub mod scheduled;
pub mod webhooks;
pub mod wiring;
