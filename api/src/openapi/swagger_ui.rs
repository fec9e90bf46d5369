//! Swagger UI at `/docs`. It needs no other site, and its relative addresses work under any
//! sub-path.

use std::sync::LazyLock;

use poem::http::header;
use poem::{Endpoint, IntoEndpoint, Request, Response, Route, endpoint::make_sync, get};

use crate::openapi::document;

const STYLE: (&str, &str) = ("<style charset=\"UTF-8\">", "</style>");
const SCRIPT: (&str, &str) = ("<script charset=\"UTF-8\">", "</script>");
const ONE_DAY: &str = "public, max-age=86400";
/// The bundled script needs inline styles.
const CONTENT_SECURITY_POLICY: &str = "default-src 'self'; script-src 'self' 'unsafe-inline'; \
     style-src 'self' 'unsafe-inline'; img-src 'self' data:; frame-ancestors 'none'";

/// poem-openapi has the assets only inside its own page, and that page embeds the document without
/// our corrections.
static BUNDLED: LazyLock<String> = LazyLock::new(|| document::service().swagger_ui_html());

/// Data of a request: whether the booking system is the built-in sandbox. Otherwise the page warns
/// that it really books.
#[derive(Clone, Copy)]
pub(crate) struct UsesSandbox(pub bool);

pub fn endpoint() -> impl IntoEndpoint<Endpoint = impl Endpoint + 'static> {
    Route::new()
        .at("/", get(make_sync(|request| page(&request))))
        .at("/swagger-ui.css", asset("text/css; charset=utf-8", STYLE))
        .at("/swagger-ui-bundle.js", asset("text/javascript; charset=utf-8", SCRIPT))
}

/// The part of the bundled page between two tags.
fn asset(
    content_type: &'static str,
    (begin, end): (&'static str, &'static str),
) -> impl Endpoint<Output = Response> {
    get(make_sync(move |_| {
        let text = BUNDLED
            .split_once(begin)
            .and_then(|(_, rest)| rest.split_once(end))
            .map_or("", |(inner, _)| inner);
        Response::builder()
            .content_type(content_type)
            .header(header::CACHE_CONTROL, ONE_DAY)
            .body(text)
    }))
}

fn page(request: &Request) -> Response {
    // The relative address of the service's root.
    let root = if request.original_uri().path().ends_with('/') { ".." } else { "." };
    let booking =
        if matches!(request.data(), Some(UsesSandbox(true))) { "sandbox" } else { "real" };
    let html =
        include_str!("swagger_ui.html").replace("{root}", root).replace("{booking}", booking);
    Response::builder()
        .content_type("text/html; charset=utf-8")
        .header(header::CACHE_CONTROL, "no-cache")
        .header(header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY)
        .body(html)
}
