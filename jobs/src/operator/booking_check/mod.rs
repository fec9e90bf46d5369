//! `booking check`: tries the settings on the booking system, through any adapter. It fails if they
//! claim more than the system does.

mod book;
mod cancel;
mod change;
mod clash;
mod clean_up;
mod duplicates;
mod duties;
mod earned_settings;
mod look_up;
mod output;
mod pace;
mod page_size;
mod partial_patch;
mod repeated_change;
mod simpler_requests;
mod trial;

use std::sync::atomic::AtomicI64;

use entity::extras::Extras;
use entity::tables::reservation::Details;
use program::{StopSignal, Stopped};

use crate::booking::adapter::{Adapter, Fault};
use crate::booking::rest::{Mapping, RestBookingSystem};
use crate::booking::{http_advice, transcript};
use crate::engine::settle::SettleSettings;
use look_up::is_absent_or_inactive;
use output::print_step;
pub(crate) use pace::Pace;
use page_size::PagingFinding;
use partial_patch::PartialPatch;
use repeated_change::RepeatedChange;
use trial::TrialBooking;

/// The guest of the bookings. The name is not ASCII, because some systems return it in another
/// character set.
pub(crate) const GUEST: &str = "Connection Check Jörg";

/// What a check that has passed has to add.
#[derive(Default)]
pub(crate) struct CheckFindings {
    /// The system refused [`GUEST`], and booked a name in ASCII.
    pub(crate) needs_ascii: bool,
    /// Nobody decided about the booking or its change.
    pub(crate) was_undecided: bool,
    /// The id of the booking that stays, because the mapping has no `[cancel]`.
    pub(crate) kept_id: Option<String>,
    /// Asks the user to verify the cancellations that no lookup could.
    unverified_cancellations: Option<String>,
    /// Asks the user to search for a second booking that no lookup would show.
    pub(crate) possible_copy: Option<String>,
    /// How long the system took to refuse a second booking of the slot.
    pub(crate) clash_refused_in_ms: Option<i64>,
    paging: PagingFinding,
    partial_patch: PartialPatch,
    repeated_change: RepeatedChange,
    /// Further entries for the list *Not verified*.
    pub(crate) unverified: Vec<String>,
    /// Parts of the mapping or the system that may be wrong, although no step has failed.
    unproven: Vec<String>,
}

impl CheckFindings {
    /// Describes each booking that may still be active. Only an empty list means that none is left.
    pub(crate) fn possible_leftovers(&self) -> Vec<String> {
        let kept = self.kept_id.as_ref().map(|id| {
            format!("the booking with the id {id} stays: cancel it in the booking system")
        });
        let leftovers = [kept, self.possible_copy.clone(), self.unverified_cancellations.clone()];
        leftovers.into_iter().flatten().collect()
    }

    /// The last lines of the output, which say what may be wrong with the mapping.
    pub(crate) fn doubts(&self) -> Vec<String> {
        let PagingFinding { unverified, unproven } = &self.paging;
        let mut lines =
            Vec::from_iter(unverified.iter().map(|why| format!("Not verified: paging. {why}")));
        lines.extend(self.unproven.iter().map(|doubt| format!("NOT PROVEN: {doubt}.")));
        lines.extend(unproven.iter().map(|doubt| format!("NOT PROVEN: {doubt}")));
        lines
    }
}

/// Reads only, unless there is a request to `book`. `items` are requests to look up; without any,
/// it looks up a bare reference, unless there is a mapping. Prints its steps.
/// After a signal it still cancels its bookings; a second one ends that, too.
/// With `clash`, it asks for the booked slot under a second reference.
///
/// # Errors
/// One line for each thing that is wrong, and for each booking that is left.
pub(crate) async fn run(
    check: &BookingCheck<'_>,
    items: &[Details],
    book: Option<&(Details, Extras)>,
    clash: bool,
    stop: &mut StopSignal,
) -> Result<CheckFindings, Vec<String>> {
    let BookingCheck { system, mapping, .. } = *check;
    let mut trials =
        book.map(|(details, extras)| [(); 7].map(|()| TrialBooking::new(details, extras)));
    let mut findings = CheckFindings::default();
    let (mut wrong, mut noticed) = transcript::record(async {
        let mut may_have_pages = false;
        let steps = async {
            let read = check.run_read_only_checks(items).await;
            // Read this before booking, because every search lists our own booking.
            let has_listed_rows = transcript::has_listed_rows();
            // A list with a further page may be the cause of the failure, and its size the remedy.
            may_have_pages = (read.is_ok() || has_listed_rows)
                && mapping.is_some_and(|mapping| mapping.may_have_pages(has_listed_rows));
            read?;
            let Some(trials) = &mut trials else { return Ok(()) };
            check.run_writing_checks(trials, clash, &mut findings).await
        };
        let (mut wrong, mut is_stopped) = match stop.unless("the booking system", steps).await {
            Ok(()) => (Vec::new(), false),
            Err(error) => (vec![error.to_string()], error.is::<Stopped>()),
        };
        for trial in trials.iter().flatten().filter(|trial| trial.may_exist) {
            let clean_up = async { Ok::<_, String>(check.clean_up(trial).await) };
            let is_gone = stop.unless("the cancellation", clean_up).await.ok();
            is_stopped |= is_gone.is_none();
            if is_gone != Some(true) {
                let reference = system.form_of(&trial.reference);
                let mut ids: String = trial.ids.iter().map(|id| format!(" (id {id})")).collect();
                if trial.may_have_unnamed_copy {
                    ids.push_str(", or a second one with another id,");
                }
                wrong.push(format!(
                    "a booking with the reference {reference}{ids} may be left; cancel it in the \
                     booking system, but first compare its reference or its guest, because an id \
                     may have passed to another booking"
                ));
            }
        }
        // The long searches come last. They may use up a rate limit or keep the system busy, and a
        // cancellation would then fail.
        if may_have_pages && !is_stopped {
            let booked = book.map(|(details, _)| details);
            let searches =
                async { Ok::<_, String>(check.look_for_end_of_page(booked, items.first()).await) };
            match stop.unless("the booking system", searches).await {
                Ok(paging) => findings.paging = paging,
                Err(stopped) => wrong.push(stopped.to_string()),
            }
        }
        wrong
    })
    .await;
    if findings.paging.unproven.is_none() {
        noticed.add_expressions();
    }
    wrong.splice(0..0, noticed.problems);
    findings.unproven.extend(noticed.unproven);
    if let Some(mapping) = mapping {
        let doubts = mapping.pagination_warning().into_iter().chain(mapping.unproven_approvals());
        findings.unproven.extend(doubts.map(|doubt| doubt.to_string()));
    }
    findings.unverified_cancellations =
        trials.and_then(|trials| check.describe_unverified_cancellations(&trials));
    if wrong.is_empty() {
        return Ok(findings);
    }
    findings.doubts().iter().for_each(print_step);
    wrong.extend(findings.possible_leftovers());
    Err(wrong)
}

pub(crate) struct BookingCheck<'a> {
    pub(crate) system: &'a dyn Adapter,
    /// The same `system`, if a mapping describes it.
    pub(crate) mapped_system: Option<&'a RestBookingSystem>,
    pub(crate) settings: &'a SettleSettings,
    pub(crate) pace: &'a Pace,
    /// A mapping lists the changes that the system can make, and sends no others.
    pub(crate) mapping: Option<&'a Mapping>,
    /// The user has not named the quantity, so the check may lower it.
    pub(crate) chooses_quantity: bool,
    /// The longest time until a lookup has shown one of the check's writes.
    pub(crate) longest_lag_ms: AtomicI64,
}

impl BookingCheck<'_> {
    fn can_cancel(&self) -> bool {
        self.mapping.is_none_or(Mapping::has_cancel)
    }

    fn mapping_lacks_lookup(&self) -> bool {
        self.mapping.is_some_and(|mapping| !mapping.has_find())
    }

    const fn advice_if_mapping(&self, advice: &'static str) -> &'static str {
        if self.mapping.is_some() { advice } else { "" }
    }

    fn has_own_protocol(&self) -> bool {
        self.system.properties().has_own_protocol
    }

    /// Returns the advice as the end of a message, if the system has our own protocol.
    fn advice_if_own_protocol(&self, advice: Option<&str>) -> String {
        advice.filter(|_| self.has_own_protocol()).map(|it| format!("; {it}")).unwrap_or_default()
    }

    /// Explains a failed lookup, change or cancellation, as the end of a message.
    fn advice_for(&self, fault: Option<&Fault>) -> String {
        let has_lookups = self.settings.capabilities.lookup;
        self.advice_if_own_protocol(
            fault.and_then(|it| http_advice::for_booking_path(it, has_lookups)),
        )
    }

    async fn run_read_only_checks(&self, items: &[Details]) -> Result<(), String> {
        if self.mapping.is_none() || !items.is_empty() {
            print_step("Checking the address and the credentials");
        }
        self.system.check().await.map_err(|error| error.to_string())?;
        if self.mapping.is_some_and(Mapping::has_health) {
            print_step("Sending the health check");
            self.pace.wait().await;
            let health = self.system.check_health().await;
            health.map_err(|why| format!("the service would send no booking: {why}"))?;
        }
        if self.mapping.is_none() && items.is_empty() {
            return self.expect_absence(None).await;
        }
        for details in items {
            self.expect_absence(Some(details)).await?;
        }
        Ok(())
    }

    async fn look_for_end_of_page(
        &self,
        booked: Option<&Details>,
        first_item: Option<&Details>,
    ) -> PagingFinding {
        let Some((system, item)) = self.mapped_system.zip(booked.or(first_item)) else {
            return PagingFinding::default();
        };
        let how_to_repeat = page_size::how_to_repeat(booked, first_item);
        page_size::measure(system, item, self.pace, &how_to_repeat).await
    }

    async fn run_writing_checks(
        &self,
        [tries @ .., rival, successor, second]: &mut [TrialBooking; 7],
        clash: bool,
        findings: &mut CheckFindings,
    ) -> Result<(), String> {
        let booked = self.book_until_accepted(tries, findings).await?;
        for trial in [&mut *rival, &mut *successor, &mut *second] {
            trial.details.clone_from(&booked.details);
        }
        // A booking that waits need not block its slot.
        if clash && !booked.is_pending {
            findings.clash_refused_in_ms = self.try_conflicting_booking(rival).await?;
            self.expect_booking(booked).await?;
        }
        let first_ids = booked.ids.clone();
        self.read_and_change(booked, findings).await?;
        findings.was_undecided = booked.is_pending;
        if !self.can_cancel() {
            findings.kept_id = booked.ids.first().cloned();
            booked.may_exist = false;
            return Ok(());
        }
        if self.mapping_lacks_lookup() {
            self.cancel_and_check_id_reuse(booked, successor).await?;
        } else {
            self.cancel_twice(booked).await?;
        }
        if !self.settings.capabilities.idempotent {
            return Ok(());
        }
        if self.has_own_protocol() {
            booked.details.clone_from(&second.details);
            self.check_repetition_after_cancellation(booked, &first_ids).await?;
        }
        self.check_concurrent_duplicates(second, findings).await
    }
}
