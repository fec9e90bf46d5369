//! Swagger UI at `/docs`. It needs no other site, and its relative URLs work under any sub-path.

use std::sync::LazyLock;

use poem::http::header;
use poem::{Endpoint, IntoEndpoint, Request, Response, Route, endpoint::make_sync, get};

use crate::first_request::SwaggerExample;
use crate::openapi::document;
use crate::problem::page::escape;

const STYLE: (&str, &str) = ("<style charset=\"UTF-8\">", "</style>");
const SCRIPT: (&str, &str) = ("<script charset=\"UTF-8\">", "</script>");
const CSS: &str = "text/css; charset=utf-8";
const JAVASCRIPT: &str = "text/javascript; charset=utf-8";
const PAGE_SCRIPT: &str =
    concat!(include_str!("swagger_ui_prefill.js"), include_str!("swagger_ui.js"));
const ONE_DAY: &str = "public, max-age=86400";
/// The bundled script needs inline styles.
const CONTENT_SECURITY_POLICY: &str = "default-src 'self'; script-src 'self'; \
     style-src 'self' 'unsafe-inline'; img-src 'self' data:; frame-ancestors 'none'";

/// poem-openapi has the assets only inside its own page, and that page embeds the document without
/// our corrections.
static BUNDLED: LazyLock<String> = LazyLock::new(|| document::service().swagger_ui_html());

/// Data of a request: whether the booking system is the built-in sandbox. Otherwise the page warns
/// that it really books.
#[derive(Clone, Copy)]
pub(crate) struct UsesSandbox(pub bool);

pub(crate) fn endpoint() -> impl IntoEndpoint<Endpoint = impl Endpoint + 'static> {
    Route::new()
        .at("/", get(make_sync(|request| page(&request))))
        .at("/page.css", static_file_endpoint(CSS, "no-cache", || include_str!("swagger_ui.css")))
        .at("/page.js", static_file_endpoint(JAVASCRIPT, "no-cache", || PAGE_SCRIPT))
        .at("/swagger-ui.css", static_file_endpoint(CSS, ONE_DAY, || bundled_asset(STYLE)))
        .at(
            "/swagger-ui-bundle.js",
            static_file_endpoint(JAVASCRIPT, ONE_DAY, || bundled_asset(SCRIPT)),
        )
}

/// The page has nothing inline, because a proxy may add a policy that forbids it.
fn static_file_endpoint(
    content_type: &'static str,
    caching: &'static str,
    text: fn() -> &'static str,
) -> impl Endpoint<Output = Response> {
    get(make_sync(move |_| {
        Response::builder()
            .content_type(content_type)
            .header(header::CACHE_CONTROL, caching)
            .body(text())
    }))
}

/// The part of the bundled page between two tags.
fn bundled_asset((begin, end): (&str, &str)) -> &'static str {
    let inner = BUNDLED.split_once(begin).and_then(|(_, rest)| rest.split_once(end));
    inner.map_or("", |(inner, _)| inner)
}

fn page(request: &Request) -> Response {
    // The relative URL of the service's root.
    let root = if request.original_uri().path().ends_with('/') { ".." } else { "." };
    let booking =
        if matches!(request.data(), Some(UsesSandbox(true))) { "sandbox" } else { "real" };
    let example = request.data().and_then(SwaggerExample::example_body).unwrap_or_default();
    let html = include_str!("swagger_ui.html")
        .replace("{root}", root)
        .replace("{booking}", booking)
        .replace("{example}", &escape(&example.to_string()));
    Response::builder()
        .content_type("text/html; charset=utf-8")
        .header(header::CACHE_CONTROL, "no-cache")
        .header(header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY)
        .body(html)
}
