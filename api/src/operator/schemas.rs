//! The JSON of the operator API.

use entity::key::{KeyMarks, KeyState, Record, State};
use entity::lifecycle::Backlog;
use entity::tables::job_run::LastSuccess;
use entity::tables::reservation::{Reservation, Status};
use entity::timestamp::Timestamp;
use jobs::booking::Unknown;
use jobs::engine::accepted_request::AcceptedRequest;
use jobs::operator::booking_list::{Export, RowPosition};
use jobs::operator::question::{ChangedField, changed_fields};
use jobs::operator::refusal::StoredRefusal;
use jobs::operator::{Cause, CauseCode, Finding, History, KeyTrace, OperatorError};
use poem_openapi::Object;
use poem_openapi::types::Any;
use serde_json::Value;

/// What the sentence beside it says, for programs.
#[derive(Debug, Object)]
#[oai(rename = "Cause")]
pub(crate) struct CauseBody {
    /// Such as `key_changed`. Show the sentence for a code that you do not know.
    code: String,
    /// A special case of the `code` that needs other advice, such as `repeated_stop_job`.
    #[oai(skip_serializing_if_is_none)]
    subcode: Option<String>,
    /// The part of the sentence that varies, such as a booking id or a time.
    value: Option<String>,
}

impl From<&Cause> for CauseBody {
    fn from(cause: &Cause) -> Self {
        let subcode = cause.subcode.map(|code| code.as_str().into());
        Self { code: cause.code.as_str().into(), subcode, value: cause.value.clone() }
    }
}

/// Why "not booked" may be wrong for this key, although the booking system shows no booking, or what to mind after "booked".
#[derive(Debug, Object)]
#[oai(rename = "ReleaseWarning")]
pub(crate) struct WarningBody {
    /// `parked_before_move`, or `parked` if no move is recorded. `reported_created` if a successful response may have reported a booking. Show `text` for any other code.
    code: String,
    text: String,
}

impl From<Cause> for WarningBody {
    fn from(cause: Cause) -> Self {
        Self { code: cause.code.as_str().into(), text: cause.text }
    }
}

/// Keys of all accounts that are not settled.
#[derive(Debug, Object)]
#[oai(rename = "Summary")]
pub(crate) struct SummaryBody {
    /// A worker is at work, or the request waits for the booking system.
    in_progress: i64,
    /// The accepted requests among them that wait for the booking system.
    waiting: i64,
    /// The worker is gone; the release job takes over.
    lapsed: i64,
    outcome_unknown: i64,
    /// Released, and waiting for the final check.
    released: i64,
    /// In seconds.
    oldest_lapsed_s: Option<i64>,
    /// In seconds.
    oldest_unknown_s: Option<i64>,
    /// In seconds since it expired.
    oldest_expired_s: Option<i64>,
    jobs: Vec<JobBody>,
    /// Events for webhooks that are older than a minute and not delivered; at most 1,000 are counted.
    late_events: usize,
    /// Present if the booking system has no lookups, so a released key gets no final check.
    #[oai(skip_serializing_if_is_none)]
    without_lookups: Option<bool>,
}

/// The last success of a scheduled job, in any process.
#[derive(Debug, Object)]
#[oai(rename = "Job")]
pub(crate) struct JobBody {
    job: String,
    last_success_s: i64,
}

impl SummaryBody {
    pub(super) fn new(
        backlog: &Backlog,
        waiting: i64,
        runs: Vec<LastSuccess>,
        has_lookups: bool,
        late_events: usize,
    ) -> Self {
        let seconds = |ms: Option<i64>| ms.map(|ms| ms / 1000);
        Self {
            in_progress: backlog.in_progress - backlog.lapsed,
            waiting,
            lapsed: backlog.lapsed,
            outcome_unknown: backlog.outcome_unknown,
            released: backlog.released,
            oldest_lapsed_s: seconds(backlog.oldest_lapsed_ms),
            oldest_unknown_s: seconds(backlog.oldest_unknown_ms),
            oldest_expired_s: seconds(backlog.oldest_expired_ms),
            jobs: runs
                .into_iter()
                .map(|run| JobBody { job: run.job, last_success_s: run.age_ms / 1000 })
                .collect(),
            late_events,
            without_lookups: (!has_lookups).then_some(true),
        }
    }
}

#[derive(Debug, Object)]
#[oai(rename = "Key")]
pub(crate) struct KeyBody {
    reference: String,
    reservation_id: String,
    account: String,
    operation: String,
    /// The requested item; absent for a cancellation, and once the stored request was erased.
    item_code: Option<String>,
    state: String,
    /// Send it with a change: the key must still be in this attempt.
    attempt: i64,
    created_at: String,
    /// When the release job takes the key next; absent if it does not.
    next_at: Option<String>,
    /// Until this time, a call with an unknown outcome may still take effect in the booking system.
    /// Absent without such a call, while a worker has the key, and once the key is completed.
    wait_ends_at: Option<String>,
    /// The HTTP status of the stored response, if the key is completed.
    #[oai(skip_serializing_if_is_none)]
    response_status: Option<i64>,
    #[oai(skip_serializing_if_is_none)]
    completed_at: Option<String>,
    /// When the key expires; absent until it is settled.
    #[oai(skip_serializing_if_is_none)]
    expires_at: Option<String>,
    /// The caller's own reference in the request. An ordinary key can have one too.
    #[oai(skip_serializing_if_is_none)]
    client_reference: Option<String>,
    /// Whether this is the key of an order, which `ensureReservation` has made.
    #[oai(skip_serializing_if_is_none)]
    is_order: Option<bool>,
    /// Whether the key only waits for approval in the booking system.
    #[oai(skip_serializing_if_is_none)]
    waits_for_approval: Option<bool>,
    /// Present if the caller got a 202, until the key has a stored response.
    #[oai(skip_serializing_if_is_none)]
    accepted: Option<AcceptedRequest>,
    /// Whether the lease has ended by the database's clock; absent unless the key is in progress.
    /// False for an accepted request that waits after a failure, because it needs no worker.
    #[oai(skip_serializing_if_is_none)]
    stale_lease: Option<bool>,
    /// Present if the stored response is a refusal, and was not erased.
    #[oai(skip_serializing_if_is_none)]
    refusal: Option<StoredRefusal>,
    /// The database's clock when the key was read. Compare the other times with it.
    #[oai(skip_serializing_if_is_none)]
    read_at: Option<String>,
}

impl KeyBody {
    pub(super) fn new(
        key: &Record,
        marks: &KeyMarks,
        accepted: Option<AcceptedRequest>,
        wait_ends_at_ms: Option<i64>,
    ) -> Self {
        // These two agree with the summary, which counts a key that needs a person as unknown.
        let only_needs_approval =
            marks.awaits_approval && !marks.is_parked && marks.obstacle.is_none();
        let waits_after_failure = marks.is_unsent && marks.first_failure_ms_ago.is_some();
        let next_at = match &key.state {
            State::InProgress { lease_until_ms, .. } => Some(*lease_until_ms),
            State::Released { next_check_at_ms, .. }
            | State::OutcomeUnknown { next_check_at_ms } => *next_check_at_ms,
            State::Completed { .. } => None,
        };
        let (response_status, completed_at, expires_at) = match &key.state {
            State::Completed { response, completed_at_ms, expires_at_ms } => {
                (Some(response.status.into()), Some(*completed_at_ms), Some(*expires_at_ms))
            }
            State::Released { expires_at_ms, .. } => (None, None, *expires_at_ms),
            State::InProgress { .. } | State::OutcomeUnknown { .. } => (None, None, None),
        };
        let request = requested_values(key).unwrap_or_default();
        let requested = |name: &str| request[name].as_str().map(str::to_owned);
        Self {
            response_status,
            completed_at: completed_at.map(format_time),
            expires_at: expires_at.map(format_time),
            reference: key.reference.clone(),
            reservation_id: key.reservation_id.clone(),
            account: key.account.clone(),
            operation: key.operation.as_str().into(),
            item_code: requested("item_code"),
            client_reference: requested("client_reference"),
            is_order: Some(key.digest.order(&key.account, &key.request).is_some()),
            waits_for_approval: Some(only_needs_approval),
            accepted,
            stale_lease: key.lease_left_ms().map(|left| left == 0 && !waits_after_failure),
            refusal: StoredRefusal::of(key),
            read_at: Some(format_time(key.now_ms)),
            state: key.key_state().to_string(),
            attempt: key.attempt,
            created_at: format_time(key.created_at_ms),
            next_at: next_at.map(format_time),
            wait_ends_at: wait_ends_at_ms.map(format_time),
        }
    }
}

#[derive(Debug, Object)]
#[oai(rename = "KeyDetail")]
pub(crate) struct KeyDetailBody {
    reference: String,
    /// Absent if the key has expired.
    key: Option<KeyBody>,
    /// Present if the booking system has shown the request as pending, and has not decided yet.
    #[oai(skip_serializing_if_is_none)]
    waits_for_approval: Option<bool>,
    /// Says that the last request had no effect, and why. Its key is deleted, so a retry may have booked since, under another reference.
    nothing_done: Option<String>,
    #[oai(skip_serializing_if_is_none)]
    nothing_done_cause: Option<CauseBody>,
    /// `confirmed` or `cancelled`; absent if there is no reservation.
    reservation_status: Option<String>,
    booking_id: Option<String>,
    /// The requested values; absent for a cancellation, and once the stored request was erased.
    request: Option<Any<Value>>,
    /// Oldest first.
    history: Vec<EventBody>,
    /// Present if the booking system has no lookups, so the service cannot ask it.
    #[oai(skip_serializing_if_is_none)]
    without_lookups: Option<bool>,
    /// For a change with an unknown outcome, the values to compare with the booking system.
    #[oai(skip_serializing_if_is_none)]
    changed_fields: Option<Vec<ChangedFieldBody>>,
}

/// A field that a change would alter.
#[derive(Debug, Object)]
#[oai(rename = "ChangedField")]
pub(crate) struct ChangedFieldBody {
    name: String,
    before: Option<Any<Value>>,
    requested: Option<Any<Value>>,
}

impl From<ChangedField> for ChangedFieldBody {
    fn from(ChangedField { name, before, requested }: ChangedField) -> Self {
        Self { name: name.into(), before: Some(Any(before)), requested: Some(Any(requested)) }
    }
}

/// A call to the booking system, the end of an attempt, or what an operator did.
#[derive(Debug, Object)]
#[oai(rename = "Event")]
pub(crate) struct EventBody {
    at: String,
    attempt: i64,
    /// `book`, `confirm`, `look up`, `change`, `cancel`, `attempt` or `operator`.
    what: String,
    result: String,
    /// The class of `result`, such as `done`, `no_connection` or `unknown`; absent for an operator.
    result_code: Option<String>,
    /// Why the result is `unknown`.
    #[oai(skip_serializing_if_is_none)]
    cause: Option<CauseBody>,
    /// The HTTP status of the booking system.
    status: Option<i64>,
    duration_ms: Option<i64>,
    /// The process, or the operator.
    by: String,
}

impl KeyDetailBody {
    pub(super) fn new(
        found: &KeyTrace,
        key: Option<KeyBody>,
        reservation: Option<Reservation>,
        history: History,
        awaits_approval: bool,
        has_lookups: bool,
    ) -> Self {
        let nothing_done =
            history.why_nothing_was_done().filter(|_| matches!(found, KeyTrace::Journal(_)));
        let calls = history.journal.into_iter().map(|entry| {
            let status = entry.status;
            let duration_ms = History::duration_ms(&entry);
            let (class, why) = entry.result.split_once(": ").unwrap_or((&entry.result, ""));
            let event = EventBody {
                result_code: Some(class.replace(' ', "_")),
                cause: parse_unknown_cause(why),
                at: format_time(entry.at_ms),
                attempt: entry.attempt,
                what: entry.what,
                result: entry.result,
                status,
                duration_ms,
                by: entry.worker,
            };
            (entry.at_ms, event)
        });
        let actions = history.actions.into_iter().map(|action| {
            let result = format!("{}: {}", action.said, action.reason);
            let at = format_time(action.at_ms);
            let attempt = action.attempt;
            let what = "operator".into();
            let by = action.operator;
            (
                action.at_ms,
                EventBody {
                    at,
                    attempt,
                    what,
                    result,
                    result_code: None,
                    cause: None,
                    status: None,
                    duration_ms: None,
                    by,
                },
            )
        });
        let mut events: Vec<_> = calls.chain(actions).collect();
        events.sort_by_key(|(at_ms, _)| *at_ms);
        let status = reservation
            .as_ref()
            .map(|r| if r.status == Status::Confirmed { "confirmed" } else { "cancelled" });
        let changed = match (found, &reservation) {
            (KeyTrace::Key(key), Some(reservation)) => changed_fields(key, reservation),
            _ => None,
        };
        Self {
            changed_fields: changed.map(|fields| fields.into_iter().map(Into::into).collect()),
            reference: found.reference().to_owned(),
            without_lookups: (!has_lookups).then_some(true),
            waits_for_approval: awaits_approval.then_some(true),
            nothing_done_cause: nothing_done.as_ref().map(Into::into),
            nothing_done: nothing_done.map(|cause| cause.text),
            key,
            request: if let KeyTrace::Key(key) = found {
                requested_values(key).map(Any)
            } else {
                None
            },
            reservation_status: status.map(Into::into),
            booking_id: reservation.map(|reservation| reservation.booking_id),
            history: events.into_iter().map(|(_, event)| event).collect(),
        }
    }
}

/// The call log stores only the words, which may go on with details.
fn parse_unknown_cause(words: &str) -> Option<CauseBody> {
    let known = [
        (Unknown::TimedOut, CauseCode::TimedOut),
        (Unknown::Disconnected, CauseCode::Disconnected),
        (Unknown::Unreadable, CauseCode::Unreadable),
        (Unknown::Undecided, CauseCode::Undecided),
        (Unknown::NotShown, CauseCode::NotShown),
    ];
    known.into_iter().find_map(|(why, code)| {
        let details = words.strip_prefix(&why.to_string())?.trim_start_matches([':', ' ']);
        let value = (!details.is_empty()).then(|| details.into());
        Some(CauseBody { code: code.as_str().into(), subcode: None, value })
    })
}

#[derive(Debug, Object)]
#[oai(rename = "Booking")]
pub(crate) struct BookingBody {
    /// `booked`, `held`, `not_booked`, `rejected` or `unknown`.
    pub result: String,
    pub booking_id: Option<String>,
    /// Whether this shows that the request of the key was carried out. For a cancellation, a booking that is found says no. Absent if it does not tell.
    pub carried_out: Option<bool>,
    #[oai(skip_serializing_if_is_none)]
    pub warning: Option<WarningBody>,
}

/// A change by an operator.
#[derive(Debug, Object)]
#[oai(rename = "Action", deny_unknown_fields)]
pub(crate) struct ActionBody {
    /// For the audit.
    pub reason: String,
    /// The attempt of the key as you saw it.
    pub attempt: i64,
    /// Only say what would happen.
    #[oai(default)]
    pub dry_run: bool,
}

/// Say either `booking_id` or `not_booked`.
#[derive(Debug, Object)]
#[oai(rename = "Resolution", deny_unknown_fields)]
pub(crate) struct ResolveBody {
    /// The request took effect: the booking with this id was made, changed or cancelled, as the key's `operation` says.
    pub booking_id: Option<String>,
    /// The request had no effect: nothing was booked, or the booking is unchanged or still active.
    #[oai(default)]
    pub not_booked: bool,
    /// Even if the booking system says otherwise, or a request may still reach it. If that request takes effect, a retry makes a second booking.
    #[oai(default)]
    pub force: bool,
    /// For the audit.
    pub reason: String,
    /// The attempt of the key as you saw it.
    pub attempt: i64,
    /// Only say what would happen.
    #[oai(default)]
    pub dry_run: bool,
}

#[derive(Debug, Object)]
#[oai(rename = "Done")]
pub(crate) struct DoneBody {
    /// State of the key after the change.
    pub state: String,
    /// False after a dry run.
    pub done: bool,
    #[oai(skip_serializing_if_is_none)]
    pub warning: Option<WarningBody>,
}

/// An operator's decision for a key. Say `booking_id`, `not_booked` or `look_again`.
#[derive(Debug, Object)]
#[oai(rename = "Decision", deny_unknown_fields)]
pub(crate) struct DecisionBody {
    pub reference: String,
    /// The attempt of the key as you saw it.
    pub attempt: i64,
    /// It was booked, under this id; a change or cancellation was carried out.
    pub booking_id: Option<String>,
    /// It was not booked; a change or cancellation was not carried out.
    #[oai(default)]
    pub not_booked: bool,
    /// Let the release job look the key up again now.
    #[oai(default)]
    pub look_again: bool,
}

/// Decisions for at most 500 keys.
#[derive(Debug, Object)]
#[oai(rename = "Settlement", deny_unknown_fields)]
pub(crate) struct SettleBody {
    pub keys: Vec<DecisionBody>,
    /// For the audit.
    pub reason: String,
    /// Only say what would happen.
    #[oai(default)]
    pub dry_run: bool,
}

/// The result for one of the keys.
#[derive(Debug, Object)]
#[oai(rename = "Settled")]
pub(crate) struct SettledBody {
    reference: String,
    /// State of the key after the change; absent if it was left as it is.
    state: Option<String>,
    /// Why it was left as it is.
    left: Option<String>,
    #[oai(skip_serializing_if_is_none)]
    cause: Option<CauseBody>,
    #[oai(skip_serializing_if_is_none)]
    warning: Option<WarningBody>,
}

impl SettledBody {
    /// A key that was left as it is gets no warning.
    pub(super) fn with_warning(self, warning: Option<Cause>) -> Self {
        Self { warning: warning.filter(|_| self.state.is_some()).map(Into::into), ..self }
    }

    pub(super) fn new(reference: String, done: Result<KeyState, OperatorError>) -> Self {
        match done.map_err(|error| error.cause()) {
            Ok(state) => Self {
                reference,
                state: Some(state.to_string()),
                left: None,
                cause: None,
                warning: None,
            },
            Err(cause) => Self {
                reference,
                state: None,
                cause: Some((&cause).into()),
                left: Some(cause.text),
                warning: None,
            },
        }
    }
}

/// The evidence of a list for a key. Without `booking_id` and `not_booked`, the list does not tell.
#[derive(Debug, Object)]
#[oai(rename = "Proposal")]
pub(crate) struct ProposalBody {
    key: KeyBody,
    booking_id: Option<String>,
    not_booked: bool,
    /// Why the list does not tell.
    unclear: Option<String>,
    #[oai(skip_serializing_if_is_none)]
    cause: Option<CauseBody>,
    #[oai(skip_serializing_if_is_none)]
    warning: Option<WarningBody>,
}

impl ProposalBody {
    pub(super) fn new(
        key: KeyBody,
        finding: Result<Finding, Cause>,
        warning: Option<Cause>,
    ) -> Self {
        let (booking_id, not_booked, unclear) = match finding {
            Ok(Finding::Booked(id)) => (Some(id), false, None),
            Ok(Finding::NotBooked) => (None, true, None),
            Err(why) => (None, false, Some(why)),
        };
        Self {
            key,
            warning: warning.map(Into::into),
            booking_id,
            not_booked,
            cause: unclear.as_ref().map(Into::into),
            unclear: unclear.map(|cause| cause.text),
        }
    }
}

/// How a list of bookings is read. A list without a header has numbers as the names of its columns.
#[derive(Debug, Object)]
#[oai(rename = "ListReading")]
pub(crate) struct ListReadingBody {
    reference_column: String,
    booking_id_column: String,
    /// The columns that say, or may say, whether a booking stands.
    status_columns: Vec<String>,
    /// Number of rows with a reference of this service.
    ours: usize,
    /// Number of rows of other sales channels.
    others: usize,
    /// When the oldest of our references was made.
    oldest_at: Option<String>,
    newest_at: Option<String>,
    /// Number of rows that cannot be read. A list with such a row is not complete.
    skipped: usize,
    /// The first 100 of them.
    skipped_rows: Vec<SkippedRowBody>,
}

#[derive(Debug, Object)]
#[oai(rename = "SkippedRow")]
pub(crate) struct SkippedRowBody {
    /// Its line in a table, from 1.
    line: Option<u64>,
    /// Its place among the bookings of a JSON list, from 1.
    object: Option<u64>,
    why: String,
    cause: CauseBody,
}

impl From<Export> for ListReadingBody {
    fn from(export: Export) -> Self {
        let (oldest_at, newest_at) = export
            .period()
            .map(|(oldest, newest)| (oldest.to_string(), newest.to_string()))
            .unzip();
        let rows = export.skipped.iter().take(100).map(|(place, flaw)| {
            let (line, object) = match *place {
                RowPosition::Line(number) => (Some(number), None),
                RowPosition::Object(number) => (None, Some(number)),
            };
            SkippedRowBody {
                line,
                object,
                why: flaw.to_string(),
                cause: (&Cause::from(flaw)).into(),
            }
        });
        Self {
            skipped_rows: rows.collect(),
            skipped: export.skipped.len(),
            ours: export.list.ours.len(),
            others: export.list.others.len(),
            reference_column: export.reference_column,
            booking_id_column: export.booking_id_column,
            status_columns: export.status_columns,
            oldest_at,
            newest_at,
        }
    }
}

fn requested_values(key: &Record) -> Option<Value> {
    serde_json::from_slice(key.change_to.as_ref().unwrap_or(&key.request))
        .ok()
        .filter(Value::is_object)
}

fn format_time(ms: i64) -> String {
    Timestamp::from_millis(ms).to_string()
}
