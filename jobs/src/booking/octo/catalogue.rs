//! The supplier's products that `OCTO_ITEMS` names, and the choice of an availability.

use std::collections::BTreeMap;

use chrono::{DateTime, Days, NaiveDate, Utc};
use entity::extras::Extras;
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use serde::Deserialize;
use serde_json::{Value, json};

use super::items::{Item, Items};
use super::messages::{Availability, Product, ProductOption, Unit};
use super::schedule::{AvailabilityType, ProductSchedule};
use crate::booking::{Reason, Refusal, is_same_id};

/// What we know of a person. Suppliers that ask for more can never confirm a booking of ours.
const KNOWN_CONTACT_FIELDS: [&str; 6] =
    ["fullName", "firstName", "lastName", "notes", "emailAddress", "phoneNumber"];
/// The response to a larger booking could be larger than we read.
const MAX_UNITS: i64 = 1000;

/// The items that can be booked.
#[derive(Debug)]
pub(super) struct Catalogue(BTreeMap<String, BookableItem>);

#[derive(Debug, Clone)]
pub(super) struct BookableItem {
    pub(super) item: Item,
    pub(super) schedule: ProductSchedule,
    availability_required: bool,
    min_units: i64,
    max_units: i64,
    /// The supplier asks for the first and the last name.
    splits_name: bool,
    /// The supplier asks for the contact of each unit.
    pub(super) names_units: bool,
    needs_email: bool,
    needs_phone: bool,
}

/// How many units a booking asks for.
#[derive(Debug, Clone, Copy)]
pub(super) struct RequestedUnits {
    /// All units of the booking.
    pub(super) total: i64,
    /// Those that the availability must still have. The others are booked there already.
    pub(super) more: i64,
}

impl Catalogue {
    /// Finds the product of each item in the supplier's list. Also returns the mistakes, one line
    /// each; their items cannot be booked.
    pub(super) fn new(items: &Items, products: &[Value]) -> (Self, Vec<String>) {
        let mut found = BTreeMap::new();
        let mut errors = Vec::new();
        for (code, item) in &items.0 {
            match bookable(item, products) {
                Ok(bookable) => drop(found.insert(code.clone(), bookable)),
                Err(error) => errors.push(format!("OCTO_ITEMS: items.{code}: {error}")),
            }
        }
        (Self(found), errors)
    }

    /// How many items can be booked.
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn find(&self, item_code: &str) -> Option<&BookableItem> {
        self.0.get(item_code)
    }
}

/// Finds and reads the entry with this id. The other entries may be in any form.
fn find<'a, T: Deserialize<'a>>(
    entries: &'a [Value],
    owner: &str,
    kind: &str,
    id: &str,
) -> Result<T, String> {
    let entry = entries
        .iter()
        .find(|entry| entry["id"].as_str().is_some_and(|found| is_same_id(found, id)));
    let entry = entry.ok_or_else(|| format!("the {owner} has no {kind} \"{id}\""))?;
    T::deserialize(entry).map_err(|error| {
        format!("the {owner} describes the {kind} \"{id}\" in an unreadable way: {error}")
    })
}

fn bookable(item: &Item, products: &[Value]) -> Result<BookableItem, String> {
    let product: Product = find(products, "supplier", "product", &item.product)?;
    let option: ProductOption = find(&product.options, "product", "option", &item.option)?;
    let unit: Unit = find(&option.units, "option", "unit", &item.unit)?;
    let contact_fields =
        || option.required_contact_fields.iter().chain(&unit.required_contact_fields);
    if let Some(unknown) =
        contact_fields().find(|field| !KNOWN_CONTACT_FIELDS.contains(&field.as_str()))
    {
        return Err(format!(
            "the supplier asks for the contact field \"{unknown}\", which a reservation does not \
             have"
        ));
    }
    let min = [&option.restrictions, &unit.restrictions].iter().filter_map(|r| r.min_units).max();
    let max = [&option.restrictions, &unit.restrictions].iter().filter_map(|r| r.max_units).min();
    Ok(BookableItem {
        item: item.clone(),
        schedule: ProductSchedule::of(&product),
        availability_required: product.availability_required.unwrap_or(true),
        min_units: min.unwrap_or(1),
        max_units: max.unwrap_or(MAX_UNITS).min(MAX_UNITS),
        splits_name: contact_fields().any(|field| field == "firstName" || field == "lastName"),
        names_units: !unit.required_contact_fields.is_empty(),
        needs_email: contact_fields().any(|field| field == "emailAddress"),
        needs_phone: contact_fields().any(|field| field == "phoneNumber"),
    })
}

/// The person for whom the reservation is. `splits_name`: the last word is the last name. A single
/// word is both names.
pub(super) fn contact(details: &Details, extras: &Extras, splits_name: bool) -> Value {
    let name = details.reserved_by.trim();
    let (first, last) = name.rsplit_once(char::is_whitespace).unwrap_or((name, name));
    let fields = [
        ("fullName", Some(&*details.reserved_by)),
        ("firstName", splits_name.then_some(first.trim_end())),
        ("lastName", splits_name.then_some(last)),
        ("emailAddress", extras.email()),
        ("phoneNumber", extras.phone()),
    ];
    fields.into_iter().filter_map(|(name, text)| Some((name, text?))).collect()
}

impl BookableItem {
    pub(super) fn contact(&self, details: &Details, extras: &Extras) -> Value {
        contact(details, extras, self.splits_name)
    }

    /// A unit to book.
    pub(super) fn unit(&self, details: &Details, extras: &Extras) -> Value {
        match self.names_units {
            true => json!({"unitId": self.item.unit, "contact": self.contact(details, extras)}),
            false => json!({"unitId": self.item.unit}),
        }
    }

    /// # Errors
    /// The supplier would hold the places and then refuse to confirm them.
    pub(super) fn check_contact(&self, extras: &Extras) -> Result<(), Refusal> {
        let missing = match (
            self.needs_email && extras.email().is_none(),
            self.needs_phone && extras.phone().is_none(),
        ) {
            (false, false) => return Ok(()),
            (true, false) => "`contact.email`",
            (false, true) => "`contact.phone`",
            (true, true) => "`contact.email` and `contact.phone`",
        };
        Err(Refusal::before_sending(
            Reason::Other,
            format!("A booking of this item needs {missing}."),
        ))
    }

    /// # Errors
    /// This many can never be booked.
    pub(super) fn check_quantity(&self, quantity: i64) -> Result<(), Refusal> {
        if quantity < self.min_units {
            let detail =
                format!("A booking of this item needs a quantity of at least {}.", self.min_units);
            Err(Refusal::before_sending(Reason::Other, detail))
        } else if quantity > self.max_units {
            let detail = format!(
                "A booking of this item can have a quantity of at most {}.",
                self.max_units
            );
            Err(Refusal::before_sending(Reason::TooMany, detail))
        } else {
            Ok(())
        }
    }

    /// The local dates to ask for, first and last; `None` if the item is booked without a date.
    ///
    /// # Errors
    /// There is none.
    pub(super) fn date_range_to_query(
        &self,
        starts_at: Option<Timestamp>,
    ) -> Result<Option<(NaiveDate, NaiveDate)>, Refusal> {
        let Some(starts_at) = starts_at.map(utc) else {
            let needed =
                || Refusal::before_sending(Reason::Other, "This item needs `starts_at`.".into());
            return if self.availability_required { Err(needed()) } else { Ok(None) };
        };
        Ok(Some(match &self.schedule.zone {
            Some(zone) => (zone.local(starts_at).date_naive(), zone.local(starts_at).date_naive()),
            // Somewhere on earth it may be the day before or after.
            None => {
                let day = starts_at.date_naive();
                (
                    day.checked_sub_days(Days::new(1)).unwrap_or(day),
                    day.checked_add_days(Days::new(1)).unwrap_or(day),
                )
            }
        }))
    }

    /// Chooses the availability that starts at this moment, otherwise the day or the opening hours
    /// that contain it.
    ///
    /// # Errors
    /// There is none, or it has too little left.
    pub(super) fn choose_availability<'a>(
        &self,
        found: &'a [Availability],
        starts_at: Timestamp,
        wanted: RequestedUnits,
    ) -> Result<&'a Availability, Refusal> {
        let refused = |reason, detail: String| Err(Refusal::before_sending(reason, detail));
        let at = utc(starts_at);
        let exact = found.iter().find(|availability| {
            self.schedule.start(availability).is_some_and(|start| start == at)
        });
        let Some(chosen) =
            exact.or_else(|| found.iter().find(|availability| self.contains(availability, at)))
        else {
            let local = self
                .schedule
                .zone
                .as_ref()
                .map_or_else(|| at.fixed_offset(), |zone| zone.local(at));
            return refused(
                Reason::NotAvailable,
                match self.schedule.kind == Some(AvailabilityType::OpeningHours) {
                    true => format!("This item cannot be booked for {}.", local.to_rfc3339()),
                    false => format!("This item does not start at {}.", local.to_rfc3339()),
                },
            );
        };
        match chosen.status.as_deref() {
            Some("CLOSED") => {
                return refused(Reason::NotAvailable, "This item is closed at that time.".into());
            }
            status if status == Some("SOLD_OUT") || chosen.available == Some(false) => {
                return refused(Reason::SoldOut, "This item is sold out at that time.".into());
            }
            _ => {}
        }
        let is_free = chosen.status.as_deref() == Some("FREESALE");
        match (chosen.vacancies.filter(|_| !is_free), chosen.max_units) {
            (Some(left), _) if left < wanted.more => refused(
                if left < 1 { Reason::SoldOut } else { Reason::TooMany },
                format!("Only {left} are left at that time."),
            ),
            (_, Some(most)) if most < wanted.total => refused(
                Reason::TooMany,
                format!("A booking at that time can have a quantity of at most {most}."),
            ),
            _ => Ok(chosen),
        }
    }

    /// Whether what is booked is what one books for this time.
    pub(super) fn is_booked_for(
        &self,
        booked: &Availability,
        starts_at: Option<Timestamp>,
    ) -> bool {
        match (self.schedule.start(booked), starts_at.map(utc)) {
            (Some(start), Some(at)) => start == at || self.contains(booked, at),
            (start, at) => start.is_none() && at.is_none(),
        }
    }

    /// Whether both start at the same moment. Suppliers may write it in different ways.
    pub(super) fn is_same_availability(&self, one: &Availability, other: &Availability) -> bool {
        (one.id.is_some() && one.id == other.id)
            || self
                .schedule
                .start(one)
                .is_some_and(|start| self.schedule.start(other) == Some(start))
    }

    fn contains(&self, availability: &Availability, at: DateTime<Utc>) -> bool {
        self.schedule.admission_period(availability).is_some_and(|period| period.contains(&at))
    }
}

fn utc(time: Timestamp) -> DateTime<Utc> {
    DateTime::from_timestamp_micros(time.micros()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;

    const PRODUCT: &str = "1a7213eb-3a33-4cbb-b114-64d771c201ac";

    fn product(change: impl Fn(&mut Value)) -> Vec<Value> {
        let unit = json!({
            "id": "adult",
            "restrictions": {"minQuantity": 2, "maxQuantity": 7},
            "requiredContactFields": []
        });
        let option = json!({
            "id": "DEFAULT", "restrictions": {"minUnits": 0, "maxUnits": null}, "units": [unit]
        });
        let mut product = json!({
            "id": PRODUCT,
            "timeZone": "Europe/London",
            "availabilityRequired": true,
            "availabilityType": "START_TIME",
            "options": [option]
        });
        change(&mut product);
        vec![json!({"id": 7, "options": "none"}), product]
    }

    fn item(change: impl Fn(&mut Value)) -> Result<BookableItem, String> {
        bookable(
            &Item {
                product: PRODUCT.to_uppercase(),
                option: "DEFAULT".into(),
                unit: "adult".into(),
            },
            &product(change),
        )
    }

    fn time(start: &str, more: &Value) -> Availability {
        let mut time =
            json!({"id": start, "localDateTimeStart": start, "vacancies": 3, "status": "LIMITED"});
        time.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        serde_json::from_value(time).unwrap()
    }

    fn times(starts: &[&str]) -> Vec<Availability> {
        starts.iter().map(|start| time(start, &json!({}))).collect()
    }

    fn at(text: &str) -> Timestamp {
        Timestamp::parse(text).unwrap()
    }

    const ONE: RequestedUnits = RequestedUnits { total: 1, more: 1 };

    fn chosen(
        item: &BookableItem,
        found: &[Availability],
        starts_at: &str,
    ) -> Result<String, String> {
        item.choose_availability(found, at(starts_at), ONE)
            .map(|chosen| chosen.id.clone().unwrap())
            .map_err(|refusal| refusal.detail.unwrap())
    }

    #[test]
    fn an_error_in_the_items_names_its_place() {
        let items = Items::parse(&format!(
            "[items.TOUR]\nproduct = \"{PRODUCT}\"\noption = \"DEFAULT\"\nunit = \"child\""
        ))
        .unwrap();
        let (catalogue, errors) = Catalogue::new(&items, &product(|_| {}));
        assert!(catalogue.find("TOUR").is_none());
        assert_eq!(errors, ["OCTO_ITEMS: items.TOUR: the option has no unit \"child\""]);
        assert!(
            item(|p| p["id"] = json!("other")).unwrap_err().contains("the supplier has no product")
        );
        assert!(
            item(|p| p["options"][0]["id"] = json!("other"))
                .unwrap_err()
                .contains("the product has no option \"DEFAULT\"")
        );
        assert!(
            item(|p| p["timeZone"] = json!(1))
                .unwrap_err()
                .contains("in an unreadable way: invalid type")
        );
        let country = item(|p| {
            p["options"][0]["units"][0]["requiredContactFields"] = json!(["fullName", "country"])
        });
        assert!(country.unwrap_err().contains("\"country\""));
        assert!(
            item(|p| p["options"][0]["requiredContactFields"] = json!(["fullName", "notes"]))
                .is_ok()
        );
    }

    #[test]
    fn an_odd_entry_says_nothing_about_the_others() {
        let odd = json!({"id": "odd", "requiredContactFields": 7, "units": 7});
        let found = item(|p| {
            let option = &mut p["options"][0];
            option["units"].as_array_mut().unwrap().insert(0, odd.clone());
            p["options"].as_array_mut().unwrap().insert(0, odd.clone());
        });
        assert!(found.is_ok(), "{found:?}");
    }

    #[test]
    fn a_name_is_split_only_if_the_supplier_asks_for_its_parts() {
        let details = |name: &str| {
            let details = json!({
                "item_code": "TOUR",
                "quantity": 2,
                "reserved_by": name,
                "starts_at": null,
                "ends_at": null,
                "note": null
            });
            serde_json::from_value::<Details>(details).unwrap()
        };
        assert_eq!(
            item(|_| {}).unwrap().contact(&details("Taro Yamada"), &Extras::NONE),
            json!({"fullName": "Taro Yamada"})
        );
        let tour = item(|p| {
            p["options"][0]["units"][0]["requiredContactFields"] = json!(["firstName", "lastName"])
        })
        .unwrap();
        for (name, first, last) in
            [("Ana María  López", "Ana María", "López"), ("taro", "taro", "taro")]
        {
            let contact = json!({"fullName": name, "firstName": first, "lastName": last});
            assert_eq!(
                tour.unit(&details(name), &Extras::NONE),
                json!({"unitId": "adult", "contact": contact})
            );
        }
    }

    #[test]
    fn only_the_exact_start_of_a_tour_is_booked() {
        let tour = item(|_| {}).unwrap();
        // British Summer Time ends on 26 October 2031 at 02:00.
        let found = times(&[
            "2031-10-25T10:00+0100",
            "2031-10-26T01:30:00+01:00",
            "2031-10-26T10:00:00+00:00",
        ]);
        for (starts_at, id) in [
            ("2031-10-25T18:00:00+09:00", "2031-10-25T10:00+0100"),
            ("2031-10-26T00:30:00Z", "2031-10-26T01:30:00+01:00"),
            ("2031-10-26T10:00:00Z", "2031-10-26T10:00:00+00:00"),
        ] {
            assert_eq!(chosen(&tour, &found, starts_at).as_deref(), Ok(id), "{starts_at}");
        }
        // The same local time, one hour later.
        assert!(chosen(&tour, &found, "2031-10-26T01:30:00Z").is_err());
        let refused = chosen(&tour, &found, "2031-10-25T10:00:00Z").unwrap_err();
        assert_eq!(refused, "This item does not start at 2031-10-25T11:00:00+01:00.");
        let date = |text: &str| text.parse::<NaiveDate>().unwrap();
        assert_eq!(
            tour.date_range_to_query(Some(at("2031-06-30T23:30:00Z"))),
            Ok(Some((date("2031-07-01"), date("2031-07-01"))))
        );
        assert!(tour.date_range_to_query(None).is_err());

        let nowhere = item(|p| p["timeZone"] = Value::Null).unwrap();
        assert_eq!(
            nowhere.date_range_to_query(Some(at("2031-06-30T23:30:00Z"))),
            Ok(Some((date("2031-06-29"), date("2031-07-01"))))
        );
        assert!(chosen(&nowhere, &found, "2031-10-25T09:00:00Z").is_ok());
    }

    /// It lasts longer than a day, but it is no period in which one may come at any time.
    #[test]
    fn a_tour_of_three_days_is_another_one_a_day_later() {
        let tour = item(|_| {}).unwrap();
        let three_days = time(
            "2031-07-01T09:00:00+01:00",
            &json!({"localDateTimeEnd": "2031-07-04T09:00:00+01:00"}),
        );
        assert!(tour.is_booked_for(&three_days, Some(at("2031-07-01T08:00:00Z"))));
        assert!(!tour.is_booked_for(&three_days, Some(at("2031-07-01T09:00:00Z"))));
        assert!(!tour.is_booked_for(&three_days, Some(at("2031-07-02T08:00:00Z"))));
        let pass = time(
            "2031-07-01T00:00:00+01:00",
            &json!({"localDateTimeEnd": "2031-07-04T00:00:00+01:00", "allDay": true}),
        );
        assert!(tour.is_booked_for(&pass, Some(at("2031-07-01T08:00:00Z"))));
        assert!(!tour.is_booked_for(&pass, Some(at("2031-07-02T08:00:00Z"))));
    }

    #[test]
    fn the_type_of_a_product_decides_and_only_a_missing_one_is_guessed() {
        let ten = "2031-07-01T10:00:00+01:00";
        let midnight = "2031-07-01T00:00:00+01:00";
        let until_two = json!({"localDateTimeEnd": "2031-07-01T14:00:00+01:00"});
        let mut open = until_two.clone();
        open["openingHours"] = json!([{"from": "09:00", "to": "17:00"}]);
        let all_day = json!({"allDay": true});
        // Whether 13:30 is booked with START_TIME, with OPENING_HOURS, and without a type.
        for (start, more, expected) in [
            (ten, &until_two, [false, true, false]),
            (ten, &open, [false, true, true]),
            (ten, &all_day, [false, true, true]),
            (midnight, &all_day, [true, true, true]),
            (midnight, &open, [false, true, true]),
            ("2031-06-30T23:00:00Z", &all_day, [true, true, true]),
            ("2031-07-01T00:00:00Z", &all_day, [false, true, true]),
        ] {
            let is_booked =
                [json!("START_TIME"), json!("OPENING_HOURS"), Value::Null].map(|kind| {
                    let item = item(|p| p["availabilityType"] = kind.clone()).unwrap();
                    chosen(&item, &[time(start, more)], "2031-07-01T13:30:00+01:00").is_ok()
                });
            assert_eq!(is_booked, expected, "{start} {more}");
        }
        let nowhere = item(|p| p["timeZone"] = Value::Null).unwrap();
        let day = [time(midnight, &all_day)];
        let is_booked = ["2031-07-01T22:59:00Z", "2031-07-01T23:00:00Z"]
            .map(|starts_at| chosen(&nowhere, &day, starts_at).is_ok());
        assert_eq!(is_booked, [true, false]);
    }

    #[test]
    fn a_day_or_its_opening_hours_are_booked_where_there_are_no_start_times() {
        let museum = item(|p| p["availabilityType"] = json!("OPENING_HOURS")).unwrap();
        let found = times(&["2031-06-30T00:00:00+01:00", "2031-07-01T00:00:00+01:00"]);
        assert_eq!(
            chosen(&museum, &found, "2031-06-30T23:30:00Z").as_deref(),
            Ok("2031-07-01T00:00:00+01:00")
        );
        let refused = chosen(&museum, &found, "2031-07-05T12:00:00Z").unwrap_err();
        assert_eq!(refused, "This item cannot be booked for 2031-07-05T13:00:00+01:00.");
        let slot = |start: &str, end: &str| time(start, &json!({"localDateTimeEnd": end}));
        let nine = "2031-07-01T09:00:00+01:00";
        let one = "2031-07-01T13:00:00+01:00";
        let slots = [slot(nine, one), slot(one, "2031-07-01T17:00:00+01:00")];
        for (starts_at, expected) in [
            (nine, Some(nine)),
            (one, Some(one)),
            ("2031-07-01T14:30:00+01:00", Some(one)),
            ("2031-07-01T18:00:00+01:00", None),
        ] {
            assert_eq!(chosen(&museum, &slots, starts_at).ok().as_deref(), expected, "{starts_at}");
        }
        let voucher = item(|p| p["availabilityRequired"] = json!(false)).unwrap();
        assert_eq!(voucher.date_range_to_query(None), Ok(None));
    }

    #[test]
    fn a_quantity_must_fit() {
        let tour = item(|_| {}).unwrap();
        assert_eq!(
            [1, 2, 7, 8].map(|n| tour.check_quantity(n).err().and_then(|r| r.reason)),
            [Some(Reason::Other), None, None, Some(Reason::TooMany)]
        );
        let start = "2031-07-01T10:00:00+01:00";
        let refused = |more: Value, total, wanted| {
            let found = [time(start, &more)];
            tour.choose_availability(&found, at(start), RequestedUnits { total, more: wanted })
                .err()
                .and_then(|refusal| refusal.reason)
        };
        for (more, total, wanted, expected) in [
            (json!({}), 3, 3, None),
            (json!({}), 4, 4, Some(Reason::TooMany)),
            (json!({}), 9, 3, None),
            (json!({"vacancies": 0}), 3, 3, Some(Reason::SoldOut)),
            (json!({"available": false}), 3, 3, Some(Reason::SoldOut)),
            (json!({"status": "SOLD_OUT"}), 3, 3, Some(Reason::SoldOut)),
            (json!({"status": "CLOSED"}), 3, 3, Some(Reason::NotAvailable)),
            (json!({"maxUnits": 3}), 4, 1, Some(Reason::TooMany)),
            (json!({"maxUnits": 3}), 3, 3, None),
            (json!({"status": "FREESALE", "vacancies": 0}), 3, 3, None),
        ] {
            assert_eq!(refused(more.clone(), total, wanted), expected, "{more} {total}");
        }
    }
}
