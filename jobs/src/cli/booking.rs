//! `reservation-ctl booking`

use std::error::Error;
use std::sync::atomic::AtomicI64;

use clap::Subcommand;
use entity::extras::Extras;
use entity::tables::reservation::Details;
use program::StopSignal;
use program::terminal::{print_error, print_warning, show};
use serde::Deserialize as _;
use serde_json::{Map, Value, json};

use super::booking_moved::MovedArgs;
use crate::booking::adapter::{Adapter, Lookup};
use crate::booking::rest::Mapping;
use crate::booking::{Context, http_advice, sample_details, traffic};
use crate::config::{self, BookingArgs, KeyArgs, Protocol};
use crate::engine::settle::SettleSettings;
use crate::engine::settle::policy::Capabilities;
use crate::operator::booking_check::{self, BookingCheck, Pace};

#[derive(Debug, Subcommand)]
pub enum BookingCommand {
    /// Try the settings on the booking system; it only reads, unless you add --book
    Check(CheckArgs),
    /// Record that these settings lead to the same system as before, with the same ids; `api` says
    /// when this is needed
    Moved(MovedArgs),
}

#[derive(Debug, clap::Args)]
pub struct CheckArgs {
    /// Make real bookings of this item_code, change them and cancel them
    #[arg(long, value_name = "ITEM")]
    book: Option<String>,
    /// More fields of the request, such as
    /// '{"quantity":1,"contact":{"email":"me@example.com"}}'
    #[arg(long, value_name = "JSON", requires = "book", value_parser = fields)]
    with: Option<Map<String, Value>>,
    /// Also ask for the booked slot under a second reference, and expect a refusal
    #[arg(long, requires = "book")]
    clash: bool,
}

fn fields(text: &str) -> Result<Map<String, Value>, String> {
    serde_json::from_str(text).map_err(|error| format!("not a JSON object: {error}"))
}

/// Runs the command, which prints its steps, and returns its conclusion. It needs no database.
///
/// # Errors
/// The last line of what is wrong. The lines before it are printed.
pub(super) async fn check(
    booking: &BookingArgs,
    keys: &KeyArgs,
    command: &CheckArgs,
    stop: &mut StopSignal,
) -> Result<String, Box<dyn Error>> {
    // The pace needs the count of all requests.
    traffic::measure(Box::pin(check_and_conclude(booking, keys, command, stop))).await.0
}

async fn check_and_conclude(
    booking: &BookingArgs,
    keys: &KeyArgs,
    CheckArgs { book, with, clash }: &CheckArgs,
    stop: &mut StopSignal,
) -> Result<String, Box<dyn Error>> {
    config::check(booking, keys)?;
    let url = booking
        .booking_url
        .clone()
        .ok_or("BOOKING_URL is not set: name the address of your booking system")?;
    if let Some(warning) = booking.clear_text_warning() {
        print_warning(format_args!("warning: {warning}"));
    }
    for warning in booking.rest.mapping().iter().flat_map(|mapping| mapping.warnings()) {
        print_warning(format_args!("warning: {warning}"));
    }
    let address = url.as_str().trim_end_matches('/').to_owned();
    let is_mapped = booking.protocol() == Protocol::Rest;
    let mapped_system = is_mapped.then(|| config::rest(booking, url.clone())).transpose()?;
    let system: &dyn Adapter = match &mapped_system {
        Some(system) => system,
        None => &*config::adapter(booking, url, None)?,
    };
    let settings = config::settle_settings(booking, keys);
    // With 1, a system that never gets the quantity would seem to have booked it.
    let quantity =
        |item| booking.rest.mapping().map_or(1, |mapping| mapping.max_quantity(item).min(2));
    let mut request = book
        .as_deref()
        .map(|item| build_trial_request(item, quantity(item), with.clone().unwrap_or_default()))
        .transpose()?;
    if let Some((details, _)) = &mut request
        && details.starts_at.or(details.ends_at).is_none()
        && let Some(mapping) = booking.rest.mapping()
        && mapping.needs_times(&details.item_code)
        && let Some(near) = sample_details(&details.item_code)
    {
        details.starts_at =
            near.starts_at.filter(|_| !mapping.forbids(&details.item_code, "starts_at"));
        details.ends_at = near.ends_at.filter(|_| !mapping.forbids(&details.item_code, "ends_at"));
    }
    let mapping: Option<&Mapping> = booking.rest.mapping().map(AsRef::as_ref);
    let items: Vec<_> =
        mapping.into_iter().flat_map(Mapping::sample_items).filter_map(sample_details).collect();
    match book {
        Some(item) if mapping.is_some_and(|mapping| !mapping.has_cancel()) => show(&format!(
            "This check makes a REAL booking of {item} at {address}. The mapping has no [cancel], \
             so that booking will stay."
        )),
        None if mapping.is_some_and(|mapping| !mapping.has_find() && !mapping.has_health()) => {
            return Err("without [find] there is nothing to read; add --book ITEM".into());
        }
        Some(item) => show(&format!(
            "This check makes REAL bookings of {item} at {address}, changes them and cancels them."
        )),
        None if mapping.is_none() && !settings.capabilities.lookup => {
            return Err(
                "with BOOKING_LOOKUP=false there is nothing to read; add --book ITEM".into()
            );
        }
        None => {}
    }
    let pace = &Pace::new(booking.booking_rate.0);
    let chooses_quantity = with.as_ref().is_none_or(|fields| !fields.contains_key("quantity"));
    let check = BookingCheck {
        system,
        mapped_system: mapped_system.as_ref(),
        settings: &settings,
        pace,
        mapping,
        chooses_quantity,
        longest_lag_ms: AtomicI64::default(),
    };
    let checked = booking_check::run(&check, &items, request.as_ref(), *clash, stop).await;
    let findings = checked.map_err(|wrong| {
        wrong.iter().flat_map(|text| text.lines()).chain(url_advice(booking)).for_each(print_error);
        "the check failed"
    })?;
    let mut lines = vec![match request {
        Some((details, _)) => {
            let has_times = details.starts_at.is_some();
            format_findings(&findings, &settings, booking.has_own_protocol(), has_times, *clash)
        }
        None => conclude_read_only_check(booking, &address, items.first(), pace, stop).await?,
    }];
    lines.extend(findings.doubts());
    if book.is_some() && booking.has_own_protocol() {
        lines.push(findings.earned_settings(&settings));
    }
    Ok(lines.join("\n"))
}

fn url_advice(booking: &BookingArgs) -> Option<&'static str> {
    booking
        .booking_url
        .as_ref()
        .filter(|_| booking.has_own_protocol())
        .and_then(http_advice::for_url)
}

/// What a check without `--book` has proven. `item` is a request that it has looked up.
async fn conclude_read_only_check(
    booking: &BookingArgs,
    address: &str,
    item: Option<&Details>,
    pace: &Pace,
    stop: &mut StopSignal,
) -> Result<String, Box<dyn Error>> {
    if booking.rest.mapping().is_some_and(|mapping| mapping.has_health()) && item.is_none() {
        return Ok("NOT PROVEN: only [health] was tried; add --book ITEM.".into());
    }
    if booking.rest.mapping().is_some() && item.is_none() {
        return Ok("NOT PROVEN: [find] needs an item, and the file lists none, so nothing was \
                   sent. Add --book ITEM."
            .into());
    }
    // The check of OCTO has read the products.
    let lookup = async {
        pace.wait().await;
        wrong_path_gives_not_found(booking, address, item).await
    };
    if booking.protocol() != Protocol::Octo && stop.unless("the booking system", lookup).await? {
        let advice = url_advice(booking).map(|it| format!("\n{it}.")).unwrap_or_default();
        return Ok(format!(
            "NOT PROVEN: {address} says that an unused reference is absent, but so does a wrong \
             path.\nOnly --book ITEM shows whether BOOKING_URL is right.{advice}"
        ));
    }
    Ok("OK: the system answers lookups.\nNot verified: that a lookup finds a booking, and all that \
        writes. Add --book ITEM.".into())
}

/// What a check with `--book` has proven, and what it has not.
fn format_findings(
    findings: &booking_check::CheckFindings,
    settings: &SettleSettings,
    has_own_protocol: bool,
    has_times: bool,
    clash: bool,
) -> String {
    let Capabilities { idempotent: deduplicates, lookup } = settings.capabilities;
    let duties = has_own_protocol.then(|| findings.duties());
    let repetitions = match deduplicates {
        true => "how long the system recognises a repeated request",
        false => "a repeated booking: the settings claim no deduplication, so none was sent",
    };
    let mut open = vec![repetitions, "other items"];
    if !lookup {
        open.push("what the system has stored: there is no lookup");
    }
    // The duties of our own protocol cover these.
    if !has_own_protocol {
        open.push("how late a booking may show under load");
        open.extend(lookup.then_some("a list with a second page"));
        open.push(match findings.clash_refused_in_ms {
            Some(_) => "other refusals",
            None => "refusals, such as sold out",
        });
        open.extend(deduplicates.then_some(
            "that concurrent copies always book once: a system that searches and then inserts can \
             pass, and book twice when it is slow",
        ));
        if has_times && !clash {
            open.push("that a taken slot is refused: for a room, add --clash");
        }
    }
    if !has_times {
        open.push(
            "times, and changes of them: if the system takes any, give starts_at and ends_at in \
             --with",
        );
    }
    open.extend(findings.unverified.iter().map(String::as_str));
    open.extend(duties.iter().flat_map(|duties| &duties.unverified).map(String::as_str));
    let tested = duties.as_ref().map_or("", |duties| &duties.tested);
    let names = match findings.needs_ascii {
        true => "It booked only a name in ASCII, so expect refusals for guests such as Jörg.\n",
        false => "",
    };
    let approval = match findings.was_undecided {
        true if findings.kept_id.is_some() => {
            "NOT PROVEN: that an approval is read, and the changes after it. Nobody decided.\n"
        }
        true => {
            "NOT PROVEN: that an approval is read, and the changes after it. Nobody decided, so \
             the check withdrew its booking. Run it again, and approve while it waits. If nobody \
             was asked, check the address of the room.\n"
        }
        false => "",
    };
    let clash = match findings.clash_refused_in_ms {
        Some(ms) => format!("It refused a second booking of the slot after {ms} ms.\n"),
        None if clash => "NOT PROVEN: that a taken slot is refused. Nobody decided.\n".into(),
        None => String::new(),
    };
    let left = findings.possible_leftovers();
    let left = if left.is_empty() { "no booking is left" } else { &left.join("; ") };
    let copies = if deduplicates && findings.kept_id.is_some() {
        "NOT PROVEN: that two concurrent copies of a request book once. Without [cancel], that \
         test would leave another booking.\n"
    } else {
        ""
    };
    let unverified_setting = match has_own_protocol {
        true => findings.unverified_setting(settings),
        false => findings.possible_copy.as_ref().map(|_| "deduplication"),
    };
    let verdict = match unverified_setting {
        Some(setting) => &format!("NOT PROVEN: {setting}. No step failed;"),
        None => "OK: the system did what the settings claim, and",
    };
    format!(
        "{verdict} {left}.\n\
         {copies}{names}{approval}{clash}{tested}Not verified:\n- {}",
        open.join("\n- ")
    )
}

/// Whether a lookup below a path that does not exist also says "no such booking".
async fn wrong_path_gives_not_found(
    booking: &BookingArgs,
    address: &str,
    details: Option<&Details>,
) -> Result<bool, Box<dyn Error>> {
    let wrong = config::adapter(booking, format!("{address}/no-such-path").parse()?, None)?;
    let reference = uuid::Uuid::now_v7().to_string();
    let context = Context { details, ..Context::new(&reference) };
    Ok(wrong.look_up(&context).await == Lookup::NotFound)
}

fn build_trial_request(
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
    let details = Details::deserialize(&request).map_err(wrong)?;
    let extras = Extras::deserialize(&request).map_err(wrong)?;
    let kept = [json!(details), json!(extras)];
    match with
        .iter()
        .find(|(name, value)| !value.is_null() && kept.iter().all(|part| part[name].is_null()))
    {
        Some((name, _)) => Err(format!("--with: a reservation has no member `{name}`")),
        None => Ok((details, extras)),
    }
}
