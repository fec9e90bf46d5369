//! Builds the HTTP request of a call. The mapping gives values; this file encodes them.

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use reqwest::header::{self, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, RequestBuilder, Url};
use serde_json::Value;

use super::document::{MappingError, SourceLocation, TomlNode, TomlTable};
use super::remarks;
use super::template::{Template, VariableScope, as_text};
use super::uses::UsedVariables;
use crate::booking::client::Client;

/// The fields of a table that describe a request.
pub(super) const FIELDS: [&str; 6] = ["method", "path", "query", "headers", "json", "form"];
const METHODS: [(&str, Method); 5] = [
    ("GET", Method::GET),
    ("POST", Method::POST),
    ("PUT", Method::PUT),
    ("PATCH", Method::PATCH),
    ("DELETE", Method::DELETE),
];

#[rustfmt::skip]
const SEGMENT_ESCAPES: &AsciiSet = &CONTROLS
    .add(b' ').add(b'"').add(b'#').add(b'%').add(b'/').add(b'<').add(b'>').add(b'?').add(b'\\')
    .add(b'`').add(b'{').add(b'}');
/// Many servers end a segment at `;`, and read `..;` as `..`.
const CALLER_TEXT_ESCAPES: &AsciiSet = &SEGMENT_ESCAPES.add(b';');

#[derive(Debug)]
pub(super) struct RequestTemplate {
    place: SourceLocation,
    method: Method,
    /// The segments, each with its pieces.
    path: Vec<Vec<Template>>,
    query: Option<Template>,
    headers: HeaderTemplates,
    json: Option<Template>,
    form: Option<Template>,
}

impl RequestTemplate {
    /// Takes the [`FIELDS`] out of the table.
    pub(super) fn read(
        table: &mut TomlTable,
        names: &[&str],
        uses: &mut UsedVariables,
    ) -> Result<Self, MappingError> {
        let method = table.required("method", "such as \"POST\"")?.choice(&METHODS)?;
        let path = parse_path_template(
            &table.required("path", "the address below BOOKING_URL, such as \"/bookings\"")?,
            names,
            uses,
        )?;
        let headers = HeaderTemplates::read(table, names, uses)?;
        let mut read =
            |name| table.optional(name).map(|node| Template::read(node, names, uses)).transpose();
        let query = read("query")?;
        let json = read("json")?;
        let form = read("form")?;
        if let (Some(_), Some(form)) = (&json, &form) {
            return Err(form.place.error("cannot stand beside `json`"));
        }
        Ok(Self { place: table.place.clone(), method, path, query, headers, json, form })
    }

    /// `common` are the headers of every call. For `trace` see [`Client::request`].
    pub(super) fn build(
        &self,
        client: &Client,
        common: &HeaderTemplates,
        scope: &VariableScope,
        trace: &str,
    ) -> Result<RequestBuilder, MappingError> {
        let segments = self
            .path
            .iter()
            .map(|pieces| encode_segment(pieces, scope))
            .collect::<Result<Vec<_>, _>>()?;
        let (client, built) = client.request(self.method.clone(), &[], trace).build_split();
        let mut built = built.map_err(|_| self.place.error("gives no valid request"))?;
        let base = built.url().path();
        let path = format!("{}/{}", base.strip_suffix('/').unwrap_or(base), segments.join("/"));
        built.url_mut().set_path(&path);
        if let Some(query) = &self.query {
            built.url_mut().set_query(Some(&form_urlencode(query, scope)?));
        }
        let mut request = RequestBuilder::from_parts(client, built);
        // Some servers answer 411 without it.
        let takes_body = matches!(self.method, Method::POST | Method::PUT | Method::PATCH);
        if takes_body && self.json.is_none() && self.form.is_none() {
            request = request.header(header::CONTENT_LENGTH, 0);
        }
        if let Some(json) = &self.json {
            request = request.json(&json.evaluate(scope)?);
        }
        if let Some(form) = &self.form {
            request = request
                .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
                .body(form_urlencode(form, scope)?);
        }
        Ok(request.headers(common.values(scope)?).headers(self.headers.values(scope)?))
    }
}

/// The parts of a request that the values of a booking can affect.
#[derive(PartialEq, Eq)]
pub(super) struct RequestContent {
    url: Url,
    headers: HeaderMap,
    body: Option<Vec<u8>>,
}

impl RequestContent {
    pub(super) fn of(request: RequestBuilder) -> Option<Self> {
        let request = request.build().ok()?;
        let mut headers = request.headers().clone();
        // Each request may get a random one.
        headers.remove("traceparent");
        let body = request.body().and_then(reqwest::Body::as_bytes).map(<[u8]>::to_vec);
        Some(Self { url: request.url().clone(), headers, body })
    }

    /// Counts the nulls of a JSON body.
    pub(super) fn count_nulls(&self) -> usize {
        fn count(value: &Value) -> usize {
            match value {
                Value::Array(items) => items.iter().map(count).sum(),
                Value::Object(fields) => fields.values().map(count).sum(),
                other => other.is_null().into(),
            }
        }
        let json = self.body.as_deref().and_then(|body| serde_json::from_slice(body).ok());
        json.as_ref().map_or(0, count)
    }
}

/// Reads `/orders/{reference}/`.
fn parse_path_template(
    node: &TomlNode,
    names: &[&str],
    uses: &mut UsedVariables,
) -> Result<Vec<Vec<Template>>, MappingError> {
    let place = &node.place;
    // A path may not use `secret`, because proxies log URLs.
    let names: Vec<_> = names.iter().copied().filter(|name| *name != "secret").collect();
    let mut rest = node.text()?;
    if !rest.starts_with('/') {
        return Err(place.error("must begin with /; BOOKING_URL names the host"));
    }
    let mut segments: Vec<Vec<Template>> = Vec::new();
    while !rest.is_empty() {
        if let Some(after) = rest.strip_prefix('/') {
            segments.push(Vec::new());
            rest = after;
            continue;
        }
        let piece;
        if let Some(after) = rest.strip_prefix('{') {
            let source;
            (source, rest) =
                after.split_once('}').ok_or_else(|| place.error("has a { without a }"))?;
            piece = Template::expression(source, place.clone(), &names, uses)?;
        } else {
            let text;
            (text, rest) = rest.split_at(rest.find(['/', '{']).unwrap_or(rest.len()));
            if text.contains(['?', '#', '%', '}']) {
                return Err(place.error(
                    "cannot contain ?, #, % or a single }; use `query`, and write characters \
                         without encoding",
                ));
            }
            piece = Template::literal(text, place.clone());
        }
        if let Some(segment) = segments.last_mut() {
            segment.push(piece);
        }
    }
    Ok(segments)
}

/// Encodes one segment. `.` and `..` would reach another URL, also in encoded form.
fn encode_segment(pieces: &[Template], scope: &VariableScope) -> Result<String, MappingError> {
    let mut segment = String::new();
    for piece in pieces {
        let text = piece.evaluate_as(scope, "a text that can be a part of a path", as_text)?;
        if matches!(text.as_str(), "" | "." | "..") || text.contains(char::is_control) {
            return Err(report_unsendable_value(
                piece,
                "did not give a text that can be a part of a path",
            ));
        }
        segment.extend(utf8_percent_encode(
            &text,
            if piece.has_caller_input() { CALLER_TEXT_ESCAPES } else { SEGMENT_ESCAPES },
        ));
    }
    Ok(segment)
}

/// A caller gets a refusal for its own text. Any other is the operator's mistake, and no final
/// answer.
fn report_unsendable_value(template: &Template, what: &str) -> MappingError {
    if template.has_caller_input() {
        remarks::record_invalid_input(
            "A text of this request cannot be sent to the booking system: it is empty, has only \
             dots, or has a control character.",
        );
    }
    template.place.error(what)
}

/// Encodes a query or a form. A list repeats its name. Null is a mistake: a search without its
/// filter could miss the booking.
fn form_urlencode(template: &Template, scope: &VariableScope) -> Result<String, MappingError> {
    template.evaluate_as(scope, "a table of texts and integers (`omit` leaves one out)", |table| {
        let Value::Object(fields) = table else { return None };
        let mut pairs = form_urlencoded::Serializer::new(String::new());
        for (name, value) in fields {
            for value in if let Value::Array(list) = value { list } else { vec![value] } {
                pairs.append_pair(&name, &as_text(value)?);
            }
        }
        // Not every server reads + as a space.
        Some(pairs.finish().replace('+', "%20"))
    })
}

#[derive(Debug, Default)]
pub(super) struct HeaderTemplates(Vec<(HeaderName, Template)>);

impl HeaderTemplates {
    /// Takes `headers` out of the table.
    pub(super) fn read(
        table: &mut TomlTable,
        names: &[&str],
        uses: &mut UsedVariables,
    ) -> Result<Self, MappingError> {
        let Some(node) = table.optional("headers") else { return Ok(Self::default()) };
        let mut headers = Vec::new();
        for (name, node) in node.into_table()?.fields {
            let ours = [
                header::HOST,
                header::CONTENT_LENGTH,
                header::TRANSFER_ENCODING,
                header::CONNECTION,
            ];
            let name = HeaderName::try_from(name).ok().filter(|name| !ours.contains(name));
            headers.push((
                name.ok_or_else(|| node.place.error("is no header that a mapping can set"))?,
                Template::read(node, names, uses)?,
            ));
        }
        Ok(Self(headers))
    }

    fn values(&self, scope: &VariableScope) -> Result<HeaderMap, MappingError> {
        let mut headers = HeaderMap::new();
        for (name, template) in &self.0 {
            let Some(value) = template.evaluate_optional(scope)? else { continue };
            let text = as_text(value).ok_or_else(|| template.place.error("did not give a text"))?;
            let mut value = HeaderValue::try_from(text).map_err(|_| {
                report_unsendable_value(template, "did not give a text on one line")
            })?;
            value.set_sensitive(true);
            headers.insert(name, value);
        }
        Ok(headers)
    }
}
