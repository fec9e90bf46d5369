//! Receives a body: checks its media type, and limits its size and the time that it takes.

use std::time::Duration;

use futures_util::{Stream, StreamExt};
use mediatype::{MediaType, ReadParams, names};
use poem::{
    Body,
    http::{HeaderMap, header},
};

use crate::problem::{Code, FieldError, Problem};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BodyLimits {
    pub limit_bytes: usize,
    /// Time until the last byte has arrived.
    pub timeout: Duration,
}

impl Default for BodyLimits {
    fn default() -> Self {
        Self { limit_bytes: 64 * 1024, timeout: Duration::from_secs(10) }
    }
}

/// Reads the whole body into memory. A body that is too large is refused by its `Content-Length`,
/// or at the first byte beyond the limit. The listener discards the rest.
///
/// # Errors
/// `body-too-large`, `request-timeout`, or `request-invalid` if the body is incomplete.
pub(super) async fn read_limited(
    headers: &HeaderMap,
    body: Body,
    limits: BodyLimits,
) -> Result<Vec<u8>, Problem> {
    let BodyLimits { limit_bytes, timeout } = limits;
    let too_large = || {
        Problem::new(
            Code::BodyTooLarge,
            format!("The body is larger than {limit_bytes} bytes. This attempt did nothing."),
        )
    };
    if declared_length(headers).is_some_and(|length| length > limit_bytes as u64) {
        return Err(too_large());
    }
    match tokio::time::timeout(timeout, receive(body.into_bytes_stream(), limit_bytes)).await {
        Ok(ReceivedBody::Whole(bytes)) => Ok(bytes),
        Ok(ReceivedBody::TooLarge) => Err(too_large()),
        Ok(ReceivedBody::Incomplete) => {
            Err(Problem::invalid(vec![FieldError::new("", "the body is incomplete")]))
        }
        Err(_elapsed) => Err(Problem::new(
            Code::RequestTimeout,
            format!(
                "The body did not arrive completely within {timeout:?}. This attempt did nothing."
            ),
        )),
    }
}

/// `Content-Length`
pub(crate) fn declared_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

enum ReceivedBody {
    Whole(Vec<u8>),
    TooLarge,
    Incomplete,
}

async fn receive<B: AsRef<[u8]>, E>(
    stream: impl Stream<Item = Result<B, E>>,
    limit_bytes: usize,
) -> ReceivedBody {
    let mut stream = std::pin::pin!(stream);
    let mut bytes = Vec::new();
    while let Some(chunk) = stream.next().await {
        let Ok(chunk) = chunk else { return ReceivedBody::Incomplete };
        if chunk.as_ref().len() > limit_bytes - bytes.len() {
            return ReceivedBody::TooLarge;
        }
        bytes.extend_from_slice(chunk.as_ref());
    }
    ReceivedBody::Whole(bytes)
}

/// Refuses a repeated `Content-Type`, of which poem checks only the first line, and a compressed
/// body.
///
/// # Errors
/// `media-type-unsupported`
pub(super) fn check_headers(headers: &HeaderMap) -> Result<(), Problem> {
    if headers.get_all(header::CONTENT_TYPE).iter().count() > 1 {
        return Err(Problem::new(
            Code::MediaTypeUnsupported,
            "Send the header Content-Type only once. This attempt did nothing.",
        ));
    }
    let plain =
        |v: &header::HeaderValue| v.as_bytes().trim_ascii().eq_ignore_ascii_case(b"identity");
    if !headers.get_all(header::CONTENT_ENCODING).iter().all(plain) {
        return Err(Problem::new(
            Code::MediaTypeUnsupported,
            "Send the body uncompressed, without Content-Encoding. This attempt did nothing.",
        ));
    }
    Ok(())
}

/// Whether this `Content-Type` is `application/json`, without a charset or with UTF-8.
pub(crate) fn is_json(content_type: &str) -> bool {
    // Many Java programs write `application/json; utf-8`, without the name of the parameter.
    let content_type = match content_type.rsplit_once(';') {
        Some((before, last)) if is_utf_8(last.trim()) => before,
        _ => content_type,
    };
    MediaType::parse(content_type.trim()).is_ok_and(|media_type| {
        media_type.essence() == MediaType::new(names::APPLICATION, names::JSON)
            && media_type
                .get_param(names::CHARSET)
                .is_none_or(|charset| is_utf_8(&charset.unquoted_str()))
    })
}

fn is_utf_8(charset: &str) -> bool {
    charset.eq_ignore_ascii_case("utf-8") || charset.eq_ignore_ascii_case("utf8")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use poem::http::HeaderValue;

    fn headers(lines: &[(&'static str, &'static str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in lines {
            headers.append(*name, HeaderValue::from_static(value));
        }
        headers
    }

    #[test]
    fn only_uncompressed_json_in_utf_8_is_accepted() {
        for t in [
            "application/json",
            "Application/JSON",
            "application/json;charset=utf-8",
            "application/json; Charset=\"UTF-8\"",
            "application/json; v=1; charset=utf-8",
            " application/json ;",
        ] {
            assert!(is_json(t), "{t}");
        }
        for t in [
            "",
            "text/plain",
            "text/json",
            "application/problem+json",
            "application/json; charset=latin1",
            "application/json, text/plain",
            "application/jsonx",
        ] {
            assert!(!is_json(t), "{t}");
        }
        let json = ("content-type", "application/json");
        assert!(check_headers(&headers(&[json, json])).is_err());
        assert!(check_headers(&headers(&[json, ("content-encoding", "Identity")])).is_ok());
        assert!(check_headers(&headers(&[json, ("content-encoding", "gzip")])).is_err());
    }

    async fn read(
        head: &[(&'static str, &'static str)],
        body: Body,
        limit_bytes: usize,
    ) -> Result<Vec<u8>, Code> {
        let limits = BodyLimits { limit_bytes, timeout: Duration::from_millis(50) };
        read_limited(&headers(head), body, limits).await.map_err(|p| p.code())
    }

    fn chunks(list: &[&'static str]) -> Body {
        let list: Vec<Result<&'static str, std::io::Error>> = list.iter().map(|c| Ok(*c)).collect();
        Body::from_bytes_stream(futures_util::stream::iter(list))
    }

    #[tokio::test]
    async fn size_and_time_are_limited() {
        assert_eq!(read(&[], chunks(&["ab", "cd"]), 4).await, Ok(b"abcd".to_vec()));
        assert_eq!(read(&[], Body::empty(), 4).await, Ok(Vec::new()));
        assert_eq!(read(&[], chunks(&["ab", "cd", "e"]), 4).await, Err(Code::BodyTooLarge));

        let never = || {
            Body::from_bytes_stream(futures_util::stream::pending::<
                Result<&'static str, std::io::Error>,
            >())
        };
        assert_eq!(read(&[], never(), 4).await, Err(Code::RequestTimeout));
        assert_eq!(read(&[("content-length", "5")], never(), 4).await, Err(Code::BodyTooLarge));
        assert_eq!(
            read(&[("content-length", "5"), ("expect", "100-continue")], never(), 4).await,
            Err(Code::BodyTooLarge)
        );

        let broken = Body::from_bytes_stream(futures_util::stream::iter([
            Ok("ab"),
            Err(std::io::Error::other("cut")),
        ]));
        assert_eq!(read(&[], broken, 4).await, Err(Code::RequestInvalid));
        // Neither of these bodies ever ends.
        let chunk = || futures_util::stream::iter([Ok::<_, std::io::Error>("abcde")]);
        let stalled = Body::from_bytes_stream(chunk().chain(futures_util::stream::pending()));
        assert_eq!(read(&[], stalled, 4).await, Err(Code::BodyTooLarge));
        let endless = Body::from_bytes_stream(futures_util::stream::repeat_with(|| {
            Ok::<_, std::io::Error>("abcde")
        }));
        assert_eq!(read(&[], endless, 4).await, Err(Code::BodyTooLarge));
    }
}
