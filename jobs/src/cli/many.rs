//! `jobs keys settle` and `jobs keys look-again --all`

use std::error::Error;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::NonEmptyStringValueParser;
use entity::key::{KeyState, Operation};
use entity::lifecycle::KeyFilter;
use entity::timestamp::Timestamp;
use program::terminal::{print_warning, printable};

use super::keys::operation;
use super::{Action, operator_name, read_booking_export};
use crate::config::duration;
use crate::operator::booking_list::{Export, ExportFormat};
use crate::operator::many::Decision;
use crate::operator::{CauseCode, KeyName, Operator};
use crate::process::boot_clock::millis;

#[derive(Debug, Clone, clap::Args)]
pub struct OneOrAll {
    /// The reference, the reservation's id, or the key that a caller sent
    #[arg(required_unless_present = "all")]
    key: Option<String>,
    /// All keys whose outcome is unknown
    #[arg(long, conflicts_with = "key")]
    all: bool,
    /// Account that sent the key; any account if absent
    #[arg(long)]
    account: Option<String>,
    /// With --account: createReservation, changeReservation or cancelReservation
    #[arg(long, default_value = "createReservation", value_parser = operation)]
    operation: Operation,
    /// With --all: only keys made at least this long ago, such as 10m
    #[arg(long, value_name = "DURATION", value_parser = duration, requires = "all")]
    older_than: Option<Duration>,
}

impl OneOrAll {
    pub(super) fn single_key_name(&self) -> Option<KeyName> {
        let key = self.key.clone()?;
        Some(match &self.account {
            Some(account) => {
                KeyName::Key { account: account.clone(), operation: self.operation, key }
            }
            None => KeyName::Any(key),
        })
    }
}

#[derive(Debug, Clone, clap::Args)]
pub struct Settle {
    /// The booking system's list of its bookings, as CSV or JSON; `-` is standard input
    #[arg(long, value_name = "FILE")]
    bookings: PathBuf,
    #[command(flatten)]
    format: ExportFormat,
    /// The list has every booking that was created since before the keys, whatever its arrival date;
    /// only then can it show that a key was not booked
    #[arg(long, requires = "listed_at")]
    complete: bool,
    /// With --complete: when the list was made, such as 2030-05-01T10:00:00Z
    #[arg(long, value_name = "TIME", value_parser = entity::spelling::operator_time, requires = "complete")]
    listed_at: Option<Timestamp>,
    /// Only keys of this account
    #[arg(long)]
    account: Option<String>,
    /// Only keys made at least this long ago, such as 10m
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    older_than: Option<Duration>,
    /// Settle the keys; without this, nothing changes
    #[arg(long, requires = "reason")]
    apply: bool,
    /// The reason, for the audit log
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    reason: Option<String>,
}

fn unknown_outcome_filter(account: Option<&String>, older_than: Option<Duration>) -> KeyFilter {
    let state = Some(KeyState::OutcomeUnknown);
    KeyFilter {
        state,
        account: account.cloned(),
        older_than_ms: older_than.map(millis),
        ..KeyFilter::default()
    }
}

pub(super) async fn schedule_rechecks(
    operator: &Operator,
    which: &OneOrAll,
    action: &Action,
) -> Result<String, Box<dyn Error>> {
    let name = operator_name();
    let by = (!action.dry_run).then_some((&*action.reason, &*name));
    let mut text = String::new();
    let mut count = 0;
    let mut filter = unknown_outcome_filter(which.account.as_ref(), which.older_than);
    loop {
        let page = operator.next_page(&mut filter).await?;
        if page.is_empty() {
            break;
        }
        let decisions = page.into_iter().map(|key| (key, Decision::LookAgain)).collect();
        for (key, done) in operator.apply_decisions(decisions, by).await {
            let Err(declined) = done else {
                count += 1;
                continue;
            };
            let cause = declined.cause();
            // These are the same for every key.
            if matches!(cause.code, CauseCode::NothingToAsk | CauseCode::DatabaseFailed) {
                return Err(declined.into());
            }
            let _ = writeln!(text, "{}  left: {cause}", key.reference);
        }
    }
    let are = if action.dry_run { "would be" } else { "are" };
    let _ = writeln!(text, "{count} keys {are} looked up with the next runs of the release job");
    Ok(text)
}

pub(super) async fn settle(operator: &Operator, settle: &Settle) -> Result<String, Box<dyn Error>> {
    let export = read_booking_export(
        operator,
        Some(settle.bookings.as_path()),
        &settle.format,
        settle.complete,
    )
    .await?;
    let mut text = format_parse_summary(&export);
    let evidence = operator.evidence(export, settle.listed_at).await?;
    let name = operator_name();
    let by = settle.reason.as_deref().filter(|_| settle.apply).map(|reason| (reason, &*name));
    let mut filter = unknown_outcome_filter(settle.account.as_ref(), settle.older_than);
    let mut settled = 0;
    let mut left = 0;
    loop {
        let page = operator.next_page(&mut filter).await?;
        if page.is_empty() {
            break;
        }
        let warnings = operator.settle_warnings(&Vec::from_iter(&page)).await?;
        for (key, finding) in operator.settle_by(&evidence, page, by).await {
            // After a restore every key is parked, and a list is the usual way to settle them.
            if let Some(warning) = finding.as_ref().ok().and_then(|it| warnings.get(&key, it))
                && matches!(warning.code, CauseCode::ParkedBeforeMove | CauseCode::ReportedCreated)
            {
                print_warning(format_args!("warning: {}: {warning}", key.reference));
            }
            let said = match finding {
                Ok(finding) => {
                    settled += 1;
                    finding.said(key.operation)
                }
                Err(why) => {
                    left += 1;
                    format!("unclear: {why}")
                }
            };
            let _ = writeln!(text, "{}  {}", key.reference, printable(&said));
        }
    }
    let _ = match settle.apply {
        true => writeln!(text, "{settled} settled, {left} left as they are"),
        false => writeln!(
            text,
            "{settled} can be settled, {left} unclear; nothing has changed (--apply --reason TEXT \
             settles them)"
        ),
    };
    Ok(text)
}

fn format_parse_summary(export: &Export) -> String {
    let Export { list, reference_column, booking_id_column, status_columns, skipped, .. } = export;
    let status = if status_columns.is_empty() {
        "none".into()
    } else {
        format!("`{}`", status_columns.join("`, `"))
    };
    let period = export
        .period()
        .map(|(oldest, newest)| format!(", made from {oldest} to {newest}"))
        .unwrap_or_default();
    let mut lines = vec![
        format!(
            "columns: reference `{reference_column}`, booking id `{booking_id_column}`, status \
             {status}"
        ),
        format!(
            "rows: {} ours{period}; {} of other sales channels; {} skipped",
            list.ours.len(),
            list.others.len(),
            skipped.len()
        ),
    ];
    lines.extend(skipped.iter().map(|(place, flaw)| format!("skipped {place}: {flaw}")));
    lines.iter().map(|line| printable(line).into_owned() + "\n").collect()
}
