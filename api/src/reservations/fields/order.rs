//! The body of `POST /reservations/ensure`: that of a creation, with `client_reference` required.

use serde_json::Value;

use super::{CreateReservationBody, Creation, creation};
use crate::body::StrictBody;
use crate::problem::FieldError;

#[derive(Debug)]
pub(crate) struct Order {
    pub(crate) reference: String,
    pub(crate) creation: Creation,
}

impl StrictBody for Order {
    /// `openapi/document.rs` derives `EnsureReservation` from it.
    type Schema = CreateReservationBody;

    fn validate(value: &Value) -> Result<Self, Vec<FieldError>> {
        let missing = || FieldError::new("/client_reference", "is required");
        let creation = creation(value).map_err(|mut errors| {
            errors.extend((value.is_object() && value["client_reference"].is_null()).then(missing));
            errors
        })?;
        Ok(Self {
            reference: creation.details.client_reference.clone().ok_or_else(|| vec![missing()])?,
            creation,
        })
    }
}
