//! The HTTP server: connections, routes, and the checks that every request passes before an
//! operation handles it.

pub(crate) mod app;
pub mod health;
pub mod memory;
pub(crate) mod middleware;
pub mod root;
mod security_scheme;
pub(crate) mod warnings;
