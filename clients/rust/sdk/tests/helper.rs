//! Compares the helper's hand-written types with the generated ones: converting a value must not
//! change it.

use reservation_client as helper;
use reservation_sdk::types;
use serde::{Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

/// Returns our value, and the same value after a conversion to the generated type.
///
/// Both without nulls, because absent and null mean the same for these members.
fn convert<Generated: Serialize + DeserializeOwned>(value: &impl Serialize) -> (Value, Value) {
    let ours = serde_json::to_value(value).expect("ours");
    let generated: Generated =
        serde_json::from_value(ours.clone()).expect("openapi.yaml does not allow this value");
    (without_nulls(ours), without_nulls(serde_json::to_value(generated).expect("generated")))
}

fn without_nulls(value: Value) -> Value {
    let Value::Object(members) = value else { return value };
    members.into_iter().filter(|(_, member)| !member.is_null()).collect()
}

#[test]
fn new_reservation_matches() {
    let ours = helper::NewReservation {
        item_code: "ROOM".into(),
        quantity: 1,
        reserved_by: "taro".into(),
        starts_at: Some("2030-01-02T10:00:00Z".into()),
        ends_at: Some("2030-01-02T11:00:00Z".into()),
        note: Some("by the window".into()),
    };
    let (ours, generated) = convert::<types::CreateReservation>(&ours);
    assert_eq!(ours, generated);
}

#[test]
fn an_order_with_extras_matches() {
    let mut extras = helper::Extras::default();
    extras.contact.email = Some("taro@example.com".into());
    extras.contact.phone = Some("+81 3 0000 0000".into());
    extras.metadata.insert("seat".into(), "12A".into());
    let mut body = json!(extras);
    for (name, value) in [
        ("item_code", json!("ROOM")),
        ("quantity", json!(1)),
        ("reserved_by", json!("taro")),
        ("client_reference", json!("17")),
    ] {
        body[name] = value;
    }
    let (ours, generated) = convert::<types::EnsureReservation>(&body);
    assert_eq!(ours, generated);
}

#[test]
fn change_matches() {
    let ours = helper::ChangeReservation {
        quantity: Some(2),
        starts_at: Some(Some("2030-01-02T10:00:00Z".into())),
        ends_at: Some(Some("2030-01-02T11:00:00Z".into())),
        note: Some(Some("two of us".into())),
        clear: vec![
            helper::Clearable::StartsAt,
            helper::Clearable::EndsAt,
            helper::Clearable::Note,
        ],
    };
    let (ours, generated) = convert::<types::ChangeReservation>(&ours);
    assert_eq!(ours, generated);
}

#[test]
fn reservation_matches_in_every_status() {
    for status in ["pending", "confirmed", "rejected", "released", "cancelled"] {
        let body = json!({
            "id": "01a23500-649c-7431-9d32-538e2d9a744e", "status": status, "item_code": "ROOM",
            "quantity": 1, "reserved_by": "taro",
            "starts_at": "2030-01-02T10:00:00Z", "ends_at": "2030-01-02T11:00:00Z", "note": "n",
            "booking_id": "b",
            "created_at": "2030-01-01T10:00:00Z", "updated_at": "2030-01-01T10:00:00Z",
        });
        let ours: helper::Reservation = serde_json::from_value(body).expect("a reservation");
        let (ours, generated) = convert::<types::Reservation>(&ours);
        assert_eq!(ours, generated);
    }
}

#[test]
fn problem_matches_with_every_retry_value() {
    for retry in ["same_key", "corrected", "new_key", "never", "ask"] {
        let body = json!({
            "type": "/problems/internal", "title": "t", "status": 500, "detail": "d",
            "code": "internal", "retry": retry, "instance": "/i",
            "errors": [{"pointer": "/note", "detail": "d"}], "mismatch": ["/note"],
            "reason": "sold_out", "reason_text": "No room: sold out",
        });
        let ours: helper::Problem = serde_json::from_value(body).expect("a problem");
        let (ours, generated) = convert::<types::Problem>(&ours);
        assert_eq!(ours, generated);
    }
}
