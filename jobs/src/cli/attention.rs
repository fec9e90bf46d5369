//! `reservation-ctl attention`

use std::error::Error;

use clap::Subcommand;
use program::terminal::print_error;

use super::reservations::{align_columns, format_time};
use super::{Action, operator_name};
use crate::operator::Operator;
use crate::operator::attention::{AttentionEntry, AttentionList, DismissibleKind};

#[derive(Debug, Subcommand)]
pub enum AttentionCommand {
    /// List the bookings that could not be cancelled, the requests with a 202 that keep failing or
    /// were given up, the keys that do not settle, the webhooks that a move has disabled, and what
    /// the refresh job has found
    List,
    /// Remove a failed cancellation, a dropped request or a finding from the list
    Dismiss {
        /// The ID that the list shows
        id: String,
        /// The KIND that the list shows. Without it, a cancellation goes before a dropped request, and a
        /// finding last
        #[arg(long)]
        kind: Option<DismissibleKind>,
        #[command(flatten)]
        action: Action,
    },
}

/// Runs the command and returns its text for standard output.
pub(super) async fn run(
    operator: &Operator,
    command: &AttentionCommand,
) -> Result<String, Box<dyn Error>> {
    match command {
        AttentionCommand::List => {
            let AttentionList { items, more, more_broken_promises: more_given_up_requests } =
                operator.attention_list().await?;
            if more {
                print_error("there are more; they follow when these are done");
            }
            if let Some(count) = more_given_up_requests {
                print_error(format_args!("{count} more of the kind broken_promise are not shown"));
            }
            Ok(if items.is_empty() { "nothing needs a person\n".into() } else { table(items) })
        }
        AttentionCommand::Dismiss { id, kind, action } => {
            let reason = action.reason.clone();
            let remains = operator
                .dismiss_entries(id, *kind, reason, operator_name(), action.dry_run)
                .await?;
            Ok(format!("the entry {}; {remains}\n", action.done_or_dry_run("is dismissed")))
        }
    }
}

fn table(items: Vec<AttentionEntry>) -> String {
    let head = ["SINCE", "KIND", "ID", "ACCOUNT", "ORDER", "WHY"].map(String::from).to_vec();
    let row = |entry: AttentionEntry| {
        let webhook = entry.webhook.map(|id| id.to_string());
        let id = webhook.or(entry.key).unwrap_or(entry.reservation_id);
        let [id, account, order] = [id, entry.account, entry.client_reference.unwrap_or_default()]
            .map(|cell| if cell.is_empty() { "-".into() } else { cell });
        vec![format_time(entry.since), entry.kind, id, account, order, entry.text]
    };
    align_columns([head].into_iter().chain(items.into_iter().map(row)).collect())
}
