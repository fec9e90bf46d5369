//! Decides what the lookups around a change or a cancellation mean, for our own protocol
//! (`docs/reference/recovery.md#changes-and-cancellations`). These functions are pure, and
//! `change/look_first.rs` carries their results out.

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
            _ => ChangeStep::Wait,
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
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FoundBooking {
    /// The unknown `status` that it had then, such as `paid`.
    pub(super) status: Option<String>,
    /// A `DELETE` got 200 or 204, but the next lookup still showed the booking.
    pub(super) outlasted_success: bool,
}

/// The response to the last `DELETE`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DeleteResponse {
    /// 200 or 204. Many systems send that although the `DELETE` has matched nothing.
    Success,
    NoSuchBooking,
    /// Anything else, such as a 202, a 500, a refusal or a timeout.
    Failure,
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
        let has_succeeded = self.response == DeleteResponse::Success;
        match found {
            Lookup::Refused(_) => true,
            Lookup::NotFound => has_succeeded || self.found_before.is_some() || !self.is_recent,
            Lookup::Found(booking) => booking.shown.unknown_status().is_some_and(|word| {
                let is_new = self.found_before.is_some_and(|it| it.status.as_deref() != Some(word));
                // Staff may have deleted the booking before, so this word need not be new.
                word.eq_ignore_ascii_case(r#""deleted""#)
                    || (is_new && (has_succeeded || outlasted_success))
            }),
            // A system that was written for an earlier release says "no such booking" in this way.
            Lookup::Unknown(Fault::Bare404(_)) => has_succeeded || outlasted_success,
            _ => has_succeeded && !outlasted_success,
        }
    }
}
