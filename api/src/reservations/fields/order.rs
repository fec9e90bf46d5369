//! The bodies that name an order. That of `ensure` is the body of a creation, with
//! `client_reference` required.

use poem_openapi::Object;
use serde_json::Value;

use super::{CreateReservationBody, Creation, creation};
use crate::body::StrictBody;
use crate::problem::FieldError;

#[derive(Debug)]
pub(crate) struct OrderRequest {
    pub(crate) reference: String,
    pub(crate) creation: Creation,
}

impl StrictBody for OrderRequest {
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

/// The body of `POST /reservations/cancel`.
#[derive(Debug)]
pub(crate) struct OrderNumber(pub(crate) String);

/// The order to cancel.
#[derive(Debug, Object)]
#[oai(rename = "CancelOrder", deny_unknown_fields, example)]
pub(crate) struct CancelOrderBody {
    /// The order number that `ensure` or `POST /reservations` got, or would get. It is compared
    /// exactly.
    #[oai(validator(min_length = 1, max_length = 255))]
    client_reference: String,
}

impl poem_openapi::types::Example for CancelOrderBody {
    fn example() -> Self {
        Self { client_reference: "order-to-cancel".into() }
    }
}

impl StrictBody for OrderNumber {
    type Schema = CancelOrderBody;

    fn validate(value: &Value) -> Result<Self, Vec<FieldError>> {
        super::validate::order_number(value).map(Self)
    }
}
