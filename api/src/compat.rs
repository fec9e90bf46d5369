//! Types and signatures of earlier versions. Each only forwards to what replaced it.

use entity::key::Record;
use jobs::config::ExtraArgs;
use jobs::engine::settle::Outcome;
pub use jobs::operator::cli::{octo, tokens, webhooks};
use jobs::process::boot_clock::BootInstant;

use crate::config::Settings;
use crate::state::Service;

/// Serves until SIGTERM or SIGINT. It sets no globals, so it ignores the proxies in `settings`
/// unless the program has called [`use_proxies`](jobs::config::BookingArgs::use_proxies).
///
/// # Errors
/// One line for the user: why the service did not start.
pub async fn serve(settings: Settings) -> Result<(), Box<dyn std::error::Error>> {
    crate::serve::serve_api(settings, &ExtraArgs::default()).await
}

impl Service {
    /// Called once the attempt of a request has ended.
    pub fn attempt_ended(&self, record: &Record, outcome: &Outcome, claim_sent_at: BootInstant) {
        let is_order = record.digest.order(&record.account, &record.request).is_some();
        self.record_outcome(record, is_order, outcome, claim_sent_at);
    }
}
