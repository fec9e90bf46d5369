//! Tells an operator why a request was refused.

use std::fmt;

use entity::key::{Record, State, StoredResponse};
use poem_openapi::Object;

use crate::booking::Refusal;
use crate::booking::refusal::RefusalBody;

/// Why a request was refused, according to its stored response.
#[derive(Debug, Default, Object)]
#[oai(rename = "Refusal")]
pub struct StoredRefusal {
    /// Such as `sold_out`, or `cancelled` or `deadline` for our own refusals; absent if nobody said why.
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
        let problem = RefusalBody::parse(&response.body);
        // The later sentences of a `detail` advise the caller's program.
        let own_words = || Some(problem.detail.split_inclusive(". ").next()?.trim().to_owned());
        let said =
            Refusal::join_texts(problem.reason_text.as_deref(), key.refusal_words.as_deref());
        Some(Self { reason: problem.reason().map(Into::into), text: said.or_else(own_words) })
    }
}

impl fmt::Display for StoredRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts: Vec<_> = self.reason.iter().chain(&self.text).map(String::as_str).collect();
        f.write_str(&parts.join(": "))
    }
}
