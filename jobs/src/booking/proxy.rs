//! The proxies through which this process leaves its network.
//!
//! They belong to the process and not to an adapter, so every adapter uses them without knowing of
//! them.

use std::sync::OnceLock;

use reqwest::Url;

/// `BOOKING_PROXY`.
pub(crate) static BOOKING: OnceLock<Url> = OnceLock::new();
/// `WEBHOOK_PROXY`.
pub(crate) static WEBHOOKS: OnceLock<Url> = OnceLock::new();
