//! `reservation-ctl reservations`

use std::error::Error;
use std::fmt::Write as _;
use std::io::IsTerminal as _;

use chrono::{DateTime, SecondsFormat, Utc};
use clap::Subcommand;
use entity::tables::reservation::{self, Cursor, ListSelection, Status};
use entity::timestamp::Timestamp;
use poem_openapi::types::ToJSON;
use program::terminal::{print_error, printable, printable_json};
use serde_json::{Value, json};
use tokio_util::task::TaskTracker;
use unicode_width::UnicodeWidthStr as _;

use super::{Action, Settings, operator_name, time_or_date};
use crate::booking::denials::Denials;
use crate::config::{self, account};
use crate::engine::accepted_request::AcceptedRequest;
use crate::engine::settle::Settler;
use crate::engine::settle::call_log::CallLog;
use crate::operator::cancel::cancel;
use crate::operator::reservation_detail::{
    AccountReservation, ReservationDetail, SearchMatches, UnsentOrder, search_text,
};
use crate::operator::{Operator, OperatorError};
use crate::process::telemetry::worker_id;

#[derive(Debug, Subcommand)]
pub enum ReservationsCommand {
    /// List reservations: newest first, by their start, or those that a search finds
    List {
        /// A name, an e-mail address, a telephone number, an order number or an id; also finds
        /// refused and pending requests
        #[arg(long, value_name = "TEXT", value_parser = search_text, conflicts_with = "Filters")]
        search: Option<String>,
        #[command(flatten)]
        filters: Filters,
        /// Print JSON, as the operator API does
        #[arg(long)]
        json: bool,
    },
    /// Show a reservation as it is now, and its history
    Show {
        /// Id of the reservation, or its order number
        id: String,
        /// Print JSON, as the operator API does
        #[arg(long)]
        json: bool,
    },
    /// Cancel a reservation, in the booking system and here; an order that is not booked yet is
    /// closed permanently
    Cancel {
        /// Id of the reservation
        id: String,
        /// Cancel nothing in the booking system, because the booking is known to be gone
        #[arg(long)]
        here_only: bool,
        #[command(flatten)]
        action: Action,
    },
}

#[derive(Debug, clap::Args)]
pub struct Filters {
    /// Only those that start at this time or later, such as 2031-05-01T00:00:00+09:00, or 2031-05-01
    /// for midnight on this machine
    #[arg(long, value_name = "TIME", value_parser = time_or_date)]
    starts_from: Option<Timestamp>,
    /// Only those that start before this time
    #[arg(long, value_name = "TIME", value_parser = time_or_date)]
    starts_before: Option<Timestamp>,
    /// Only those of this item
    #[arg(long)]
    item_code: Option<String>,
    /// Only those of this account
    #[arg(long, value_parser = account)]
    account: Option<String>,
    /// Only those in this state: confirmed or cancelled
    #[arg(long, value_parser = status)]
    status: Option<Status>,
    /// Maximum number of reservations
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
    /// Continue after the previous page
    #[arg(long)]
    cursor: Option<Cursor>,
}

fn status(text: &str) -> Result<Status, &'static str> {
    text.parse().map_err(|_| "must be confirmed or cancelled")
}

/// Runs the command and returns its text for standard output.
pub(super) async fn run(
    operator: &Operator,
    command: &ReservationsCommand,
    settings: Settings<'_>,
) -> Result<String, Box<dyn Error>> {
    match command {
        ReservationsCommand::List { search: Some(text), json, .. } => {
            let matches = operator.search(text).await?;
            if *json {
                return Ok(json_line(&matches));
            }
            let SearchMatches { items, more, closed_in, unsent } = matches;
            for account in closed_in {
                print_error(format_args!("this order of the account {account} is closed for good"));
            }
            if let Some(unsent) = unsent {
                print_error(describe_unsent_order(&unsent));
            }
            if more {
                print_error("more reservations match; add a first name, or use the order number");
            }
            Ok(table(&items))
        }
        ReservationsCommand::List { filters, json, .. } => list(operator, filters, *json).await,
        ReservationsCommand::Show { id, json } => {
            let detail = match operator.reservation_detail(id).await? {
                Some(detail) => detail,
                None => find_by_order_number(operator, id).await?,
            };
            Ok(if *json { json_line(&detail) } else { format_detail(&detail) })
        }
        ReservationsCommand::Cancel { id, here_only, action } => {
            let seen = operator.find_cancellable(id, None, *here_only).await?;
            let reason = action.reason.clone();
            let by = operator_name();
            match (action.dry_run, here_only) {
                (true, _) => {}
                (false, true) => operator.cancel_locally(&seen, reason, by).await?,
                (false, false) => {
                    let (settler, call_log) = build_settler(operator, settings)?;
                    let is_done = cancel(&settler, &seen, reason, by).await;
                    call_log.close().await;
                    if !is_done? {
                        let closed =
                            if seen.closes_order() { "the order is closed, but " } else { "" };
                        return Err(format!(
                            "{closed}the outcome is not known yet; the release job goes on, and \
                             `reservations show` tells the result"
                        )
                        .into());
                    }
                }
            }
            let only = if *here_only { " here only" } else { "" };
            let done = action.done_or_dry_run(&format!("is cancelled{only}"));
            let mut text = format!("the reservation {} {done}\n", seen.id());
            if seen.closes_order() {
                let _ =
                    writeln!(text, "its order {}", action.done_or_dry_run("is closed permanently"));
            }
            Ok(text)
        }
    }
}

async fn find_by_order_number(
    operator: &Operator,
    typed: &str,
) -> Result<ReservationDetail, Box<dyn Error>> {
    const NOT_FOUND_MESSAGE: &str = "there is no reservation with this id or order number";
    let number = search_text(typed).map_err(|_| NOT_FOUND_MESSAGE)?;
    let matches = operator.search_order(typed, &number).await?;
    let unsent = &matches.unsent;
    match &matches.ids_of_order(typed, &number)[..] {
        [] => Err(unsent
            .as_ref()
            .map_or_else(|| NOT_FOUND_MESSAGE.into(), describe_unsent_order)
            .into()),
        [id] => {
            unsent.iter().map(describe_unsent_order).for_each(print_error);
            Ok(operator.reservation_detail(id).await?.ok_or(NOT_FOUND_MESSAGE)?)
        }
        ids => {
            Err(format!("several have this order number; show one of {}", ids.join(", ")).into())
        }
    }
}

fn describe_unsent_order(UnsentOrder { account, at, why, .. }: &UnsentOrder) -> String {
    format!("the account {account} last sent this order at {}, and {why}", format_time(*at))
}

fn json_line(value: &impl ToJSON) -> String {
    printable_json(&value.to_json_string()) + "\n"
}

/// A worker takes its slots itself, so it needs the booking system without the operator's
/// concurrency limiter.
fn build_settler(
    operator: &Operator,
    Settings { booking, .. }: Settings<'_>,
) -> Result<(Settler, CallLog), Box<dyn Error>> {
    let url = booking.booking_url.clone().ok_or(OperatorError::NoBookingSystem)?;
    let keys = operator.keys.clone();
    let denials = Some(Denials::new(keys.db().clone(), &url));
    let system = config::adapter(booking, url, None)?;
    let settings = operator.settings.clone();
    let call_log = CallLog::start(keys.db().clone(), worker_id());
    let limiter = config::limiter(booking);
    let settler = Settler::new(
        keys,
        system,
        denials,
        limiter,
        settings,
        call_log.clone(),
        TaskTracker::new(),
    );
    Ok((settler, call_log))
}

async fn list(
    operator: &Operator,
    filters: &Filters,
    json: bool,
) -> Result<String, Box<dyn Error>> {
    let selection = ListSelection {
        account: filters.account.clone(),
        status: filters.status,
        client_reference: None,
        item_code: filters.item_code.clone(),
        starts_from: filters.starts_from,
        starts_before: filters.starts_before,
        after: filters.cursor.clone(),
    };
    if !selection.cursor_matches_sort() {
        return Err("--cursor belongs to a list with other filters".into());
    }
    let (page, next) =
        reservation::select(operator.keys.db(), selection, filters.limit.into()).await?;
    let items: Vec<_> = page.iter().map(AccountReservation::from).collect();
    if json {
        let next_cursor = next.as_ref().map(Cursor::to_string);
        return Ok(json_line(&json!({"items": items.to_json(), "next_cursor": next_cursor})));
    }
    if let Some(next) = next {
        print_error(format_args!("there are more: add --cursor {next}"));
    }
    Ok(table(&items))
}

fn table(items: &[AccountReservation]) -> String {
    // Cron would mail it.
    if items.is_empty() && std::io::stderr().is_terminal() {
        print_error("no reservation matches");
    }
    let head = ["ID", "STATUS", "START", "QUANTITY", "ITEM", "ACCOUNT", "ORDER", "GUEST"];
    let row = |AccountReservation { account, reservation: one, .. }: &AccountReservation| {
        vec![
            one.id.clone(),
            unquoted_text(&json!(one.status)),
            one.starts_at.map_or_else(|| "-".into(), format_time),
            one.quantity.to_string(),
            one.item_code.clone(),
            account.clone(),
            one.client_reference.clone().unwrap_or_else(|| "-".into()),
            one.reserved_by.clone(),
        ]
    };
    align_columns(
        [head.map(String::from).to_vec()].into_iter().chain(items.iter().map(row)).collect(),
    )
}

fn format_detail(
    ReservationDetail {
        now: AccountReservation { account, reservation: one, .. },
        history,
        history_lacks_values,
        ..
    }: &ReservationDetail,
) -> String {
    let contact = one.contact.as_ref();
    let facts = [
        ("id", json!(one.id)),
        ("status", json!(one.status)),
        ("reason", json!(one.reason)),
        ("guest", json!(one.reserved_by)),
        ("item", json!(one.item_code)),
        ("quantity", json!(one.quantity)),
        ("start", json!(one.starts_at)),
        ("end", json!(one.ends_at)),
        ("note", json!(one.note)),
        ("differences", json!(one.differences)),
        ("e-mail", json!(contact.map(|contact| &contact.email))),
        ("phone", json!(contact.map(|contact| &contact.phone))),
        ("metadata", json!(one.metadata)),
        ("order number", json!(one.client_reference)),
        ("account", json!(account)),
        ("booking id", json!(one.booking_id)),
    ];
    let facts = facts.iter().filter(|(_, value)| !value.is_null());
    let facts = facts.map(|(name, value)| vec![(*name).to_owned(), unquoted_text(value)]);
    let steps = history.iter().map(|step| {
        let values = step.values.as_ref().map(|values| values.0.to_string());
        let by = step.by.as_ref().map(|by| format!("by {by}"));
        let by = by.map(|by| step.by_account.iter().fold(by, |by, of| format!("{by} of {of}")));
        let key = step.key.as_ref().filter(|_| step.result == "pending");
        let is_active = step.booking_stands.map(|_| "the booking may still be active".to_owned());
        let accepted = step.accepted.as_ref().and_then(describe_accepted);
        let more = [values, step.reason.clone(), step.text.clone(), accepted, is_active, by];
        let more = more.into_iter().flatten().chain(key.map(|key| format!("key {key}")));
        let more = more.collect::<Vec<_>>().join("; ");
        vec![format_time(step.at), step.what.clone(), step.result.clone(), more]
    });
    let missing = history_lacks_values.map_or("", |_| "\nsome earlier values were not kept\n");
    format!("{}\n{}{missing}", align_columns(facts.collect()), align_columns(steps.collect()))
}

fn describe_accepted(request: &AcceptedRequest) -> Option<String> {
    let [at, deadline] = [request.at, request.deadline].map(format_time);
    let state = if request.waiting {
        format!("waits for the booking system since {at}, until {deadline}")
    } else if request.missed_deadline {
        format!("given up at its deadline, {deadline}")
    } else {
        return None;
    };
    Some(
        request.last_failure.iter().fold(state, |text, why| format!("{text}; last failure: {why}")),
    )
}

fn unquoted_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), Into::into)
}

pub(super) fn format_time(at: DateTime<Utc>) -> String {
    at.to_rfc3339_opts(SecondsFormat::Secs, true)
}

/// Fills a cell to `width` columns of a terminal. `format!` would count characters instead.
fn pad(cell: &str, width: usize) -> String {
    cell.to_owned() + &" ".repeat(width - cell.width())
}

/// Aligns the cells. What a guest wrote must not act on the terminal.
pub(super) fn align_columns(mut rows: Vec<Vec<String>>) -> String {
    rows.iter_mut().flatten().for_each(|cell| *cell = printable(cell).into_owned());
    let width = |column: usize| rows.iter().map(|row| row[column].width()).max();
    let widths: Vec<_> = (0..rows.first().map_or(0, Vec::len)).filter_map(width).collect();
    let mut text = String::new();
    for row in &rows {
        let cells = row.iter().zip(&widths).map(|(cell, &width)| pad(cell, width));
        let _ = writeln!(text, "{}", cells.collect::<Vec<_>>().join("  ").trim_end());
    }
    text
}
