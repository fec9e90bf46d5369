//! Lists of the bookings that [`Database::age`](super::database::Database::age) makes, as a booking
//! system exports them.

use std::ops::Range;

use serde_json::{Value, json};

use super::aged::id;

#[derive(Clone, Copy, Debug)]
pub enum ListShape {
    Csv,
    Json,
    /// Each booking lies in an order, and has small objects of its own.
    NestedJson,
}

impl ListShape {
    pub const ALL: [Self; 3] = [Self::Csv, Self::Json, Self::NestedJson];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Csv => "CSV",
            Self::Json => "JSON",
            Self::NestedJson => "nested JSON",
        }
    }

    pub fn list(self, numbers: Range<usize>) -> String {
        let rows = numbers.map(|number| (id(number), format!("OLD-{number}")));
        match self {
            Self::Csv => rows.fold(
                "reference,booking_id,status,quantity,guest\n".to_owned(),
                |text, (reference, id)| text + &format!("{reference},{id},confirmed,1,Taro\n"),
            ),
            Self::Json => Value::from_iter(rows.map(|(reference, id)| {
                json!({"reference": reference, "booking_id": id, "status": "confirmed",
                    "quantity": 1, "guest": "Taro"})
            }))
            .to_string(),
            Self::NestedJson => Value::from_iter(rows.map(|(reference, id)| {
                json!({"order": {"booking": {"reference": reference, "booking_id": id,
                    "status": "confirmed", "guest": {"name": "Taro"}, "room": {"id": 1}}}})
            }))
            .to_string(),
        }
    }
}
