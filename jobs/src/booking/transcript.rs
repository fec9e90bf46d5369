//! Prints the calls of `booking check`. Outside that command, these functions do nothing: a log
//! must contain no body.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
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
    /// The longer forms of some of those lines, which advise an expression for `complete`.
    with_expression: BTreeMap<String, String>,
    /// A lookup has returned a list that was not empty.
    has_listed_rows: bool,
}

impl AdapterFindings {
    /// Adds the expressions that the adapter advises for `complete`. The check leaves them out if it
    /// has measured a better one.
    pub(crate) fn add_expressions(&mut self) {
        for lines in [&mut self.problems, &mut self.unproven] {
            let longer = |line: String| self.with_expression.get(&line).cloned().unwrap_or(line);
            *lines = std::mem::take(lines).into_iter().map(longer).collect();
        }
    }
}

tokio::task_local! {
    static TRANSCRIPT: RefCell<Transcript>;
    static RESPONSE_IS_SECRET: ();
    static MUTED: ();
}

/// Prints the calls of `work`.
pub(crate) async fn record<T>(work: impl Future<Output = T>) -> (T, AdapterFindings) {
    TRANSCRIPT
        .scope(RefCell::default(), async { (work.await, TRANSCRIPT.with(RefCell::take).findings) })
        .await
}

/// Prints nothing during `work`, and drops its findings.
pub(super) async fn muted<T>(work: impl Future<Output = T>) -> T {
    MUTED.scope((), work).await
}

fn is_muted() -> bool {
    MUTED.try_with(|()| ()).is_ok()
}

/// Returns false if no check runs.
fn update_findings(update: impl FnOnce(&mut AdapterFindings)) -> bool {
    is_muted()
        || TRANSCRIPT.try_with(|transcript| update(&mut transcript.borrow_mut().findings)).is_ok()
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
    if is_muted() {
        return;
    }
    let _ = TRANSCRIPT.try_with(|transcript| {
        show(&format!("    {}", transcript.borrow().redacted_line(&line.to_string())))
    });
}

/// Records something that makes the check fail. Returns false if no check runs.
pub(super) fn record_problem(line: impl Display) -> bool {
    print_note(&line);
    update_findings(|findings| _ = findings.problems.insert(line.to_string()))
}

/// Records something that the check calls `NOT PROVEN`. Returns false if no check runs.
pub(super) fn record_unproven(line: impl Display) -> bool {
    print_note(&line);
    update_findings(|findings| _ = findings.unproven.insert(line.to_string()))
}

/// Records the form of a finding that advises an expression for `complete`.
pub(super) fn record_expression(line: impl Display, with_expression: impl Display) {
    update_findings(|findings| {
        findings.with_expression.insert(line.to_string(), with_expression.to_string());
    });
}

pub(super) fn record_list(row_count: usize) {
    update_findings(|findings| findings.has_listed_rows |= row_count > 0);
}

/// Whether a lookup of this check has returned any row.
pub(crate) fn has_listed_rows() -> bool {
    TRANSCRIPT.try_with(|transcript| transcript.borrow().findings.has_listed_rows).unwrap_or(false)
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
        Err(
            TransportFailure::NotSent(why)
            | TransportFailure::Unknown(why)
            | TransportFailure::UnreadBody { why, .. },
        ) => print_note(format_args!("< {why}")),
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
