//! Decides what a change has done, once a rule has called its response `done`. These functions make
//! no call.

use entity::key::BeforeChange;

use super::change_plan::RequestedChange;
use super::pending::change_needs_approval;
use super::rows::BookingRow;
use crate::booking::adapter::{AppliedChange, Fault, Lookup, WriteReply};
use crate::booking::freshness::{LookupStamp, WriteHistory};
use crate::booking::{Booking, Context};

/// Our booking as the system shows it after the call.
pub(super) struct ChangedRow {
    pub(super) row: BookingRow,
    pub(super) source: RowSource,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RowSource {
    Response,
    Lookup(LookupStamp),
}

/// What a [`ChangedRow`] proves.
enum Evidence {
    Applied,
    Pending(Booking),
    Declined,
    /// The system has accepted the call, but responds with other values.
    Ignored,
    /// A response may show the cancelled predecessor, and a search may lag.
    Inconclusive,
}

impl RequestedChange<'_> {
    /// Builds the result for the engine. `old` is the row from before the call.
    pub(super) fn reply(
        &self,
        status: u16,
        old: &BookingRow,
        changed: Option<&ChangedRow>,
        context: &Context<'_>,
    ) -> WriteReply {
        let may_await_approval = self.mapping.booking.may_be_pending
            && context.before_change != BeforeChange::Pending
            && change_needs_approval(context, &old.booking.shown);
        match changed.map_or(Evidence::Inconclusive, |new| self.evidence(old, new, context)) {
            Evidence::Pending(booking) => WriteReply::pending(status, booking, context),
            Evidence::Declined => WriteReply::Declined,
            Evidence::Ignored => WriteReply::Unknown(Fault::NotShown),
            Evidence::Inconclusive if may_await_approval => {
                let booking = without_fields(&old.booking, &context.fields_to_set(self.after));
                WriteReply::Pending { status, booking, is_shown: false }
            }
            Evidence::Applied | Evidence::Inconclusive => {
                let active = changed.map(|new| &new.row).filter(|row| row.is_active());
                let id = active.unwrap_or(old).booking.booking_id.clone();
                // A search may lag, and staff may have set the other fields.
                let response = changed.filter(|new| new.source == RowSource::Response);
                let shown = response.map(|new| new.row.booking.shown.clone()).unwrap_or_default();
                let shown = shown.only(&context.written_fields(self.after));
                let result = AppliedChange::showing(Booking { booking_id: id, shown });
                WriteReply::Done { status, result }
            }
        }
    }

    fn evidence(&self, old: &BookingRow, new: &ChangedRow, context: &Context<'_>) -> Evidence {
        match new.row.clone().into_lookup(context) {
            Lookup::Pending(booking) => {
                let stale = self.possibly_stale_fields(old, new, context);
                return Evidence::Pending(without_fields(&booking, &stale));
            }
            Lookup::Declined => return Evidence::Declined,
            _ => {}
        }
        let lacks_change = self.lacks_change(old, &new.row, context);
        let writes = WriteHistory { answered_at_ms: Some(context.now_ms), ..context.writes };
        match new.source {
            RowSource::Response if lacks_change => Evidence::Ignored,
            RowSource::Lookup(stamp) if !writes.values_prove_change(stamp) => {
                Evidence::Inconclusive
            }
            _ if new.row.is_active() && !lacks_change => Evidence::Applied,
            _ => Evidence::Inconclusive,
        }
    }

    fn lacks_change(&self, old: &BookingRow, new: &BookingRow, context: &Context<'_>) -> bool {
        let differences = new.booking.shown.differences(self.after);
        // Systems shorten texts, so a note may differ permanently.
        let still_differs = self
            .fields_to_restore(old, context)
            .iter()
            .any(|field| *field != "note" && differences.contains(field));
        new.booking.shown.contradicts(self.before, self.after) || still_differs
    }

    /// The changed fields whose values in a pending row must not count as the system's adjustment:
    /// in a response those that still have an old value, and in a search all of them.
    fn possibly_stale_fields(
        &self,
        old: &BookingRow,
        new: &ChangedRow,
        context: &Context<'_>,
    ) -> Vec<&'static str> {
        let mut fields = context.fields_to_set(self.after);
        if new.source == RowSource::Response {
            let shown = &new.row.booking.shown;
            let versions = [self.before, &old.booking.shown.values_to_send(self.before, &[])];
            fields.retain(|field| versions.iter().any(|it| !shown.differences(it).contains(field)));
        }
        fields
    }
}

fn without_fields(booking: &Booking, fields: &[&str]) -> Booking {
    let Booking { booking_id, shown } = booking.clone();
    Booking { booking_id, shown: shown.without(fields) }
}
