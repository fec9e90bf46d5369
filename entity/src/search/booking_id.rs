//! Decides which booking ids look alike.

use super::fold::{Punctuation, fold};

/// Gives equal texts for ids that a person or a booking system may take for one another. Many
/// systems read `１`, `01` and `1.0` as the number 1, or ignore case and punctuation.
pub fn look_alike_form(booking_id: &str) -> String {
    let booking_id = booking_id.trim();
    let whole = [".0", ".00", ",0", ",00"].iter().find_map(|zero| booking_id.strip_suffix(zero));
    // Only this folding takes a Japanese keyboard's `ー` for a hyphen.
    let folded = fold(whole.unwrap_or(booking_id), Punctuation::Kept).plain;
    let mut form = String::with_capacity(folded.len());
    let mut has_leading_zero = false;
    let mut follows_separator = false;
    for c in folded.chars() {
        if c.is_ascii() && !c.is_ascii_alphanumeric() {
            follows_separator |= "-/_:".contains(c);
            continue;
        }
        // `1-23` and `12-3` have other numbers, and each number has its own leading zeros.
        let joins_digits = c.is_ascii_digit() && form.ends_with(|it: char| it.is_ascii_digit());
        if std::mem::take(&mut follows_separator) && joins_digits {
            form.push('-');
        } else if has_leading_zero && c.is_ascii_digit() {
            form.pop();
        }
        has_leading_zero = c == '0' && !form.ends_with(|last: char| last.is_ascii_digit());
        form.push(c);
    }
    form
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn case_width_marks_and_leading_zeros_make_no_other_id() {
        for (id, look_alikes) in [
            ("1", &["１", "01", " 1 ", "#1", "1\u{200b}", "\u{feff}1", "1.0", "+1", "١"][..]),
            ("1043", &["1,043", "00001043", "1043.00", "10\u{200b}43", "'1043"]),
            (
                "BK-1001",
                &["bk-1001", "#BK-1001", "ＢＫ－１００１", "BKー1001", "BK 01001", "BK1001"],
            ),
            ("R2027-7", &["R2027-007", "r2027/7"]),
            ("0", &["00", "０"]),
        ] {
            for other in look_alikes {
                assert_eq!(look_alike_form(other), look_alike_form(id), "{other}");
            }
        }
    }

    #[test]
    fn other_digits_or_letters_make_another_id() {
        let ids = ["0", "1", "10", "100", "101", "1001", "11", "A", "A0", "A1", "B1", "A0B", "AB"];
        let forms = std::collections::HashSet::from(ids.map(look_alike_form));
        assert_eq!(forms.len(), ids.len(), "{forms:?}");
        assert_ne!(look_alike_form("1-23"), look_alike_form("12-3"));
    }
}
