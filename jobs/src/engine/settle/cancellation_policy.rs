//! Decides what the lookups around a cancellation mean, for our own protocol. These functions are
//! pure, and `cancellation.rs` carries their results out.
//! `change_policy.md` has the table.

use serde::{Deserialize, Serialize};

use crate::booking::adapter::{Fault, Lookup};
use crate::booking::shown::Shown;

/// The mark `found_booking` of a cancellation: a lookup has shown the booking as active.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct FoundBooking {
    /// A `DELETE` got 200 or 204, but the booking was still shown as active.
    pub(super) outlasted_success: bool,
}

/// The response to the last `DELETE`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DeleteResponse {
    /// 200 or 204. Many systems send that although the `DELETE` has matched nothing.
    Success,
    /// 200 with a `status` that confirms the booking.
    SuccessShowingActive,
    NoSuchBooking,
    /// Anything else, such as a 202, a 500, a refusal or a timeout.
    Failure,
}

impl DeleteResponse {
    /// Classifies a response that the adapter counts as done, and that shows no ended booking.
    pub(super) fn of(status: u16, shown: &Shown) -> Self {
        match status {
            200 if shown.status().is_some() => Self::SuccessShowingActive,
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
pub(super) struct CancellationFacts {
    pub(super) response: DeleteResponse,
    pub(super) found_before: Option<FoundBooking>,
    /// The reservation is so new that a lookup may not show its booking yet.
    pub(super) is_recent: bool,
}

impl CancellationFacts {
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
            // An unknown word may mean "checked in", or that the cancellation has failed.
            Lookup::Found(_) => false,
            // This system's successes prove nothing, and a gateway may have sent the bare 404.
            _ if outlasted_success => false,
            // A system that was written for an earlier release says "no such booking" in this way.
            // Its 200 may have shown the row that it has deleted.
            Lookup::Unknown(Fault::Bare404(_)) => has_succeeded,
            _ => self.response == DeleteResponse::Success,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::DeleteResponse::{Failure, NoSuchBooking, Success, SuccessShowingActive};
    use super::*;
    use crate::booking::Booking;

    #[test]
    fn a_cancellation_ends_only_if_nothing_contradicts_it() {
        let bare = || Lookup::Unknown(Fault::Bare404(""));
        let busy = || Lookup::Unknown(Fault::Busy { retry_after_s: 1 });
        let found = || Lookup::Found(Booking { booking_id: "1".into(), shown: Shown::default() });
        for (response, outlasted_success, lookup, expected) in [
            (Success, false, bare(), true),
            (SuccessShowingActive, false, bare(), true),
            (Success, true, bare(), false),
            (Failure, true, bare(), false),
            (Success, false, busy(), true),
            (SuccessShowingActive, false, busy(), false),
            (Success, false, found(), false),
            (NoSuchBooking, false, found(), false),
        ] {
            let found_before = Some(FoundBooking { outlasted_success });
            let facts = CancellationFacts { response, found_before, is_recent: true };
            assert_eq!(facts.has_ended(&lookup), expected, "{facts:?} {lookup:?}");
        }
    }

    #[test]
    fn the_mark_of_an_earlier_release_is_read() {
        let stored = r#"{"status":"\"paid\"","outlasted_success":true}"#;
        assert!(serde_json::from_str::<FoundBooking>(stored).unwrap().outlasted_success);
    }
}
