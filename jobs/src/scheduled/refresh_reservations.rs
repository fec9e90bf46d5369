//! The refresh job: looks up the bookings of the reservations that have not ended, a few per run.
//! It follows what staff have cancelled, and lists every other difference for a person.

use std::error::Error;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use entity::tables::refresh_finding::{self, FindingKind};
use entity::tables::refresh_run::{Candidates, ClaimedRun};
use entity::tables::reservation::{self, Reservation, Status};
use tokio_util::sync::CancellationToken;

use crate::booking::adapter::Fault;
use crate::engine::settle::Settler;
use crate::limiter::Priority;
use crate::operator::orphans::{CANCELLED_WITHIN_MS, GoneAs, OrphanLookup};
use crate::operator::refresh::{RefreshOptions, Refresher};
use crate::operator::refresh_counts::RefreshCounts;
use crate::operator::{Operator, OperatorError};
use crate::process::boot_clock::{BootInstant, millis};
use crate::process::schedule::next_tick_ms;

/// The lookups of one run, in all processes together.
const BUDGET: i64 = 300;
/// It follows each lookup, also the last one, because another run may begin immediately.
const PAUSE: Duration = Duration::from_secs(1);
/// After this long a run begins no more lookups.
pub(super) const TIME_LIMIT: Duration = Duration::from_mins(20);
/// The name in the audit log.
const ASKED_BY: &str = "refresh job";

#[derive(Clone)]
pub(crate) struct RefreshReservations {
    pub(crate) settler: Settler,
    pub(crate) follows_changes: bool,
    /// `None` for a run by hand.
    pub(crate) schedule: Option<String>,
}

pub(super) enum RefreshEnd {
    /// The run did not begin, for this reason.
    Skipped(&'static str),
    /// The summary, unless nothing was due.
    Ran(Option<String>),
}

impl RefreshReservations {
    /// The longest time for one reservation: its lookup waits for a slot, and its result is stored.
    pub(super) fn max_step_time(&self) -> Duration {
        let settings = self.settler.settings();
        let call = Duration::from_millis(settings.timing.booking_timeout_ms.unsigned_abs());
        settings.answer_within + call + settings.lease
    }

    /// # Errors
    /// The database failed, or the booking system gave no clear answer. All earlier results are
    /// stored.
    pub(super) async fn run_once(
        &self,
        stop: &CancellationToken,
    ) -> Result<RefreshEnd, Box<dyn Error + Send + Sync>> {
        let settings = Arc::unwrap_or_clone(self.settler.settings());
        if !settings.capabilities.lookup {
            return Ok(RefreshEnd::Skipped("the booking system answers no lookups"));
        }
        let keys = self.settler.keys();
        let tick = self.schedule.as_deref().and_then(next_tick_ms);
        let lease_ms = millis(self.max_step_time());
        let Some(claimed) = ClaimedRun::claim(keys.db(), tick, lease_ms).await? else {
            return Ok(RefreshEnd::Skipped("another process has this run"));
        };
        let adapter = self.settler.limited_adapter(Priority::Background);
        let mut run = Run {
            operator: Operator::new(keys.clone(), Some(adapter), settings),
            follows_changes: self.follows_changes,
            claimed,
            counts: RefreshCounts::new(self.follows_changes),
            last_fault: None,
            lookups: 0,
        };
        let stopped = run.go_round(stop).await;
        let Run { claimed, counts, last_fault, .. } = run;
        claimed.end().await?;
        let mut summary = counts.summary("");
        summary.extend(stopped?.map(|why| format!("; stopped {why}, and the next run goes on")));
        match last_fault {
            Some(why) if counts.outage.should_give_up() || !counts.has_answers() => {
                Err(format!("{summary}; the last lookup got no clear answer: {why}").into())
            }
            _ => Ok(RefreshEnd::Ran((!counts.is_empty()).then_some(summary))),
        }
    }
}

struct Run {
    operator: Operator,
    follows_changes: bool,
    claimed: ClaimedRun,
    counts: RefreshCounts,
    /// The last 429, or failure for a confirmed reservation.
    last_fault: Option<Fault>,
    lookups: u32,
}

/// A break completes the words "the run has stopped".
type Step = ControlFlow<&'static str>;

impl Run {
    /// Returns why it has stopped before it came round.
    async fn go_round(
        &mut self,
        stop: &CancellationToken,
    ) -> Result<Option<&'static str>, OperatorError> {
        let db = self.operator.keys.db().clone();
        refresh_finding::delete_obsolete(&db).await?;
        let began = BootInstant::now();
        let mut candidates =
            Candidates::below(&db, self.claimed.below_id.clone(), CANCELLED_WITHIN_MS);
        let mut batch = Vec::new().into_iter();
        while !stop.is_cancelled() && began.elapsed() < TIME_LIMIT {
            let Some(id) = batch.next() else {
                let Some(ids) = candidates.next_batch().await? else { return Ok(None) };
                batch = ids.into_iter();
                continue;
            };
            if let Step::Break(why) = self.step(&id, stop).await? {
                return Ok(Some(why));
            }
            // A failure moves the run on too, or one booking could hold up all others forever.
            self.claimed.below_id = Some(id);
            if self.counts.outage.should_give_up() {
                return Ok(Some("at an outage"));
            }
        }
        Ok(Some("early"))
    }

    /// After a break, the next run usually begins with this reservation.
    async fn step(&mut self, id: &str, stop: &CancellationToken) -> Result<Step, OperatorError> {
        // Its batch may be minutes old.
        let Some(seen) = reservation::find_any(self.operator.keys.db(), id).await? else {
            return Ok(Step::Continue(()));
        };
        if !self.operator.adapter()?.can_look_up_item(&seen.details.item_code) {
            self.counts.without_item += u64::from(seen.status == Status::Confirmed);
            return Ok(Step::Continue(()));
        }
        if !self.claimed.take_lookup(BUDGET).await? {
            return Ok(Step::Break("at the end of its budget"));
        }
        self.lookups += 1;
        let fault = match seen.status {
            Status::Confirmed => self.refresh(&seen).await?,
            Status::Cancelled => self.look_for_reactivation(&seen).await?,
        };
        stop.run_until_cancelled(tokio::time::sleep(PAUSE)).await;
        Ok(match fault {
            Some(why) if why.is_429() => {
                // It began this run, and may get a 429 forever. So the next run begins behind it.
                if self.lookups == 1 {
                    self.claimed.below_id = Some(seen.id);
                }
                self.last_fault = Some(why);
                Step::Break("at a 429")
            }
            Some(Fault::NoTurn { .. }) => Step::Break("without a spare slot"),
            _ => Step::Continue(()),
        })
    }

    async fn refresh(&mut self, seen: &Reservation) -> Result<Option<Fault>, OperatorError> {
        let Operator { keys, settings, .. } = &self.operator;
        let refresher = Refresher::new(keys.clone(), self.operator.adapter()?, &settings.timing);
        let options = RefreshOptions {
            follows_changes: self.follows_changes,
            asked_by: Some(ASKED_BY),
            is_job: true,
        };
        let report = refresher.run(seen, options).await?;
        let fault = report.fault().cloned();
        self.counts.count_and_describe(report, "");
        self.last_fault = fault.clone().or(self.last_fault.take());
        Ok(fault)
    }

    /// A failure does not fail the run, because a system may fail forever for a booking that is
    /// really gone.
    async fn look_for_reactivation(
        &mut self,
        seen: &Reservation,
    ) -> Result<Option<Fault>, OperatorError> {
        let db = self.operator.keys.db();
        match self.operator.look_for_orphan(GoneAs::Cancelled, &seen.id).await? {
            OrphanLookup::Found(_) => {
                let finding = FindingKind::CancelledButActive.into();
                refresh_finding::store(db, &seen.id, seen.version, finding).await?;
                self.counts.differ += 1;
            }
            OrphanLookup::NoOrphan => {
                refresh_finding::clear(db, &seen.id).await?;
                self.counts.same += 1;
            }
            OrphanLookup::Failed(why) => {
                self.counts.unanswered += 1;
                return Ok(Some(why));
            }
            OrphanLookup::Skipped | OrphanLookup::RemovedItem(_) => {}
        }
        Ok(None)
    }
}
