//! The engine: it works on one leased key until the key is settled, or until another worker has to
//! go on.
//!
//! This is the only code path that books. The first attempt, a retry that takes over a lapsed
//! lease, and the release job all use it. Start reading at `Settler::run_claim`; `policy.rs`
//! decides each step.
//!
//! - The work runs in its own task, so a caller that hangs up changes nothing.
//! - No transaction and no pooled connection stays open while the booking system works.
//! - A crash at any point leaves the key `in_progress` under a lease that lapses. The next worker
//!   first asks the booking system what happened.

mod attempt;
mod calls;
mod change;
pub mod counts;
mod create;
mod heartbeat;
pub mod journal;
mod looked_up;
pub mod policy;
mod promise;
#[doc(hidden)]
pub mod promise_policy;
mod slots;
mod store;
mod waiting;
#[doc(hidden)]
pub mod waiting_policy;
mod wanted;

use std::sync::Arc;
use std::time::Duration;

use entity::database::StoreError;
use entity::key::{Operation, Record, StoredResponse};
use entity::lifecycle::{Keys, LeasedKey, Origin};
use entity::tables::booking_reference;
use tokio_util::task::TaskTracker;
use tracing::Instrument as _;
use tracing::field::Empty;

use crate::booking::adapter::{Adapter, Fault};
use crate::booking::{NoEffect, Reason, Refusal};
use crate::engine::cancel::Cancelled;
use crate::engine::representation;
use crate::gate::{Gate, Place, Priority};
use crate::process::boot_clock::BootInstant;
use crate::process::health::Health;
use crate::process::log_limiter::LogLimiter;
use crate::process::metrics::Metrics;
use crate::process::telemetry::{TRACE, link_trace};
use attempt::Attempt;
use counts::Counts;
use heartbeat::LiveLease;
use journal::Journal;
use policy::{Capabilities, Timing, Trigger};

use promise::Promises;

pub(crate) use create::booked;
#[doc(hidden)]
pub use promise::{Acceptance, Promise};
pub(crate) use slots::{SHORT_PAUSE, Slots};

/// What a worker needs from the configuration.
#[derive(Debug, Clone)]
pub struct SettleSettings {
    /// `BOOKING_IDEMPOTENT` and `BOOKING_LOOKUP`.
    pub capabilities: Capabilities,
    pub timing: Timing,
    /// `BOOKING_CONNECT_TIMEOUT`. A worker sends nothing if less of its lease is left.
    pub connect_timeout: Duration,
    /// `LEASE`.
    pub lease: Duration,
    /// `KEY_RETENTION`.
    pub retention: Duration,
    /// `ANSWER_WITHIN`. After this time the worker of a request does not send again.
    pub answer_within: Duration,
    /// `PUBLIC_URL` without its trailing slash. It is part of the stored responses.
    pub public_base: String,
    /// `ON_ABSENT=rebook`.
    pub rebook: bool,
}

/// How an attempt ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// This attempt stored the final response.
    Completed(Arc<StoredResponse>),
    /// The booking system refused a cancellation. That is not stored, so the caller may try again.
    CancellationRefused(Refusal),
    /// The booking system did nothing, and the key is unclaimed.
    Unclaimed(NoEffect),
    /// There is no booking, and the same request may run again.
    Released,
    /// Nobody knows yet. The release job goes on.
    Pending,
    /// Another worker has the key. Its record tells the result.
    LeaseLost,
}

/// An outcome, with the cause that [`Outcome::Unclaimed`] has no room for.
#[doc(hidden)]
#[derive(Debug)]
pub struct Ended {
    pub outcome: Outcome,
    pub unclaimed_for: Option<Fault>,
    /// The outcome is pending only because the booking system still decides.
    pub is_waiting: bool,
}

/// Settles keys. Clones share everything.
#[derive(Debug, Clone)]
pub struct Settler(Arc<Inner>, Arc<SettleSettings>);

#[derive(Debug)]
struct Inner {
    keys: Keys,
    booking: Arc<dyn Adapter>,
    gate: Gate,
    journal: Journal,
    metrics: Metrics,
    health: Health,
    /// For attempts that had no effect.
    unclaimed_logs: LogLimiter,
    tasks: TaskTracker,
    promises: Promises,
}

impl Settler {
    /// `tasks` counts the attempts, so that a graceful stop can wait for them.
    #[doc(hidden)]
    #[must_use]
    pub fn of_parts(
        keys: Keys,
        booking: Arc<dyn Adapter>,
        gate: Gate,
        settings: SettleSettings,
        retry_accepted_for: Duration,
        journal: Journal,
        tasks: TaskTracker,
    ) -> Self {
        let inner = Arc::new(Inner {
            health: Health::new(keys.clone()),
            keys,
            booking,
            journal,
            metrics: Metrics::with_gate(gate.clone()),
            gate,
            unclaimed_logs: LogLimiter::default(),
            tasks,
            promises: Promises::new(retry_accepted_for),
        });
        Self(inner, Arc::new(settings))
    }

    /// Shares everything but the settings.
    pub(crate) fn with_settings(&self, settings: SettleSettings) -> Self {
        Self(Arc::clone(&self.0), Arc::new(settings))
    }

    /// Works on the key and returns how the attempt ended. `claim_sent_at` is taken before the
    /// claim or takeover was sent. So this worker believes that its lease ends a little earlier
    /// than it does, never later.
    ///
    /// Dropping the future would stop the work between two steps, so callers run it in a task of
    /// its own ([`Settler::tasks`]). If the task panics or the process stops, the lease lapses and
    /// another worker takes over.
    pub async fn run(
        &self,
        leased: LeasedKey,
        claim_sent_at: BootInstant,
        trigger: Trigger,
    ) -> Outcome {
        self.run_claim(leased, claim_sent_at, trigger, None, Promise::default()).await.outcome
    }

    /// As [`Settler::run`]. The first call uses the `place`, and waits for its turn however long
    /// that takes: its caller may have got a 202.
    #[doc(hidden)]
    pub async fn run_claim(
        &self,
        leased: LeasedKey,
        claim_sent_at: BootInstant,
        trigger: Trigger,
        place: Option<Place>,
        promise: Promise,
    ) -> Ended {
        let Record { reference, attempt, operation, .. } = &*leased.record;
        let span = tracing::debug_span!(
            target: TRACE,
            "attempt",
            %reference,
            attempt,
            operation = operation.as_str(),
            outcome = Empty
        );
        if leased.origin != Origin::First
            && let Some(first) = &leased.record.trace
        {
            link_trace(&span, first);
        }
        let lease = LiveLease::new(&leased, claim_sent_at, self.1.lease);
        let mut attempt = Attempt::new(self, leased, trigger, &lease, place, promise);
        let work = async {
            tokio::select! {
                biased;
                () = lease.renew_until_lost(&self.0.keys) => Outcome::LeaseLost,
                outcome = attempt.run() => outcome,
            }
        };
        let outcome = work.instrument(span.clone()).await;
        span.record("outcome", outcome.name());
        attempt.end(&outcome);
        let is_waiting = attempt.goes_on_waiting(&outcome);
        let ended = Ended { outcome, unclaimed_for: attempt.unclaimed_for.take(), is_waiting };
        if attempt.record.operation == Operation::Cancel {
            // On the heap, so that the future of a booking does not grow by it.
            Box::pin(self.noted(&attempt.record.reservation_id, Cancelled::of(&ended))).await;
        }
        ended
    }

    /// The process stops in `time_left`. Requests with a 202 are served as long as a call can end
    /// in that time. Then their workers leave them to other processes.
    pub(crate) fn stop_within(&self, time_left: Duration) {
        self.gate().close();
        let call = Duration::from_millis(self.settings().timing.booking_timeout_ms.unsigned_abs());
        let hand_over = self.promises().hand_over.clone();
        tokio::spawn(async move {
            tokio::time::sleep(time_left.saturating_sub(call)).await;
            hand_over.cancel();
        });
    }

    fn promises(&self) -> &Promises {
        &self.0.promises
    }

    /// The tasks in which attempts run.
    #[must_use]
    pub fn tasks(&self) -> &TaskTracker {
        &self.0.tasks
    }

    #[must_use]
    pub fn settings(&self) -> &SettleSettings {
        &self.1
    }

    /// What the workers of this process have done.
    #[must_use]
    pub fn metrics(&self) -> &Metrics {
        &self.0.metrics
    }

    /// Whether outcomes can be stored.
    #[must_use]
    pub fn health(&self) -> &Health {
        &self.0.health
    }

    /// For `jobs report`.
    #[must_use]
    pub fn counts(&self) -> &Counts {
        self.0.journal.counts()
    }

    #[doc(hidden)]
    #[must_use]
    pub fn journal(&self) -> &Journal {
        &self.0.journal
    }

    #[must_use]
    pub fn keys(&self) -> &Keys {
        &self.0.keys
    }

    #[must_use]
    pub fn gate(&self) -> &Gate {
        &self.0.gate
    }

    /// The adapter for calls without a lease. Each waits for its turn, for at most `ANSWER_WITHIN`.
    #[doc(hidden)]
    #[must_use]
    pub fn gated(&self, priority: Priority) -> impl Adapter + use<> {
        self.0.gate.gated(Arc::clone(&self.0.booking), priority, self.1.answer_within)
    }

    /// Only a worker with a turn may call it.
    pub(super) fn booking(&self) -> &Arc<dyn Adapter> {
        &self.0.booking
    }

    /// The latest reference of a booking. A new one replaces a reference whose hold has expired,
    /// and an operator may have adopted the booking under another one. `None`: it is still the
    /// reservation's id.
    pub(crate) async fn latest_reference(
        &self,
        operation: Operation,
        reservation_id: &str,
    ) -> Result<Option<String>, StoreError> {
        match self.booking().habits().holds || operation != Operation::Create {
            true => booking_reference::latest(self.keys().db(), reservation_id).await,
            false => Ok(None),
        }
    }
}

impl Outcome {
    /// Why the booking system refused, if it said so.
    #[must_use]
    pub fn reason(&self) -> Option<Reason> {
        match self {
            Self::Completed(response) => representation::reason(response),
            Self::CancellationRefused(refusal) => refusal.reason,
            Self::Unclaimed(_) | Self::Released | Self::Pending | Self::LeaseLost => None,
        }
    }

    const COMPLETED: &str = "completed";
    const UNCLAIMED: &str = "unclaimed";

    /// For logs, the journal and metrics.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Completed(_) => Self::COMPLETED,
            Self::CancellationRefused(_) => "refused",
            Self::Unclaimed(_) => Self::UNCLAIMED,
            Self::Released => "released",
            Self::Pending => "pending",
            Self::LeaseLost => "lease_lost",
        }
    }
}
