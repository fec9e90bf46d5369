//! Finds a key by any name that somebody may know it by, or what is left of it.

use std::collections::BTreeSet;

use entity::database::StoreError;
use entity::key::{KeyDigest, KeyDigests, KeyState, Operation, Record};
use entity::lifecycle::KeyFilter;
use entity::spelling::{is_same_order, operator_id};
use entity::tables::api_token;
use entity::tables::attempt_journal;
use entity::tables::call_log_cleanup;
use entity::tables::call_log_words::{EntryKind, NoEffectCause};
use entity::tables::operator_action;
use entity::tables::reservation::{self, Reservation};

use super::{Cause, CauseCode, Operator, OperatorError};
use crate::engine::representation;
use crate::engine::settle::Outcome;

/// The operations for which a caller chooses the key.
pub(super) const KEYED_OPERATIONS: &[Operation] = &[Operation::Create, Operation::Change];

/// A key in these states has no reservation yet, and may still get one.
pub(super) const UNCOMPLETED_STATES: &[KeyState] =
    &[KeyState::InProgress, KeyState::OutcomeUnknown, KeyState::Released];

/// Identifies a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyName {
    /// A reference, a reservation's id, a `client_reference`, a booking's id, the `Request-Id` of a
    /// response, or a key that some account sent.
    Any(String),
    /// The key that this account sent, or the reference of its order.
    Key { account: String, operation: Operation, key: String },
}

/// A key, or what is left of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyTrace {
    Key(Box<Record>),
    /// The key has expired, and its reservation is left.
    Reservation(Box<Reservation>),
    /// Only the call log remembers the reference.
    Journal(String),
}

impl KeyTrace {
    /// The reference under which call log and audit log know it.
    pub fn reference(&self) -> &str {
        match self {
            Self::Key(key) => &key.reference,
            Self::Reservation(reservation) => &reservation.id,
            Self::Journal(reference) => reference,
        }
    }

    pub(crate) fn into_key(self) -> Result<Record, OperatorError> {
        match self {
            Self::Key(key) => Ok(*key),
            Self::Reservation(_) | Self::Journal(_) => Err(OperatorError::Expired),
        }
    }
}

/// The calls to the booking system and the actions of operators for one key, oldest first.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct History {
    pub journal: Vec<attempt_journal::Model>,
    pub actions: Vec<operator_action::Model>,
}

/// A [`History`] has at most this many entries of the call log, the newest ones.
const CALL_LOG_LIMIT: u64 = call_log_cleanup::NEWEST_KEPT;

impl History {
    /// Says that the last attempt did nothing, and why. The key of such an attempt is deleted, so
    /// the caller may send it again.
    pub(crate) fn nothing_done(&self) -> Option<String> {
        self.why_nothing_was_done().map(|cause| cause.text)
    }

    /// Like [`History::nothing_done`], with a code.
    pub fn why_nothing_was_done(&self) -> Option<Cause> {
        let end = self
            .journal
            .iter()
            .rfind(|entry| entry.what == EntryKind::Attempt.as_str())
            .filter(|end| end.result == Outcome::UNCLAIMED)?;
        let calls = self.journal.iter().filter(|entry| {
            entry.attempt == end.attempt && entry.what != EntryKind::Attempt.as_str()
        });
        // A lookup follows a write that was turned down, and does not say why.
        let call = calls.max_by_key(|entry| entry.what != EntryKind::LookUp.as_str());
        let not_sent = "nothing was done: the request was not sent to the booking system";
        let is_unknown = |call: &attempt_journal::Model| call.result.starts_with("unknown");
        let call = match call {
            Some(write) if write.what != EntryKind::LookUp.as_str() => write,
            // In an outage, a lookup goes first.
            Some(lookup) if is_unknown(lookup) => {
                let text = format!("{not_sent}, because a lookup before it failed");
                return Some(Cause::new(CauseCode::NotSentAfterLookup, text));
            }
            // It got no slot from the concurrency limiter in time.
            _ => return Some(Cause::new(CauseCode::NotSent, not_sent)),
        };
        let done = match call.what.parse() {
            Ok(EntryKind::Change) => "changed",
            Ok(EntryKind::Cancel) => "cancelled",
            _ => "booked",
        };
        let said = |why: &str| format!("nothing was {done}: {why}");
        let status = call.status.unwrap_or_default();
        Some(match call.result.parse() {
            Ok(NoEffectCause::NoConnection) => Cause::new(
                CauseCode::NoConnection,
                said("there was no connection to the booking system"),
            ),
            Ok(NoEffectCause::Busy) => {
                Cause::new(CauseCode::BookingSystemBusy, said("the booking system was too busy"))
            }
            Ok(NoEffectCause::NotAccepted) => Cause::with_value(
                CauseCode::CallNotAccepted,
                &status,
                said(&format!("the booking system did not accept our call (status {status})")),
            ),
            Err(_) => {
                // The other results are labels of the call log, which explain nothing here.
                let why = call.result.strip_prefix("not sent: ");
                Cause::new(CauseCode::Other, said(why.unwrap_or("our call had no effect")))
            }
        })
    }
}

impl Operator {
    /// Finds a key, or what is left of it.
    pub async fn find(&self, name: &KeyName) -> Result<KeyTrace, OperatorError> {
        self.find_with_spelling(name).await.1
    }

    /// Also returns the text that has led to this result: the typed one, or else the trimmed one.
    pub(super) async fn find_with_spelling<'a>(
        &self,
        name: &'a KeyName,
    ) -> (&'a str, Result<KeyTrace, OperatorError>) {
        let typed = match name {
            KeyName::Key { account, operation, key } => {
                return (key, self.find_in_account(account, *operation, key).await);
            }
            KeyName::Any(typed) => typed,
        };
        // People copy spaces and quotes with a name, but these may also belong to it.
        let trimmed = typed.trim().trim_matches('"');
        match self.find_in_any_account(typed).await {
            Err(OperatorError::NotFound) if trimmed != typed => {
                (trimmed, self.find_in_any_account(trimmed).await)
            }
            found => (typed, found),
        }
    }

    /// Returns every account that could have sent a key.
    pub(crate) async fn accounts(&self) -> Result<BTreeSet<String>, StoreError> {
        let tokens = api_token::all(self.keys.db()).await?;
        Ok(tokens.into_iter().map(|token| token.account).chain(["local".into()]).collect())
    }

    async fn find_in_any_account(&self, name: &str) -> Result<KeyTrace, OperatorError> {
        let db = self.keys.db();
        let id = operator_id(name).unwrap_or_else(|| name.to_owned());
        if let Some(found) = self.find_reference(&id).await? {
            return Ok(found);
        }
        // Only digests are stored, so the key is tried with every account.
        let accounts = self.accounts().await?;
        let digests = digests_of_key(&accounts, KEYED_OPERATIONS, name);
        let order_digests: Vec<_> =
            accounts.iter().map(|account| KeyDigests::of_order(account, name)).collect();
        let mut keys = self.find_by_digests(&digests).await?;
        let mut orders = self.find_by_digests(&order_digests).await?;
        // An operator may settle what is found, so of several none is chosen.
        if keys.len() + orders.len() > 1 {
            return Err(OperatorError::Ambiguous);
        }
        if let Some(key) = keys.pop() {
            return Ok(key);
        }
        if orders.is_empty()
            && let Some(reference) =
                attempt_journal::find(db, Some(name), &all_of(&digests)).await?
            && let Some(found) = self.find_reference(&reference).await?
        {
            return Ok(found);
        }
        let mut ordered = self.reservations_of_order(&accounts, name).await?;
        let uncompleted = self.keys_of_order(name, UNCOMPLETED_STATES).await?;
        ordered.extend(uncompleted.into_iter().map(|key| key.reference));
        let id = match ordered.pop() {
            Some(_) if !ordered.is_empty() => return Err(OperatorError::SeveralReservations),
            Some(id) => id,
            None if let Some(reservation) = reservation::find_by_booking(db, name).await? => {
                reservation.id
            }
            None if let Some(refused) = orders.pop() => return Ok(refused),
            // This comes last, because a later request for the same order may have booked.
            None => {
                let digests: Vec<_> = accounts
                    .iter()
                    .flat_map(|account| KeyDigests::of_unsent_order(account, name).both())
                    .collect();
                let unsent = attempt_journal::find(db, None, &digests).await?;
                // References begin with their time, so this is the later request.
                let refused = self.last_refusal_of_order(None, name).await?;
                unsent.max(refused).ok_or(OperatorError::NotFound)?
            }
        };
        self.find_reference(&id).await?.ok_or(OperatorError::NotFound)
    }

    async fn find_in_account(
        &self,
        account: &str,
        operation: Operation,
        name: &str,
    ) -> Result<KeyTrace, OperatorError> {
        let db = self.keys.db();
        let id = operator_id(name).unwrap_or_else(|| name.to_owned());
        // The key of a cancellation is the id of its reservation.
        let key = if operation == Operation::Cancel { &id } else { name };
        let digest = KeyDigests::of(account, operation, key);
        let may_be_order = operation == Operation::Create;
        let digests: Vec<_> = [digest]
            .into_iter()
            .chain(may_be_order.then(|| KeyDigests::of_order(account, name)))
            .collect();
        let mut keys = self.find_by_digests(&digests).await?;
        if let Some(key) = keys.pop() {
            return if keys.is_empty() { Ok(key) } else { Err(OperatorError::SeveralReservations) };
        }
        let reference = match attempt_journal::find(db, None, &all_of(&digests)).await? {
            Some(reference) => reference,
            None if may_be_order
                && let Some(order) = reservation::of_order(db, account, name).await? =>
            {
                order.id
            }
            // After an ambiguous name, an operator repeats the same command with a reference.
            None => {
                let key = self.keys.find_by_reference(&id).await?;
                match key.filter(|key| key.account == account && key.operation == operation) {
                    Some(key) => key.reference,
                    None if may_be_order => self.only_refused_order(account, name).await?,
                    None => return Err(OperatorError::NotFound),
                }
            }
        };
        self.find_reference(&reference).await?.ok_or(OperatorError::NotFound)
    }

    /// The keys that have these digests.
    async fn find_by_digests(&self, digests: &[KeyDigests]) -> Result<Vec<KeyTrace>, StoreError> {
        let mut found = Vec::new();
        for digest in digests {
            let key = self.keys.find_in_either_case(*digest).await?;
            found.extend(key.map(|key| KeyTrace::Key(Box::new(key))));
        }
        Ok(found)
    }

    /// Returns the ids of at most two reservations per account that have this order number.
    pub(super) async fn reservations_of_order(
        &self,
        accounts: &BTreeSet<String>,
        client_reference: &str,
    ) -> Result<Vec<String>, StoreError> {
        let mut ids = Vec::new();
        for account in accounts {
            let filter = reservation::Filter {
                client_reference: Some(client_reference.to_owned()),
                limit: 2,
                ..reservation::Filter::default()
            };
            let found = reservation::list(self.keys.db(), account, filter).await?;
            ids.extend(found.into_iter().map(|reservation| reservation.id));
        }
        Ok(ids)
    }

    /// Returns the creations in these `states` that have this `client_reference`. Until they have
    /// booked, no reservation has it.
    pub(super) async fn keys_of_order(
        &self,
        client_reference: &str,
        states: &[KeyState],
    ) -> Result<Vec<Record>, OperatorError> {
        let mut found = Vec::new();
        let note = |key: Record| {
            if is_creation_of_order(&key, client_reference) {
                found.push(key);
            }
        };
        self.for_each_key_in(states, note).await?;
        Ok(found)
    }

    /// Returns the reference of the last refused creation with this `client_reference`. It has left
    /// no reservation, so the database reads all keys.
    async fn last_refusal_of_order(
        &self,
        account: Option<&str>,
        client_reference: &str,
    ) -> Result<Option<String>, OperatorError> {
        let mut filter = KeyFilter {
            account: account.map(str::to_owned),
            only_refused: true,
            ..KeyFilter::default()
        };
        let mut last = None;
        loop {
            let page = self.next_page(&mut filter).await?;
            if page.is_empty() {
                return Ok(last);
            }
            let found = page.into_iter().rfind(|key| is_creation_of_order(key, client_reference));
            last = found.map(|key| key.reference).or(last);
        }
    }

    /// A refusal must not stand for an order that another request may still book.
    async fn only_refused_order(&self, account: &str, name: &str) -> Result<String, OperatorError> {
        let uncompleted = self.keys_of_order(name, UNCOMPLETED_STATES).await?;
        if uncompleted.iter().any(|key| key.account == account) {
            return Err(OperatorError::NotFound);
        }
        self.last_refusal_of_order(Some(account), name).await?.ok_or(OperatorError::NotFound)
    }

    async fn find_reference(&self, reference: &str) -> Result<Option<KeyTrace>, StoreError> {
        let db = self.keys.db();
        if let Some(key) = self.keys.find_by_reference(reference).await? {
            return Ok(Some(KeyTrace::Key(Box::new(key))));
        }
        if let Some(reservation) = reservation::find_any(db, reference).await? {
            return Ok(Some(KeyTrace::Reservation(Box::new(reservation))));
        }
        let is_known = !attempt_journal::of_reference(db, reference, 1).await?.is_empty();
        Ok(is_known.then(|| KeyTrace::Journal(reference.to_owned())))
    }

    /// Like [`Operator::find`], but only a key will do.
    pub async fn find_key(&self, name: &KeyName) -> Result<Record, OperatorError> {
        self.find(name).await?.into_key()
    }

    /// Returns what happened under this reference.
    pub async fn history(&self, reference: &str) -> Result<History, StoreError> {
        // The key is read first, so an attempt that begins meanwhile does not look interrupted.
        let key = self.keys.find_by_reference(reference).await?;
        let mut call_log =
            attempt_journal::of_reference(self.keys.db(), reference, CALL_LOG_LIMIT).await?;
        let is_cut = call_log.len() as u64 == CALL_LOG_LIMIT;
        // An attempt without effect has its end twice: under its key, and under its
        // `client_reference`.
        call_log.dedup_by(|one, other| {
            one.unclaimed.is_some() && other.unclaimed.is_some() && one.attempt == other.attempt
        });
        let actions = operator_action::of_reference(self.keys.db(), reference).await?;
        let mut history = History { journal: call_log, actions };
        if let Some(key) = key {
            history.add_interrupted(&key, &self.keys.marks(&key).await?, is_cut);
        }
        Ok(history)
    }
}

fn is_creation_of_order(key: &Record, client_reference: &str) -> bool {
    let details =
        representation::stored_details(key).ok().filter(|_| key.operation == Operation::Create);
    let number = details.and_then(|details| details.client_reference);
    number.is_some_and(|number| is_same_order(&number, client_reference))
}

/// Returns the digests that a caller's key would have in these accounts and operations.
pub(super) fn digests_of_key(
    accounts: &BTreeSet<String>,
    operations: &[Operation],
    key: &str,
) -> Vec<KeyDigests> {
    let mut digests = Vec::new();
    for account in accounts {
        digests.extend(operations.iter().map(|operation| KeyDigests::of(account, *operation, key)));
    }
    digests
}

fn all_of(keys: &[KeyDigests]) -> Vec<KeyDigest> {
    keys.iter().flat_map(|digests| digests.both()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn why_after(calls: &[(&str, &str)]) -> Option<Cause> {
        let entry = |(what, result): &(&str, &str)| attempt_journal::Model {
            id: 1,
            reference: "r".into(),
            attempt: 1,
            what: (*what).into(),
            result: (*result).into(),
            status: None,
            duration_ms: 1,
            at_ms: 1,
            worker: "w".into(),
            request_id: None,
            unclaimed: None,
        };
        let journal = calls.iter().chain(&[("attempt", "unclaimed")]).map(entry).collect();
        History { journal, actions: Vec::new() }.why_nothing_was_done()
    }

    #[test]
    fn a_request_that_was_never_sent_does_not_count_as_expired() {
        assert_eq!(why_after(&[]).map(|cause| cause.code), Some(CauseCode::NotSent));
    }

    #[test]
    fn no_label_of_the_call_log_is_given_as_a_cause() {
        for (call, end) in [
            (("look up", "unknown"), "because a lookup before it failed"),
            (("look up", "unknown: no response in time"), "because a lookup before it failed"),
            (("look up", "not found"), "was not sent to the booking system"),
            (("book", "hold expired"), "nothing was booked: our call had no effect"),
            (("change", "asked first"), "nothing was changed: our call had no effect"),
            (("book", "not sent: the lease ends too soon"), "booked: the lease ends too soon"),
        ] {
            let cause = why_after(&[call]);
            assert!(cause.as_ref().is_some_and(|it| it.text.ends_with(end)), "{cause:?}");
        }
    }
}
