//! All routes and the layers around them. From the outside in: security headers, CORS, root, host
//! check, routes.

use std::sync::{Arc, LazyLock};

use poem::error::MethodNotAllowedError;
use poem::http::uri::Authority;
use poem::http::{Method, StatusCode, header};
use poem::web::{Data, Query};
use poem::{Endpoint, EndpointExt, IntoEndpoint, Request, Response, Route, get, handler};
use poem_openapi::OpenApi as _;
use serde::Deserialize;
use tokio_util::sync::CancellationToken;

use crate::body::{BodyLimits, LIST_LIMIT_BYTES};
use crate::openapi::document;
use crate::openapi::swagger_ui;
use crate::operator;
use crate::problem::language::Language;
use crate::problem::page;
use crate::problem::{Code, Problem};
use crate::server::health::{self, Stopping};
use crate::server::memory::RequestMemory;
use crate::server::middleware::{
    add_cors_headers, add_security_headers, admit_operators, check_is_local, close_while_stopping,
    refuse_cross_origin_writes,
};
use crate::server::root::{KnownPath, Root};
use crate::state::Service;

#[derive(Debug, Clone)]
pub(crate) struct AppSettings {
    /// The server runs without tokens.
    pub open: bool,
    pub body: BodyLimits,
    /// `REQUEST_MEMORY`
    pub request_memory: usize,
    pub cors_origins: Vec<String>,
    /// `PUBLIC_URL` without the slash at its end.
    pub public_base: String,
    /// Cancelled when the process begins to stop.
    pub stopping: CancellationToken,
}

/// Memory for all requests of operators that are in progress.
const OPERATOR_MEMORY: usize = 64 * 1024 * 1024;

/// Paths that are not in the OpenAPI document.
const PAGES: [&str; 15] = [
    "/",
    "/favicon.ico",
    "/docs",
    "/docs/",
    "/docs/page.css",
    "/docs/page.js",
    "/docs/swagger-ui.css",
    "/docs/swagger-ui-bundle.js",
    "/openapi.yaml",
    "/openapi.json",
    "/problems/{code}",
    "/health/live",
    "/health/ready",
    "/metrics",
    "/operator/openapi.json",
];

pub(crate) fn app(
    service: Arc<Service>,
    settings: AppSettings,
) -> impl Endpoint<Output = Response> + 'static {
    // Under a sub-path the URL must be complete: from `/sub-path`, `./docs` would lead to `/docs`.
    let docs = if settings.public_base.is_empty() {
        "./docs".to_owned()
    } else {
        format!("{}/docs", settings.public_base)
    };
    let memory = RequestMemory::new(settings.request_memory, settings.body.limit_bytes);
    // Operators get a separate budget, because waiting callers can use up `REQUEST_MEMORY`.
    let operator_memory = RequestMemory::new(OPERATOR_MEMORY, LIST_LIMIT_BYTES);
    let routes = Route::new()
        .nest("/docs", lazy_endpoint(swagger_ui::endpoint))
        .at("/openapi.yaml", get(document::endpoint("application/yaml", document::yaml)))
        .at(
            "/openapi.json",
            get(document::endpoint("application/json", || document::document().to_string())),
        )
        .at("/problems/:code", get(problem_page))
        .at("/health/live", get(health::live))
        .at("/health/ready", get(health::ready))
        .at("/metrics", get(health::metrics))
        .at("/favicon.ico", get(icon))
        .nest(
            operator::PREFIX,
            lazy_endpoint(operator::service).around(admit_operators).around(
                move |operations, request| operator_memory.clone().limit(operations, request),
            ),
        )
        .nest("/console", lazy_endpoint(crate::console::endpoint))
        // The operations are nested at the root, so they also get the requests for `/` itself.
        .nest_no_strip(
            "/",
            document::service()
                .around(move |operations, request| memory.clone().limit(operations, request))
                .around(move |operations, request| {
                    redirect_root_to_docs(operations, request, docs.clone())
                }),
        );
    let sub_path = settings
        .public_base
        .split_once("://")
        .and_then(|(_, rest)| rest.find('/').map(|at| rest[at..].to_owned()));
    let origins = Arc::new(settings.cors_origins);
    let listed = Arc::clone(&origins);
    let inner = routes
        .data(Arc::clone(&service))
        .data(settings.body)
        .data(Stopping(settings.stopping.clone()))
        .before(move |request| {
            let checked = match settings.open {
                true => check_is_local(&request)
                    .and_then(|()| refuse_cross_origin_writes(&request, &listed)),
                false => Ok(()),
            };
            std::future::ready(checked.map(|()| request).map_err(poem::Error::from))
        });
    // Each layer around it copies its future, so that is put on the heap.
    let inner = inner.boxed();
    Root {
        inner,
        service,
        paths: known_paths(),
        public_base: settings.public_base,
        sub_path: sub_path.unwrap_or_default(),
    }
    .around(move |root, request| add_cors_headers(Arc::clone(&origins), root, request))
    .around(add_security_headers)
    .around(move |root, request| close_while_stopping(settings.stopping.clone(), root, request))
    .map_to_response()
}

/// Builds a group of routes at its first request. poem compiles a regular expression for each
/// route, which would otherwise take a third of the start.
fn lazy_endpoint<E>(build: fn() -> E) -> impl Endpoint<Output = Response>
where
    E: IntoEndpoint<Endpoint: 'static> + 'static,
{
    let routes = Arc::new(LazyLock::new(move || build().into_endpoint().map_to_response().boxed()));
    poem::endpoint::make(move |request| {
        let routes = Arc::clone(&routes);
        async move { (**routes).call(request).await }
    })
}

fn known_paths() -> Vec<KnownPath> {
    let apis =
        [("", document::Operations::meta()), (operator::PREFIX, operator::AllOperations::meta())];
    let operations = apis.iter().flat_map(|(prefix, apis)| {
        apis.iter().flat_map(|api| &api.paths).map(move |path| {
            let methods = path.operations.iter().map(|operation| operation.method.as_str());
            KnownPath::new(&format!("{prefix}{}", path.path), methods)
        })
    });
    let pages = PAGES.into_iter().map(str::to_owned).chain(crate::console::paths());
    operations.chain(pages.map(|page| KnownPath::new(&page, ["GET"]))).collect()
}

/// Redirects `GET /` to the documentation.
async fn redirect_root_to_docs<E: Endpoint<Output = Response>>(
    operations: E,
    request: Request,
    docs: String,
) -> poem::Result<Response> {
    match (request.uri().path(), request.method()) {
        ("/", &Method::GET | &Method::HEAD) => Ok(Response::builder()
            .status(StatusCode::FOUND)
            .header(header::LOCATION, docs)
            .finish()),
        ("/", _) => Err(MethodNotAllowedError.into()),
        _ => operations.call(request).await,
    }
}

/// The URL of this server as the reader of a page knows it.
fn server_url(request: &Request, public_base: &str) -> String {
    if !public_base.is_empty() {
        return public_base.to_owned();
    }
    let named = request
        .headers()
        .get(header::HOST)
        .and_then(|host| Authority::try_from(host.as_bytes()).ok());
    format!(
        "http://{}",
        named.as_ref().or(request.uri().authority()).map_or("127.0.0.1:8000", Authority::as_str)
    )
}

#[derive(Deserialize)]
struct LanguageQuery {
    lang: Option<String>,
}

/// Browsers ask for it whatever page they show.
#[handler]
fn icon() -> Response {
    const ICON: &str = r##"<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 16 16"><rect width="16" height="16" rx="3" fill="#2b6cb0"/><path d="M4 8l3 3 5-6" fill="none" stroke="#fff" stroke-width="2"/></svg>"##;
    Response::builder()
        .content_type("image/svg+xml")
        .header(header::CACHE_CONTROL, "max-age=86400")
        .body(ICON)
}

#[handler]
fn problem_page(
    request: &Request,
    code: poem::web::Path<String>,
    query: Query<LanguageQuery>,
    service: Data<&Arc<Service>>,
) -> Result<Response, Problem> {
    let code: Code = code
        .0
        .parse()
        .map_err(|_| Problem::new(Code::NotFound, "There is no problem with this name."))?;
    let language = query
        .0
        .lang
        .and_then(|tag| Language::of_tag(&tag))
        .unwrap_or_else(|| Language::of(request.headers()));
    let server = page::Server {
        url: &server_url(request, &service.public_base),
        is_open: service.authenticator.is_open(),
        limits: request.data().copied().unwrap_or_default(),
        uses_sandbox: matches!(request.data(), Some(swagger_ui::UsesSandbox(true))),
    };
    let page = page::page(code, language, server);
    Ok(Response::builder()
        .content_type("text/html; charset=utf-8")
        .header(header::CONTENT_LANGUAGE, language.tag())
        .header(header::VARY, "Accept-Language")
        .header(header::CACHE_CONTROL, "no-cache")
        .body(page))
}
