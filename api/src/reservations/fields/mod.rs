//! The fields of a reservation in a request: `validate` checks them by hand, and `document`
//! describes them. `docs/develop/extending.md` lists where else a new field belongs.

mod change;
mod creation;
mod document;
mod order;
mod validate;

use entity::tables::reservation::Details;
use serde_json::Value;

pub(crate) use self::change::CLEARABLE;
pub use self::change::Change;
pub use self::creation::Creation;
pub(crate) use self::document::{ChangeReservationBody, CreateReservationBody, NewContactBody};
pub(crate) use self::order::{OrderNumber, OrderRequest};
pub use self::validate::{change, creation};
pub(crate) use self::validate::{check_period, create};
use crate::body::StrictBody;
use crate::problem::FieldError;

impl StrictBody for Creation {
    type Schema = CreateReservationBody;

    fn validate(value: &Value) -> Result<Self, Vec<FieldError>> {
        creation(value)
    }
}

impl StrictBody for Details {
    type Schema = CreateReservationBody;

    fn validate(value: &Value) -> Result<Self, Vec<FieldError>> {
        create(value)
    }
}

impl StrictBody for Change {
    type Schema = ChangeReservationBody;

    fn validate(value: &Value) -> Result<Self, Vec<FieldError>> {
        change(value)
    }
}

#[cfg(test)]
mod tests {
    use poem_openapi::payload::Payload;
    use poem_openapi::registry::Registry;

    use super::*;
    use crate::body::StrictJson;

    /// The compiler leads a new field as far as the response. These places are not Rust, or need
    /// not name it to compile.
    #[test]
    fn every_field_of_a_reservation_is_accepted_described_and_labelled() {
        let schemas = &crate::openapi::document::document()["components"]["schemas"];
        let sandbox: Value =
            serde_json::from_str(include_str!("../../sandbox/openapi.json")).unwrap();
        let contract = std::fs::read_to_string(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../docs/reference/http-api.md"
        ))
        .unwrap();
        let in_table = |name| {
            contract
                .lines()
                .filter_map(|row| row.strip_prefix('|')?.split('|').next())
                .any(|cell| cell.contains(&format!("`{name}`")))
        };
        let mut lacking = Vec::new();
        let fields = schemas["Reservation"]["properties"].as_object().unwrap().keys();
        for name in fields.filter(|name| {
            ![
                "id",
                "status",
                "booking_id",
                "created_at",
                "updated_at",
                "differences",
                "reason",
                "reason_text",
            ]
            .contains(&name.as_str())
        }) {
            let is_sent = |schema: &str| {
                name == "client_reference"
                    || sandbox["components"]["schemas"][schema]["properties"][name].is_object()
            };
            let places = [
                (
                    "api/src/reservations/fields/document.rs",
                    schemas["CreateReservation"]["properties"][name].is_object(),
                ),
                (
                    "api/src/console/texts.js",
                    include_str!("../../console/texts.js").contains(&format!(" {name}: [")),
                ),
                ("api/src/sandbox/openapi.json", is_sent("NewBooking") && is_sent("Booking")),
                ("docs/reference/http-api.md", in_table(name)),
            ];
            lacking.extend(
                places
                    .iter()
                    .filter(|(_, has_it)| !has_it)
                    .map(|(file, _)| format!("{file} lacks `{name}`")),
            );
        }
        assert_eq!(lacking, [""; 0]);
    }

    #[test]
    fn the_schema_repeats_the_limits_of_the_validation() {
        let mut registry = Registry::new();
        <StrictJson<Creation> as Payload>::register(&mut registry);
        <StrictJson<Change> as Payload>::register(&mut registry);
        let create = serde_json::to_value(&registry.schemas["CreateReservation"]).unwrap();
        let change = serde_json::to_value(&registry.schemas["ChangeReservation"]).unwrap();
        assert_eq!(create["required"], serde_json::json!(["item_code", "quantity", "reserved_by"]));
        assert_eq!(create["properties"]["item_code"]["maxLength"], validate::ITEM_CODE_MAX);
        assert_eq!(create["properties"]["reserved_by"]["maxLength"], validate::RESERVED_BY_MAX);
        assert_eq!(create["properties"]["metadata"]["maxProperties"], validate::METADATA_PAIRS_MAX);
        assert_eq!(
            create["properties"]["metadata"]["additionalProperties"]["maxLength"],
            validate::METADATA_VALUE_MAX
        );
        let contact = serde_json::to_value(&registry.schemas["CreateContact"]).unwrap();
        assert_eq!(contact["properties"]["email"]["maxLength"], validate::EMAIL_MAX);
        assert_eq!(contact["properties"]["phone"]["maxLength"], validate::PHONE_MAX);
        assert!(change.get("required").is_none());
        for schema in [&create, &change] {
            let properties = &schema["properties"];
            assert_eq!(properties["quantity"]["minimum"].as_f64(), Some(1.0));
            assert_eq!(properties["quantity"]["maximum"].as_f64(), Some(f64::from(i32::MAX)));
            assert_eq!(properties["note"]["maxLength"], validate::NOTE_MAX);
            for optional in ["starts_at", "ends_at", "note"] {
                assert_eq!(properties[optional]["nullable"], true, "{optional}");
            }
            assert_eq!(properties["starts_at"]["format"], "date-time");
        }
    }
}
