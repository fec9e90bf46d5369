//! Compares a booking with a change, once per field. The engine and every adapter decide from this
//! one table whether a change took effect.

use entity::differences::Differences;
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::{Shown, ShownTime};

/// What a booking showed before the first call of a change. A key stores it in the mark
/// `found_booking`, unless the reservation tells the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldValues {
    quantity: i64,
    starts_at: Option<Timestamp>,
    ends_at: Option<Timestamp>,
    /// The mark must not keep what staff have written about a guest.
    note_checksum: [u8; 4],
}

impl OldValues {
    /// The values of a reservation, and in their place the `recorded` differences.
    pub(crate) fn of(ours: &Details, recorded: Differences) -> Self {
        Self {
            quantity: recorded.quantity.unwrap_or(ours.quantity.into()),
            starts_at: recorded.starts_at.unwrap_or(ours.starts_at),
            ends_at: recorded.ends_at.unwrap_or(ours.ends_at),
            note_checksum: checksum(ours.note.as_deref()),
        }
    }

    /// Takes over what the booking shows in these fields.
    pub(crate) fn updated_from(mut self, shown: &Shown, fields: &[&str]) -> Self {
        let time = |shown: Option<Option<ShownTime>>| shown.flatten()?.at();
        for field in fields {
            match *field {
                _ if self.is_shown_in(shown, field) != Some(false) => {}
                "quantity" => self.quantity = shown.quantity.unwrap_or(self.quantity),
                "starts_at" => self.starts_at = time(shown.starts_at),
                "ends_at" => self.ends_at = time(shown.ends_at),
                _ => self.note_checksum = checksum(shown.note()),
            }
        }
        self
    }

    pub(super) fn is_shown_in(&self, shown: &Shown, field: &str) -> Option<bool> {
        match field {
            "quantity" => shown.quantity.map(|it| it == self.quantity),
            "starts_at" => shown.starts_at.map(|it| ShownTime::matches_time(it, self.starts_at)),
            "ends_at" => shown.ends_at.map(|it| ShownTime::matches_time(it, self.ends_at)),
            _ => shown.note.as_ref().map(|it| checksum(it.as_deref()) == self.note_checksum),
        }
    }
}

/// Ignores white space, as [`super::is_same_text`] does.
fn checksum(note: Option<&str>) -> [u8; 4] {
    let words = Vec::from_iter(note.unwrap_or_default().split_whitespace());
    let digest = Sha256::digest(words.join(" "));
    std::array::from_fn(|index| digest[index])
}

/// What a booking shows in a field that a change sets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FieldState {
    /// The field is missing or unreadable.
    NotShown,
    /// It shows its old value, although the change has a new one.
    Old,
    /// It shows the requested value, and had another one before.
    Requested,
    /// It shows the new value of the change, but had that value before.
    AlreadyRequested,
    /// It shows a third value, which the system or its staff have chosen.
    Other,
    /// The change repeats our value, or the system cannot show so small a change.
    Unchanged,
}

/// What the set fields show as a whole.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ValuesComparison {
    Requested,
    /// Those before the change.
    Old,
    /// A third value, or some old and some requested ones.
    Other,
    /// The shown values do not tell whether the request took effect.
    Nothing,
}

/// The state of each field that a change sets.
#[derive(Debug, Clone)]
pub(crate) struct Diff(Vec<(&'static str, FieldState)>);

impl Shown {
    /// Compares the fields that a change from `before` to `after` has `set`.
    pub(crate) fn diff(
        &self,
        old: &OldValues,
        (before, after): (&Details, &Details),
        set: &[&'static str],
    ) -> Diff {
        let changed = before.changed_fields(after);
        let state = |field| match old.is_shown_in(self, field).zip(self.matches(field, after)) {
            None => FieldState::NotShown,
            Some((false, true)) => FieldState::Requested,
            Some((false, false)) => FieldState::Other,
            Some((true, false)) if changed.contains(&field) => FieldState::Old,
            Some((true, true)) if self.differs(field, before) => FieldState::AlreadyRequested,
            Some((true, _)) => FieldState::Unchanged,
        };
        Diff(set.iter().map(|field| (*field, state(*field))).collect())
    }

    /// Compares the fields in which `after` differs from `before`, and takes the values of `before`
    /// for the old ones.
    pub(crate) fn compare(&self, before: &Details, after: &Details) -> ValuesComparison {
        let old = OldValues::of(before, Differences::default());
        self.diff(&old, (before, after), &before.changed_fields(after)).comparison()
    }

    /// Whether the booking shows another value than the change asked for.
    pub fn contradicts(&self, before: &Details, after: &Details) -> bool {
        matches!(self.compare(before, after), ValuesComparison::Old | ValuesComparison::Other)
    }
}

impl Diff {
    fn has(&self, state: FieldState) -> bool {
        self.0.iter().any(|field| field.1 == state)
    }

    /// Whether a set field shows another value than before the call.
    pub(crate) fn has_moved(&self) -> bool {
        self.has(FieldState::Requested) || self.has(FieldState::Other)
    }

    /// Whether the set fields show what they showed before the call, in place of a new value. Only
    /// then may a caller hear that its change was not made. Many systems drop notes, so an old note
    /// says nothing about a field that is not shown.
    pub(crate) fn is_not_made(&self) -> bool {
        let counts = |field| field != "note" || !self.has(FieldState::NotShown);
        self.0.iter().any(|it| it.1 == FieldState::Old && counts(it.0)) && !self.has_moved()
    }

    /// Systems shorten texts, so the note decides only if the quantity and the times do not.
    pub(crate) fn comparison(&self) -> ValuesComparison {
        let booked = Self(self.0.iter().copied().filter(|field| field.0 != "note").collect());
        match (booked.has_moved(), booked.has(FieldState::Old)) {
            (true, false) if !booked.has(FieldState::Other) => ValuesComparison::Requested,
            (true, _) => ValuesComparison::Other,
            (false, true) => ValuesComparison::Old,
            _ if self.has(FieldState::Requested) => ValuesComparison::Requested,
            _ if self.has(FieldState::Old) && booked.0.is_empty() => ValuesComparison::Old,
            _ if self.has(FieldState::Old) => ValuesComparison::Nothing,
            _ if self.has(FieldState::AlreadyRequested) => ValuesComparison::Requested,
            _ => ValuesComparison::Nothing,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::ValuesComparison::{Nothing, Old, Other, Requested};
    use super::*;

    fn details(fields: &Value) -> Details {
        let mut all = json!({"item_code": "A", "reserved_by": "B", "quantity": 1});
        all.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        serde_json::from_value(all).unwrap()
    }

    fn shown(fields: &Value) -> Shown {
        Shown::read(fields.to_string().as_bytes())
    }

    fn compare(booking: &Value, before: &Value, after: &Value) -> ValuesComparison {
        shown(booking).compare(&details(before), &details(after))
    }

    #[test]
    fn only_the_changed_fields_decide_and_the_note_comes_last() {
        let before = json!({"quantity": 2, "note": "window"});
        let after = json!({"quantity": 7, "note": null});
        for (booking, expected) in [
            (json!({"quantity": 7, "starts_at": "2031-05-06T10:00:00Z"}), Requested),
            (json!({"quantity": 7, "note": "window"}), Requested),
            (json!({"note": ""}), Requested),
            (json!({"quantity": 2, "note": "aisle"}), Old),
            (json!({"quantity": 3, "note": null}), Other),
            (json!({"quantity": "seven", "note": "aisle"}), Nothing),
            (json!([]), Nothing),
        ] {
            assert_eq!(compare(&booking, &before, &after), expected, "{booking}");
        }
        let after = json!({"quantity": 2, "note": " aisle\n seat "});
        for (note, expected) in [("aisle seat", Requested), ("window ", Old), ("ais", Nothing)] {
            assert_eq!(compare(&json!({"note": note}), &before, &after), expected, "{note}");
        }
    }

    #[test]
    fn times_are_compared_in_the_shown_precision() {
        let before = json!({"starts_at": "2031-05-06T10:00:00.25Z"});
        let after = json!({"starts_at": "2031-05-06T11:00:00.75Z"});
        for (time, expected) in [
            ("2031-05-06T20:00:00.750+09:00", Requested),
            ("2031-05-06T11:00:00Z", Requested),
            ("2031-05-06T11:00:00.000Z", Requested),
            ("2031-05-06T11:00:01.000000Z", Requested),
            ("2031-05-06T11:00:00.7Z", Requested),
            ("2031-05-06T11:00:00.750000000Z", Requested),
            ("2031-05-06T11:00:02Z", Other),
            ("2031-05-06T11:00:00.700000Z", Other),
            ("2031-05-06T11:00:00.74Z", Other),
            ("2031-05-06T10:00:00Z", Old),
            ("2031-05-06T10:00:00.3Z", Old),
            ("2031-05-06", Nothing),
        ] {
            assert_eq!(compare(&json!({"starts_at": time}), &before, &after), expected, "{time}");
        }
        let micros = json!({"starts_at": "2031-05-06T11:00:00.123456Z"});
        let millis = json!({"starts_at": "2031-05-06T11:00:00.123000Z"});
        assert_eq!(compare(&millis, &before, &micros), Requested);
        let before = json!({"ends_at": "2031-05-06T10:00:00.1Z"});
        let after = json!({"ends_at": "2031-05-06T10:00:00.2Z"});
        assert_eq!(compare(&json!({"ends_at": "2031-05-06T10:00:00Z"}), &before, &after), Nothing);
        for no_time in
            [json!(null), json!("0001-01-01T00:00:00Z"), json!("0001-01-01T09:18:59+09:18")]
        {
            assert_eq!(compare(&json!({"ends_at": no_time}), &before, &json!({})), Requested);
        }
    }

    #[test]
    fn an_old_note_says_nothing_about_a_field_that_is_not_shown() {
        let (before, after) = (details(&json!({})), details(&json!({"quantity": 2, "note": "x"})));
        let old = OldValues::of(&before, Differences::default());
        for (booking, is_not_made) in [
            (json!({"note": null}), false),
            (json!({"note": null, "quantity": 1}), true),
            (json!({"quantity": 1}), true),
        ] {
            let diff = shown(&booking).diff(&old, (&before, &after), &["quantity", "note"]);
            assert_eq!(diff.is_not_made(), is_not_made, "{booking}");
        }
    }

    /// The system adds 15 minutes, so our end of 10:00 is booked as 10:15.
    #[test]
    fn a_change_is_not_made_only_if_the_booking_shows_what_it_showed_before() {
        let end = |time: &str| json!({"ends_at": format!("2031-05-06T{time}:00Z")});
        let before = details(&end("10:00"));
        let old = OldValues::of(&before, Differences::default())
            .updated_from(&shown(&end("10:15")), &["ends_at"]);
        for (requested, booked, is_not_made) in [
            ("10:15", "10:30", false),
            ("09:45", "10:00", false),
            ("09:45", "10:15", true),
            ("10:00", "10:15", false),
        ] {
            let after = details(&end(requested));
            let diff = shown(&end(booked)).diff(&old, (&before, &after), &["ends_at"]);
            assert_eq!(diff.is_not_made(), is_not_made, "{requested} {booked}");
        }
    }
}
