//! Believes "no such booking" only from a system that has found one of our bookings
//! (`docs/reference/recovery.md#a-system-that-has-found-nothing`).
//!
//! A system that searches by its own id denies every booking, and so does a new system for the
//! bookings of the old one. We would book again.
//!
//! `adapter.rs` passes every lookup through [`Denials`]. The first one that finds a booking ends the
//! distrust, for all processes and until the next move. If none comes by itself, we look up a sample
//! of the latest bookings: after a new one, because staff may delete it later, and after a denial.

mod adapter;
mod pace;
pub mod policy;

use std::collections::HashSet;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use entity::database::{Database, StoreError};
use entity::key::Record;
use entity::tables::origin_period::Periods;
use entity::tables::reservation::{self, Reservation};
use reqwest::Url;

use super::adapter::{Adapter, Fault};
use super::identity::origin_of;
use super::{Context, Standing};
use pace::SamplePace;
use policy::DenialFacts;

/// One booking is not enough, because a replica may miss the newest.
const SAMPLE_SIZE: usize = 5;
/// A new booking is looked up again after a pause, because the search may lag.
const SAMPLES_PER_BOOKING: u8 = 2;

const FINDS_NOTHING: &str = "the booking system denies our latest bookings, so its \"no such \
     booking\" is not believed: requests whose call has failed wait, and cancellations fail. Make \
     its lookup find a booking by our `reference`, and not by the system's own id, and try it with \
     `reservation-ctl booking check --book ITEM`. If staff have only deleted those bookings, the \
     next booking ends this";
const FINDS_NOTHING_OLD: &str = "the booking system denies our latest bookings from before \
     BOOKING_URL changed, so its \"no such booking\" is not believed for them. Cancel such a \
     booking in the old system, and then its reservation with `reservation-ctl reservations cancel \
     --here-only`";

/// What one process knows about the lookups at its origin.
#[derive(Debug)]
pub struct Denials {
    db: Database,
    origin: String,
    known: Mutex<Known>,
    /// Concurrent denials wait here for one sample. They hold slots of the concurrency limiter, so
    /// the background task, which waits for a slot, has a pace of its own.
    after_denial: tokio::sync::Mutex<SamplePace>,
}

#[derive(Debug, Default)]
struct Known {
    periods: Option<Arc<Periods>>,
    /// The beginnings of the periods of which this process has found a booking.
    found: HashSet<i64>,
    samples_left: u8,
    /// A new reservation whose key may be from before a move. The background task stores it.
    retried_id: Option<String>,
    /// `None` while the background task runs, which then has it.
    background_pace: Option<SamplePace>,
}

impl Known {
    fn has_found(&self, periods: &Periods, period: &Range<i64>) -> bool {
        periods.has_found(period) || self.found.contains(&period.start)
    }

    /// Answers from memory, so that a verified system costs no statement.
    fn has_found_at(&self, at_ms: i64) -> bool {
        self.periods.as_ref().is_some_and(|periods| self.has_found(periods, &periods.at(at_ms)))
    }
}

/// Returns when this booking was requested. A key without a reservation belongs to the latest.
fn time_of(context: &Context<'_>) -> i64 {
    context.reservation.map_or(i64::MAX, |(_, created_at_ms)| created_at_ms)
}

impl Denials {
    pub(crate) fn new(db: Database, url: &Url) -> Arc<Self> {
        let known = Known { background_pace: Some(SamplePace::default()), ..Known::default() };
        let after_denial = tokio::sync::Mutex::default();
        Arc::new(Self { db, origin: origin_of(url), known: known.into(), after_denial })
    }

    /// Returns `system` with the rule applied to its results.
    pub(crate) fn guard(self: &Arc<Self>, system: Arc<dyn Adapter>) -> Arc<dyn Adapter> {
        Arc::new(adapter::GuardedAdapter { system, denials: Arc::clone(self) })
    }

    /// Reads what earlier processes have found, so that the first booking starts no task. If that
    /// fails, the task reads it.
    pub(crate) async fn load(&self) {
        let _ = self.read_periods().await;
    }

    /// Looks up the latest bookings in the background, unless a lookup has found one. Call it once a
    /// new reservation is stored. A stop does not wait for that task, and loses only its sample.
    pub(crate) fn check_new_booking<A: Adapter + 'static>(
        self: &Arc<Self>,
        record: &Record,
        system: impl FnOnce() -> A,
    ) {
        let mut known = self.known();
        if known.has_found_at(i64::MAX) {
            return;
        }
        known.samples_left = SAMPLES_PER_BOOKING;
        // A key's first attempt cannot outlast a move.
        if record.attempt > 1 {
            known.retried_id = Some(record.reservation_id.clone());
        }
        if let Some(pace) = known.background_pace.take() {
            tokio::spawn(Arc::clone(self).sample_in_background(system(), pace));
        }
    }

    async fn sample_in_background(self: Arc<Self>, system: impl Adapter, mut pace: SamplePace) {
        loop {
            {
                let mut known = self.known();
                if known.samples_left == 0 || known.has_found_at(i64::MAX) {
                    known.background_pace = Some(pace);
                    return;
                }
                known.samples_left -= 1;
            }
            let sample = async {
                self.store_retried_id().await?;
                self.gather_facts(i64::MAX, &system, &mut pace).await
            };
            if let Err(error) = sample.await {
                tracing::warn!(%error, "cannot check whether lookups find our bookings");
            }
            tokio::time::sleep(pace.left().max(Duration::from_secs(1))).await;
        }
    }

    async fn store_retried_id(&self) -> Result<(), StoreError> {
        let Some(id) = self.known().retried_id.take() else { return Ok(()) };
        self.read_periods().await?.store_confirmed(&self.db, &id).await
    }

    fn has_found_period_of(&self, context: &Context<'_>) -> bool {
        self.known().has_found_at(time_of(context))
    }

    /// Fails unless the denial of this booking counts. The sample's lookups belong to the denied
    /// call, and use its slot. So a correct system is believed at once, also by a command.
    async fn check_denial(&self, system: &dyn Adapter, context: &Context<'_>) -> Result<(), Fault> {
        if self.has_found_period_of(context) {
            return Ok(());
        }
        let facts = async {
            let (earliest_ms, _) = self.booked_between_ms(context).await?;
            self.gather_facts(earliest_ms, system, &mut *self.after_denial.lock().await).await
        };
        let is_before_move = match facts.await {
            Ok((facts, is_before_move)) => {
                let has_confirmed = facts.has_confirmed || context.reservation.is_some();
                if (DenialFacts { has_confirmed, ..facts }).is_believed() {
                    return Ok(());
                }
                is_before_move
            }
            Err(error) => {
                tracing::warn!(%error, "cannot check whether lookups find our bookings");
                false
            }
        };
        Err(Fault::UnverifiedDenial { is_before_move })
    }

    /// Reads what all processes know about the period of `at_ms`. If none has found a booking, it
    /// looks up a sample, as often as `pace` allows. It also returns whether the period has ended.
    async fn gather_facts(
        &self,
        at_ms: i64,
        system: &dyn Adapter,
        pace: &mut SamplePace,
    ) -> Result<(DenialFacts, bool), StoreError> {
        let periods = self.read_periods().await?;
        let period = periods.at(at_ms);
        let is_before_move = period != periods.current();
        let mut facts = DenialFacts {
            has_confirmed: true,
            has_found: self.known().has_found(&periods, &period),
        };
        if facts.has_found {
            return Ok((facts, is_before_move));
        }
        let mut latest =
            reservation::latest_of_period(&self.db, &period, SAMPLE_SIZE as u64).await?;
        if let Some(id) = periods.confirmed_id(&period).filter(|_| latest.is_empty()) {
            latest.extend(reservation::find_any(&self.db, id).await?);
        }
        facts.has_confirmed = !latest.is_empty();
        let is_first = !pace.has_begun(&period);
        let Some(sample) = pace.next_sample(&period, latest, SAMPLE_SIZE) else {
            return Ok((facts, is_before_move));
        };
        match finds_any(system, &sample).await {
            Ok(true) => {
                self.store_found(&periods, period).await;
                facts.has_found = true;
            }
            Ok(false) if is_before_move => tracing::warn!("{FINDS_NOTHING_OLD}"),
            // The first sample may only be too new for a search that lags.
            Ok(false) if !is_first || at_ms != i64::MAX => tracing::warn!("{FINDS_NOTHING}"),
            Ok(false) => {}
            Err(why) => tracing::debug!(%why, "cannot look up our latest bookings"),
        }
        Ok((facts, is_before_move))
    }

    /// Records that a lookup has found this booking.
    async fn record_found(&self, context: &Context<'_>) {
        if !self.has_found_period_of(context)
            && let Err(error) = self.try_record_found(context).await
        {
            tracing::warn!(%error, "cannot note that a lookup has found a booking");
        }
    }

    async fn try_record_found(&self, context: &Context<'_>) -> Result<(), StoreError> {
        let periods = self.read_periods().await?;
        let (_, latest_ms) = self.booked_between_ms(context).await?;
        self.store_found(&periods, periods.at(latest_ms)).await;
        Ok(())
    }

    /// A key from before a move may have booked after it. Its booking is then in the new system, and
    /// says nothing about those in the old one.
    async fn booked_between_ms(&self, context: &Context<'_>) -> Result<(i64, i64), StoreError> {
        let stored = match context.reservation {
            Some((id, _)) => reservation::booked_between_ms(&self.db, id).await?,
            None => None,
        };
        Ok(stored.unwrap_or((time_of(context), i64::MAX)))
    }

    /// Any find also verifies the current period, because it shows that the lookups work.
    async fn store_found(&self, periods: &Periods, period: Range<i64>) {
        for period in [period, periods.current()] {
            let is_new = self.known().found.insert(period.start) && !periods.has_found(&period);
            // A lookup at another origin says nothing about the stored one.
            if is_new
                && periods.origin.as_ref() == Some(&self.origin)
                && let Err(error) = periods.store_found(&self.db, &period).await
            {
                tracing::warn!(%error, "cannot note that a lookup has found a booking");
            }
        }
    }

    async fn read_periods(&self) -> Result<Arc<Periods>, StoreError> {
        let periods = Arc::new(Periods::read(&self.db).await?);
        self.known().periods = Some(Arc::clone(&periods));
        Ok(periods)
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Looks the bookings up until one is found. An outage ends that, so that it costs one timeout.
async fn finds_any(system: &dyn Adapter, sample: &[Reservation]) -> Result<bool, Fault> {
    let mut result = Ok(false);
    for reservation in sample {
        let context = Context::of(reservation.reference(), None, Some(reservation));
        match system.standing(&context).await {
            Ok(Standing::NotFound) => {}
            Ok(Standing::Booked(_) | Standing::Ended { .. } | Standing::Other) => return Ok(true),
            Err(why) if why.is_outage() || why.is_access_denied() => return Err(why),
            Err(why) => result = Err(why),
        }
    }
    result
}
