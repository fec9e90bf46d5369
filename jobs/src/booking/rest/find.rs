//! Looks a booking up. "Absent" lets the engine book again, so it needs a response that is complete
//! and in which every row could be read.

use serde_json::Value;

use super::rows::{Owner, Row};
use super::rules::{Meaning, Response};
use super::template::Scope;
use super::{Mistake, Purpose, RestBookingSystem, Unanswered, paging};

use crate::booking::adapter::{Adapter as _, Fault};
use crate::booking::{Context, transcript};

impl RestBookingSystem {
    /// The booking of the reference: the one that stands, or else one that has ended. `None`: there
    /// is certainly none. Of the members in [`super::rows::SHOWN`], the `needed` ones must be
    /// readable.
    pub(super) async fn find(
        &self,
        context: &Context<'_>,
        needed: &[&str],
    ) -> Result<Option<Row>, Unanswered> {
        let mut rows = self.find_all(context, needed).await?;
        if rows.len() > 1 {
            return Err(Unanswered::Unknown(Fault::SEVERAL));
        }
        Ok(rows.pop())
    }

    /// All bookings of the reference that stand, or else one that has ended.
    pub(super) async fn find_all(
        &self,
        context: &Context<'_>,
        needed: &[&str],
    ) -> Result<Vec<Row>, Unanswered> {
        let call = self.mapping.find.as_ref().ok_or(Unanswered::NoEffect(Fault::NoFind))?;
        let scope = self.scope(context, context.details);
        let (meaning, response) =
            self.call(Purpose::LookUp, call, &scope, &Context::new(context.reference)).await?;
        let reference = self.form_of(context.reference);
        let (mut rows, complete) = match meaning {
            Meaning::Absent => return Ok(Vec::new()),
            Meaning::List { rows, complete } => {
                let list = |value| if let Value::Array(rows) = value { Some(rows) } else { None };
                let blame = |mistake| response.blame(mistake);
                let rows = rows.typed(&response.scope, "a list", list).map_err(blame)?;
                (rows, complete)
            }
            other => {
                let row = self.only_row(other, &response, &reference, &scope, needed)?;
                // One row does not prove that ours is gone.
                if self.has_other_id(&row.json, &scope, context) {
                    return Err(Unanswered::Unknown(Fault::OtherBooking));
                }
                return Ok(vec![row]);
            }
        };
        let row_count = rows.len();
        rows.retain(|row| !self.has_other_id(row, &scope, context));
        let mut ours = Vec::new();
        let mut unreadable = None::<Mistake>;
        let mut has_others = false;
        let mut doubtful = None;
        for row in rows {
            match self.mapping.booking.owner(row, &reference, &scope, needed) {
                Ok(Owner::We(row)) => ours.push(*row),
                Ok(Owner::Other) => has_others = true,
                Ok(Owner::Nobody) => {}
                Ok(Owner::Doubtful(mistake)) => doubtful = Some(mistake),
                Err(mistake) => unreadable = Some(mistake),
            }
        }
        if has_others && self.mapping.searches_by_reference() {
            paging::report_ignored_filter(complete);
        }
        // Beside our rows alone, a total may count all bookings of the system, not those found.
        let complete =
            if ours.len() < row_count && paging::disproves(complete, &response, row_count) {
                Ok(false)
            } else {
                complete.is_true(&response.scope)
            };
        let (standing, mut ended): (Vec<_>, Vec<_>) = ours.into_iter().partition(Row::stands);
        if standing.len() > 1 {
            transcript::note("several bookings have this reference");
            tracing::error!(
                reference = context.reference,
                "several bookings have this reference; cancel all but one in the booking system"
            );
        }
        // A guest may quote our reference in the note of another booking. But unless a row shows
        // that the mapping reads references right, such a row may be ours.
        let has_own_row = ended.iter().any(|row| row.tells_of(context.booking_id));
        match unreadable.or(doubtful.filter(|_| !has_own_row)) {
            _ if !standing.is_empty() => Ok(standing),
            Some(mistake) => Err(mistake.into()),
            None if complete.map_err(|mistake| response.blame(mistake))? => {
                // A change may have left a cancelled predecessor.
                ended.sort_by_key(|row| row.has_id(context.booking_id));
                Ok(Vec::from_iter(ended.pop()))
            }
            None => {
                transcript::note("the list is not complete");
                Err(Unanswered::Unknown(Fault::ListIncomplete))
            }
        }
    }

    /// Reads a response that has one booking, which must be ours.
    pub(super) fn only_row(
        &self,
        meaning: &Meaning,
        response: &Response,
        reference: &str,
        scope: &Scope,
        needed: &[&str],
    ) -> Result<Row, Unanswered> {
        let row = match (meaning, &response.body) {
            (Meaning::Booking { row: Some(row) }, _) => {
                row.value(&response.scope).map_err(|mistake| response.blame(mistake))?
            }
            (Meaning::Booking { row: None }, Some(body)) => body.clone(),
            _ => return Err(Unanswered::Unknown(Fault::unreadable("the body is no JSON"))),
        };
        let is_whole_body = matches!(meaning, Meaning::Booking { row: None });
        let owner = self.mapping.booking.owner(row, reference, scope, needed);
        if is_whole_body && !matches!(owner, Ok(Owner::We(_))) {
            transcript::note(
                "if the booking is a part of the body, give the rule a `row`, such as row = \"= \
                 body.data\"",
            );
        }
        match owner? {
            Owner::We(row) => Ok(*row),
            Owner::Doubtful(mistake) => Err(mistake.into()),
            Owner::Other | Owner::Nobody => {
                transcript::note("`booking.reference` does not find our reference in this booking");
                Err(Unanswered::Unknown(Fault::unreadable(
                    "the booking does not have our reference",
                )))
            }
        }
    }
}
