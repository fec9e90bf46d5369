//! Prints the calls of `booking check`. Outside that command, these functions do nothing: a log
//! must contain no body.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::Display;

use program::terminal::show;
use reqwest::RequestBuilder;
use serde_json::Value;

use super::client::{HttpReply, TransportFailure};
use super::secrets::Secrets;

/// A longer body is cut, in characters.
const BODY_LIMIT: usize = 1500;

#[derive(Default)]
struct Transcript {
    secrets: Secrets,
    findings: AdapterFindings,
}

/// What the adapter has noticed during a check, one line for each thing.
#[derive(Default)]
pub(crate) struct AdapterFindings {
    /// These make the check fail.
    pub(crate) problems: BTreeSet<String>,
    /// These may be mistakes, but the check passes.
    pub(crate) unproven: BTreeSet<String>,
}

tokio::task_local! {
    static TRANSCRIPT: RefCell<Transcript>;
    static RESPONSE_IS_SECRET: ();
}

/// Prints the calls of `work`.
pub(crate) async fn record<T>(work: impl Future<Output = T>) -> (T, AdapterFindings) {
    TRANSCRIPT
        .scope(RefCell::default(), async { (work.await, TRANSCRIPT.with(RefCell::take).findings) })
        .await
}

pub(super) async fn without_response_body<T>(work: impl Future<Output = T>) -> T {
    RESPONSE_IS_SECRET.scope((), work).await
}

/// Never prints the texts in this value.
pub(super) fn register_secrets(value: &Value) {
    let _ = TRANSCRIPT.try_with(|transcript| transcript.borrow_mut().secrets.add(value));
}

/// Prints a line below the call.
pub(super) fn print_note(line: impl Display) {
    let _ = TRANSCRIPT.try_with(|transcript| {
        show(&format!("    {}", transcript.borrow().redacted_line(&line.to_string())))
    });
}

/// Records something that makes the check fail. Returns false if no check runs.
pub(super) fn record_problem(line: impl Display) -> bool {
    print_note(&line);
    TRANSCRIPT
        .try_with(|transcript| transcript.borrow_mut().findings.problems.insert(line.to_string()))
        .is_ok()
}

/// Records something that the check calls `NOT PROVEN`. Returns false if no check runs.
pub(super) fn record_unproven(line: impl Display) -> bool {
    print_note(&line);
    TRANSCRIPT
        .try_with(|transcript| transcript.borrow_mut().findings.unproven.insert(line.to_string()))
        .is_ok()
}

/// Describes a request before it is sent. Its headers are left out, because they carry the
/// credentials.
pub(super) fn describe(request: &RequestBuilder) -> Option<String> {
    TRANSCRIPT.try_with(|_| ()).ok()?;
    let request = request.try_clone()?.build().ok()?;
    let body = request.body().and_then(reqwest::Body::as_bytes).unwrap_or_default();
    Some(format!("> {} {} {}", request.method(), request.url(), String::from_utf8_lossy(body)))
}

/// Prints a request together with its response, so that calls at the same time do not mix.
pub(super) fn print_exchange(request: &str, reply: &Result<HttpReply, TransportFailure>) {
    print_note(request);
    match reply {
        Ok(reply) if RESPONSE_IS_SECRET.try_with(|()| ()).is_ok() => {
            print_note(format_args!("< {}", reply.status))
        }
        // The id may be in a header.
        Ok(reply) if reply.body.is_empty() => {
            let headers = reply
                .headers
                .iter()
                .filter(|(name, _)| *name == "location" || name.as_str().starts_with("x-"));
            print_note(format_args!("< {} {:?}", reply.status, headers.collect::<Vec<_>>()));
        }
        Ok(reply) => {
            print_note(format_args!("< {} {}", reply.status, String::from_utf8_lossy(&reply.body)))
        }
        Err(TransportFailure::NotSent(why) | TransportFailure::Unknown(why)) => {
            print_note(format_args!("< {why}"))
        }
    }
}

impl Transcript {
    /// The text on one line, without secrets, and cut after that.
    fn redacted_line(&self, text: &str) -> String {
        let line = self.secrets.redact(text).split_whitespace().collect::<Vec<_>>().join(" ");
        match line.char_indices().nth(BODY_LIMIT) {
            Some((end, _)) => format!("{} ...", &line[..end]),
            None => line,
        }
    }
}
