//! Items that only programs written against earlier releases need. Their old paths re-export them.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use entity::database::{Database, StoreError};
use entity::key::{KeyState, Record};
use entity::lifecycle::{Keys, LeasedKey};
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Details, Reservation};
use entity::timestamp::Timestamp;
use reqwest::Url;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::booking::adapter::{self, Fault, Lookup, WriteReply};
use crate::booking::identity::{IdentityCheck, Occasion};
use crate::booking::rest::Mapping;
use crate::booking::{BookingSystem, LookupResult, SendResult, Standing, ThirdPartyAdapter};
use crate::config::{
    BookingArgs, BuiltInAdapter, RETRY_ACCEPTED_FOR, built_in_adapter, check_adapter,
};
use crate::engine::representation::{Representation, ReservationListBody};
use crate::engine::settle::journal::CallLog;
use crate::engine::settle::policy::{KeySituation, Timing, Trigger};
use crate::engine::settle::{AttemptSetup, Outcome, SettleSettings, Settler};
use crate::gate::{
    CallKind, CallResult, Concurrency, ConcurrencyLimiter, Lane, LimiterSettings, LoadSignal,
    Priority, QueuePlace, Slot, Ticket,
};
use crate::operator::adoption::{Adopter, Adoption, AdoptionError, Source};
use crate::operator::booking_list::{
    BookingList, Export, ExportError, ExportFormat, ReferenceForms, examine_with,
};
use crate::operator::bookings::{Difference, ListedBooking, ListedStatus};
use crate::operator::cancel::CancelError;
use crate::operator::comparison::StoredBatch;
use crate::operator::many::{Decision, Evidence};
use crate::operator::refresh::{RefreshOptions, RefreshOutcome, Refresher};
use crate::operator::{Cause, Contradiction, Finding, Operator, OperatorError};
use crate::process::boot_clock::BootInstant;
use crate::scheduled::RELEASE_TIME_LIMIT;
use crate::scheduled::delete_expired_keys::DeleteExpiredKeys;
use crate::scheduled::release_stale_leases::ReleaseStaleLeases;
use crate::scheduled::scheduler::ScheduledJob;

/// Prepares the booking system at `url`. `default_items` stand in for `OCTO_ITEMS`.
///
/// # Errors
/// One line for the user.
pub fn booking_system(
    booking: &BookingArgs,
    url: Url,
    default_items: Option<&str>,
) -> Result<Arc<dyn BookingSystem>, Box<dyn Error>> {
    Ok(match built_in_adapter(booking, url, default_items)? {
        BuiltInAdapter::Http(system) => system,
        BuiltInAdapter::Octo(system) => system,
        BuiltInAdapter::Rest(system) => system,
    })
}

/// Checks the settings against the booking system. A system that cannot be asked passes.
///
/// # Errors
/// One line for the user.
pub async fn check_booking_system(booking: &dyn BookingSystem) -> Result<(), String> {
    check_adapter(&ThirdPartyAdapter(booking)).await
}

/// Compares the `mapping` of this process, or its lack of one, with that of the latest server. They
/// may differ if no key is unsettled and `booking` finds the bookings of the database.
///
/// # Errors
/// One line for the user.
pub async fn check_continuity(
    keys: &Keys,
    booking: &dyn BookingSystem,
    mapping: Option<&Mapping>,
) -> Result<(), Box<dyn Error>> {
    let system = ThirdPartyAdapter(booking);
    Ok(IdentityCheck::new(None, mapping).run(Occasion::Start, keys, Some(&system)).await?)
}

impl ConcurrencyLimiter {
    /// Wraps `booking` so that each call first waits for a slot. A call that gets none `within`
    /// that time is not made, and its result is inconclusive.
    #[must_use]
    pub fn before(
        &self,
        booking: Arc<dyn BookingSystem>,
        priority: Priority,
        within: Duration,
    ) -> Arc<dyn BookingSystem> {
        Arc::new(self.limited_adapter(adapter::of(booking), priority, within))
    }
}

impl Refresher {
    /// In a process that also serves callers, `booking` waits at the concurrency limiter with
    /// [`Priority::Background`].
    #[must_use]
    pub fn new(keys: Keys, booking: Arc<dyn BookingSystem>) -> Self {
        Self::with_adapter(keys, adapter::of(booking))
    }

    /// Asks the booking system, and changes nothing.
    ///
    /// # Errors
    /// [`StoreError`]: nothing is known.
    pub async fn compare(&self, reservation: &Reservation) -> Result<RefreshOutcome, StoreError> {
        Ok(self
            .run(reservation, RefreshOptions { follows_changes: false, asked_by: None })
            .await?
            .result)
    }

    /// Like [`Refresher::compare`], and stores a cancellation. The audit log names the one who
    /// `asked`.
    ///
    /// # Errors
    /// [`StoreError`]: the reservation may have been cancelled. Another refresh does no harm.
    pub async fn refresh(
        &self,
        reservation: &Reservation,
        asked: &str,
    ) -> Result<RefreshOutcome, StoreError> {
        let options = RefreshOptions { follows_changes: false, asked_by: Some(asked) };
        Ok(self.run(reservation, options).await?.result)
    }
}

impl<T> CallResult for SendResult<T> {
    const KIND: CallKind = CallKind::Send;

    fn signal(&self, took: Duration) -> LoadSignal {
        let sent = match self {
            Self::Done { status, .. } => WriteReply::Done { status: *status, result: () },
            Self::Refused(refusal) => WriteReply::Refused(refusal.clone()),
            Self::Spent => WriteReply::Spent,
            Self::NoEffect(why) => WriteReply::NoEffect((*why).into()),
            Self::Unknown(why) => WriteReply::Unknown(why.clone().into()),
        };
        sent.signal(took)
    }
}

impl CallResult for LookupResult {
    const KIND: CallKind = CallKind::Lookup;

    fn signal(&self, took: Duration) -> LoadSignal {
        Lookup::from(self.clone()).signal(took)
    }
}

impl CallResult for Standing {
    const KIND: CallKind = CallKind::Lookup;

    fn signal(&self, took: Duration) -> LoadSignal {
        match self {
            Self::Unknown(why) => Err(Fault::from(why.clone())),
            standing => Ok(standing.clone()),
        }
        .signal(took)
    }
}

impl Timing {
    /// The earlier name of [`Self::in_flight_window_ms`].
    #[must_use]
    pub const fn settles_after_ms(&self) -> i64 {
        self.in_flight_window_ms()
    }
}

impl KeySituation {
    /// The earlier name of [`Self::no_call_in_doubt`].
    #[must_use]
    pub const fn may_unclaim(&self) -> bool {
        self.no_call_in_doubt()
    }
}

impl ConcurrencyLimiter {
    /// The earlier name of [`Self::enqueue`].
    #[must_use]
    pub fn line_up(&self, lane: Lane, priority: Priority) -> QueuePlace {
        self.enqueue(lane, priority)
    }

    /// The earlier name of [`Self::slot`].
    pub async fn turn(&self, lane: Lane, priority: Priority, within: Duration) -> Option<Slot> {
        self.slot(lane, priority, within).await
    }
}

impl QueuePlace {
    /// The earlier name of [`Self::has_slot`].
    pub fn has_turn(&mut self) -> bool {
        self.has_slot()
    }

    /// The earlier name of [`Self::slot`].
    pub async fn turn(self) -> Option<Slot> {
        self.slot().await
    }
}

impl Settler {
    /// The earlier name of [`Self::limiter`].
    #[must_use]
    pub fn gate(&self) -> &ConcurrencyLimiter {
        self.limiter()
    }

    /// Like [`Settler::with_gate`], without a limit on calls.
    #[must_use]
    pub fn new(
        keys: Keys,
        booking: Arc<dyn BookingSystem>,
        settings: SettleSettings,
        call_log: CallLog,
        tasks: TaskTracker,
    ) -> Self {
        let timeout = Duration::from_millis(settings.timing.booking_timeout_ms.unsigned_abs());
        let limiter = ConcurrencyLimiter::new(&LimiterSettings {
            concurrency: Concurrency::Off,
            rate: None,
            timeout,
        });
        Self::with_gate(keys, booking, limiter, settings, call_log, tasks)
    }

    /// `tasks` counts the attempts, so that a graceful stop can wait for them.
    #[must_use]
    pub fn with_gate(
        keys: Keys,
        booking: Arc<dyn BookingSystem>,
        limiter: ConcurrencyLimiter,
        settings: SettleSettings,
        call_log: CallLog,
        tasks: TaskTracker,
    ) -> Self {
        let booking = adapter::of(booking);
        Self::from_parts(keys, booking, limiter, settings, RETRY_ACCEPTED_FOR, call_log, tasks)
    }

    /// The booking system for calls without a lease. Each waits for a slot, for at most
    /// `ANSWER_WITHIN`.
    #[must_use]
    pub fn gated_booking(&self, priority: Priority) -> Arc<dyn BookingSystem> {
        Arc::new(self.limited_adapter(priority))
    }

    /// Like [`Settler::run`]. The first call uses the `ticket`, and waits for a slot however long
    /// that takes.
    pub async fn run_with_ticket(
        &self,
        leased: LeasedKey,
        claim_sent_at: BootInstant,
        trigger: Trigger,
        mut ticket: Option<Ticket>,
    ) -> Outcome {
        let accepted_request = AttemptSetup::default();
        // A request that was claimed before it got a slot has a 202.
        let _is_made = ticket.as_mut().is_some_and(|ticket| !ticket.has_slot())
            && accepted_request.acceptance.accept();
        self.run_attempt(leased, claim_sent_at, trigger, ticket, accepted_request).await.outcome
    }
}

#[doc(hidden)]
impl Operator {
    /// Like [`Self::dismiss_entries`] without a kind.
    pub async fn dismiss(
        &self,
        id: &str,
        reason: String,
        operator: String,
        dry_run: bool,
    ) -> Result<&'static str, CancelError> {
        self.dismiss_entries(id, None, reason, operator, dry_run).await
    }
}

impl Operator {
    /// Does what `keys adopt` does, or without an `action` only its checks. `booked_as` is the
    /// reference in the booking system, if that is not the reservation's id.
    ///
    /// # Errors
    /// Nothing was stored, unless the database failed.
    pub async fn adopt(
        &self,
        ListedBooking { reference: id, booking_id }: ListedBooking,
        booked_as: Option<&str>,
        account: String,
        client_reference: Option<String>,
        given: Option<Details>,
        action: Option<&OperatorAction>,
    ) -> Result<Details, OperatorError> {
        let source = Source::Operator { booking_id, booked_as: booked_as.map(str::to_owned) };
        let adoption =
            Adoption { id, order_number: client_reference, values: given.into(), source };
        let adopter = Adopter::prepare(self, &account, &[&adoption]).await?;
        let error = match adopter.adopt(&adoption, action).await {
            Ok(adopted) => return Ok(adopted.reservation.details),
            Err(error) => error,
        };
        let is_stored = reservation::find_any(self.keys.db(), &adoption.id).await?.is_some();
        Err(match error {
            _ if is_stored => OperatorError::Exists,
            AdoptionError::Operator(error) => error,
            AdoptionError::Taken { .. } => OperatorError::Taken,
            AdoptionError::OtherValues(_) => OperatorError::DescribedOtherwise,
            AdoptionError::NoBooking | AdoptionError::NoBookingWithoutEnd => {
                OperatorError::NoSuchBooking("it has none that is confirmed".into())
            }
            AdoptionError::NoAnswer(why) => {
                OperatorError::NoSuchBooking(format!("it gave no clear answer ({why})"))
            }
            error => OperatorError::NoSuchBooking(error.to_string()),
        })
    }

    /// Turns the booking system's list into evidence for settling keys. Pass the time of the export
    /// as `complete_at` only if the list has every booking: a missing booking may then count as not
    /// booked.
    ///
    /// # Errors
    /// [`OperatorError::Incomplete`]: the list lacks a booking that we know, or shows its id as a
    /// spreadsheet alters it.
    pub async fn evidence_of(
        &self,
        export: &Export,
        complete_at: Option<Timestamp>,
    ) -> Result<Evidence, OperatorError> {
        self.evidence_with_cause(export, complete_at).await.map_err(|declined| declined.error)
    }

    /// Like [`Operator::evidence_of`], for a list of which every row could be read.
    ///
    /// # Errors
    /// [`OperatorError::Incomplete`]: the list lacks a booking that we know.
    pub async fn evidence(
        &self,
        list: &BookingList,
        complete_at: Option<Timestamp>,
    ) -> Result<Evidence, OperatorError> {
        self.evidence_of(&Export { list: list.clone(), ..Export::default() }, complete_at).await
    }

    /// Makes the release job look up an `outcome_unknown` key on its next run. Without an `action`
    /// it only checks whether that would work.
    pub async fn look_again(
        &self,
        seen: &Record,
        action: Option<&OperatorAction>,
    ) -> Result<(), OperatorError> {
        self.recheck_soon(seen, action).await.map_err(|why| why.error)
    }

    /// Compares a booking with its reservation.
    pub async fn compare(
        &self,
        listed: ListedBooking,
        standing: ListedStatus<'_>,
    ) -> Result<Option<Difference>, OperatorError> {
        Ok(StoredBatch::read(&self.keys, &[&listed.reference]).await?.compare(&listed, standing))
    }

    /// Returns the quantity of a confirmed reservation, if its booking has another one and no
    /// change is in progress.
    pub async fn other_quantity(
        &self,
        reference: &str,
        listed: i32,
    ) -> Result<Option<i32>, OperatorError> {
        let stored = StoredBatch::read(&self.keys, &[reference]).await?;
        Ok(stored.other_quantity(reference, listed).and_then(|ours| ours.try_into().ok()))
    }

    /// Settles an `outcome_unknown` key by hand, and stores the `action` in the audit log. The key
    /// must still be as it was `seen`. `force`: even if the booking system says otherwise.
    pub async fn resolve(
        &self,
        seen: &Record,
        finding: &Finding,
        action: &OperatorAction,
        force: bool,
    ) -> Result<KeyState, OperatorError> {
        self.settle(seen, finding, Some(action), force).await.map_err(|why| why.error)
    }

    /// Makes the checks of [`Operator::resolve`] and changes nothing.
    pub async fn preview(
        &self,
        seen: &Record,
        finding: &Finding,
        force: bool,
    ) -> Result<KeyState, OperatorError> {
        self.settle(seen, finding, None, force).await.map_err(|why| why.error)
    }

    /// Does what the operator decided for a key. Without a reason and the operator's name it makes
    /// the same checks and changes nothing.
    pub async fn decide(
        &self,
        seen: &Record,
        decision: &Decision,
        by: Option<(&str, &str)>,
    ) -> Result<KeyState, OperatorError> {
        self.apply_decision(seen, decision, by).await.map_err(|why| why.error)
    }

    /// Like [`Operator::decide`], for many keys. The results are in their order.
    pub async fn decide_all(
        &self,
        decisions: Vec<(Record, Decision)>,
        by: Option<(&str, &str)>,
    ) -> Vec<(Record, Result<KeyState, OperatorError>)> {
        let done = self.apply_decisions(decisions, by).await;
        done.into_iter().map(|(key, done)| (key, done.map_err(|why| why.error))).collect()
    }

    /// Like [`Operator::settle_with_causes`], without the codes.
    pub async fn settle_by(
        &self,
        evidence: &Evidence,
        keys: Vec<Record>,
        by: Option<(&str, &str)>,
    ) -> Vec<(Record, Result<Finding, String>)> {
        let done = self.settle_with_causes(evidence, keys, by).await;
        done.into_iter().map(|(key, done)| (key, done.map_err(|cause| cause.text))).collect()
    }
}

/// A program of another author has only the words of a contradiction, so this reads them.
impl From<&OperatorError> for Cause {
    fn from(error: &OperatorError) -> Self {
        let OperatorError::Contradicted(said) = error else { return Self::of(error, None) };
        let read = |Contradiction { code, words }| match words.split_once("{}") {
            Some((before, after)) => {
                Some((code, Some(said.strip_prefix(before)?.strip_suffix(after)?.to_owned())))
            }
            None => (said == words).then_some((code, None)),
        };
        Self::of(error, Contradiction::ALL.into_iter().find_map(read))
    }
}

/// Like [`examine_with`], for a list that has our references as they are.
pub fn examine(bytes: &[u8], format: &ExportFormat, complete: bool) -> Result<Export, ExportError> {
    examine_with(bytes, format, complete, &ReferenceForms::default())
}

impl DeleteExpiredKeys {
    /// Runs the cleanup, and returns the number of deleted keys.
    ///
    /// # Errors
    /// [`StoreError`]: the next run goes on.
    pub async fn run_once(&self, stop: &CancellationToken) -> Result<u64, StoreError> {
        Ok(self.run_with_report(stop).await?.keys)
    }
}

impl ScheduledJob {
    /// Wraps the release job. `worker` names this process in the table `job_run`.
    #[must_use]
    pub fn release(
        job: ReleaseStaleLeases,
        db: Database,
        worker: String,
        stop: CancellationToken,
    ) -> Self {
        Self::release_with_server_settings(job, None, None, db, worker, stop)
    }
}

/// The release job. `calls` is `RECOVERY_CALLS`; `worker` names this process.
#[must_use]
pub fn release_job(
    settler: Settler,
    calls: usize,
    worker: String,
    stop: CancellationToken,
) -> ScheduledJob {
    let db = settler.keys().db().clone();
    ScheduledJob::release(
        ReleaseStaleLeases { settler, calls, time_limit: RELEASE_TIME_LIMIT },
        db,
        worker,
        stop,
    )
}

/// Represents one page of a list of reservations.
#[must_use]
pub fn page(reservations: &[Reservation], next_cursor: Option<&str>) -> Representation {
    Representation::of(&ReservationListBody::new(reservations, next_cursor))
}

impl Mapping {
    /// The text that the table `booking_system` stores of this mapping. It changes with
    /// `[reference]`, and without `[find]` also with `BOOKING_URL`.
    #[must_use]
    pub fn sample_reference(&self) -> String {
        self.record().to_string()
    }
}
