//! The bookings of one order, and what our writes and staff do to them.

use std::fmt;

use chrono::{DateTime, TimeDelta, Utc};

use super::profile::{IdBehaviour, Profile, Protocol};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Held,
    Pending,
    Accepted,
    Refused,
    Cancelled,
    Expired,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Values {
    pub quantity: u64,
    pub start: DateTime<Utc>,
}

impl Values {
    /// The system offers this many places to a request for more.
    pub const CAPACITY: u64 = 4;

    /// Every order begins with two places at 08:00.
    pub fn first() -> Self {
        Self { quantity: 2, start: Self::hour(8) }
    }

    pub fn hour(hour: u64) -> DateTime<Utc> {
        format!("2099-01-05T{hour:02}:00:00Z").parse().unwrap()
    }

    /// The system rounds an earlier start on that day up to 08:00.
    pub(super) fn rounded(start: DateTime<Utc>) -> DateTime<Utc> {
        if start < Self::hour(0) { start } else { start.max(Self::hour(8)) }
    }

    pub fn end(&self) -> DateTime<Utc> {
        self.start + TimeDelta::hours(1)
    }
}

/// The fields that a write names.
#[derive(Clone, Debug, Default)]
pub struct WrittenFields {
    pub quantity: Option<u64>,
    pub start: Option<DateTime<Utc>>,
    pub note: Option<String>,
}

impl WrittenFields {
    fn over(&self, old: Values) -> Values {
        Values {
            quantity: self.quantity.unwrap_or(old.quantity).min(Values::CAPACITY),
            start: self.start.map_or(old.start, Values::rounded),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StaffAction {
    Approve,
    /// They end a pending booking with this status.
    End(Status),
    /// They decline a change, and the booking keeps its old values. A new booking is refused.
    Restore,
    Move(u64),
    Resize(u64),
    Cancel,
}

impl StaffAction {
    /// Whether no request of ours has asked them to act.
    pub fn is_edit(self) -> bool {
        matches!(self, Self::Move(_) | Self::Resize(_) | Self::Cancel)
    }
}

#[derive(Clone, PartialEq, Eq)]
pub struct Booking {
    pub id: u64,
    pub reference: String,
    pub status: Status,
    pub values: Values,
    pub note: Option<String>,
    /// The values before the last change that needed approval.
    approved: Option<Values>,
    /// The start in our last write.
    asked_start: DateTime<Utc>,
}

impl Booking {
    pub fn new(id: u64, reference: &str, fields: &WrittenFields) -> Self {
        let values = fields.over(Values::first());
        Self {
            id,
            reference: reference.to_owned(),
            status: Status::Held,
            values,
            note: fields.note.clone(),
            approved: None,
            asked_start: values.start,
        }
    }

    pub fn is_active(&self) -> bool {
        matches!(self.status, Status::Pending | Status::Accepted)
    }

    pub fn is_deleted(&self, profile: &Profile) -> bool {
        profile.deletes_cancelled && self.status == Status::Cancelled
    }

    pub fn confirm(&mut self, profile: &Profile) {
        if self.status == Status::Held {
            self.status = if profile.decides_later { Status::Pending } else { Status::Accepted };
        }
    }

    /// Returns the cancelled predecessor, if the change leaves one.
    pub fn change(
        &mut self,
        fields: &WrittenFields,
        new_id: u64,
        profile: &Profile,
    ) -> Option<Self> {
        let (old, new) = (self.clone(), fields.over(self.values));
        let is_mapping = profile.protocol == Protocol::Mapping;
        // A room decides about times, also about those that staff have entered before we ask.
        let asks_anew = new == old.values && new.start != old.asked_start;
        let needs_approval = match is_mapping {
            true => new.start != old.values.start || asks_anew,
            false => new != old.values,
        };
        let is_reduced = fields.quantity > Some(Values::CAPACITY);
        if profile.decides_later && (needs_approval || is_reduced) && old.status == Status::Accepted
        {
            (self.status, self.approved) = (Status::Pending, Some(old.values));
        }
        (self.values, self.asked_start) = (new, new.start);
        // An OCTO supplier keeps a note that the request leaves out.
        if fields.note.is_some() || profile.protocol != Protocol::Octo {
            self.note.clone_from(&fields.note);
        }
        if profile.ids == IdBehaviour::Replaced && (is_mapping || new != old.values) {
            self.id = new_id;
        }
        (is_mapping && self.id != old.id).then_some(Self { status: Status::Cancelled, ..old })
    }

    pub fn undergo(&mut self, act: StaffAction) {
        match (act, self.approved) {
            (StaffAction::Move(hour), _) => self.values.start = Values::hour(hour),
            (StaffAction::Resize(quantity), _) => self.values.quantity = quantity,
            (StaffAction::Cancel, _) => self.status = Status::Cancelled,
            _ if self.status != Status::Pending => {}
            (StaffAction::Approve, _) => self.status = Status::Accepted,
            (StaffAction::End(status), _) => self.status = status,
            (StaffAction::Restore, None) => self.status = Status::Refused,
            (StaffAction::Restore, Some(old)) => {
                (self.status, self.values, self.asked_start) = (Status::Accepted, old, old.start);
            }
        }
    }
}

impl fmt::Debug for Booking {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Values { quantity, start } = self.values;
        write!(f, "#{} {:?} {quantity} at {}", self.id, self.status, start.format("%H:%M"))
    }
}
