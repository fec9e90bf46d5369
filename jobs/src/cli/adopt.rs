//! `reservation-ctl keys adopt`

use std::error::Error;

use entity::spelling::operator_id;
use entity::tables::api_token;
use entity::tables::audit_word::AuditWord;
use entity::tables::reservation::{self, Details};
use entity::timestamp::Timestamp;
use program::terminal::{print_warning, printable};

use super::{Action, booking_id};
use crate::config::account;
use crate::operator::adoption::{
    Adopted, Adopter, Adoption, AdoptionError, Correction, Source, parse_guest, parse_item_code,
    parse_note,
};
use crate::operator::{Operator, OperatorError, bookings};

const INVALID_REFERENCE_MESSAGE: &str =
    "a reference is a UUID of version 7, or has the form that BOOKING_MAPPING gives it";

const NEW_ID_WARNING: &str = "warning: a hashed reference does not reveal its id, so this \
     reservation gets a new one; a caller that holds the old id gets 404 and may book again, so \
     adopt by that id, or give the caller the new one";

#[derive(Debug, clap::Args)]
pub struct Adopt {
    /// The id that the reservation had, or else the reference that the booking system shows
    #[arg(value_parser = reference)]
    reference: String,
    /// Its id in the booking system
    #[arg(long, value_name = "ID", value_parser = booking_id)]
    booking_id: String,
    /// The reference under which the booking system knows it, if it is another one (OCTO: its
    /// `uuid`)
    #[arg(long, value_name = "REFERENCE")]
    booking_reference: Option<String>,
    /// Account that gets the reservation
    #[arg(long, value_parser = account)]
    account: String,
    /// The caller's order number; repeat the command to add one that you left out
    #[arg(long, value_name = "TEXT", value_parser = reservation::client_reference)]
    client_reference: Option<String>,
    #[command(flatten)]
    booked: Option<Booked>,
    #[command(flatten)]
    action: Action,
}

/// What is booked, if the booking system does not say it.
#[derive(Debug, Clone, clap::Args)]
#[group(requires_all = ["item_code", "quantity", "reserved_by"])]
struct Booked {
    /// What is booked, if the booking system does not show it
    #[arg(long, value_parser = parse_item_code, required = false)]
    item_code: String,
    /// How many
    #[arg(long, value_parser = clap::value_parser!(i32).range(1..), required = false)]
    quantity: i32,
    /// For whom
    #[arg(long, value_parser = parse_guest, required = false)]
    reserved_by: String,
    /// When it begins, such as 2030-05-01T10:00:00Z
    #[arg(long, value_parser = entity::spelling::operator_time)]
    starts_at: Option<Timestamp>,
    /// When it ends
    #[arg(long, value_parser = entity::spelling::operator_time)]
    ends_at: Option<Timestamp>,
    /// A remark
    #[arg(long, value_parser = parse_note)]
    note: Option<String>,
}

impl From<&Booked> for Details {
    fn from(
        Booked { item_code, quantity, reserved_by, starts_at, ends_at, note }: &Booked,
    ) -> Self {
        Self {
            client_reference: None,
            item_code: item_code.clone(),
            quantity: *quantity,
            reserved_by: reserved_by.clone(),
            starts_at: *starts_at,
            ends_at: *ends_at,
            note: note.clone(),
        }
    }
}

pub(super) async fn run(operator: &Operator, args: &Adopt) -> Result<String, Box<dyn Error>> {
    let Adopt { reference, account, action, .. } = args;
    let known_id = find_id(operator, reference).await?;
    let has_new_id = known_id.is_none();
    let source = Source::Operator {
        booking_id: args.booking_id.clone(),
        booked_as: args.booking_reference.clone().or_else(|| has_new_id.then(|| reference.clone())),
    };
    let id = known_id.unwrap_or_else(|| uuid::Uuid::now_v7().to_string());
    let values = args.booked.as_ref().map(Details::from).into();
    let adoption = Adoption { id, order_number: args.client_reference.clone(), values, source };
    let audit = (!action.dry_run).then(|| action.audit_action(AuditWord::Adopted));
    let adopter = Adopter::prepare(operator, account, &[&adoption]).await?;
    let Adopted { reservation, correction, warnings } =
        adopter.adopt(&adoption, audit.as_ref()).await.map_err(|error| match error {
            AdoptionError::OtherValues(_) => {
                format!("{error}; check that it is the right one, and give the values that it has")
            }
            error => error.to_string(),
        })?;

    warn_of_unknown_account(operator, account).await?;
    if has_new_id {
        print_warning(NEW_ID_WARNING);
    }
    for warning in warnings {
        print_warning(format_args!("warning: {warning}"));
    }
    let Details { client_reference, quantity, item_code, reserved_by, .. } = reservation.details;
    let order = client_reference
        .map_or_else(|| "no order number".into(), |number| format!("the order {number}"));
    let what = match correction {
        None if action.dry_run => format!(
            "confirmed reservation of {account}: {quantity} {item_code}, for {reserved_by}, with \
             {order}"
        ),
        None => format!("confirmed reservation of {account}: {quantity} {item_code}"),
        Some(Correction::NumberAdded) if action.dry_run => {
            format!("reservation of {order}, for {reserved_by}")
        }
        Some(Correction::NumberAdded) => format!("reservation of {order}"),
        Some(Correction::TimeCleared | Correction::Both) => {
            format!("reservation without its unusable time, for {reserved_by}, with {order}")
        }
    };
    Ok(format!("{} {} {}\n", reservation.id, action.done_or_dry_run("is a"), printable(&what)))
}

/// Nothing moves a reservation out of a mistyped account.
pub(super) async fn warn_of_unknown_account(
    operator: &Operator,
    account: &str,
) -> Result<(), OperatorError> {
    let tokens = api_token::all(operator.keys.db()).await?;
    let is_open_server = tokens.is_empty() && account == "local";
    if !is_open_server && !tokens.iter().any(|token| token.account == account) {
        print_warning(format_args!(
            "warning: `token list` does not show the account {account}; check the name, because a \
             caller cannot see the reservations of another account, and books them again"
        ));
    }
    Ok(())
}

fn reference(text: &str) -> Result<String, String> {
    // A form has at least 64 bits.
    let may_be_a_form = text.len() > 12 && text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    operator_id(text)
        .and_then(|id| bookings::reference(&id))
        .or_else(|| may_be_a_form.then(|| text.to_owned()))
        .ok_or_else(|| INVALID_REFERENCE_MESSAGE.into())
}

/// Returns the reservation id of a reference, or `None` for a hash that the database does not know.
async fn find_id(operator: &Operator, reference: &str) -> Result<Option<String>, Box<dyn Error>> {
    if reference.contains('-') {
        return Ok(Some(reference.to_owned()));
    }
    let forms = operator.forms().await?;
    if !forms.looks_like_hashed_reference(reference) {
        return Err(INVALID_REFERENCE_MESSAGE.into());
    }
    Ok(forms.extract_references(reference).pop())
}
