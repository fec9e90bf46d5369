//! The common ways in which a response says that its list has a further page.

use serde_json::Value;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Convention {
    pub(super) name: &'static str,
    /// The path to the field, from `body` or `headers`.
    pub(super) field: &'static [&'static str],
    kind: FieldKind,
    /// The expression that tests for the last page.
    pub(super) complete: &'static str,
}

#[derive(Debug, PartialEq, Eq)]
enum FieldKind {
    /// A URL, a link object, a token or a page number. It is null, empty or missing on the last page.
    Next,
    IsLast,
    PageCount,
    LinkHeader,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PageSign {
    LastPage,
    FurtherPage,
}

/// A response may follow several. Fields that every page has come first, so an empty and a full
/// system get the same advice.
pub(super) static CONVENTIONS: [Convention; 10] = [
    Convention {
        name: "Django REST framework",
        field: &["body", "next"],
        kind: FieldKind::Next,
        complete: "not (body.next | default(none))",
    },
    Convention {
        name: "Spring",
        field: &["body", "last"],
        kind: FieldKind::IsLast,
        complete: "body.last",
    },
    Convention {
        name: "Spring",
        field: &["body", "page", "totalPages"],
        kind: FieldKind::PageCount,
        complete: "body.page.totalPages <= 1",
    },
    Convention {
        name: "Laravel",
        field: &["body", "next_page_url"],
        kind: FieldKind::Next,
        complete: "not body.next_page_url",
    },
    Convention {
        name: "JSON:API or Laravel",
        field: &["body", "links", "next"],
        kind: FieldKind::Next,
        complete: "not ((body.links | default({})).next | default(none))",
    },
    Convention {
        name: "HAL",
        field: &["body", "_links", "next"],
        kind: FieldKind::Next,
        complete: "not ((body._links | default({})).next | default(none))",
    },
    Convention {
        name: "OData",
        field: &["body", "@odata.nextLink"],
        kind: FieldKind::Next,
        complete: "not (body['@odata.nextLink'] | default(none))",
    },
    Convention {
        name: "OData 2",
        field: &["body", "d", "__next"],
        kind: FieldKind::Next,
        complete: "not (body.d.__next | default(none))",
    },
    Convention {
        name: "Google",
        field: &["body", "nextPageToken"],
        kind: FieldKind::Next,
        complete: "not (body.nextPageToken | default(none))",
    },
    Convention {
        name: "the Link header",
        field: &["headers", "link"],
        kind: FieldKind::LinkHeader,
        // It looks for the word, because a URL may contain `next`, and `rel` may have several.
        complete: "'next' not in (headers.link | default('') | lower | replace('\"', ' ') \
             | replace(\"'\", ' ') | replace('=', ' ') | replace(';', ' ') | replace(',', ' ') \
             | split)",
    },
];

/// The fields in which these conventions count the rows of all pages.
const TOTALS: [&[&str]; 11] = [
    &["body", "count"],
    &["body", "total"],
    &["body", "totalElements"],
    &["body", "page", "totalElements"],
    &["body", "meta", "total"],
    &["body", "meta", "count"],
    &["body", "_meta", "total"],
    &["body", "@odata.count"],
    &["body", "d", "__count"],
    &["body", "totalSize"],
    &["headers", "x-total-count"],
];

/// A response with a list.
pub(super) struct Page<'a> {
    pub(super) headers: &'a Value,
    pub(super) body: &'a Value,
    pub(super) row_count: usize,
    pub(super) own_row_count: usize,
}

impl Page<'_> {
    fn get(&self, path: &[&str]) -> Option<&Value> {
        let (root, names) = path.split_first()?;
        let root = if *root == "headers" { self.headers } else { self.body };
        names.iter().try_fold(root, |whole, name| whole.get(name))
    }

    /// Returns `None` if the response does not follow the convention.
    pub(super) fn sign(&self, convention: &Convention) -> Option<PageSign> {
        let value = self.get(convention.field)?;
        let has_further_page = match convention.kind {
            FieldKind::Next => minijinja::Value::from(minijinja::value::Serde(value)).is_true(),
            FieldKind::IsLast => !value.as_bool()?,
            FieldKind::PageCount => value.as_u64()? > 1,
            FieldKind::LinkHeader => {
                // The header has other uses, such as a link to the documentation.
                let link = value.as_str().filter(|it| has_relation(it, &["next", "first", "last"]));
                has_relation(link?, &["next"])
            }
        };
        Some(if has_further_page { PageSign::FurtherPage } else { PageSign::LastPage })
    }

    /// The convention that shows a further page, or else the first that the response follows.
    pub(super) fn convention(&self) -> Option<&'static Convention> {
        let with_sign = |sign| CONVENTIONS.iter().find(|it| self.sign(it) == Some(sign));
        with_sign(PageSign::FurtherPage).or_else(|| with_sign(PageSign::LastPage))
    }

    pub(super) fn has_total_above_rows(&self) -> bool {
        let totals = TOTALS.iter().filter_map(|path| self.get(path));
        totals
            .filter_map(|total| total.as_u64().or_else(|| total.as_str()?.parse().ok()))
            .any(|total| total > self.row_count as u64)
    }

    /// Names the header or field that disproves a literal `complete = true` by itself. This list
    /// must not grow: some systems always send a next link, and their files would stop working.
    pub(super) fn sign_against_literal(&self) -> Option<&'static str> {
        if self.headers["link"].as_str().is_some_and(|link| has_relation(link, &["next"])) {
            return Some("Link");
        }
        if self.body["next"].as_str().is_some_and(|next| !next.is_empty()) {
            return Some("next");
        }
        let is_above_rows = |total| total > self.row_count as u64;
        ["count", "total"]
            .into_iter()
            .find(|name| self.body[name].as_u64().is_some_and(is_above_rows))
    }
}

/// Reads a `Link` header (RFC 8288), in which one `rel` may have several words.
fn has_relation(link: &str, relations: &[&str]) -> bool {
    let parameters = link.split([';', ',']).filter_map(|parameter| parameter.split_once('='));
    parameters
        .filter(|(name, _)| name.trim().eq_ignore_ascii_case("rel"))
        .flat_map(|(_, words)| words.split([' ', '"', '\'']))
        .any(|word| relations.iter().any(|relation| word.eq_ignore_ascii_case(relation)))
}

impl Convention {
    /// Whether an expression reads the field, as in `body.next`, `body['next']` or `'next' in body`.
    /// MiniJinja reports only `body` for the last two, so this compares words.
    pub(super) fn is_named_in(&self, source: &str) -> bool {
        let Some((name, parents)) = self.field.split_last() else { return false };
        let written = significant_words(source);
        [self.field.join("."), format!("{name} in {}", parents.join("."))].iter().any(|spelling| {
            let wanted = significant_words(spelling);
            written.windows(wanted.len()).any(|words| words == wanted)
        })
    }
}

/// Leaves out the words that may interrupt a path, as in `(body.links | default({})).next`.
fn significant_words(source: &str) -> Vec<&str> {
    let words = source.split(|c: char| !c.is_alphanumeric() && c != '_');
    words.filter(|word| !["", "not", "or", "default"].contains(word)).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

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
            let page = Page {
                headers: &json!({"link": link}),
                body: &body,
                row_count: 2,
                own_row_count: 0,
            };
            assert_eq!(page.sign_against_literal(), sign, "{link} {body}");
        }
    }

    #[test]
    fn an_expression_names_only_the_field_that_it_reads() {
        let named = |source| {
            let named = CONVENTIONS.iter().filter(|convention| convention.is_named_in(source));
            Vec::from_iter(named.map(|convention| convention.name))
        };
        for convention in &CONVENTIONS {
            assert_eq!(named(convention.complete), [convention.name]);
        }
        assert_eq!(named("'@odata.nextLink' not in body"), ["OData"]);
        assert_eq!(named("body['_links']['next'] is not defined"), ["HAL"]);
        assert_eq!(named("(body.content | last).next_id is none"), [""; 0]);
    }
}
