//! Refresh: asks the booking system about a confirmed reservation, and follows if its staff have
//! cancelled the booking, and on request if they have changed it.

use std::sync::Arc;

use entity::database::StoreError;
use entity::lifecycle::{ERASED_NAME, Keys};
use entity::tables::change_history;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Reservation};
use serde_json::{Map, Value, json};

use crate::booking::adapter::{self, Adapter, Fault};
use crate::booking::{BookingSystem, Context, Standing, Unknown, is_same_id, lookups};
use crate::engine::settle::policy::Timing;
use crate::process::boot_clock::millis;

/// The words for the audit. The reason of a change that was followed is its new values, as JSON.
pub(super) const REFRESHED: &str = "refresh";
pub(super) const FOLLOWED: &str = "followed";

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Refreshed {
    Same,
    /// The booking system shows it as cancelled or expired.
    Cancelled,
    /// The names of the members that the booking system shows otherwise.
    Differs(Vec<&'static str>),
    NotFound,
    /// A change of it is under way, or was made meanwhile. The booking may show the old values or
    /// the new ones.
    Busy,
    Unanswered(Unknown),
    /// The names of the members that were taken over.
    #[doc(hidden)]
    Changed(Vec<&'static str>),
}

/// The result of a refresh, with what the released [`Refreshed`] has no room for.
#[doc(hidden)]
#[derive(Debug)]
pub struct RefreshReport {
    pub result: Refreshed,
    /// The reservation with the values that could be taken over, if there are any.
    pub there: Option<Reservation>,
    /// The exact cause of [`Refreshed::Unanswered`].
    pub fault: Option<Fault>,
}

impl RefreshReport {
    #[must_use]
    pub const fn of(result: Refreshed) -> Self {
        Self { result, there: None, fault: None }
    }

    #[must_use]
    pub fn unanswered(why: Fault) -> Self {
        Self { result: Refreshed::Unanswered(why.clone().into()), there: None, fault: Some(why) }
    }
}

#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
pub struct Options<'a> {
    pub follows_changes: bool,
    /// Whom the audit names. Without it, nothing is stored.
    pub asked_by: Option<&'a str>,
}

/// Clones share everything.
#[derive(Debug, Clone)]
pub struct Refresher {
    keys: Keys,
    booking: Arc<dyn Adapter>,
    window_ms: i64,
}

impl Refresher {
    /// In a process that also serves callers, `booking` waits at the gate with
    /// [`Priority::Background`](crate::gate::Priority::Background).
    #[must_use]
    pub fn new(keys: Keys, booking: Arc<dyn BookingSystem>) -> Self {
        let booking = adapter::of(booking);
        Self { keys, window_ms: millis(booking.habits().lags_for), booking }
    }

    /// Accepts cached responses that are as old as the in-flight window.
    #[doc(hidden)]
    #[must_use]
    pub fn with_timing(self, timing: &Timing) -> Self {
        Self { window_ms: timing.settles_after_ms(), ..self }
    }

    /// Asks the booking system, and changes nothing.
    ///
    /// # Errors
    /// [`StoreError`]: nothing is known.
    pub async fn compare(&self, reservation: &Reservation) -> Result<Refreshed, StoreError> {
        Ok(self.run(reservation, Options { follows_changes: false, asked_by: None }).await?.result)
    }

    /// Asks the booking system, and stores what the options allow.
    #[doc(hidden)]
    pub async fn run(
        &self,
        seen: &Reservation,
        Options { follows_changes, asked_by }: Options<'_>,
    ) -> Result<RefreshReport, StoreError> {
        if seen.busy_for_ms.is_some() || self.keys.find_unsettled_change(&seen.id).await?.is_some()
        {
            return Ok(RefreshReport::of(Refreshed::Busy));
        }
        let history = change_history::of(self.keys.db(), &seen.id).await?;
        let context = Context::of(seen.reference(), None, Some(seen));
        let (standing, stamp) = lookups::standing(&*self.booking, &context, history.now_ms).await;
        if !stamp.may_refresh(self.window_ms) {
            tracing::warn!(reservation = seen.id, why = %Fault::Cached, "cannot refresh");
            return Ok(RefreshReport::unanswered(Fault::Cached));
        }
        let (mut found, there) = match standing {
            Ok(standing) => Self::read(standing, seen),
            Err(why) => return Ok(RefreshReport::unanswered(why)),
        };
        // The search may show the values before our last change, or the booking that it has replaced.
        let may_lag = !stamp.may_follow_staff(&history, millis(self.booking.habits().lags_for));
        // A change or a cancellation of ours may have caused the difference.
        if matches!(found, Refreshed::Differs(_) | Refreshed::NotFound)
            && (!stamp.may_report_difference(&history) || self.was_touched(seen).await?)
        {
            return Ok(RefreshReport::of(Refreshed::Busy));
        }
        let action = |said: &str, reason: String| {
            asked_by.map(|name| OperatorAction { said: said.into(), reason, operator: name.into() })
        };
        let to_follow = there.as_ref().filter(|_| follows_changes);
        if (to_follow.is_some() || found == Refreshed::Cancelled) && may_lag {
            return Ok(RefreshReport::of(Refreshed::Busy));
        }
        let mut is_outdated = false;
        if let Some(there) = to_follow {
            let (names, values): (Vec<_>, Map<String, Value>) =
                changes(seen, there).map(|(name, value)| (name, (name.to_owned(), value))).unzip();
            found = Refreshed::Changed(names);
            if let Some(action) = action(FOLLOWED, Value::from(values).to_string()) {
                is_outdated = !self.keys.follow_change(seen, there, &action).await?;
            }
        } else if found == Refreshed::Cancelled
            && let Some(action) =
                action(REFRESHED, "the booking system shows it as cancelled or expired".into())
        {
            is_outdated = !self.keys.follow_cancellation(seen, &action).await?;
        }
        Ok(if is_outdated {
            RefreshReport::of(Refreshed::Busy)
        } else {
            RefreshReport { result: found, there, fault: None }
        })
    }

    /// Compares the result of a lookup with the reservation.
    fn read(standing: Standing, reservation: &Reservation) -> (Refreshed, Option<Reservation>) {
        let is_ours = |booking_id: &str| is_same_id(booking_id, &reservation.booking_id);
        let mut there = None;
        let found = match standing {
            Standing::Ended { booking_id } if is_ours(&booking_id) => Refreshed::Cancelled,
            Standing::Ended { .. } => Refreshed::Differs(vec!["booking_id", "status"]),
            Standing::Booked(booking) => {
                let mut members = booking.shown.differences(&reservation.details);
                // An erasure removes the note only here.
                members.retain(|member| {
                    *member != "note" || reservation.details.reserved_by != ERASED_NAME
                });
                let new_id = (!is_ours(&booking.booking_id)).then_some(booking.booking_id);
                members.extend(new_id.is_some().then_some("booking_id"));
                let booking_id = new_id.unwrap_or_else(|| reservation.booking_id.clone());
                there = booking.shown.taken_over(&reservation.details).map(|details| Reservation {
                    details,
                    booking_id,
                    ..reservation.clone()
                });
                if members.is_empty() { Refreshed::Same } else { Refreshed::Differs(members) }
            }
            Standing::Other => Refreshed::Differs(vec!["status"]),
            Standing::NotFound => Refreshed::NotFound,
            Standing::Unknown(why) => Refreshed::Unanswered(why),
        };
        (found, there.filter(|there| there != reservation))
    }

    /// Reads the key first: a change that is settled between the two reads shows in the version.
    async fn was_touched(&self, seen: &Reservation) -> Result<bool, StoreError> {
        Ok(self.keys.find_unsettled_change(&seen.id).await?.is_some()
            || reservation::find_any(self.keys.db(), &seen.id)
                .await?
                .is_none_or(|now| now.version != seen.version))
    }

    /// As [`Refresher::compare`], and stores a cancellation. The audit names the one who `asked`.
    ///
    /// # Errors
    /// [`StoreError`]: the reservation may have been cancelled. Another refresh does no harm.
    pub async fn refresh(
        &self,
        reservation: &Reservation,
        asked: &str,
    ) -> Result<Refreshed, StoreError> {
        let options = Options { follows_changes: false, asked_by: Some(asked) };
        Ok(self.run(reservation, options).await?.result)
    }
}

/// The members in which `there` differs, with its values.
fn changes(here: &Reservation, there: &Reservation) -> impl Iterator<Item = (&'static str, Value)> {
    let values = |Reservation { details, booking_id, .. }: &Reservation| {
        [
            ("quantity", json!(details.quantity)),
            ("starts_at", json!(details.starts_at)),
            ("ends_at", json!(details.ends_at)),
            ("booking_id", json!(booking_id)),
        ]
    };
    let old = values(here);
    values(there).into_iter().filter(move |new| !old.contains(new))
}
