//! Decides whether a change may be sent, and with which values. These functions make no call.

use entity::key::BeforeChange;
use entity::tables::change_history::CHANGEABLE;
use entity::tables::reservation::Details;

use super::mapping::MappedCall;
use super::pending::change_needs_approval;
use super::rows::{BookingRow, State};
use super::{CallFailure, Mapping, refused};
use crate::booking::adapter::{AppliedChange, Fault};
use crate::booking::{Context, ValuesComparison, is_time};

/// A change that `[change]` can express, with the reservation's values before and after it.
pub(super) struct RequestedChange<'a> {
    pub(super) mapping: &'a Mapping,
    pub(super) call: &'a MappedCall,
    pub(super) before: &'a Details,
    pub(super) after: &'a Details,
}

pub(super) enum ChangePlan {
    /// Send these values: the caller's, and for the other fields those of the booking.
    Send(Details),
    /// The booking has the requested values already.
    Skip(AppliedChange),
}

pub(super) fn overwrites(field: &str) -> CallFailure {
    let keep = match field {
        "note" => "",
        _ => " To keep it, refresh the reservation with `follow=changes`.",
    };
    refused(format!(
        "The booking system shows another `{field}` than the reservation, and this change would \
         alter it.{keep} To overwrite it, name `{field}` in the change. Then use a new key."
    ))
}

impl<'a> RequestedChange<'a> {
    /// Refuses a change that is impossible whatever the booking shows, so it costs no lookup.
    pub(super) fn new(
        mapping: &'a Mapping,
        context: &Context<'a>,
        after: &'a Details,
    ) -> Result<Self, CallFailure> {
        let Some((call, _)) = &mapping.change else {
            return Err(refused("The booking system cannot change a booking.".into()));
        };
        let before = context.details.ok_or(CallFailure::NoEffect(Fault::NotBuilt))?;
        if let Some(fixed) = before.changed_fields(after).iter().find(|it| !mapping.can_change(it))
        {
            return Err(refused(format!("The booking system cannot change `{fixed}`.")));
        }
        if call.is_personal {
            context.check_guest_not_erased().map_err(CallFailure::Refused)?;
        }
        Ok(Self { mapping, call, before, after })
    }

    /// Whether the change keeps the times of a day ticket. Such a ticket shows its only day as the
    /// last one, so the end in `values` is the beginning of that day, and comes before the start.
    pub(super) fn keeps_day_ticket(
        &self,
        values: &Details,
        row: &BookingRow,
        context: &Context<'_>,
    ) -> bool {
        self.call.sends.has("starts_at")
            && self.after.ends_at.is_none()
            && row.booking.shown.last_day_surrounds(values.starts_at)
            && !self.sets_time(context)
    }

    fn sets_time(&self, context: &Context<'_>) -> bool {
        context.fields_to_set(self.after).into_iter().any(is_time)
    }

    /// The fields that the caller has not set, and in which the request may overwrite the booking.
    pub(super) fn unkept_fields(
        &self,
        row: &BookingRow,
        context: &Context<'_>,
    ) -> Vec<&'static str> {
        let is_unkept = |field: &&str| {
            !context.named.contains(field)
                && self.call.sends.has(field)
                && row.booking.shown.differs(field, self.after)
                && !context.can_keep(field, self.after)
        };
        let is_sent = self.before != self.after || !self.fields_to_restore(row, context).is_empty();
        CHANGEABLE.into_iter().filter(|_| is_sent).filter(is_unkept).collect()
    }

    /// Decides whether to send these `values`, by the `row` that the lookup before the call has
    /// found.
    pub(super) fn plan(
        &self,
        values: Details,
        row: &BookingRow,
        context: &Context<'_>,
    ) -> Result<ChangePlan, CallFailure> {
        let Self { before, after, .. } = *self;
        let to_restore = self.fields_to_restore(row, context);
        self.check_restorable(&to_restore)?;
        // Skip a change that alters nothing. A system may replace the booking at each change, and
        // no value would then tell the old booking from the new one.
        if before == after && to_restore.is_empty() {
            let was_unsent = !context.was_sent;
            let applied = AppliedChange::with_booking_id(Some(row.booking.booking_id.clone()));
            return Ok(ChangePlan::Skip(AppliedChange { was_unsent, ..applied }));
        }
        if self.call.sends.has("starts_at") {
            self.check_start_matches_end(&values, after)?;
        }
        if change_needs_approval(context, &row.booking.shown) {
            self.check_state_is_stored(row, context).map_err(CallFailure::NoEffect)?;
        }
        context
            .check_old_values_stored(&row.booking.shown, after)
            .map_err(CallFailure::NoEffect)?;
        Ok(ChangePlan::Send(values))
    }

    /// The fields that this change sets, and that staff have edited in the booking.
    fn edited_fields(&self, row: &BookingRow, context: &Context<'_>) -> Vec<&'static str> {
        let set = context.fields_to_set(self.after);
        let mut fields = row.booking.shown.differences(self.before);
        fields.retain(|field| set.contains(field));
        fields
    }

    /// A `PATCH` without a new value puts the edited fields back.
    pub(super) fn fields_to_restore(
        &self,
        row: &BookingRow,
        context: &Context<'_>,
    ) -> Vec<&'static str> {
        if self.before == self.after { self.edited_fields(row, context) } else { Vec::new() }
    }

    /// Holds back a change that may need approval until the key has the booking's earlier state.
    /// After the call, no lookup could tell that state from the effect of the change.
    fn check_state_is_stored(&self, row: &BookingRow, context: &Context<'_>) -> Result<(), Fault> {
        // A lagging search may hide an approval, after which the room decides about a move anew.
        let moves = self.sets_time(context);
        if moves && !context.was_sent && row.state == State::Pending && context.is_recent {
            return Err(Fault::NotListedYet);
        }
        let state = self.state_before_change(row, context);
        if state == context.before_change { Ok(()) } else { Err(Fault::StoreFirst(state)) }
    }

    /// Combines the state that the key has stored with the one that the row shows.
    fn state_before_change(&self, row: &BookingRow, context: &Context<'_>) -> BeforeChange {
        let has_approvals = self.mapping.booking.may_be_pending;
        let is_pending = row.state == State::Pending;
        let is_edited = self.edited_fields(row, context).iter().any(|field| *field != "note");
        let shown = match context.compare(&row.booking.shown) {
            ValuesComparison::Requested => BeforeChange::AsRequested,
            _ if is_edited && has_approvals => BeforeChange::Edited,
            _ => BeforeChange::Booked,
        };
        let may_ask_anew = has_approvals && !is_pending && shown == BeforeChange::AsRequested;
        match context.before_change {
            BeforeChange::Booked | BeforeChange::Edited if may_ask_anew && context.was_sent => {
                BeforeChange::AsRepeated
            }
            stored if context.was_sent => stored,
            _ if is_pending => BeforeChange::Pending,
            BeforeChange::Pending => shown,
            // Another replica may not show the edit yet.
            stored => stored.max(shown),
        }
    }

    /// Refuses if `[change]` cannot put one of these fields back.
    fn check_restorable(&self, fields: &[&str]) -> Result<(), CallFailure> {
        // A system that takes only the start moves the end by itself.
        let follows_start = |field| field == "ends_at" && fields.contains(&"starts_at");
        match fields
            .iter()
            .copied()
            .find(|field| !self.mapping.can_change(field) && !follows_start(*field))
        {
            Some(fixed) => Err(refused(format!(
                "The booking system shows another `{fixed}`, and cannot change it."
            ))),
            None => Ok(()),
        }
    }

    /// Refuses if the start to send does not belong to the end that the system shows. `ours` has
    /// the times of the reservation.
    fn check_start_matches_end(&self, sent: &Details, ours: &Details) -> Result<(), CallFailure> {
        let Some((start, end)) = sent.starts_at.zip(sent.ends_at) else { return Ok(()) };
        // Staff may have moved the booking or extended it, and nothing tells which.
        let is_guess = !self.mapping.booking.maps_field("starts_at")
            && ours.ends_at.is_some_and(|ours| ours != end);
        let shows = match (end < start, is_guess) {
            (true, _) => "an end before `starts_at`",
            (false, true) => "another `ends_at`, and no start",
            (false, false) => return Ok(()),
        };
        Err(refused(format!("The booking system shows {shows}.")))
    }
}
