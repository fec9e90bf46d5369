//! Tells a system's adjustment of our request from an edit by staff.
//!
//! What a booking shows in response to our call is an *adjustment*, which the reservation records
//! in its [`Differences`]. Any other value that differs later is an *edit*.

use entity::differences::Differences;
use entity::tables::reservation::{Details, Reservation};
use entity::timestamp::Timestamp;

use super::{Change, Shown, ShownTime, is_same_text};

impl Shown {
    /// Whether the booking shows a part of the change, or values that are neither old nor new. A
    /// system that has accepted the change has then made it in its own way.
    pub(crate) fn adjusts(&self, before: &Details, recorded: Differences, after: &Details) -> bool {
        self.contradicts(before, after)
            && self.compare_with_recorded(before, recorded, after) == Change::Undecidable
    }

    /// Like [`Shown::compare`], but the `recorded` differences are old values too.
    pub(crate) fn compare_with_recorded(
        &self,
        before: &Details,
        recorded: Differences,
        after: &Details,
    ) -> Change {
        let booked = Details {
            quantity: recorded
                .quantity
                .and_then(|it| it.try_into().ok())
                .unwrap_or(before.quantity),
            starts_at: recorded.starts_at.unwrap_or(before.starts_at),
            ends_at: recorded.ends_at.unwrap_or(before.ends_at),
            ..before.clone()
        };
        match self.compare(before, after) {
            Change::Undecidable if self.compare(&booked, after) == Change::NotApplied => {
                Change::NotApplied
            }
            change => change,
        }
    }

    /// Whether the booking starts less than its own length away from `ours`, as after rounding to a
    /// slot.
    pub(crate) fn rounds_start_of(&self, ours: &Details) -> bool {
        let (_, start, end) = self.quantity_and_period();
        start.zip(end).zip(ours.starts_at).is_some_and(|((start, end), asked)| {
            (asked.micros() - start.micros()).abs() < end.micros() - start.micros()
        })
    }

    /// Whether the booking still shows the old values. The system may make the change later, or
    /// never.
    pub(crate) fn ignores(&self, before: &Details, recorded: Differences, after: &Details) -> bool {
        self.contradicts(before, after) && !self.adjusts(before, recorded, after)
    }

    /// The quantity and the times that the system has booked in place of `ours`. A time where we
    /// have none counts only with our own protocol, because other systems always show one.
    pub(crate) fn adjustments(&self, ours: &Details) -> Differences {
        let time = |shown: Option<Option<ShownTime>>, ours: Option<Timestamp>| {
            let shown = shown.filter(|shown| !ShownTime::matches_time(*shown, ours))?;
            match (shown, ours) {
                (None, _) => Some(None),
                (Some(shown), None) => self.own_protocol.as_ref().map(|_| shown.at()),
                (Some(shown), Some(ours)) => {
                    shown.resolve_timestamp(ours, self.days_in.as_ref()).map(Some)
                }
            }
        };
        Differences {
            quantity: self.quantity.filter(|shown| *shown != i64::from(ours.quantity)),
            starts_at: time(self.starts_at, ours.starts_at),
            ends_at: time(self.ends_at, ours.ends_at),
            note: false,
        }
    }

    /// The differences after a change that has `set` these fields. A recorded difference stays if
    /// the change has left its field alone, and the booking does not show that it has ended.
    pub(crate) fn differences_after(
        &self,
        before: &Reservation,
        after: &Details,
        set: &[&str],
    ) -> Differences {
        let new = self.adjustments(after);
        let kept = self.remaining(before.differences.without(set), after);
        // Systems shorten texts, so another note proves nothing.
        let is_old = self.shows_note_of(&before.details)
            || (before.differences.note && self.note.is_some() && !self.shortens_note_of(after));
        Differences {
            quantity: new.quantity.or(kept.quantity),
            starts_at: new.starts_at.or(kept.starts_at),
            ends_at: new.ends_at.or(kept.ends_at),
            note: kept.note || (set.contains(&"note") && is_old && !self.shows_note_of(after)),
        }
    }

    /// The `recorded` differences, without those fields that the booking now shows as `ours`.
    pub(crate) fn remaining(&self, recorded: Differences, ours: &Details) -> Differences {
        let differs = |shown: Option<Option<ShownTime>>, ours| {
            shown.is_none_or(|shown| !ShownTime::matches_time(shown, ours))
        };
        Differences {
            quantity: recorded.quantity.filter(|_| self.quantity != Some(ours.quantity.into())),
            starts_at: recorded.starts_at.filter(|_| differs(self.starts_at, ours.starts_at)),
            ends_at: recorded.ends_at.filter(|_| differs(self.ends_at, ours.ends_at)),
            note: recorded.note && !self.shows_note_of(ours),
        }
    }

    /// The quantity and the times that have neither the reservation's value nor its recorded
    /// adjustment. A time that cannot be read may be any.
    pub(crate) fn edited_fields(&self, reservation: &Reservation) -> Vec<&'static str> {
        let (shown, recorded) = (self.adjustments(&reservation.details), reservation.differences);
        let is_recorded = |shown: Option<Option<ShownTime>>,
                           recorded: Option<Option<Timestamp>>| {
            shown.zip(recorded).is_some_and(|(shown, time)| ShownTime::matches_time(shown, time))
        };
        let fields = [
            ("quantity", shown.quantity.is_some(), shown.quantity == recorded.quantity),
            (
                "starts_at",
                shown.starts_at.is_some(),
                is_recorded(self.starts_at, recorded.starts_at),
            ),
            ("ends_at", shown.ends_at.is_some(), is_recorded(self.ends_at, recorded.ends_at)),
        ];
        fields
            .into_iter()
            .filter(|(name, differs, is_recorded)| {
                (*differs && !is_recorded) || self.unreadable_times().contains(name)
            })
            .map(|(name, ..)| name)
            .collect()
    }

    /// `ours` with the times that the booking has where we have none.
    pub(crate) fn fill_times(&self, ours: &Details) -> Details {
        let shown = self.adjustments(ours);
        Details {
            starts_at: ours.starts_at.or(shown.starts_at.flatten()),
            ends_at: ours.ends_at.or(shown.ends_at.flatten()),
            ..ours.clone()
        }
    }

    /// Whether the booking shows a note field with another text than ours.
    pub(crate) fn has_other_note(&self, ours: &Details) -> bool {
        self.note.is_some() && !self.shows_note_of(ours) && !self.escapes_note_of(ours)
    }

    /// Whether the shown note is ours with HTML entities. If we sent it back, the system would
    /// escape it again.
    fn escapes_note_of(&self, ours: &Details) -> bool {
        let mut ours = ours.note.as_deref().unwrap_or_default().trim().chars();
        let rest = ours.try_fold(self.note().unwrap_or_default().trim(), |rest, character| {
            let entity = rest.strip_prefix('&').and_then(|it| it.split_once(';'));
            let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '#');
            match entity {
                Some((name, rest)) if is_name(name) && !character.is_ascii_alphanumeric() => {
                    Some(rest)
                }
                _ => rest.strip_prefix(character),
            }
        });
        rest == Some("")
    }

    fn shows_note_of(&self, ours: &Details) -> bool {
        self.note.as_ref().is_some_and(|shown| is_same_text(shown.as_deref(), ours.note.as_deref()))
    }

    /// Whether the shown note begins ours, apart from case and punctuation.
    pub(crate) fn shortens_note_of(&self, ours: &Details) -> bool {
        let letters = |text: Option<&str>| {
            text.unwrap_or_default().to_lowercase().replace(|c: char| !c.is_alphanumeric(), "")
        };
        let shown = letters(self.note());
        !shown.is_empty() && letters(ours.note.as_deref()).starts_with(&shown)
    }
}
