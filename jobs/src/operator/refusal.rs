//! Tells an operator why a request was refused.

use std::fmt;

use entity::key::{Record, State, StoredResponse};
use poem_openapi::Object;
use serde_json::Value;

use crate::booking::Refusal;

/// Why a request was refused, according to its stored response.
#[derive(Debug, Default, Object)]
#[oai(rename = "Refusal")]
pub struct StoredRefusal {
    /// Such as `sold_out`; absent if the booking system did not say why.
    pub reason: Option<String>,
    /// The words of the booking system, or else our own.
    pub text: Option<String>,
}

impl StoredRefusal {
    /// Returns `None` unless the key stores a refusal. An erasure replaces that response, so the
    /// words of the booking system, which may name the guest, go with it.
    pub fn of(key: &Record) -> Option<Self> {
        let State::Completed { response, .. } = &key.state else { return None };
        if response.is_success() || response.status == StoredResponse::ERASED {
            return None;
        }
        let problem: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        let field = |name: &str| problem[name].as_str().map(str::to_owned);
        // The later sentences of a `detail` advise the caller's program.
        let own_words = || Some(field("detail")?.split_inclusive(". ").next()?.trim().to_owned());
        let said =
            Refusal::join_texts(problem["reason_text"].as_str(), key.refusal_words.as_deref());
        Some(Self { reason: field("reason"), text: said.or_else(own_words) })
    }
}

impl fmt::Display for StoredRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts: Vec<_> = self.reason.iter().chain(&self.text).map(String::as_str).collect();
        f.write_str(&parts.join(": "))
    }
}
