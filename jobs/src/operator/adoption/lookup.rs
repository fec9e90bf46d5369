//! Asks the booking system for the booking to adopt.

use entity::key::Record;
use entity::tables::reservation::Details;

use super::{AdoptableKey, Adopter, Adoption, AdoptionError, Source, values};
use crate::booking::adapter::{Fault, Lookup};
use crate::booking::freshness::LookupStamp;
use crate::booking::shown::Shown;
use crate::booking::{Booking, Context, is_same_id, lookups};
use crate::operator::OperatorError;

/// An active booking.
pub(super) struct FoundBooking {
    pub(super) booking_id: String,
    pub(super) shown: Shown,
    /// All values, if the system also shows the item and the guest.
    pub(super) described: Option<Details>,
    /// Another booking has the same reference, and nothing shows which of them is the copy.
    pub(super) may_be_copy: bool,
}

/// What a search by the reference alone finds.
enum SameReference {
    Nothing,
    Only(String),
    Several,
}

impl Adopter<'_> {
    pub(super) async fn find_booking(
        &self,
        adoption: &Adoption,
        reference: &str,
        key: Option<&AdoptableKey>,
    ) -> Result<FoundBooking, AdoptionError> {
        let properties = self.system.properties();
        let searched = values::for_lookup(adoption, key.map(|key| &key.request));
        if properties.searches_by_period
            && searched.as_ref().is_none_or(|it| it.starts_at.is_none())
        {
            return Err(AdoptionError::NeedsStart);
        }
        // A mapping shows neither the item nor the guest, and may search by the item.
        if properties.is_mapping && searched.is_none() {
            return Err(OperatorError::NotDescribed.into());
        }
        let chosen_id = adoption.booking_id().filter(|_| properties.has_stable_ids);
        let is_seen_by_operator = matches!(adoption.source, Source::Operator { .. });
        let context = Context {
            booking_id: adoption.booking_id().filter(|_| is_seen_by_operator),
            known_booking_id: chosen_id,
            awaits_decision: true,
            ..Context::of(reference, searched.as_ref(), None)
        };
        let key = key.map(|key| &key.record);
        let found = active_booking(self.fresh_lookup(&context, key).await?);
        if let Some(wanted) = chosen_id
            && let Err(
                AdoptionError::NoBooking
                | AdoptionError::NoAnswer(Fault::Missing | Fault::OtherBooking),
            ) = found
        {
            self.ensure_no_copy(wanted, &context, key).await?;
        }
        if matches!(found, Err(AdoptionError::NoBooking))
            && properties.searches_by_period
            && searched.as_ref().is_some_and(|it| self.lacks_required_end(it))
        {
            return Err(AdoptionError::NoBookingWithoutEnd);
        }
        let Booking { booking_id, shown } = found?;
        if adoption.booking_id().is_some_and(|given| !is_same_id(given, &booking_id)) {
            return Err(OperatorError::NoSuchBooking(format!("it has {booking_id}")).into());
        }
        // A caller's id is that of the original. An operator may have picked a copy in the export.
        let may_be_copy = is_seen_by_operator
            && chosen_id.is_some()
            && match self.search_without_id(&context, key).await? {
                SameReference::Nothing => false,
                SameReference::Only(id) => !is_same_id(&id, &booking_id),
                SameReference::Several => true,
            };
        if properties.is_mapping {
            // A mapping may have put our reference or the guest's data into the note.
            let shown = shown.without_note();
            return Ok(FoundBooking { booking_id, shown, described: None, may_be_copy });
        }
        let now_ms = key.map_or(0, |key| key.now_ms);
        let (described, stamp) = lookups::describe(&*self.system, reference, now_ms).await;
        self.ensure_lookup_is_fresh(stamp, key).await?;
        let described = described.map_err(AdoptionError::NoAnswer)?;
        // Another author's adapter may show its values only in the description.
        let shown = match &described {
            Some(all) if shown == Shown::default() => {
                Shown::read(serde_json::json!(all).to_string().as_bytes())
            }
            Some(_) | None => shown,
        };
        Ok(FoundBooking { booking_id, shown, described, may_be_copy })
    }

    fn lacks_required_end(&self, searched: &Details) -> bool {
        searched.ends_at.is_none() && self.system.item_requires(&searched.item_code, "ends_at")
    }

    /// Looks for other bookings with the reference of one that is not shown. A plain "no booking"
    /// would send the operator to the export, where a copy looks like the booking to adopt.
    async fn ensure_no_copy(
        &self,
        wanted: &str,
        context: &Context<'_>,
        key: Option<&Record>,
    ) -> Result<(), AdoptionError> {
        let other = match self.search_without_id(context, key).await? {
            SameReference::Nothing => return Ok(()),
            SameReference::Only(other) => Some(other),
            SameReference::Several => None,
        };
        // The first search has lagged.
        if other.as_ref().is_some_and(|other| is_same_id(other, wanted)) {
            return Err(AdoptionError::NoAnswer(Fault::NotListedYet));
        }
        Err(AdoptionError::OnlyCopy { wanted: wanted.to_owned(), other })
    }

    async fn search_without_id(
        &self,
        context: &Context<'_>,
        key: Option<&Record>,
    ) -> Result<SameReference, AdoptionError> {
        let any_id = Context { booking_id: None, known_booking_id: None, ..*context };
        Ok(match self.fresh_lookup(&any_id, key).await? {
            Lookup::Found(only) | Lookup::Pending(only) => SameReference::Only(only.booking_id),
            Lookup::Unknown(why) if why == Fault::SEVERAL_BOOKINGS => SameReference::Several,
            Lookup::Unknown(why) => return Err(AdoptionError::NoAnswer(why)),
            _ => SameReference::Nothing,
        })
    }

    async fn fresh_lookup(
        &self,
        context: &Context<'_>,
        key: Option<&Record>,
    ) -> Result<Lookup, AdoptionError> {
        let now_ms = key.map_or(0, |key| key.now_ms);
        let (found, stamp) = lookups::look_up(&*self.system, context, now_ms).await;
        self.ensure_lookup_is_fresh(stamp, key).await?;
        Ok(found)
    }

    /// Refuses a lookup that may show a booking which has since been changed or cancelled.
    async fn ensure_lookup_is_fresh(
        &self,
        stamp: LookupStamp,
        key: Option<&Record>,
    ) -> Result<(), AdoptionError> {
        let cancelled_at_ms = match key {
            Some(key) if self.operator.may_be_cancelled(key).await? => {
                self.operator.last_call_ms(key)
            }
            Some(_) | None => None,
        };
        if !stamp.may_adopt(cancelled_at_ms, self.operator.settings.timing.in_flight_window_ms()) {
            return Err(AdoptionError::NoAnswer(Fault::Cached));
        }
        Ok(())
    }
}

fn active_booking(found: Lookup) -> Result<Booking, AdoptionError> {
    match found {
        Lookup::Found(booking) => Ok(booking),
        Lookup::Pending(_) => Err(AdoptionError::WaitsForApproval),
        Lookup::Unknown(why) => Err(AdoptionError::NoAnswer(why)),
        Lookup::NotFound
        | Lookup::Spent
        | Lookup::Held
        | Lookup::HoldCancelled
        | Lookup::Refused(_)
        | Lookup::Declined
        | Lookup::Lost => Err(AdoptionError::NoBooking),
    }
}
