//! The requests of the load generator, as a shop sends them: with a token, a UUID as the key, an
//! order number, a contact and times.

use std::fmt::Write as _;

use sha2::{Digest as _, Sha256};
use uuid::Builder;

pub const ITEM: &str = "ROOM-101";

/// Every server knows these tokens.
pub const TOKEN: &str = "benchmark-token-of-the-account-local";
pub const OPERATOR_TOKEN: &str = "benchmark-token-of-an-operator";

/// The key with this number. It is as random as a caller's, and the same in every run.
pub fn key_text(key: u64) -> String {
    let bytes = Sha256::digest(key.to_be_bytes());
    Builder::from_random_bytes(std::array::from_fn(|at| bytes[at])).into_uuid().to_string()
}

fn booking(key: u64, item: &str) -> String {
    let day = key % 28 + 1;
    format!(
        r#"{{"item_code":"{item}","quantity":1,"reserved_by":"Taro Yamada","client_reference":"order-{key}","starts_at":"2031-07-{day:02}T09:00:00Z","ends_at":"2031-07-{day:02}T10:30:00Z","contact":{{"email":"guest{key}@example.com","phone":"090-1234-5678"}}}}"#
    )
}

pub fn request(method: &str, target: &str, headers: &[(&str, &str)], body: &str) -> String {
    let token = if target.starts_with("/reservations") { TOKEN } else { OPERATOR_TOKEN };
    let mut text = format!("{method} {target} HTTP/1.1\r\nHost: 127.0.0.1\r\n");
    let json = [("Content-Type", "application/json")].into_iter().filter(|_| !body.is_empty());
    for (name, value) in headers.iter().copied().chain(json) {
        let _ = write!(text, "{name}: {value}\r\n");
    }
    let length = body.len();
    let _ = write!(text, "Authorization: Bearer {token}\r\nContent-Length: {length}\r\n\r\n{body}");
    text
}

/// All prepared keys are copies of key 0, so they have its request.
pub fn create(key: u64, item: &str, headers: &[(&str, &str)]) -> String {
    let body = booking(if key < crate::workload::FIRST_NEW_KEY { 0 } else { key }, item);
    let key = key_text(key);
    request("POST", "/reservations", &[&[("Idempotency-Key", &*key)], headers].concat(), &body)
}

pub fn ensure(key: u64, headers: &[(&str, &str)]) -> String {
    request("POST", "/reservations/ensure", headers, &booking(key, ITEM))
}

pub fn change(key: u64, location: &str, etag: &str) -> String {
    let headers = [("Idempotency-Key", &*key_text(key)), ("If-Match", etag)];
    request("PATCH", location, &headers, r#"{"quantity":2}"#)
}

pub fn cancel(location: &str) -> String {
    request("DELETE", location, &[], "")
}

pub fn list() -> String {
    request("GET", "/reservations?status=confirmed&limit=20", &[], "")
}
