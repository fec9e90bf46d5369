//! Records the requests and responses of a test, and checks the rules that hold for every test.

use super::document::undeclared_fault;
use super::upstream::Upstream;
use crate::common::reply::Reply;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

/// A key in its scope. An expired or unclaimed key starts a new life, whose responses may differ
/// from those of the previous one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct KeyLifetime {
    account: String,
    operation: String,
    key: String,
    number: u32,
}

#[derive(Default)]
struct Observations {
    finals: BTreeMap<KeyLifetime, Vec<Reply>>,
    /// The lives that requested an item. The item may have no more bookings than that.
    items: BTreeMap<String, BTreeSet<KeyLifetime>>,
    lives: BTreeMap<String, u32>,
    faults: BTreeSet<String>,
}

/// The record of one test.
#[derive(Default)]
pub struct Ledger(Mutex<Observations>);

impl Ledger {
    /// Starts a new life of the key: later responses are not compared with earlier ones.
    pub fn new_life(&self, key: &str) {
        *self.0.lock().unwrap().lives.entry(key.to_owned()).or_default() += 1;
    }

    /// Call this before sending a request with a key, since even a request without a response may
    /// book.
    pub fn record_request(&self, account: &str, operation: &str, key: &str, body: &[u8]) {
        let mut seen = self.0.lock().unwrap();
        let life = seen.life(account, operation, key);
        let body: Value = serde_json::from_slice(body).unwrap_or_default();
        if let Some(item) = body["item_code"].as_str() {
            seen.items.entry(item.to_owned()).or_default().insert(life);
        }
    }

    /// Call this for each response to a request with a key.
    pub fn record_response(&self, account: &str, operation: &str, key: &str, reply: &Reply) {
        let mut seen = self.0.lock().unwrap();
        let life = seen.life(account, operation, key);
        if reply.is_final() {
            seen.finals.entry(life).or_default().push(reply.clone());
        }
    }

    /// Checks the form of any response. [`Self::verify`] reports the faults.
    pub fn check_response(&self, method: &str, target: &str, reply: &Reply) {
        let faults =
            [problem_fault(reply), retry_fault(reply), undeclared_fault(method, target, reply)];
        self.0.lock().unwrap().faults.extend(
            faults.into_iter().flatten().map(|fault| format!("{method} {target}: {fault}")),
        );
    }

    /// Panics if a rule was broken.
    pub fn verify(&self, upstreams: &[Upstream]) {
        let seen = self.0.lock().unwrap();
        for upstream in upstreams {
            let mut per_reference = BTreeMap::<String, usize>::new();
            let mut per_item = BTreeMap::<String, usize>::new();
            for booking in upstream.bookings() {
                *per_reference.entry(booking.reference.clone()).or_default() += 1;
                *per_item.entry(booking.item_code.clone()).or_default() += 1;
            }
            for (reference, n) in per_reference {
                assert!(n <= 1, "{n} bookings under the reference {reference}");
            }
            for (item, n) in per_item {
                let keys = seen.items.get(&item).map_or(usize::MAX, BTreeSet::len);
                assert!(n <= keys, "{n} bookings of {item} for {keys} keys");
            }
        }
        for (life, replies) in &seen.finals {
            let different: BTreeSet<_> = replies.iter().map(Reply::stored_part).collect();
            assert!(
                different.len() <= 1,
                "different final responses for one key, {life:?}: {replies:?}"
            );
        }
        assert!(
            seen.faults.is_empty(),
            "responses that break the contract:\n  {}",
            seen.faults.iter().cloned().collect::<Vec<_>>().join("\n  ")
        );
    }
}

impl Observations {
    fn life(&self, account: &str, operation: &str, key: &str) -> KeyLifetime {
        let number = self.lives.get(key).copied().unwrap_or_default();
        KeyLifetime {
            account: account.into(),
            operation: operation.into(),
            key: key.into(),
            number,
        }
    }
}

/// The fields of a problem document. Fresh and stored ones have them in this order.
const FIELDS: [&str; 10] = [
    "type",
    "title",
    "status",
    "detail",
    "instance",
    "code",
    "retry",
    "errors",
    "mismatch",
    "reservation",
];

/// The problem codes for each value of `retry`.
pub const RETRY: &[(&str, &[&str])] = &[
    (
        "corrected",
        &[
            "key-missing",
            "key-malformed",
            "request-invalid",
            "unauthenticated",
            "forbidden",
            "not-found",
            "method-not-allowed",
            "version-stale",
            "if-match-missing",
            "body-too-large",
            "media-type-unsupported",
        ],
    ),
    (
        "same_key",
        &[
            "request-timeout",
            "too-many-requests",
            "key-in-progress",
            "reservation-busy",
            "internal",
            "booking-system-misconfigured",
            "booking-system-unavailable",
            "booking-system-busy",
            "outcome-pending",
            "storage-unavailable",
        ],
    ),
    ("ask", &["outcome-unknown"]),
    ("new_key", &["key-reused"]),
    ("never", &["reference-reused", "booking-rejected"]),
];

/// Every error is a problem document, its code and `retry` match, and it reveals no internals.
pub fn problem_fault(reply: &Reply) -> Option<String> {
    if reply.status < 400 {
        return None;
    }
    let Some(code) = reply.code() else {
        return Some(format!("no problem document: {:?} {reply:?}", reply.header("content-type")));
    };
    let problem = reply.json();
    let retry =
        RETRY.iter().find(|(_, codes)| codes.contains(&code.as_str())).map(|(retry, _)| *retry);
    if problem["status"] != reply.status || problem["retry"].as_str() != retry || retry.is_none() {
        return Some(format!("status, code and retry disagree: {reply:?}"));
    }
    if !problem["title"].is_string()
        || !problem["detail"].is_string()
        || !ends_with(&problem["type"], &format!("/problems/{code}"))
    {
        return Some(format!("title, detail or type is missing: {reply:?}"));
    }
    let link = reply.header("link").unwrap_or_default();
    if !link.contains(&format!("/problems/{code}>")) || !link.contains("describedby") {
        return Some(format!("Link {link:?} does not point to the page for {code}"));
    }
    let text = reply.text();
    let positions: Vec<_> =
        FIELDS.iter().filter_map(|name| text.find(&format!("\"{name}\":"))).collect();
    if !positions.is_sorted() {
        return Some(format!("members in the wrong order: {reply:?}"));
    }
    ["sqlx", "sea_orm", "sea-orm", "serde", "panicked", "::", "SELECT ", "INSERT ", "UPDATE "]
        .iter()
        .find(|internal| text.contains(*internal))
        .map(|internal| format!("reveals {internal:?}: {reply:?}"))
}

fn ends_with(value: &Value, end: &str) -> bool {
    value.as_str().is_some_and(|v| v.ends_with(end))
}

/// Every response that asks for a retry carries `Retry-After`.
fn retry_fault(reply: &Reply) -> Option<String> {
    let asks_for_retry = reply.status == 202
        || (reply.status >= 400 && reply.code().is_some() && reply.json()["retry"] == "same_key");
    let retry_after = reply.header("retry-after").and_then(|v| v.parse::<u64>().ok());
    (asks_for_retry && retry_after.is_none())
        .then(|| format!("Retry-After {:?}: {reply:?}", reply.header("retry-after")))
}
