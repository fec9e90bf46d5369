//! What happens under an intent: one key, one request, one outcome.

use std::io;
use std::sync::PoisonError;

use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::call::{Call, Outgoing, request, unknown};
use crate::client::finish;
use crate::outcome::{
    ask_for_key, find_by_reference, find_outcome, knows, path_to_look_at, read_outcome,
};
use crate::record::check;
use crate::request::{is_same, reference, respell, with_reference};
use crate::response::{Failure, Inconclusive};
use crate::retry_for::RetryFor;
use crate::server::{Facts, is_old};
use crate::spelling::other_case;
use crate::unfinished::{next_time_us, renewed};
use crate::{Answer, Client, Error, IntentRecord, SavedAnswer, SavedRequest, State};

const CHECK_IT: &str =
    "check whether the request took effect, because a new intent could book twice";
/// The server may know a key that it has not accepted. Its 202 must not give that change a new
/// deadline.
const LATE: &str = "respond-async, retry-for=1";

/// How one call sends the request of an intent.
#[derive(Clone, Copy, Default)]
pub(crate) struct Manner {
    pub respond_async: bool,
    /// A 202 ends the call.
    pub hand_over: bool,
    pub retry_for: Option<RetryFor>,
}

pub(crate) struct Reply {
    pub answer: Answer,
    /// `answer` is the 202 of a change. Its reservation has the old values, so no caller gets it.
    pub is_accepted: bool,
}

impl From<Answer> for Reply {
    fn from(answer: Answer) -> Self {
        Self { answer, is_accepted: false }
    }
}

/// One call of the program that continues an intent.
struct Task<'a> {
    call: Call<'a>,
    record: IntentRecord,
    /// The request of the caller. It may correct the one in the record.
    wanted: SavedRequest,
    /// The record was begun just now with these facts, so its request can be sent at once.
    ready: Option<Facts>,
    /// No attempt so far can have been accepted.
    is_fresh: bool,
    prefer: Option<String>,
    manner: Manner,
    /// `retry_for` had run out when the call began.
    is_late: bool,
}

impl Client {
    /// Sends the request under the intent's key until its outcome is final, or it is handed over.
    pub(crate) async fn begin(
        &self,
        intent: &str,
        method: &str,
        path: String,
        wanted: SavedRequest,
        manner: Manner,
    ) -> Result<Reply, Error> {
        if intent.is_empty() {
            // An order without a number would share its booking with the next one.
            return Err(Error::Setting {
                name: "intent",
                wanted: "a text, such as \"order-17\", not \"\"".to_owned(),
            });
        }
        let intent = &self.stored_name(intent)?;
        let unsent = IntentRecord {
            intent: intent.to_owned(),
            key: uuid::Uuid::new_v4().to_string(),
            created_at_ms: 0,
            method: method.to_owned(),
            path,
            request: wanted.clone(),
            replaced: Vec::new(),
            state: State::Correctable,
            answer: None,
            token: None,
            witness: None,
            lost: false,
            begun_at_us: next_time_us(),
            retry_until_ms: manner.retry_for.map(RetryFor::until_ms),
            given_up: false,
        };
        // Fails before anything is stored if the request cannot be sent.
        request(&self.settings, &Outgoing::keyed(&unsent, None), self.settings.attempt_timeout)?;
        let facts = self.server.remembered();
        let begun =
            facts.map_or_else(|| unsent.clone(), |facts| self.opened(&unsent, &wanted, facts));
        // The key must be durable before the first attempt, so that a retry after a crash uses the
        // same one.
        let mut record = self.checked(intent, self.store.begin_intent(&begun))?;
        // The server reads an id in capitals as the same id.
        if record.method != begun.method || !record.path.eq_ignore_ascii_case(&begun.path) {
            return Err(Error::IntentMismatch { intent: intent.to_owned() });
        }
        if record.state != State::Correctable {
            check_is_same(&record, &wanted)?;
        }
        let latest = renewed(&record, &wanted, begun.retry_until_ms);
        if latest != record {
            record = self.save(&latest)?;
        }
        let ready = facts.filter(|_| record.key == begun.key);
        self.continue_with(record, wanted, ready, manner).await
    }

    /// Continues an intent with its stored request.
    pub(crate) async fn continue_with(
        &self,
        record: IntentRecord,
        wanted: SavedRequest,
        ready: Option<Facts>,
        manner: Manner,
    ) -> Result<Reply, Error> {
        if let Some(answer) = record.answer.clone() {
            check_is_same(&record, &wanted)?;
            return finish(answer, false, 0).map(Reply::from);
        }
        let mut call = Call::new(&self.settings).map_err(|error| self.located(error, &record))?;
        let is_late = manner.retry_for.is_some_and(RetryFor::has_run_out);
        if let Some(retry_for) = manner.retry_for.filter(|_| !is_late) {
            call.limit_to(retry_for);
        }
        self.expect_policy(&record);
        let is_fresh = ready.is_some() || record.state == State::Correctable;
        let prefer =
            if is_late { Some(LATE) } else { manner.respond_async.then_some("respond-async") };
        let prefer = prefer.map(str::to_owned);
        let mut task = Task { call, record, wanted, ready, is_fresh, prefer, manner, is_late };
        loop {
            let error = match self.attempt(&mut task).await {
                Ok(reply) => return Ok(reply),
                Err(failure) => match task.call.pause(failure).await {
                    Ok(()) => continue,
                    Err(error) => self.located(error, &task.record),
                },
            };
            return if matches!(error, Error::OutcomeUnknown { .. }) {
                self.stored_or(&task, error).map(Reply::from)
            } else {
                Err(error)
            };
        }
    }

    pub(crate) async fn ask(&self, mut record: IntentRecord) -> Result<Option<Answer>, Error> {
        if is_unsent(&record) {
            return Ok(None);
        }
        if let Some(answer) = record.answer {
            return finish(answer, false, 0).map(Some);
        }
        let mut call = Call::new(&self.settings).map_err(|error| self.located(error, &record))?;
        self.expect_policy(&record);
        let answer = loop {
            match self.ask_once(&mut call, &record).await {
                Ok(answer) => break answer,
                Err(failure) => {
                    call.pause(failure).await.map_err(|error| self.located(error, &record))?
                }
            }
        };
        record.state = if answer.is_some() { State::Final } else { State::Correctable };
        record.lost |= answer.is_none();
        record.answer = answer;
        let stored = self.save(&record)?;
        stored.answer.map(|answer| finish(answer, false, call.attempts)).transpose()
    }

    /// A request with our reference shows that the policy could be read.
    fn expect_policy(&self, record: &IntentRecord) {
        if !is_unsent(record) && reference(&record.request) == Some(&record.intent) {
            self.server.expect_policy();
        }
    }

    async fn ask_once(
        &self,
        call: &mut Call<'_>,
        record: &IntentRecord,
    ) -> Result<Option<SavedAnswer>, Failure> {
        let facts = self.server.ask(call).await?;
        let found = find_outcome(call, record, facts).await?;
        if found.is_none() && is_old(record, facts, self.settings.keep_for) {
            self.check_is_safe(call, record, facts).await?;
        }
        Ok(found)
    }

    /// After `retry_for`, only a server that has the key may get the request. It can drop
    /// the key between two attempts.
    async fn give_up_unless_known(&self, task: &mut Task<'_>) -> Result<(), Failure> {
        if ask_for_key(&mut task.call, &task.record).await?.is_some() {
            return Ok(());
        }
        let mut record = task.record.clone();
        let current = self.checked(&record.intent, self.store.begin_intent(&record))?;
        // With another limit, the caller has asked again meanwhile.
        if current.retry_until_ms == record.retry_until_ms {
            record.lost |= record.state == State::Open;
            (record.state, record.given_up) = (State::Correctable, true);
            self.save(&record)?;
        }
        let reason =
            "retry_for has run out, and the server does not know this change; read the reservation";
        Err(unknown(reason, task.call.attempts).into())
    }

    /// Sends the request once, after making sure that it cannot book twice.
    async fn attempt(&self, task: &mut Task<'_>) -> Result<Reply, Failure> {
        if task.is_late {
            self.give_up_unless_known(task).await?;
        }
        // After a sleep, another process may have continued the intent long ago.
        if !task.ready.take().is_some_and(|facts| facts.is_recent()) {
            let facts = self.server.ask(&task.call).await?;
            if let Some(answer) = self.prepare(task, facts).await? {
                return Ok(self.conclude(task, answer, false)?.into());
            }
            if !facts.is_recent() {
                return Err(Inconclusive::new(
                    "the machine slept, or waited long for the store",
                    None,
                )
                .into());
            }
        }
        let mut outgoing = Outgoing::keyed(&task.record, task.prefer.take());
        if task.manner.hand_over {
            outgoing.also = &[202];
        }
        let sent = task.call.send(&mut outgoing).await;
        task.prefer = outgoing.prefer;
        match sent {
            Ok(done) if done.answer.status == 202 => {
                let answer = finish(done.answer, false, task.call.attempts)?;
                Ok(Reply { answer, is_accepted: true })
            }
            Ok(done) => Ok(self.conclude(task, done.answer, done.replayed)?.into()),
            Err(Failure::Final(error)) => self.refuse(task, error).await.map(Reply::from),
            Err(inconclusive) => {
                task.is_fresh = false;
                Err(inconclusive)
            }
        }
    }

    /// Makes the record ready for an attempt. Returns the final response instead if there is one.
    async fn prepare(
        &self,
        task: &mut Task<'_>,
        facts: Facts,
    ) -> Result<Option<SavedAnswer>, Failure> {
        let Task { call, record, wanted, .. } = task;
        let mut ready = record.clone();
        if !is_unsent(record) && is_old(record, facts, self.settings.keep_for) {
            match ask_for_key(call, record).await? {
                None => {
                    let found = find_by_reference(call, record, facts).await?;
                    if found.is_some() {
                        return Ok(found);
                    }
                    self.check_is_safe(call, record, facts).await?;
                    // Nothing was booked, so the age counts anew.
                    ready.created_at_ms = facts.now_ms;
                    (ready.token, ready.witness) = self.identity();
                }
                Some(key)
                    if key.state == "completed"
                        && key.reservation_id.is_some()
                        && record.method == "POST" =>
                {
                    // A retry would get the same response, but the key may expire before it
                    // arrives.
                    let found = read_outcome(call, record, key).await?;
                    if found.status < 400 {
                        return Ok(Some(found));
                    }
                }
                Some(_) => {}
            }
        }
        ready = self.opened(&ready, wanted, facts);
        if ready != *record {
            *record = self.save(&ready)?;
        }
        Ok(record.answer.clone())
    }

    /// The record as it must be stored before its request is sent.
    fn opened(&self, record: &IntentRecord, wanted: &SavedRequest, facts: Facts) -> IntentRecord {
        let mut opened = record.clone();
        if record.state != State::Correctable {
            respell(&mut opened.request, wanted);
            return opened;
        }
        (opened.state, opened.given_up) = (State::Open, false);
        (opened.token, opened.witness) = self.identity();
        if is_unsent(record) {
            opened.request = with_reference(&record.intent, wanted.clone(), facts);
            opened.created_at_ms = facts.now_ms;
        } else if !is_same(&record.intent, &record.request, wanted) {
            opened.replaced.push(record.request.clone());
            opened.request = with_reference(&record.intent, wanted.clone(), facts);
        } else {
            respell(&mut opened.request, wanted);
        }
        opened
    }

    /// Shows later whether the server and the account are still the same.
    fn identity(&self) -> (Option<Option<String>>, Option<String>) {
        let witness = self.witness.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let fingerprint = |token: &String| {
            Sha256::digest(token).iter().take(4).map(|byte| format!("{byte:02x}")).collect()
        };
        (Some(self.settings.token.as_ref().map(fingerprint)), witness)
    }

    /// Fails if the request may have been carried out although the server knows neither its key nor
    /// a reservation.
    async fn check_is_safe(
        &self,
        call: &mut Call<'_>,
        record: &IntentRecord,
        facts: Facts,
    ) -> Result<(), Failure> {
        if record.state == State::Correctable && !record.lost {
            return Ok(()); // every attempt was refused
        }
        let is_findable =
            facts.has_references && reference(&record.request) == Some(&record.intent);
        let is_same_account = match &record.witness {
            Some(witness) if is_findable => knows(call, witness).await?,
            _ => record.token == self.identity().0,
        };
        let reason = match (is_findable, is_same_account) {
            (true, true) => return Ok(()),
            (true, false) => "the server was restored, or the token belongs to another account",
            (false, _) => "the request carried no reference",
        };
        let reason = format!("the server no longer knows the key, and {reason}; {CHECK_IT}");
        Err(unknown(reason, call.attempts).into())
    }

    /// Stores what a refusal means for the intent, then returns it.
    async fn refuse(&self, task: &mut Task<'_>, error: Error) -> Result<Answer, Failure> {
        let current = self.checked(&task.record.intent, self.store.begin_intent(&task.record))?;
        if current.answer.is_some() {
            return Ok(self.finish_stored(task, current, error)?);
        }
        let mut record = task.record.clone();
        match &error {
            Error::Rejected { problem, .. } if problem.code == "answer-erased" => {
                // The erased response was a success or a refusal. The reservation shows which.
                let facts = self.server.ask(&task.call).await?;
                return match find_outcome(&mut task.call, &task.record, facts).await? {
                    Some(answer) => Ok(self.conclude(task, answer, true)?),
                    None => {
                        let reason = format!("the response was erased; {CHECK_IT}");
                        Err(unknown(reason, task.call.attempts).into())
                    }
                };
            }
            Error::Rejected { problem, .. } => {
                let body = serde_json::to_value(problem).unwrap_or(Value::Null);
                return Ok(self.conclude(
                    task,
                    SavedAnswer { status: problem.status, etag: None, body },
                    false,
                )?);
            }
            // After a correction, the version before it may own the key, so restore that one.
            Error::KeyReused { .. } => {
                if let Some(earlier) = record.replaced.pop() {
                    record.request = earlier;
                }
            }
            // The server has no such key, and a version never returns. So no earlier attempt can
            // still take effect.
            Error::NeedsCorrection { problem, .. } if problem.code == "version-stale" => {
                if !is_same(&record.intent, &current.request, &record.request) {
                    return Err(error.into()); // another call has corrected it meanwhile
                }
                record.given_up = true;
            }
            Error::NeedsCorrection { .. } if task.is_fresh => {}
            _ => return Err(error.into()),
        }
        record.state = State::Correctable;
        let stored = self.save(&record)?;
        Ok(self.finish_stored(task, stored, error)?)
    }

    /// Stores the final response, unless another call was faster.
    fn conclude(
        &self,
        task: &Task<'_>,
        answer: SavedAnswer,
        replayed: bool,
    ) -> Result<Answer, Error> {
        self.remember(&answer);
        let mut done = task.record.clone();
        (done.state, done.answer) = (State::Final, Some(answer.clone()));
        let stored = self.save(&done)?;
        check_is_same(&stored, &task.wanted)?;
        finish(stored.answer.unwrap_or(answer), replayed, task.call.attempts)
    }

    /// Returns the final response if another call has stored one meanwhile, and the error
    /// otherwise.
    fn stored_or(&self, task: &Task<'_>, error: Error) -> Result<Answer, Error> {
        let stored = self.checked(&task.record.intent, self.store.begin_intent(&task.record))?;
        self.finish_stored(task, stored, error)
    }

    fn finish_stored(
        &self,
        task: &Task<'_>,
        stored: IntentRecord,
        error: Error,
    ) -> Result<Answer, Error> {
        if stored.answer.is_none() {
            return Err(error);
        }
        check_is_same(&stored, &task.wanted)?;
        stored.answer.map_or(Err(error), |answer| finish(answer, false, task.call.attempts))
    }

    /// Remembers a reservation, unless the server forgets it together with its key.
    pub(crate) fn remember(&self, answer: &SavedAnswer) {
        let member = |name| answer.body.get(name).and_then(Value::as_str);
        if matches!(member("status"), Some("confirmed" | "cancelled")) {
            *self.witness.lock().unwrap_or_else(PoisonError::into_inner) =
                member("id").map(str::to_owned);
        }
    }

    /// Returns the record that is now stored. It is another one if another call has stored the
    /// final response.
    fn save(&self, record: &IntentRecord) -> Result<IntentRecord, Error> {
        self.checked(&record.intent, self.store.save_intent(record))
    }

    /// The spelling under which the store has the intent. A new one keeps the caller's: `resume`
    /// and earlier releases need that.
    pub(crate) fn stored_name(&self, intent: &str) -> Result<String, Error> {
        if let Some(other) = other_case(intent) {
            for name in [intent, &other] {
                match self.store.find_intent(name) {
                    Ok(Some(_)) => return Ok(name.to_owned()),
                    Ok(None) => {}
                    // The store has only `begin` and `save`.
                    Err(error) if error.kind() == io::ErrorKind::Unsupported => break,
                    Err(source) => return Err(Error::Store { intent: name.to_owned(), source }),
                }
            }
        }
        Ok(intent.to_owned())
    }

    pub(crate) fn checked(
        &self,
        intent: &str,
        found: io::Result<IntentRecord>,
    ) -> Result<IntentRecord, Error> {
        found
            .and_then(|record| check(intent, record))
            .map_err(|source| Error::Store { intent: intent.to_owned(), source })
    }

    fn located(&self, error: Error, record: &IntentRecord) -> Error {
        error.with_location(&format!("{}{}", self.settings.shown_url, path_to_look_at(record)))
    }
}

pub(crate) fn is_unsent(record: &IntentRecord) -> bool {
    record.state == State::Correctable && record.created_at_ms == 0
}

fn check_is_same(record: &IntentRecord, wanted: &SavedRequest) -> Result<(), Error> {
    let same = is_same(&record.intent, &record.request, wanted);
    if same { Ok(()) } else { Err(Error::IntentMismatch { intent: record.intent.clone() }) }
}
