//! The server's clock, and what the server says about its keys.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use reqwest::Method;
use serde::Deserialize as _;

use crate::call::{Call, Outgoing};
use crate::models::Policy;
use crate::response::{Failure, Inconclusive, date, read};
use crate::{IntentRecord, Problem};

const REMEMBERED_FOR: Duration = Duration::from_secs(600);
const RECENT: Duration = Duration::from_secs(60);
/// So many refusals of the policy count as a passing fault of a gateway.
const DOUBTS: usize = 2;
/// Two clocks of the server, or of its machines, differ by less than this.
pub(crate) const CLOCKS_DIFFER_MS: u64 = 3_600_000;

#[derive(Clone, Copy)]
pub(crate) struct Facts {
    /// The server's time in milliseconds since 1970.
    pub now_ms: u64,
    /// The server may forget a key after this time. `None` if the server does not say it.
    retention_ms: Option<u64>,
    /// Whether the policy offers `client_reference`. False if it could not be read.
    pub has_references: bool,
    /// When we asked, by our wall clock and by our steady clock.
    asked_at: (SystemTime, Instant),
}

impl Facts {
    /// False after a sleep of the machine. One of the two clocks shows it.
    pub(crate) fn is_recent(&self) -> bool {
        let (wall, steady) = self.asked_at;
        wall.elapsed().is_ok_and(|age| age < RECENT) && steady.elapsed() < RECENT
    }
}

#[derive(Default)]
pub(crate) struct Server {
    /// The last answer of the server.
    facts: Mutex<Option<Facts>>,
    /// The policy could be read before, so a gateway that refuses it has a passing fault.
    has_policy: AtomicBool,
    refusals: AtomicUsize,
}

impl Server {
    pub(crate) fn expect_policy(&self) {
        self.has_policy.store(true, Relaxed);
    }

    /// The last answer, if it is at most 10 minutes old, as if we had asked just now.
    pub(crate) fn remembered(&self) -> Option<Facts> {
        let facts = (*self.facts.lock().unwrap_or_else(PoisonError::into_inner))?;
        let asked_at = (SystemTime::now(), Instant::now());
        let age = asked_at.1.duration_since(facts.asked_at.1);
        (age < REMEMBERED_FOR).then(|| Facts {
            now_ms: facts.now_ms.saturating_add(to_ms(age)),
            asked_at,
            ..facts
        })
    }

    /// Asks the server. Our own clock may be wrong, and the machine may have slept since the last
    /// answer.
    pub(crate) async fn ask(&self, call: &Call<'_>) -> Result<Facts, Failure> {
        let is_expected = |body: &serde_json::Value| Policy::deserialize(body).is_ok();
        let question =
            Outgoing::unkeyed(Method::GET, "/idempotency-policy".to_owned(), 200, is_expected);
        let asked_at = (SystemTime::now(), Instant::now());
        let received = call.exchange(&question).await?;
        let status = received.status.as_u16();
        // A gateway may never let the policy pass. Its clock is right all the same.
        let policy = if (400..500).contains(&status) && status != 408 && status != 429 {
            let is_gateway = serde_json::from_slice::<Problem>(&received.content).is_err();
            if is_gateway
                && (self.has_policy.load(Relaxed) || self.refusals.fetch_add(1, Relaxed) < DOUBTS)
            {
                return Err(
                    Inconclusive::new("a gateway refused GET /idempotency-policy", None).into()
                );
            }
            None
        } else {
            let found = read(200, is_expected, &received, call.attempts)?;
            self.expect_policy();
            Policy::deserialize(found.answer.body).ok()
        };
        let facts = Facts {
            now_ms: to_ms(date(&received.headers).duration_since(UNIX_EPOCH).unwrap_or_default()),
            retention_ms: policy.as_ref().map(|policy| policy.retention_ms),
            has_references: policy.is_some_and(|policy| policy.client_reference),
            asked_at,
        };
        *self.facts.lock().unwrap_or_else(PoisonError::into_inner) = Some(facts);
        Ok(facts)
    }
}

/// Whether the server may have forgotten the key, and would book again.
pub(crate) fn is_old(record: &IntentRecord, facts: Facts, keep_for: Duration) -> bool {
    let longest =
        facts.retention_ms.map_or(u64::MAX, |retention| retention / 6 * 5).min(to_ms(keep_for));
    match facts.now_ms.checked_sub(record.created_at_ms) {
        Some(age) => age >= longest,
        None => record.created_at_ms - facts.now_ms > CLOCKS_DIFFER_MS,
    }
}

pub(crate) fn to_ms(duration: Duration) -> u64 {
    duration.as_millis().try_into().unwrap_or(u64::MAX)
}
