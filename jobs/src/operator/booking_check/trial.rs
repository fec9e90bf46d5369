//! What the check remembers about each booking that it asks for.

use std::collections::BTreeSet;

use entity::extras::Extras;
use entity::tables::reservation::Details;

use crate::booking::adapter::WriteReply;
use crate::booking::shown::Shown;
use crate::booking::{Booking, Context};

/// A reference that the check tries to book.
pub(super) struct TrialBooking {
    pub(super) reference: String,
    pub(super) details: Details,
    pub(super) extras: Extras,
    /// The ids of its bookings. There should be one.
    pub(super) ids: BTreeSet<String>,
    /// The ids that have left `ids`, because a cancellation was reported as done.
    pub(super) cancelled_ids: BTreeSet<String>,
    /// A request that may have booked was sent, and the cleanup has to deal with it.
    pub(super) may_exist: bool,
    /// The repetition has an unknown outcome, so it may have made a booking that `ids` lacks.
    pub(super) may_have_unnamed_copy: bool,
    /// The response says that nothing was booked.
    pub(super) was_declined: bool,
    /// The response is a final no.
    pub(super) was_refused: bool,
    /// A lookup has shown it, so "not found" means that it is gone.
    pub(super) was_found: bool,
    /// A cancellation has reached it, so a later one may get 404.
    pub(super) was_cancelled: bool,
    /// A change was made, which may have given the booking a new id.
    pub(super) was_changed: bool,
    /// The last lookup before its cancellation showed that it waits for approval.
    pub(super) is_pending: bool,
    /// What the last lookup that found it has shown.
    pub(super) shown: Shown,
}

impl TrialBooking {
    pub(super) fn new(details: &Details, extras: &Extras) -> Self {
        Self {
            reference: new_key(),
            details: details.clone(),
            extras: extras.clone(),
            ids: BTreeSet::new(),
            cancelled_ids: BTreeSet::new(),
            may_exist: false,
            may_have_unnamed_copy: false,
            was_declined: false,
            was_refused: false,
            was_found: false,
            was_cancelled: false,
            was_changed: false,
            is_pending: false,
            shown: Shown::default(),
        }
    }

    pub(super) fn context(&self) -> Context<'_> {
        let booking_id = self.ids.first().map(String::as_str);
        Context {
            details: Some(&self.details),
            extras: &self.extras,
            booking_id,
            is_recent: !self.was_found,
            ..Context::new(&self.reference)
        }
    }

    pub(super) fn record_booking_id(&mut self, result: &WriteReply<Booking>) {
        if let WriteReply::Done { result: booking, .. } | WriteReply::Pending { booking, .. } =
            result
        {
            self.ids.insert(booking.booking_id.clone());
        }
    }
}

pub(super) fn new_key() -> String {
    uuid::Uuid::now_v7().to_string()
}
