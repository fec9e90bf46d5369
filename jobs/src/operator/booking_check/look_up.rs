//! The lookups with which the steps verify their calls.

use std::sync::atomic::Ordering;
use std::time::Duration;

use entity::tables::reservation::Details;

use super::BookingCheck;
use super::duplicates::RETURN_FIRST_BOOKING;
use super::output::print_step;
use super::trial::{TrialBooking, new_key};
use crate::booking::adapter::{Fault, Lookup};
use crate::booking::http_advice::PATH_HOLDS_REFERENCE;
use crate::booking::{Booking, Context};
use crate::process::boot_clock::BootInstant;

/// A room's mailbox decides sooner, and the check does not wait for a person.
const APPROVAL_TIMEOUT_MS: i64 = 60_000;

impl BookingCheck<'_> {
    pub(super) async fn expect_absence(&self, details: Option<&Details>) -> Result<(), String> {
        if !self.settings.capabilities.lookup {
            return Ok(());
        }
        print_step(format_args!(
            "Looking up an unused reference{}",
            details.map(|one| format!(" for {}", one.item_code)).unwrap_or_default()
        ));
        self.pace.wait().await;
        match self.look_up_rejecting_cached(&Context { details, ..Context::new(&new_key()) }).await
        {
            Lookup::NotFound => Ok(()),
            Lookup::Unknown(why @ Fault::NoConnection(_)) => Err(why.to_string()),
            Lookup::Unknown(why) => {
                let advice = self.advice_for(Some(&why));
                Err(format!(
                    "a lookup does not tell that an unused reference is absent: {why}{advice}"
                ))
            }
            _ => {
                let advice = self.advice_if_own_protocol(Some(PATH_HOLDS_REFERENCE));
                Err(format!("a lookup finds a booking that was never made{advice}"))
            }
        }
    }

    /// Asks once, and takes "not found" as it is: the check itself allows for lag.
    pub(super) async fn look_up(&self, trial: &TrialBooking) -> Lookup {
        self.pace.wait().await;
        self.look_up_immediately(trial).await
    }

    /// Like [`Self::look_up`], whatever `BOOKING_RATE` says.
    pub(super) async fn look_up_immediately(&self, trial: &TrialBooking) -> Lookup {
        // In our protocol, a booking that was found confirmed may have any `status` afterwards.
        let has_reservation = trial.was_found && self.has_own_protocol();
        let context =
            Context { is_recent: false, booking_id: None, has_reservation, ..trial.context() };
        self.look_up_rejecting_cached(&Context { awaits_decision: true, ..context }).await
    }

    /// The service could write nothing after a cached search, so the check names the cache.
    async fn look_up_rejecting_cached(&self, context: &Context<'_>) -> Lookup {
        let (found, stamp) =
            crate::booking::age::with_lookup_stamp(0, self.system.look_up(context)).await;
        if stamp.may_write_to_id() { found } else { Lookup::Unknown(Fault::Cached) }
    }

    /// Looks up until the result is the `wanted` one, which shows `what`, or the time is over in
    /// which the system may lag or decide.
    pub(super) async fn look_up_until(
        &self,
        trial: &TrialBooking,
        what: &str,
        wanted: impl Fn(&Lookup) -> bool,
    ) -> Lookup {
        let began = BootInstant::now();
        let mut pause_ms = 250;
        loop {
            let mut left_ms = self.settings.timing.absent_after_ms - began.elapsed_ms();
            let found = self.look_up(trial).await;
            // After a withdrawal, a search that still shows it as pending lags.
            let waits = matches!(found, Lookup::Pending(_)) && !trial.is_pending;
            if waits {
                left_ms = left_ms.min(APPROVAL_TIMEOUT_MS - began.elapsed_ms());
                pause_ms = pause_ms.min(3_000);
            }
            if wanted(&found) {
                self.longest_lag_ms.fetch_max(began.elapsed_ms(), Ordering::Relaxed);
                return found;
            }
            if left_ms <= 0
                || matches!(&found, Lookup::Unknown(why) if !why.is_undecided() && *why != Fault::ListIncomplete)
            {
                return found;
            }
            let why = match waits {
                true => "It waits for approval. The check waits".into(),
                false if let Lookup::Unknown(why @ Fault::UnknownStatus(_)) = &found => {
                    format!("So far, {why}. The check waits")
                }
                false => format!("This does not show that {what}. The system may lag"),
            };
            print_step(format_args!(
                "{why} for {} s more; Ctrl-C gives up",
                (left_ms + 999) / 1000
            ));
            tokio::time::sleep(Duration::from_millis(left_ms.min(pause_ms).unsigned_abs())).await;
            pause_ms *= 4;
        }
    }

    /// Looks up after a write that should have had no effect. A lookup that lags would show the same,
    /// so it waits twice as long as any has lagged.
    pub(super) async fn look_up_after_lag(&self, trial: &TrialBooking) -> Lookup {
        let lag_ms = self.longest_lag_ms.load(Ordering::Relaxed);
        tokio::time::sleep(Duration::from_millis(2 * lag_ms.unsigned_abs())).await;
        self.look_up(trial).await
    }

    /// Advises on a system with our protocol whose lookups find nothing. Without lookups, the service
    /// repeats a request to learn its outcome, so a wrong claim of deduplication books many times.
    fn advice_if_never_found(&self) -> String {
        let (settings, exception) = match self.settings.capabilities.idempotent {
            true => (
                "BOOKING_IDEMPOTENT=false and BOOKING_LOOKUP=false",
                ". Only a system with a unique constraint on the reference may keep \
                 BOOKING_IDEMPOTENT on",
            ),
            false => ("BOOKING_LOOKUP=false", ""),
        };
        format!(
            "; {PATH_HOLDS_REFERENCE}. If the system cannot search by it, set {settings}, and check \
             again before you start the service{exception}"
        )
    }

    /// Expects exactly one booking, which shows what was sent. It may still wait for approval.
    pub(super) async fn expect_booking(&self, trial: &mut TrialBooking) -> Result<(), String> {
        if trial.ids.len() <= 1 && self.settings.capabilities.lookup {
            print_step("Looking it up");
            let differences = |booking: &Booking| booking.shown.differences(&trial.details);
            // Only after a change can a system that lags show other values.
            let is_final = |booking: &Booking| !trial.was_found || differences(booking).is_empty();
            let found = self
                .look_up_until(trial, "it is booked as sent", |found| match found {
                    Lookup::Found(one) => is_final(one),
                    // The check has waited for this decision before.
                    Lookup::Pending(_) => trial.is_pending,
                    Lookup::Refused(_) => !trial.was_changed,
                    _ => false,
                })
                .await;
            trial.is_pending = matches!(found, Lookup::Pending(_));
            let booking = match found {
                Lookup::Found(booking) | Lookup::Pending(booking) => booking,
                Lookup::Refused(_) => {
                    return Err("a lookup shows the booking as refused or cancelled; if its slot \
                                or that of the next day is taken, give other times in --with"
                        .into());
                }
                Lookup::NotFound => {
                    let advice = match self.has_own_protocol() {
                        true => &self.advice_if_never_found(),
                        false => self.advice_if_mapping(
                            "; compare [find] with where [create] and [change] put the reference",
                        ),
                    };
                    return Err(format!(
                        "a lookup does not find the booking, so a lost response would book \
                         twice{advice}"
                    ));
                }
                Lookup::Unknown(why) => {
                    let advice = self.advice_for(Some(&why));
                    return Err(format!("the lookup of the booking gave {why}{advice}"));
                }
                _ => return Err("a lookup shows the booking as not confirmed".into()),
            };
            let differences = differences(&booking).join(", ");
            trial.was_found = true;
            if trial.was_changed {
                if self.mapping.is_some_and(|mapping| mapping.stable_ids)
                    && trial.ids.insert(booking.booking_id.clone())
                {
                    return Err(
                        "a change has given the booking a new id; remove `stable_ids`".into()
                    );
                }
                trial.ids.clear();
            }
            trial.ids.insert(booking.booking_id);
            trial.shown = booking.shown;
            if !differences.is_empty() {
                return Err(format!(
                    "the booking shows other values than were sent: {differences}"
                ));
            }
        }
        match trial.ids.len() {
            0 => Err("no response names the booking".into()),
            1 => Ok(()),
            _ => {
                let advice = match self.has_own_protocol() && self.settings.capabilities.idempotent
                {
                    true => &format!("; {RETURN_FIRST_BOOKING}"),
                    false => self.advice_if_mapping("; write `deduplicates = false`"),
                };
                Err(format!(
                    "one reference has the bookings {:?}: the system does not deduplicate, or \
                     shows another id{advice}",
                    trial.ids
                ))
            }
        }
    }
}

pub(super) const fn is_absent_or_inactive(found: &Lookup) -> bool {
    matches!(found, Lookup::NotFound | Lookup::Refused(_) | Lookup::HoldCancelled | Lookup::Spent)
}
