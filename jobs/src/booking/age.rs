//! Gives the result of a lookup its [`LookupStamp`]. This is the only place that reads the header
//! `Age`.
//!
//! The header travels in the task, as the count in `traffic.rs` does, and for the same reason.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use reqwest::header::{AGE, HeaderMap};

use super::freshness::LookupStamp;
use crate::process::boot_clock::BootInstant;

tokio::task_local! {
    static OLDEST_AGE: Cell<Option<u32>>;
}

/// Remembers whether any response of a booking system has had an `Age`. Clones share that.
#[derive(Debug, Clone, Default)]
pub(super) struct AgeDetector(Arc<AtomicBool>);

impl AgeDetector {
    pub(super) fn observe(&self, headers: &HeaderMap) {
        if headers.contains_key(AGE) {
            self.0.store(true, Ordering::Relaxed);
        }
    }

    pub(super) fn has_seen_age(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// Runs a lookup that begins at `began_ms`, or later.
pub async fn with_lookup_stamp<R>(
    began_ms: i64,
    lookup: impl Future<Output = R>,
) -> (R, LookupStamp) {
    let began = BootInstant::now();
    let with_age = async { (lookup.await, OLDEST_AGE.with(Cell::get)) };
    let (result, age_s) = OLDEST_AGE.scope(Cell::default(), with_age).await;
    record_oldest_age(age_s);
    (result, LookupStamp { began_ms, took_ms: began.elapsed_ms(), age_s })
}

/// The HTTP client calls this for the response to every lookup.
pub(super) fn record_age_header(headers: &HeaderMap) {
    let lines = headers.get_all(AGE).iter().filter_map(|line| line.to_str().ok());
    let values = lines.flat_map(|line| line.split(',')).map(str::trim);
    let numbers = values.filter(|v| !v.is_empty() && v.bytes().all(|b| b.is_ascii_digit()));
    record_oldest_age(numbers.map(|number| number.parse().unwrap_or(u32::MAX)).max());
}

fn record_oldest_age(age_s: Option<u32>) {
    let _ = OLDEST_AGE.try_with(|oldest| oldest.update(|seen| seen.max(age_s)));
}
