//! `reservation-ctl webhook create|list|delete|rotate|enable|test|deliveries|send-again`

use std::time::Duration;

use clap::Subcommand;
use entity::database::{Database, StoreError};
use entity::tables::api_token::{self, LOCAL_ACCOUNT};
use entity::tables::webhook::{self, Event, EventFilter, ResendSelection, Webhook};
use entity::timestamp::Timestamp;
use program::terminal::{print_warning, printable};

use crate::config::{account, duration};
use crate::process::boot_clock::millis;
use crate::webhooks::{self as sender, DeliveryVerdict, Receiver};

#[derive(Debug, Subcommand)]
pub enum WebhookCommand {
    /// Create a webhook and print its secret on standard output
    Create {
        /// Account whose events it gets
        #[arg(long, value_parser = account)]
        account: String,
        /// Its URL: https, or on this machine
        #[arg(value_parser = sender::check)]
        url: String,
        /// Allow a host that resolves to a private IP address
        #[arg(long)]
        allow_private: bool,
    },
    /// List all webhooks
    List,
    /// Delete a webhook and its events
    Delete {
        /// Number of the webhook, from `list`
        id: i64,
        /// Delete it even if it has undelivered events, which are then lost
        #[arg(long)]
        force: bool,
    },
    /// Print a new secret; for one more day, events are signed with both
    Rotate {
        /// Number of the webhook, from `list`
        id: i64,
    },
    /// Enable a webhook that was disabled by a 410, or by a move to another booking system
    Enable {
        /// Number of the webhook, from `list`
        id: i64,
    },
    /// Send an event of the type `webhook.test` now, and print the answer
    Test {
        /// Number of the webhook, from `list`
        id: i64,
    },
    /// List events and their last answers, newest first
    Deliveries {
        /// Only of this webhook
        #[arg(long, value_name = "ID")]
        webhook: Option<i64>,
        /// Only events that were not delivered
        #[arg(long)]
        undelivered: bool,
        /// Maximum number of events
        #[arg(long, default_value_t = 100)]
        limit: usize,
    },
    /// Send one event again, or all of a webhook
    SendAgain {
        /// Number of the event, from `deliveries`
        #[arg(required_unless_present = "webhook", conflicts_with = "webhook")]
        event: Option<i64>,
        /// All events of this webhook, with --since
        #[arg(long, value_name = "ID", requires = "since")]
        webhook: Option<i64>,
        /// Maximum age of the events, such as 2h
        #[arg(long, value_name = "DURATION", value_parser = duration, requires = "webhook")]
        since: Option<Duration>,
    },
}

/// Returns the text for standard output, and a note for standard error.
///
/// # Errors
/// One line for the user. If the database failed, `reservation-ctl webhook list` shows whether the
/// command took effect.
pub(crate) async fn run(
    db: &Database,
    proxy: Option<&reqwest::Url>,
    command: &WebhookCommand,
) -> Result<(String, Option<String>), Box<dyn std::error::Error>> {
    let changed = |changed: bool| {
        if changed {
            Ok(())
        } else {
            Err("there is no webhook with this number; see `reservation-ctl webhook list`")
        }
    };
    Ok(match command {
        WebhookCommand::Create { account, url, allow_private } => {
            let secret = sender::new_secret();
            let hint = missing_token_hint(db, account).await?;
            // A read that failed after the commit would lose the secret.
            let others = webhook::all(db).await?;
            let id = webhook::create(db, account, url, &secret, *allow_private).await?;
            for other in others.iter().filter(|it| it.account == *account && it.url == *url) {
                warn_of_duplicate(other, id);
            }
            let made = format!(
                "webhook {id} gets the events of {account} from now on; try it with \
                 `reservation-ctl webhook test {id}`"
            );
            (format!("{secret}\n"), Some(made + hint))
        }
        WebhookCommand::List => (webhook::all(db).await?.iter().map(webhook_line).collect(), None),
        WebhookCommand::Delete { id, force } => {
            if !force {
                refuse_to_lose_events(db, *id).await?;
            }
            changed(webhook::delete(db, *id).await?)?;
            (String::new(), Some("deleted".into()))
        }
        WebhookCommand::Rotate { id } => {
            let secret = sender::new_secret();
            changed(webhook::rotate(db, *id, &secret).await?)?;
            (format!("{secret}\n"), Some("the old secret is valid for another day".into()))
        }
        WebhookCommand::Enable { id } => {
            changed(webhook::enable(db, *id).await?)?;
            (
                String::new(),
                Some(
                    "enabled; the webhook job sends the events that have waited, and `send-again` \
                     those that were given up"
                        .into(),
                ),
            )
        }
        WebhookCommand::Test { id } => {
            let found = webhook::all(db).await?.into_iter().find(|webhook| webhook.id == *id);
            let webhook = found.ok_or(
                "there is no webhook with this number; see `reservation-ctl webhook list`",
            )?;
            let event = webhook::test_event(db, &webhook).await?;
            let answer = Receiver::new(webhook, proxy)?.send(&event).await;
            if answer.verdict != DeliveryVerdict::Delivered {
                return Err(format!("not delivered: {}", answer.text).into());
            }
            (format!("delivered: {}\n", answer.text), None)
        }
        WebhookCommand::Deliveries { webhook, undelivered, limit } => {
            let first = limit.saturating_add(1) as u64;
            let filter = EventFilter {
                webhook_id: *webhook,
                undelivered: *undelivered,
                before: None,
                limit: first,
            };
            let events = webhook::events(db, &filter).await?;
            let more = (events.len() > *limit)
                .then(|| "there are more events: add --limit NUMBER".to_owned());
            (events.iter().take(*limit).map(event_line).collect(), more)
        }
        WebhookCommand::SendAgain { event, webhook, since } => {
            let which = match (event, webhook, since) {
                (Some(id), ..) => ResendSelection::One { id: *id },
                (None, Some(webhook_id), Some(since)) => {
                    ResendSelection::Since { webhook_id: *webhook_id, ms_ago: millis(*since) }
                }
                _ => return Err("name an event, or a webhook and --since".into()),
            };
            match webhook::send_again(db, which).await? {
                0 => {
                    return Err(
                        "nothing is sent: there is no such event, or its webhook is switched off"
                            .into(),
                    );
                }
                count => (
                    String::new(),
                    Some(format!("events that the webhook job sends again: {count}")),
                ),
            }
        }
    })
}

/// An event that is written after this check is lost, like every event after the deletion.
async fn refuse_to_lose_events(db: &Database, id: i64) -> Result<(), Box<dyn std::error::Error>> {
    match webhook::count_undelivered(db, id).await? {
        0 => Ok(()),
        count => Err(format!(
            "webhook {id} is not deleted, because it has undelivered events ({count}). List them \
             with `reservation-ctl webhook deliveries --webhook {id} --undelivered`, and deliver \
             them first. With --force, its receiver never gets them"
        )
        .into()),
    }
}

/// A receiver recognises a repeated event by its `webhook-id`, which differs between webhooks.
fn warn_of_duplicate(other: &Webhook, new_id: i64) {
    let id = other.id;
    let (when, enable) = match other.disabled_at_ms {
        Some(_) => (" once both are enabled", format!(", enable it with `webhook enable {id}`")),
        None => ("", String::new()),
    };
    print_warning(format_args!(
        "warning: webhook {id} has the same account and URL, so every event is sent under two \
         `webhook-id`s{when}. To keep only webhook {id}{enable}, get a new secret with `webhook \
         rotate {id}` if you need one, and run `webhook delete {new_id} --force`, whose events \
         webhook {id} has too"
    ));
}

/// Says so if no reservation can belong to the account now. A misspelt account would go unnoticed.
async fn missing_token_hint(db: &Database, account: &str) -> Result<&'static str, StoreError> {
    let tokens = api_token::all(db).await?;
    let has_token =
        tokens.iter().any(|token| token.account == account && token.revoked_at_ms.is_none());
    Ok(if has_token || (tokens.is_empty() && account == LOCAL_ACCOUNT) {
        ""
    } else if tokens.is_empty() {
        ". There are no tokens yet, so all reservations belong to the account `local`"
    } else {
        ". No token belongs to this account yet"
    })
}

fn format_time(ms: i64) -> String {
    Timestamp::from_millis(ms).to_string()
}

fn webhook_line(webhook: &Webhook) -> String {
    let Webhook { id, account, url, created_at_ms, disabled_at_ms, waiting, .. } = webhook;
    let state = disabled_at_ms
        .map_or_else(|| "on".to_owned(), |off| format!("off since {}", format_time(off)));
    format!(
        "{id}  {account}  {url}  created {}  {state}  {waiting} waiting\n",
        format_time(*created_at_ms)
    )
}

fn event_line(event: &Event) -> String {
    let Event {
        id,
        webhook_id,
        event_type,
        reservation_id,
        attempts,
        last_answer,
        created_at_ms,
        ..
    } = event;
    let answer = printable(last_answer.as_deref().unwrap_or("-"));
    let state = event.state();
    format!(
        "{id}  {}  webhook {webhook_id}  {event_type}  {reservation_id}  {state}  attempts: \
         {attempts}  last answer: {answer}\n",
        format_time(*created_at_ms)
    )
}
