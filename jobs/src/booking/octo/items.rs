//! The file `OCTO_ITEMS`: what each `item_code` books.

use std::collections::BTreeMap;
use std::path::Path;

use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use serde::Deserialize;

use super::messages::Booking;
use super::time;
use crate::booking::is_same_id;
use crate::booking::zone::Zone;
use crate::process::text_file;

/// The items by their `item_code`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Items(pub(super) BTreeMap<String, Item>);

/// `quantity` units of one option of a product.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Item {
    /// `productId`
    pub product: String,
    /// `optionId`
    pub option: String,
    /// `unitId`
    pub unit: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    items: BTreeMap<String, Item>,
}

impl Items {
    /// Whether the booking shows another product or option than this item, or only other units.
    pub(super) fn is_other(&self, item_code: &str, booking: &Booking) -> bool {
        let Some(item) = self.0.get(item_code) else { return false };
        let differs = |shown: Option<&str>, id: &str| shown.is_some_and(|it| !is_same_id(it, id));
        let units = booking.active_units();
        differs(booking.product_id.as_deref(), &item.product)
            || differs(booking.option_id.as_deref(), &item.option)
            || (!units.is_empty() && units.iter().all(|it| !is_same_id(&it.unit_id, &item.unit)))
    }

    /// Returns what the reservation of this booking would say; `None` if no item books the same, or
    /// the booking shows too little. `time_zone` finds that of an `item_code`.
    pub(super) fn reservation_details(
        &self,
        booking: &Booking,
        time_zone: impl Fn(&str) -> Option<Zone>,
    ) -> Option<Details> {
        let units = booking.active_units();
        let is = |shown: Option<&str>, id: &str| shown.is_some_and(|shown| is_same_id(shown, id));
        let is_booked = |item: &Item| {
            is(booking.product_id.as_deref(), &item.product)
                && is(booking.option_id.as_deref(), &item.option)
                && is(units.first().map(|unit| &*unit.unit_id), &item.unit)
        };
        let item_code = self.0.iter().find(|(_, item)| is_booked(item))?.0;
        // A time that cannot be read must not be left out.
        let starts_at = match booking.booked_availability().local_date_time_start {
            Some(text) => Some(
                Timestamp::from_micros(
                    time::read(&text, time_zone(item_code).as_ref())?.timestamp_micros(),
                )
                .ok()?,
            ),
            None => None,
        };
        Some(Details {
            client_reference: None,
            item_code: item_code.clone(),
            quantity: i32::try_from(units.len()).ok()?,
            reserved_by: booking.contact.as_ref()?.full_name.clone()?,
            starts_at,
            ends_at: None,
            note: booking.notes.clone().flatten(),
        })
    }

    /// Returns the other codes that book the same unit.
    pub(super) fn aliases(&self, item_code: &str) -> Vec<String> {
        let Some(item) = self.0.get(item_code) else { return Vec::new() };
        let is_alias = |(code, other): &(&String, &Item)| {
            *code != item_code
                && is_same_id(&other.product, &item.product)
                && is_same_id(&other.option, &item.option)
                && is_same_id(&other.unit, &item.unit)
        };
        self.0.iter().filter(is_alias).map(|(code, _)| code.clone()).collect()
    }

    /// Every `item_code`.
    pub fn codes(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Reads the file.
    ///
    /// # Errors
    /// One line that names the file and the line of the mistake.
    pub fn read(path: &Path) -> Result<Self, String> {
        let named = |error: String| format!("OCTO_ITEMS ({}): {error}", path.display());
        let bytes = program::settings_file::read(path).map_err(|error| named(error.to_string()))?;
        let text = text_file::decode(&bytes, encoding_rs::UTF_8)
            .map_err(|error| named(format!("{error}; save the file as UTF-8")))?;
        Self::parse(&text).map_err(named)
    }

    /// Reads the text of the file.
    ///
    /// # Errors
    /// One line that names the line of the mistake.
    pub fn parse(text: &str) -> Result<Self, String> {
        let File { items } = toml::from_str(text).map_err(|error| {
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            let line = 1 + before.matches('\n').count();
            let message = match code_with_dot(text) {
                Some(code) => format!("the dot in {code} needs quotes: [items.\"{code}\"]"),
                None => error.message().replace('\n', " "),
            };
            format!("line {line}: {message}{}", text_file::show_hidden_characters(text, line))
        })?;
        if items.is_empty() {
            return Err("there is no [items.ITEM_CODE]".into());
        }
        Ok(Self(items))
    }
}

/// Finds an `item_code` such as `ROOM.101` without quotes, which TOML reads as a table `101` in a
/// table `ROOM`.
fn code_with_dot(text: &str) -> Option<String> {
    let file: toml::Table = toml::from_str(text).ok()?;
    let inner = |table: &toml::Table| {
        table.iter().find_map(|(name, value)| Some((name.clone(), value.as_table()?.clone())))
    };
    file.get("items")?.as_table()?.iter().find_map(|(first, item)| {
        let (next, mut table) = inner(item.as_table()?)?;
        let mut code = format!("{first}.{next}");
        while let Some((next, deeper)) = inner(&table) {
            code = format!("{code}.{next}");
            table = deeper;
        }
        Some(code)
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;

    const TOUR: &str = "[items.TOUR]\nproduct = \"p\"\noption = \"o\"\nunit = \"u\"\n";

    #[test]
    fn an_error_is_one_line_that_names_its_place() {
        assert_eq!(
            Items::parse(TOUR).unwrap().0["TOUR"],
            Item { product: "p".into(), option: "o".into(), unit: "u".into() }
        );
        for (text, line) in [
            ("", "there is no [items.ITEM_CODE]".to_owned()),
            (&TOUR.replace("unit = \"u\"\n", ""), "line 1: missing field `unit`".into()),
            (
                &TOUR.replace("unit", "units"),
                "line 4: unknown field `units`, expected one of `product`, `option`, `unit`".into(),
            ),
            (
                &TOUR.replace("\"p\"", "7"),
                "line 2: invalid type: integer `7`, expected a string".into(),
            ),
            (&format!("{TOUR}{TOUR}"), "line 5: duplicate key".into()),
            (
                &TOUR.replace("TOUR", "ROOM.101"),
                "line 1: the dot in ROOM.101 needs quotes: [items.\"ROOM.101\"]".into(),
            ),
            (
                &format!("{TOUR}{}", TOUR.replace("TOUR", "A.B.C")),
                "line 5: the dot in A.B.C needs quotes: [items.\"A.B.C\"]".into(),
            ),
        ] {
            assert_eq!(Items::parse(text), Err(line), "{text}");
        }
        let missing = Items::read(Path::new("/nowhere/items.toml")).unwrap_err();
        assert_eq!(
            missing,
            "OCTO_ITEMS (/nowhere/items.toml): No such file or directory (os error 2)"
        );
        let spaced = Items::parse(&TOUR.replace("unit =", "unit\u{a0}=")).unwrap_err();
        assert!(spaced.starts_with("line 4: "), "{spaced}");
    }

    #[test]
    fn a_file_is_read_as_editors_save_it() {
        let folder = tempfile::tempdir().unwrap();
        let read = |bytes: &[u8]| {
            std::fs::write(folder.path().join("items.toml"), bytes).unwrap();
            Items::read(&folder.path().join("items.toml"))
        };
        let text = TOUR.replace("TOUR", "\"Führung\"");
        let items = Items::parse(&TOUR.replace("TOUR", "\"Führung\""));
        let utf_16 = text.encode_utf16().flat_map(u16::to_le_bytes);
        for bytes in [
            format!("\u{feff}{text}").into_bytes(),
            text.replace('\n', "\r\n").into_bytes(),
            [0xff, 0xfe].into_iter().chain(utf_16).collect(),
        ] {
            assert_eq!(read(&bytes), items, "{}", String::from_utf8_lossy(&bytes));
        }
        assert!(
            read(b"# Tours\n[items.\"F\xfchrung\"]")
                .unwrap_err()
                .ends_with("line 2 is not UTF-8; save the file as UTF-8")
        );
    }

    #[test]
    fn a_booking_becomes_a_reservation_only_of_its_own_item() {
        let items = "[items.OTHER]\nproduct = \"p\"\noption = \"o\"\nunit = \
             \"child\"\n[items.TOUR]\nproduct = \"p\"\noption = \"o\"\nunit = \"adult\"";
        let items = Items::parse(items).unwrap();
        let booking = |product: &str, option: &str, unit: &str| {
            let unit = serde_json::json!({"uuid": "u", "unitId": unit, "status": "CONFIRMED"});
            let booking = serde_json::json!({"id": "OC-1", "uuid": "b", "status": "CONFIRMED",
                "productId": product, "optionId": option,
                "unitItems": [unit, unit], "contact": {"fullName": "taro"}, "notes": "window",
                "availability": {"localDateTimeStart": "2031-07-01T10:00:00+01:00"}});
            items.reservation_details(&serde_json::from_value(booking).unwrap(), |_| None)
        };
        let details = booking("p", "o", "adult").unwrap();
        assert_eq!(
            (&*details.item_code, details.quantity, &*details.reserved_by),
            ("TOUR", 2, "taro")
        );
        assert_eq!(details.note.as_deref(), Some("window"));
        assert_eq!(details.starts_at, Timestamp::parse("2031-07-01T09:00:00Z").ok());
        for other in
            [booking("x", "o", "adult"), booking("p", "x", "adult"), booking("p", "o", "x")]
        {
            assert_eq!(other, None);
        }
    }
}
