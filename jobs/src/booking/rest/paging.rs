//! Guards the claim of `complete` that a list has no further page. If it has one after all, a
//! booking on that page counts as absent, and the service books it again.
//! The service follows no link to that page, because a deletion between two pages can hide a row.
//!
//! Some systems always send a next link, and some count other things in their total. So a running
//! service overrules the file only on strong evidence, and `booking check` names every doubt.

use std::sync::Once;

use serde_json::Value;

use super::document::TomlNode;
use super::paging_conventions::{CONVENTIONS, Convention, Page, PageSign};
use super::rules::{Response, RuleMeaning};
use super::template::{self, Template};
use super::uses::UsedVariables;
use super::{Mapping, MappingError, warnings};
use crate::booking::transcript;

/// The field `complete` of a rule.
#[derive(Debug)]
pub(super) struct Complete {
    condition: Template,
    /// The expression without its `=`. Empty for a literal.
    source: String,
    warning: Once,
}

/// What a response says about a list that the file calls complete.
#[derive(Debug, PartialEq, Eq)]
enum Verdict {
    Believed,
    /// This list has no further page, but `complete` would overlook one.
    Unproven(&'static Convention),
    /// The response shows a further page, but this system may always do so.
    Doubted(&'static Convention),
    /// A next link and a total agree that rows are missing.
    Overruled(&'static Convention),
    /// This header or field contradicts a literal `true`.
    LiteralOverruled(&'static str),
}

impl Complete {
    pub(super) fn read(
        node: TomlNode,
        names: &[&str],
        uses: &mut UsedVariables,
    ) -> Result<Self, MappingError> {
        let source = template::source_of(&node);
        let condition = Template::read_condition(node, names, uses, true)?;
        Ok(Self { condition, source, warning: Once::new() })
    }

    /// Whether it is `"= true"`, with which the file says that this list has no pages.
    pub(super) fn denies_pages(&self) -> bool {
        self.source.eq_ignore_ascii_case("true")
    }

    /// The condition, as a part of another expression.
    pub(super) fn expression(&self) -> &str {
        if self.condition.is_literal_true() { "true" } else { &self.source }
    }

    /// What the file says, whatever else the response shows.
    pub(super) fn is_true(&self, response: &Response) -> Result<bool, MappingError> {
        self.condition.is_true(&response.scope)
    }

    fn judge(&self, page: &Page<'_>, mapping: &Mapping) -> Verdict {
        let with_sign = |sign| CONVENTIONS.iter().filter(move |it| page.sign(it) == Some(sign));
        let is_named = |convention: &Convention| convention.is_named_in(&self.source);
        let further_page = with_sign(PageSign::FurtherPage).next();
        // Beside our rows alone, a total may count all bookings of the system, not those found.
        let has_other_rows = page.own_row_count < page.row_count;
        if has_other_rows
            && self.condition.is_literal_true()
            && let Some(sign) = page.sign_against_literal()
        {
            return Verdict::LiteralOverruled(sign);
        }
        // A system that filters each page after it has cut it can send an empty first page.
        let may_hide_rows =
            has_other_rows || (page.row_count == 0 && !mapping.searches_by_reference());
        if let Some(convention) = further_page
            && page.has_total_above_rows()
            && may_hide_rows
            && !self.denies_pages()
        {
            return Verdict::Overruled(convention);
        }
        match further_page {
            Some(_) if with_sign(PageSign::FurtherPage).any(is_named) => Verdict::Believed,
            Some(convention) => Verdict::Doubted(convention),
            // The bookings of one reference never fill a page.
            None if mapping.searches_by_reference() => Verdict::Believed,
            None if with_sign(PageSign::LastPage).any(is_named) => Verdict::Believed,
            None => {
                with_sign(PageSign::LastPage).next().map_or(Verdict::Believed, Verdict::Unproven)
            }
        }
    }

    /// Tells `booking check` that `complete` ignores this sign. Without a check, it returns the text
    /// for the log.
    fn record_unread_field(&self, convention: &Convention) -> Option<String> {
        let Convention { name, field, complete, .. } = convention;
        let doubt = self.condition.place.error(format!(
            "does not read `{}`, with which {name} shows a further page, so a booking on that page \
             would be made again",
            field.join(".")
        ));
        let advised = format!(
            "{doubt}. Keep any other condition with `and`. Write {}",
            complete_line(complete)
        );
        transcript::record_expression(&doubt, &advised);
        (!transcript::record_unproven(&doubt)).then_some(advised)
    }

    fn report_further_page(&self, page: &Page<'_>, evidence: &str) {
        let describe = |advice: &str| {
            self.condition.place.error(format!(
                "{evidence} in the response shows a further page, so this list proves no booking \
                 absent. Make the search fit one page, and {advice}. Write complete = \"= true\" \
                 only if this list never has a second page, because a booking on that page would \
                 be made again"
            ))
        };
        let problem = describe("let `complete` test for a further one");
        let further_page =
            CONVENTIONS.iter().find(|it| page.sign(it) == Some(PageSign::FurtherPage));
        let advised = further_page.map_or_else(
            || problem.clone(),
            |convention| describe(&format!("write {}", complete_line(convention.complete))),
        );
        transcript::record_expression(&problem, &advised);
        if !transcript::record_problem(&problem) {
            warnings::log_mapping_problem("further page", advised);
        }
    }
}

impl Mapping {
    /// Whether a booking that the list lacks is absent. It reports each doubt about `complete`.
    pub(super) fn is_list_complete(
        &self,
        complete: &Complete,
        response: &Response,
        row_count: usize,
        own_row_count: usize,
    ) -> Result<bool, MappingError> {
        if !complete.is_true(response)? {
            return Ok(false);
        }
        let headers = &response.scope.json_of("headers");
        let body = response.body.as_ref().unwrap_or(&Value::Null);
        let page = Page { headers, body, row_count, own_row_count };
        let verdict = complete.judge(&page, self);
        match verdict {
            Verdict::Believed => {}
            Verdict::Unproven(convention) => _ = complete.record_unread_field(convention),
            Verdict::Doubted(convention) => {
                if let Some(doubt) = complete.record_unread_field(convention) {
                    complete.warning.call_once(|| tracing::warn!("BOOKING_MAPPING: {doubt}"));
                }
            }
            Verdict::Overruled(convention) => {
                let field = convention.field.join(".");
                complete
                    .report_further_page(&page, &format!("is true, but `{field}` with the total"));
            }
            Verdict::LiteralOverruled(sign) => {
                complete.report_further_page(&page, &format!("is always true, but `{sign}`"));
            }
        }
        Ok(!matches!(verdict, Verdict::Overruled(_) | Verdict::LiteralOverruled(_)))
    }

    pub(super) fn searches_by_reference(&self) -> bool {
        self.find.as_ref().is_some_and(|find| find.sends.unsliced.has("reference"))
    }

    /// Names a literal `complete = true` for a list that grows with the bookings of others. No
    /// response can show this mistake while the system is almost empty.
    pub(crate) fn pagination_warning(&self) -> Option<MappingError> {
        let find = self.find.as_ref().filter(|_| !self.searches_by_reference())?;
        find.rules.iter().find_map(|rule| match &rule.meaning {
            RuleMeaning::List { complete, .. } if complete.condition.is_literal_true() => {
                Some(complete.condition.place.error(
                    "is always true, but [find] does not search by `reference`, so a second page \
                     would book twice. If this list can have pages, let `complete` test for the \
                     last one",
                ))
            }
            _ => None,
        })
    }
}

/// The field `complete` with this expression, as valid TOML on one line.
pub(super) fn complete_line(expression: &str) -> String {
    // TOML has all the escapes that JSON writes.
    format!("complete = {}", Value::from(format!("= {expression}")))
}

/// Fails `booking check`. A running service warns only if no expression tests for a further page.
pub(super) fn report_ignored_filter(Complete { condition: complete, .. }: &Complete) {
    const IGNORED: &str = "the search for one reference returns bookings with others, so the system \
         ignores the filter of [find]";
    if complete.is_literal_true() {
        let what = format!("is always true, but {IGNORED}; a second page would book twice");
        warnings::report_mapping_problem("ignored filter", complete.place.error(what));
    } else {
        transcript::record_problem(IGNORED);
    }
}
