//! The engine: it works on one leased key until the key is settled, or until another worker has to
//! go on.
//!
//! This is the only code path that books. The first attempt, a retry that takes over a lapsed
//! lease, and the release job all use it. Start reading at `run.rs`; `policy.rs`
//! decides each step.
//!
//! - The work runs in its own task, so a caller that hangs up changes nothing.
//! - No transaction and no pooled connection stays open while the booking system works.
//! - A crash at any point leaves the key `in_progress` under a lease that lapses. The next worker
//!   first asks the booking system what happened.

mod accepted;
#[doc(hidden)]
pub mod accepted_policy;
mod approval;
#[doc(hidden)]
pub mod approval_policy;
mod attempt;
mod calls;
mod change;
pub mod counts;
mod create;
mod heartbeat;
pub mod journal;
mod looked_up;
mod outcome;
pub mod policy;
mod refusal;
mod report;
mod run;
mod settler;
mod slots;
mod store;
mod unsent;
mod wanted;

#[doc(hidden)]
pub use accepted::{Acceptance, Promise};
pub(crate) use create::booked;
pub use outcome::Outcome;
#[doc(hidden)]
pub use outcome::{Cancelled, Ended};
pub(crate) use refusal::cancels_hold;
pub use settler::{SettleSettings, Settler};
pub(crate) use slots::{SHORT_PAUSE, Slots};
