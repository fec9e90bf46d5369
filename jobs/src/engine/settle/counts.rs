//! Counts what the workers of this process did, for `jobs report`. Counting writes nothing: the
//! numbers are added up here, and one statement stores them every second and at the stop.
//!
//! A name has the form `group` or `group/detail`.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use entity::database::Database;
use entity::key::Operation;
use entity::tables::daily_count;
use tokio_util::sync::CancellationToken;

use super::outcome::Outcome;
use crate::booking::Reason;

const FLUSH_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) const BOOKINGS: &str = "bookings";
pub(crate) const CHANGES: &str = "changes";
pub(crate) const CANCELLATIONS: &str = "cancellations";
pub(crate) const REFUSALS: &str = "refusals";
pub const CONFLICTS: &str = "conflicts";
/// Keys that became `outcome_unknown`.
pub(crate) const UNKNOWN: &str = "unknown outcomes";
/// Keys that left `outcome_unknown`, by result.
pub(crate) const SETTLED: &str = "unknown outcomes settled";
/// Requests with a 202 that were given up.
pub(crate) const GIVEN_UP_REQUESTS: &str = "broken promises";

/// The counters that are not stored yet. Clones share them.
#[derive(Debug, Clone, Default)]
pub struct DailyCounts(Arc<Mutex<BTreeMap<String, i64>>>);

impl DailyCounts {
    pub fn add(&self, name: &str) {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        match counts.get_mut(name) {
            Some(count) => *count += 1,
            None => _ = counts.insert(name.to_owned(), 1),
        }
    }

    /// Counts the outcome of an attempt. `was_unknown` is true if the key was `outcome_unknown`
    /// before.
    pub(crate) fn count_outcome(&self, operation: Operation, outcome: &Outcome, was_unknown: bool) {
        let (name, result) = match outcome {
            Outcome::Completed(response) if response.is_success() => match operation {
                Operation::Create => (Some(BOOKINGS.into()), "booked"),
                Operation::Change => (Some(CHANGES.into()), "changed"),
                Operation::Cancel => (Some(CANCELLATIONS.into()), "cancelled"),
            },
            Outcome::Completed(_) | Outcome::CancellationRefused(_) => {
                let reason = outcome.reason().unwrap_or(Reason::Other).as_str();
                (Some(format!("{REFUSALS}/{reason}")), "refused")
            }
            Outcome::Released => (None, "not booked"),
            Outcome::Unclaimed(_) | Outcome::Pending | Outcome::LeaseLost => return,
        };
        if let Some(name) = name {
            self.add(&name);
        }
        if was_unknown {
            self.add(&format!("{SETTLED}/{result}"));
        }
    }

    /// Writes the numbers until `closing`, and then once more.
    pub(super) async fn run_flush_loop(self, db: Database, closing: CancellationToken) {
        loop {
            let is_last = tokio::time::timeout(FLUSH_INTERVAL, closing.cancelled()).await.is_ok();
            let counts =
                std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
            if let Err(error) = daily_count::add(&db, &counts).await {
                tracing::warn!(%error, ?counts, "cannot store the numbers for `jobs report`");
            }
            if is_last {
                return;
            }
        }
    }
}
