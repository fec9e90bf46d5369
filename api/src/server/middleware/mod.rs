//! Checks and headers around the routes: the name check of an open server, the check for operators,
//! security headers and CORS. `app` puts them in order.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::panic::resume_unwind;
use std::sync::Arc;

use poem::http::header::{self, HeaderMap, HeaderName, HeaderValue};
use poem::http::uri::Authority;
use poem::http::{Method, StatusCode, Version};
use poem::{Endpoint, IntoResponse, Request, Response, Result};
use tokio_util::sync::CancellationToken;
use tracing::{Instrument as _, Span};

use crate::auth::CREATE_TOKEN_ADVICE;
use crate::auth::OperatorCaller;
use crate::body::{receive_file, receive_strictly};
use crate::problem::{Code, FieldError, Problem};
use crate::server::memory::share;
use crate::state::Service;

/// Refuses a request that may come from another machine, even if the server listens on loopback
/// only:
///
/// - A web page can choose a host name that resolves to 127.0.0.1, and so reach the port. Its
///   browser then sends that name in `Host`.
/// - A proxy on this machine connects from loopback for callers from anywhere. It adds headers that
///   name them.
///
/// # Errors
/// `forbidden`
pub(crate) fn check_is_local(request: &Request) -> Result<(), Problem> {
    if !has_only_loopback_hosts(request) {
        return Err(Problem::new(
            Code::Forbidden,
            "A server without tokens accepts only requests to localhost or a loopback address. \
             This attempt did nothing.",
        ));
    }
    match proxy_header(request.headers()) {
        None => Ok(()),
        Some(header) => Err(Problem::new(
            Code::Forbidden,
            format!(
                "The header `{header}` shows that a proxy passed this request on. A server without \
                 tokens accepts only requests from its own machine. This attempt did nothing. \
                 Create a token with {CREATE_TOKEN_ADVICE}, start the server again, and send \
                 `Authorization: Bearer TOKEN`."
            ),
        )),
    }
}

/// Refuses what a web page of another origin asks an open server to do, unless that is one of the
/// listed `origins`. A browser sends a `POST` without a body, such as a refresh, with no preflight.
pub(super) fn refuse_cross_origin_writes(
    request: &Request,
    origins: &[String],
) -> Result<(), Problem> {
    let sent = |name| request.headers().get(name).map(HeaderValue::as_bytes);
    let is_foreign = sent("sec-fetch-site")
        .is_some_and(|site| !matches!(site, b"same-origin" | b"none"))
        && !origins.iter().any(|listed| sent("origin") == Some(listed.as_bytes()));
    if is_foreign && !request.method().is_safe() {
        return Err(Problem::new(
            Code::Forbidden,
            "A server without tokens accepts this request only from its own pages and from those \
             in CORS_ORIGINS. This attempt did nothing.",
        ));
    }
    Ok(())
}

fn proxy_header(headers: &HeaderMap) -> Option<&HeaderName> {
    const ADDED_BY_PROXIES: [&str; 5] =
        ["forwarded", "via", "x-real-ip", "cf-connecting-ip", "true-client-ip"];
    headers.keys().find(|name| {
        ADDED_BY_PROXIES.contains(&name.as_str()) || name.as_str().starts_with("x-forwarded-")
    })
}

/// Checks every host name in the request, and requires at least one. HTTP/1.1 has it in `Host` and
/// may repeat it in the request line; HTTP/2 has it in `:authority`.
fn has_only_loopback_hosts(request: &Request) -> bool {
    let target = request.uri().authority().map(|authority| authority.as_str().as_bytes());
    let hosts = request.headers().get_all(header::HOST).iter().map(HeaderValue::as_bytes);
    let mut names = target.into_iter().chain(hosts).peekable();
    names.peek().is_some() && names.all(is_loopback_name)
}

/// Whether this host, with or without a port, is this machine and no other.
pub(crate) fn is_loopback_name(name: &[u8]) -> bool {
    let Ok(authority) = Authority::try_from(name) else { return false };
    let host = authority.host();
    // `Authority` also accepts a user name, and a port that is not a number.
    let rest = authority.as_str().strip_prefix(host);
    let only_a_port = rest.is_some_and(|rest| {
        rest.is_empty() || rest.strip_prefix(':').is_some_and(|port| port.parse::<u16>().is_ok())
    });
    let ipv6 = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    only_a_port
        && (host.eq_ignore_ascii_case("localhost")
            || host.parse::<Ipv4Addr>().is_ok_and(|address| address.is_loopback())
            || ipv6.is_some_and(|host| {
                host.parse::<Ipv6Addr>().is_ok_and(|address| address.is_loopback())
            }))
}

/// Lets only operators pass, before a byte of the body is read. Then it receives the body within
/// the limits that all requests have.
///
/// # Errors
/// `unauthenticated` or `forbidden`, or a problem with the body. A U+0000 is refused here, because
/// PostgreSQL stores none.
pub(crate) async fn admit_operators<E: Endpoint<Output: 'static> + 'static>(
    next: Arc<E>,
    mut request: Request,
) -> Result<E::Output> {
    let service = Service::of(&request)?;
    let is_preview = matches!(request.uri().path(), "/lists/preview" | "/settle/preview");
    if request.uri().path() != "/openapi.json" {
        let operator = OperatorCaller::of(&service.authenticator, &request).await?;
        request.set_data(operator);
        if request.uri().path_and_query().is_some_and(|target| target.as_str().contains("%00")) {
            return Err(Problem::invalid(vec![FieldError::new(
                "",
                "the address contains the character U+0000",
            )])
            .into());
        }
        if is_preview {
            receive_file(&mut request).await?;
        } else {
            receive_strictly(&mut request).await?;
        }
    }
    // A read may pass over a whole table, and a preview makes other uploads wait. Neither changes
    // anything, so they end when their caller leaves.
    if request.method() == Method::GET || request.uri().path() == "/search" || is_preview {
        return next.call(request).await;
    }
    // A page that is closed, or a proxy that loses its patience, must not leave half of the keys as
    // they are.
    let memory = share();
    let handling = async move {
        let _memory = memory;
        next.call(request).await
    };
    service
        .settler
        .tasks()
        .spawn(handling.instrument(Span::current()))
        .await
        .unwrap_or_else(|panicked| resume_unwind(panicked.into_panic()))
}

/// While the process stops, asks callers on HTTP/1.1 to open another connection. Otherwise a
/// request on a kept one could meet its closing.
pub(crate) async fn close_while_stopping<E: Endpoint>(
    stopping: CancellationToken,
    next: Arc<E>,
    request: Request,
) -> Result<Response> {
    let is_http1 = request.version() <= Version::HTTP_11;
    let mut response = next.get_response(request).await;
    if is_http1 && stopping.is_cancelled() {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    Ok(response)
}

/// Sets headers that keep browsers from guessing the media type, framing the page, leaking its
/// address or storing the response. A response keeps its own `Cache-Control` and
/// `Content-Security-Policy`.
pub(crate) async fn add_security_headers<E: Endpoint>(
    next: Arc<E>,
    request: Request,
) -> Result<Response> {
    let mut response = next.get_response(request).await;
    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(header::REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    headers.insert(header::X_FRAME_OPTIONS, HeaderValue::from_static("DENY"));
    headers
        .entry(header::CONTENT_SECURITY_POLICY)
        .or_insert(HeaderValue::from_static("frame-ancestors 'none'"));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    Ok(response)
}

const ALLOWED_METHODS: HeaderValue = HeaderValue::from_static("GET, POST, PATCH, DELETE");
const ALLOWED_HEADERS: &str = "Authorization, Content-Type, Idempotency-Key, If-Match, \
     If-None-Match, Prefer, Accept-Language, traceparent";
const EXPOSED_HEADERS: HeaderValue = HeaderValue::from_static(
    "Date, Idempotent-Replayed, Location, ETag, Retry-After, Preference-Applied, Link, Request-Id",
);
const PREFLIGHT_MAX_AGE_SECONDS: HeaderValue = HeaderValue::from_static("600");

/// Lets pages of the listed `origins` call the API. Other pages get a response without CORS
/// headers, which their browser hides from them. poem's own `Cors` refuses their requests with 403,
/// sends no `Vary`, and treats an empty list as "any origin".
pub(crate) async fn add_cors_headers<E: Endpoint>(
    origins: Arc<Vec<String>>,
    next: Arc<E>,
    request: Request,
) -> Result<Response> {
    if origins.is_empty() {
        return Ok(next.get_response(request).await);
    }
    let origin = request.headers().get(header::ORIGIN);
    let allowed = origin
        .filter(|origin| origins.iter().any(|allowed| allowed.as_bytes() == origin.as_bytes()))
        .cloned();
    let preflight = request.method() == Method::OPTIONS
        && request.headers().contains_key(header::ACCESS_CONTROL_REQUEST_METHOD);
    let allowed_headers =
        (allowed.is_some() && preflight).then(|| allow_headers(request.headers()));
    let mut response = next.get_response(request).await;
    // A preflight succeeds even for an unknown path, so that the page can read the problem. It
    // fails if `check_is_local` refused the host.
    if allowed.is_some() && preflight && response.status() != StatusCode::FORBIDDEN {
        response = StatusCode::NO_CONTENT.into_response();
    }
    let headers = response.headers_mut();
    // Every response needs `Vary`. Otherwise a cache could give one without CORS headers to an
    // allowed origin.
    add_to_vary(headers, "Origin");
    if let Some(origin) = allowed {
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        if let Some(allowed_headers) = allowed_headers {
            add_to_vary(headers, "Access-Control-Request-Headers");
            headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, ALLOWED_METHODS);
            headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, allowed_headers);
            headers.insert(header::ACCESS_CONTROL_MAX_AGE, PREFLIGHT_MAX_AGE_SECONDS);
        } else {
            headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, EXPOSED_HEADERS);
        }
    }
    Ok(response)
}

/// Lists our own request headers, and the others that a preflight asks for. Libraries in a page add
/// some to every request, such as `sentry-trace`. Only a listed origin gets this answer, and its
/// browser still sends no cookies, because we never allow credentials.
fn allow_headers(preflight: &HeaderMap) -> HeaderValue {
    let ours = || ALLOWED_HEADERS.split(", ");
    let others = preflight
        .get_all(header::ACCESS_CONTROL_REQUEST_HEADERS)
        .iter()
        .filter_map(|line| line.to_str().ok())
        .flat_map(|line| line.split(',').map(str::trim))
        .filter(|name| HeaderName::try_from(*name).is_ok())
        .filter(|name| !ours().any(|our| our.eq_ignore_ascii_case(name)));
    let names = Vec::from_iter([ALLOWED_HEADERS].into_iter().chain(others));
    HeaderValue::try_from(names.join(", "))
        .unwrap_or_else(|_| HeaderValue::from_static(ALLOWED_HEADERS))
}

/// Writes one line, because some caches read only the first.
fn add_to_vary(headers: &mut HeaderMap, name: &str) {
    let names: Vec<&[u8]> = headers
        .get_all(header::VARY)
        .iter()
        .map(HeaderValue::as_bytes)
        .chain([name.as_bytes()])
        .collect();
    if let Ok(line) = HeaderValue::from_bytes(&names.join(&b", "[..])) {
        headers.insert(header::VARY, line);
    }
}

#[cfg(test)]
mod tests;
