//! The optional fields of a reservation that are not part of
//! [`Details`](crate::tables::reservation::Details).
//!
//! Adapters construct and destructure `Details`, so a new field there would break them. New fields
//! come here instead.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The caller gives them with the creation, and no change alters them. All of them count as
/// personal data.
///
/// They share one column as JSON, so a new field needs no migration. This struct grows: code
/// outside this workspace reads its fields, and constructs it with `..Extras::default()`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Extras {
    /// It has at least one field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub contact: Option<Contact>,
    /// The caller's own key-value pairs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
}

/// How to reach the person who reserves.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contact {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub email: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phone: Option<String>,
}

impl Extras {
    /// The default, as a constant.
    pub const NONE: Self = Self { contact: None, metadata: BTreeMap::new() };

    pub fn is_empty(&self) -> bool {
        *self == Self::NONE
    }

    /// The texts that may name a person. `person erase` shows those that it leaves.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        // Names every field, so that the compiler asks about a new one.
        let Self { contact: _, metadata } = self;
        let pairs = metadata.iter().flat_map(|(name, value)| [name, value]);
        pairs.map(String::as_str).chain(self.email()).chain(self.phone())
    }

    pub fn email(&self) -> Option<&str> {
        self.contact.as_ref()?.email.as_deref()
    }

    pub fn phone(&self) -> Option<&str> {
        self.contact.as_ref()?.phone.as_deref()
    }
}
