//! Accounts for each duty of `docs/connect/protocol.md`: the system has passed a test of it, or the
//! check says what to look for in the system's code.

use super::CheckFindings;
use super::repeated_change::RepeatedChange;

pub(crate) struct Duties {
    /// A line that names the tested ones, if there are any.
    pub(crate) tested: String,
    /// An entry of the list *Not verified* for each other one.
    pub(crate) unverified: Vec<String>,
}

impl CheckFindings {
    pub(crate) fn duties(&self) -> Duties {
        let duties = [
            (false, "that each route finds a booking only by `reference`, compared as text"),
            (
                false,
                "that no error path, such as a failed query, sends the 404 with our `reference`",
            ),
            (
                false,
                "that no query filters by the token's user, and no cache or replica answers a GET",
            ),
            (false, "that each route commits before it responds, and not in a later hook or job"),
            (false, "that timeouts end each wait for a lock or a queue within ABSENT_AFTER"),
            (
                self.clash_refused_in_ms.is_some(),
                "that a taken slot is refused: for a room, add --clash",
            ),
            (
                false,
                "that no refusal or other 4xx follows a commit, and no 500 is stored and replayed",
            ),
            (false, "that DELETE keeps the row as `cancelled`, and no PATCH or POST revives it"),
            (
                self.repeated_change == RepeatedChange::HasNoEffect,
                "that PATCH stores its Idempotency-Key with the change, and skips a known one",
            ),
            (false, "that no job purges a past booking sooner than the service may be stopped"),
            (
                false,
                "that `reference` has a unique constraint: a system that searches and then inserts \
                 can pass, and book twice when it is slow",
            ),
            (
                false,
                "that POST returns the booking of a known `reference` before it checks the stock",
            ),
            (
                false,
                "that PATCH keeps absent fields, and refuses a start at or after the stored end",
            ),
        ];
        let mut tested = Vec::new();
        let mut unverified = Vec::new();
        for (number, (is_tested, what)) in (1..).zip(duties) {
            match is_tested {
                true => tested.push(format!("duty {number}")),
                false => unverified.push(format!("duty {number}, in your code: {what}")),
            }
        }
        let tested = match tested.is_empty() {
            true => String::new(),
            false => format!("Tested in full: {} (docs/connect/protocol.md).\n", tested.join(", ")),
        };
        Duties { tested, unverified }
    }
}
