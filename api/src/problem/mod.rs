//! Every error response has one form: `application/problem+json` (RFC 9457).

mod code;
mod from_poem;
pub mod language;
pub mod page;
mod schema;

use entity::tables::reservation::Reservation;
use jobs::booking::Reason;
use jobs::engine::representation::{self, ReservationBody};
use poem::{
    Response,
    error::ResponseError,
    http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header},
};
use poem_openapi::Object;
use serde::Serialize;

pub use self::code::Code;
pub(crate) use self::{code::Retry, from_poem::from_poem_error, schema::ProblemBody};
use crate::problem::language::Language;

pub(crate) const MEDIA_TYPE: &str = representation::PROBLEM_JSON;
/// A hostile request could have thousands of errors, and nobody reads that many.
pub(crate) const MAX_ERRORS: usize = 32;
/// The pointers and details of the errors after the first take no more than this. Each could repeat
/// a long name.
const MAX_ERROR_BYTES: usize = 16 * 1024;

// The API description shows the comments with three slashes. An error never repeats a value of the
// caller.
/// One error in a request.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Object)]
pub struct FieldError {
    /// JSON Pointer (RFC 6901) into the body. It is empty for the body as a whole, a parameter or a header.
    pub pointer: String,
    /// Description of the error, in English.
    pub detail: String,
}

impl FieldError {
    pub(crate) fn new(pointer: impl Into<String>, detail: impl Into<String>) -> Self {
        Self { pointer: pointer.into(), detail: detail.into() }
    }
}

/// The value of `Link` that leads to the page of a problem. `kind` is its `type`.
pub(crate) fn link(kind: &str) -> String {
    format!("<{kind}>; rel=\"describedby\"")
}

/// The `type` of a problem. `public_base` is `PUBLIC_URL` without its trailing slash.
pub(crate) fn kind(public_base: &str, code: Code) -> String {
    format!("{public_base}/problems/{}", code.as_str())
}

/// An error response, before the caller's language and the URL of the service are known.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}: {}", .0.document.code, .0.document.detail)]
pub struct Problem(Box<ProblemParts>);

/// Boxed, so that a `Result` with a problem stays small.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
struct ProblemParts {
    #[serde(skip)]
    code: Code,
    #[serde(skip)]
    headers: HeaderMap,
    #[serde(flatten)]
    document: representation::Problem,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    errors: Vec<FieldError>,
    /// Empty if the same body was sent for another reservation.
    #[serde(skip_serializing_if = "Option::is_none")]
    mismatch: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    reservation: Option<ReservationBody>,
    /// Only the operator API has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    cause: Option<serde_json::Value>,
}

impl Problem {
    /// `detail` explains this occurrence in English: what happened, whether anything was booked,
    /// and what to do.
    pub(crate) fn new(code: Code, detail: impl Into<String>) -> Self {
        let document = representation::Problem {
            status: code.status().as_u16(),
            detail: detail.into(),
            code: code.as_str(),
            retry: code.retry().as_str(),
            ..representation::Problem::default()
        };
        Self(Box::new(ProblemParts {
            code,
            headers: HeaderMap::new(),
            document,
            errors: Vec::new(),
            mismatch: None,
            reservation: None,
            cause: None,
        }))
    }

    /// `request-invalid` with its errors, of which there must be at least one.
    pub(crate) fn invalid(mut errors: Vec<FieldError>) -> Self {
        let mut problem = Self::new(
            Code::RequestInvalid,
            "The request does not match the API description. This attempt did nothing.",
        );
        let ends = errors.iter().scan(0, |end, error| {
            *end += error.pointer.len() + error.detail.len();
            Some(*end)
        });
        let shown = ends.take(MAX_ERRORS).take_while(|end| *end <= MAX_ERROR_BYTES).count();
        errors.truncate(shown.max(1));
        problem.0.errors = errors;
        problem
    }

    /// `internal`. The cause belongs into the log, not into the response.
    pub(crate) fn internal() -> Self {
        Self::new(Code::Internal, "The service failed while it handled this request.")
    }

    /// Sets the JSON Pointers at which a `key-reused` differs from the request that owns the key.
    pub(crate) fn mismatch(mut self, pointers: Vec<String>) -> Self {
        self.0.mismatch = Some(pointers);
        self
    }

    /// Sets the reservation that the order of a `reference-reused` has.
    pub(crate) fn reservation(mut self, reservation: &Reservation) -> Self {
        self.0.reservation = Some(reservation.into());
        self
    }

    /// Sets the code by which the console translates the detail.
    pub(crate) fn cause(mut self, cause: &jobs::operator::Cause) -> Self {
        let mut fields = serde_json::json!({"code": cause.code.as_str(), "value": cause.value});
        if let Some(subcode) = cause.subcode {
            fields["subcode"] = subcode.as_str().into();
        }
        self.0.cause = Some(fields);
        self
    }

    /// Sets `Retry-After`. Without it, a problem whose advice is `same_key` says 1 second.
    pub(crate) fn retry_after_s(self, seconds: u64) -> Self {
        self.header(header::RETRY_AFTER, HeaderValue::from(seconds))
    }

    /// Sets the URI reference of the reservation that this problem is about.
    pub(crate) fn instance(mut self, uri: String) -> Self {
        self.0.document.instance = Some(uri);
        self
    }

    /// Sets why the booking system refused, and its words.
    pub(crate) fn reason(mut self, reason: Option<Reason>, text: Option<String>) -> Self {
        self.0.document.reason = reason;
        self.0.document.reason_text = text;
        self
    }

    /// Sets a header, and replaces the one that the response would have by default.
    pub(crate) fn header(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.0.headers.insert(name, value);
        self
    }

    pub fn code(&self) -> Code {
        self.0.code
    }

    /// Adds a sentence to the detail.
    pub(crate) fn detail_ends_with(self, sentence: &str) -> Self {
        let detail = format!("{} {sentence}", self.0.document.detail);
        self.detail_is(detail)
    }

    /// Replaces the detail, for a caller that knows more.
    pub(crate) fn detail_is(mut self, detail: impl Into<String>) -> Self {
        self.0.document.detail = detail.into();
        self
    }

    /// `public_base` is the URL of the service as callers see it: empty, or without a slash at its
    /// end.
    pub(crate) fn to_response(&self, language: Language, public_base: &str) -> Response {
        let mut parts = self.0.clone();
        let code = parts.code;
        parts.document.r#type = kind(public_base, code);
        parts.document.title = code.title(language);
        let mut response = Response::builder()
            .status(code.status())
            .content_type(MEDIA_TYPE)
            .header(header::CACHE_CONTROL, "no-store")
            .header(header::CONTENT_LANGUAGE, language.tag())
            .header(header::VARY, "Accept-Language")
            .header(header::LINK, link(&parts.document.r#type))
            .body(representation::json(&parts));
        let headers = response.headers_mut();
        if code == Code::Unauthenticated {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        if code.retry() == Retry::SameKey {
            headers.insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        headers.extend(parts.headers);
        // For the metrics.
        response.extensions_mut().insert(code);
        response
    }
}

impl ResponseError for Problem {
    fn status(&self) -> StatusCode {
        self.0.code.status()
    }

    /// In English and with relative links. `server::root` replaces it by a response that suits the
    /// caller.
    fn as_response(&self) -> Response {
        self.to_response(Language::English, "")
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use serde_json::{Value, json};
    use strum::VariantArray;

    async fn body(response: Response) -> Value {
        serde_json::from_str(&response.into_body().into_string().await.unwrap()).unwrap()
    }

    #[tokio::test]
    async fn a_response_has_every_field_and_header() {
        let problem = Problem::new(Code::KeyReused, "d")
            .mismatch(vec!["/note".to_owned()])
            .instance("/reservations/1".to_owned());
        let response = problem.to_response(Language::Japanese, "https://example.com/x");
        assert_eq!(response.status(), StatusCode::UNPROCESSABLE_ENTITY);
        let get =
            |name: HeaderName| response.headers().get(name).map(|v| v.to_str().unwrap().to_owned());
        assert_eq!(get(header::CONTENT_TYPE).as_deref(), Some(MEDIA_TYPE));
        assert_eq!(
            get(header::LINK).as_deref(),
            Some("<https://example.com/x/problems/key-reused>; rel=\"describedby\"")
        );
        assert_eq!(get(header::CACHE_CONTROL).as_deref(), Some("no-store"));
        assert_eq!(get(header::CONTENT_LANGUAGE).as_deref(), Some("ja"));
        assert_eq!(get(header::RETRY_AFTER), None);
        let want = json!({"type": "https://example.com/x/problems/key-reused",
            "title": Code::KeyReused.title(Language::Japanese), "status": 422,
            "detail": "d", "code": "key-reused", "retry": "new_key", "instance": "/reservations/1",
            "mismatch": ["/note"]});
        assert_eq!(body(response).await, want);
    }

    #[tokio::test]
    async fn each_code_has_its_headers() {
        for &code in Code::VARIANTS {
            let response = poem::Error::from(Problem::new(code, "d")).into_response();
            let has = |name: HeaderName| response.headers().contains_key(name);
            assert_eq!(response.status(), code.status());
            assert_eq!(has(header::RETRY_AFTER), code.retry() == Retry::SameKey, "{code:?}");
            assert_eq!(has(header::WWW_AUTHENTICATE), code == Code::Unauthenticated);
            assert_eq!(body(response).await["type"], json!(format!("/problems/{}", code.as_str())));
        }
    }

    #[tokio::test]
    async fn the_errors_of_a_hostile_request_are_few_and_short() {
        let errors = |length: usize| vec![FieldError::new("/x".repeat(length), "d"); 1000];
        for (errors, shown) in [(errors(1), MAX_ERRORS), (errors(1000), 8), (errors(100_000), 1)] {
            let problem = body(Problem::invalid(errors).to_response(Language::English, "")).await;
            assert_eq!(problem["errors"].as_array().unwrap().len(), shown);
        }
    }

    #[test]
    fn a_poem_error_keeps_the_problem_inside() {
        let problem = Problem::invalid(vec![FieldError::new("/note", "d")])
            .header(header::ALLOW, HeaderValue::from_static("GET"));
        assert_eq!(poem::Error::from(problem.clone()).downcast_ref::<Problem>(), Some(&problem));
    }
}
