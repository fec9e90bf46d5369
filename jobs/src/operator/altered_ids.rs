//! Notices a list whose booking ids a spreadsheet has saved as numbers.
//!
//! A key that is settled by such a list stores an id that no booking has, so its cancellation can
//! report success while the booking stays. An id alone proves nothing, because `1043` and `1.043`
//! may be real. Only the id of a known reservation shows the damage.

use std::collections::HashMap;

use entity::tables::reservation;

use super::bookings::ListedBooking;
use super::comparison::BATCH_SIZE;
use super::{Cause, CauseCode, Operator, OperatorError};

const THOUSANDS_SEPARATORS: [char; 7] = [',', '.', ' ', '\u{a0}', '\u{202f}', '\'', '’'];
/// Excel replaces all further digits of a number by zeros.
const KEPT_DIGITS: usize = 15;

impl Operator {
    pub(super) async fn ensure_ids_are_unaltered(
        &self,
        list: &[ListedBooking],
    ) -> Result<(), OperatorError> {
        for batch in list.chunks(BATCH_SIZE) {
            let ids = Vec::from_iter(batch.iter().map(|listed| listed.reference.as_str()));
            let known = reservation::summaries(self.keys.db(), &ids).await?;
            let stored_ids: HashMap<_, _> =
                known.into_iter().map(|ours| (ours.id, ours.booking_id)).collect();
            for listed in batch {
                if let Some(stored) = stored_ids.get(&listed.reference)
                    && is_altered(stored, &listed.booking_id)
                {
                    return Err(refusal(listed, stored));
                }
            }
        }
        Ok(())
    }
}

fn refusal(
    ListedBooking { reference, booking_id: listed }: &ListedBooking,
    stored: &str,
) -> OperatorError {
    let text = format!(
        "the list shows the booking id {stored} of the reservation {reference} as {listed}, so a \
         spreadsheet may have altered its other ids too; use the original export, or settle each \
         key with the id that the booking system shows"
    );
    let change = format!("{stored} → {listed}");
    OperatorError::Declined(Cause::with_value(CauseCode::ListIdAltered, &change, text))
}

/// Whether a spreadsheet makes `listed` out of `stored`. The reverse does not count: an earlier
/// list may have altered the stored id, and the original export must still be usable.
fn is_altered(stored: &str, listed: &str) -> bool {
    // An apostrophe marks a cell as text.
    let unmarked = listed.strip_prefix('\'');
    if unmarked == Some(stored) {
        return true;
    }
    let keeps_all_digits = is_digits(listed) && listed.ends_with(stored);
    if !is_digits(stored) || keeps_all_digits {
        return false;
    }
    // `1.000` is one or a thousand, by the spreadsheet's language.
    let number = unmarked.unwrap_or(listed);
    [Some(number), without_zero_fraction(number)]
        .into_iter()
        .filter_map(|whole| without_separators(whole?))
        .any(|digits| is_same_number(stored, &digits))
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn without_zero_fraction(number: &str) -> Option<&str> {
    number.trim_end_matches('0').strip_suffix(['.', ','])
}

/// Returns the digits of a whole number. Only its last group must have three, as in `1,04,300`.
fn without_separators(number: &str) -> Option<String> {
    let groups = Vec::from_iter(number.split(THOUSANDS_SEPARATORS));
    let is_whole = groups.len() == 1 || groups.last()?.len() == 3;
    (is_whole && groups.iter().copied().all(is_digits)).then(|| groups.concat())
}

fn is_same_number(stored: &str, listed: &str) -> bool {
    let [stored, listed] = [stored, listed].map(|digits| digits.trim_start_matches('0'));
    let (kept, lost) = stored.split_at(stored.len().min(KEPT_DIGITS));
    listed == stored || listed == format!("{kept}{}", "0".repeat(lost.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_that_was_saved_as_a_number_is_altered_but_not_the_reverse() {
        let formatted =
            ["1,043", "1.043", "1\u{202f}043", "1'043", "1043.00", "1.043,00", "1043.000", "'1043"];
        let pairs =
            formatted.into_iter().flat_map(|listed| [("00001043", listed), ("1043", listed)]);
        for (stored, listed) in pairs.chain([
            ("00001043", "1043"),
            ("00001043", "'00001043"),
            ("BK-1", "'BK-1"),
            ("1000", "1.000"),
            ("104300", "1,04,300"),
            ("12345678901234567", "12345678901234500"),
        ]) {
            assert!(is_altered(stored, listed), "{stored} as {listed}");
            assert!(!is_altered(listed, stored), "{listed} as {stored}");
            assert!(!is_altered(listed, listed) && !is_altered(stored, stored), "{listed}");
        }
    }

    #[test]
    fn the_id_of_another_booking_is_not_altered() {
        for listed in ["1044", "00001044", "10430", "43", "1043.1", "104.3", "1043-0", "B1043"] {
            assert!(!is_altered("00001043", listed), "{listed}");
        }
        assert!(!is_altered("1234567890123459", "1234567890123460"));
    }
}
