//! Says for which times an availability is booked. A new booking, a change and a refresh all ask
//! here, so they cannot disagree.

use std::ops::Range;

use chrono::{DateTime, FixedOffset, NaiveTime, TimeDelta, Utc};

use super::messages::{Availability, Product};
use super::time;
use crate::booking::zone::Zone;

/// What a product says about its times. The default stands for a product that is not known.
#[derive(Debug, Clone, Default)]
pub(super) struct ProductSchedule {
    pub(super) zone: Option<Zone>,
    pub(super) kind: Option<AvailabilityType>,
}

/// The `availabilityType` of a product.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AvailabilityType {
    StartTime,
    OpeningHours,
}

impl ProductSchedule {
    pub(super) fn of(product: &Product) -> Self {
        Self {
            zone: product.time_zone.as_deref().and_then(Zone::named),
            kind: match product.availability_type.as_deref() {
                Some("START_TIME") => Some(AvailabilityType::StartTime),
                Some("OPENING_HOURS") => Some(AvailabilityType::OpeningHours),
                _ => None,
            },
        }
    }

    pub(super) fn start(&self, availability: &Availability) -> Option<DateTime<FixedOffset>> {
        time::read(availability.local_date_time_start.as_deref()?, self.zone.as_ref())
    }

    /// The day or the opening hours in which a guest may come at any time. `None`: the availability
    /// is booked only for its start.
    pub(super) fn admission_period(
        &self,
        availability: &Availability,
    ) -> Option<Range<DateTime<Utc>>> {
        let start = self.start(availability)?;
        let day = self.day_of(start)?;
        let start = start.to_utc();
        let all_day = availability.all_day == Some(true);
        let is_period = match self.kind {
            // The standard lets a tour have `openingHours`, and the only tour of a day `allDay`.
            Some(AvailabilityType::StartTime) => all_day && start == day.start,
            Some(AvailabilityType::OpeningHours) => true,
            None => all_day || !availability.opening_hours.is_empty(),
        };
        let end = availability.local_date_time_end.as_deref();
        let end = end.and_then(|end| time::read(end, self.zone.as_ref()));
        is_period.then(|| {
            match end.map(|end| end.to_utc()).filter(|end| !all_day && *end > start) {
                // Opening hours may last past midnight. A pass for several days begins on its
                // first.
                Some(end) if end - start <= TimeDelta::days(1) => start..end,
                Some(_) => start..day.end,
                None => day,
            }
        })
    }

    /// The local day of this time. Without a zone, its own offset counts.
    fn day_of(&self, time: DateTime<FixedOffset>) -> Option<Range<DateTime<Utc>>> {
        let Some(zone) = &self.zone else {
            let midnight = time.with_time(NaiveTime::MIN).single()?.to_utc();
            return Some(midnight..midnight.checked_add_signed(TimeDelta::days(1))?);
        };
        let date = zone.local(time.to_utc()).date_naive();
        Some(zone.start_of(date)?..zone.start_of(date.succ_opt()?)?)
    }
}
