//! Interprets the rows of a system with approvals. A mapping may also call an unpaid booking
//! `pending`, and that state may never end. So a change waits only if it may need approval itself.

use entity::key::BeforeChange;

use super::Mapping;
use super::rows::{BookingRow, State};
use super::rules::RuleMeaning;
use crate::booking::adapter::{Fault, Lookup};
use crate::booking::shown::Shown;
use crate::booking::{Context, Refusal, ValuesComparison};

/// Whether the change in progress waits while a row that shows this is pending: it sets times, or a
/// quantity that is not shown yet.
pub(super) fn change_needs_approval(context: &Context<'_>, shown: &Shown) -> bool {
    let Some(after) = context.changed_to.filter(|_| context.awaits_decision) else { return false };
    context.fields_to_set(after).into_iter().any(|field| match field {
        "quantity" => shown.quantity_and_period().0 != Some(after.quantity.into()),
        other => other != "note",
    })
}

impl BookingRow {
    /// Whether our change has replaced the booking by this one, which has ended since. The response
    /// was lost, so only the requested values identify it. A cancelled row may instead be an earlier
    /// version, if the booking had those values before.
    pub(super) fn is_ended_replacement(&self, mapping: &Mapping, context: &Context<'_>) -> bool {
        // Only a complete list proves that the old booking is not active beside this row.
        let mut rules = mapping.find.iter().flat_map(|find| &find.rules);
        let finds_single_rows =
            rules.any(|rule| matches!(rule.meaning, RuleMeaning::Booking { .. }));
        if finds_single_rows || !mapping.booking.may_be_pending {
            return false;
        }
        let response_was_lost =
            context.awaits_change() && context.was_sent && !context.awaits_approval;
        let had_values = context.writes.goes_back || context.writes.had_values;
        let may_be_earlier_version = self.state == State::Cancelled && had_values;
        response_was_lost
            && !self.is_relevant_to(context.booking_id)
            && !may_be_earlier_version
            && context.compare(&self.booking.shown) == ValuesComparison::Requested
    }

    /// What the row says about the request of this context.
    pub(super) fn into_lookup(self, context: &Context<'_>) -> Lookup {
        let is_ours = self.has_id(context.booking_id);
        let shown = &self.booking.shown;
        match self.state {
            State::Booked => Lookup::Found(self.booking),
            State::Pending if !context.has_reservation && context.awaits_decision => {
                Lookup::Pending(self.booking)
            }
            State::Pending
                if context.before_change != BeforeChange::Pending
                    && change_needs_approval(context, shown) =>
            {
                Lookup::Pending(self.booking)
            }
            // It was confirmed once, and it may stay pending permanently, as an unpaid order does.
            State::Pending if context.has_reservation && (is_ours || context.awaits_approval) => {
                Lookup::Found(self.booking)
            }
            State::Pending => Lookup::Unknown(Fault::Undecided),
            State::Refused if is_ours && context.is_declined_change(shown) => Lookup::Declined,
            State::Cancelled | State::Expired if is_ours && context.awaits_change() => Lookup::Lost,
            State::Cancelled | State::Expired | State::Refused => {
                Lookup::Refused(Refusal::with_status(200))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use entity::tables::reservation::Details;
    use serde_json::{Value, json};

    use super::*;
    use crate::booking::Booking;
    use crate::booking::freshness::WriteHistory;

    fn mapping(find_rule: &str) -> Mapping {
        let text = format!(
            r#"format = 1
            deduplicates = false
            absent_after = "1s"
            items.A = {{}}
            booking = {{ reference = "= row.reference", id = "= row.id", state = "= row.state" }}
            [create]
            method = "POST"
            path = "/{{reference}}"
            rules = [{{ status = 201, is = "booked" }}]
            [find]
            method = "GET"
            path = "/{{reference}}"
            rules = [{{ status = 200, {find_rule} }}, {{ status = 204, is = "absent" }}]"#
        );
        Mapping::parse(&text).unwrap()
    }

    #[test]
    fn only_the_values_of_a_lost_change_identify_its_ended_booking() {
        let values = |quantity| json!({"item_code": "A", "quantity": quantity, "reserved_by": "b"});
        let before: Details = serde_json::from_value(values(2)).unwrap();
        let after = Details { quantity: 3, ..before.clone() };
        let lost = Context {
            details: Some(&before),
            changed_to: Some(&after),
            booking_id: Some("old"),
            awaits_decision: true,
            was_sent: true,
            ..Context::new("reference")
        };
        let back = Context { writes: WriteHistory { goes_back: true, ..lost.writes }, ..lost };
        let edited = Context { writes: WriteHistory { had_values: true, ..lost.writes }, ..lost };
        let list = mapping(r#"is = "list", rows = "= body", complete = true"#);
        let single_row = mapping(r#"is = "found""#);
        for (case, context, state, quantity, expected) in [
            ("refused", lost, State::Refused, 3, true),
            ("cancelled", lost, State::Cancelled, 3, true),
            ("refused change back", back, State::Refused, 3, true),
            ("earlier version", back, State::Cancelled, 3, false),
            ("version of staff", edited, State::Cancelled, 3, false),
            ("other values", lost, State::Refused, 2, false),
            ("active", lost, State::Pending, 3, false),
            ("no call", Context { was_sent: false, ..lost }, State::Refused, 3, false),
            ("waiting", Context { awaits_approval: true, ..lost }, State::Refused, 3, false),
        ] {
            let shown = Shown::read(values(quantity).to_string().as_bytes());
            let row = BookingRow {
                booking: Booking { booking_id: "new".into(), shown },
                state,
                json: Value::Null,
            };
            assert_eq!(row.is_ended_replacement(&list, &context), expected, "{case}");
            assert!(!row.is_ended_replacement(&single_row, &context), "{case}");
        }
    }
}
