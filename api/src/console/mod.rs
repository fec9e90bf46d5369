//! The console: a page for keys and one for reservations, without any asset from elsewhere.

use poem::endpoint::make_sync;
use poem::http::header;
use poem::{Endpoint, IntoEndpoint, Request, Response, Route, get};

const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; connect-src 'self'; script-src 'self'; style-src 'self'; \
     img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const HTML: &str = "text/html; charset=utf-8";
const CSS: &str = "text/css; charset=utf-8";
const SCRIPT: &str = "text/javascript; charset=utf-8";

/// Path, media type and text.
const FILES: &[(&str, &str, &str)] = &[
    ("/reservations", HTML, include_str!("reservations.html")),
    ("/console.css", CSS, include_str!("console.css")),
    ("/console.js", SCRIPT, include_str!("console.js")),
    ("/attention.js", SCRIPT, include_str!("attention.js")),
    ("/charts.js", SCRIPT, include_str!("charts.js")),
    ("/causes.js", SCRIPT, include_str!("causes.js")),
    ("/decision.js", SCRIPT, include_str!("decision.js")),
    ("/first-booking.js", SCRIPT, include_str!("first-booking.js")),
    ("/health.js", SCRIPT, include_str!("health.js")),
    ("/key-address.js", SCRIPT, include_str!("key-address.js")),
    ("/key-detail.js", SCRIPT, include_str!("key-detail.js")),
    ("/key-table.js", SCRIPT, include_str!("key-table.js")),
    ("/key.js", SCRIPT, include_str!("key.js")),
    ("/keys.css", CSS, include_str!("keys.css")),
    ("/list-preview.js", SCRIPT, include_str!("list-preview.js")),
    ("/page.js", SCRIPT, include_str!("page.js")),
    ("/question.js", SCRIPT, include_str!("question.js")),
    ("/reservation-csv.js", SCRIPT, include_str!("reservation-csv.js")),
    ("/reservation-detail.js", SCRIPT, include_str!("reservation-detail.js")),
    ("/reservation-list.js", SCRIPT, include_str!("reservation-list.js")),
    ("/reservation-texts.js", SCRIPT, include_str!("reservation-texts.js")),
    ("/reservations.css", CSS, include_str!("reservations.css")),
    ("/reservations.js", SCRIPT, include_str!("reservations.js")),
    ("/session.js", SCRIPT, include_str!("session.js")),
    ("/settle.js", SCRIPT, include_str!("settle.js")),
    ("/summary.js", SCRIPT, include_str!("summary.js")),
    ("/texts.js", SCRIPT, include_str!("texts.js")),
    ("/timeline.js", SCRIPT, include_str!("timeline.js")),
    ("/update.js", SCRIPT, include_str!("update.js")),
];

/// Paths of the pages and their files.
pub(crate) fn paths() -> impl Iterator<Item = String> {
    ["", "/"]
        .into_iter()
        .chain(FILES.iter().map(|(path, ..)| *path))
        .map(|path| format!("/console{path}"))
}

pub(crate) fn endpoint() -> impl IntoEndpoint<Endpoint = impl Endpoint + 'static> {
    let page = get(make_sync(|request: Request| {
        let root = if request.original_uri().path().ends_with('/') { ".." } else { "." };
        response(HTML, include_str!("console.html").replace("{root}", root))
    }));
    FILES.iter().fold(Route::new().at("/", page), |routes, &(path, content_type, text)| {
        routes.at(path, get(make_sync(move |_| response(content_type, text))))
    })
}

fn response(content_type: &str, text: impl Into<poem::Body>) -> Response {
    let response =
        Response::builder().content_type(content_type).header(header::CACHE_CONTROL, "no-cache");
    response.header(header::CONTENT_SECURITY_POLICY, CONTENT_SECURITY_POLICY).body(text)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_page_loads_only_files_that_are_served() {
        // The page also links to Swagger UI, which another module serves.
        let served: Vec<String> = super::paths().chain(["/docs".to_owned()]).collect();
        let links: Vec<_> = include_str!("console.html").split("{root}").skip(1).collect();
        assert!(links.len() > 2, "only {} links begin with the root", links.len());
        for rest in links {
            let path = rest.split('"').next().unwrap_or_default();
            assert!(path.is_empty() || served.iter().any(|known| known == path), "{path}");
        }
    }
}
