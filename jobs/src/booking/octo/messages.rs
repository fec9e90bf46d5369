//! The parts of OCTO's JSON that we read (<https://docs.octo.travel>). Fields that some suppliers
//! leave out or send as null are optional.

use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Product {
    /// IANA name, such as `Europe/London`.
    pub(super) time_zone: Option<String>,
    pub(super) availability_required: Option<bool>,
    /// `START_TIME` or `OPENING_HOURS`.
    pub(super) availability_type: Option<String>,
    /// [`ProductOption`]s. Each is read by itself, because an odd one says nothing about the
    /// others.
    #[serde(default, deserialize_with = "or_default")]
    pub(super) options: Vec<Value>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ProductOption {
    #[serde(default, deserialize_with = "or_default")]
    pub(super) required_contact_fields: Vec<String>,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) restrictions: Restrictions,
    /// [`Unit`]s
    #[serde(default, deserialize_with = "or_default")]
    pub(super) units: Vec<Value>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Unit {
    #[serde(default, deserialize_with = "or_default")]
    pub(super) required_contact_fields: Vec<String>,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) restrictions: Restrictions,
}

/// How many units one booking may have. An option and a unit name the same thing differently.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Restrictions {
    #[serde(alias = "minQuantity")]
    pub(super) min_units: Option<i64>,
    #[serde(alias = "maxQuantity")]
    pub(super) max_units: Option<i64>,
}

/// A date, or a time on it, that can be booked or is booked. A booking shows only some of the
/// fields.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Availability {
    pub(super) id: Option<String>,
    pub(super) local_date_time_start: Option<String>,
    pub(super) local_date_time_end: Option<String>,
    pub(super) all_day: Option<bool>,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) opening_hours: Vec<IgnoredAny>,
    pub(super) available: Option<bool>,
    /// `AVAILABLE`, `FREESALE`, `SOLD_OUT`, `LIMITED` or `CLOSED`.
    pub(super) status: Option<String>,
    pub(super) vacancies: Option<i64>,
    pub(super) max_units: Option<i64>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Booking {
    pub(super) id: String,
    pub(super) uuid: String,
    pub(super) status: String,
    pub(super) utc_confirmed_at: Option<String>,
    #[serde(default, deserialize_with = "or_default")]
    pub(super) unit_items: Vec<UnitItem>,
    /// The outer `None`: the supplier does not show notes.
    #[serde(default, deserialize_with = "present")]
    pub(super) notes: Option<Option<String>>,
    pub(super) availability: Option<Availability>,
    pub(super) availability_id: Option<String>,
    pub(super) product_id: Option<String>,
    pub(super) option_id: Option<String>,
    pub(super) contact: Option<Contact>,
    pub(super) voucher: Option<Value>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Contact {
    pub(super) full_name: Option<String>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct UnitItem {
    pub(super) uuid: Option<String>,
    pub(super) unit_id: String,
    pub(super) ticket: Option<Value>,
    pub(super) status: Option<String>,
}

impl Booking {
    /// The units that are booked.
    pub(super) fn active_units(&self) -> Vec<&UnitItem> {
        self.unit_items
            .iter()
            .filter(|unit| !matches!(unit.status.as_deref(), Some("CANCELLED" | "EXPIRED")))
            .collect()
    }

    /// What is booked. Some suppliers show only its id, which usually is the time at which it
    /// starts.
    pub(super) fn booked_availability(&self) -> Availability {
        let mut booked = self.availability.clone().unwrap_or_default();
        booked.id = booked.id.or_else(|| self.availability_id.clone());
        booked.local_date_time_start = booked.local_date_time_start.or_else(|| booked.id.clone());
        booked
    }
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Error {
    pub(super) error: String,
    pub(super) error_message: Option<String>,
}

/// Reads a list. Entries that cannot be read are left out, because one odd entry says nothing about
/// the others.
pub(super) fn parse_valid_entries<T: DeserializeOwned>(entries: Vec<Value>) -> Vec<T> {
    entries.into_iter().filter_map(|entry| serde_json::from_value(entry).ok()).collect()
}

/// Reads null as the default.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(
    json: D,
) -> Result<T, D::Error> {
    Option::deserialize(json).map(Option::unwrap_or_default)
}

/// Tells null from a missing field.
fn present<'de, D: Deserializer<'de>>(json: D) -> Result<Option<Option<String>>, D::Error> {
    Option::deserialize(json).map(Some)
}
