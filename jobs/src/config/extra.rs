//! The settings for which the released structs have no room. Programs construct those structs, so
//! a new field would break them.

use std::path::PathBuf;
use std::sync::OnceLock;
use std::time::Duration;

use clap::Args;
use reqwest::Url;

use super::BookingArgs;
use crate::booking::certificate;
use crate::process::values::{base_url, duration_or_zero};

pub(crate) const RETRY_ACCEPTED_FOR: Duration = Duration::from_secs(300);

/// `BOOKING_SANDBOX_URL`. Programs construct the settings that commands get, so those cannot carry it.
pub(super) static SANDBOX_URL: OnceLock<Url> = OnceLock::new();

#[doc(hidden)]
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Booking system")]
pub struct ExtraArgs {
    /// How long a request with a 202 is tried again after its first failure
    #[arg(long, env, value_name = "DURATION", default_value = "5m")]
    #[arg(value_parser = duration_or_zero, global = true)]
    pub retry_accepted_for: Duration,
    /// PEM file with the client certificate for BOOKING_URL, and its key
    #[arg(long, env, value_name = "FILE", hide_env_values = true, global = true)]
    booking_client_certificate: Option<PathBuf>,
    /// URL of Compose's sandbox; a database with real bookings refuses it as BOOKING_URL
    #[arg(long, env, value_name = "URL", hide_env_values = true)]
    #[arg(value_parser = base_url, global = true)]
    booking_sandbox_url: Option<Url>,
}

impl Default for ExtraArgs {
    fn default() -> Self {
        Self {
            retry_accepted_for: RETRY_ACCEPTED_FOR,
            booking_client_certificate: None,
            booking_sandbox_url: None,
        }
    }
}

impl ExtraArgs {
    /// Sets the proxies, the client certificate and the sandbox's URL for the whole process. Call
    /// it before any HTTP client is made. The first value of each setting wins.
    pub fn set_globals(&self, booking: &BookingArgs) {
        booking.use_proxies();
        if let Some(path) = &self.booking_client_certificate {
            certificate::FILE.get_or_init(|| path.clone());
        }
        if let Some(url) = &self.booking_sandbox_url {
            SANDBOX_URL.get_or_init(|| url.clone());
        }
    }
}
