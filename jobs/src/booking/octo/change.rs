//! Changes a booking. Suppliers show an accepted change in their own way: they trim texts, and name
//! the opening time instead of the visitor's. So only what is booked decides whether the change was
//! made: the units and the availability.

use entity::tables::reservation::Details;
use reqwest::Method;
use serde_json::{Value, json};

use super::catalogue::RequestedUnits;
use super::errors::{classify_error, is_gone};
use super::messages::Booking;
use super::{OctoBookingSystem, shown_values, to_lookup};
use crate::booking::adapter::{AppliedChange, Fault, Lookup, WriteReply};
use crate::booking::age::with_lookup_stamp;
use crate::booking::shown::is_same_text;
use crate::booking::{Context, Reason, Refusal};

impl OctoBookingSystem {
    /// Sends only what differs from the booking. Its units keep their ids. Until the change itself
    /// is sent, nothing has an effect.
    pub(super) async fn change_booking(
        &self,
        context: &Context<'_>,
        details: &Details,
    ) -> WriteReply {
        let Context { reference, extras, .. } = *context;
        let (found, stamp) = with_lookup_stamp(context.now_ms, self.find(reference)).await;
        let before = match found {
            Ok(_) if !stamp.may_skip_write(&context.writes) => {
                return WriteReply::NoEffect(Fault::Outdated);
            }
            Ok(Some(booking)) => booking,
            Ok(None) => return WriteReply::Refused(Refusal::with_status(404)),
            Err(why) => return WriteReply::NoEffect(why),
        };
        match to_lookup(&before) {
            Lookup::Found(_) => {}
            // The supplier still decides about an earlier change.
            Lookup::Pending(_) | Lookup::Unknown(_) => {
                return WriteReply::NoEffect(Fault::EarlierChangeUndecided);
            }
            _ => return WriteReply::Refused(Refusal::with_status(200)),
        }
        let catalogue = match self.catalogue().await {
            Ok(catalogue) => catalogue,
            Err(why) => return WriteReply::NoEffect(why),
        };
        let Some(item) = catalogue.find(&details.item_code) else {
            return WriteReply::NoEffect(Fault::NotInCatalogue);
        };
        let set = context.fields_to_set(details);
        let shown = shown_values(&before, &item.schedule);
        let (requested, kept) = (details, shown.values_to_send(details, &set));
        // Send no `starts_at` for an item without dates, even if its booking shows one.
        let details = &Details { starts_at: details.starts_at.and(kept.starts_at), ..kept };

        let units = before.active_units();
        let quantity = i64::from(details.quantity);
        let more = quantity - unit_count(&before);
        // The booking may show no time that we can read, and staff may have moved it.
        let moves = set.contains(&"starts_at")
            && !item.is_booked_for(&before.booked_availability(), details.starts_at);
        let is_noted = !set.contains(&"note") || shown.matches("note", details) == Some(true);
        if more == 0 && !moves && is_noted {
            return WriteReply::Done {
                status: 200,
                result: AppliedChange::with_booking_id(Some(before.id)),
            };
        }
        if more > 0
            && item.names_units
            && let Err(refusal) = context.check_guest_not_erased()
        {
            return WriteReply::Refused(refusal);
        }
        if let Err(why) = context.check_old_values_stored(&shown, requested) {
            return WriteReply::NoEffect(why);
        }
        let mut body = json!({});
        if !is_noted {
            // Many suppliers ignore null.
            body["notes"] = details.note.as_deref().unwrap_or_default().into();
        }
        if more != 0 {
            if let Err(refusal) = item.check_quantity(quantity) {
                return WriteReply::Refused(refusal);
            }
            let kept = units.iter().map(|unit| json!({"uuid": unit.uuid, "unitId": unit.unit_id}));
            let new = std::iter::repeat_with(|| item.unit(details, extras));
            body["unitItems"] =
                kept.chain(new).take(usize::try_from(quantity).unwrap_or(0)).collect();
        }
        let mut chosen = None;
        if moves || more > 0 {
            let wanted =
                RequestedUnits { total: quantity, more: if moves { quantity } else { more } };
            match self.availability(item, details.starts_at, wanted).await {
                Ok(found) => chosen = found.filter(|_| moves),
                Err(result) => return result,
            }
        }
        if moves {
            body["availabilityId"] = json!(chosen.as_ref().map(|chosen| &chosen.id));
        }

        if let Err(why) = context.before_write.check().await {
            return WriteReply::NoEffect(why);
        }
        let (mut status, mut after) = match self.send_change(context, &body).await {
            Ok(changed) => changed,
            Err(result) => return result,
        };
        let booked = after.booked_availability();
        let shows_nothing = booked.id.is_none() && booked.local_date_time_start.is_none();
        let is_moved = |chosen| {
            shows_nothing
                || item.is_same_availability(&booked, chosen)
                || item.is_booked_for(&booked, details.starts_at)
        };
        if unit_count(&after) != quantity || !chosen.as_ref().is_none_or(is_moved) {
            return WriteReply::Unknown(Fault::NotShown);
        }
        // A new note may be shown in another form, but one that is still shown was not removed.
        let removes_note = !is_noted && is_same_text(details.note.as_deref(), None);
        let keeps_note = |after: &Booking| {
            removes_note
                && !is_same_text(note(after), None)
                && is_same_text(note(after), note(&before))
        };
        if keeps_note(&after) {
            // Some suppliers ignore an empty text instead. The deadline limits only the first write.
            if context.before_write.check().await == Err(Fault::LeaseTooShort) {
                return WriteReply::Unknown(Fault::LeaseTooShort);
            }
            (status, after) = match self.send_change(context, &json!({"notes": null})).await {
                Ok(changed) => changed,
                Err(result) => return result,
            };
        }
        if keeps_note(&after) {
            if more == 0 && !moves {
                let detail = Some("The booking system keeps the old note.".into());
                return WriteReply::Refused(Refusal {
                    detail,
                    reason: Some(Reason::Other),
                    ..Refusal::with_status(status)
                });
            }
            tracing::warn!(
                %reference, "the supplier has changed the booking, but keeps its old note"
            );
        }
        WriteReply::Done { status, result: AppliedChange::with_booking_id(Some(after.id)) }
    }

    /// Returns the status of the response, and the booking after the change.
    async fn send_change(
        &self,
        context: &Context<'_>,
        body: &Value,
    ) -> Result<(u16, Booking), WriteReply> {
        let reference = context.reference;
        let request = self.request(Method::PATCH, &["bookings", reference], reference).json(body);
        let reply =
            self.client.send_instrumented("change", request).await.map_err(WriteReply::from)?;
        match Self::parse_booking(&reply, reference) {
            Some(Ok(after)) => match to_lookup(&after) {
                Lookup::Found(_) => Ok((reply.status, after)),
                Lookup::Pending(mut booking) => {
                    // It may show the old values until the supplier decides.
                    let set = context.changed_to.map(|after| context.fields_to_set(after));
                    booking.shown = booking.shown.without(&set.unwrap_or_default());
                    Err(WriteReply::pending(reply.status, booking, context))
                }
                _ => Err(WriteReply::Unknown(Fault::Undecided)),
            },
            Some(Err(why)) => Err(WriteReply::Unknown(why)),
            // The engine finds out by a lookup what became of it.
            None if is_gone(&reply) => Err(WriteReply::Refused(Refusal::with_status(reply.status))),
            None => Err(classify_error(&reply)),
        }
    }
}

fn unit_count(booking: &Booking) -> i64 {
    i64::try_from(booking.active_units().len()).unwrap_or(i64::MAX)
}

fn note(booking: &Booking) -> Option<&str> {
    booking.notes.as_ref()?.as_deref()
}
