//! `reservation-ctl keys lookup`

use entity::spelling::reservation_id;
use program::terminal::{print_warning, printable};

use super::named_key;
use crate::booking::adapter::Lookup;
use crate::operator::release_warning::PARKED_BEFORE_MOVE;
use crate::operator::{Cause, KeyName, KeyTrace, Operator, OperatorError};

const NOT_FOUND_AFTER_MOVE: &str = "not found at this BOOKING_URL\n\
     The key was parked before a move, so only the old booking system knows its outcome. Unless \
     this is the old URL, repeat the command with the old settings, because a wrong release can \
     book twice.\n";

/// `typed` is the text of the `name`.
pub(super) async fn run(
    operator: &Operator,
    name: &KeyName,
    typed: &str,
) -> Result<String, OperatorError> {
    let (id, key) = match named_key::for_read(operator, name).await {
        Ok(KeyTrace::Key(key)) => (key.reservation_id.clone(), Some(key)),
        Ok(found) => (found.reference().to_owned(), None),
        // Perhaps only the booking system knows it.
        Err(OperatorError::NotFound) if uuid::Uuid::parse_str(typed).is_ok() => {
            (reservation_id(typed), None)
        }
        Err(error) => return Err(error),
    };
    let found = operator.look_up_rejecting_stale(&id).await?;
    if let Some(key) = key
        && let Some(warning) = operator.release_warning(&key).await?
    {
        if found == Lookup::NotFound && warning.code == PARKED_BEFORE_MOVE {
            return Ok(NOT_FOUND_AFTER_MOVE.into());
        }
        print_warning(Cause::parked());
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
