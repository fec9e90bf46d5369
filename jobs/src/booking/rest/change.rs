//! Changes and cancels a booking.
//!
//! Both look the booking up first. Most systems name a booking by their own id, and some give the
//! id of a deleted booking to the next one. A repeated request would then hit another guest.

use entity::key::BeforeChange;
use entity::tables::reservation::Details;
use serde_json::{Value, json};

use super::mapping::MappedCall;
use super::pending::change_needs_approval;
use super::rows::{BookingRow, COMPARED_FIELDS, RowOwner, State};
use super::rules::{Response, RuleMeaning};
use super::template::VariableScope;
use super::{CallFailure, CallPurpose, RestBookingSystem};
use crate::booking::adapter::{Adapter as _, AppliedChange, Fault, Lookup, WriteReply};
use crate::booking::age::with_lookup_stamp;
use crate::booking::freshness::WriteHistory;
use crate::booking::{Booking, Context, Reason, Refusal, ValuesComparison};

impl RestBookingSystem {
    pub(super) async fn send_change(
        &self,
        context: &Context<'_>,
        key: &str,
        after: &Details,
    ) -> Result<WriteReply, CallFailure> {
        let (call, fields) = self
            .mapping
            .change
            .as_ref()
            .ok_or_else(|| refused("The booking system cannot change a booking.".into()))?;
        let before = context.details.ok_or(CallFailure::NoEffect(Fault::NotBuilt))?;
        let old = json!(before);
        let new = json!(after);
        let names =
            [&old, &new].into_iter().filter_map(Value::as_object).flat_map(|fields| fields.keys());
        let mut changed =
            names.filter(|name| *name != "client_reference" && old[name] != new[name]);
        if let Some(fixed) = changed.find(|name| !fields.contains(name)) {
            return Err(refused(format!("The booking system cannot change `{fixed}`.")));
        }
        if call.is_personal {
            context.check_guest_not_erased().map_err(CallFailure::Refused)?;
        }
        self.check_item_accepts(after, None)?;
        let (rows, context) = &self.find_before_write(context, &COMPARED_FIELDS).await?;
        let Some(row) = our_active_booking(rows, context)?.cloned() else {
            return Err(refused("The booking system no longer has this booking.".into()));
        };
        let differences = row.booking.shown.differences(before);
        let set = context.fields_to_set(after);
        let is_edited = differences.iter().any(|field| *field != "note" && set.contains(field));
        // After a change of nothing here, these fields are all that is left to do.
        let to_restore: Vec<_> = differences
            .into_iter()
            .filter(|field| before == after && set.contains(field))
            .collect();
        self.check_restorable(&to_restore)?;
        // A system may replace the booking at each change. After a change of nothing, no value
        // would tell the old booking from the new one.
        if before == after && to_restore.is_empty() {
            let was_unsent = !context.was_sent;
            let result = AppliedChange {
                was_unsent,
                ..AppliedChange::with_booking_id(Some(row.booking.booking_id))
            };
            return Ok(WriteReply::Done { status: 200, result });
        }
        let sent = row.booking.shown.values_to_send(after, &set);
        if call.sends.has("starts_at") {
            self.check_start_matches_end(&sent, after)?;
        }
        let is_pending = row.state == State::Pending;
        let may_wait = change_needs_approval(context, &row.booking.shown);
        // The search may not show the approval yet, and then the room decides about a move anew.
        let moves = set.iter().any(|field| field.ends_with("_at"));
        if may_wait && moves && !context.was_sent && is_pending && context.is_recent {
            return Err(CallFailure::NoEffect(Fault::NotListedYet));
        }
        let shown = match context.compare(&row.booking.shown) {
            ValuesComparison::Requested => BeforeChange::AsRequested,
            _ if is_edited && self.mapping.booking.may_be_pending => BeforeChange::Edited,
            _ => BeforeChange::Booked,
        };
        let may_ask_anew = self.mapping.booking.may_be_pending
            && !is_pending
            && shown == BeforeChange::AsRequested;
        let state = match context.before_change {
            BeforeChange::Booked | BeforeChange::Edited if may_ask_anew && context.was_sent => {
                BeforeChange::AsRepeated
            }
            stored if context.was_sent => stored,
            _ if is_pending => BeforeChange::Pending,
            BeforeChange::Pending => shown,
            // Another replica may not show the edit yet.
            stored => stored.max(shown),
        };
        if may_wait && state != context.before_change {
            return Err(CallFailure::NoEffect(Fault::StoreFirst(state)));
        }
        let scope = self.scope(context, Some(&sent));
        let response =
            self.send_write(&row, CallPurpose::Change, call, &scope, context, key).await?;
        let status = response.status;
        let reference = self.form_of(context.reference);
        // Some systems accept a change and ignore it. A body that is no booking says nothing.
        // Systems shorten texts, so a note may differ permanently.
        let still_differs = |row: &BookingRow| {
            let differences = row.booking.shown.differences(after);
            to_restore.iter().any(|field| *field != "note" && differences.contains(field))
        };
        let read =
            |body| self.mapping.booking.classify_row(body, &reference, &scope, &COMPARED_FIELDS);
        let (changed, stamp) = match response.body.map(read) {
            Some(Ok(RowOwner::We(row))) => (Some(*row), None),
            // The booking may have a new id.
            _ => {
                let (found, stamp) =
                    with_lookup_stamp(context.now_ms, self.find(context, &[])).await;
                (found.ok().flatten(), Some(stamp))
            }
        };
        let writes = WriteHistory { answered_at_ms: Some(context.now_ms), ..context.writes };
        let is_response = stamp.is_none();
        let is_believed = stamp.is_none_or(|stamp| writes.values_prove_change(stamp));
        match changed.clone().map(|row| row.into_lookup(context)) {
            Some(Lookup::Pending(Booking { booking_id, shown })) => {
                // The old value of a changed field confirms nothing, and a search may show any.
                let olds = [before, &row.booking.shown.values_to_send(before, &[])];
                let is_old = |field: &&str| {
                    !is_response || olds.iter().any(|old| !shown.differences(old).contains(field))
                };
                let hidden = Vec::from_iter(set.into_iter().filter(is_old));
                let booking = Booking { booking_id, shown: shown.without(&hidden) };
                return Ok(WriteReply::pending(status, booking, context));
            }
            Some(Lookup::Declined) => return Ok(WriteReply::Declined),
            _ => {}
        }
        let lacks_change =
            |row: &BookingRow| row.booking.shown.contradicts(before, after) || still_differs(row);
        if is_response && changed.as_ref().is_some_and(lacks_change) {
            return Ok(WriteReply::Unknown(Fault::NotShown));
        }
        // A response may show the cancelled predecessor, and a search may lag.
        let is_accepted = is_believed
            && changed.as_ref().is_some_and(|row| row.is_active() && !lacks_change(row));
        let waits = may_wait && context.before_change != BeforeChange::Pending;
        if !is_accepted && waits && self.mapping.booking.may_be_pending {
            let booking = Booking { shown: row.booking.shown.without(&set), ..row.booking };
            return Ok(WriteReply::Pending { status, booking, is_shown: false });
        }
        let booking_id = changed.filter(BookingRow::is_active).unwrap_or(row).booking.booking_id;
        Ok(WriteReply::Done { status, result: AppliedChange::with_booking_id(Some(booking_id)) })
    }

    fn can_change(&self, field: &str) -> bool {
        self.mapping.change.iter().flat_map(|(_, fields)| fields).any(|name| name == field)
    }

    /// Refuses if `[change]` cannot put one of these fields back.
    fn check_restorable(&self, fields: &[&str]) -> Result<(), CallFailure> {
        // A system that takes only the start moves the end by itself.
        let follows_start = |field| field == "ends_at" && fields.contains(&"starts_at");
        match fields.iter().copied().find(|field| !self.can_change(field) && !follows_start(*field))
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
        Err(refused(format!("The booking system shows {shows}. Nothing was sent.")))
    }

    pub(super) async fn send_cancellation(
        &self,
        context: &Context<'_>,
        key: &str,
    ) -> Result<WriteReply, CallFailure> {
        let Some(call) = &self.mapping.cancel else {
            return Err(refused(
                "Only staff can cancel this booking, in the booking system.".into(),
            ));
        };
        let rows = if self.mapping.has_find() {
            // Whatever else staff have entered, it must not keep the booking from being cancelled.
            self.find_before_write(context, &self.lagging_fields(context)).await?.0
        } else {
            vec![super::without_find::row_from_stored_id(context)?]
        };
        let Some(row) = our_active_booking(&rows, context)? else {
            let result = AppliedChange { was_absent: rows.is_empty(), ..AppliedChange::default() };
            return Ok(WriteReply::Done { status: 200, result });
        };
        // Our earlier request may have cancelled ours, and staff may have made this one since.
        if context.was_sent && context.booking_id.is_some() && !row.has_id(context.booking_id) {
            return Err(CallFailure::NoEffect(Fault::OtherBooking));
        }
        let scope = self.scope(context, context.details);
        let response =
            match self.send_write(row, CallPurpose::Cancel, call, &scope, context, key).await {
                // Nothing was sent. Without a stand-in, nobody could cancel this booking any more.
                Err(CallFailure::NoEffect(Fault::Expression)) if context.is_erased() => {
                    let contact =
                        json!({"contact": {"email": "erased@example.invalid", "phone": "0"}});
                    let scope = scope.union(&VariableScope::of(&contact));
                    self.send_write(row, CallPurpose::Cancel, call, &scope, context, key).await?
                }
                result => result?,
            };
        if rows.len() > 1 {
            return Err(CallFailure::Unknown(Fault::OtherBooking));
        }
        Ok(WriteReply::Done { status: response.status, result: AppliedChange::default() })
    }

    /// Like [`Self::find_all`], before a write. It also returns the context at the time that the
    /// search speaks for. Nothing with an effect has been sent if this fails.
    async fn find_before_write<'a>(
        &self,
        context: &Context<'a>,
        needed: &[&str],
    ) -> Result<(Vec<BookingRow>, Context<'a>), CallFailure> {
        let (found, stamp) =
            with_lookup_stamp(context.now_ms, self.find_all(context, needed)).await;
        let context = context.as_of(stamp);
        let why = match found {
            Ok(_) if !stamp.may_write_to_id() => Fault::Cached,
            Ok(_) if !stamp.may_prepare_mapped_write(&context.writes) => Fault::Outdated,
            Ok(rows) if self.may_be_outdated(&rows, &context) => Fault::NotListedYet,
            Ok(rows) if rows.iter().any(|row| row.is_relevant_to(context.booking_id)) => {
                return Ok((rows, context));
            }
            Ok(_) if self.is_absence_an_error(&context) => Fault::Missing,
            Err(CallFailure::Unknown(why)) => why,
            other => return other.map(|_| (Vec::new(), context)),
        };
        Err(CallFailure::NoEffect(why))
    }

    /// Whether the search may not show the new booking yet, or shows it as it was before our last
    /// change. That change may have left a predecessor, and then the stored id may be the
    /// predecessor's too.
    pub(super) fn may_be_outdated(&self, rows: &[BookingRow], context: &Context<'_>) -> bool {
        let is_current = |row: &BookingRow| match context.was_changed {
            true => shows_last_change(row, context, &self.lagging_fields(context)),
            false => row.is_relevant_to(context.booking_id),
        };
        context.is_recent && !rows.iter().any(is_current)
    }

    /// The fields that the search may still show as they were before a change of ours.
    fn lagging_fields(&self, context: &Context<'_>) -> Vec<&'static str> {
        let may_lag = |field: &&str| self.can_change(field) && context.may_lag_in(field);
        COMPARED_FIELDS.into_iter().filter(may_lag).collect()
    }

    /// Returns the response if it means `done`.
    async fn send_write(
        &self,
        row: &BookingRow,
        purpose: CallPurpose,
        call: &MappedCall,
        scope: &VariableScope,
        context: &Context<'_>,
        key: &str,
    ) -> Result<Response, CallFailure> {
        let scope = scope.union(&VariableScope::of(
            &json!({"key": key, "booking_id": row.booking.booking_id, "row": row.json}),
        ));
        match self.send_with_login(purpose, call, &scope, context).await? {
            (RuleMeaning::Done, response) => Ok(response),
            _ => Err(CallFailure::Unknown(Fault::Unreadable(None))),
        }
    }
}

fn refused(detail: String) -> CallFailure {
    CallFailure::Refused(Refusal::before_sending(Reason::Other, detail))
}

/// The booking that is active. Of several, only the one with the stored id is ours.
fn our_active_booking<'a>(
    rows: &'a [BookingRow],
    context: &Context<'_>,
) -> Result<Option<&'a BookingRow>, CallFailure> {
    if rows.len() <= 1 {
        return Ok(rows.first().filter(|row| row.is_active()));
    }
    let named = rows.iter().find(|row| row.has_id(context.booking_id));
    named.map(Some).ok_or(CallFailure::NoEffect(Fault::SEVERAL_BOOKINGS))
}

/// Whether the row is the booking as our last change has left it. Our own earlier request may have
/// cancelled it since, or changed it again.
fn shows_last_change(row: &BookingRow, context: &Context<'_>, lagging: &[&str]) -> bool {
    let shows =
        |values| !row.booking.shown.differences(values).iter().any(|field| lagging.contains(field));
    (row.is_active() || context.was_sent)
        && row.has_id(context.booking_id)
        && (context.details.is_none_or(shows)
            || (context.was_sent && context.changed_to.is_some_and(shows)))
}
