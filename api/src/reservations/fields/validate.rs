//! Reads and validates the fields of a create or change body. The limits are in
//! `docs/reference/http-api.md#reservations`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use entity::extras::{Contact, Extras};
use entity::tables::reservation::{Details, client_reference};
use entity::timestamp::Timestamp;
use poem_openapi::registry::Registry;
use poem_openapi::types::Type;
use serde_json::{Map, Value};

use super::{
    CLEARABLE, Change, ChangeReservationBody, CreateReservationBody, Creation, NewContactBody,
};
use crate::body::to_field;
use crate::problem::{FieldError, MAX_ERRORS};

// Longest texts, in Unicode characters.
pub(super) const ITEM_CODE_MAX: usize = 64;
pub(super) const RESERVED_BY_MAX: usize = 128;
pub(super) const NOTE_MAX: usize = 1000;
/// RFC 5321, section 4.5.3.1.3.
pub(super) const EMAIL_MAX: usize = 254;
pub(super) const PHONE_MAX: usize = 32;
const METADATA_NAME_MAX: usize = 40;
pub(super) const METADATA_VALUE_MAX: usize = 500;

pub(super) const METADATA_PAIRS_MAX: usize = 50;

const UNKNOWN_FIELD: &str = "this request has no such member";
const UNKNOWN_IN_CREATION: &str = "this request has no such member; put a phone number or an email \
                                   address in contact, and data of your own in metadata";

// A field that the document lacks is refused.
static CREATE_FIELDS: LazyLock<Vec<&str>> = LazyLock::new(fields_of::<CreateReservationBody>);
static CONTACT_FIELDS: LazyLock<Vec<&str>> = LazyLock::new(fields_of::<NewContactBody>);
static CHANGE_FIELDS: LazyLock<Vec<&str>> = LazyLock::new(fields_of::<ChangeReservationBody>);

fn fields_of<Schema: Type>() -> Vec<&'static str> {
    Registry::new()
        .create_fake_schema::<Schema>()
        .properties
        .into_iter()
        .map(|(name, _)| name)
        .collect()
}

/// Validates the body of `POST /reservations`. An optional field may be absent or null; both mean
/// the same.
///
/// # Errors
/// Every error in the body; the list is never empty.
pub fn creation(value: &Value) -> Result<Creation, Vec<FieldError>> {
    let mut fields = FieldReader::with_message(value, &CREATE_FIELDS, UNKNOWN_IN_CREATION)?;
    let item_code = fields.required("item_code", |v| text(v, 1, ITEM_CODE_MAX));
    let quantity = fields.required("quantity", quantity);
    let reserved_by = fields.required("reserved_by", |v| text(v, 1, RESERVED_BY_MAX));
    let starts_at = fields.nullable("starts_at", parse_timestamp).flatten();
    let ends_at = fields.nullable("ends_at", parse_timestamp).flatten();
    let note = fields.nullable("note", |v| text(v, 0, NOTE_MAX)).flatten();
    let reference = fields
        .nullable("client_reference", |v| client_reference(v.as_str().unwrap_or_default()))
        .flatten();
    let extras = Extras {
        contact: fields.object("contact", contact),
        metadata: fields.object("metadata", metadata),
    };
    fields.check_period(starts_at, ends_at);
    match (item_code, quantity, reserved_by) {
        (Some(item_code), Some(quantity), Some(reserved_by)) if fields.errors.is_empty() => {
            Ok(Creation {
                details: Details {
                    item_code,
                    quantity,
                    reserved_by,
                    starts_at,
                    ends_at,
                    note,
                    client_reference: reference,
                },
                extras,
            })
        }
        _ => Err(fields.errors),
    }
}

/// Reads a body that has only `client_reference`.
pub(super) fn order_number(value: &Value) -> Result<String, Vec<FieldError>> {
    let mut fields = FieldReader::of(value, &["client_reference"])?;
    let number =
        fields.required("client_reference", |v| client_reference(v.as_str().unwrap_or_default()));
    number.filter(|_| fields.errors.is_empty()).ok_or(fields.errors)
}

/// Like [`creation`], for a body that may have no extras.
///
/// # Errors
/// Every error in the body; the list is never empty.
pub(crate) fn create(value: &Value) -> Result<Details, Vec<FieldError>> {
    let Creation { details, extras } = creation(value)?;
    if extras.is_empty() {
        Ok(details)
    } else {
        Err(vec![FieldError::new("", "this request has no contact or metadata")])
    }
}

/// Generated clients send an empty object for a contact that was not set, so that means none.
fn contact(value: &Value) -> Result<Option<Contact>, Vec<FieldError>> {
    let mut fields = FieldReader::of(value, &CONTACT_FIELDS)?;
    let email = fields.nullable("email", email).flatten();
    let contact = Contact {
        email,
        phone: fields.nullable("phone", |v| single_line_text(v, PHONE_MAX)).flatten(),
    };
    if fields.errors.is_empty() {
        Ok(Some(contact).filter(|contact| *contact != Contact::default()))
    } else {
        Err(fields.errors)
    }
}

fn metadata(value: &Value) -> Result<BTreeMap<String, String>, Vec<FieldError>> {
    let object = value.as_object().filter(|object| object.len() <= METADATA_PAIRS_MAX);
    let object = object.ok_or_else(|| {
        vec![FieldError::new(
            "",
            format!("must be an object of at most {METADATA_PAIRS_MAX} strings"),
        )]
    })?;
    let mut fields = FieldReader { object, errors: Vec::new() };
    let pairs = object.keys().filter_map(|name| {
        let value = fields.optional(name, |value| {
            single_line_text(&name.as_str().into(), METADATA_NAME_MAX)
                .map_err(|rule| format!("its name {rule}"))?;
            text(value, 0, METADATA_VALUE_MAX)
        });
        Some((name.clone(), value?))
    });
    let pairs = pairs.collect();
    if fields.errors.is_empty() { Ok(pairs) } else { Err(fields.errors) }
}

/// Validates the body of `PATCH /reservations/{id}`. An absent field keeps its value. Null clears
/// it, and so does its name in `clear`.
///
/// If only one end of the period changes, call [`check_period`] again with the other end from the
/// reservation.
///
/// # Errors
/// Every error in the body; the list is never empty. A body that changes nothing is an error too.
pub fn change(value: &Value) -> Result<Change, Vec<FieldError>> {
    let mut fields = FieldReader::of(value, &CHANGE_FIELDS)?;
    let clear = fields.nullable("clear", fields_to_clear).flatten().unwrap_or_default();
    // An SDK that sends null for unset fields always names all of them.
    let names_all = CLEARABLE.iter().all(|name| fields.object.contains_key(*name));
    let is_doubtful = |name: &&str| names_all && value[*name].is_null() && !clear.contains(name);
    let change = Change {
        quantity: fields.optional("quantity", quantity),
        starts_at: fields.clearable("starts_at", &clear, parse_timestamp),
        ends_at: fields.clearable("ends_at", &clear, parse_timestamp),
        note: fields.clearable("note", &clear, |v| text(v, 0, NOTE_MAX)),
        doubtful_nulls: CLEARABLE.into_iter().filter(is_doubtful).collect(),
    };
    fields.check_period(change.starts_at.flatten(), change.ends_at.flatten());
    if fields.errors.is_empty() && change == Change::default() {
        fields.report_error("", "the body changes nothing; it needs at least one member");
    }
    if fields.errors.is_empty() { Ok(change) } else { Err(fields.errors) }
}

fn fields_to_clear(value: &Value) -> Result<Vec<&'static str>, String> {
    let known = |name: &Value| CLEARABLE.into_iter().find(|known| name == known);
    let names = value.as_array().and_then(|names| names.iter().map(known).collect());
    names.ok_or_else(|| format!("must be a list with any of {}", Value::from(CLEARABLE)))
}

/// Checks that a period ends after it starts. Either end may be open.
///
/// # Errors
/// An error at `/ends_at`.
pub(crate) fn check_period(
    starts: Option<Timestamp>,
    ends: Option<Timestamp>,
) -> Result<(), FieldError> {
    match (starts, ends) {
        (Some(starts), Some(ends)) if ends <= starts => {
            Err(FieldError::new("/ends_at", "must be after starts_at"))
        }
        _ => Ok(()),
    }
}

/// Reads the fields of one object and collects their errors.
struct FieldReader<'v> {
    object: &'v Map<String, Value>,
    errors: Vec<FieldError>,
}

impl<'v> FieldReader<'v> {
    fn of(value: &'v Value, known: &[&str]) -> Result<Self, Vec<FieldError>> {
        Self::with_message(value, known, UNKNOWN_FIELD)
    }

    fn with_message(
        value: &'v Value,
        known: &[&str],
        if_unknown: &str,
    ) -> Result<Self, Vec<FieldError>> {
        let object =
            value.as_object().ok_or_else(|| vec![FieldError::new("", "must be a JSON object")])?;
        let mut fields = Self { object, errors: Vec::new() };
        for name in object.keys().filter(|name| !known.contains(&name.as_str())) {
            fields.report_error(&to_field(name), if_unknown);
        }
        // Errors in known fields come later and are always reported, however many unknown fields
        // there are.
        fields.errors.truncate(MAX_ERRORS);
        Ok(fields)
    }

    fn required<T>(
        &mut self,
        name: &str,
        read: impl FnOnce(&Value) -> Result<T, String>,
    ) -> Option<T> {
        if !self.object.contains_key(name) {
            self.report_error(&to_field(name), "is required");
        }
        self.optional(name, read)
    }

    /// Reads a field that may be absent, but not null.
    fn optional<T>(
        &mut self,
        name: &str,
        read: impl FnOnce(&Value) -> Result<T, String>,
    ) -> Option<T> {
        match read(self.object.get(name)?) {
            Ok(value) => Some(value),
            Err(detail) => {
                self.report_error(&to_field(name), &detail);
                None
            }
        }
    }

    /// Reads a field that may be absent (`None`) or null (`Some(None)`).
    fn nullable<T>(
        &mut self,
        name: &str,
        read: impl FnOnce(&Value) -> Result<T, String>,
    ) -> Option<Option<T>> {
        match self.object.get(name)? {
            Value::Null => Some(None),
            _ => self.optional(name, read).map(Some),
        }
    }

    /// Like [`Self::nullable`], but a field that is listed in `clear` is null.
    fn clearable<T>(
        &mut self,
        name: &str,
        clear: &[&str],
        read: impl FnOnce(&Value) -> Result<T, String>,
    ) -> Option<Option<T>> {
        if !clear.contains(&name) {
            return self.nullable(name, read);
        }
        if self.object.get(name).is_some_and(|value| !value.is_null()) {
            self.report_error(&to_field(name), "must be absent or null, because `clear` lists it");
        }
        Some(None)
    }

    /// Reads a field that has fields of its own. Absent and null mean the default.
    fn object<T: Default>(
        &mut self,
        name: &str,
        read: impl FnOnce(&Value) -> Result<T, Vec<FieldError>>,
    ) -> T {
        let Some(value) = self.object.get(name).filter(|value| !value.is_null()) else {
            return T::default();
        };
        read(value).unwrap_or_else(|errors| {
            errors.iter().for_each(|error| {
                self.report_error(&format!("{}{}", to_field(name), error.pointer), &error.detail)
            });
            T::default()
        })
    }

    fn check_period(&mut self, starts: Option<Timestamp>, ends: Option<Timestamp>) {
        self.errors.extend(check_period(starts, ends).err());
    }

    fn report_error(&mut self, pointer: &str, detail: &str) {
        self.errors.push(FieldError::new(pointer, detail));
    }
}

fn text(value: &Value, min: usize, max: usize) -> Result<String, String> {
    let fits = |text: &&str| (min..=max).contains(&text.chars().count());
    value
        .as_str()
        .filter(fits)
        .map(str::to_owned)
        .ok_or_else(|| format!("must be a string of {min} to {max} characters"))
}

/// A text that may end up in a header or a line of the booking system.
fn single_line_text(value: &Value, max: usize) -> Result<String, String> {
    let line = text(value, 1, max).ok().filter(|text| !text.contains(char::is_control));
    line.ok_or_else(|| {
        format!("must be a string of 1 to {max} characters, none of them a control character")
    })
}

/// Catches a value in the wrong field. The booking system decides which addresses it takes.
fn email(value: &Value) -> Result<String, String> {
    // A space at either end is invisible in a form, so the message names it.
    if value.as_str().is_some_and(|address| address.contains(char::is_whitespace)) {
        return Err("must be an e-mail address without a space or other white space, also at its \
             start or end"
            .into());
    }
    let has_both_parts = |address: &str| {
        address
            .rsplit_once('@')
            .is_some_and(|(local, domain)| !local.is_empty() && !domain.is_empty())
    };
    let address = single_line_text(value, EMAIL_MAX).ok().filter(|address| has_both_parts(address));
    address.ok_or_else(|| {
        format!(
            "must be an e-mail address of at most {EMAIL_MAX} characters, such as \
             hanako@example.com"
        )
    })
}

/// Accepts integer literals only: for `serde_json`, `1.0`, `1e0` and `-0` are floating-point
/// numbers.
fn quantity(value: &Value) -> Result<i32, String> {
    value.as_i64().and_then(|n| i32::try_from(n).ok()).filter(|n| *n >= 1).ok_or_else(|| {
        format!(
            "must be an integer from 1 to {}, written without a fraction or an exponent",
            i32::MAX
        )
    })
}

fn parse_timestamp(value: &Value) -> Result<Timestamp, String> {
    let time = value.as_str().and_then(|text| entity::spelling::time(text).ok()).ok_or(
        "must be an RFC 3339 date-time with an offset in hours and minutes, such as \
         2030-01-02T10:00:00+09:00",
    )?;
    if time.is_go_zero() {
        return Err(
            "is 0001-01-01T00:00:00Z, which Go and .NET write for an unset time; omit the \
                    field, in Go with `omitzero` or a pointer"
                .into(),
        );
    }
    Ok(time)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use crate::body::parse_strict;
    use serde_json::json;

    fn pointers<T: std::fmt::Debug>(result: Result<T, Vec<FieldError>>) -> Vec<String> {
        result.unwrap_err().into_iter().map(|f| f.pointer).collect()
    }

    fn base(over: &Value) -> Value {
        let mut body = json!({"item_code": "A", "quantity": 1, "reserved_by": "b"});
        body.as_object_mut().unwrap().extend(over.as_object().unwrap().clone());
        body
    }

    #[test]
    fn lengths_count_characters_and_null_means_absent() {
        let body = base(&json!({"item_code": "予".repeat(64), "reserved_by": "約".repeat(128),
                "note": "😀".repeat(1000), "quantity": 2147483647,
            "starts_at": null, "ends_at": "2030-01-02T10:00:00+09:00"}));
        let details = create(&body).unwrap();
        assert_eq!((details.quantity, details.starts_at), (i32::MAX, None));
        assert_eq!(details.ends_at.unwrap().to_string(), "2030-01-02T01:00:00Z");
        assert_eq!(create(&base(&json!({"note": ""}))).unwrap().note.as_deref(), Some(""));
        assert_eq!(create(&base(&json!({"note": null}))), create(&base(&json!({}))));
        assert_eq!(
            create(&base(&json!({"client_reference": "番".repeat(255)}))).unwrap().client_reference,
            Some("番".repeat(255))
        );
        assert_eq!(create(&base(&json!({"client_reference": null}))), create(&base(&json!({}))));
    }

    #[test]
    fn each_error_in_a_create_names_its_field() {
        for (over, want) in [
            (json!({"item_code": ""}), "/item_code"),
            (json!({"item_code": "x".repeat(65)}), "/item_code"),
            (json!({"item_code": null}), "/item_code"),
            (json!({"reserved_by": ""}), "/reserved_by"),
            (json!({"reserved_by": "x".repeat(129)}), "/reserved_by"),
            (json!({"note": "x".repeat(1001)}), "/note"),
            (json!({"note": 5}), "/note"),
            (json!({"client_reference": ""}), "/client_reference"),
            (json!({"client_reference": 17}), "/client_reference"),
            (json!({"client_reference": "x".repeat(256)}), "/client_reference"),
            (json!({"client_reference": "a\tb"}), "/client_reference"),
            (json!({"client_reference": "a\u{85}"}), "/client_reference"),
            (json!({"extra/": 1}), "/extra~1"),
            (json!({"starts_at": "2030-01-02"}), "/starts_at"),
            (json!({"starts_at": 1}), "/starts_at"),
            (
                json!({
                    "starts_at": "2030-01-02T10:00:00Z", "ends_at": "2030-01-02T19:00:00+09:00"
                }),
                "/ends_at",
            ),
        ] {
            assert_eq!(pointers(create(&base(&over))), [want], "{over}");
        }
        for literal in [
            "1.0",
            "1e0",
            "10E-1",
            "\"1\"",
            "0",
            "-1",
            "-0",
            "null",
            "true",
            "[1]",
            "2147483648",
            "18446744073709551617",
            "1e300",
        ] {
            let value = parse_strict(
                format!("{{\"item_code\":\"A\",\"reserved_by\":\"b\",\"quantity\":{literal}}}")
                    .as_bytes(),
            )
            .unwrap();
            assert_eq!(pointers(create(&value)), ["/quantity"], "{literal}");
        }
        for value in [json!(null), json!([]), json!("x"), json!(1), json!([base(&json!({}))])] {
            assert_eq!(pointers(create(&value)), [""]);
        }
    }

    #[test]
    fn contact_and_metadata_have_limits() {
        let pairs = |count: usize| -> Value {
            (0..count).map(|n| (format!("{n:字>40}"), json!("値".repeat(500)))).collect()
        };
        let email = |length: usize| format!("{}@b", "a".repeat(length - 2));
        let largest = json!({
            "contact": {"email": email(254), "phone": "０".repeat(32)}, "metadata": pairs(50)
        });
        assert_eq!(json!(creation(&base(&largest)).unwrap().extras), largest);
        assert!(create(&base(&largest)).is_err(), "they are never dropped silently");
        for wrong in ["", "a", "@b", "a@", "a b@c", "a@b\r\n", &email(255)] {
            assert_eq!(
                pointers(creation(&base(&json!({"contact": {"email": wrong}})))),
                ["/contact/email"],
                "{wrong}"
            );
        }
        for (over, want) in [
            (json!({"contact": "a@b"}), "/contact"),
            (json!({"contact": {"phone": 110}}), "/contact/phone"),
            (json!({"contact": {"phone": ""}}), "/contact/phone"),
            (json!({"contact": {"phone": "1\n"}}), "/contact/phone"),
            (json!({"contact": {"phone": "1".repeat(33)}}), "/contact/phone"),
            (json!({"metadata": []}), "/metadata"),
            (json!({"metadata": pairs(51)}), "/metadata"),
            (json!({"metadata": {"a": null}}), "/metadata/a"),
            (json!({"metadata": {"a": {"b": "c"}}}), "/metadata/a"),
            (json!({"metadata": {"a": "x".repeat(501)}}), "/metadata/a"),
            (json!({"metadata": {"": "x"}}), "/metadata/"),
            (json!({"metadata": {"a\n": "x"}}), "/metadata/a\n"),
            (json!({"metadata": {"x".repeat(41): "x"}}), &format!("/metadata/{}", "x".repeat(41))),
        ] {
            assert_eq!(pointers(creation(&base(&over))), [want], "{over}");
        }
    }

    /// Stored fingerprints cover these bytes, and the triggers of the database expect
    /// `client_reference` first.
    #[test]
    fn the_canonical_form_of_extras_never_changes() {
        let extras = json!({
            "client_reference": "o",
            "note": "n",
            "contact": {"phone": "1", "email": "a@b"},
            "metadata": {"ａ": "1", "😀": "2"}
        });
        let canonical = r#"{"client_reference":"o","contact":{"email":"a@b","phone":"1"},"item_code":"A","metadata":{"😀":"2","ａ":"1"},"note":"n","quantity":1,"reserved_by":"b"}"#;
        assert_eq!(str::from_utf8(&creation(&base(&extras)).unwrap().canonical()), Ok(canonical));
    }

    #[test]
    fn all_errors_are_reported_together() {
        let body = json!({"x": 1, "quantity": 0, "note": [], "starts_at": "?", "item_code": "A"});
        assert_eq!(
            pointers(create(&body)),
            ["/x", "/quantity", "/reserved_by", "/starts_at", "/note"]
        );
        assert_eq!(
            create(&json!({"item_code": "A", "quantity": 1})).unwrap_err(),
            [FieldError::new("/reserved_by", "is required")]
        );
        let unknown: Map<String, Value> = (0..100).map(|n| (format!("m{n}"), json!(n))).collect();
        assert_eq!(pointers(create(&Value::Object(unknown))).len(), MAX_ERRORS + 3);
    }

    #[test]
    fn a_change_distinguishes_null_from_absent() {
        let change_of = |body: Value| change(&body);
        assert_eq!(
            change_of(json!({"note": null})).unwrap(),
            Change { note: Some(None), ..Change::default() }
        );
        assert_eq!(
            change_of(json!({"quantity": 2})).unwrap(),
            Change { quantity: Some(2), ..Change::default() }
        );
        for (body, want) in [
            (json!({}), vec![""]),
            (json!({"quantity": null}), vec!["/quantity"]),
            (json!({"clear": []}), vec![""]),
            (json!({"clear": null}), vec![""]),
            (json!({"clear": "note"}), vec!["/clear"]),
            (json!({"clear": ["note", "quantity"]}), vec!["/clear"]),
            (json!({"clear": [null]}), vec!["/clear"]),
            (json!({"clear": ["note"], "note": ""}), vec!["/note"]),
            (json!({"item_code": "A", "reserved_by": "b"}), vec!["/item_code", "/reserved_by"]),
            (
                json!({"starts_at": "2030-01-02T10:00:00Z", "ends_at": "2030-01-02T10:00:00Z"}),
                vec!["/ends_at"],
            ),
        ] {
            assert_eq!(pointers(change_of(body)), want);
        }
        assert!(change_of(json!({"starts_at": null, "ends_at": "2030-01-02T10:00:00Z"})).is_ok());
    }
}
