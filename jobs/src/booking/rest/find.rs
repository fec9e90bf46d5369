//! Looks a booking up. "Absent" lets the engine book again, so it needs a response that is complete
//! and in which every row could be read.

use serde_json::Value;

use super::rows::{BookingRow, RowOwner};
use super::rules::{Response, RuleMeaning};
use super::template::{Template, VariableScope};
use super::{CallFailure, CallPurpose, MappingError, RestBookingSystem, advice, paging};

use crate::booking::adapter::{Adapter as _, Fault};
use crate::booking::{Context, transcript};

/// Evaluates the field `rows` of a rule.
pub(super) fn read_rows(rows: &Template, response: &Response) -> Result<Vec<Value>, CallFailure> {
    let list = |value| if let Value::Array(rows) = value { Some(rows) } else { None };
    rows.evaluate_as(&response.scope, "a list", list)
        .map_err(|error| response.report_expression_failure(error))
}

impl RestBookingSystem {
    /// The booking of the reference: the one that is active, or else one that has ended. `None`:
    /// there is certainly none. Of the fields in [`super::rows::COMPARED_FIELDS`], the `needed`
    /// ones must be readable.
    pub(super) async fn find(
        &self,
        context: &Context<'_>,
        needed: &[&str],
    ) -> Result<Option<BookingRow>, CallFailure> {
        let mut rows = self.find_all(context, needed).await?;
        if rows.len() > 1 {
            return Err(CallFailure::Unknown(Fault::SEVERAL_BOOKINGS));
        }
        Ok(rows.pop())
    }

    /// All bookings of the reference that are active, or else one that has ended.
    pub(super) async fn find_all(
        &self,
        context: &Context<'_>,
        needed: &[&str],
    ) -> Result<Vec<BookingRow>, CallFailure> {
        let call = self.mapping.find.as_ref().ok_or(CallFailure::NoEffect(Fault::NoFind))?;
        let scope = self.scope(context, context.details);
        let (meaning, response) = self
            .send_with_login(CallPurpose::LookUp, call, &scope, &Context::new(context.reference))
            .await?;
        let reference = self.form_of(context.reference);
        let (mut rows, complete) = match meaning {
            RuleMeaning::Absent => return Ok(Vec::new()),
            RuleMeaning::List { rows, complete, .. } => (read_rows(rows, &response)?, complete),
            other => {
                let row = self
                    .read_single_booking(other, &response, &reference, &scope, needed)
                    .inspect_err(|_| advice::for_found_rule(other))?;
                // One row does not prove that ours is gone.
                if self.has_other_id(&row.json, &scope, context) {
                    return Err(CallFailure::Unknown(Fault::OtherBooking));
                }
                return Ok(vec![row]);
            }
        };
        let row_count = rows.len();
        transcript::record_list(row_count);
        rows.retain(|row| !self.has_other_id(row, &scope, context));
        let mut ours = Vec::new();
        let mut unreadable = None::<MappingError>;
        let mut has_others = false;
        let mut doubtful = None;
        for row in rows {
            match self.mapping.booking.classify_row(row, &reference, &scope, needed) {
                Ok(RowOwner::We(row)) => ours.push(*row),
                Ok(RowOwner::Other) => has_others = true,
                Ok(RowOwner::Nobody) => {}
                Ok(RowOwner::Doubtful(error)) => doubtful = Some(error),
                Err(error) => unreadable = Some(error),
            }
        }
        if has_others && self.mapping.searches_by_reference() {
            paging::report_ignored_filter(complete);
        }
        let complete = self.mapping.is_list_complete(complete, &response, row_count, ours.len());
        let (standing, mut ended): (Vec<_>, Vec<_>) =
            ours.into_iter().partition(BookingRow::is_active);
        if standing.len() > 1 {
            transcript::print_note("several bookings have this reference");
            tracing::error!(
                reference = context.reference,
                "several bookings have this reference; keep the one with the stored booking id, if \
                 there is one, and cancel another only if it is no copy that staff have made"
            );
        }
        // A guest may quote our reference in the note of another booking. But unless a row shows
        // that the mapping reads references right, such a row may be ours.
        let has_own_row = ended.iter().any(|row| row.is_relevant_to(context.booking_id));
        match unreadable.or(doubtful.filter(|_| !has_own_row)) {
            _ if !standing.is_empty() => Ok(standing),
            Some(error) => Err(error.into()),
            None if complete.map_err(|error| response.report_expression_failure(error))? => {
                // A change may have left a cancelled predecessor.
                ended.sort_by_key(|row| row.has_id(context.booking_id));
                Ok(Vec::from_iter(ended.pop()))
            }
            None => {
                transcript::print_note("the list is not complete");
                Err(CallFailure::Unknown(Fault::ListIncomplete))
            }
        }
    }

    /// Reads a response that has one booking, which must be ours.
    pub(super) fn read_single_booking(
        &self,
        meaning: &RuleMeaning,
        response: &Response,
        reference: &str,
        scope: &VariableScope,
        needed: &[&str],
    ) -> Result<BookingRow, CallFailure> {
        let row = match (meaning, &response.body) {
            (RuleMeaning::Booking { row: Some(row) }, _) => row
                .evaluate(&response.scope)
                .map_err(|error| response.report_expression_failure(error))?,
            (RuleMeaning::Booking { row: None }, Some(body)) => body.clone(),
            _ => return Err(CallFailure::Unknown(Fault::unreadable("the body is no JSON"))),
        };
        match self.mapping.booking.classify_row(row, reference, scope, needed)? {
            RowOwner::We(row) => Ok(*row),
            RowOwner::Doubtful(error) => Err(error.into()),
            RowOwner::Other | RowOwner::Nobody => {
                transcript::print_note(
                    "`booking.reference` does not find our reference in this booking",
                );
                Err(CallFailure::Unknown(Fault::unreadable(
                    "the booking does not have our reference",
                )))
            }
        }
    }
}
