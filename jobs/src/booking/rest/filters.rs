//! The filters of expressions. None of them turns a missing or absent value into a text or a
//! number.

use std::fmt::Write as _;

use base64::Engine as _;
use chrono::{
    DateTime, NaiveDate, NaiveDateTime, NaiveTime, SecondsFormat, TimeDelta, TimeZone as _,
    Timelike as _,
};
use chrono_tz::Tz;
use minijinja::value::ValueKind;
use minijinja::{Environment, Error, ErrorKind, Value, filters};

use super::language::failure;
use super::remarks;

pub(super) const FILTERS: [&str; 16] = [
    "base64",
    "default",
    "first",
    "float",
    "int",
    "join",
    "last",
    "length",
    "lower",
    "read_time",
    "replace",
    "split",
    "string",
    "time",
    "trim",
    "upper",
];

pub(super) fn add_to(language: &mut Environment<'static>) {
    language
        .add_filter("base64", |text: &str| base64::engine::general_purpose::STANDARD.encode(text));
    language.add_filter("default", filters::default);
    language.add_filter("first", |value: &Value| filters::first(defined(value)?));
    language.add_filter("float", |value: &Value| number(value).map(Value::from));
    language.add_filter("int", int);
    language.add_filter("join", join);
    language.add_filter("last", |value: &Value| filters::last(defined(value)?.clone()));
    language.add_filter("length", |value: &Value| filters::length(defined(value)?));
    language.add_filter("lower", |value: &Value| on_text(value, str::to_lowercase));
    language.add_filter("read_time", read_time);
    language.add_filter("replace", |value: &Value, from: &str, to: &str| {
        on_text(value, |text| text.replace(from, to))
    });
    language.add_filter("split", filters::split);
    language.add_filter("string", string);
    language.add_filter("time", time);
    language.add_filter("trim", |value: &Value| on_text(value, |text| text.trim().to_owned()));
    language.add_filter("upper", |value: &Value| on_text(value, str::to_uppercase));
}

/// The filters of the library let a misspelt member pass: its `length` would be 0.
fn defined(value: &Value) -> Result<&Value, Error> {
    if value.is_undefined() { Err(ErrorKind::UndefinedError.into()) } else { Ok(value) }
}

fn number(value: &Value) -> Result<f64, Error> {
    text_of(value)?
        .trim()
        .parse()
        .ok()
        .filter(|number: &f64| number.is_finite())
        .ok_or_else(|| failure("`int` or `float` got no number"))
}

/// Cuts a fraction off. Unlike the filter of the library, it never takes none or a word for 0.
fn int(value: &Value) -> Result<i64, Error> {
    number(value)?;
    let text = text_of(value)?;
    let whole = text.trim().split('.').next().filter(|_| !text.contains(['e', 'E']));
    whole
        .and_then(|digits| digits.parse().ok())
        .ok_or_else(|| failure("`int` got no number in plain digits"))
}

/// None stays none. The filters of the library would make it the text "None".
fn on_text(value: &Value, change: impl FnOnce(&str) -> String) -> Result<Value, Error> {
    if value.is_none() { Ok(value.clone()) } else { Ok(change(&text_of(value)?).into()) }
}

/// A truth value, a list or a table becomes its JSON.
fn string(value: &Value) -> Result<Value, Error> {
    match value.kind() {
        ValueKind::Bool | ValueKind::Seq | ValueKind::Map => {
            Ok(serde_json::to_string(value).map_err(|_| failure("`string` got no JSON"))?.into())
        }
        _ => on_text(value, str::to_owned),
    }
}

fn text_of(value: &Value) -> Result<String, Error> {
    match value.kind() {
        ValueKind::String | ValueKind::Number => Ok(value.to_string()),
        ValueKind::Undefined => Err(ErrorKind::UndefinedError.into()),
        _ => Err(failure("a filter got no text or number")),
    }
}

/// Leaves out what is none.
fn join(list: &Value, between: Option<&str>) -> Result<String, Error> {
    if !matches!(list.kind(), ValueKind::Seq | ValueKind::Iterable) {
        return Err(failure("`join` got no list"));
    }
    let texts = list
        .try_iter()?
        .filter(|one| !one.is_none())
        .map(|one| text_of(&one))
        .collect::<Result<Vec<_>, _>>()?;
    Ok(texts.join(between.unwrap_or_default()))
}

fn zone(name: &Value) -> Result<Tz, Error> {
    name.as_str()
        .and_then(|name| name.parse().ok())
        .ok_or_else(|| failure("the zone is no name such as Europe/Berlin or UTC"))
}

/// Writes a time of RFC 3339 in a format and a zone. None stays none.
fn time(value: &Value, format: &str, zone_name: &Value) -> Result<Value, Error> {
    if value.is_none() {
        return Ok(value.clone());
    }
    let at = value
        .as_str()
        .and_then(|text| DateTime::parse_from_rfc3339(text).ok())
        .ok_or_else(|| failure("`time` got no time"))?;
    let written = |at: DateTime<Tz>| {
        let mut text = String::new();
        write!(text, "{}", at.format(format))
            .map(|()| text)
            .map_err(|_| failure("the format has an unknown %"))
    };
    let at = at.with_timezone(&zone(zone_name)?);
    let text = written(at)?;
    let reads_the_same = |other: DateTime<Tz>| written(other).is_ok_and(|other| other == text);
    // A format without minutes, such as that of a day, is vague on purpose.
    let minute = TimeDelta::minutes(1);
    if !reads_the_same(at + minute) && !reads_the_same(at - minute) {
        if at.second() != 0 && reads_the_same(at - TimeDelta::seconds(at.second().into())) {
            remarks::unfit("The booking system takes only times in whole minutes.");
        }
        if at
            .timezone()
            .from_local_datetime(&at.naive_local())
            .earliest()
            .is_some_and(|first| first != at && reads_the_same(first))
        {
            remarks::unfit(
                "The booking system takes local times, and this one occurs twice because the \
                 clocks go back.",
            );
        }
    }
    Ok(text.into())
}

/// The reverse of [`time`]. Of a local time that occurs twice, it takes the first.
fn read_time(value: &Value, format: &str, zone_name: &Value) -> Result<Value, Error> {
    if value.is_none() {
        return Ok(value.clone());
    }
    let (text, zone) = (value.to_string(), zone(zone_name)?);
    let local = || {
        let day =
            || NaiveDate::parse_from_str(&text, format).map(|day| day.and_time(NaiveTime::MIN));
        let local = NaiveDateTime::parse_from_str(&text, format).or_else(|_| day()).ok()?;
        Some(zone.from_local_datetime(&local).earliest()?.to_utc())
    };
    let at = DateTime::parse_from_str(&text, format).ok().map(|at| at.to_utc()).or_else(local);
    Ok(at
        .ok_or_else(|| failure("`read_time` got no time in its format"))?
        .to_rfc3339_opts(SecondsFormat::AutoSi, true)
        .into())
}
