//! Turns a stored response into an HTTP response. The first response and every replay are built
//! here, from the same bytes.

use std::sync::Arc;

use bytes::Bytes;
use entity::key::StoredResponse;
use jobs::engine::representation::PROBLEM_JSON;
use poem::http::{HeaderName, HeaderValue, StatusCode, header};
use poem::{Body, IntoResponse, Response};

use crate::entity_tag::CACHE_CONTROL_OF_WRITE;
use crate::problem::{Code, kind, link};

/// The header that marks a replay of a stored response.
pub(crate) const IDEMPOTENT_REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");
/// RFC 7240, section 3.
pub(crate) const PREFERENCE_APPLIED: HeaderName = HeaderName::from_static("preference-applied");

/// The response to a request that uses an idempotency key.
#[derive(Debug, Clone)]
pub(crate) struct KeyedResponse {
    pub content: ResponseContent,
    /// Whether this replays a response that an earlier request or the release job stored.
    pub replayed: bool,
    /// The value of the header `Preference-Applied`.
    pub preference_applied: Option<HeaderValue>,
    /// `Retry-After` of a 202, in seconds.
    pub retry_after_s: Option<u64>,
}

/// Status, headers and body, ready to be sent. Clones share the body.
#[derive(Debug, Clone)]
pub(crate) struct ResponseContent {
    status: StatusCode,
    headers: Arc<[(HeaderName, HeaderValue)]>,
    body: Bytes,
}

impl ResponseContent {
    /// `public_base` is `PUBLIC_URL` without its trailing slash.
    pub(crate) fn new(response: &StoredResponse, public_base: &str) -> Self {
        let StoredResponse { status, content_type, location, etag, body } = response;
        // Add the `Link` header that every problem has. Only two problems are ever stored, and the
        // status tells them apart.
        let code = match *status {
            StoredResponse::ERASED => Code::AnswerErased,
            _ => Code::BookingRejected,
        };
        let link =
            (content_type.as_deref() == Some(PROBLEM_JSON)).then(|| link(&kind(public_base, code)));
        let stored = [
            (header::CONTENT_TYPE, content_type),
            (header::LOCATION, location),
            (header::ETAG, etag),
        ];
        // The conversion cannot fail, because we wrote these values ourselves in ASCII.
        let stored = stored
            .into_iter()
            .filter_map(|(name, value)| Some((name, HeaderValue::try_from(value.as_ref()?).ok()?)));
        Self {
            status: StatusCode::from_u16(*status).unwrap_or(StatusCode::OK),
            headers: stored
                .chain(
                    link.and_then(|link| Some((header::LINK, HeaderValue::try_from(link).ok()?))),
                )
                .collect(),
            body: Bytes::copy_from_slice(body),
        }
    }

    pub(super) fn status_and_body(&self) -> (u16, &[u8]) {
        (self.status.as_u16(), &self.body)
    }

    /// Approximate size in memory.
    pub(crate) fn bytes(&self) -> usize {
        self.body.len()
            + self
                .headers
                .iter()
                .map(|(_, value)| value.len() + size_of::<(HeaderName, HeaderValue)>())
                .sum::<usize>()
    }
}

impl From<ResponseContent> for KeyedResponse {
    fn from(content: ResponseContent) -> Self {
        Self { content, replayed: false, preference_applied: None, retry_after_s: None }
    }
}

impl KeyedResponse {
    pub(crate) fn replay(content: ResponseContent) -> Self {
        Self { replayed: true, ..content.into() }
    }
}

impl IntoResponse for KeyedResponse {
    fn into_response(self) -> Response {
        let ResponseContent { status, headers: stored, body } = self.content;
        let mut response = Response::builder().status(status).body(Body::from_bytes(body));
        let headers = response.headers_mut();
        for (name, value) in stored.iter() {
            headers.insert(name, value.clone());
        }
        if headers.contains_key(header::ETAG) {
            headers.insert(header::CACHE_CONTROL, HeaderValue::from_static(CACHE_CONTROL_OF_WRITE));
        }
        if let Some(applied) = self.preference_applied {
            headers.insert(PREFERENCE_APPLIED, applied);
        }
        if let Some(seconds) = self.retry_after_s {
            headers.insert(header::RETRY_AFTER, HeaderValue::from(seconds));
        }
        if self.replayed {
            headers.insert(IDEMPOTENT_REPLAYED, HeaderValue::from_static("true"));
        }
        response
    }
}
