//! The work under a lease: [`settle`] finds the outcome of a key, and [`representation`] turns it
//! into the response that is stored.

#[doc(hidden)]
pub mod cancel;
pub mod representation;
pub(crate) mod retry;
pub mod settle;
