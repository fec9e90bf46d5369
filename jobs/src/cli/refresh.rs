//! `reservation-ctl bookings refresh`

use std::collections::BTreeMap;
use std::error::Error;

use entity::tables::refresh_finding;
use entity::tables::reservation::{self, Reservation};
use program::terminal::{print_warning, printable, show, show_progress};

use super::{operator_name, orphan_advice};
use crate::booking::Unknown;
use crate::operator::orphans::{GoneAs, OrphanLookup};
use crate::operator::outage::{MAX_TRIES, OutageDetector};
use crate::operator::refresh::{RefreshOptions, Refresher};
use crate::operator::refresh_counts::{RefreshCounts, remark_on_rest};
use crate::operator::{Operator, OperatorError};

const PAGE_SIZE: u64 = 100;

#[derive(Debug, clap::Args)]
pub struct Refresh {
    /// Only say what would happen
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Also copy the quantity, the times and the id that the booking system shows
    #[arg(long)]
    follow_changes: bool,
}

/// The number of reservations per item that no lookup can find, because the mapping has lost it.
#[derive(Debug, Default)]
struct RemovedItems(BTreeMap<String, u64>);

impl RemovedItems {
    fn count(&mut self, item_code: &str) {
        *self.0.entry(item_code.to_owned()).or_default() += 1;
    }

    fn warn(&self) {
        let items: Vec<_> =
            self.0.iter().map(|(code, count)| format!("{count} of {code}")).collect();
        if !items.is_empty() {
            print_warning(format_args!(
                "some reservations were not looked up, because BOOKING_MAPPING no longer has their \
                 items: {}",
                items.join(", ")
            ));
        }
    }
}

/// Asks about one reservation at a time: the concurrency limiter of this process does not see the
/// calls of the servers.
///
/// Prints each finding immediately, because a signal may end a long run. Returns the summary.
///
/// # Errors
/// One line for the user, if a confirmed reservation could not be asked about. The printed
/// cancellations and changes are stored.
pub(super) async fn run(
    operator: &Operator,
    &Refresh { dry_run, follow_changes }: &Refresh,
) -> Result<String, Box<dyn Error>> {
    let system = operator.adapter()?;
    let refresher =
        Refresher::new(operator.keys.clone(), system.clone(), &operator.settings.timing);
    if !operator.settings.capabilities.lookup {
        return Err("the booking system answers no lookups (BOOKING_LOOKUP, or no [find] in \
             BOOKING_MAPPING), so it cannot be asked"
            .into());
    }
    let name = operator_name();
    let would = if dry_run { "would be " } else { "" };
    let options = RefreshOptions {
        follows_changes: follow_changes,
        asked_by: (!dry_run).then_some(&*name),
        is_job: false,
    };
    let ask = async |one: &Reservation| refresher.run(one, options).await;
    let mut counts = RefreshCounts::new(follow_changes);
    let mut removed_items = RemovedItems::default();
    let mut after = String::new();
    while !counts.outage.should_give_up() {
        let page = reservation::current(operator.keys.db(), &after, PAGE_SIZE).await?;
        let Some(last) = page.last() else { break };
        after.clone_from(&last.id);
        for one in &page {
            if !system.can_look_up_item(&one.details.item_code) {
                removed_items.count(&one.details.item_code);
                counts.without_item += 1;
                let item = printable(&one.details.item_code);
                print_finding(
                    one,
                    &format!("no clear answer: BOOKING_MAPPING lacks its item {item}"),
                );
                continue;
            }
            let mut found = ask(one).await?;
            for _ in 1..MAX_TRIES {
                if found.fault().cloned().map(Unknown::from) == Some(Unknown::Status(429)) {
                    found = ask(one).await?;
                }
            }
            if let Some(finding) = counts.count_and_describe(found, would) {
                print_finding(one, &finding);
            }
            if counts.outage.should_give_up() {
                break;
            }
            show_progress(&counts.summary(would));
        }
    }
    if !counts.outage.should_give_up() {
        counts.differ += report_orphans(operator, dry_run, &mut removed_items).await?;
    }
    show_progress("");
    removed_items.warn();
    let failures = counts.failures();
    if failures.is_empty() {
        return Ok(counts.summary(would));
    }
    show(&counts.summary(would));
    Err(failures.join("; ").into())
}

fn print_finding(reservation: &Reservation, finding: &str) {
    show_progress("");
    show(&format!("{}  {}  {finding}", reservation.id, reservation.booking_id));
}

/// Prints each orphan, and returns their number. Failed lookups only give a warning, because a
/// system may fail forever for a booking that is really gone.
async fn report_orphans(
    operator: &Operator,
    dry_run: bool,
    removed_items: &mut RemovedItems,
) -> Result<u64, OperatorError> {
    let (mut orphans, mut failures, mut last_failure) = (0, 0_u64, None);
    let mut outage = OutageDetector::default();
    // The keys come first, because they expire sooner.
    'lookups: for gone_as in [GoneAs::Released, GoneAs::Withdrawn, GoneAs::Cancelled] {
        let ids = operator.orphan_candidates(gone_as).await?;
        for (done, id) in ids.iter().enumerate() {
            show_progress(&format!("looking for orphaned bookings: {done} of {}", ids.len()));
            let mut found = operator.look_for_orphan(gone_as, id).await?;
            for _ in 1..MAX_TRIES {
                if matches!(&found, OrphanLookup::Failed(why) if why.is_429()) {
                    found = operator.look_for_orphan(gone_as, id).await?;
                }
            }
            show_progress("");
            match found {
                OrphanLookup::Skipped => {}
                OrphanLookup::RemovedItem(code) => removed_items.count(&code),
                OrphanLookup::NoOrphan => {
                    outage.record(None);
                    if gone_as == GoneAs::Cancelled && !dry_run {
                        refresh_finding::clear(operator.keys.db(), id).await?;
                    }
                }
                OrphanLookup::Found(orphan) => {
                    outage.record(None);
                    orphans += 1;
                    show(&orphan_advice::format_finding(gone_as, id, &orphan));
                }
                OrphanLookup::Failed(why) => {
                    last_failure = Some(format!("{id}: {why}"));
                    failures += 1;
                    outage.record(Some(&why));
                }
            }
            if outage.should_give_up() {
                break 'lookups;
            }
        }
    }
    if let Some(last) = last_failure {
        print_warning(format_args!(
            "the booking system gave no clear answer for {failures} released keys or cancelled \
             reservations{}; the last was {last}",
            remark_on_rest(&outage)
        ));
    }
    Ok(orphans)
}
