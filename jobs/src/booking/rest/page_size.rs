//! Counts the rows of a list for `booking check`, which looks for the end of a page.
//!
//! One response cannot show that a list is capped: ten rows of thirty look like ten of ten. So the
//! check asks for ever longer lists, and doubts `complete` if it accepts the longest.

use entity::tables::reservation::Details;
use serde_json::Value;

use super::paging::complete_line;
use super::paging_conventions::Page;
use super::rules::RuleMeaning;
use super::{CallFailure, CallPurpose, Mapping, RestBookingSystem, find, lookup_fault};
use crate::booking::adapter::Fault;
use crate::booking::{Context, transcript};

/// A list that the search for an unused reference has returned.
pub(crate) struct MeasuredList {
    /// Includes the rows that `rows` leaves out, unless there is no `advice`.
    pub(crate) row_count: usize,
    /// The result of `complete` alone, without the guard of `paging.rs`.
    pub(crate) is_complete: bool,
    /// `complete` counts the rows after their filter, so it may accept another list of this length.
    pub(crate) counts_filtered_rows: bool,
    /// `None` if `rows` does not tell which list the system has sent.
    pub(crate) advice: Option<PagingAdvice>,
}

impl MeasuredList {
    pub(crate) const fn may_pass_for_complete(&self) -> bool {
        self.is_complete || self.counts_filtered_rows
    }
}

pub(crate) struct PagingAdvice {
    /// The line for the file, if the list is a full page.
    pub(crate) line: String,
    /// `rows` filters the list. The advised line counts the unfiltered rows, which fill the page.
    pub(crate) has_filter: bool,
    /// That line also tests a sign of a further page that the file ignores.
    pub(crate) adds_sign: bool,
    /// The file's own count, if that is its whole condition. The line replaces it.
    pub(crate) own_limit: Option<usize>,
}

impl Mapping {
    /// Whether a list may be cut without our knowledge. The bookings of one reference fill no page,
    /// so such a search is suspect only once it `has_listed_rows` for an unused one.
    pub(crate) fn may_have_pages(&self, has_listed_rows: bool) -> bool {
        let mut rules = self.find.iter().flat_map(|find| &find.rules);
        let may_be_cut = rules.any(|rule| {
            matches!(&rule.meaning, RuleMeaning::List { complete, .. } if !complete.denies_pages())
        });
        may_be_cut && (has_listed_rows || !self.searches_by_reference())
    }

    /// Whether the request or a rule of `[find]` uses this name.
    pub(crate) fn find_uses(&self, name: &str) -> bool {
        self.find.as_ref().is_some_and(|find| find.uses.has(name))
    }

    pub(crate) fn searches_by_item(&self) -> bool {
        self.find_uses("item") || self.find_uses("item_code")
    }
}

impl RestBookingSystem {
    pub(crate) fn mapping(&self) -> &Mapping {
        &self.mapping
    }

    /// Looks up an unused reference. It prints no row, because the rows are guests' bookings, and it
    /// records no finding. `None`: the matching rule has no list that could be cut.
    pub(crate) async fn measure_list(
        &self,
        details: &Details,
    ) -> Result<Option<MeasuredList>, Fault> {
        transcript::muted(self.count_rows(details)).await.map_err(lookup_fault)
    }

    async fn count_rows(&self, details: &Details) -> Result<Option<MeasuredList>, CallFailure> {
        let call = self.mapping.find.as_ref().ok_or(CallFailure::NoEffect(Fault::NoFind))?;
        let reference = uuid::Uuid::now_v7().to_string();
        let context = Context { details: Some(details), ..Context::new(&reference) };
        let scope = self.scope(&context, context.details);
        let (meaning, response) =
            self.send_with_login(CallPurpose::LookUp, call, &scope, &context).await?;
        let RuleMeaning::List { rows, rows_source, unfiltered, complete } = meaning else {
            return Ok(None);
        };
        if complete.denies_pages() {
            return Ok(None);
        }
        let counted = unfiltered.as_ref().map_or(rows, |list| &list.template);
        let row_count = find::read_rows(counted, &response)?.len();
        let page = Page {
            headers: &response.scope.json_of("headers"),
            body: response.body.as_ref().unwrap_or(&Value::Null),
            row_count,
            own_row_count: 0,
        };
        let own = complete.expression();
        let list_source = unfiltered.as_ref().map(|list| list.source.as_str());
        let has_filter = list_source != Some(rows_source.as_str());
        let limits_page = list_source.is_some_and(|list| {
            own.split(" and ").filter_map(|part| row_limit(part, list)).any(|it| it <= row_count)
        });
        let counts_rows = bare(own).contains(&(bare(rows_source) + "|length"))
            || bare(own).split_once("|without").is_some_and(|(_, rest)| rest.contains("|length"));
        Ok(Some(MeasuredList {
            row_count,
            is_complete: complete.is_true(&response)?,
            counts_filtered_rows: has_filter && counts_rows && !limits_page,
            advice: list_source.map(|list| advise(own, list, has_filter, &page)),
        }))
    }
}

/// `own` is the file's `complete`, and `list_source` the expression of the list before any filter.
fn advise(own: &str, list_source: &str, has_filter: bool, page: &Page<'_>) -> PagingAdvice {
    let (row_count, convention) = (page.row_count, page.convention());
    let own_limit = row_limit(own, list_source);
    // The file's own condition may notice a partial list that neither sign nor count shows.
    let signs = match convention.map(|it| it.complete) {
        Some(sign) if own == sign || own == "true" || own_limit.is_some() => format!("({sign})"),
        Some(sign) => format!("({sign}) and ({own})"),
        None => format!("({own})"),
    };
    PagingAdvice {
        line: complete_line(&format!("{signs} and ({list_source}) | length < {row_count}")),
        has_filter,
        adds_sign: convention.is_some_and(|it| !it.is_named_in(own)),
        own_limit,
    }
}

/// If `expression` only counts the list, returns the smallest count that it rejects.
fn row_limit(expression: &str, list_source: &str) -> Option<usize> {
    let (expression, count) = (bare(expression), bare(list_source) + "|length<");
    let limit = expression.strip_prefix(&count)?;
    match limit.strip_prefix('=') {
        Some(largest) => largest.parse::<usize>().ok()?.checked_add(1),
        None => limit.parse().ok(),
    }
}

fn bare(expression: &str) -> String {
    expression.replace([' ', '(', ')'], "")
}
