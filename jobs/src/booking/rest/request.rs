//! Builds the HTTP request of a call. The mapping gives values; this file encodes them.

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use reqwest::header::{self, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, RequestBuilder};
use serde_json::Value;

use super::document::{Mistake, Node, Place, Table};
use super::remarks;
use super::template::{Scope, Template, as_text};
use super::uses::Uses;
use crate::booking::client::Client;

/// The members of a table that describe a request.
pub(super) const MEMBERS: [&str; 6] = ["method", "path", "query", "headers", "json", "form"];
const METHODS: [(&str, Method); 5] = [
    ("GET", Method::GET),
    ("POST", Method::POST),
    ("PUT", Method::PUT),
    ("PATCH", Method::PATCH),
    ("DELETE", Method::DELETE),
];

#[rustfmt::skip]
const SEGMENT: &AsciiSet = &CONTROLS
    .add(b' ').add(b'"').add(b'#').add(b'%').add(b'/').add(b'<').add(b'>').add(b'?').add(b'\\')
    .add(b'`').add(b'{').add(b'}');
/// Many servers end a segment at `;`, and read `..;` as `..`.
const CALLERS: &AsciiSet = &SEGMENT.add(b';');

#[derive(Debug)]
pub(super) struct Request {
    place: Place,
    method: Method,
    /// The segments, each with its pieces.
    path: Vec<Vec<Template>>,
    query: Option<Template>,
    headers: Headers,
    json: Option<Template>,
    form: Option<Template>,
}

impl Request {
    /// Takes the [`MEMBERS`] out of the table.
    pub(super) fn read(
        table: &mut Table,
        names: &[&str],
        uses: &mut Uses,
    ) -> Result<Self, Mistake> {
        let method = table.required("method", "such as \"POST\"")?.choice(&METHODS)?;
        let path = path(
            &table.required("path", "the address below BOOKING_URL, such as \"/bookings\"")?,
            names,
            uses,
        )?;
        let headers = Headers::read(table, names, uses)?;
        let mut read =
            |name| table.optional(name).map(|node| Template::read(node, names, uses)).transpose();
        let query = read("query")?;
        let json = read("json")?;
        let form = read("form")?;
        if let (Some(_), Some(form)) = (&json, &form) {
            return Err(form.place.mistake("cannot stand beside `json`"));
        }
        Ok(Self { place: table.place.clone(), method, path, query, headers, json, form })
    }

    /// `common` are the headers of every call. For `trace` see [`Client::request`].
    pub(super) fn build(
        &self,
        client: &Client,
        common: &Headers,
        scope: &Scope,
        trace: &str,
    ) -> Result<RequestBuilder, Mistake> {
        let segments =
            self.path.iter().map(|pieces| segment(pieces, scope)).collect::<Result<Vec<_>, _>>()?;
        let (client, built) = client.request(self.method.clone(), &[], trace).build_split();
        let mut built = built.map_err(|_| self.place.mistake("gives no valid request"))?;
        let base = built.url().path();
        let path = format!("{}/{}", base.strip_suffix('/').unwrap_or(base), segments.join("/"));
        built.url_mut().set_path(&path);
        if let Some(query) = &self.query {
            built.url_mut().set_query(Some(&encoded(query, scope)?));
        }
        let mut request = RequestBuilder::from_parts(client, built);
        // Some servers answer 411 without it.
        let takes_body = matches!(self.method, Method::POST | Method::PUT | Method::PATCH);
        if takes_body && self.json.is_none() && self.form.is_none() {
            request = request.header(header::CONTENT_LENGTH, 0);
        }
        if let Some(json) = &self.json {
            request = request.json(&json.value(scope)?);
        }
        if let Some(form) = &self.form {
            request = request
                .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
                .body(encoded(form, scope)?);
        }
        Ok(request.headers(common.values(scope)?).headers(self.headers.values(scope)?))
    }
}

/// Reads `/orders/{reference}/`.
fn path(node: &Node, names: &[&str], uses: &mut Uses) -> Result<Vec<Vec<Template>>, Mistake> {
    let place = &node.place;
    // Addresses appear in the logs of proxies.
    let names: Vec<_> = names.iter().copied().filter(|name| *name != "secret").collect();
    let mut rest = node.text()?;
    if !rest.starts_with('/') {
        return Err(place.mistake("must begin with /; BOOKING_URL names the host"));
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
                after.split_once('}').ok_or_else(|| place.mistake("has a { without a }"))?;
            piece = Template::expression(source, place.clone(), &names, uses)?;
        } else {
            let text;
            (text, rest) = rest.split_at(rest.find(['/', '{']).unwrap_or(rest.len()));
            if text.contains(['?', '#', '%', '}']) {
                return Err(place.mistake(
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

/// Encodes one segment. `.` and `..` would reach another address, also in encoded form.
fn segment(pieces: &[Template], scope: &Scope) -> Result<String, Mistake> {
    let mut segment = String::new();
    for piece in pieces {
        let text = piece.typed(scope, "a text that can be a part of a path", as_text)?;
        if matches!(text.as_str(), "" | "." | "..") || text.contains(char::is_control) {
            return Err(unfit(piece, "did not give a text that can be a part of a path"));
        }
        segment
            .extend(utf8_percent_encode(&text, if piece.is_callers() { CALLERS } else { SEGMENT }));
    }
    Ok(segment)
}

/// A caller gets a refusal for its own text. Any other is the operator's mistake, and no final
/// answer.
fn unfit(template: &Template, what: &str) -> Mistake {
    if template.is_callers() {
        remarks::unfit(
            "A text of this request cannot be sent to the booking system: it is empty, has only \
             dots, or has a control character.",
        );
    }
    template.place.mistake(what)
}

/// Encodes a query or a form. A list repeats its name. Null is a mistake: a search without its
/// filter could miss the booking.
fn encoded(template: &Template, scope: &Scope) -> Result<String, Mistake> {
    template.typed(scope, "a table of texts and integers (`omit` leaves one out)", |table| {
        let Value::Object(members) = table else { return None };
        let mut pairs = form_urlencoded::Serializer::new(String::new());
        for (name, value) in members {
            for value in if let Value::Array(list) = value { list } else { vec![value] } {
                pairs.append_pair(&name, &as_text(value)?);
            }
        }
        // Not every server reads + as a space.
        Some(pairs.finish().replace('+', "%20"))
    })
}

#[derive(Debug, Default)]
pub(super) struct Headers(Vec<(HeaderName, Template)>);

impl Headers {
    /// Takes `headers` out of the table.
    pub(super) fn read(
        table: &mut Table,
        names: &[&str],
        uses: &mut Uses,
    ) -> Result<Self, Mistake> {
        let Some(node) = table.optional("headers") else { return Ok(Self::default()) };
        let mut headers = Vec::new();
        for (name, node) in node.open_table()?.members {
            let ours = [
                header::HOST,
                header::CONTENT_LENGTH,
                header::TRANSFER_ENCODING,
                header::CONNECTION,
            ];
            let name = HeaderName::try_from(name).ok().filter(|name| !ours.contains(name));
            headers.push((
                name.ok_or_else(|| node.place.mistake("is no header that a mapping can set"))?,
                Template::read(node, names, uses)?,
            ));
        }
        Ok(Self(headers))
    }

    fn values(&self, scope: &Scope) -> Result<HeaderMap, Mistake> {
        let mut headers = HeaderMap::new();
        for (name, template) in &self.0 {
            let Some(value) = template.optional(scope)? else { continue };
            let text =
                as_text(value).ok_or_else(|| template.place.mistake("did not give a text"))?;
            let mut value = HeaderValue::try_from(text)
                .map_err(|_| unfit(template, "did not give a text on one line"))?;
            value.set_sensitive(true);
            headers.insert(name, value);
        }
        Ok(headers)
    }
}
