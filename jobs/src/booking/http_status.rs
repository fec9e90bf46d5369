//! Reads the optional field `status` of a booking in our own protocol.

use serde_json::Value;

use super::adapter::BookingState;

/// A longer text is a sentence, which may name a guest.
const MAX_WORD_CHARS: usize = 32;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum StatusField {
    /// The word confirms the booking, or there is none.
    Confirmed,
    Ended(BookingState),
    /// The word may mean "pending", "failed" or "paid". The text names it for the log.
    Unknown(String),
}

pub(super) fn read(body: &[u8]) -> StatusField {
    let body: Value = serde_json::from_slice(body).unwrap_or_default();
    classify(&body["status"])
}

pub(super) fn classify(status: &Value) -> StatusField {
    match status.as_str().map(str::to_ascii_lowercase).as_deref() {
        None if status.is_null() => StatusField::Confirmed,
        Some("confirmed" | "booked" | "reserved" | "active") => StatusField::Confirmed,
        Some("cancelled" | "canceled") => StatusField::Ended(BookingState::Cancelled),
        Some("expired") => StatusField::Ended(BookingState::Expired),
        Some("rejected") => StatusField::Ended(BookingState::Refused),
        // JSON puts a word in quotes, and escapes its line breaks.
        _ => StatusField::Unknown(match status.to_string() {
            word if word.chars().count() <= MAX_WORD_CHARS => word,
            _ => "(too long to show)".into(),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_four_words_or_none_confirm_a_booking() {
        let of = |status: &str| read(format!(r#"{{"status":{status}}}"#).as_bytes());
        assert_eq!(read(b"{}"), StatusField::Confirmed);
        for status in ["null", r#""confirmed""#, r#""BOOKED""#, r#""Reserved""#, r#""active""#] {
            assert_eq!(of(status), StatusField::Confirmed, "{status}");
        }
        assert_eq!(of(r#""Rejected""#), StatusField::Ended(BookingState::Refused));
        for status in
            [r#""pending""#, r#""success""#, r#""仮予約""#, r#""a\nb""#, r#""""#, "0", "false"]
        {
            assert_eq!(of(status), StatusField::Unknown(status.into()));
        }
        let sentence = of(r#""waiting for the deposit of Hanako Yamada""#);
        assert_eq!(sentence, StatusField::Unknown("(too long to show)".into()));
    }
}
