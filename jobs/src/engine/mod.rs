//! The work under a lease: [`settle`] finds the outcome of a key, and [`representation`] turns it
//! into the response that is stored.

pub mod accepted_request;
pub mod cancel;
pub mod closed_order;
mod final_check;
pub mod representation;
pub(crate) mod retry;
pub mod settle;
mod withdrawal;
