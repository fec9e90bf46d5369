//! The table of statuses, through which our own protocol reads the `status` of every booking.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use serde_json::Value;

use super::adapter::BookingState;

/// A longer text is a sentence, which may name a guest.
const MAX_WORD_CHARS: usize = 32;
/// The same for a code such as `cancelled_by_property_management`.
const MAX_CODE_CHARS: usize = 64;
/// It stands for every longer word.
pub(super) const TOO_LONG: &str = "(too long to show)";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Status {
    Confirmed,
    Ended(BookingState),
    /// The word may mean "pending", "failed" or "checked in". The text is only for people.
    Unknown(String),
}

/// The words and numbers that `BOOKING_STATUSES` adds, each with the word of ours that it means.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Statuses(BTreeMap<String, String>);

impl Statuses {
    /// Returns `None` if the booking has no `status`.
    pub(crate) fn read(&self, status: &Value) -> Option<Status> {
        let word = match status {
            Value::Null => return None,
            Value::String(word) => word.to_lowercase(),
            other => other.to_string(),
        };
        Some(self.find(&word).unwrap_or_else(|| {
            let is_code = word.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
            let most = if is_code { MAX_CODE_CHARS } else { MAX_WORD_CHARS };
            // JSON puts a word in quotes, and escapes its line breaks.
            Status::Unknown(match status.to_string() {
                word if word.chars().count() <= most => word,
                _ => TOO_LONG.into(),
            })
        }))
    }

    fn find(&self, word: &str) -> Option<Status> {
        our_word(word).or_else(|| our_word(self.0.get(word)?))
    }
}

fn our_word(word: &str) -> Option<Status> {
    Some(match word {
        "confirmed" | "booked" | "reserved" | "active" | "paid" => Status::Confirmed,
        "cancelled" | "canceled" | "deleted" | "void" | "voided" | "removed" => {
            Status::Ended(BookingState::Cancelled)
        }
        "expired" => Status::Ended(BookingState::Expired),
        "rejected" => Status::Ended(BookingState::Refused),
        _ => return None,
    })
}

impl FromStr for Statuses {
    type Err = String;

    fn from_str(list: &str) -> Result<Self, String> {
        const RULE: &str = "must be pairs such as checked_in=confirmed,9=cancelled, each of which \
             ends in confirmed, cancelled, expired or rejected";
        let mut table = Self::default();
        for pair in list.to_lowercase().split(',').filter(|pair| !pair.trim().is_empty()) {
            let (word, ours) = pair.rsplit_once('=').ok_or(RULE)?;
            let (word, ours) = (word.trim(), ours.trim());
            let meaning = our_word(ours).filter(|_| !word.is_empty()).ok_or(RULE)?;
            if table.find(word).is_some_and(|known| known != meaning) {
                return Err(format!("{word:?} has another meaning already"));
            }
            table.0.insert(word.into(), ours.into());
        }
        Ok(table)
    }
}

impl fmt::Display for Statuses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pairs = self.0.iter().map(|(word, ours)| format!("{word}={ours}"));
        f.write_str(&Vec::from_iter(pairs).join(","))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const CANCELLED: Status = Status::Ended(BookingState::Cancelled);

    #[test]
    fn only_the_words_of_the_table_have_a_meaning() {
        let table: Statuses = " Checked_In = confirmed,9=cancelled,取消=void,".parse().unwrap();
        assert_eq!(table.to_string().parse(), Ok(table.clone()));
        assert_eq!(table.read(&json!(null)), None);
        for word in ["confirmed", "BOOKED", "Reserved", "active", "paid", "CHECKED_IN"] {
            assert_eq!(table.read(&json!(word)), Some(Status::Confirmed), "{word}");
        }
        for status in
            json!(["deleted", "void", "Voided", "removed", 9, "9", "取消"]).as_array().unwrap()
        {
            assert_eq!(table.read(status), Some(CANCELLED), "{status}");
        }
        assert_eq!(table.read(&json!("Rejected")), Some(Status::Ended(BookingState::Refused)));
        let unknown = json!([
            "pending",
            "cancellation_failed",
            "cancelled_by_property_management",
            "a\nb",
            "",
            0,
            false
        ]);
        for status in unknown.as_array().unwrap() {
            assert_eq!(table.read(status), Some(Status::Unknown(status.to_string())));
        }
        let sentence = table.read(&json!("waiting for the deposit of Hanako Yamada"));
        assert_eq!(sentence, Some(Status::Unknown("(too long to show)".into())));
    }

    #[test]
    fn a_list_may_repeat_a_word_but_not_redefine_it() {
        assert!("paid=confirmed,void=canceled,x=booked,x=active".parse::<Statuses>().is_ok());
        for list in ["paid=cancelled", "x=confirmed,X=expired", "x", "x=pending", "=confirmed"] {
            assert!(list.parse::<Statuses>().is_err(), "{list}");
        }
    }
}
