//! Finds the list that the system has sent, from the expression of `rows`.
//!
//! `rows` may leave bookings out, such as the cancelled ones. Those still fill the page, so only
//! the list before the filter tells whether a page is full.

use super::language::strip_string_literals;
use super::template::Template;
use super::uses::UsedVariables;

#[derive(Debug)]
pub(super) struct UnfilteredRows {
    pub(super) source: String,
    pub(super) template: Template,
}

impl UnfilteredRows {
    /// Returns `None` if `rows` slices or joins lists, or has a filter that cannot be taken off.
    pub(super) fn of(rows: &Template, rows_source: &str, names: &[&str]) -> Option<Self> {
        let source = before_filters(rows_source)?;
        let uses = &mut UsedVariables::default();
        let template = Template::expression(source, rows.place.clone(), names, uses).ok()?;
        Some(Self { source: source.to_owned(), template })
    }
}

fn before_filters(mut source: &str) -> Option<&str> {
    // Each string literal becomes one quote.
    let code = |text: &str| strip_string_literals(text).replace(char::is_whitespace, "");
    while code(source).contains("|without") {
        let (list, filter) = source.rsplit_once('|')?;
        if !["without(')", "pluck(')", "default([])"].contains(&code(filter).as_str()) {
            return None;
        }
        source = list.trim_end();
    }
    (!code(source).contains([':', '+', '*'])).then_some(source)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_filters_at_the_end_are_taken_off() {
        for (rows, list) in [
            ("body.results[0].rows", Some("body.results[0].rows")),
            ("body['hydra:member'] | pluck('node')", Some("body['hydra:member'] | pluck('node')")),
            ("body | without('cancelled')", Some("body")),
            ("body|without(\"a\")\n| pluck('b') | without('c')", Some("body")),
            ("(body.rows or []) | without('a')", Some("(body.rows or [])")),
            ("body.rows | default([]) | without('a')", Some("body.rows | default([])")),
            ("(body | without('closed') | first).rows", None),
            ("body | without('a') if body else []", None),
            ("body | without('a|b')", None),
            ("body.booked + body.pending | without('a')", None),
            ("body[1:]", None),
        ] {
            assert_eq!(before_filters(rows), list, "{rows}");
        }
    }
}
