//! `reservation-ctl bookings refresh`

use std::error::Error;

use entity::tables::reservation::{self, Reservation};
use program::terminal::{show, show_progress};

use super::operator_name;
use crate::booking::Unknown;
use crate::operator::Operator;
use crate::operator::refresh::{RefreshOptions, RefreshOutcome, RefreshReport, Refresher};

const PAGE_SIZE: u64 = 100;
/// How often a lookup is sent that gets 429. A circuit breaker delays it in between.
const MAX_TRIES: u32 = 3;
/// After so many lookups in a row without a clear answer, the booking system is down. Each further
/// one could take `BOOKING_TIMEOUT`.
const MAX_CONSECUTIVE_FAILURES: u64 = 10;

#[derive(Debug, clap::Args)]
pub struct Refresh {
    /// Only say what would happen
    #[arg(long)]
    dry_run: bool,
    /// Also copy the quantity, the times and the id that the booking system shows
    #[arg(long)]
    follow_changes: bool,
}

#[derive(Debug, Default)]
struct RefreshCounts {
    same: u64,
    cancelled: u64,
    /// Without `--follow-changes`, the summary does not name it.
    changed: Option<u64>,
    differ: u64,
    not_found: u64,
    busy: u64,
    unanswered: u64,
    unanswered_in_a_row: u64,
}

/// Asks about one reservation at a time: the concurrency limiter of this process does not see the
/// calls of the servers.
///
/// Prints each finding immediately, because a signal may end a long run. Returns the summary.
///
/// # Errors
/// One line for the user, if some reservation could not be asked about. What was printed is stored.
pub(super) async fn run(
    operator: &Operator,
    &Refresh { dry_run, follow_changes }: &Refresh,
) -> Result<String, Box<dyn Error>> {
    let refresher = Refresher::with_adapter(operator.keys.clone(), operator.adapter()?)
        .with_timing(&operator.settings.timing);
    if !operator.settings.capabilities.lookup {
        return Err("the booking system answers no lookups (BOOKING_LOOKUP, or no [find] in \
             BOOKING_MAPPING), so it cannot be asked"
            .into());
    }
    let name = operator_name();
    let would = if dry_run { "would be " } else { "" };
    let options =
        RefreshOptions { follows_changes: follow_changes, asked_by: (!dry_run).then_some(&*name) };
    let ask = async |one: &Reservation| refresher.run(one, options).await;
    let mut counts =
        RefreshCounts { changed: follow_changes.then_some(0), ..RefreshCounts::default() };
    let mut after = String::new();
    while !counts.should_give_up() {
        let page = reservation::current(operator.keys.db(), &after, PAGE_SIZE).await?;
        let Some(last) = page.last() else { break };
        after.clone_from(&last.id);
        for one in &page {
            let mut found = ask(one).await?;
            for _ in 1..MAX_TRIES {
                if found.result == RefreshOutcome::Unanswered(Unknown::Status(429)) {
                    found = ask(one).await?;
                }
            }
            if let Some(finding) = counts.count_and_describe(found, would) {
                show_progress("");
                show(&format!("{}  {}  {finding}", one.id, one.booking_id));
            }
            if counts.should_give_up() {
                break;
            }
            show_progress(&counts.summary(would));
        }
    }
    show_progress("");
    if counts.unanswered == 0 {
        return Ok(counts.summary(would));
    }
    show(&counts.summary(would));
    let rest = if counts.should_give_up() { ", and the rest was not asked about" } else { "" };
    Err(format!(
        "the booking system gave no clear answer for {} reservations{rest}",
        counts.unanswered
    )
    .into())
}

impl RefreshCounts {
    /// Returns the words for a finding that a person should see.
    fn count_and_describe(&mut self, found: RefreshReport, would: &str) -> Option<String> {
        // An unreadable answer or a 404 may concern these reservations alone, and must not keep
        // every run from reaching the others.
        let is_outage = matches!(
            found.result,
            RefreshOutcome::Unanswered(
                Unknown::TimedOut
                    | Unknown::Disconnected
                    | Unknown::Status(401 | 407 | 408 | 429 | 500..)
            )
        );
        self.unanswered_in_a_row = if is_outage { self.unanswered_in_a_row + 1 } else { 0 };
        let (count, words) = match found.result {
            RefreshOutcome::Same => (&mut self.same, None),
            RefreshOutcome::Cancelled => (&mut self.cancelled, Some(format!("{would}cancelled"))),
            RefreshOutcome::Changed(fields) => {
                let words = format!("{would}changed: {}", fields.join(", "));
                (self.changed.get_or_insert(0), Some(words))
            }
            RefreshOutcome::Differs(fields) => {
                (&mut self.differ, Some(format!("differs: {}", fields.join(", "))))
            }
            RefreshOutcome::NotFound => (&mut self.not_found, Some("not found".into())),
            RefreshOutcome::Busy => {
                (&mut self.busy, Some("skipped: its caller is changing it".into()))
            }
            RefreshOutcome::Unanswered(why) => {
                let why = found.fault.map_or_else(|| why.to_string(), |fault| fault.to_string());
                (&mut self.unanswered, Some(format!("no clear answer: {why}")))
            }
        };
        *count += 1;
        words
    }

    const fn should_give_up(&self) -> bool {
        self.unanswered_in_a_row >= MAX_CONSECUTIVE_FAILURES
    }

    fn summary(&self, would: &str) -> String {
        let Self { same, cancelled, differ, not_found, busy, unanswered, .. } = self;
        let changed = self.changed.map(|n| format!("{n} {would}changed, ")).unwrap_or_default();
        format!(
            "{same} same, {cancelled} {would}cancelled, {changed}{differ} differ, {not_found} not \
             found, {busy} skipped, {unanswered} unanswered"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_outage_ends_a_run() {
        for (why, gives_up) in [
            (Unknown::TimedOut, true),
            (Unknown::Status(503), true),
            (Unknown::Status(404), false),
            (Unknown::Unreadable, false),
        ] {
            let mut counts = RefreshCounts::default();
            for _ in 0..MAX_CONSECUTIVE_FAILURES {
                counts.count_and_describe(RefreshReport::inconclusive(why.clone().into()), "");
            }
            assert_eq!(counts.should_give_up(), gives_up, "{why}");
        }
    }
}
