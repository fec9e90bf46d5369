//! The item codes that make the sandbox misbehave.

use std::time::Duration;

/// Upper limit for the n in `SLOW-n`.
const MAX_SLOW_SECONDS: Duration = Duration::from_secs(600);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Behaviour {
    Proper,
    SoldOut,
    Slow(Duration),
    Timeout,
    Drop,
    Error,
    Busy,
    Garbage,
}

/// Explains the item codes on the page of the sandbox.
pub(super) const ITEM_CODE_DESCRIPTIONS: [(&str, &str); 7] = [
    ("SOLD-OUT", "refuses with 409"),
    (
        "SLOW-n",
        "waits n seconds (at most 600), then books, even if the caller has disconnected; a key \
         that has already booked does not wait again",
    ),
    ("TIMEOUT", "books, but never responds"),
    ("DROP", "books, then closes the connection without a response"),
    ("ERROR", "books, but responds with 500"),
    ("BUSY", "does not book, and responds with 429 and Retry-After"),
    ("GARBAGE", "books, but responds with 201 and an unreadable body"),
];

impl Behaviour {
    pub(super) fn of(item_code: &str) -> Self {
        match item_code {
            "SOLD-OUT" => Self::SoldOut,
            "TIMEOUT" => Self::Timeout,
            "DROP" => Self::Drop,
            "ERROR" => Self::Error,
            "BUSY" => Self::Busy,
            "GARBAGE" => Self::Garbage,
            _ => item_code
                .strip_prefix("SLOW-")
                .and_then(|seconds| seconds.parse().ok())
                .map_or(Self::Proper, |seconds| {
                    Self::Slow(Duration::from_secs(seconds).min(MAX_SLOW_SECONDS))
                }),
        }
    }
}
