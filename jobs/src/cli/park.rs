//! `reservation-ctl keys park`

use std::fmt::Write as _;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use entity::database::StoreError;
use entity::tables::audit_word::AuditWord;
use entity::tables::operator_action::OperatorAction;

use super::operator_name;
use crate::engine::settle::late_call_delay_for_operators;
use crate::operator::Operator;

/// After a restore, or before a move to another booking system: leave the unsettled creations and changes to a person, except bookings that wait for approval
#[derive(Debug, Args)]
pub struct Park {
    /// The reason, for the audit log
    #[arg(long, default_value = "a backup was restored")]
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    reason: String,
    /// Only say what would happen
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn run(
    Operator { keys, settings, .. }: &Operator,
    park: &Park,
) -> Result<String, StoreError> {
    let reason = park.reason.clone();
    let operator = operator_name();
    let action = (!park.dry_run).then(|| OperatorAction {
        said: AuditWord::Parked.into(),
        reason,
        operator,
    });
    let parked = keys.park(late_call_delay_for_operators(settings), action.as_ref()).await?;
    let mut text =
        if parked.is_empty() { String::new() } else { super::keys::format_key_table(&parked) };
    let are = if park.dry_run { "would be" } else { "are" };
    let _ = writeln!(
        text,
        "{} keys {are} parked; go on with `bookings compare`, but after a restore first follow docs/operate/restore.md",
        parked.len()
    );
    Ok(text)
}
