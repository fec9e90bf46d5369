//! `reservation-ctl keys lookup`

use std::error::Error;

use entity::spelling::operator_id;
use entity::tables::reservation;
use program::terminal::{print_warning, printable};

use super::named_key;
use crate::booking::adapter::Lookup;
use crate::operator::{
    Cause, CauseCode, Finding, KeyName, KeyTrace, Operator, OperatorError, bookings,
};

const NOT_FOUND_AFTER_MOVE: &str = "not found at this BOOKING_URL\n\
     The key was parked before a move, so only the old booking system knows its outcome. Unless \
     this is the old URL, repeat the command with the old settings, because a wrong release can \
     book twice.\n";

const UNKNOWN_TEXT: &str = "we do not know this text, and the booking system shows no booking with \
     it as its reference; for an expired key that proves nothing, so look for the guest or the \
     order number with `reservations list --search` before anybody books again";

/// `typed` is the text of the `name`.
pub(super) async fn run(
    operator: &Operator,
    name: &KeyName,
    typed: &str,
) -> Result<String, Box<dyn Error>> {
    let (id, key) = match named_key::for_read(operator, name).await {
        Ok(KeyTrace::Key(key)) => (key.reservation_id.clone(), Some(key)),
        Ok(found) => (found.reference().to_owned(), None),
        Err(OperatorError::NotFound) if let Some(id) = operator_id(typed) => {
            // With `--account`, the name finds neither the reference of another operation nor a
            // reservation whose key has expired.
            if let Some(key) = operator.keys.find_by_reference(&id).await? {
                (key.reservation_id.clone(), Some(Box::new(key)))
            } else if reservation::find_any(operator.keys.db(), &id).await?.is_some() {
                (id, None)
            } else {
                return look_up_unknown_uuid(operator, &id, typed).await;
            }
        }
        Err(error) => return Err(error.into()),
    };
    let found = operator.look_up(&id).await?;
    if let Some(key) = key
        && let Some(warning) = operator.warning_for(&key, &Finding::NotBooked).await?
    {
        match (warning.code, &found) {
            (CauseCode::ParkedBeforeMove, Lookup::NotFound) => {
                return Ok(NOT_FOUND_AFTER_MOVE.into());
            }
            (CauseCode::ReportedCreated, Lookup::Found(_)) => {}
            (CauseCode::ReportedCreated, _) => {
                print_warning(format_args!("warning: {warning}"));
                if found == Lookup::NotFound {
                    return Ok("not found, but reported as created\n".into());
                }
            }
            _ => print_warning(Cause::parked()),
        }
    }
    Ok(describe(&found, operator.settings.capabilities.lookup) + "\n")
}

/// After a restore, only the booking system may know a reference. But the text may also be a
/// caller's expired key, which the booking system has never seen.
async fn look_up_unknown_uuid(
    operator: &Operator,
    id: &str,
    typed: &str,
) -> Result<String, Box<dyn Error>> {
    let has_hyphens = typed.contains('-');
    // A mapping's hashed reference may consist of 32 hexadecimal digits too.
    let may_be_hash = !has_hyphens && operator.adapter()?.form_of(id).len() == typed.len();
    let found = match operator.look_up(id).await? {
        Lookup::NotFound if may_be_hash => operator.look_up(typed).await?,
        found => found,
    };
    if matches!(found, Lookup::NotFound) {
        let looks_like_our_reference = has_hyphens && bookings::reference(id).is_some();
        if !looks_like_our_reference {
            return Err(format!("{}: {UNKNOWN_TEXT}", OperatorError::NotFound).into());
        }
        print_warning(format_args!("warning: {UNKNOWN_TEXT}"));
    }
    Ok(describe(&found, operator.settings.capabilities.lookup) + "\n")
}

fn describe(result: &Lookup, has_lookups: bool) -> String {
    match result {
        Lookup::Found(booking) => format!("booked as {}", printable(&booking.booking_id)),
        Lookup::Held => "on hold, not confirmed".into(),
        Lookup::NotFound | Lookup::Spent | Lookup::HoldCancelled => "not booked".into(),
        Lookup::Pending(_) => "waits for approval".into(),
        Lookup::Refused(_) | Lookup::Declined | Lookup::Lost => {
            "rejected or cancelled by the booking system".into()
        }
        Lookup::Unknown(_) if !has_lookups => {
            "the booking system gave no clear answer: it has no lookups (BOOKING_LOOKUP, or no \
             [find] in BOOKING_MAPPING)"
                .into()
        }
        Lookup::Unknown(why) => format!("the booking system gave no clear answer: {why}"),
    }
}
