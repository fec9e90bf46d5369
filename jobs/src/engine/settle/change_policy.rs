//! Decides what the lookups around a change or a cancellation mean, for our own protocol
//! (`docs/reference/recovery.md#changes-and-cancellations`). These functions are pure, and
//! `change/look_first.rs` carries their results out.
#![doc = include_str!("change_policy.md")]

use entity::tables::reservation::{Details, Reservation};
use serde::{Deserialize, Serialize};

use crate::booking::adapter::{Fault, Lookup};
use crate::booking::shown::Shown;
use crate::booking::{Reason, Refusal, ValuesComparison};

/// What is known when the lookup before a `PATCH` has found the booking.
#[derive(Clone, Copy)]
pub(super) struct ChangeFacts<'a> {
    pub(super) before: &'a Reservation,
    pub(super) after: &'a Details,
    /// The fields that the caller has named.
    pub(super) named: &'a [&'static str],
    /// The lookup is from the in-flight window of our last change, so it may not show that yet.
    pub(super) may_lag: bool,
    /// The same for our last change of the note.
    pub(super) note_may_lag: bool,
    pub(super) earlier_call: EarlierCall,
    /// How the booking compares with this change.
    pub(super) comparison: ValuesComparison,
}

/// The last call of this change whose outcome is unknown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EarlierCall {
    None,
    InFlight,
    /// The lookup is from after its in-flight window, and so shows all that it has done.
    Over,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum ChangeStep {
    /// Send these values.
    Send(Details),
    Refuse(Refusal),
    /// An earlier call has made the change, and a repetition would undo an edit.
    Applied,
    /// Send nothing now.
    Wait,
}

impl ChangeFacts<'_> {
    /// A `PATCH` sends all values, so it must not go out over an edit that its caller has not named.
    pub(super) fn step(&self, shown: &Shown) -> ChangeStep {
        let mut edited = shown.edited_fields(self.before);
        edited.retain(|field| !self.named.contains(field));
        if edited.is_empty() {
            return self.step_for_note(shown);
        }
        match (self.earlier_call, self.comparison) {
            _ if self.may_lag => ChangeStep::Wait,
            (EarlierCall::None, _) | (EarlierCall::Over, ValuesComparison::Old) => {
                ChangeStep::Refuse(refusal(&edited, shown))
            }
            (_, ValuesComparison::Requested) => ChangeStep::Applied,
            (EarlierCall::InFlight, _) => ChangeStep::Wait,
            // An end may follow its start. Any other edit shows that staff have been at work, so a
            // third value may be theirs.
            (EarlierCall::Over, ValuesComparison::Other)
                if edited == ["ends_at"] && shown.rounds_start_of(self.after) =>
            {
                ChangeStep::Applied
            }
            (EarlierCall::Over, _) => ChangeStep::Refuse(Refusal::before_sending(
                Reason::Other,
                "The booking shows neither the old values nor those of this change, so staff may \
                 have edited it. Refresh the reservation with `follow=changes`, and send what is \
                 still missing under a new key."
                    .into(),
            )),
        }
    }

    /// Sends the booking's own note back, unless that may be the one which we have just replaced.
    fn step_for_note(&self, shown: &Shown) -> ChangeStep {
        let ours = self.after.clone();
        if self.named.contains(&"note") || !shown.has_other_note(&ours) {
            return ChangeStep::Send(ours);
        }
        match self.note_may_lag && !self.before.differences.note {
            true if shown.shortens_note_of(&ours) => ChangeStep::Send(ours),
            true => ChangeStep::Wait,
            false => ChangeStep::Send(Details { note: shown.note().map(str::to_owned), ..ours }),
        }
    }
}

/// The step of a change if the lookup shows no active booking. Many systems would answer its
/// `PATCH` with a success, and a booking that the lookup only misses may have been edited.
pub(super) fn step_if_gone(
    found: &Lookup,
    is_recent: bool,
    earlier_call: EarlierCall,
) -> Option<ChangeStep> {
    let may_only_lag = match found {
        Lookup::NotFound => is_recent,
        Lookup::Refused(_) => false,
        Lookup::Found(booking) if booking.shown.unknown_status().is_some_and(is_deleted) => false,
        _ => return None,
    };
    if may_only_lag || earlier_call == EarlierCall::InFlight {
        return Some(ChangeStep::Wait);
    }
    let detail = "The booking system shows this booking as ended, or does not have it. Refresh or \
         cancel the reservation.";
    Some(ChangeStep::Refuse(Refusal::before_sending(Reason::Other, detail.into())))
}

fn refusal(edited: &[&str], shown: &Shown) -> Refusal {
    let fields = format!("`{}`", edited.join("` and `"));
    let detail = if edited.iter().any(|field| shown.unreadable_times().contains(field)) {
        format!(
            "The booking system shows a time that is not RFC 3339, so this change might undo what \
             staff have set in {fields}. Nothing was changed. To overwrite that, name {fields} in \
             a change under a new key. A refresh works once the booking system writes RFC 3339."
        )
    } else {
        format!(
            "The booking system shows another {fields} than the reservation, which this change \
             would overwrite. Nothing was changed. To keep that, refresh the reservation with \
             `follow=changes`. To overwrite it, name {fields} in the change. Then use a new key."
        )
    };
    Refusal::before_sending(Reason::Other, detail)
}

/// The mark `found_booking` of a cancellation: a lookup has shown the booking as active.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FoundBooking {
    /// The unknown `status` that it had before the last `DELETE`, such as `paid`.
    pub(super) status: Option<String>,
    /// A `DELETE` got 200 or 204, but the booking was still shown as active.
    pub(super) outlasted_success: bool,
}

/// The response to the last `DELETE`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DeleteResponse {
    /// 200 or 204. Many systems send that although the `DELETE` has matched nothing.
    Success,
    /// 200 with the `status` that the booking had before.
    SuccessShowingActive,
    NoSuchBooking,
    /// Anything else, such as a 202, a 500, a refusal or a timeout.
    Failure,
}

impl DeleteResponse {
    /// Classifies a response that the adapter counts as done, and that shows no ended booking.
    pub(super) fn of(status: u16, shown: &Shown, before: Option<&FoundBooking>) -> Self {
        let old_status = before.and_then(|it| it.status.as_deref());
        match status {
            200 if shown.has_status() && shown.unknown_status() == old_status => {
                Self::SuccessShowingActive
            }
            200 | 204 => Self::Success,
            _ => Self::NoSuchBooking,
        }
    }

    pub(super) const fn is_success(self) -> bool {
        matches!(self, Self::Success | Self::SuccessShowingActive)
    }
}

/// What is known when a lookup follows a `DELETE`.
#[derive(Debug, Clone, Copy)]
pub(super) struct CancellationFacts<'a> {
    pub(super) response: DeleteResponse,
    pub(super) found_before: Option<&'a FoundBooking>,
    /// The reservation is so new that a lookup may not show its booking yet.
    pub(super) is_recent: bool,
}

impl CancellationFacts<'_> {
    /// Whether the response needs no lookup, because the lookup before has said the same.
    pub(super) fn is_known_absent(&self) -> bool {
        self.response == DeleteResponse::NoSuchBooking && self.found_before.is_none()
    }

    /// Whether the caller may get a 204 after this lookup.
    pub(super) fn has_ended(&self, found: &Lookup) -> bool {
        let outlasted_success = self.found_before.is_some_and(|it| it.outlasted_success);
        let has_succeeded = self.response.is_success();
        match found {
            Lookup::Refused(_) => true,
            Lookup::NotFound => has_succeeded || self.found_before.is_some() || !self.is_recent,
            Lookup::Found(booking) => booking.shown.unknown_status().is_some_and(|word| {
                let is_new = self.found_before.is_some_and(|it| it.status.as_deref() != Some(word));
                let system_agrees = self.response != DeleteResponse::Failure || outlasted_success;
                // Staff may have ended the booking before, so these words need not be new.
                is_deleted(word)
                    || (system_agrees && suggests_end(word))
                    || (is_new && has_succeeded)
            }),
            // This system's successes prove nothing, and a gateway may have sent the bare 404.
            _ if outlasted_success => false,
            // A system that was written for an earlier release says "no such booking" in this way.
            // Its 200 may have shown the row that it has deleted.
            Lookup::Unknown(Fault::Bare404(_)) => has_succeeded,
            _ => self.response == DeleteResponse::Success,
        }
    }
}

/// `word` is an unknown `status`, as JSON.
fn is_deleted(word: &str) -> bool {
    word.eq_ignore_ascii_case(r#""deleted""#)
}

/// Whether an unknown `status` is like `voided`. A `DELETE` may miss a booking that is `paid`, so
/// its response alone ends nothing.
fn suggests_end(word: &str) -> bool {
    let word = word.trim_matches('"').to_ascii_lowercase();
    ["void", "voided", "removed"].contains(&&*word)
        || ["cancelled", "canceled"].iter().any(|start| word.starts_with(start))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::DeleteResponse::{Failure, NoSuchBooking, Success, SuccessShowingActive};
    use super::*;
    use crate::booking::Booking;

    fn shown(fields: &Value) -> Shown {
        Shown::from_fields(fields.as_object().unwrap())
    }

    fn found(status: &str) -> Lookup {
        Lookup::Found(Booking { booking_id: "1".into(), shown: shown(&json!({"status": status})) })
    }

    #[test]
    fn a_cancellation_ends_only_if_nothing_contradicts_it() {
        let bare = || Lookup::Unknown(Fault::Bare404(""));
        let busy = || Lookup::Unknown(Fault::Busy { retry_after_s: 1 });
        for (response, outlasted_success, lookup, expected) in [
            (Success, false, bare(), true),
            (SuccessShowingActive, false, bare(), true),
            (Success, true, bare(), false),
            (Failure, true, bare(), false),
            (Success, false, busy(), true),
            (SuccessShowingActive, false, busy(), false),
            (Success, false, found("storniert"), true),
            (Failure, true, found("paid"), false),
            (NoSuchBooking, false, found("paid"), false),
            (NoSuchBooking, false, found("cancel_failed"), false),
            (NoSuchBooking, false, found("voided"), true),
            (NoSuchBooking, false, found("cancelled_by_staff"), true),
            (Failure, true, found("voided"), true),
            (Failure, false, found("voided"), false),
            (Failure, false, found("deleted"), true),
        ] {
            let before = FoundBooking { status: None, outlasted_success };
            let facts =
                CancellationFacts { response, found_before: Some(&before), is_recent: true };
            assert_eq!(facts.has_ended(&lookup), expected, "{facts:?} {lookup:?}");
        }
    }

    #[test]
    fn a_change_of_a_booking_that_is_gone_is_refused_once_that_is_certain() {
        for (lookup, is_recent, earlier_call, is_refused) in [
            (Lookup::Refused(Refusal::default()), true, EarlierCall::None, Some(true)),
            (found("deleted"), true, EarlierCall::None, Some(true)),
            (found("deleted"), false, EarlierCall::InFlight, Some(false)),
            (found("paid"), false, EarlierCall::None, None),
            (Lookup::NotFound, true, EarlierCall::None, Some(false)),
            (Lookup::NotFound, false, EarlierCall::Over, Some(true)),
        ] {
            let step = step_if_gone(&lookup, is_recent, earlier_call);
            assert_eq!(step.map(|it| it != ChangeStep::Wait), is_refused, "{lookup:?}");
        }
    }

    fn at(time: &str) -> String {
        format!("2031-07-01T{time}:00Z")
    }

    /// A reservation from 09:00 to 09:15, and its values after this change.
    fn change(field: &str, value: Value) -> (Reservation, Details) {
        let mut fields = json!({
            "item_code": "R", "quantity": 1, "reserved_by": "x", "note": "Tom & Ann",
            "starts_at": at("09:00"), "ends_at": at("09:15"),
        });
        let details = serde_json::from_value(fields.clone()).unwrap();
        fields[field] = value;
        let before = Reservation::new("id".into(), "shop".into(), details, "1".into(), 0);
        (before, serde_json::from_value(fields).unwrap())
    }

    fn step(field: &'static str, value: Value, call: EarlierCall, booking: &Value) -> ChangeStep {
        let (before, after) = change(field, value);
        let shown = shown(booking);
        let context = crate::booking::Context::of("id", Some(&after), Some(&before));
        let facts = ChangeFacts {
            before: &before,
            after: &after,
            named: &[field],
            may_lag: false,
            note_may_lag: false,
            earlier_call: call,
            comparison: context.compare(&shown),
        };
        facts.step(&shown)
    }

    #[test]
    fn a_change_in_doubt_ends_after_the_window() {
        for (field, value, start, end, is_applied) in [
            ("starts_at", at("08:10"), "08:00", "09:00", true),
            ("starts_at", at("08:10"), "16:00", "16:15", false),
            ("starts_at", at("08:50"), "09:00", "10:00", false),
            ("ends_at", at("09:30"), "09:05", "09:45", false),
            ("note", "aisle".into(), "09:00", "10:00", false),
        ] {
            let booking = json!({"starts_at": at(start), "ends_at": at(end), "note": "staff"});
            let step = |call| step(field, json!(value), call, &booking);
            assert_eq!(step(EarlierCall::InFlight), ChangeStep::Wait);
            match step(EarlierCall::Over) {
                ChangeStep::Applied if is_applied => {}
                ChangeStep::Refuse(_) if !is_applied => {}
                other => panic!("{field} {booking}: {other:?}"),
            }
        }
    }

    #[test]
    fn our_note_is_not_sent_back_escaped() {
        for (note, sent) in [
            ("Tom &amp; Ann", "Tom & Ann"),
            ("Tom&nbsp;&amp; Ann", "Tom & Ann"),
            ("Tom &#38; Ann", "Tom & Ann"),
            ("Tom &amp; Ann, vegan", "Tom &amp; Ann, vegan"),
            ("Tom &amp; Bob", "Tom &amp; Bob"),
        ] {
            let step = step("quantity", json!(2), EarlierCall::None, &json!({"note": note}));
            let ChangeStep::Send(values) = step else { panic!("{step:?}") };
            assert_eq!(values.note.as_deref(), Some(sent));
        }
    }
}
