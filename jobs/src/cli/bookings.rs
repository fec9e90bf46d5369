//! `reservation-ctl bookings`

use std::error::Error;
use std::fmt::Write as _;
use std::path::PathBuf;

use clap::Subcommand;
use program::terminal::{print_warning, printable};

use super::adopt_list::{self, AdoptList};
use super::read_booking_export;
use super::refresh::{self, Refresh};
use crate::operator::booking_list::{Export, ExportFormat, RowError};
use crate::operator::bookings::{Difference, ListedBooking, ListedStatus};
use crate::operator::comparison::{AdoptableState, BATCH_SIZE, StoredBatch};
use crate::operator::{Operator, OperatorError};

const UNCLEAR: &str = "unclear";

#[derive(Debug, Subcommand)]
pub enum BookingsCommand {
    /// List bookings that have no reservation here, such as after a restore
    Compare(Compare),
    /// Ask about every reservation that has not ended, and cancel those that the booking system has
    /// cancelled; then list the active bookings of released keys and cancelled reservations
    Refresh(Refresh),
    /// Recreate the reservations in a caller's list that are missing from a restored database
    Adopt(AdoptList),
}

#[derive(Debug, clap::Args)]
pub struct Compare {
    /// The booking system's list of its bookings, as CSV or JSON; standard input if absent or `-`
    file: Option<PathBuf>,
    #[command(flatten)]
    format: ExportFormat,
    /// The list has every booking from its oldest to its newest, so also report reservations that
    /// it lacks
    #[arg(long)]
    complete: bool,
}

/// Runs the command and returns its text for standard output.
pub(super) async fn run(
    operator: &Operator,
    command: &BookingsCommand,
) -> Result<String, Box<dyn Error>> {
    match command {
        BookingsCommand::Compare(command) => compare(operator, command).await,
        BookingsCommand::Refresh(command) => refresh::run(operator, command).await,
        BookingsCommand::Adopt(command) => adopt_list::run(operator, command).await,
    }
}

async fn compare(
    operator: &Operator,
    Compare { file, format, complete }: &Compare,
) -> Result<String, Box<dyn Error>> {
    let Export {
        list,
        skipped,
        unread,
        quantities,
        unread_quantities,
        forgotten,
        status_columns,
        ..
    } = read_booking_export(operator, file.as_deref(), format, *complete).await?;
    // "Nothing is missing" must not mean "nothing was read". A total below the list hides no
    // booking.
    let may_hide_a_booking = |flaw: &RowError| {
        list.ours.is_empty() || !unread.is_empty() || !matches!(flaw, RowError::Fields { .. })
    };
    if let Some((place, flaw)) = skipped.iter().find(|(_, flaw)| may_hide_a_booking(flaw)) {
        return Err(format!("{place} cannot be read: {flaw}").into());
    }
    let mut text = String::new();
    let mut differences = 0;
    for (place, flaw) in &skipped {
        let _ = writeln!(text, "skipped {place}: {flaw}");
    }
    if let Some((place, cell)) = unread_quantities.first() {
        let _ = writeln!(
            text,
            "skipped the quantity in {place}, and {} more: write `{}` as a whole number, in digits \
             alone",
            unread_quantities.len() - 1,
            printable(cell)
        );
    }
    let mut line = |what: &str, reference: &str, booking_id: &str, more: &str| {
        let _ = writeln!(
            text,
            "{what}  {}  {}{}",
            printable(reference),
            printable(booking_id),
            printable(more)
        );
    };
    for (reference, booking_id) in &list.others {
        line(
            "other sales channel",
            if reference.is_empty() { "-" } else { reference },
            booking_id,
            "",
        );
    }
    for (ListedBooking { reference, booking_id }, status) in &forgotten {
        differences += 1;
        let status = status.as_ref().map(|status| format!("  status {status}"));
        line("missing", reference, booking_id, &status.unwrap_or_default());
    }
    let mut has_unclear_status = false;
    for batch in list.ours.chunks(BATCH_SIZE) {
        let ids: Vec<_> = batch.iter().map(|listed| listed.reference.as_str()).collect();
        let stored = StoredBatch::read(&operator.keys, &ids).await.map_err(OperatorError::from)?;
        for listed in batch {
            let quantity = quantities.get(&listed.reference).copied();
            let standing = list.standing(&listed.reference);
            if let Some((what, more)) =
                describe_difference(operator, &stored, listed, standing, quantity)
            {
                differences += 1;
                has_unclear_status |= what == UNCLEAR;
                line(what, &listed.reference, &listed.booking_id, &more);
            }
        }
    }
    if has_unclear_status {
        print_warning(format_args!(
            "warning: a status is unclear in `{}`; --status-column NAME chooses the right column, \
             and --confirmed-status WORDS names the statuses of an active booking",
            status_columns.join("` or `")
        ));
    }
    if *complete {
        for ListedBooking { reference, booking_id } in operator.not_listed(&list.ours).await? {
            differences += 1;
            line("unlisted", &reference, &booking_id, "");
        }
    }
    let others = if list.others.is_empty() {
        String::new()
    } else {
        format!(", {} of other sales channels", list.others.len())
    };
    let _ = writeln!(
        text,
        "{} compared, {differences} need attention{others}",
        list.ours.len() + forgotten.len()
    );
    Ok(text)
}

/// Returns the first word and the end of the line for a booking that needs attention.
fn describe_difference(
    operator: &Operator,
    stored: &StoredBatch,
    listed: &ListedBooking,
    standing: ListedStatus<'_>,
    quantity: Option<i32>,
) -> Option<(&'static str, String)> {
    let Some(difference) = stored.compare(listed, standing) else {
        let there = quantity?;
        let here = stored.other_quantity(&listed.reference, there)?;
        return Some(("changed", format!("  quantity {there}  here {here}")));
    };
    let (what, status) = match standing {
        ListedStatus::Unclear(status) => (UNCLEAR, format!("  status {status}")),
        ListedStatus::Confirmed | ListedStatus::Cancelled => ("cancelled", String::new()),
    };
    Some(match difference {
        Difference::Missing(_) => {
            let key = stored.adoptable_key(&listed.reference);
            let advice = key
                .map(|(state, account)| format!("  {} {account}", advice_for_key(operator, state)));
            ("missing", status + &advice.unwrap_or_default())
        }
        Difference::NotConfirmed(_) => (what, format!("{status}  here confirmed")),
        Difference::NotCancelled(_) => ("booked", "  here cancelled".into()),
        Difference::OtherBooking(_, ours) => ("differs", format!("  here {ours}")),
    })
}

/// Returns the advice of `docs/operate/restore.md`, which the name of the account completes.
/// Without lookups, nothing can be adopted.
const fn advice_for_key(operator: &Operator, state: AdoptableState) -> &'static str {
    let capabilities = operator.settings.capabilities;
    match state {
        AdoptableState::Parked if capabilities.lookup => "parked; adopt it for",
        AdoptableState::Released if capabilities.lookup => "released; adopt it for",
        AdoptableState::Parked => "parked; leave it alone, because `keys settle` confirms it for",
        AdoptableState::Released if capabilities.idempotent => {
            "released; leave it alone if its request is unanswered and still wanted, and will be \
             resent before its key expires; otherwise follow docs/operate/restore.md#limits for"
        }
        AdoptableState::Released => {
            "released; if its request is unanswered, let staff cancel it before the caller \
             resends; otherwise let staff manage it for"
        }
    }
}
