//! A change of a reservation, as a caller sends it.

use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use serde::Serialize;

/// An absent field stays as it is, and `null` (`Some(None)`) clears an optional one. The fields
/// appear in sorted order, as in [`Details`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Change {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Option<Timestamp>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<Option<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<i32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Option<Timestamp>>,
}

impl Change {
    /// Returns all values after the change. The booking system always gets all of them.
    #[must_use]
    pub fn apply(&self, old: &Details) -> Details {
        Details {
            ends_at: self.ends_at.unwrap_or(old.ends_at),
            note: self.note.clone().unwrap_or_else(|| old.note.clone()),
            quantity: self.quantity.unwrap_or(old.quantity),
            starts_at: self.starts_at.unwrap_or(old.starts_at),
            ..old.clone()
        }
    }
}
