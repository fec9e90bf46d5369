//! Requests that have a key: read it, claim it, wait for the outcome, replay the stored response.
//! The key is the caller's `Idempotency-Key`, the order number of `ensure`, or the id of a
//! `DELETE`.
//!
//! Begin with [`flow`], which answers one request from top to bottom.

mod accepted;
pub(crate) mod approval;
pub(crate) mod approval_detail;
pub mod cache;
pub(crate) mod cancel_order;
mod claim;
pub mod fingerprint;
pub mod flow;
pub mod key;
pub(crate) mod keyed;
mod order;
mod outcome;
pub mod precondition;
pub(crate) mod prefer;
pub(crate) mod problems;
pub mod response;
mod send_claim;
mod slot;
mod stored;
mod unheard_refusal;
mod wait_policy;
pub(crate) mod waiters;
pub(crate) mod waiting_room;
