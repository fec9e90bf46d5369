//! Tells a support desk what a reservation is now, and how it came to be so.

use std::collections::{BTreeMap, BTreeSet};

use chrono::{DateTime, Utc};
use entity::database::StoreError;
use entity::key::{KeyDigest, Operation, Record, State, StoredResponse};
use entity::lifecycle::OrderId;
use entity::search::SearchQuery;
use entity::spelling::{is_same_order, operator_id};
use entity::tables::audit_word::AuditWord;
use entity::tables::failed_cancellation::{self, CancellationFailure, REFUSED};
use entity::tables::reservation::{self, Reservation, Status};
use entity::tables::reservation_versions;
use entity::tables::{api_token, attempt_journal, operator_action};
use entity::timestamp::Timestamp;
use poem_openapi::Object;
use poem_openapi::types::Any;
use serde_json::{Map, Value};

use super::cancel::cancellation_failure_cause;
use super::refusal::StoredRefusal;
use super::{Cause, Operator, OperatorError, versions};
use crate::engine::accepted_request::AcceptedRequest;
use crate::engine::representation::ReservationBody;

/// A search returns at most this many reservations.
const MAX_MATCHES: usize = 50;

/// A reservation as it is now.
#[derive(Debug, Object)]
#[oai(rename = "AccountReservation")]
pub struct AccountReservation {
    pub account: String,
    pub reservation: ReservationBody,
    /// Send it with a cancellation: the reservation must still be as you saw it. Absent until it is
    /// booked.
    pub version: Option<i64>,
}

/// The reservations that a search has found: first those with this order number or id, then the
/// closest, and of equally close ones the newest.
#[derive(Debug, Object)]
#[oai(rename = "Matches")]
pub struct SearchMatches {
    pub items: Vec<AccountReservation>,
    /// More than these 50 match.
    pub more: bool,
    /// The accounts that have cancelled the order with this number, which closes it for good.
    pub closed_in: Vec<String>,
    /// The latest order with this number that has no reservation and is not closed.
    #[oai(skip_serializing_if_is_none)]
    pub unsent: Option<UnsentOrder>,
}

/// The last request for an order had no effect, so it left no reservation.
#[derive(Debug, Object)]
#[oai(rename = "UnsentOrder")]
pub struct UnsentOrder {
    pub account: String,
    /// The history of its key has this reference.
    pub reference: String,
    pub at: DateTime<Utc>,
    /// In a sentence.
    pub why: String,
    /// The same for programs, such as `no_connection`.
    pub code: String,
    /// The part of the sentence that varies.
    pub value: Option<String>,
}

/// A reservation and its history.
#[derive(Debug, Object)]
#[oai(rename = "ReservationDetail")]
pub struct ReservationDetail {
    #[oai(flatten)]
    pub now: AccountReservation,
    /// Oldest first. Once the key of a request has expired, only its quantity and its times are
    /// known, and only if it took effect.
    pub history: Vec<ReservationEvent>,
    /// Present if the values of some version were not kept, such as by a release before 0.6.0.
    #[oai(rename = "values_missing", skip_serializing_if_is_none)]
    pub history_lacks_values: Option<bool>,
    /// Present if the booking system has no lookups, so the service cannot ask it.
    #[oai(skip_serializing_if_is_none)]
    pub without_lookups: Option<bool>,
}

/// A request for a reservation, or what an operator did.
#[derive(Debug, Default, Object)]
#[oai(rename = "ReservationEvent")]
pub struct ReservationEvent {
    pub at: DateTime<Utc>,
    /// `create`, `change`, `cancel`, `close` (its order) or `operator`.
    pub what: String,
    /// `done`, `refused`, `failed`, `pending`, `released` or `erased`; for an operator, what the
    /// audit says.
    pub result: String,
    /// The quantity, times and note that were requested, or copied from the booking system, as far
    /// as they are stored.
    #[oai(skip_serializing_if_is_none)]
    pub values: Option<Any<Value>>,
    /// The `reason` of a refusal.
    pub reason: Option<String>,
    /// The words of a refusal, or the operator's reason.
    pub text: Option<String>,
    /// The operator.
    pub by: Option<String>,
    /// The account of the operator's token.
    #[oai(skip_serializing_if_is_none)]
    pub by_account: Option<String>,
    /// The reference of its key, while that is stored.
    pub key: Option<String>,
    /// Present if the caller got a 202, until the request has a stored response.
    #[oai(skip_serializing_if_is_none)]
    pub accepted: Option<AcceptedRequest>,
    /// Why a cancellation failed or was refused; `text` says it in English.
    #[oai(skip_serializing_if_is_none)]
    pub cause: Option<FailureCause>,
    /// True on the last closing or cancellation, if the reservation is still confirmed and no
    /// cancellation is under way.
    #[oai(skip_serializing_if_is_none)]
    pub booking_stands: Option<bool>,
}

/// The cause of a failure as a code, for programs. A sentence beside it explains it to people.
#[derive(Debug, Object)]
pub struct FailureCause {
    /// Such as `no_connection`. Show the sentence for a code that you do not know.
    pub code: String,
    /// A special case of the `code` that needs other advice, such as `blocked_by_change`.
    #[oai(skip_serializing_if_is_none)]
    pub subcode: Option<String>,
    /// The part of the sentence that varies, such as the words of a refusal.
    pub value: Option<String>,
}

impl From<&Cause> for FailureCause {
    fn from(cause: &Cause) -> Self {
        let subcode = cause.subcode.map(|code| code.as_str().into());
        Self { code: cause.code.as_str().into(), subcode, value: cause.value.clone() }
    }
}

impl From<&Reservation> for AccountReservation {
    fn from(reservation: &Reservation) -> Self {
        let account = reservation.account.clone();
        let version = Some(reservation.version);
        Self { account, reservation: reservation.into(), version }
    }
}

impl AccountReservation {
    fn of_key(
        creation: &Record,
        accepted: Option<&AcceptedRequest>,
    ) -> Result<Self, OperatorError> {
        let account = creation.account.clone();
        let reservation = ReservationBody::of_key(creation, accepted)?;
        Ok(Self { account, reservation, version: None })
    }

    /// The number may be typed in full width. Letter case tells orders apart, except for UUIDs.
    pub(super) fn has_order(&self, number: &str) -> bool {
        let [.., narrow] = SearchQuery::new(number).order_number_spellings();
        let stored = self.reservation.client_reference.as_deref().map(str::trim);
        stored.is_some_and(|stored| is_same_order(stored, number) || is_same_order(stored, &narrow))
    }
}

impl SearchMatches {
    fn ids_of_exact_order(&self, typed: &str) -> Vec<&str> {
        let all = self.items.iter().map(|one| &one.reservation);
        all.filter(|one| one.client_reference.as_ref().is_some_and(|it| is_same_order(it, typed)))
            .map(|one| &*one.id)
            .collect()
    }

    /// Returns the ids that have the order number as it was `typed`, or else the trimmed `number`,
    /// or else that number after a `#`, newest first.
    pub(crate) fn ids_of_order(&self, typed: &str, number: &str) -> Vec<&str> {
        let with = |number: &str| -> Vec<_> {
            let of_order = self.items.iter().filter(|one| one.has_order(number));
            of_order.map(|one| &*one.reservation.id).collect()
        };
        let mut ids = self.ids_of_exact_order(typed);
        if ids.is_empty() {
            ids = with(number);
        }
        if ids.is_empty() {
            ids = with(&format!("#{number}"));
        }
        ids.sort_unstable_by(|one, other| other.cmp(one));
        ids
    }
}

/// Returns the cleaned search text. The error begins with "must be".
pub fn search_text(text: &str) -> Result<String, String> {
    // A name from a spreadsheet may come with a tab or a line break.
    reservation::client_reference(text.replace(|c: char| c.is_control() && c != '\0', " ").trim())
}

impl Operator {
    /// Finds reservations of all accounts by a name, an e-mail address, a telephone number, an
    /// order number or an id.
    pub async fn search(&self, text: &str) -> Result<SearchMatches, OperatorError> {
        let ids = entity::search::search(self.keys.db(), text, MAX_MATCHES + 1).await?;
        self.load_matches_and_orders(text, &ids).await
    }

    /// Like [`Operator::search`], but does not scan the reservations if an index finds this order.
    /// `number` is the `typed` text without the spaces around it.
    pub(crate) async fn search_order(
        &self,
        typed: &str,
        number: &str,
    ) -> Result<SearchMatches, OperatorError> {
        // The spaces may belong to the order number, and only the scan finds such a number.
        if typed != number {
            let found = self.search(number).await?;
            if !found.ids_of_exact_order(typed).is_empty() {
                return Ok(found);
            }
        }
        // A match after a `#` is not enough, because the scan may find the number with a space.
        if !self.search_exactly(number).await?.items.iter().any(|one| one.has_order(number)) {
            return self.search(number).await;
        }
        let ids =
            entity::search::exact_or_unbooked(self.keys.db(), number, MAX_MATCHES + 1).await?;
        self.load_matches_and_orders(number, &ids).await
    }

    /// Also finds the closed and the unsent orders whose number is `text`.
    async fn load_matches_and_orders(
        &self,
        text: &str,
        ids: &[String],
    ) -> Result<SearchMatches, OperatorError> {
        let mut found = self.load_matches(ids).await?;
        found.closed_in = entity::search::accounts_with_closed_order(self.keys.db(), text).await?;
        // A match that is left out could be the reservation of that order.
        if !found.more {
            found.unsent = self.find_unsent_order(text, &found).await?;
        }
        Ok(found)
    }

    /// Finds only those matches of [`Operator::search`] that need no scan.
    pub async fn search_exactly(&self, text: &str) -> Result<SearchMatches, OperatorError> {
        self.load_matches(&entity::search::exact(self.keys.db(), text, MAX_MATCHES + 1).await?)
            .await
    }

    async fn load_matches(&self, ids: &[String]) -> Result<SearchMatches, OperatorError> {
        let mut items = Vec::new();
        for id in ids.iter().take(MAX_MATCHES) {
            // The key first: one that is finalized between the two reads has a reservation.
            let key = self.keys.find_by_reference(id).await?;
            match (reservation::find_any(self.keys.db(), id).await?, key) {
                (Some(reservation), _) => items.push(AccountReservation::from(&reservation)),
                (None, Some(key)) => {
                    let accepted = self.accepted_request(&key).await?;
                    items.push(AccountReservation::of_key(&key, accepted.as_ref())?);
                }
                (None, None) => {}
            }
        }
        Ok(SearchMatches {
            items,
            more: ids.len() > MAX_MATCHES,
            closed_in: Vec::new(),
            unsent: None,
        })
    }

    /// Only the call log remembers such an order, under a digest of its account and its number.
    /// Another account may use the same number, and a telephone number may contain it.
    async fn find_unsent_order(
        &self,
        text: &str,
        found: &SearchMatches,
    ) -> Result<Option<UnsentOrder>, StoreError> {
        let tokens = api_token::all(self.keys.db()).await?;
        let mut accounts = BTreeMap::new();
        for number in SearchQuery::new(text).order_number_spellings() {
            let is_it = |one: &AccountReservation| one.has_order(&number) || one.has_order(text);
            for account in tokens.iter().map(|token| &*token.account).chain(["local"]) {
                let is_explained = found.closed_in.iter().any(|closed| closed == account)
                    || found.items.iter().any(|it| it.account == account && is_it(it));
                if !is_explained {
                    accounts.insert(KeyDigest::of_unsent_order(account, &number), account);
                }
            }
        }
        let digests = Vec::from_iter(accounts.keys().copied());
        let Some(last) = attempt_journal::find_last_entry(self.keys.db(), None, &digests).await?
        else {
            return Ok(None);
        };
        let is_last = |digest: &KeyDigest| last.unclaimed.as_deref() == Some(digest.as_bytes());
        let account = accounts.into_iter().find(|(digest, _)| is_last(digest));
        let cause = self.history(&last.reference).await?.why_nothing_was_done();
        Ok(cause.zip(account).map(|(cause, (_, account))| UnsentOrder {
            account: account.into(),
            reference: last.reference,
            at: Timestamp::from_millis(last.at_ms).into(),
            why: cause.text,
            code: cause.code.as_str().into(),
            value: cause.value,
        }))
    }

    /// `None` if there is no such reservation, not even in a key.
    pub async fn reservation_detail(
        &self,
        id: &str,
    ) -> Result<Option<ReservationDetail>, OperatorError> {
        let db = self.keys.db();
        let Some(id) = operator_id(id) else { return Ok(None) };
        let keys = self.keys.of_reservation(&id).await?;
        let reservation = reservation::find_any(db, &id).await?;
        let creation = keys.iter().find(|key| key.operation == Operation::Create);
        let mut first = match creation {
            Some(creation) => self.event_of_key(creation).await?,
            None => ReservationEvent::default(),
        };
        let now: AccountReservation = match (&reservation, creation) {
            (Some(reservation), _) => reservation.into(),
            (None, Some(creation)) => {
                AccountReservation::of_key(creation, first.accepted.as_ref())?
            }
            (None, None) => return Ok(None),
        };
        match &reservation {
            // The key may have expired, be erased, or have been read before it was finalized.
            Some(_) => {
                let ReservationEvent { values, key, .. } = first;
                first =
                    ReservationEvent { result: "done".into(), values, key, ..Default::default() };
            }
            None if first.result == "erased" => first.result = "refused".into(),
            None => {}
        }
        let mut history = Vec::<ReservationEvent>::new();
        for reference in keys.iter().map(|key| &key.reference).chain([&id]).collect::<BTreeSet<_>>()
        {
            history.extend(self.operator_events(reference).await?);
        }
        if let Some(number) = now.reservation.client_reference.clone() {
            let order = OrderId { account: now.account.clone(), number };
            history.extend(self.keys.closed_order(&order).await?.map(|closed| ReservationEvent {
                at: Timestamp::from_millis(closed.closed_at_ms).into(),
                what: "close".into(),
                result: "done".into(),
                ..ReservationEvent::default()
            }));
        }
        let failures = failed_cancellation::of(db, &id).await?;
        history.extend(failures.iter().map(ReservationEvent::of_failure));
        // The key of a refused cancellation stays until the cleanup job comes.
        let is_noted = |key: &Record| {
            key.operation == Operation::Cancel
                && key.is_expired()
                && failures.iter().any(|(at_ms, _)| *at_ms >= key.created_at_ms)
        };
        for key in keys.iter().filter(|key| key.operation != Operation::Create && !is_noted(key)) {
            history.push(self.event_of_key(key).await?);
        }
        let is_confirmed = reservation.as_ref().is_some_and(|one| one.status == Status::Confirmed);
        let mut history_lacks_values = None;
        if let Some(reservation) = &reservation {
            let kept = reservation_versions::of(db, reservation).await?;
            let lacks_some =
                versions::backfill_history(reservation, &kept, &mut first, &mut history);
            history_lacks_values = lacks_some.then_some(true);
        }
        history.extend(
            reservation.and_then(|reservation| infer_missing_last_event(&reservation, &history)),
        );
        if history.iter().any(|step| step.by.is_some()) {
            for token in api_token::all(db).await? {
                let name = Some(format!("token {}", token.fingerprint()));
                for step in history.iter_mut().filter(|step| step.by == name) {
                    step.by_account = Some(token.account.clone());
                }
            }
        }
        history.sort_by_key(|step| step.at);
        if is_confirmed && !history.iter().any(|it| it.what == "cancel" && it.result == "pending") {
            let last = history.iter_mut().rfind(|step| ["close", "cancel"].contains(&&*step.what));
            last.into_iter().for_each(|step| step.booking_stands = Some(true));
        }
        history.insert(
            0,
            ReservationEvent { at: now.reservation.created_at, what: "create".into(), ..first },
        );
        let without_lookups = (!self.settings.capabilities.lookup).then_some(true);
        Ok(Some(ReservationDetail { now, history, history_lacks_values, without_lookups }))
    }

    async fn accepted_request(&self, key: &Record) -> Result<Option<AcceptedRequest>, StoreError> {
        AcceptedRequest::read(&self.keys, key, self.settings.retry_accepted_for).await
    }

    async fn event_of_key(&self, key: &Record) -> Result<ReservationEvent, StoreError> {
        let accepted = self.accepted_request(key).await?;
        Ok(ReservationEvent { accepted, ..ReservationEvent::of_key(key) })
    }

    async fn operator_events(&self, reference: &str) -> Result<Vec<ReservationEvent>, StoreError> {
        let step = |action: operator_action::Model| {
            let has_values = AuditWord::ChangeSynced.matches(&action.said);
            let values = has_values.then(|| serde_json::from_str(&action.reason));
            let values = values.and_then(Result::ok).map(Any);
            ReservationEvent {
                at: Timestamp::from_millis(action.at_ms).into(),
                what: "operator".into(),
                result: action.said,
                text: values.is_none().then_some(action.reason),
                values,
                by: Some(action.operator),
                ..ReservationEvent::default()
            }
        };
        let actions = operator_action::of_reference(self.keys.db(), reference).await?;
        Ok(actions.into_iter().map(step).collect())
    }
}

/// The last change or the cancellation, if only the reservation itself still tells of it.
fn infer_missing_last_event(
    reservation: &Reservation,
    history: &[ReservationEvent],
) -> Option<ReservationEvent> {
    let at: DateTime<Utc> = Timestamp::from_millis(reservation.updated_at_ms).into();
    let (what, words) = match reservation.status {
        Status::Cancelled => {
            ("cancel", &[AuditWord::CancellationSynced, AuditWord::CancelledHere][..])
        }
        Status::Confirmed if reservation.updated_at_ms == reservation.created_at_ms => return None,
        Status::Confirmed => ("change", &[AuditWord::ChangeSynced][..]),
    };
    let tells = |step: &ReservationEvent| {
        let is_audited = words.iter().any(|word| word.matches(&step.result));
        (step.what == what && step.at == at) || (is_audited && step.at >= at)
    };
    let step = ReservationEvent {
        at,
        what: what.into(),
        result: "done".into(),
        ..ReservationEvent::default()
    };
    (!history.iter().any(tells)).then_some(step)
}

impl ReservationEvent {
    fn of_failure((at_ms, failure): &(i64, CancellationFailure)) -> Self {
        let cause = cancellation_failure_cause(failure);
        Self {
            at: Timestamp::from_millis(*at_ms).into(),
            what: "cancel".into(),
            result: if failure.cause == REFUSED { "refused" } else { "failed" }.into(),
            cause: Some((&cause).into()),
            text: Some(cause.text),
            ..Self::default()
        }
    }

    fn of_key(key: &Record) -> Self {
        let result = match &key.state {
            State::InProgress { .. } | State::OutcomeUnknown { .. } => "pending",
            State::Released { .. } => "released",
            State::Completed { response, .. } if response.is_success() => "done",
            State::Completed { response, .. } if response.status == StoredResponse::ERASED => {
                "erased"
            }
            State::Completed { .. } => "refused",
        };
        let StoredRefusal { reason, text } = StoredRefusal::of(key).unwrap_or_default();
        let mut values: Map<String, Value> =
            serde_json::from_slice(&key.request).unwrap_or_default();
        values.retain(|name, _| ["quantity", "starts_at", "ends_at", "note"].contains(&&**name));
        Self {
            at: Timestamp::from_millis(key.created_at_ms).into(),
            what: match key.operation {
                Operation::Create => "create".into(),
                Operation::Change => "change".into(),
                Operation::Cancel => "cancel".into(),
            },
            result: result.into(),
            values: (!values.is_empty()).then(|| Any(values.into())),
            reason,
            text,
            key: Some(key.reference.clone()),
            ..Self::default()
        }
    }
}
