//! The filters of expressions. None of them turns a missing or absent value into a text or a
//! number.

use base64::Engine as _;
use chrono::format::{Parsed, StrftimeItems};
use chrono::{
    DateTime, Datelike as _, NaiveDate, NaiveDateTime, SecondsFormat, TimeDelta, Timelike as _, Utc,
};
use minijinja::value::{Rest, ValueKind};
use minijinja::{Environment, Error, ErrorKind, State, Value, filters};

use super::language::{filter_error, filter_error_with_input};
use super::{ambiguity, remarks, warnings};
use crate::booking::shown::Day;
use crate::booking::zone::Zone;

/// 9999-12-31T23:59:00Z
const LAST_MINUTE: DateTime<Utc> = match DateTime::from_timestamp(253_402_300_740, 0) {
    Some(last) => last,
    None => DateTime::<Utc>::MAX_UTC,
};

pub(super) const FILTERS: [&str; 19] = [
    "base64",
    "default",
    "first",
    "float",
    "int",
    "join",
    "last",
    "length",
    "lower",
    "pick",
    "pluck",
    "read_time",
    "replace",
    "split",
    "string",
    "time",
    "trim",
    "upper",
    "without",
];

pub(super) fn add_to(language: &mut Environment<'static>) {
    language
        .add_filter("base64", |text: &str| base64::engine::general_purpose::STANDARD.encode(text));
    language.add_filter("default", default);
    language.add_filter("pick", pick);
    language.add_filter("pluck", pluck);
    language.add_filter("first", |value: &Value| filters::first(require_defined(value)?));
    language.add_filter("float", |value: &Value| number(value).map(Value::from));
    language.add_filter("int", int);
    language.add_filter("join", join);
    language.add_filter("last", |value: &Value| filters::last(require_defined(value)?.clone()));
    language.add_filter("length", |state: &State, value: &Value| {
        ambiguity::length(state, require_defined(value)?)
    });
    language.add_filter("lower", |value: &Value| map_text(value, str::to_lowercase));
    language.add_filter("read_time", read_time);
    language.add_filter("replace", |value: &Value, from: &str, to: &str| {
        map_text(value, |text| text.replace(from, to))
    });
    language.add_filter("split", filters::split);
    language.add_filter("string", string);
    language.add_filter("time", time);
    language.add_filter("trim", |value: &Value| map_text(value, |text| text.trim().to_owned()));
    language.add_filter("upper", |value: &Value| map_text(value, str::to_uppercase));
    language.add_filter("without", without);
}

/// The filters of the library let a misspelt field pass: its `length` would be 0.
fn require_defined(value: &Value) -> Result<&Value, Error> {
    if value.is_undefined() { Err(ErrorKind::UndefinedError.into()) } else { Ok(value) }
}

/// The sum of two lists and a slice are only iterable.
fn elements(list: &Value, otherwise: &'static str) -> Result<Vec<Value>, Error> {
    match require_defined(list)?.kind() {
        ValueKind::Seq | ValueKind::Iterable => Ok(list.try_iter()?.collect()),
        _ => Err(filter_error(otherwise)),
    }
}

/// In a request, a default text also stands for none, which `~` would write as "None". In a
/// response null stays null, because it may say that there is no further page.
fn default(state: &State, value: &Value, arguments: Rest<Value>) -> Result<Value, Error> {
    let is_text = arguments.first().is_none_or(|other| other.kind() == ValueKind::String);
    let is_absent = value.is_none() && is_text && remarks::is_building_request();
    filters::default(state, if is_absent { &Value::UNDEFINED } else { value }, arguments)
}

/// The element whose field is `wanted`, in any case, or none. `path` may lead to a nested field.
/// One element may lack it, as a guest may lack an address. If all do, it is misspelt.
fn pick(list: &Value, path: &str, wanted: &Value) -> Result<Value, Error> {
    let all = elements(list, "`pick` got no list")?;
    let wanted = text_of(wanted)?.to_lowercase();
    let mut picked = None;
    let mut is_known = all.is_empty();
    for one in all {
        let field = path.split('.').try_fold(one.clone(), |whole, name| whole.get_attr(name));
        let Some(field) = field.ok().filter(|field| !field.is_undefined()) else { continue };
        is_known = true;
        let matches = !field.is_none() && text_of(&field)?.to_lowercase() == wanted;
        if matches && picked.replace(one).is_some() {
            return Err(filter_error("`pick` found several elements"));
        }
    }
    if !is_known {
        return Err(filter_error("no element has the member that `pick` compares"));
    }
    Ok(picked.unwrap_or_else(|| ().into()))
}

/// One field of each element. Unlike the library's `map`, it fails if an element lacks it.
fn pluck(list: &Value, name: &str) -> Result<Vec<Value>, Error> {
    let all = elements(list, "`pluck` got no list")?;
    all.iter().map(|one| require_defined(&one.get_attr(name)?).cloned()).collect()
}

/// The elements whose field is none, false, 0 or empty. Unlike the library's `rejectattr`, it fails
/// if an element lacks it.
fn without(list: &Value, name: &str) -> Result<Vec<Value>, Error> {
    let all = elements(list, "`without` got no list")?;
    let elements = all.into_iter().zip(pluck(list, name)?);
    Ok(elements.filter(|(_, field)| !field.is_true()).map(|(one, _)| one).collect())
}

fn number(value: &Value) -> Result<f64, Error> {
    text_of(value)?
        .trim()
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite())
        .ok_or_else(|| filter_error_with_input("`int` or `float` got no number", value))
}

/// Cuts a fraction off. Unlike the filter of the library, it never takes none or a word for 0.
fn int(value: &Value) -> Result<i64, Error> {
    number(value)?;
    let text = text_of(value)?;
    if text.contains('.') {
        remarks::record_truncated_number(&text);
    }
    let whole = text.trim().split('.').next().filter(|_| !text.contains(['e', 'E']));
    whole
        .and_then(|digits| digits.parse().ok())
        .ok_or_else(|| filter_error_with_input("`int` got no number in plain digits", value))
}

/// None stays none. The filters of the library would make it the text "None".
fn map_text(value: &Value, change: impl FnOnce(&str) -> String) -> Result<Value, Error> {
    if value.is_none() { Ok(value.clone()) } else { Ok(change(&text_of(value)?).into()) }
}

/// A truth value, a list or a table becomes its JSON.
fn string(value: &Value) -> Result<Value, Error> {
    match value.kind() {
        ValueKind::Bool | ValueKind::Seq | ValueKind::Iterable | ValueKind::Map => {
            Ok(serde_json::to_string(value)
                .map_err(|_| filter_error("`string` got no JSON"))?
                .into())
        }
        _ => map_text(value, str::to_owned),
    }
}

fn text_of(value: &Value) -> Result<String, Error> {
    match value.kind() {
        ValueKind::String | ValueKind::Number => Ok(value.to_string()),
        ValueKind::Undefined => Err(ErrorKind::UndefinedError.into()),
        _ => Err(filter_error("a filter got no text or number")),
    }
}

/// Leaves out what is none.
fn join(list: &Value, between: Option<&str>) -> Result<String, Error> {
    if !matches!(list.kind(), ValueKind::Seq | ValueKind::Iterable) {
        return Err(filter_error("`join` got no list"));
    }
    let texts = list
        .try_iter()?
        .filter(|one| !one.is_none())
        .map(|one| text_of(&one))
        .collect::<Result<Vec<_>, _>>()?;
    Ok(texts.join(between.unwrap_or_default()))
}

fn zone(name: &Value) -> Result<Zone, Error> {
    name.as_str()
        .and_then(Zone::named)
        .ok_or_else(|| filter_error("the zone is no name such as Europe/Berlin or UTC"))
}

/// Writes a time of RFC 3339 in a format and a zone. None stays none.
fn time(value: &Value, format: &str, zone_name: &Value) -> Result<Value, Error> {
    if value.is_none() {
        return Ok(value.clone());
    }
    let at = value
        .as_str()
        .and_then(|text| DateTime::parse_from_rfc3339(text).ok())
        .ok_or_else(|| filter_error_with_input("`time` got no time", value))?;
    let mut at = at.to_utc();
    let zone = zone(zone_name)?;
    let day = zone.local(at).date_naive();
    let is_beyond = day.year() > 9999 || zone.start_of(day).is_none_or(|start| start.year() < 0);
    // Seconds since 1970 have no year, and are the same in every zone.
    if is_beyond && !format.contains("%s") {
        remarks::record_invalid_input(
            "The booking system takes local times, and this one is not between its years 0001 and \
             9999.",
        );
        // A search up to the year 10000 might find nothing.
        at = zone.earliest_instant(LAST_MINUTE.naive_utc()).map_or(at, |last| at.min(last));
    }
    let text =
        zone.format_local(at, format).ok_or_else(|| filter_error("the format has an unknown %"))?;
    let reads_the_same =
        |other| zone.format_local(other, format).is_some_and(|other| other == text);
    // A format without minutes, such as that of a day, is vague on purpose.
    let minute = TimeDelta::minutes(1);
    let local = zone.local(at).naive_local();
    if !reads_the_same(at + minute) && !reads_the_same(at - minute) {
        if local.second() != 0 && reads_the_same(at - TimeDelta::seconds(local.second().into())) {
            remarks::record_invalid_input("The booking system takes only times in whole minutes.");
        }
        if zone.earliest_instant(local).is_some_and(|first| first != at && reads_the_same(first)) {
            remarks::record_invalid_input(
                "The booking system takes local times, and this one occurs twice because the \
                 clocks go back.",
            );
        }
    }
    Ok(text.into())
}

/// The reverse of [`time`]. Of a local time that occurs twice, it takes the first. Of a day, it
/// takes the beginning, and records that any time of the day is meant.
fn read_time(value: &Value, format: &str, zone_name: &Value) -> Result<Value, Error> {
    if value.is_none() {
        return Ok(value.clone());
    }
    let text = value.to_string();
    let zone = zone(zone_name)?;
    if has_partial_time(&text, format) {
        let hint = "the format of `read_time` has only a part of a time, so it reads only the day; \
             write %H:%M, or %I:%M with %p";
        if remarks::is_building_request() {
            return Err(filter_error(hint));
        }
        warnings::warn_or_fail_check(hint);
    }
    let day = || {
        let day = NaiveDate::parse_from_str(&text, format).ok()?;
        let start = zone.start_of(day)?;
        let end = zone.start_of(day.succ_opt()?)?;
        remarks::record_day(Day {
            us: start.timestamp_micros()..end.timestamp_micros(),
            zone: zone.clone(),
        });
        Some(start)
    };
    let at: Option<DateTime<Utc>> = match DateTime::parse_from_str(&text, format) {
        Ok(at) => Some(at.to_utc()),
        Err(_) => NaiveDateTime::parse_from_str(&text, format)
            .map_or_else(|_| day(), |at| zone.earliest_instant(at)),
    };
    let at =
        at.ok_or_else(|| filter_error_with_input("`read_time` got no time in its format", value))?;
    // West of Greenwich, the usual "no end" lies in the year 10000 of UTC.
    let is_no_end = at.year() > 9999 && at - LAST_MINUTE < TimeDelta::days(1);
    Ok(if is_no_end { LAST_MINUTE } else { at }.to_rfc3339_opts(SecondsFormat::AutoSi, true).into())
}

/// chrono drops an hour that lacks its minutes, or its AM or PM.
fn has_partial_time(text: &str, format: &str) -> bool {
    let mut parsed = Parsed::new();
    chrono::format::parse(&mut parsed, text, StrftimeItems::new(format)).is_ok()
        && parsed.hour_mod_12().or(parsed.minute()).is_some()
        && parsed.to_naive_datetime_with_offset(0).is_err()
}
