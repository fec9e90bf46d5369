//! One call of a program: its requests, its pauses and its deadline.

use std::time::{Duration, Instant, SystemTime};

use backon::{
    BackoffBuilder as _, ExponentialBackoff, ExponentialBuilder, Sleeper as _, TokioSleeper,
};
use reqwest::header::{self, HeaderMap};
use reqwest::{Method, StatusCode};
use serde_json::Value;

use crate::client::Settings;
use crate::response::{Failure, Inconclusive, Success, read};
use crate::retry_for::RetryFor;
use crate::{Error, IntentRecord, Problem};

const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// Keeps a `pause` of zero and `Retry-After: 0` from causing a busy loop.
const SHORTEST_PAUSE: Duration = Duration::from_millis(100);
/// A long `Retry-After` that fits the deadline should still fit with its jitter.
const LONGEST_JITTER: Duration = Duration::from_secs(5);
const LONGEST_DEADLINE: Duration = Duration::from_secs(366 * 24 * 3600);
const LARGEST_RESPONSE: usize = 1 << 20;

/// A request, which retries repeat unchanged except for `prefer`.
pub(crate) struct Outgoing {
    pub method: Method,
    pub path: String,
    pub key: Option<String>,
    pub if_match: Option<String>,
    pub prefer: Option<String>,
    pub body: Option<String>,
    /// The status that means success.
    pub success: u16,
    /// Further statuses that mean success.
    pub also: &'static [u16],
    /// The caller's limit for an order that it hands over.
    pub retry_for: Option<Duration>,
    /// Checks the body of a success.
    pub is_expected: fn(&Value) -> bool,
}

impl Outgoing {
    pub(crate) fn unkeyed(
        method: Method,
        path: String,
        success: u16,
        is_expected: fn(&Value) -> bool,
    ) -> Self {
        Self {
            method,
            path,
            key: None,
            if_match: None,
            prefer: None,
            body: None,
            success,
            also: &[],
            retry_for: None,
            is_expected,
        }
    }

    pub(crate) fn keyed(record: &IntentRecord, prefer: Option<String>) -> Self {
        let create = record.method == "POST";
        Self {
            method: if create { Method::POST } else { Method::PATCH },
            path: record.path.to_ascii_lowercase(), // one request, however the id was typed
            key: Some(record.key.clone()),
            if_match: record.request.if_match.clone(),
            prefer,
            body: Some(Value::Object(record.request.body.clone()).to_string()),
            success: if create { 201 } else { 200 },
            also: &[],
            retry_for: None,
            is_expected: crate::models::is_reservation,
        }
    }
}

/// A complete response. It may come from a gateway instead of the reservation server.
pub(crate) struct Received {
    pub status: StatusCode,
    pub headers: HeaderMap,
    pub content: Vec<u8>,
}

pub(crate) struct Call<'a> {
    settings: &'a Settings,
    end: Instant,
    retry_for: Option<RetryFor>,
    pauses: ExponentialBackoff,
    last_problem: Option<Box<Problem>>,
    has_warned: bool,
    /// The requests that were sent, without questions for the server's time.
    pub attempts: u32,
}

impl<'a> Call<'a> {
    /// # Errors
    /// [`Error::OutcomeUnknown`] if the deadline is zero.
    pub(crate) fn new(settings: &'a Settings) -> Result<Self, Error> {
        if settings.deadline.is_zero() {
            return Err(unknown("the deadline left no time to send the request", 0));
        }
        let pauses = ExponentialBuilder::new()
            .with_min_delay(settings.pause)
            .with_max_delay(LONGEST_PAUSE)
            .with_factor(2.0)
            .without_max_times();
        let end = Instant::now() + settings.deadline.min(LONGEST_DEADLINE);
        Ok(Self {
            settings,
            end,
            retry_for: None,
            pauses: pauses.build(),
            last_problem: None,
            has_warned: false,
            attempts: 0,
        })
    }

    /// Sends the rest of this time with each request, and ends the call with it.
    pub(crate) fn limit_to(&mut self, retry_for: RetryFor) {
        self.end = self.end.min(Instant::now() + retry_for.total.min(LONGEST_DEADLINE));
        self.retry_for = Some(retry_for);
    }

    /// Waits before the next attempt.
    ///
    /// # Errors
    /// The error of the caller if a retry would not help, or [`Error::OutcomeUnknown`] if it would
    /// start after the deadline.
    pub(crate) async fn pause(&mut self, failure: Failure) -> Result<(), Error> {
        let Inconclusive { reason, after, problem, accepted } = match failure {
            Failure::Inconclusive(inconclusive) => inconclusive,
            Failure::Final(error) => return Err(error),
        };
        let is_from_server = accepted || problem.is_some();
        self.last_problem = problem.or(self.last_problem.take());
        let backoff = self.pauses.next().unwrap_or(LONGEST_PAUSE);
        let least =
            after.map_or(backoff, |after| after.max(self.settings.pause)).max(SHORTEST_PAUSE);
        // Adds jitter, so that many clients do not retry at once. It only lengthens the pause.
        let pause = least.saturating_add((least / 2).min(LONGEST_JITTER).mul_f64(fastrand::f64()));
        let left = self.end.saturating_duration_since(Instant::now());
        // A pause is never cut to fit the deadline: that last attempt could book with no time
        // left to hear it.
        if pause >= left {
            return Err(self.give_up(&format!("no final response before the deadline: {reason}")));
        }
        if !is_from_server && !self.has_warned {
            // Tells a waiting user that the address may be wrong, once for each call.
            self.has_warned = true;
            // A gateway's path may be secret.
            let origin = Vec::from_iter(self.settings.shown_url.split('/').take(3)).join("/");
            log::warn!("{origin}: {reason}; trying again for up to {} s", left.as_secs());
        }
        TokioSleeper.sleep(pause).await;
        Ok(())
    }

    fn give_up(&mut self, reason: &str) -> Error {
        // The same call would begin `retry_for` anew.
        let advice = if self.retry_for.is_some() {
            "the request may be accepted, so call again with the time that is left; an order can also \
             be cancelled"
        } else {
            "make the same call again later"
        };
        Error::OutcomeUnknown {
            intent: None,
            reason: format!("{reason}; {advice}"),
            problem: self.last_problem.take(),
            attempts: self.attempts,
        }
    }

    /// Sends a request once.
    pub(crate) async fn send(&mut self, outgoing: &mut Outgoing) -> Result<Success, Failure> {
        if let Some(retry_for) = &mut self.retry_for {
            let left = retry_for.seconds_left((SystemTime::now(), Instant::now()));
            if left == 0 {
                return Err(self.give_up("retry_for has run out").into());
            }
            outgoing.prefer = Some(format!("respond-async, retry-for={left}"));
        }
        self.attempts += 1;
        let received = self.exchange(outgoing).await?;
        let status = received.status.as_u16();
        let success = if outgoing.also.contains(&status) { status } else { outgoing.success };
        let result = read(success, outgoing.is_expected, &received, self.attempts);
        if let Err(Failure::Inconclusive(Inconclusive { accepted: true, .. })) = &result {
            // From now on the server holds the connection until it has the result.
            outgoing.prefer = Some(format!(
                "wait={}",
                (self.settings.attempt_timeout.as_secs() / 2).clamp(1, 10)
            ));
        }
        result
    }

    pub(crate) async fn get(
        &mut self,
        path: String,
        is_expected: fn(&Value) -> bool,
    ) -> Result<Success, Failure> {
        self.send(&mut Outgoing::unkeyed(Method::GET, path, 200, is_expected)).await
    }

    /// Sends a request once and returns whatever responds.
    pub(crate) async fn exchange(&self, outgoing: &Outgoing) -> Result<Received, Failure> {
        let timeout =
            self.settings.attempt_timeout.min(self.end.saturating_duration_since(Instant::now()));
        let request = request(self.settings, outgoing, timeout).map_err(Error::from)?;
        let mut response = self
            .settings
            .http
            .execute(request)
            .await
            .map_err(|error| Inconclusive::no_response(root(&error)))?;
        let mut content = Vec::new();
        while let Some(chunk) =
            response.chunk().await.map_err(|error| Inconclusive::no_response(root(&error)))?
        {
            content.extend_from_slice(&chunk);
            if content.len() > LARGEST_RESPONSE {
                return Err(Inconclusive::no_response("it is larger than 1 MiB").into());
            }
        }
        Ok(Received { status: response.status(), headers: response.headers().clone(), content })
    }
}

/// Fails if the request is invalid, so that nothing is stored or retried.
pub(crate) fn request(
    settings: &Settings,
    outgoing: &Outgoing,
    timeout: Duration,
) -> Result<reqwest::Request, reqwest::Error> {
    let url = format!("{}{}", settings.base_url, outgoing.path);
    // A proxy that compresses a response makes its ETag weak.
    let mut request = settings
        .http
        .request(outgoing.method.clone(), url)
        .timeout(timeout)
        .header(header::ACCEPT_ENCODING, "identity");
    if let Some(token) = &settings.token {
        request = request.bearer_auth(token);
    }
    if let Some(key) = &outgoing.key {
        request = request.header("Idempotency-Key", format!("\"{key}\""));
    }
    if let Some(if_match) = &outgoing.if_match {
        request = request.header(header::IF_MATCH, if_match);
    }
    if let Some(prefer) = &outgoing.prefer {
        request = request.header("Prefer", prefer);
    }
    if let Some(body) = &outgoing.body {
        request = request.header(header::CONTENT_TYPE, "application/json").body(body.clone());
    }
    request.build()
}

/// The innermost error says why, such as "Connection refused".
fn root<'a>(error: &'a (dyn std::error::Error + 'static)) -> &'a (dyn std::error::Error + 'static) {
    std::iter::successors(Some(error), |error| error.source()).last().unwrap_or(error)
}

pub(crate) fn unknown(reason: impl Into<String>, attempts: u32) -> Error {
    Error::OutcomeUnknown { intent: None, reason: reason.into(), problem: None, attempts }
}
