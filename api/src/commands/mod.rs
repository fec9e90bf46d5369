//! The commands of `api` that do not serve.

pub mod octo;
pub mod tokens;
pub mod webhooks;
