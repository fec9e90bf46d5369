//! The values that the booking system showed in place of a reservation's, when it booked or
//! changed it.

use serde::{Deserialize, Deserializer, Serialize};

use crate::timestamp::Timestamp;

/// A field is `None` if no difference is known. `Some(None)` says that the booking had no time.
///
/// It has no text, so an erasure need not touch it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Differences {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub quantity: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub starts_at: Option<Option<Timestamp>>,
    #[serde(skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub ends_at: Option<Option<Timestamp>>,
    /// The booking had another note after a change.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub note: bool,
    /// The system has shown a note of ours in another form, so a mapping must not send the shown
    /// note back. Callers do not see this.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rewrites_notes: bool,
}

/// Tells `null` from an absent field.
fn present<'de, D: Deserializer<'de>>(json: D) -> Result<Option<Option<Timestamp>>, D::Error> {
    Option::deserialize(json).map(Some)
}

impl Differences {
    /// Whether callers see no difference.
    pub fn is_empty(&self) -> bool {
        Self { rewrites_notes: false, ..*self } == Self::default()
    }

    /// Forgets these fields.
    pub fn without(self, fields: &[&str]) -> Self {
        Self {
            quantity: self.quantity.filter(|_| !fields.contains(&"quantity")),
            starts_at: self.starts_at.filter(|_| !fields.contains(&"starts_at")),
            ends_at: self.ends_at.filter(|_| !fields.contains(&"ends_at")),
            note: self.note && !fields.contains(&"note"),
            ..self
        }
    }

    /// The value of the column `differences`.
    pub(crate) fn stored(&self) -> Option<String> {
        (*self != Self::default()).then(|| serde_json::json!(self).to_string())
    }
}
