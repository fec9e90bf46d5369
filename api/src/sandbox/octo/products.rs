//! The products of the OCTO sandbox and their availabilities.

use chrono::{DateTime, Days, FixedOffset, NaiveDate};
use serde_json::{Value, json};

use super::Dialect;
use super::bookings::Bookings;

/// Units that can be booked per start time or day.
const CAPACITY: usize = 20;
/// Products on a page of the variant.
const PAGE_SIZE: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Behaviour {
    Proper,
    SoldOut,
    Slow,
    Timeout,
    Drop,
    Error,
    Busy,
    Garbage,
    Pending,
    Rejected,
    Expired,
}

/// The products and what is special about them.
pub(super) const PRODUCTS: [(&str, Behaviour, &str); 15] = [
    ("room-101", Behaviour::Proper, "needs no date"),
    ("walking-tour", Behaviour::Proper, "starts daily at 10:00 and 14:00 in London, for 20 people"),
    (
        "boat-tour",
        Behaviour::Proper,
        "starts daily at 10:00 and 12:00 in London, and shows opening hours",
    ),
    ("day-trip", Behaviour::Proper, "starts daily at 09:00 in London, and shows `allDay`"),
    ("museum", Behaviour::Proper, "open daily in Tokyo, for 20 people"),
    ("sold-out", Behaviour::SoldOut, "refuses every hold"),
    ("slow-5", Behaviour::Slow, "waits 5 s before it confirms"),
    ("timeout", Behaviour::Timeout, "confirms, but never responds"),
    ("drop", Behaviour::Drop, "confirms, then closes the connection without a response"),
    ("error", Behaviour::Error, "confirms, but responds with an error"),
    ("busy", Behaviour::Busy, "makes no hold, and responds with 429"),
    ("garbage", Behaviour::Garbage, "confirms, but responds with an unreadable body"),
    ("pending", Behaviour::Pending, "decides 10 s after the confirmation, and accepts"),
    ("rejected", Behaviour::Rejected, "decides 2 s after the confirmation, and rejects"),
    ("expired", Behaviour::Expired, "the first hold of each reservation expires at once"),
];

impl Behaviour {
    pub(super) fn of(product: &str) -> Option<Self> {
        PRODUCTS.iter().find(|(id, ..)| *id == product).map(|(_, behaviour, _)| *behaviour)
    }
}

/// The start times and their zone; `None` for a product without dates.
fn schedule(product: &str) -> Option<(&'static str, &'static [u32])> {
    match product {
        "walking-tour" => Some(("Europe/London", &[10, 14])),
        "boat-tour" => Some(("Europe/London", &[10, 12])),
        "day-trip" => Some(("Europe/London", &[9])),
        "museum" => Some(("Asia/Tokyo", &[])),
        _ => None,
    }
}

/// The products of a page, and the cursor of the next one.
pub(super) fn list(dialect: Dialect, page: Option<&str>) -> (Value, Option<String>) {
    let length = if dialect == Dialect::Standard { PRODUCTS.len() } else { PAGE_SIZE };
    let first = page.and_then(|cursor| cursor.parse().ok()).unwrap_or(0_usize);
    let next = first.saturating_add(length);
    let products =
        PRODUCTS.iter().skip(first).take(length).map(|(id, _, note)| product(id, note)).collect();
    (products, (next < PRODUCTS.len()).then(|| next.to_string()))
}

fn product(id: &str, note: &str) -> Value {
    let schedule = schedule(id);
    let starts = schedule.is_none_or(|(_, hours)| !hours.is_empty());
    json!({
        "id": id, "internalName": id, "reference": note, "locale": "en-GB",
        "timeZone": schedule.map_or("UTC", |(zone, _)| zone),
        "allowFreesale": schedule.is_none(), "instantConfirmation": id != "pending",
        "instantDelivery": true,
        "availabilityRequired": schedule.is_some(),
        "availabilityType": if starts { "START_TIME" } else { "OPENING_HOURS" },
        "deliveryFormats": [], "deliveryMethods": ["VOUCHER"], "redemptionMethod": "MANIFEST",
        "options": [{
            "id": "DEFAULT", "default": true, "internalName": "DEFAULT", "reference": null,
            "availabilityLocalStartTimes": schedule.map_or(
                vec!["00:00".to_owned()],
                |(_, hours)| hours.iter().map(|h| format!("{h:02}:00")).collect()
            ),
            "cancellationCutoff": "0 hours", "cancellationCutoffAmount": 0,
            "cancellationCutoffUnit": "hour",
            "requiredContactFields": ["fullName"], "restrictions": {
                "minUnits": 1,
                "maxUnits": null
            },
            "units": [{
                "id": "person", "internalName": "Person", "reference": null, "type": "TRAVELLER",
                "restrictions": {
                    "minAge": 0,
                    "maxAge": 100,
                    "idRequired": false,
                    "minQuantity": null,
                    "maxQuantity": null,
                    "paxCount": 1,
                    "accompaniedBy": []
                },
                "requiredContactFields": [],
            }],
        }],
    })
}

/// The availabilities of a product from the first to the last date, at most a year.
pub(super) fn availabilities(
    (bookings, now_ms): (&Bookings, i64),
    dialect: Dialect,
    product: &str,
    first: NaiveDate,
    last: NaiveDate,
) -> Vec<Value> {
    let Some((zone, hours)) = schedule(product) else { return Vec::new() };
    let days = first.iter_days().take_while(|day| *day <= last).take(366);
    let opens = hours.is_empty();
    let all_day = opens && dialect == Dialect::Standard;
    // The standard allows both fields for a product with start times, too.
    let shows_all_day = all_day || product == "day-trip";
    let shows_hours = opens || product == "boat-tour";
    let tour_hours = if product == "walking-tour" { 2 } else { 4 };
    let starts = days.flat_map(|day| {
        if opens {
            vec![(day, if all_day { 0 } else { 9 })]
        } else {
            hours.iter().map(|hour| (day, *hour)).collect()
        }
    });
    let availability = |(day, hour): (NaiveDate, u32)| {
        let start = local_time(zone, day, hour)?;
        let end = match (all_day, opens) {
            (true, _) => local_time(zone, day.checked_add_days(Days::new(1))?, 0)?,
            (false, true) => local_time(zone, day, 17)?,
            (false, false) => local_time(zone, day, hour + tour_hours)?,
        };
        let id = start.to_rfc3339();
        let left = CAPACITY.saturating_sub(bookings.reserved_units(product, &id, now_ms));
        Some(json!({
            "id": id, "localDateTimeStart": id, "localDateTimeEnd": end.to_rfc3339(),
            "utcCutoffAt": start.to_utc(), "allDay": shows_all_day,
            "available": left > 0, "status": if left > 0 { "AVAILABLE" } else { "SOLD_OUT" },
            "vacancies": left, "capacity": CAPACITY,
            "maxUnits": null, "openingHours": if shows_hours {
                json!([{"from": "09:00", "to": "17:00"}])
            } else { json!([]) },
        }))
    };
    starts.filter_map(availability).collect()
}

fn local_time(zone: &str, day: NaiveDate, hour: u32) -> Option<DateTime<FixedOffset>> {
    let time: jiff::civil::DateTime = format!("{day}T{hour:02}:00").parse().ok()?;
    in_zone(zone, time.in_tz(zone).ok()?.timestamp().as_second())
}

fn in_zone(zone: &str, second: i64) -> Option<DateTime<FixedOffset>> {
    let offset = jiff::Timestamp::from_second(second).ok()?.in_tz(zone).ok()?.offset();
    let offset = FixedOffset::east_opt(offset.seconds())?;
    Some(DateTime::from_timestamp(second, 0)?.with_timezone(&offset))
}

/// The availability with this id, if the product has it. An id is the time of its start, which may
/// have another offset and no seconds.
pub(super) fn find_availability(
    now: (&Bookings, i64),
    dialect: Dialect,
    product: &str,
    id: &str,
) -> Option<Value> {
    let start = |id: &str| {
        DateTime::parse_from_rfc3339(id)
            .or_else(|_| DateTime::parse_from_str(id, "%Y-%m-%dT%H:%M%:z"))
            .ok()
    };
    let at = start(id)?;
    let (zone, _) = schedule(product)?;
    let day = in_zone(zone, at.timestamp())?.date_naive();
    availabilities(now, dialect, product, day, day)
        .into_iter()
        .find(|a| a["id"].as_str().and_then(start) == Some(at))
}

/// Whether a booking of this product needs an availability.
pub(super) fn needs_availability(product: &str) -> bool {
    schedule(product).is_some()
}
