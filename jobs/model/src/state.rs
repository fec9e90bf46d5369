//! The state of the model.
//!
//! All times are relative to now and stop counting where no rule can tell the difference. So the
//! number of states is finite.

use entity::key::KeyState;

use crate::closing::OrderState;
use crate::deadline::Deadline;
use crate::settings::{FaultBudget, MAX_RECHECK_COUNT};

/// Index of a reference in [`State::references`].
pub type ReferenceIndex = u8;

/// A stored final response. Its bytes follow from these two fields, so the model needs no more.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct FinalResponse {
    pub reference: ReferenceIndex,
    /// True for 201, false for the booking system's final refusal.
    pub booked: bool,
}

/// The row of the key, with the columns that the SQL statements compare.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Key {
    pub state: KeyState,
    pub reference: ReferenceIndex,
    /// `lease_until_ms`, as the ticks that are left. The lease has expired at 0; below that, this
    /// counts the ticks since.
    pub lease: Option<i8>,
    /// Whether `lease_ended_at_ms` is set.
    pub ended_by_worker: bool,
    /// The age of `maybe_sent_until_ms`.
    pub maybe_sent: Option<i8>,
    /// At most [`MAX_RECHECK_COUNT`].
    pub recheck_count: u8,
    /// Ticks until the next recheck or final check, which is due at 0.
    pub next_check: Option<i16>,
    /// `expires_at_ms`, as the ticks that are left. The model deletes an expired key immediately,
    /// because the service treats it like no key.
    pub expires: Option<i8>,
    pub response: Option<FinalResponse>,
    /// The key is in progress, and `unsent_attempt` is its attempt.
    pub is_marked: bool,
    pub deadline: Deadline,
    /// The mark `Doubt::ReportedCreated`.
    pub has_report: bool,
}

/// What happened under one reference.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default)]
pub struct Reference {
    /// Number of bookings in the booking system.
    pub bookings: u8,
    /// Whether a confirmed reservation is stored.
    pub confirmed: bool,
    /// Whether it was cancelled with its order.
    pub cancelled: bool,
    /// Ticks since the claim created it. Stays 0 if the booking system never forgets a key.
    pub age: i8,
}

/// A call that takes effect although no worker waits for it any more. Sends that never take effect
/// are not kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct InFlightCall {
    pub reference: ReferenceIndex,
    /// The call takes effect before this many ticks have passed.
    pub left: i8,
}

/// Why a worker works on the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum WorkerKind {
    /// A caller sent a request.
    Request,
    /// The release job took the key over or rechecks it.
    Job,
    /// The release job makes the final check of a released key. This needs no lease.
    FinalCheck,
}

/// The last call that may have had an effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MaybeSent {
    /// Ticks since the latest moment at which it could have begun.
    pub age: i8,
    /// This attempt made the call, and stores its time when it ends.
    pub own: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Worker {
    pub kind: WorkerKind,
    /// Whether the key still has this worker's lease token. A final check has no token and compares
    /// the attempt number instead. Both change with every claim and takeover, and never return to
    /// an old value.
    pub has_token: bool,
    /// Ticks left of the lease, by the worker's own clock.
    pub lease_left: i8,
    pub reference: ReferenceIndex,
    pub recheck_count: u8,
    pub maybe_sent: Option<MaybeSent>,
    /// `CreationWorker::absent`: a lookup found no booking, and that result is certain.
    pub absent: bool,
    /// The worker may mark the key as not sent: it claimed a key that was never sent or took over
    /// one with that mark, and none of its calls can have had an effect. Only runs with 202s note this.
    pub is_untouched: bool,
    /// The worker has written the mark *not sent* or taken it over, and has not committed "sending"
    /// since.
    pub may_be_marked: bool,
    /// The worker claimed a new key, and none of its calls can have had an effect.
    pub is_first: bool,
    pub deadline: Deadline,
    /// The worker has got a report, or has found one on the key.
    pub has_report: bool,
    pub stage: WorkerStage,
}

impl Worker {
    /// Resets what the statement that ends an attempt does not read.
    fn forget_if_ending(&mut self) {
        if matches!(self.stage, WorkerStage::Ending(_)) {
            *self = Self {
                lease_left: 0,
                maybe_sent: self.maybe_sent.filter(|call| call.own),
                absent: false,
                is_untouched: false,
                may_be_marked: false,
                is_first: false,
                deadline: Deadline::None,
                has_report: false,
                ..*self
            };
        }
    }
}

/// How far a worker has come. It may pause or vanish at every stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum WorkerStage {
    /// The worker has started a lookup. The meaning of "not found" is already fixed.
    LookingUp { if_not_found: IfNotFound },
    /// The booking system has read the booking, and its response is on the way back.
    LookupRead { found: bool, if_not_found: IfNotFound },
    /// The next step is the check of the lease.
    ReadyToSend,
    /// The lease was good, but nothing is sent yet. The state of knowledge at the check decides
    /// what the response will prove. The call begins here, and `is_late` if the deadline forbids it.
    LeaseChecked { age: i8, is_late: bool, believes_refusal: bool, no_call_in_doubt: bool },
    /// The worker has sent the booking and waits for the response. `left` is as in
    /// [`InFlightCall`].
    Sent { left: i8, believes_refusal: bool, no_call_in_doubt: bool },
    /// The response has reported a booking, and the next step commits that report.
    StoringReport,
    /// The next step stores the outcome.
    Ending(Outcome),
}

/// What the worker makes of "no such booking".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct IfNotFound {
    /// The result holds forever, because no earlier call can take effect any more.
    pub certain: bool,
    pub then: StepAfterNotFound,
}

/// The step after a lookup that finds nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum StepAfterNotFound {
    Send,
    Release,
    Stop,
    /// The lookup followed a refusal, which is now final.
    Reject,
    /// This is the last lookup of a request that was not sent by its deadline.
    GiveUp,
}

/// The transition that ends an attempt or a final check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Outcome {
    Booked,
    Rejected,
    Unclaim,
    Release,
    /// A release that needs no final check.
    FinalRelease,
    MarkUnknown {
        next_check: Option<i16>,
    },
    EndLease,
    /// The worker marks the key as not sent, and ends its lease.
    PutBack,
    /// The final check found a booking.
    FindLate,
    /// The final check found nothing.
    ConfirmAbsence,
    /// The final check was inconclusive.
    Postpone,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct State {
    pub key: Option<Key>,
    pub references: Vec<Reference>,
    /// Index of the first reference in this life of the key. The retention of all earlier lives is
    /// over.
    pub life: u8,
    pub workers: Vec<Worker>,
    pub in_flight: Vec<InFlightCall>,
    /// The latest final response that was stored in this life of the key.
    pub final_response: Option<FinalResponse>,
    /// Two different final responses were stored in one life of the key.
    pub contradicted: bool,
    /// A request with another body has read a key of the order that is replaceable. True while the
    /// key still has that reference and attempt.
    pub other_body: Option<bool>,
    /// Only with a mutation: a request has found no reservation for the order, and has not claimed
    /// its key yet.
    pub found_no_reservation: bool,
    /// The same for a request that has found its order open.
    pub found_open: bool,
    pub order: OrderState,
    /// A statement that writes the mark *not sent* is on its way, and would still change the key.
    pub late_mark: bool,
    /// What may still go wrong.
    pub budget: FaultBudget,
}

impl State {
    /// The state before the first request.
    pub fn new(budget: FaultBudget) -> Self {
        Self {
            key: None,
            references: Vec::new(),
            life: 0,
            workers: Vec::new(),
            in_flight: Vec::new(),
            final_response: None,
            contradicted: false,
            other_body: None,
            found_no_reservation: false,
            found_open: false,
            order: OrderState::Open,
            late_mark: false,
            budget,
        }
    }

    pub fn has_reservation(&self) -> bool {
        self.references.iter().any(|reference| reference.confirmed)
    }

    /// Makes states equal that differ only in the order of their lists, or in what no step reads.
    pub fn normalize(&mut self) {
        self.workers.iter_mut().for_each(Worker::forget_if_ending);
        self.workers.sort_unstable();
        self.in_flight.sort_unstable();
    }
}

/// The recheck count after one more inconclusive check.
pub fn next_recheck_count(recheck_count: u8) -> u8 {
    (recheck_count + 1).min(MAX_RECHECK_COUNT)
}
