//! `reservation-ctl keys`

use std::error::Error;
use std::fmt::Write as _;
use std::time::Duration;

use clap::Subcommand;
use entity::key::{KeyState, Operation, Record, State};
use entity::lifecycle::KeyFilter;
use entity::spelling::operator_id;
use entity::tables::audit_word::AuditWord;
use entity::tables::reservation;
use entity::timestamp::Timestamp;
use program::terminal::{print_error, print_warning, printable};

use super::adopt::{self, Adopt};
use super::many::{self, OneOrAll, Settle};
use super::park::{self, Park};
use super::{Action, booking_id, key_lookup, named_key};
use crate::config::duration;
use crate::operator::question::{format_meaning, format_question};
use crate::operator::refusal::StoredRefusal;
use crate::operator::{CauseCode, Finding, History, KeyName, KeyTrace, Operator, OperatorError};
use crate::process::boot_clock::millis;

#[derive(Debug, Subcommand)]
pub enum KeysCommand {
    /// List keys, oldest first; one line per key
    List {
        /// Only keys in this state: in_progress, completed, released or outcome_unknown
        #[arg(long, value_parser = state)]
        state: Option<KeyState>,
        /// Only keys of this account
        #[arg(long)]
        account: Option<String>,
        /// Only keys made at least this long ago, such as 10m
        #[arg(long, value_name = "DURATION", value_parser = duration)]
        older_than: Option<Duration>,
        /// Maximum number of keys
        #[arg(long, default_value_t = 100)]
        limit: u64,
        /// Only keys after this reference, the last one of the page before
        #[arg(long, value_name = "REFERENCE")]
        after: Option<String>,
    },
    /// Show one key and its history
    Show(Name),
    /// Ask the booking system for the booking of a key or a reservation
    Lookup(Name),
    /// Make the release job look up an outcome_unknown key, or all of them, on its next run
    LookAgain {
        #[command(flatten)]
        which: OneOrAll,
        #[command(flatten)]
        action: Action,
    },
    /// Settle all outcome_unknown keys by the booking system's list of its bookings
    Settle(Settle),
    /// Recreate a reservation that is missing from a restored database
    Adopt(Adopt),
    /// Settle an outcome_unknown key whose request had no effect: not booked, unchanged, or still
    /// active after a DELETE
    Release {
        #[command(flatten)]
        name: Name,
        /// Even if the booking system says otherwise, or a request may still reach it. If that
        /// request takes effect, a retry makes a second booking
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        action: Action,
    },
    /// Say whether the request of an outcome_unknown key took effect; `keys show` says what to check
    Resolve {
        #[command(flatten)]
        name: Name,
        #[command(flatten)]
        finding: FindingArgs,
        /// Even if the booking system says otherwise, or a request may still reach it. If that
        /// request takes effect, a retry makes a second booking
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        action: Action,
    },
    Park(Park),
}

#[derive(Debug, Clone, clap::Args)]
#[group(required = true, multiple = false)]
pub struct FindingArgs {
    /// The request took effect: the booking with this id was made (POST), changed (PATCH) or
    /// cancelled (DELETE). A booking that is still active after a DELETE needs --not-booked
    #[arg(long, value_name = "ID", value_parser = booking_id)]
    booking_id: Option<String>,
    /// The request had no effect: nothing was booked (POST), or the booking is unchanged (PATCH) or
    /// still active (DELETE)
    #[arg(long)]
    not_booked: bool,
}

#[derive(Debug, Clone, clap::Args)]
pub struct Name {
    /// A reference, a reservation's id, a client_reference, a booking id, the Request-Id of a
    /// response, or the key that a caller sent
    key: String,
    /// Account that sent the key; any account if absent
    #[arg(long)]
    account: Option<String>,
    /// With --account: createReservation, changeReservation or cancelReservation
    #[arg(long, default_value = "createReservation", value_parser = operation)]
    operation: Operation,
}

impl From<&Name> for KeyName {
    fn from(Name { key, account, operation }: &Name) -> Self {
        match account {
            Some(account) => {
                Self::Key { account: account.clone(), operation: *operation, key: key.clone() }
            }
            None => Self::Any(key.clone()),
        }
    }
}

fn state(name: &str) -> Result<KeyState, String> {
    name.parse().map_err(|_| "one of in_progress, completed, released, outcome_unknown".into())
}

pub(super) fn operation(name: &str) -> Result<Operation, String> {
    name.parse().map_err(|_| "createReservation, changeReservation or cancelReservation".into())
}

/// Runs the command and returns its text for standard output.
///
/// # Errors
/// One line for the user: nothing has changed.
pub(crate) async fn run(
    operator: &Operator,
    command: &KeysCommand,
) -> Result<String, Box<dyn Error>> {
    match command {
        KeysCommand::List { state, account, older_than, limit, after } => {
            let account = account.clone();
            let older_than_ms = older_than.map(millis);
            let after = after.clone().map(|text| operator_id(&text).unwrap_or(text));
            let filter = KeyFilter {
                state: *state,
                account,
                older_than_ms,
                after,
                limit: limit.saturating_add(1),
                ..KeyFilter::default()
            };
            let mut keys = operator.keys.list(&filter).await?;
            if keys.len() as u64 > *limit {
                keys.truncate(usize::try_from(*limit).unwrap_or(usize::MAX));
                let last = keys.last().map_or("", |key| &key.reference);
                print_error(format_args!(
                    "there are more keys: add --limit NUMBER, or --after {last} for the next ones"
                ));
            }
            Ok(format_key_table(&keys))
        }
        KeysCommand::Show(name) => {
            let database = operator.keys.db().location();
            let found = match named_key::for_read(operator, &name.into()).await {
                Err(error @ OperatorError::NotFound) => {
                    return Err(format!("{error} in the database {database}").into());
                }
                found => found?,
            };
            let reservation = match &found {
                KeyTrace::Key(key) => {
                    reservation::find_any(operator.keys.db(), &key.reservation_id).await?
                }
                KeyTrace::Reservation(reservation) => Some((**reservation).clone()),
                KeyTrace::Journal(_) => None,
            };
            let history = operator.history(found.reference()).await?;
            let mut text = match &found {
                KeyTrace::Key(key) => format_key(key, operator.wait_ends_at_ms(key)),
                KeyTrace::Reservation(_) | KeyTrace::Journal(_) => {
                    let state = history
                        .nothing_done()
                        .filter(|_| reservation.is_none())
                        .unwrap_or_else(|| "expired".into());
                    format!(
                        "reference         {}\nstate             {}\n",
                        found.reference(),
                        printable(&state)
                    )
                }
            };
            if let KeyTrace::Key(key) = &found
                && operator.keys.marks(key).await?.is_parked
            {
                text += "parked            after a restore or a move\n";
            }
            let _ = writeln!(text, "database          {}", printable(&database));
            let id = if let KeyTrace::Key(key) = &found {
                &key.reservation_id
            } else {
                found.reference()
            };
            let id = reservation.as_ref().map_or(id, reservation::Reservation::reference);
            if let Some(form) = operator
                .booking
                .as_ref()
                .map(|booking| booking.form_of(id))
                .filter(|form| form != id)
            {
                let _ = writeln!(text, "known there as    {form}");
            }
            if let Some(reservation) = &reservation {
                let status = if reservation.status == reservation::Status::Confirmed {
                    "confirmed"
                } else {
                    "cancelled"
                };
                let _ = writeln!(
                    text,
                    "status            {status}\nbooking id        {}",
                    printable(&reservation.booking_id)
                );
            }
            if let KeyTrace::Key(key) = &found
                && key.key_state() == KeyState::OutcomeUnknown
                && !operator.keys.awaits_approval(key).await?
            {
                let warning = operator.warning_for(key, &Finding::NotBooked).await?;
                if let Some(warning) = warning.filter(|it| it.code == CauseCode::ReportedCreated) {
                    let _ = writeln!(text, "warning           {warning}");
                }
                text += &format_question(key, reservation.as_ref());
            }
            Ok(text + &format_history(&history))
        }
        KeysCommand::Lookup(name) => key_lookup::run(operator, &name.into(), &name.key).await,
        KeysCommand::LookAgain { which, action } => {
            let Some(name) = which.single_key_name() else {
                return many::schedule_rechecks(operator, which, action).await;
            };
            let key = named_key::for_write(operator, &name).await?;
            let said = (!action.dry_run).then(|| action.audit_action(AuditWord::LookAgain));
            operator.recheck_soon(&key, said.as_ref()).await?;
            Ok(format!(
                "{} {} with the next run of the release job\n",
                key.reference,
                action.done_or_dry_run("is looked up")
            ))
        }
        KeysCommand::Settle(settle) => many::settle(operator, settle).await,
        KeysCommand::Adopt(command) => adopt::run(operator, command).await,
        KeysCommand::Park(command) => Ok(park::run(operator, command).await?),
        KeysCommand::Release { name, force, action } => {
            resolve(operator, name, &Finding::NotBooked, action, *force).await
        }
        KeysCommand::Resolve { name, finding, force, action } => {
            let finding = finding
                .booking_id
                .as_ref()
                .map_or(Finding::NotBooked, |id| Finding::Booked(id.clone()));
            resolve(operator, name, &finding, action, *force).await
        }
    }
}

async fn resolve(
    operator: &Operator,
    name: &Name,
    finding: &Finding,
    action: &Action,
    force: bool,
) -> Result<String, Box<dyn Error>> {
    let key = named_key::for_write(operator, &name.into()).await?;
    let warning = operator.warning_for(&key, finding).await?;
    let has_202 = operator.keys.marks(&key).await?.acceptance.is_some();
    let before = reservation::find_any(operator.keys.db(), &key.reservation_id).await?;
    let said = (!action.dry_run).then(|| action.audit_action(finding.said(key.operation)));
    let state = match operator.settle(&key, finding, said.as_ref(), force).await {
        Ok(state) => state,
        Err(OperatorError::Declined(why))
            if matches!(why.code, CauseCode::BookingIdTaken | CauseCode::BookingIdRepeated) =>
        {
            let harm = "with a wrong id, --force lets a DELETE cancel another guest's booking";
            return Err(format!("{why}; {harm}").into());
        }
        Err(why) => return Err(why.into()),
    };
    if let Some(warning) = warning {
        print_warning(format_args!("warning: {warning}"));
    }
    let is = if action.dry_run { "would become" } else { "is" };
    let mut text = format!("{} {is} {state}\n", key.reference);
    text += &format_meaning(&key, finding, before.as_ref(), action.dry_run);
    if has_202 && state == KeyState::Released {
        text += "its caller had a 202 and may never ask again; see `attention list`\n";
    }
    Ok(text)
}

pub(super) fn format_key_table(keys: &[Record]) -> String {
    let mut text = String::from(
        "REFERENCE                             STATE            ATTEMPT  AGE_S  OPERATION          ACCOUNT\n",
    );
    for key in keys {
        let _ = writeln!(
            text,
            "{}  {:<15}  {:>7}  {:>5}  {:<17}  {}",
            key.reference,
            key.key_state(),
            key.attempt,
            (key.now_ms - key.created_at_ms) / 1000,
            key.operation.as_str(),
            printable(&key.account)
        );
    }
    text
}

fn format_key(key: &Record, wait_ends_at_ms: Option<i64>) -> String {
    let at = |ms: i64| Timestamp::from_millis(ms).to_string();
    let or_none = |ms: Option<i64>| ms.map_or_else(|| "-".into(), at);
    let mut text = format!(
        "reference         {}\noperation         {}\naccount           {}\nstate             {}\nattempt           {}\n\
         reservation       {}\ncreated           {}\nwait ends         {}\nrechecks          {}\n",
        key.reference,
        key.operation.as_str(),
        printable(&key.account),
        key.key_state(),
        key.attempt,
        key.reservation_id,
        at(key.created_at_ms),
        or_none(wait_ends_at_ms),
        key.recheck_count,
    );
    text.push_str(&match &key.state {
        State::InProgress { lease_until_ms, ended_by_worker } => {
            format!(
                "lease until       {}\nended by worker   {ended_by_worker}\n", at(*lease_until_ms)
            )
        }
        State::Completed { response, completed_at_ms, expires_at_ms } => {
            let completed = at(*completed_at_ms);
            let expires = at(*expires_at_ms);
            format!(
                "response          {}\ncompleted         {completed}\nexpires           {expires}\n",
                response.status
            )
        }
        State::Released { next_check_at_ms, expires_at_ms } => {
            format!(
                "final check       {}\nexpires           {}\n",
                or_none(*next_check_at_ms),
                or_none(*expires_at_ms)
            )
        }
        State::OutcomeUnknown { next_check_at_ms } => format!(
            "next recheck      {}\n", or_none(*next_check_at_ms)
        ),
    });
    if let Some(refusal) = StoredRefusal::of(key) {
        let _ = writeln!(text, "refused           {}", printable(&refusal.to_string()));
    }
    text
}

fn format_history(History { journal: call_log, actions }: &History) -> String {
    let mut text = String::from(
        "\nATTEMPT  AT                        WHAT     RESULT                         STATUS  TOOK_MS  WORKER\n",
    );
    for entry in call_log {
        let _ = writeln!(
            text,
            "{:>7}  {:<24}  {:<7}  {:<29}  {:>6}  {:>7}  {}",
            entry.attempt,
            Timestamp::from_millis(entry.at_ms).to_string(),
            printable(&entry.what),
            printable(&entry.result),
            entry.status.map_or_else(|| "-".into(), |s| s.to_string()),
            History::duration_ms(entry).map_or_else(|| "-".into(), |ms| ms.to_string()),
            printable(&entry.worker)
        );
    }
    for action in actions {
        let operator = printable(&action.operator);
        let said = printable(&action.said);
        let reason = printable(&action.reason);
        let _ = writeln!(
            text,
            "\n{} operator {operator} said \"{said}\": {reason}",
            Timestamp::from_millis(action.at_ms)
        );
    }
    text
}
