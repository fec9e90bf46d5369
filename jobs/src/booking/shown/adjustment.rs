//! Tells a system's adjustment of our request from an edit by staff.
//!
//! What a booking shows in response to our call is an *adjustment*, which the reservation records
//! in its [`Differences`]. Any other value that differs later is an *edit*.

use entity::differences::Differences;
use entity::lifecycle::ERASED_NAME;
use entity::tables::change_history::CHANGEABLE;
use entity::tables::reservation::{Details, Reservation};
use entity::timestamp::Timestamp;

use super::{OldValues, Shown, ShownTime};

impl Shown {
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
            rewrites_notes: self.own_protocol.is_none()
                && ours.note.is_some()
                && self.differs("note", ours),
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
        // An erasure removes the note only here.
        let has_note = after.reserved_by != ERASED_NAME || set.contains(&"note");
        Differences {
            quantity: new.quantity.or(kept.quantity),
            starts_at: new.starts_at.or(kept.starts_at),
            ends_at: new.ends_at.or(kept.ends_at),
            note: kept.note || (has_note && self.differs("note", after)),
            rewrites_notes: kept.rewrites_notes || new.rewrites_notes,
        }
    }

    /// The `recorded` differences, without those fields that the booking now shows as `ours`.
    pub(crate) fn remaining(&self, recorded: Differences, ours: &Details) -> Differences {
        let is_ours = |field: &&str| self.matches(field, ours) == Some(true);
        recorded.without(&Vec::from_iter(CHANGEABLE.into_iter().filter(is_ours)))
    }

    /// Whether a refresh reports this field. It skips a time that the system has chosen where we
    /// have none, but not one that staff have set since.
    pub(crate) fn differs_from(&self, field: &'static str, ours: &Reservation) -> bool {
        match field {
            "note" if ours.details.reserved_by == ERASED_NAME => false,
            _ if self.differences(&ours.details).contains(&field) => true,
            _ => {
                self.own_protocol.is_some()
                    && self.differs(field, &ours.details)
                    && !self.is_recorded(field, ours)
            }
        }
    }

    /// Whether this field shows what the reservation knows: its recorded difference, or else its
    /// own value.
    pub(crate) fn is_recorded(&self, field: &str, ours: &Reservation) -> bool {
        let known = OldValues::of(&ours.details, ours.differences);
        CHANGEABLE.contains(&field) && known.is_shown_in(self, field) == Some(true)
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
}
