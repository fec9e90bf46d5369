//! Guards a literal `complete = true`. If the list has pages after all, a booking on the second
//! page counts as absent, and the service books it again.

use serde_json::Value;

use super::rules::{Response, RuleMeaning};
use super::template::Template;
use super::{Mapping, MappingError, warnings};
use crate::booking::transcript;

impl Mapping {
    pub(super) fn searches_by_reference(&self) -> bool {
        self.find.as_ref().is_some_and(|find| find.sends.unsliced.has("reference"))
    }

    /// Names a literal `complete = true` for a list that grows with the bookings of others. No
    /// response can show this mistake while the system is almost empty.
    pub(crate) fn pagination_warning(&self) -> Option<MappingError> {
        let find = self.find.as_ref().filter(|_| !self.searches_by_reference())?;
        find.rules.iter().find_map(|rule| match &rule.meaning {
            RuleMeaning::List { complete, .. } if complete.is_literal_true() => {
                Some(complete.place.error(
                    "is always true, but [find] does not search by `reference`, so a second page \
                     would book twice. If this list can have pages, let `complete` test for the \
                     last one",
                ))
            }
            _ => None,
        })
    }
}

/// Fails `booking check`. A running service warns only if no expression tests for a further page.
pub(super) fn report_ignored_filter(complete: &Template) {
    const IGNORED: &str = "the search for one reference returns bookings with others, so the system \
         ignores the filter of [find]";
    if complete.is_literal_true() {
        let what = format!("is always true, but {IGNORED}; a second page would book twice");
        warnings::report_mapping_problem("ignored filter", complete.place.error(what));
    } else {
        transcript::record_problem(IGNORED);
    }
}

/// Whether a response with this many rows disproves a literal `complete = true`. It reports that.
pub(super) fn detect_unexpected_next_page(
    complete: &Template,
    response: &Response,
    row_count: usize,
) -> bool {
    if !complete.is_literal_true() {
        return false;
    }
    let body = response.body.as_ref().unwrap_or(&Value::Null);
    let headers = response.scope.json_of("headers");
    let Some(sign) = sign_of_further_page(&headers, body, row_count) else { return false };
    let what = format!(
        "is always true, but `{sign}` in the response shows a further page, so this list proves no \
         booking absent. Make the search fit one page, and let `complete` test for that"
    );
    warnings::report_mapping_problem("further page", complete.place.error(what));
    true
}

/// Returns the name of the header or field. It knows only the most common ways of paging.
fn sign_of_further_page(headers: &Value, body: &Value, row_count: usize) -> Option<&'static str> {
    if headers["link"].as_str().is_some_and(links_to_next) {
        return Some("Link");
    }
    if body["next"].as_str().is_some_and(|next| !next.is_empty()) {
        return Some("next");
    }
    let row_count = u64::try_from(row_count).ok()?;
    ["count", "total"].into_iter().find(|name| body[name].as_u64().is_some_and(|n| n > row_count))
}

/// Reads a `Link` header (RFC 8288), in which one `rel` may have several words.
fn links_to_next(link: &str) -> bool {
    let parameters = link.split([';', ',']).filter_map(|parameter| parameter.split_once('='));
    parameters
        .filter(|(name, _)| name.trim().eq_ignore_ascii_case("rel"))
        .flat_map(|(_, words)| words.split([' ', '"', '\'']))
        .any(|word| word.eq_ignore_ascii_case("next"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::sign_of_further_page;

    #[test]
    fn the_common_signs_of_a_further_page_are_read() {
        for (link, body, sign) in [
            (r#"</b?page=1>; rel="first", </b?page=2>; rel="next""#, json!([]), Some("Link")),
            ("</b?page=2>;REL=Next", json!([]), Some("Link")),
            (r#"</b?page=2>; rel="last next""#, json!([]), Some("Link")),
            (r#"</next?rel=next>; rel="prev"; title="next""#, json!([]), None),
            ("", json!({"next": "abc"}), Some("next")),
            ("", json!({"count": 3}), Some("count")),
            ("", json!({"count": 2, "total": 3}), Some("total")),
            ("", json!({"next": "", "count": 2, "total": 19.5}), None),
            ("", json!({"next": null, "room": {"total": 3}}), None),
        ] {
            assert_eq!(
                sign_of_further_page(&json!({"link": link}), &body, 2),
                sign,
                "{link} {body}"
            );
        }
    }
}
