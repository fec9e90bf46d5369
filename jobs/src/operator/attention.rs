//! The list *Needs a person*: what the service cannot finish by itself. An entry goes when its
//! cause does.

use chrono::{DateTime, Utc};
use entity::database::StoreError;
use entity::key::{KeyMarks, Operation, Record, RecoveryObstacle, State};
use entity::lifecycle::QueuedRequests;
use entity::spelling::operator_id;
use entity::tables::audit_word::AuditWord;
use entity::tables::operator_action::OperatorAction;
use entity::tables::refresh_finding::{self, FindingKind, ListedFinding};
use entity::tables::standing_booking::{self, UncancelledBooking};
use entity::tables::{broken_promise, reservation, webhook};
use entity::timestamp::Timestamp;
use poem_openapi::Object;
use serde_json::Value;

use super::cancel::{CancelError, cancellation_failure_cause};
use super::release_warning::{is_reported_created, reported_created};
use super::reservation_detail::FailureCause;
use super::{Cause, CauseCode, Operator};

/// The list has at most this many bookings, and as many given-up requests, keys and findings.
const MAX_ENTRIES: u32 = 50;
/// An unknown key that is older than this will hardly settle by itself.
const ESCALATE_AFTER_MS: i64 = 600_000;
/// Accepted requests that have failed for this long are listed, as their alert fires.
const LIST_WAITING_AFTER_MS: i64 = 120_000;

/// What needs a person: accepted requests that keep failing, webhooks that a move has disabled, refused
/// cancellations, failing ones, broken promises, keys, and then the findings of the refresh job. The oldest of each kind come first.
#[derive(Debug, Object)]
#[oai(rename = "AttentionList")]
pub struct AttentionList {
    pub items: Vec<AttentionEntry>,
    /// There are more than 50 bookings, broken promises, keys or findings.
    pub more: bool,
    /// The number of `broken_promise` entries that the list leaves out. Absent if it has them all.
    #[oai(skip_serializing_if_is_none)]
    pub more_broken_promises: Option<i64>,
}

/// A booking that was not cancelled, a request with a 202 that was given up, a key that
/// does not settle, a webhook that a move has disabled, all accepted requests that wait, or a finding
/// of the refresh job.
#[derive(Debug, Object)]
#[oai(rename = "AttentionEntry")]
pub struct AttentionEntry {
    /// `not_cancelled` (the service has given up), `cancellation_failing` (the service goes on),
    /// `broken_promise`, `outcome_unknown`, `waiting`, `webhook_disabled` or `requests_waiting`. The first three can be dismissed.
    /// So can the refresh job's `booking_differs`, `booking_not_found` and `cancelled_but_active`.
    pub kind: String,
    pub since: DateTime<Utc>,
    /// Empty for `requests_waiting`.
    pub account: String,
    /// Empty for a webhook, and for `requests_waiting`.
    pub reservation_id: String,
    /// The id of the disabled webhook.
    #[oai(skip_serializing_if_is_none)]
    pub webhook: Option<i64>,
    /// For `requests_waiting`: how many accepted requests wait.
    #[oai(skip_serializing_if_is_none)]
    pub count: Option<i64>,
    pub client_reference: Option<String>,
    pub item_code: Option<String>,
    /// The reference of the key whose outcome is unknown.
    pub key: Option<String>,
    /// Why, in English.
    pub text: String,
    pub cause: FailureCause,
}

impl AttentionEntry {
    fn of_booking(listed: UncancelledBooking, cause: Cause) -> Self {
        Self {
            kind: if listed.is_refused { "not_cancelled" } else { "cancellation_failing" }.into(),
            since: Timestamp::from_millis(listed.listed_at_ms).into(),
            account: listed.account,
            reservation_id: listed.reservation_id,
            webhook: None,
            count: None,
            client_reference: listed.client_reference,
            item_code: Some(listed.item_code),
            key: None,
            cause: (&cause).into(),
            text: cause.text,
        }
    }

    fn of_given_up_request(broken: broken_promise::Model, cause: Cause) -> Self {
        Self {
            kind: "broken_promise".into(),
            since: Timestamp::from_millis(broken.broken_at_ms).into(),
            account: broken.account,
            reservation_id: broken.reservation_id,
            webhook: None,
            count: None,
            client_reference: broken.client_reference,
            item_code: broken.item_code,
            key: None,
            cause: (&cause).into(),
            text: cause.text,
        }
    }

    fn of_finding(found: ListedFinding) -> Self {
        let cause = match found.kind {
            FindingKind::BookingDiffers => Cause::with_value(
                CauseCode::FieldsDiffer,
                &found.fields,
                format!("the booking differs in: {}", found.fields),
            ),
            FindingKind::BookingNotFound => Cause::new(
                CauseCode::RefreshFoundNothing,
                "not found: staff may have deleted the booking, or our token does not see it",
            ),
            FindingKind::CancelledButActive => Cause::new(
                CauseCode::CancelledButActive,
                "cancelled here, but active in the booking system; staff may have restored it",
            ),
        };
        Self {
            kind: <&str>::from(found.kind).into(),
            since: Timestamp::from_millis(found.listed_at_ms).into(),
            account: found.account,
            reservation_id: found.reservation_id,
            webhook: None,
            count: None,
            client_reference: found.client_reference.filter(|number| !number.is_empty()),
            item_code: Some(found.item_code),
            key: None,
            cause: (&cause).into(),
            text: cause.text,
        }
    }

    fn of_webhook(webhook::Model { id, account, disabled_at_ms, .. }: webhook::Model) -> Self {
        let text = format!(
            "a server started at a booking system that has none of our latest bookings, so the \
             events wait. Leave the webhook off in a practice copy. After a real move, run \
             `reservation-ctl webhook enable {id}`"
        );
        let cause = Cause::with_value(CauseCode::DisabledByMove, &id, text);
        Self {
            kind: "webhook_disabled".into(),
            since: Timestamp::from_millis(disabled_at_ms.unwrap_or_default()).into(),
            account,
            reservation_id: String::new(),
            webhook: Some(id),
            count: None,
            client_reference: None,
            item_code: None,
            key: None,
            cause: (&cause).into(),
            text: cause.text,
        }
    }

    fn of_queued_requests(waiting: QueuedRequests) -> Self {
        let QueuedRequests { count, failing_since_ms, cause, .. } = waiting;
        let why = cause.unwrap_or_else(|| "an open circuit breaker".into());
        let subject = if count == 1 { "request waits" } else { "requests wait" };
        let text = format!(
            "{count} accepted {subject} for the booking system; the service keeps trying until \
             each one's deadline. Last failure: {why}"
        );
        let cause = Cause::with_value(CauseCode::RequestsWaiting, &why, text);
        Self {
            kind: "requests_waiting".into(),
            since: Timestamp::from_millis(failing_since_ms.unwrap_or_default()).into(),
            account: String::new(),
            reservation_id: String::new(),
            webhook: None,
            count: Some(count),
            client_reference: None,
            item_code: None,
            key: None,
            cause: (&cause).into(),
            text: cause.text,
        }
    }

    fn of_key(key: Record, marks: &KeyMarks) -> Self {
        let request: Value = serde_json::from_slice(&key.request).unwrap_or_default();
        let field = |name: &str| request[name].as_str().map(str::to_owned);
        let cause = match (marks.obstacle, &key.state) {
            _ if marks.is_parked => Cause::parked(),
            (Some(RecoveryObstacle::SeveralBookings), _) => Cause::new(
                CauseCode::BookedTwice,
                "the booking system has a second booking with this reference; cancel that one there",
            ),
            (Some(RecoveryObstacle::Vanished), _) => Cause::new(
                CauseCode::WaitingBookingVanished,
                "the booking waited for approval, and the search no longer shows it; staff may have \
                 moved or deleted it",
            ),
            (Some(RecoveryObstacle::OtherValues), _) => Cause::new(
                CauseCode::ApprovedOtherwise,
                "the booking was approved with other times or another quantity than were asked for",
            ),
            (Some(RecoveryObstacle::NotWithdrawn), _) => Cause::new(
                CauseCode::NotWithdrawn,
                "the booking waits for approval, and its cancellation does not get through; the \
                 service keeps trying",
            ),
            (None, _) if marks.awaits_approval => Cause::new(
                CauseCode::WaitsForApproval,
                "the booking waits for approval, and its start is near or it has waited for a day",
            ),
            (None, State::OutcomeUnknown { next_check_at_ms: None }) => {
                cannot_find_out(&key, marks)
            }
            (None, _) if key.operation == Operation::Change => {
                unknown_for_long().blocked_by_change(&key.reference)
            }
            (None, _) if is_reported_created(&key, marks) => reported_created(),
            (None, _) => unknown_for_long(),
        };
        let awaits_approval = cause.code == CauseCode::WaitsForApproval;
        Self {
            kind: if awaits_approval { "waiting" } else { "outcome_unknown" }.into(),
            since: Timestamp::from_millis(key.created_at_ms).into(),
            account: key.account,
            reservation_id: key.reservation_id,
            webhook: None,
            count: None,
            client_reference: field("client_reference"),
            item_code: field("item_code"),
            key: Some(key.reference),
            cause: (&cause).into(),
            text: cause.text,
        }
    }
}

/// A reported booking is only a subcode here, because scripts compare the released code.
fn cannot_find_out(key: &Record, marks: &KeyMarks) -> Cause {
    let cause = Cause::new(CauseCode::CannotFindOut, "the service cannot find out what happened");
    if !is_reported_created(key, marks) {
        return cause;
    }
    let text = format!("{cause}; {}", reported_created());
    Cause { text, ..cause }.with_subcode(CauseCode::ReportedCreated)
}

fn unknown_for_long() -> Cause {
    Cause::new(
        CauseCode::UnknownForLong,
        "the outcome has been unknown for more than ten minutes; the service keeps asking",
    )
}

impl Operator {
    pub async fn attention_list(&self) -> Result<AttentionList, StoreError> {
        let db = self.keys.db();
        let shown = MAX_ENTRIES as usize;
        let bookings = standing_booking::list(db, (MAX_ENTRIES + 1).into()).await?;
        let accepted_requests = broken_promise::list(db, (MAX_ENTRIES + 1).into()).await?;
        let window_ms = self.settings.timing.in_flight_window_ms();
        let keys =
            self.keys.list_needing_operator(ESCALATE_AFTER_MS, window_ms, MAX_ENTRIES + 1).await?;
        let findings = refresh_finding::list(db, MAX_ENTRIES + 1).await?;
        let lengths = [bookings.len(), accepted_requests.len(), keys.len(), findings.len()];
        let more = lengths.iter().any(|length| *length > shown);
        let all_accepted_requests =
            if accepted_requests.len() > shown { broken_promise::count(db).await? } else { 0 };
        let more_given_up_requests =
            Some(all_accepted_requests - i64::from(MAX_ENTRIES)).filter(|more| *more > 0);
        let webhooks = webhook::disabled_for_move(db).await?;
        let waiting = Some(self.keys.queued_requests(window_ms).await?)
            .filter(|waiting| waiting.failing_for_ms() >= Some(LIST_WAITING_AFTER_MS));
        let mut items = Vec::from_iter(waiting.map(AttentionEntry::of_queued_requests));
        items.extend(webhooks.into_iter().map(AttentionEntry::of_webhook));
        for listed in bookings.into_iter().take(shown) {
            let cause = self.why_not_cancelled(&listed).await?;
            items.push(AttentionEntry::of_booking(listed, cause));
        }
        for broken in accepted_requests.into_iter().take(shown) {
            let operation = broken.operation;
            let cause = self.advice_for(&broken).await?;
            items.push(
                self.with_reservation_details(
                    operation,
                    AttentionEntry::of_given_up_request(broken, cause),
                )
                .await?,
            );
        }
        for (key, marks) in keys.into_iter().take(shown) {
            items.push(
                self.with_reservation_details(key.operation, AttentionEntry::of_key(key, &marks))
                    .await?,
            );
        }
        items.extend(findings.into_iter().take(shown).map(AttentionEntry::of_finding));
        Ok(AttentionList { items, more, more_broken_promises: more_given_up_requests })
    }

    async fn why_not_cancelled(&self, listed: &UncancelledBooking) -> Result<Cause, StoreError> {
        let cause = match &listed.last_failure {
            Some(failure) => cancellation_failure_cause(failure),
            None if listed.is_refused => Cause::new(
                CauseCode::ReasonNotStored,
                "no reason is stored: the cancellation was refused, or the booking came later",
            ),
            None => Cause::new(CauseCode::NoResultYet, "the cancellation has no result yet"),
        };
        match cause.code {
            CauseCode::ReservationBusy | CauseCode::NoResultYet => {
                self.name_blocking_change(cause, &listed.reservation_id).await
            }
            _ => Ok(cause),
        }
    }

    /// The request of a change or a cancellation names neither its order nor its item.
    async fn with_reservation_details(
        &self,
        operation: Operation,
        mut entry: AttentionEntry,
    ) -> Result<AttentionEntry, StoreError> {
        let what = match operation {
            Operation::Create => return Ok(entry),
            Operation::Change => "change",
            Operation::Cancel => "cancellation",
        };
        if let Some(found) = reservation::find_any(self.keys.db(), &entry.reservation_id).await? {
            entry.client_reference = found.details.client_reference;
            entry.item_code = Some(found.details.item_code);
        }
        entry.text = format!("{what} of {}: {}", entry.reservation_id, entry.text);
        Ok(entry)
    }

    /// Takes the entries of this `kind` off the list. Without a kind, it takes the cancellation of
    /// the reservation, or else its given-up requests, or else its finding. Returns what stays as it is. A cancellation
    /// that has not been refused is still tried.
    pub async fn dismiss_entries(
        &self,
        id: &str,
        kind: Option<DismissibleKind>,
        reason: String,
        operator: String,
        dry_run: bool,
    ) -> Result<&'static str, CancelError> {
        let db = self.keys.db();
        let booked = match self.find_booked_reservation(id).await {
            Err(CancelError::Store(error)) => return Err(error.into()),
            booked => booked,
        };
        let action = (!dry_run).then(|| OperatorAction {
            said: AuditWord::Dismissed.into(),
            reason,
            operator,
        });
        let is_refused = kind.map(|kind| kind == DismissibleKind::NotCancelled);
        if matches!(
            kind,
            None | Some(DismissibleKind::NotCancelled | DismissibleKind::CancellationFailing)
        ) && let Ok(seen) = &booked
            && standing_booking::dismiss(db, seen, is_refused, action.as_ref()).await?
        {
            return Ok("the booking may still be active");
        }
        if matches!(kind, None | Some(DismissibleKind::BrokenPromise))
            && let Some(id) = operator_id(id)
            && broken_promise::dismiss(db, &id, action.as_ref()).await?
        {
            return Ok("the request was not carried out");
        }
        let finding = kind.and_then(DismissibleKind::finding);
        if (kind.is_none() || finding.is_some())
            && let Ok(seen) = &booked
            && refresh_finding::dismiss(db, seen, finding, action.as_ref()).await?
        {
            return Ok("the reservation and its booking stay as they are");
        }
        if kind.is_some() {
            let text = "the list has no entry of this kind for this reservation; read it again";
            return Err(Cause::new(CauseCode::NoEntryOfKind, text).into());
        }
        booked?;
        let text =
            "the list has no cancellation, no broken promise and no finding of this reservation";
        Err(Cause::new(CauseCode::NotDismissible, text).into())
    }
}

/// The `kind` of an entry that can be dismissed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, poem_openapi::Enum, clap::ValueEnum)]
#[oai(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub enum DismissibleKind {
    NotCancelled,
    CancellationFailing,
    BrokenPromise,
    BookingDiffers,
    BookingNotFound,
    CancelledButActive,
}

impl DismissibleKind {
    const fn finding(self) -> Option<FindingKind> {
        match self {
            Self::NotCancelled | Self::CancellationFailing | Self::BrokenPromise => None,
            Self::BookingDiffers => Some(FindingKind::BookingDiffers),
            Self::BookingNotFound => Some(FindingKind::BookingNotFound),
            Self::CancelledButActive => Some(FindingKind::CancelledButActive),
        }
    }
}
