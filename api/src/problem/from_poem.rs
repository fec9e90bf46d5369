//! Turns errors of poem into problems. Their texts may contain type names or values, so they are
//! never sent.

use poem::http::StatusCode;
use poem_openapi::error::{ParseParamError, ParsePathError};

use crate::problem::{Code, FieldError, Problem};
use crate::query::invalid;

/// A [`Problem`] inside the error comes back unchanged. The caller must add `Allow` to a
/// `method-not-allowed`.
pub(crate) fn from_poem_error(error: &poem::Error) -> Problem {
    if let Some(problem) = error.downcast_ref::<Problem>() {
        return problem.clone();
    }
    if let Some(ParseParamError { name, reason }) = error.downcast_ref() {
        return invalid(name, &format!("cannot be read: it {}", parameter_rule(reason)));
    }
    let is_path = error.is::<ParsePathError>() || error.is::<poem::error::ParsePathError>();
    match error.status() {
        StatusCode::NOT_FOUND => Problem::new(Code::NotFound, "This address does not exist."),
        _ if is_path => Problem::new(Code::NotFound, "This address does not exist."),
        StatusCode::METHOD_NOT_ALLOWED => {
            Problem::new(Code::MethodNotAllowed, "This address does not support this method.")
        }
        StatusCode::UNSUPPORTED_MEDIA_TYPE => Problem::new(
            Code::MediaTypeUnsupported,
            "Send the body with Content-Type: application/json in UTF-8. This attempt did nothing.",
        ),
        status if status.is_client_error() => {
            Problem::invalid(vec![FieldError::new("", "the request cannot be read")])
        }
        _ => Problem::internal(),
    }
}

/// Says what a parameter must be. poem names the expected type only in the text of its error.
fn parameter_rule(reason: &str) -> &'static str {
    match reason.split('"').nth(1) {
        Some("boolean") => "must be `true` or `false`, in lower case",
        Some(name) if name.starts_with("integer") => "must be an integer within its range",
        _ => "has a value that the API description does not allow",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use poem::error::{MethodNotAllowedError, NotFoundError, ReadBodyError};
    use poem_openapi::error::{ContentTypeError, ParseRequestPayloadError};

    #[test]
    fn each_error_gets_its_code_and_loses_its_text() {
        const SECRET: &str = "serde::de::Error";
        let reason = || SECRET.to_owned();
        for (error, code) in [
            (NotFoundError.into(), Code::NotFound),
            (MethodNotAllowedError.into(), Code::MethodNotAllowed),
            (ParsePathError { name: "id", reason: reason() }.into(), Code::NotFound),
            (ParseRequestPayloadError { reason: reason() }.into(), Code::RequestInvalid),
            (ParseParamError { name: "limit", reason: reason() }.into(), Code::RequestInvalid),
            (ContentTypeError::ExpectContentType.into(), Code::MediaTypeUnsupported),
            (
                ContentTypeError::NotSupported { content_type: reason() }.into(),
                Code::MediaTypeUnsupported,
            ),
            (ReadBodyError::BodyHasBeenTaken.into(), Code::Internal),
            (poem::Error::from_string(SECRET, StatusCode::IM_A_TEAPOT), Code::RequestInvalid),
            (poem::Error::from_string(SECRET, StatusCode::BAD_GATEWAY), Code::Internal),
            (Problem::new(Code::OutcomePending, "d").into(), Code::OutcomePending),
        ] {
            let error: poem::Error = error;
            let problem = from_poem_error(&error);
            assert_eq!(problem.code(), code, "{error:?}");
            assert!(!format!("{problem:?}").contains(SECRET), "{problem:?}");
        }
    }
}
