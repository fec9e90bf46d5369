//! The client: creates, changes, cancels, reads and looks up reservations.

use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Duration;

use reqwest::Method;
use serde::Deserialize as _;
use serde_json::{Map, Value};

use crate::call::{Call, Outgoing, unknown};
use crate::error::refusal;
use crate::intents::{Manner, Reply};
use crate::models::is_reservation;
use crate::outcome::reservation_path;
use crate::response::Success;
use crate::retry_for::RetryFor;
use crate::server::Server;
use crate::store::NoStore;
use crate::unfinished::{is_given_up, is_store_failure, oldest_first};
use crate::{
    Booking, ChangeReservation, Error, Extras, IntentRecord, IntentStore, NewReservation, Problem,
    Reservation, SavedAnswer, SavedRequest,
};

const LARGEST_PAUSE_SETTING: Duration = Duration::from_secs(3600);

/// The result of a successful call. Repeating a create or a change returns the same reservation.
#[derive(Debug, Clone, PartialEq)]
pub struct Answer {
    /// As the server returned it at the time. Use [`Client::get`] to read its current state.
    pub reservation: Reservation,
    /// Pass it to [`Client::change`] as `if_match`.
    pub etag: Option<String>,
    /// True if an earlier attempt did the work: the server replayed its stored response, or
    /// [`Client::ensure`] found the reservation.
    pub replayed: bool,
    /// Number of HTTP requests that this call sent. 0 if the response was already in the store.
    pub attempts: u32,
}

/// Repeats each request until its outcome is final, and books at most once.
pub struct Client {
    pub(crate) settings: Settings,
    pub(crate) store: Box<dyn IntentStore>,
    pub(crate) respond_async: bool,
    pub(crate) server: Server,
    /// The last reservation that this client saw on the server.
    pub(crate) witness: Mutex<Option<String>>,
}

pub(crate) struct Settings {
    pub base_url: String,
    /// `base_url` without a user and a password, for messages.
    pub shown_url: String,
    pub http: reqwest::Client,
    pub token: Option<String>,
    pub deadline: Duration,
    pub attempt_timeout: Duration,
    pub pause: Duration,
    pub keep_for: Duration,
}

impl Client {
    /// `base_url` is the address of the reservation server. The client keeps its intents and their
    /// keys in `store`.
    ///
    /// # Errors
    /// [`Error::Setting`] if `base_url` is invalid. [`Error::Request`] if the HTTP client cannot be
    /// created.
    pub fn new(base_url: &str, store: impl IntentStore + 'static) -> Result<Self, Error> {
        let url = reqwest::Url::parse(base_url)
            .ok()
            .filter(|url| matches!(url.scheme(), "http" | "https") && url.has_host());
        let Some(url) = url else {
            let shown = hide_password(base_url);
            return Err(setting_error(
                "base_url",
                &format!("an http:// or https:// URL with a host, not {shown:?}"),
            ));
        };
        // A redirect would send the body to another address, or turn the POST into a GET.
        let builder = || reqwest::Client::builder().redirect(reqwest::redirect::Policy::none());
        let http = builder().build();
        // Plain HTTP works on a machine without CA certificates too.
        #[cfg(feature = "tls")]
        let http = if url.scheme() == "http" {
            http.or_else(|_| builder().tls_certs_only([]).build())
        } else {
            http
        };
        let settings = Settings {
            base_url: base_url.trim_end_matches('/').to_owned(),
            shown_url: shown_url(base_url, url).trim_end_matches('/').to_owned(),
            http: http?,
            token: None,
            deadline: Duration::from_mins(10),
            attempt_timeout: Duration::from_secs(40),
            pause: Duration::from_secs(1),
            keep_for: Duration::from_secs(20 * 3600),
        };
        Ok(Self {
            settings,
            store: Box::new(store),
            respond_async: false,
            server: Server::default(),
            witness: Mutex::default(),
        })
    }

    /// A client for [`Client::ensure`], [`Client::hand_over`], [`Client::get`] and
    /// [`Client::cancel`]. The methods that need a store fail with [`Error::Store`].
    ///
    /// # Errors
    /// Like [`Client::new`].
    pub fn without_store(base_url: &str) -> Result<Self, Error> {
        Self::new(base_url, NoStore)
    }

    /// Sets the bearer token.
    ///
    /// # Errors
    /// [`Error::Setting`] if the token is empty or cannot be sent in a header.
    pub fn token(mut self, token: impl Into<String>) -> Result<Self, Error> {
        let token = token.into();
        let visible =
            token.bytes().all(|byte| (b' '..=b'~').contains(&byte)) && token.trim() == token;
        if token.is_empty() || !visible {
            return Err(setting_error("token", "visible ASCII characters"));
        }
        self.settings.token = Some(token);
        Ok(self)
    }

    /// Limits one call, including all attempts and pauses; 600 s by default. With zero nothing is
    /// sent.
    #[must_use]
    pub fn deadline(mut self, deadline: Duration) -> Self {
        self.settings.deadline = deadline;
        self
    }

    /// Limits one attempt; 40 s by default. A value above the server's `ANSWER_WITHIN` (25 s) saves
    /// retries.
    ///
    /// # Errors
    /// [`Error::Setting`] if `timeout` is zero.
    pub fn attempt_timeout(mut self, timeout: Duration) -> Result<Self, Error> {
        if timeout.is_zero() {
            return Err(setting_error("attempt_timeout", &format!("above 0, not {timeout:?}")));
        }
        self.settings.attempt_timeout = timeout;
        Ok(self)
    }

    /// Sets the first pause if the server sends no `Retry-After`; 1 s by default.
    ///
    /// It doubles with every attempt, up to 30 s. Every pause lasts at least 0.1 s.
    ///
    /// # Errors
    /// [`Error::Setting`] if `pause` is longer than an hour.
    pub fn pause(mut self, pause: Duration) -> Result<Self, Error> {
        if pause > LARGEST_PAUSE_SETTING {
            return Err(setting_error(
                "pause",
                &format!("at most {LARGEST_PAUSE_SETTING:?}, not {pause:?}"),
            ));
        }
        self.settings.pause = pause;
        Ok(self)
    }

    /// Sets the age of a key from which the client first finds out what happened before it sends
    /// the request again; 20 h by default.
    ///
    /// The server forgets keys, and would then book again.
    ///
    /// # Errors
    /// [`Error::Setting`] if `keep_for` is zero.
    pub fn keep_for(mut self, keep_for: Duration) -> Result<Self, Error> {
        if keep_for.is_zero() {
            return Err(setting_error("keep_for", &format!("above 0, not {keep_for:?}")));
        }
        self.settings.keep_for = keep_for;
        Ok(self)
    }

    /// Lets the server respond to [`Client::create`] and [`Client::ensure`] before the booking is
    /// finished. The client then polls.
    #[must_use]
    pub fn respond_async(mut self, respond_async: bool) -> Self {
        self.respond_async = respond_async;
        self
    }

    /// Replaces the HTTP client, for proxies or certificates. Yours must not follow redirects.
    #[must_use]
    pub fn http(mut self, http: reqwest::Client) -> Self {
        self.settings.http = http;
        self
    }

    /// Creates a reservation. Calls with the same intent book at most once.
    ///
    /// `intent` is your own name for the operation, such as an order number.
    ///
    /// # Errors
    /// After [`Error::OutcomeUnknown`] or [`Error::Store`] the reservation may exist: make the same
    /// call again.
    /// See [`Error`] for the others.
    pub async fn create(
        &self,
        intent: &str,
        reservation: &NewReservation,
    ) -> Result<Answer, Error> {
        let request = SavedRequest { if_match: None, body: to_map(reservation) };
        let manner = Manner { respond_async: self.respond_async, ..Manner::default() };
        self.begin(intent, "POST", "/reservations".to_owned(), request, manner)
            .await
            .map(|reply| reply.answer)
            .map_err(|error| error.with_intent(intent))
    }

    /// Changes a reservation. Calls with the same intent change it at most once.
    ///
    /// `if_match` is the `ETag` of the version that the change is based on.
    ///
    /// # Errors
    /// After [`Error::OutcomeUnknown`] or [`Error::Store`] the change may have been made: make the
    /// same call again.
    /// See [`Error`] for the others.
    pub async fn change(
        &self,
        intent: &str,
        id: &str,
        change: &ChangeReservation,
        if_match: &str,
    ) -> Result<Answer, Error> {
        let reply = self.send_change(intent, id, change, if_match, Manner::default()).await?;
        Ok(reply.answer)
    }

    /// Like [`Client::change`], but returns `None` as soon as the server has accepted the change.
    /// The server then makes it in the background.
    ///
    /// The intent stays unfinished until a repeated call, [`Client::change`] or [`Client::resume`]
    /// gets the outcome.
    ///
    /// `retry_for` is the time from now after which the change is not sent to the booking system,
    /// not even by [`Client::resume`]. It also limits this call. When you call again, pass the time
    /// that is left: below a second, the call only fetches the outcome.
    ///
    /// # Errors
    /// Like [`Client::change`].
    pub async fn hand_over_change(
        &self,
        intent: &str,
        id: &str,
        change: &ChangeReservation,
        if_match: &str,
        retry_for: Option<Duration>,
    ) -> Result<Option<Answer>, Error> {
        let retry_for = retry_for.map(RetryFor::from_now);
        let manner = Manner { respond_async: true, hand_over: true, retry_for };
        let reply = self.send_change(intent, id, change, if_match, manner).await?;
        Ok((!reply.is_accepted).then_some(reply.answer))
    }

    async fn send_change(
        &self,
        intent: &str,
        id: &str,
        change: &ChangeReservation,
        if_match: &str,
        manner: Manner,
    ) -> Result<Reply, Error> {
        let request = SavedRequest { if_match: Some(if_match.to_owned()), body: to_map(change) };
        self.begin(intent, "PATCH", reservation_path(id), request, manner)
            .await
            .map_err(|error| error.with_intent(intent))
    }

    /// Cancels a reservation. It needs no intent, because cancelling twice has no further effect.
    ///
    /// # Errors
    /// After [`Error::OutcomeUnknown`] the reservation may be cancelled: call again. See [`Error`]
    /// for the others.
    pub async fn cancel(&self, id: &str) -> Result<(), Error> {
        self.settle(Outgoing::unkeyed(Method::DELETE, reservation_path(id), 204, |_| true))
            .await
            .map(|_| ())
    }

    /// Reads the current state of a reservation.
    ///
    /// # Errors
    /// [`Error::NeedsCorrection`] with the code `not-found` if there is no such reservation. See
    /// [`Error`] for the others.
    pub async fn get(&self, id: &str) -> Result<Answer, Error> {
        self.get_with_reference(id).await.map(|(answer, _)| answer)
    }

    /// Reads the current state of a reservation, and its `client_reference`.
    ///
    /// # Errors
    /// Like [`Client::get`].
    pub async fn get_with_reference(&self, id: &str) -> Result<(Answer, Option<String>), Error> {
        let (done, attempts) = self
            .settle(Outgoing::unkeyed(Method::GET, reservation_path(id), 200, is_reservation))
            .await?;
        self.remember(&done.answer);
        let reference =
            done.answer.body.get("client_reference").and_then(Value::as_str).map(str::to_owned);
        Ok((finish(done.answer, false, attempts)?, reference))
    }

    /// Reads the current state of a reservation, with its contact and its metadata.
    ///
    /// # Errors
    /// Like [`Client::get`].
    pub async fn get_with_extras(&self, id: &str) -> Result<(Answer, Extras), Error> {
        let (done, attempts) = self
            .settle(Outgoing::unkeyed(Method::GET, reservation_path(id), 200, is_reservation))
            .await?;
        finish_with_extras(done.answer, false, attempts)
    }

    /// Asks the booking system for the booking of a reservation. Its `details` have the ticket. A
    /// ticket may come late, so ask again if it is missing.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the reservation was never booked. Otherwise like [`Client::get`].
    pub async fn get_booking(&self, id: &str) -> Result<Booking, Error> {
        let path = format!("{}/booking", reservation_path(id));
        let is_booking = |body: &Value| Booking::deserialize(body).is_ok();
        let (done, attempts) =
            self.settle(Outgoing::unkeyed(Method::GET, path, 200, is_booking)).await?;
        Booking::deserialize(done.answer.body).map_err(|error| unknown(error.to_string(), attempts))
    }

    /// Asks the server what happened to an intent. Books nothing.
    ///
    /// Use it if one attempt got no final response and a later one was refused with
    /// [`Error::NeedsCorrection`].
    /// The first attempt may have booked, so the intent accepts no other request until this call
    /// finds out.
    /// Use a token of the same account: to other accounts the key looks unknown, and a corrected
    /// request books twice.
    ///
    /// If the request took effect, returns its reservation. Later calls under the intent return it
    /// too.
    ///
    /// If the server accepted no request, returns `None`. You may then send a corrected request
    /// under the same intent, with [`Client::create`] or [`Client::change`]. If the lost attempt
    /// arrives after that, the key lets only one of the two book.
    ///
    /// It also returns `None` if the store lacks the intent, as for an order of [`Client::ensure`].
    /// That order may be booked.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the booking system rejected the request, and
    /// [`Error::OutcomeUnknown`] if the outcome is still open. See [`Error`] for the others.
    pub async fn look_up(&self, intent: &str) -> Result<Option<Answer>, Error> {
        let Some(record) = self.stored(intent)? else { return Ok(None) };
        self.ask(record).await.map_err(|error| error.with_intent(intent))
    }

    /// Lists the intents without a final response, oldest first. A change that got 412 is not among
    /// them.
    ///
    /// # Errors
    /// The error of the store.
    pub fn unfinished(&self) -> std::io::Result<Vec<String>> {
        self.list_unfinished().map(|(intents, _)| intents)
    }

    /// The client sorts and filters, so that a store of the caller needs neither. It also returns
    /// the intents whose place is unknown, because the store failed.
    fn list_unfinished(&self) -> std::io::Result<(Vec<String>, Vec<String>)> {
        let (mut listed, mut failed) = (Vec::new(), Vec::new());
        for intent in self.store.unfinished()? {
            // `resume` reports a record that cannot be read.
            let record = self.stored(&intent);
            if record.as_ref().is_err_and(is_store_failure) {
                failed.push(intent.clone());
            }
            listed.push((intent, record.ok().flatten()));
        }
        Ok((oldest_first(listed), failed))
    }

    /// Continues all unfinished intents, oldest first, with their stored requests. Call it after a
    /// start.
    ///
    /// `wanted` says whether the order of an intent exists. Nothing is sent for an order that was
    /// rolled back. An earlier attempt may still have booked it, so also call
    /// [`Client::cancel_order`].
    /// For each other intent the result holds what [`Client::create`] or [`Client::change`] would
    /// return.
    ///
    /// # Errors
    /// The error of the store if it cannot list the intents.
    pub async fn resume(
        &self,
        mut wanted: impl FnMut(&str) -> bool,
    ) -> std::io::Result<Vec<(String, Result<Answer, Error>)>> {
        let mut outcomes = Vec::new();
        let mut open_changes = HashMap::new();
        let (intents, failed) = self.list_unfinished()?;
        open_changes.extend(failed.into_iter().find(|it| wanted(it)).map(|it| (None, it)));
        for intent in intents {
            let outcome = if wanted(&intent) {
                let outcome = self.resume_in_turn(&intent, &mut open_changes).await;
                if outcome.as_ref().is_err_and(is_store_failure) {
                    open_changes.insert(None, intent.clone());
                }
                outcome
            } else {
                // Fails for a damaged record: the program may not know the name under which it is
                // listed.
                self.stored(&intent).map(|_| None)
            };
            outcomes.extend(outcome.transpose().map(|outcome| (intent, outcome)));
        }
        Ok(outcomes)
    }

    /// Continues one intent of [`Client::unfinished`] with its stored request. Returns `None` if
    /// there is no such intent.
    ///
    /// Use it to learn each outcome at once, because [`Client::resume`] returns only after the last
    /// intent. After [`Error::OutcomeUnknown`] or [`Error::Store`], do not go on to a later change of that reservation,
    /// or the earlier one may get 412.
    ///
    /// # Errors
    /// Like [`Client::create`] or [`Client::change`].
    pub async fn resume_one(&self, intent: &str) -> Result<Option<Answer>, Error> {
        self.resume_in_turn(intent, &mut HashMap::new()).await
    }

    /// `open_changes` has the open change of each version of a reservation. A later change of that
    /// version would leave it only a 412. Under `None` it has an intent whose store has failed, for
    /// which every change waits.
    async fn resume_in_turn(
        &self,
        intent: &str,
        open_changes: &mut HashMap<Option<(String, String)>, String>,
    ) -> Result<Option<Answer>, Error> {
        let Some(record) = self.stored(intent)? else { return Ok(None) };
        let version =
            record.request.if_match.clone().map(|etag| (record.path.to_ascii_lowercase(), etag));
        let failed = open_changes
            .get(&None)
            .map(|it| format!(", because the store failed for intent {it:?}"));
        let earlier =
            || open_changes.get(&version).map(|it| format!(" for the outcome of intent {it:?}"));
        if version.is_some()
            && let Some(why) = failed.or_else(earlier)
        {
            let reason = format!("this change waits{why}; resume again later");
            return Err(unknown(reason, 0).with_intent(intent));
        }
        let request = record.request.clone();
        let retry_for = record.retry_until_ms.map(RetryFor::until);
        let outcome = self
            .continue_with(record, request, None, Manner { retry_for, ..Manner::default() })
            .await;
        if version.is_some()
            && matches!(outcome, Err(Error::OutcomeUnknown { .. }))
            && !self.stored(intent)?.as_ref().is_some_and(is_given_up)
        {
            open_changes.insert(version, intent.to_owned());
        }
        outcome.map(|reply| Some(reply.answer)).map_err(|error| error.with_intent(intent))
    }

    fn stored(&self, intent: &str) -> Result<Option<IntentRecord>, Error> {
        let intent = &self.stored_name(intent)?;
        self.store
            .find_intent(intent)
            .transpose()
            .map(|record| self.checked(intent, record))
            .transpose()
    }

    /// Sends a request without a key until the response is final.
    async fn settle(&self, outgoing: Outgoing) -> Result<(Success, u32), Error> {
        let path = outgoing.path.clone();
        self.settle_at(outgoing, &path).await
    }

    /// If the outcome stays unknown, the error says that `path` shows it.
    pub(crate) async fn settle_at(
        &self,
        mut outgoing: Outgoing,
        path: &str,
    ) -> Result<(Success, u32), Error> {
        let located =
            |error: Error| error.with_location(&format!("{}{path}", self.settings.shown_url));
        let mut call = Call::new(&self.settings).map_err(located)?;
        if let Some(retry_for) = outgoing.retry_for {
            call.limit_to(RetryFor::new(retry_for));
        }
        loop {
            match call.send(&mut outgoing).await {
                Ok(done) => return Ok((done, call.attempts)),
                Err(failure) => call.pause(failure).await.map_err(located)?,
            }
        }
    }
}

/// Returns `None` if the URL has neither a user nor a password.
fn without_credentials(mut url: reqwest::Url) -> Option<String> {
    if url.username().is_empty() && url.password().is_none() {
        return None;
    }
    // Both fail only for a URL without a host.
    let _ = (url.set_username(""), url.set_password(None));
    Some(url.into())
}

/// An unescaped `/`, `?` or `#` in a password ends the host early, so the rest of the password
/// looks like a path.
fn shown_url(typed: &str, url: reqwest::Url) -> String {
    let shown = without_credentials(url).unwrap_or_else(|| typed.to_owned());
    let may_have_password = shown.contains('@')
        && typed.rsplit_once('@').is_some_and(|(before, _)| before.matches(':').count() > 1);
    if may_have_password { hide_password(&shown) } else { shown }
}

/// Hides all that may be the password of a URL. In an invalid URL, it may have any character.
fn hide_password(url: &str) -> String {
    let Some((secret, rest)) = url.rsplit_once('@') else { return url.to_owned() };
    match secret.split_once(':') {
        Some((scheme, after)) if after.starts_with("//") => format!("{scheme}://***@{rest}"),
        _ => format!("***@{rest}"),
    }
}

fn setting_error(name: &'static str, wanted: &str) -> Error {
    Error::Setting { name, wanted: wanted.to_owned() }
}

/// Only called with structs, which serialize to objects.
pub(crate) fn to_map(value: &impl serde::Serialize) -> Map<String, Value> {
    if let Ok(Value::Object(members)) = serde_json::to_value(value) { members } else { Map::new() }
}

pub(crate) fn finish_with_extras(
    saved: SavedAnswer,
    replayed: bool,
    attempts: u32,
) -> Result<(Answer, Extras), Error> {
    let extras =
        Extras::deserialize(&saved.body).map_err(|error| unknown(error.to_string(), attempts))?;
    Ok((finish(saved, replayed, attempts)?, extras))
}

/// Deserializing cannot fail here: `check` or `read` has validated the body.
pub(crate) fn finish(saved: SavedAnswer, replayed: bool, attempts: u32) -> Result<Answer, Error> {
    if saved.status >= 400 {
        let problem = Problem::deserialize(saved.body)
            .map_err(|error| unknown(error.to_string(), attempts))?;
        return Err(refusal(Box::new(problem), attempts));
    }
    let reservation = Reservation::deserialize(saved.body)
        .map_err(|error| unknown(error.to_string(), attempts))?;
    Ok(Answer { reservation, etag: saved.etag, replayed, attempts })
}
