//! Looks up a few of our bookings, to tell whether a booking system is the one that made them.

use entity::database::{Database, StoreError};
use entity::tables::origin_change;
use entity::tables::reservation::{self, Reservation};
use tokio::sync::Mutex;

use super::pace::StartupPace;
use crate::booking::adapter::{Adapter, Fault};
use crate::booking::{Context, Standing};

/// One booking is not enough, because staff may have deleted it.
const LATEST_BOOKINGS: u64 = 5;

/// Which confirmed reservations to look up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Sample {
    Latest,
    /// The same, but an outage ends it, so that it costs one timeout.
    LatestUntilOutage,
    /// Those of the latest that were requested after the stored origin last changed.
    LatestSinceMove,
    /// The oldest one that has not ended.
    OldestCurrent,
}

/// What a booking system says about a [`Sample`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum SampleResult {
    /// The sample has no reservation.
    Empty,
    /// The check runs without lookups.
    NotAsked,
    /// The system shows one of the bookings as active or ended.
    Found,
    /// The same, but it denies a newer one. Staff have deleted that, or another system has made it.
    FoundOnlyOlder,
    /// It shows one of them only in another state, as when a change waits for approval.
    FoundInOtherState,
    /// It denies each of them, such as the booking of this reservation.
    Denied { id: String },
    /// It shows none of them, and the lookup for this reservation failed.
    Failed { id: String, why: Fault },
}

impl Sample {
    /// Returns the newest first.
    async fn read(self, db: &Database) -> Result<Vec<Reservation>, StoreError> {
        match self {
            Self::Latest | Self::LatestUntilOutage => {
                reservation::latest_confirmed(db, LATEST_BOOKINGS).await
            }
            Self::LatestSinceMove => {
                let Some(moved_at_ms) = origin_change::changed_at_ms(db).await? else {
                    return Ok(Vec::new());
                };
                let mut latest = reservation::latest_confirmed(db, LATEST_BOOKINGS).await?;
                latest.retain(|reservation| reservation.created_at_ms >= moved_at_ms);
                Ok(latest)
            }
            Self::OldestCurrent => reservation::current(db, "", 1).await,
        }
    }
}

/// Remembers the last reservations of which it found one, so an idle scheduler makes no calls.
#[derive(Debug, Default)]
pub(super) struct SampleLookups {
    last_found: Mutex<Option<(Vec<String>, SampleResult)>>,
}

impl SampleLookups {
    pub(super) async fn run(
        &self,
        sample: Sample,
        db: &Database,
        system: Option<&dyn Adapter>,
        pace: &StartupPace,
    ) -> Result<SampleResult, StoreError> {
        let Some(system) = system else { return Ok(SampleResult::NotAsked) };
        let reservations = sample.read(db).await?;
        let ids = Vec::from_iter(reservations.iter().map(|reservation| reservation.id.clone()));
        if let Some((found_ids, result)) = &*self.last_found.lock().await
            && *found_ids == ids
        {
            return Ok(result.clone());
        }
        let result = look_up(sample, &reservations, system, pace).await;
        if matches!(
            result,
            SampleResult::Found | SampleResult::FoundOnlyOlder | SampleResult::FoundInOtherState
        ) {
            *self.last_found.lock().await = Some((ids, result.clone()));
        }
        Ok(result)
    }
}

async fn look_up(
    sample: Sample,
    reservations: &[Reservation],
    system: &dyn Adapter,
    pace: &StartupPace,
) -> SampleResult {
    let Some(newest) = reservations.first() else { return SampleResult::Empty };
    let mut result = SampleResult::Denied { id: newest.id.clone() };
    let mut if_found = SampleResult::Found;
    for reservation in reservations {
        let context = Context::of(reservation.reference(), None, Some(reservation));
        let standing = pace.call(system.standing(&context)).await;
        let why = match standing {
            Ok(Standing::Booked(_) | Standing::Ended { .. }) => return if_found,
            Ok(Standing::NotFound) => {
                if_found = SampleResult::FoundOnlyOlder;
                continue;
            }
            Ok(Standing::Other) => {
                result = SampleResult::FoundInOtherState;
                continue;
            }
            Err(why) => why,
        };
        let is_down = why.is_outage();
        if result != SampleResult::FoundInOtherState {
            result = SampleResult::Failed { id: reservation.id.clone(), why };
        }
        if sample == Sample::LatestUntilOutage {
            if is_down {
                break;
            }
            // The system before the last move may fail for a booking that it never had.
            if_found = SampleResult::FoundOnlyOlder;
        }
    }
    result
}
