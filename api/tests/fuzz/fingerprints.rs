//! Fingerprints: all spellings of one request have the same one, and different requests have
//! different ones.

use super::runner::fuzz;
use api::body::parse_strict;
use api::idempotency::fingerprint::{canonical, fingerprints};
use api::reservations::fields::{Change, Creation, change, creation};
use chrono::{DateTime, FixedOffset, SecondsFormat};
use entity::extras::{Contact, Extras};
use entity::key::{Fingerprint, Operation};
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use proptest::prelude::*;
use serde_json::json;

/// Uses few values, so that two requests are often equal or differ in one field only.
fn text() -> impl Strategy<Value = String> {
    prop_oneof![
        prop::sample::select(vec![
            "A",
            "B",
            "a",
            "e\u{301}",
            "\u{e9}",
            "\u{1f600}/\"\\",
            "\u{7f}\u{1}",
            "1"
        ])
        .prop_map(str::to_owned),
        "[^\0]{1,20}"
    ]
}

fn instant() -> impl Strategy<Value = Timestamp> {
    let first = -62_100_000_000_000_000_i64;
    prop_oneof![0..3_i64, first..253_300_000_000_000_000, (0..1000_i64).prop_map(|s| s * 1_000_000)]
        .prop_map(|micros| Timestamp::from_micros(micros).unwrap())
}

fn details() -> impl Strategy<Value = Details> {
    let period = (prop::option::of(instant()), prop::option::of(instant()));
    let reference = prop::option::of("[^\\p{Cc}]{1,20}");
    (
        text(),
        prop_oneof![1..4_i32, 1..=i32::MAX],
        text(),
        period,
        prop::option::of(prop_oneof![Just(String::new()), text()]),
        reference,
    )
        .prop_map(
            |(item_code, quantity, reserved_by, (starts_at, ends_at), note, client_reference)| {
                let ends_at = ends_at.filter(|end| starts_at.is_none_or(|begin| begin < *end));
                Details {
                    item_code,
                    quantity,
                    reserved_by,
                    starts_at,
                    ends_at,
                    note,
                    client_reference,
                }
            },
        )
}

fn extras() -> impl Strategy<Value = Extras> {
    let email = prop::option::of("[abé]@[ab]");
    let phone = prop::option::of("[+0-1 ]{1,3}");
    // UTF-8 and UTF-16 sort the last two characters differently.
    let metadata = prop::collection::btree_map("[aA/\u{ff21}\u{1f600}]{1,2}", text(), 0..4);
    let some = (email, phone, metadata).prop_map(|(email, phone, metadata)| {
        let has_contact = email.is_some() || phone.is_some();
        Extras { contact: has_contact.then_some(Contact { email, phone }), metadata }
    });
    prop_oneof![1 => Just(Extras::NONE), 2 => some]
}

fn creations() -> impl Strategy<Value = Creation> {
    (details(), extras()).prop_map(|(details, extras)| Creation { details, extras })
}

/// A way to write a request. None of it may affect the fingerprint.
#[derive(Clone, Debug)]
struct Spelling {
    turn: usize,
    space: String,
    escape: bool,
    nulls: bool,
    offset_minutes: i32,
    beyond_micros: String,
}

fn spelling() -> impl Strategy<Value = Spelling> {
    (0..6_usize, "[ \t\r\n]{0,3}", any::<bool>(), any::<bool>(), -1439..=1439_i32, "[0-9]{0,9}")
        .prop_map(|(turn, space, escape, nulls, offset_minutes, beyond_micros)| Spelling {
            turn,
            space,
            escape,
            nulls,
            offset_minutes,
            beyond_micros,
        })
}

impl Spelling {
    fn text(&self, text: &str) -> String {
        if self.escape {
            let units: String = text.encode_utf16().map(|unit| format!("\\u{unit:04x}")).collect();
            format!("\"{units}\"")
        } else {
            json!(text).to_string()
        }
    }

    fn instant(&self, at: Timestamp) -> String {
        let offset = FixedOffset::east_opt(self.offset_minutes * 60).unwrap();
        let local = DateTime::from_timestamp_micros(at.micros())
            .unwrap()
            .with_timezone(&offset)
            .to_rfc3339_opts(SecondsFormat::Micros, false);
        // The offset must not move the date beyond a four-digit year.
        let local = if local.starts_with(['+', '-']) { at.to_string() } else { local };
        let digits = local.find('.').map_or(local.len(), |dot| dot + 7);
        if digits < local.len() {
            self.text(&format!("{}{}{}", &local[..digits], self.beyond_micros, &local[digits..]))
        } else {
            self.text(&local)
        }
    }

    /// Writes the fields as a JSON object.
    fn write(&self, mut fields: Vec<(&str, String)>) -> String {
        let n = fields.len().max(1);
        fields.rotate_left(self.turn % n);
        let space = &self.space;
        let fields: Vec<_> = fields
            .iter()
            .map(|(name, value)| format!("{space}{}{space}:{space}{value}{space}", self.text(name)))
            .collect();
        format!("{space}{{{}}}{space}", fields.join(","))
    }

    fn contact(&self, Contact { email, phone }: &Contact) -> String {
        let mut fields = Vec::new();
        for (name, value) in [("email", email), ("phone", phone)] {
            match value {
                Some(value) => fields.push((name, self.text(value))),
                None if self.nulls => fields.push((name, "null".to_owned())),
                None => {}
            }
        }
        self.write(fields)
    }

    fn create(&self, Creation { details, extras }: &Creation) -> String {
        let null = || self.nulls.then(|| "null".to_owned());
        let metadata = if extras.metadata.is_empty() {
            null()
        } else {
            let pairs =
                extras.metadata.iter().map(|(name, value)| (name.as_str(), self.text(value)));
            Some(self.write(pairs.collect()))
        };
        let fields = [
            ("contact", extras.contact.as_ref().map(|contact| self.contact(contact)).or_else(null)),
            ("metadata", metadata),
            ("item_code", Some(self.text(&details.item_code))),
            ("quantity", Some(details.quantity.to_string())),
            ("reserved_by", Some(self.text(&details.reserved_by))),
            ("starts_at", details.starts_at.map(|at| self.instant(at)).or_else(null)),
            ("ends_at", details.ends_at.map(|at| self.instant(at)).or_else(null)),
            ("note", details.note.as_ref().map(|note| self.text(note)).or_else(null)),
            (
                "client_reference",
                details
                    .client_reference
                    .as_ref()
                    .map(|reference| self.text(reference))
                    .or_else(null),
            ),
        ];
        self.write(fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect())
    }

    fn change(&self, change: &Change) -> String {
        let or_null = |value: Option<String>| value.unwrap_or_else(|| "null".to_owned());
        let fields = [
            ("quantity", change.quantity.map(|quantity| quantity.to_string())),
            ("starts_at", change.starts_at.map(|at| or_null(at.map(|at| self.instant(at))))),
            ("ends_at", change.ends_at.map(|at| or_null(at.map(|at| self.instant(at))))),
            (
                "note",
                change.note.as_ref().map(|note| or_null(note.as_ref().map(|note| self.text(note)))),
            ),
        ];
        self.write(fields.into_iter().filter_map(|(name, value)| Some((name, value?))).collect())
    }
}

fn of_create(text: &str) -> (Creation, Fingerprint) {
    let request = creation(&parse_strict(text.as_bytes()).unwrap())
        .unwrap_or_else(|faults| panic!("{faults:?}: {text}"));
    let fingerprint = fingerprints(Operation::Create, None, &request.canonical())[0];
    (request, fingerprint)
}

fn of_change(id: &str, text: &str) -> (Change, Fingerprint) {
    let change = change(&parse_strict(text.as_bytes()).unwrap())
        .unwrap_or_else(|faults| panic!("{faults:?}: {text}"));
    let fingerprint = fingerprints(Operation::Change, Some(id), &canonical(&change))[0];
    (Change { doubtful_nulls: Vec::new(), ..change }, fingerprint)
}

fn changes() -> impl Strategy<Value = Change> {
    let field = |keep: bool| keep;
    (details(), any::<[bool; 4]>(), any::<[bool; 4]>()).prop_filter_map(
        "nothing to change",
        move |(details, present, cleared)| {
            let change = Change {
                quantity: field(present[0]).then_some(details.quantity),
                starts_at: present[1].then(|| details.starts_at.filter(|_| !cleared[1])),
                ends_at: present[2].then(|| details.ends_at.filter(|_| !cleared[2])),
                note: present[3].then(|| details.note.filter(|_| !cleared[3])),
                ..Change::default()
            };
            (change != Change::default()).then_some(change)
        },
    )
}

#[test]
fn only_equal_requests_have_equal_fingerprints() {
    fuzz(
        "fingerprints-create",
        (creations(), creations(), 0..10_usize, spelling(), spelling()),
        |(one, other, field, spelling, other_spelling)| {
            let (read, fingerprint) = of_create(&spelling.create(&one));
            prop_assert_eq!(&read, &one);
            prop_assert_eq!(of_create(&other_spelling.create(&one)), (read, fingerprint));
            // The second request differs completely or only in some fields.
            let mut near = one.clone();
            match field {
                0 => near.details.item_code = other.details.item_code,
                1 => near.details.quantity = other.details.quantity,
                2 => near.details.reserved_by = other.details.reserved_by,
                3 => near.details.note = other.details.note,
                4 => {
                    (near.details.starts_at, near.details.ends_at) = (other.details.starts_at, None)
                }
                5 => {
                    (near.details.item_code, near.details.reserved_by) =
                        (one.details.reserved_by.clone(), one.details.item_code.clone())
                }
                6 => near.extras.contact = other.extras.contact,
                7 => near.extras.metadata = other.extras.metadata,
                _ => near = other,
            }
            let (_, near_fingerprint) = of_create(&other_spelling.create(&near));
            prop_assert_eq!(near == one, near_fingerprint == fingerprint, "{:?}", near);
            Ok(())
        },
    );
}

#[test]
fn only_equal_changes_have_equal_fingerprints() {
    let ids = || {
        prop::sample::select(vec![
            "01900000-0000-7000-8000-000000000000",
            "01900000-0000-7000-8000-000000000001",
        ])
    };
    fuzz(
        "fingerprints-change",
        (changes(), changes(), ids(), ids(), spelling(), spelling()),
        |(one, other, id, other_id, spelling, other_spelling)| {
            let (read, fingerprint) = of_change(id, &spelling.change(&one));
            prop_assert_eq!(&read, &one);
            prop_assert_eq!(of_change(id, &other_spelling.change(&one)), (read, fingerprint));
            for (near, near_id) in [(&other, id), (&one, other_id)] {
                let (_, near_fingerprint) = of_change(near_id, &other_spelling.change(near));
                prop_assert_eq!(
                    (near, near_id) == (&one, id),
                    near_fingerprint == fingerprint,
                    "{:?} of {}",
                    near,
                    near_id
                );
            }
            Ok(())
        },
    );
}
