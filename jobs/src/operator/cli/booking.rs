//! `reservation-ctl booking`

use std::error::Error;

use clap::Subcommand;
use entity::extras::Extras;
use entity::tables::reservation::Details;
use program::StopSignal;
use program::terminal::{print_error, show};
use serde::Deserialize as _;
use serde_json::{Map, Value, json};

use crate::booking::adapter::{self, Lookup};
use crate::booking::{Context, sample};
use crate::config::{self, BookingArgs, KeyArgs, Protocol};
use crate::operator::booking_check;

#[derive(Debug, Subcommand)]
pub enum BookingCommand {
    /// Try the settings on the booking system; it only reads, unless you add --book
    Check {
        /// Make real bookings of this item_code, change them and cancel them
        #[arg(long, value_name = "ITEM")]
        book: Option<String>,
        /// More members of the request, such as
        /// '{"starts_at":"2031-07-01T10:00:00Z","contact":{"email":"me@example.com"}}'
        #[arg(long, value_name = "JSON", requires = "book", value_parser = members)]
        with: Option<Map<String, Value>>,
    },
}

fn members(text: &str) -> Result<Map<String, Value>, String> {
    serde_json::from_str(text).map_err(|error| format!("not a JSON object: {error}"))
}

/// Runs the command, which prints its steps, and returns its conclusion. It needs no database.
///
/// # Errors
/// The last line of what is wrong. The lines before it are printed.
pub async fn run(
    booking: &BookingArgs,
    keys: &KeyArgs,
    BookingCommand::Check { book, with }: &BookingCommand,
    stop: &mut StopSignal,
) -> Result<String, Box<dyn Error>> {
    config::check(booking, keys)?;
    let url = booking
        .booking_url
        .clone()
        .ok_or("BOOKING_URL is not set: name the address of your booking system")?;
    if let Some(warning) = booking.clear_text_warning() {
        print_error(format_args!("warning: {warning}"));
    }
    let address = url.as_str().trim_end_matches('/').to_owned();
    let (system, settings) =
        (config::booking_system(booking, url, None)?, config::settle_settings(booking, keys));
    // With 1, a system that never gets the quantity would seem to have booked it.
    let quantity =
        |item| booking.rest.mapping().map_or(1, |mapping| mapping.max_quantity(item).min(2));
    let request = book
        .as_deref()
        .map(|item| request(item, quantity(item), with.clone().unwrap_or_default()))
        .transpose()?;
    let items: Vec<_> = booking
        .rest
        .mapping()
        .iter()
        .flat_map(|mapping| mapping.item_codes())
        .filter_map(sample)
        .collect();
    match book {
        Some(item) => show(&format!(
            "This check makes REAL bookings of {item} at {address}, changes them and cancels them."
        )),
        None if !settings.capabilities.lookup => {
            return Err(
                "with BOOKING_LOOKUP=false there is nothing to read; add --book ITEM".into()
            );
        }
        None => {}
    }
    let checked = booking_check::run(
        &*adapter::of(system),
        &settings,
        &items,
        request.as_ref(),
        booking.rest.mapping().map(AsRef::as_ref),
        stop,
    )
    .await;
    let needs_ascii = checked.map_err(|wrong| {
        wrong.iter().flat_map(|text| text.lines()).for_each(print_error);
        "the check failed"
    })?;
    if book.is_none() {
        // The check of OCTO has read the products.
        let probe = takes_any_path(booking, &address, items.first());
        if booking.protocol() != Protocol::Octo && stop.unless("the booking system", probe).await? {
            return Ok(format!(
                "NOT PROVEN: {address} says that an unused reference is absent, but so does a \
                 wrong path.\nOnly --book ITEM shows whether BOOKING_URL is right."
            ));
        }
        return Ok(
            "OK: the system answers lookups.\nNot verified: that a lookup finds a booking, and all \
             that writes. Add --book ITEM.".into()
        );
    }
    let repetitions = match settings.capabilities.idempotent {
        true => "how long the system recognises a repeated request",
        false => "repeated requests: the settings claim no deduplication, so none was sent",
    };
    let mut open = vec![
        repetitions,
        "how late a booking may show under load",
        "a list with a second page",
        "refusals, such as sold out",
        "other items",
    ];
    if request.is_some_and(|(details, _)| details.starts_at.is_none()) {
        open.push(
            "times, and changes of them: if the system takes any, give starts_at and ends_at in \
             --with",
        );
    }
    let names = match needs_ascii {
        true => "It booked only a name in ASCII, so expect refusals for guests such as Jörg.\n",
        false => "",
    };
    Ok(format!(
        "OK: the system did what the settings claim, and no booking is left.\n{names}\
         Not verified:\n- {}",
        open.join("\n- ")
    ))
}

/// Whether a lookup below a path that does not exist also says "no such booking".
async fn takes_any_path(
    booking: &BookingArgs,
    address: &str,
    details: Option<&Details>,
) -> Result<bool, Box<dyn Error>> {
    let wrong = config::booking_system(booking, format!("{address}/no-such-path").parse()?, None)?;
    let reference = uuid::Uuid::now_v7().to_string();
    let context = Context { details, ..Context::new(&reference) };
    Ok(adapter::of(wrong).look_up(&context).await == Lookup::NotFound)
}

fn request(
    item_code: &str,
    quantity: u16,
    with: Map<String, Value>,
) -> Result<(Details, Extras), String> {
    let name = booking_check::GUEST;
    let mut request = json!({"item_code": item_code, "quantity": quantity, "reserved_by": name});
    for (name, value) in &with {
        request[name] = value.clone();
    }
    let wrong = |error| format!("--with: {error}");
    let (details, extras) = (
        Details::deserialize(&request).map_err(wrong)?,
        Extras::deserialize(&request).map_err(wrong)?,
    );
    let kept = [json!(details), json!(extras)];
    match with
        .iter()
        .find(|(name, value)| !value.is_null() && kept.iter().all(|part| part[name].is_null()))
    {
        Some((name, _)) => Err(format!("--with: a reservation has no member `{name}`")),
        None => Ok((details, extras)),
    }
}
