//! Changes and cancels a booking.
//!
//! Both look the booking up first. Most systems name a booking by their own id, and some give the
//! id of a deleted booking to the next one. A repeated request would then hit another guest.

use std::sync::Once;

use entity::tables::reservation::Details;
use serde_json::{Value, json};

use super::change_plan::{ChangePlan, RequestedChange, overwrites};
use super::change_reply::{ChangedRow, RowSource};
use super::mapping::MappedCall;
use super::request::RequestContent;
use super::rows::{BookingRow, COMPARED_FIELDS, RowOwner};
use super::rules::{Response, RuleMeaning};
use super::template::VariableScope;
use super::{CallFailure, CallPurpose, RestBookingSystem, refused};
use crate::booking::Context;
use crate::booking::adapter::{Adapter as _, AppliedChange, Fault, WriteReply};
use crate::booking::age::with_lookup_stamp;

impl RestBookingSystem {
    pub(super) async fn send_change(
        &self,
        context: &Context<'_>,
        key: &str,
        after: &Details,
    ) -> Result<WriteReply, CallFailure> {
        let change = RequestedChange::new(&self.mapping, context, after)?;
        self.check_item_accepts(after, None)?;
        let (rows, context) = &self.find_before_write(context, &COMPARED_FIELDS).await?;
        let Some(row) = our_active_booking(rows, context)? else {
            return Err(refused(
                "The booking system's search shows no active booking for this reservation. Staff \
                 may have cancelled or moved it. Ask them first, because a new reservation could \
                 book twice."
                    .into(),
            ));
        };
        let mut values = row.booking.shown.values_to_send(after, &context.written_fields(after));
        if change.keeps_day_ticket(&values, row, context)
            && self.can_send_start_as_end(change.call, &values, row, context, key).await?
        {
            values.ends_at = values.starts_at;
        }
        for field in change.unkept_fields(row, context) {
            // Without a time of ours, the mapping may let the system keep or derive its own.
            let is_left_to_system =
                row.booking.shown.differences(after).iter().all(|it| *it != field)
                    && !self.sends_null_for_time(change.call, &values, row, context, key).await?;
            if !is_left_to_system {
                return Err(overwrites(field));
            }
        }
        let values = match change.plan(values, row, context)? {
            ChangePlan::Send(values) => values,
            ChangePlan::Skip(result) => return Ok(WriteReply::Done { status: 200, result }),
        };
        let scope = self.scope(context, Some(&values));
        let response =
            self.send_write(row, CallPurpose::Change, change.call, &scope, context, key).await?;
        let changed = self.read_changed_row(response.body, &scope, context).await;
        Ok(change.reply(response.status, row, changed.as_ref(), context))
    }

    /// Whether the start of a day ticket can stand for its end. That invents no time if it builds
    /// the same request as the end that was read, because the mapping sends days, or as a null end,
    /// because the mapping itself falls back on the start.
    async fn can_send_start_as_end(
        &self,
        call: &MappedCall,
        values: &Details,
        row: &BookingRow,
        context: &Context<'_>,
        key: &str,
    ) -> Result<bool, CallFailure> {
        let ends = [values.starts_at, values.ends_at, None];
        let values = ends.map(|ends_at| Details { ends_at, ..values.clone() });
        let [with_start, with_shown, with_null] =
            self.build_changes(call, values, row, context, key).await?;
        let can_send =
            with_start.is_some() && (with_start == with_shown || with_start == with_null);
        if can_send && with_start != with_null {
            warn_once_of_start_as_end();
        }
        Ok(can_send)
    }

    /// Whether the request has a null in place of a time that the booking has, and so erases it.
    async fn sends_null_for_time(
        &self,
        call: &MappedCall,
        values: &Details,
        row: &BookingRow,
        context: &Context<'_>,
        key: &str,
    ) -> Result<bool, CallFailure> {
        let (_, start, end) = row.booking.shown.quantity_and_period();
        // A day ticket shows its only day as the last one.
        let old_start = context.details.and_then(|before| before.starts_at);
        let end = end.filter(|_| !row.booking.shown.last_day_surrounds(old_start));
        let filled = Details {
            starts_at: values.starts_at.or(start),
            ends_at: values.ends_at.or(end),
            ..values.clone()
        };
        let built = self.build_changes(call, [values.clone(), filled], row, context, key).await?;
        let [sent, kept] = built.map(|request| request.map(|it| it.count_nulls()));
        Ok(sent.zip(kept).is_some_and(|(sent, kept)| sent > kept))
    }

    /// Builds the request of a change for each of these values, in order to compare them.
    async fn build_changes<const N: usize>(
        &self,
        call: &MappedCall,
        values: [Details; N],
        row: &BookingRow,
        context: &Context<'_>,
        key: &str,
    ) -> Result<[Option<RequestContent>; N], CallFailure> {
        let token = match &self.session {
            Some(session) => {
                Some(session.token(context.reference).await.map_err(CallFailure::NoEffect)?)
            }
            None => None,
        };
        Ok(values.map(|values| {
            let scope = write_scope(&self.scope(context, Some(&values)), row, key);
            let (request, _) = self.build_request(call, &scope, token.as_ref(), context);
            RequestContent::of(request.ok()?)
        }))
    }

    /// Reads the booking from the response to a change. If the body is no booking, it looks the
    /// booking up, because the change may have given it a new id.
    async fn read_changed_row(
        &self,
        body: Option<Value>,
        scope: &VariableScope,
        context: &Context<'_>,
    ) -> Option<ChangedRow> {
        let reference = self.form_of(context.reference);
        let read =
            |body| self.mapping.booking.classify_row(body, &reference, scope, &COMPARED_FIELDS);
        if let Some(Ok(RowOwner::We(row))) = body.map(read) {
            return Some(ChangedRow { row: *row, source: RowSource::Response });
        }
        let (found, stamp) = with_lookup_stamp(context.now_ms, self.find(context, &[])).await;
        found.ok().flatten().map(|row| ChangedRow { row, source: RowSource::Lookup(stamp) })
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
        let may_lag = |field: &&str| self.mapping.can_change(field) && context.may_lag_in(field);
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
        let scope = write_scope(scope, row, key);
        match self.send_with_login(purpose, call, &scope, context).await? {
            (RuleMeaning::Done, response) => Ok(response),
            _ => Err(CallFailure::Unknown(Fault::Unreadable(None))),
        }
    }
}

/// Asks only for a check, because a correct mapping can also treat a null end differently.
fn warn_once_of_start_as_end() {
    static WARNED: Once = Once::new();
    WARNED.call_once(|| {
        tracing::warn!(
            "in a change that keeps a day ticket's times, `ends_at` is the ticket's start. A null \
             `ends_at` would not build the same request, so check that `[change]` suits both \
             (docs/reference/mapping-changes.md#day-tickets)"
        );
    });
}

/// Adds the names that only a change and a cancellation have.
fn write_scope(scope: &VariableScope, row: &BookingRow, key: &str) -> VariableScope {
    let names = json!({"key": key, "booking_id": row.booking.booking_id, "row": row.json});
    scope.union(&VariableScope::of(&names))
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
