//! The root endpoint. It strips the public sub-path, turns errors and panics into problems, and
//! counts responses.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Instant;

use futures_util::FutureExt;
use jobs::process::telemetry::{
    REQUEST_ID as CURRENT_REQUEST, TRACE, continue_trace, describe_request, sends_spans,
};
use poem::http::uri::{PathAndQuery, Uri};
use poem::http::{HeaderName, HeaderValue, Method, StatusCode, header};
use poem::{Endpoint, IntoResponse, Request, Response, Result};
use tracing::Instrument as _;
use tracing::field::Empty;

use crate::idempotency::response::IDEMPOTENT_REPLAYED;
use crate::problem::language::Language;
use crate::problem::{Code, Problem, from_poem_error};
use crate::state::Service;

/// Names a response. The log line of the response and all lines about its request have the same id.
const REQUEST_ID: HeaderName = HeaderName::from_static("request-id");

/// A path and its methods, for the header `Allow`.
#[derive(Debug, Clone)]
pub(crate) struct KnownPath {
    /// Such as `/reservations/{id}`.
    template: String,
    /// `None` stands for any segment.
    segments: Vec<Option<String>>,
    methods: Vec<String>,
}

pub(crate) struct Root<E> {
    pub inner: E,
    pub service: Arc<Service>,
    pub paths: Vec<KnownPath>,
    /// `PUBLIC_URL` without the slash at its end.
    pub public_base: String,
    /// The path of `PUBLIC_URL`. A proxy may strip it or leave it in place.
    pub sub_path: String,
}

impl<E: Endpoint> Endpoint for Root<E> {
    type Output = Response;

    async fn call(&self, mut request: Request) -> Result<Response> {
        self.strip_sub_path(&mut request);
        let language = Language::of(request.headers());
        let method = request.method().clone();
        let path = request.uri().path().to_owned();
        let began = Instant::now();
        let id = format!("{:016x}", rand::random::<u64>());
        // The log shows spans of this level, and so the id with every line.
        let span = tracing::error_span!(
            target: TRACE, "request", id, account = Empty, token = Empty, otel.name = Empty,
            otel.kind = Empty, otel.status_code = Empty, status = Empty
        );
        let traced = sends_spans();
        if traced {
            let method = method_label(&method);
            let name =
                self.route(&path).map_or_else(|| method.into(), |it| format!("{method} {it}"));
            span.record("otel.name", name).record("otel.kind", "server");
            continue_trace(
                &span,
                request.headers().get("traceparent").and_then(|value| value.to_str().ok()),
            );
        }
        let mut response = match CURRENT_REQUEST
            .scope(id.clone(), catch_panic(&method, self.inner.call(request)))
            .instrument(span.clone())
            .await
        {
            Ok(response) => response.into_response(),
            Err(error) if error.is_from_response() => error.into_response(),
            Err(error) => self.problem_response(from_poem_error(&error), &method, &path, language),
        };
        if traced {
            let status = response.status().as_u16();
            span.record("status", status);
            describe_request(&span, method.as_str(), self.route(&path), status);
            if response.status().is_server_error() {
                span.record("otel.status_code", "error");
            }
        }
        if response.extensions().get() == Some(&Code::StorageUnavailable) {
            self.service.log_storage_fault();
        }
        let replayed = response.headers().contains_key(IDEMPOTENT_REPLAYED);
        // A stored refusal has no code of its own here.
        let stored = || {
            (response.status() == StatusCode::UNPROCESSABLE_ENTITY)
                .then_some(Code::BookingRejected.as_str())
        };
        let code = response.extensions().get::<Code>().map(|code| code.as_str()).or_else(stored);
        let method = method_label(&method);
        let status = response.status().as_u16();
        let took = began.elapsed();
        self.service.metrics.answered(method, status, code, replayed, took);
        span.in_scope(|| {
            let ms = took.as_millis();
            // Successful reads and replays are many and change nothing.
            if status < 400 && (replayed || matches!(method, "GET" | "HEAD" | "OPTIONS")) {
                tracing::debug!(
                    method,
                    path = self.path_template(&path),
                    status,
                    replayed,
                    ms,
                    "responded"
                );
            } else {
                tracing::info!(
                    method,
                    path = self.path_template(&path),
                    status,
                    code,
                    ms,
                    "responded"
                );
            }
        });
        if let Ok(id) = HeaderValue::try_from(id) {
            response.headers_mut().insert(REQUEST_ID, id);
        }
        Ok(response)
    }
}

/// Turns a panic into `internal`. The panic hook has already written its message to standard error.
async fn catch_panic<T>(method: &Method, handling: impl Future<Output = Result<T>>) -> Result<T> {
    AssertUnwindSafe(handling).catch_unwind().await.unwrap_or_else(|_panic| {
        tracing::error!(
            %method, "a request handler panicked; its key records whether anything was booked"
        );
        Err(Problem::internal().into())
    })
}

impl<E> Root<E> {
    /// A proxy may have stripped the sub-path already. So a path of ours stays as it is, unless
    /// what follows the sub-path is one, too.
    fn strip_sub_path(&self, request: &mut Request) {
        let path = request.uri().path();
        let Some(rest) = path.strip_prefix(&self.sub_path) else { return };
        if self.sub_path.is_empty() || (self.is_known_path(path) && !self.is_known_path(rest)) {
            return;
        }
        let stripped = |uri: &Uri| {
            let path_and_query = uri.path_and_query()?.as_str();
            let rest = path_and_query.strip_prefix(&self.sub_path)?;
            let rest = if rest.is_empty() { "/" } else { rest };
            let mut parts = uri.clone().into_parts();
            parts.path_and_query =
                Some(PathAndQuery::try_from(rest).ok().filter(|_| rest.starts_with(['/', '?']))?);
            Uri::from_parts(parts).ok()
        };
        if let Some(uri) = stripped(request.uri()) {
            *request.uri_mut() = uri;
        }
    }

    fn is_known_path(&self, path: &str) -> bool {
        self.paths.iter().any(|known| known.matches(path))
    }

    /// The path without the ids and keys in it, for the log.
    fn path_template(&self, path: &str) -> &str {
        self.route(path).unwrap_or("unknown")
    }

    /// The template that matches this path, if any does.
    fn route(&self, path: &str) -> Option<&str> {
        // As in the router, `/reservations/ensure` comes before `/reservations/{id}`.
        let matching = self.paths.iter().filter(|known| known.matches(path));
        matching
            .min_by_key(|known| known.segments.iter().filter(|segment| segment.is_none()).count())
            .map(|known| known.template.as_str())
    }

    /// Says which slash keeps this path from its route.
    fn explain_slashes(&self, path: &str) -> Option<&'static str> {
        let has_key =
            ["/idempotency-keys/", "/operator/keys/"].iter().any(|it| path.starts_with(it));
        if has_key && !self.is_known_path(path) {
            Some(
                "its path has a further slash, so no key was looked up. Write each `/` of the key \
                 as `%2F`, and add no trailing slash. If you did, a proxy may have decoded the \
                 `%2F`.",
            )
        } else if path.contains("//") {
            // Many generated SDKs append `/reservations` to a base URL that ends in a slash.
            Some(
                "its path has a doubled slash. If your base URL ends in a slash, remove that slash.",
            )
        } else if path.strip_suffix('/').is_some_and(|path| self.is_known_path(path)) {
            Some(
                "its path has a trailing slash. Remove it, or add the id that should follow it. \
                 This attempt did nothing.",
            )
        } else {
            None
        }
    }

    fn problem_response(
        &self,
        problem: Problem,
        method: &Method,
        path: &str,
        language: Language,
    ) -> Response {
        let problem = match (problem.code(), self.explain_slashes(path)) {
            (Code::NotFound, Some(cause)) => {
                Problem::new(Code::NotFound, format!("This address does not exist: {cause}"))
            }
            _ => problem,
        };
        let allow = || {
            let template = self.path_template(path);
            let mut methods: Vec<String> = self
                .paths
                .iter()
                .filter(|known| known.template == template)
                .flat_map(|k| k.methods.clone())
                .collect();
            methods.sort_unstable();
            HeaderValue::try_from(methods.join(", ")).ok()
        };
        match (problem.code(), allow()) {
            (Code::MethodNotAllowed, Some(allow)) if method == Method::OPTIONS => {
                Response::builder()
                    .status(StatusCode::NO_CONTENT)
                    .header(header::ALLOW, allow)
                    .finish()
            }
            (Code::MethodNotAllowed, Some(allow)) => {
                problem.header(header::ALLOW, allow).to_response(language, &self.public_base)
            }
            // RFC 5789, section 2.2.
            (Code::MediaTypeUnsupported, _) if method == Method::PATCH => problem
                .header(
                    header::HeaderName::from_static("accept-patch"),
                    HeaderValue::from_static("application/json"),
                )
                .to_response(language, &self.public_base),
            _ => problem.to_response(language, &self.public_base),
        }
    }
}

impl KnownPath {
    /// `template` is a path such as `/reservations/{id}`.
    pub(crate) fn new(
        template: &str,
        methods: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        let segments = template
            .split('/')
            .skip(1)
            .map(|s| if s.starts_with('{') { None } else { Some(s.to_owned()) })
            .collect();
        let mut methods: Vec<String> = methods.into_iter().map(Into::into).collect();
        if methods.iter().any(|m| m == "GET") {
            methods.push("HEAD".into());
        }
        methods.push("OPTIONS".into());
        Self { template: template.to_owned(), segments, methods }
    }

    fn matches(&self, path: &str) -> bool {
        let mut segments = path.split('/').skip(1);
        let begins = self
            .segments
            .iter()
            .all(|known| segments.next().is_some_and(|s| known.as_deref().is_none_or(|k| k == s)));
        begins && segments.next().is_none()
    }
}

/// Callers can invent methods, so all unknown ones share one label in the metrics.
fn method_label(method: &Method) -> &'static str {
    ["GET", "HEAD", "POST", "PATCH", "DELETE", "PUT", "OPTIONS"]
        .into_iter()
        .find(|known| *known == method.as_str())
        .unwrap_or("other")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;

    #[tokio::test]
    async fn a_panic_becomes_a_problem_without_its_message() {
        let handling =
            async { if true { panic!("on purpose, at a secret place") } else { Ok(()) } };
        let error = catch_panic(&Method::POST, handling).await.unwrap_err();
        let problem = from_poem_error(&error);
        assert_eq!(problem.code(), Code::Internal);
        let response = problem.to_response(Language::English, "");
        assert_eq!(
            (response.status().as_u16(), response.content_type()),
            (500, Some("application/problem+json"))
        );
        assert!(!response.into_body().into_string().await.unwrap().contains("secret"));
        assert!(matches!(catch_panic(&Method::POST, async { Ok(1) }).await, Ok(1)));
    }
}
