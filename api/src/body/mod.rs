//! The JSON body of a request: received within limits, parsed strictly and validated.
//!
//! All of this happens before the key is claimed, so an invalid body never uses up a key.

mod derived;
mod mismatch;
mod pointer;
mod receive;
mod strict;

use poem::{Request, RequestBody};
use poem_openapi::{
    impl_apirequest_for_payload,
    payload::{ParsePayload, Payload},
    registry::{MetaSchemaRef, Registry},
    types::Type,
};
use serde_json::Value;

pub(crate) use self::derived::DerivedJson;
pub(crate) use self::pointer::to_field;
pub(crate) use self::receive::{declared_length, is_json};
pub use self::strict::parse_strict;
pub(crate) use self::{mismatch::mismatch, receive::BodyLimits};
use crate::problem::{FieldError, Problem};

/// A request body with hand-written validation. The derived schema only documents it.
pub(crate) trait StrictBody: Sized + Send {
    type Schema: Type;

    /// # Errors
    /// Every error in the body; the list is never empty.
    fn validate(value: &Value) -> Result<Self, Vec<FieldError>>;
}

/// A strict JSON payload. Its limits are the [`BodyLimits`] in the request's data, or the default.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct StrictJson<T>(pub T);

impl<T: StrictBody> Payload for StrictJson<T> {
    const CONTENT_TYPE: &'static str = "application/json";

    fn check_content_type(content_type: &str) -> bool {
        receive::is_json(content_type)
    }

    fn schema_ref() -> MetaSchemaRef {
        T::Schema::schema_ref()
    }

    fn register(registry: &mut Registry) {
        T::Schema::register(registry);
    }
}

impl<T: StrictBody> ParsePayload for StrictJson<T> {
    const IS_REQUIRED: bool = true;

    async fn from_request(request: &Request, body: &mut RequestBody) -> poem::Result<Self> {
        receive::check_headers(request.headers())?;
        let limits = request.data::<BodyLimits>().copied().unwrap_or_default();
        let body = body.take().map_err(|_| Problem::internal())?;
        let bytes = receive::read_limited(request.headers(), body, limits).await?;
        let (value, mut errors) = strict::parse_collecting_errors(&bytes);
        match value.as_ref().map(T::validate) {
            Some(Ok(content)) if errors.is_empty() => return Ok(Self(content)),
            Some(Err(more)) => errors.extend(more),
            Some(Ok(_)) | None => {}
        }
        Err(Problem::invalid(errors).into())
    }
}

impl_apirequest_for_payload!(StrictJson<T>, T: StrictBody);

/// The longest list of bookings that an operator can send: about 100,000 rows.
pub(crate) const LIST_LIMIT_BYTES: usize = 8 * 1024 * 1024;

/// Receives an operator's file as it is. It may be longer than a request of a caller.
///
/// # Errors
/// `body-too-large` or `request-timeout`.
pub(crate) async fn receive_file(request: &mut Request) -> Result<(), Problem> {
    let limits = request.data::<BodyLimits>().copied().unwrap_or_default();
    let limits = BodyLimits { limit_bytes: limits.limit_bytes.max(LIST_LIMIT_BYTES), ..limits };
    let body = request.take_body();
    let bytes = receive::read_limited(request.headers(), body, limits).await?;
    request.set_body(bytes);
    Ok(())
}

/// Receives the body of a request whose handler reads JSON by itself, within the same limits and as
/// strictly.
///
/// # Errors
/// As for [`StrictJson`], but without a check of the fields.
pub(crate) async fn receive_strictly(request: &mut Request) -> Result<(), Problem> {
    receive::check_headers(request.headers())?;
    let limits = request.data::<BodyLimits>().copied().unwrap_or_default();
    let body = request.take_body();
    let bytes = receive::read_limited(request.headers(), body, limits).await?;
    if !bytes.is_empty() {
        request.set_body(parse_strict(&bytes).map_err(Problem::invalid)?.to_string());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use crate::problem::{Code, language::Language};
    use crate::reservations::fields::Change;
    use entity::tables::reservation::Details;
    use poem_openapi::ApiExtractor;

    async fn extract<T: StrictBody>(
        content_type: Option<&str>,
        body: &'static str,
    ) -> Result<T, poem::Error> {
        let mut builder = Request::builder();
        if let Some(content_type) = content_type {
            builder = builder.header("content-type", content_type);
        }
        let (request, mut body) = builder.body(body).split();
        <StrictJson<T> as ApiExtractor>::from_request(&request, &mut body, Default::default())
            .await
            .map(|j| j.0)
    }

    #[tokio::test]
    async fn a_body_becomes_its_content_or_one_problem() {
        let body = r#"{"item_code":"A","quantity":1,"reserved_by":"b"}"#;
        let details =
            extract::<Details>(Some("application/json; charset=UTF-8"), body).await.unwrap();
        assert_eq!((details.item_code.as_str(), details.quantity), ("A", 1));
        assert_eq!(
            extract::<Change>(Some("application/json"), r#"{"note":null}"#).await.unwrap().note,
            Some(None)
        );

        let error = extract::<Details>(Some("application/json"), r#"{"quantity":1.0,"x":1}"#)
            .await
            .unwrap_err();
        let problem = error.downcast_ref::<Problem>().unwrap();
        assert_eq!(problem.code(), Code::RequestInvalid);
        // Errors of the parser and of the validation come in one list.
        let faulty = r#"{"quantity":0,"note":"\u0000","x":1,"reserved_by":"b","reserved_by":"c"}"#;
        let error = extract::<Details>(Some("application/json"), faulty).await.unwrap_err();
        let response = error.downcast_ref::<Problem>().unwrap().to_response(Language::English, "");
        let problem: Value = response.into_body().into_json().await.unwrap();
        let pointers: Vec<_> = problem["errors"]
            .as_array()
            .unwrap()
            .iter()
            .map(|e| e["pointer"].as_str().unwrap())
            .collect();
        assert_eq!(pointers, ["/note", "/reserved_by", "/x", "/item_code", "/quantity"]);
        for content_type in [None, Some("text/plain"), Some("application/problem+json")] {
            assert_eq!(
                extract::<Details>(content_type, body).await.unwrap_err().status().as_u16(),
                415
            );
        }
    }
}
