//! How the API description shows the request bodies. A test compares its limits with those in
//! `validate`.

use std::collections::BTreeMap;

use chrono::{DateTime, FixedOffset};
use poem_openapi::{Object, types::Example};

/// A new reservation. An optional field may be absent or null; both mean the same.
#[derive(Debug, Clone, Object)]
#[oai(rename = "CreateReservation", deny_unknown_fields, skip_serializing_if_is_none, example)]
pub(crate) struct CreateReservationBody {
    /// Code of the item to reserve; 1 to 64 Unicode characters.
    #[oai(validator(min_length = 1, max_length = 64))]
    pub item_code: String,
    /// Number of items, written as an integer without a fraction or an exponent.
    #[oai(validator(minimum(value = "1"), maximum(value = "2147483647")))]
    pub quantity: i32,
    /// Name of the person or company that reserves; 1 to 128 Unicode characters.
    #[oai(validator(min_length = 1, max_length = 128))]
    pub reserved_by: String,
    /// Start of the period; kept to the microsecond.
    #[oai(nullable)]
    pub starts_at: Option<DateTime<FixedOffset>>,
    /// End of the period, after its start; kept to the microsecond.
    #[oai(nullable)]
    pub ends_at: Option<DateTime<FixedOffset>>,
    /// Free text; up to 1000 Unicode characters.
    #[oai(nullable, validator(max_length = 1000))]
    pub note: Option<String>,
    /// Your own reference, such as an order number; 1 to 255 Unicode characters without control characters. Several reservations may have the same one.
    #[oai(nullable, validator(min_length = 1, max_length = 255))]
    pub client_reference: Option<String>,
    /// How to reach the person who reserves. The booking system gets it. It cannot be changed later.
    #[oai(nullable)]
    pub contact: Option<NewContactBody>,
    /// Up to 50 key-value pairs of your own, which the booking system may get. A name has 1 to 40 Unicode characters without control characters, and a value up to 500. They cannot be changed later.
    #[oai(nullable, validator(max_properties = 50, max_length = 500))]
    pub metadata: Option<BTreeMap<String, String>>,
}

// Not `NewContact`: a generated Go SDK gives that name to the constructor of `Contact`.
/// How to reach the person who reserves. A contact without any value is the same as none.
#[derive(Debug, Clone, Object)]
#[oai(rename = "CreateContact", deny_unknown_fields, skip_serializing_if_is_none)]
pub(crate) struct NewContactBody {
    /// E-mail address: text before and after an `@`, without spaces or control characters.
    #[oai(nullable, validator(min_length = 3, max_length = 254))]
    pub email: Option<String>,
    /// Telephone number in the form that the booking system takes, without control characters.
    #[oai(nullable, validator(min_length = 1, max_length = 32))]
    pub phone: Option<String>,
}

impl Example for CreateReservationBody {
    fn example() -> Self {
        Self {
            item_code: "ROOM-101".to_owned(),
            quantity: 1,
            reserved_by: "Hanako Yamada".to_owned(),
            starts_at: "2030-01-02T10:00:00+09:00".parse().ok(),
            ends_at: "2030-01-02T11:00:00+09:00".parse().ok(),
            note: Some("by the window".to_owned()),
            client_reference: Some("order-17".to_owned()),
            contact: None,
            metadata: None,
        }
    }
}

/// A change of a reservation, with at least one field. An omitted field keeps its value. To erase a value, list its field in `clear`. A null erases it too, but gets 400 if the body names `starts_at`, `ends_at` and `note` together, because some SDKs send null for every unset field.
#[derive(Debug, Clone, Object)]
#[oai(rename = "ChangeReservation", deny_unknown_fields, skip_serializing_if_is_none, example)]
pub(crate) struct ChangeReservationBody {
    /// Number of items, written as an integer without a fraction or an exponent. It cannot be null.
    #[oai(validator(minimum(value = "1"), maximum(value = "2147483647")))]
    pub quantity: Option<i32>,
    /// Start of the period.
    #[oai(nullable)]
    pub starts_at: Option<DateTime<FixedOffset>>,
    /// End of the period, after its start.
    #[oai(nullable)]
    pub ends_at: Option<DateTime<FixedOffset>>,
    /// Free text; up to 1000 Unicode characters.
    #[oai(nullable, validator(max_length = 1000))]
    pub note: Option<String>,
    /// The fields to erase. Each must be absent or null in this body. Null or an empty list erases nothing.
    #[oai(nullable)]
    pub clear: Option<Vec<String>>,
}

impl Example for ChangeReservationBody {
    fn example() -> Self {
        Self {
            quantity: Some(2),
            starts_at: None,
            ends_at: None,
            note: Some("two of us".to_owned()),
            clear: None,
        }
    }
}
