//! The language of expressions: minijinja with limited work, without clock or chance.
//!
//! It has only the filters and tests below. Others, such as `selectattr`, turn a misspelt member into an empty list, and an empty list means
//! "not booked".

use std::fmt::Write as _;
use std::sync::LazyLock;

use base64::Engine as _;
use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, SecondsFormat, TimeDelta, TimeZone as _, Timelike as _};
use chrono_tz::Tz;
use minijinja::value::{Object, ValueKind};
use minijinja::{Environment, Error, ErrorKind, Expression, UndefinedBehavior, Value, filters, tests};

use super::remarks;

/// The work for about 32 MB of text. A response has at most 1 MiB.
const FUEL: u64 = 500_000;
const FILTERS: [&str; 16] = [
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
const TESTS: [&str; 6] = ["defined", "mapping", "none", "number", "sequence", "string"];

static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut language = Environment::empty();
    language.set_undefined_behavior(UndefinedBehavior::Strict);
    language.set_fuel(Some(FUEL));
    language.add_global("omit", Value::from_object(Omit));
    language.add_filter("base64", |text: &str| base64::engine::general_purpose::STANDARD.encode(text));
    language.add_filter("default", filters::default);
    language.add_filter("first", |value: &Value| filters::first(defined(value)?));
    language.add_filter("float", |value: &Value| number(value).map(Value::from));
    language.add_filter("int", int);
    language.add_filter("join", join);
    language.add_filter("last", |value: &Value| filters::last(defined(value)?.clone()));
    language.add_filter("length", |value: &Value| filters::length(defined(value)?));
    language.add_filter("lower", |value: &Value| on_text(value, str::to_lowercase));
    language.add_filter("read_time", read_time);
    language.add_filter("replace", |value: &Value, from: &str, to: &str| on_text(value, |text| text.replace(from, to)));
    language.add_filter("split", filters::split);
    language.add_filter("string", string);
    language.add_filter("time", time);
    language.add_filter("trim", |value: &Value| on_text(value, |text| text.trim().to_owned()));
    language.add_filter("upper", |value: &Value| on_text(value, str::to_uppercase));
    language.add_test("defined", tests::is_defined);
    let kinds = [ValueKind::Map, ValueKind::None, ValueKind::Number, ValueKind::Seq, ValueKind::String];
    for (name, kind) in TESTS[1..].iter().zip(kinds) {
        language.add_test(*name, move |value: &Value| match value.kind() {
            ValueKind::Undefined => Err(Error::from(ErrorKind::UndefinedError)),
            found => Ok(found == kind),
        });
    }
    language
});

/// The value `omit`, which leaves a member out.
#[derive(Debug)]
pub(super) struct Omit;

impl Object for Omit {}

/// Why one of our own filters failed. Unlike the messages of the library, it never quotes a value.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct Hint(&'static str);

fn failure(hint: &'static str) -> Error {
    Error::from(ErrorKind::InvalidOperation).with_source(Hint(hint))
}

/// Says why an expression failed, without the values that it worked on. They may be secret or personal.
pub(super) fn cause(error: &Error) -> String {
    let hint = std::error::Error::source(error).and_then(|source| source.downcast_ref::<Hint>());
    hint.map_or_else(|| error.kind().to_string(), ToString::to_string)
}

/// The error continues a sentence about the expression.
pub(super) fn compile(source: &str) -> Result<Expression<'static, 'static>, String> {
    let compiled = ENVIRONMENT.compile_expression_owned(source.to_owned());
    let hint = super::document::typing_slip(source);
    let compiled = compiled.map_err(|error| format!("is no expression: {}", hint.or(error.detail()).unwrap_or("syntax error")))?;
    // The library would notice an unknown name only when a booking needs it.
    let code = without_texts(source).replace('|', " | ");
    let words: Vec<_> = code.split(|c: char| !c.is_alphanumeric() && !"_|.".contains(c)).filter(|w| !["", "not"].contains(w)).collect();
    for (before, name) in words.iter().zip(words.iter().skip(1)) {
        match *before {
            "|" if !FILTERS.contains(name) => return Err(format!("has the unknown filter `{name}`; there are {}", FILTERS.join(", "))),
            "is" if !TESTS.contains(name) => return Err(format!("has the unknown test `{name}`; there are {}", TESTS.join(", "))),
            _ => {}
        }
    }
    refuse_none_as_text(&code)?;
    Ok(compiled)
}

/// `~` makes none the text "None", and the library has no way to change that. This finds the usual slip, a bare name beside `~`.
/// An expression with `if` or `and` may have made its own test.
fn refuse_none_as_text(code: &str) -> Result<(), String> {
    let is_of_name = |c: char| c.is_alphanumeric() || "_.".contains(c);
    if code.split(|c| !is_of_name(c)).any(|word| matches!(word, "if" | "and")) {
        return Ok(());
    }
    for (at, _) in code.match_indices('~') {
        let (left, right) =
            (code[..at].trim_end().rsplit(|c| !is_of_name(c)).next(), code[at + 1..].trim_start().split(|c| !is_of_name(c)).next());
        let may_be_none = |name: &&str| super::items::OPTIONAL.contains(name);
        if let Some(name) = left.into_iter().chain(right).find(may_be_none) {
            return Err(format!("joins `{name}`, which may be none; write ({name} or '')"));
        }
    }
    Ok(())
}

/// An expression without what stands in quotes.
fn without_texts(source: &str) -> String {
    let (mut code, mut quote, mut chars) = (String::new(), None, source.chars());
    while let Some(c) = chars.next() {
        match (quote, c) {
            (None, '\'' | '"') => quote = Some(c),
            (None, _) => code.push(c),
            (Some(_), '\\') => _ = chars.next(),
            (Some(open), _) if open == c => {
                quote = None;
                code.push('\'');
            }
            (Some(_), _) => {}
        }
    }
    code
}

/// The filters of the library let a misspelt member pass: its `length` would be 0.
fn defined(value: &Value) -> Result<&Value, Error> {
    if value.is_undefined() { Err(ErrorKind::UndefinedError.into()) } else { Ok(value) }
}

fn number(value: &Value) -> Result<f64, Error> {
    text_of(value)?.trim().parse().ok().filter(|number: &f64| number.is_finite()).ok_or_else(|| failure("`int` or `float` got no number"))
}

/// Cuts a fraction off. Unlike the filter of the library, it never takes none or a word for 0.
fn int(value: &Value) -> Result<i64, Error> {
    number(value)?;
    let text = text_of(value)?;
    let whole = text.trim().split('.').next().filter(|_| !text.contains(['e', 'E']));
    whole.and_then(|digits| digits.parse().ok()).ok_or_else(|| failure("`int` got no number in plain digits"))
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
    let texts = list.try_iter()?.filter(|one| !one.is_none()).map(|one| text_of(&one)).collect::<Result<Vec<_>, _>>()?;
    Ok(texts.join(between.unwrap_or_default()))
}

fn zone(name: &Value) -> Result<Tz, Error> {
    name.as_str().and_then(|name| name.parse().ok()).ok_or_else(|| failure("the zone is no name such as Europe/Berlin or UTC"))
}

/// Writes a time of RFC 3339 in a format and a zone. None stays none.
fn time(value: &Value, format: &str, zone_name: &Value) -> Result<Value, Error> {
    if value.is_none() {
        return Ok(value.clone());
    }
    let at = value.as_str().and_then(|text| DateTime::parse_from_rfc3339(text).ok()).ok_or_else(|| failure("`time` got no time"))?;
    let written = |at: DateTime<Tz>| {
        let mut text = String::new();
        write!(text, "{}", at.format(format)).map(|()| text).map_err(|_| failure("the format has an unknown %"))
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
        if at.timezone().from_local_datetime(&at.naive_local()).earliest().is_some_and(|first| first != at && reads_the_same(first)) {
            remarks::unfit("The booking system takes local times, and this one occurs twice because the clocks go back.");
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
        let day = || NaiveDate::parse_from_str(&text, format).map(|day| day.and_time(NaiveTime::MIN));
        let local = NaiveDateTime::parse_from_str(&text, format).or_else(|_| day()).ok()?;
        Some(zone.from_local_datetime(&local).earliest()?.to_utc())
    };
    let at = DateTime::parse_from_str(&text, format).ok().map(|at| at.to_utc()).or_else(local);
    Ok(at.ok_or_else(|| failure("`read_time` got no time in its format"))?.to_rfc3339_opts(SecondsFormat::AutoSi, true).into())
}

#[cfg(test)]
mod language_tests {
    use super::*;

    fn value_of(source: &str) -> Result<String, String> {
        let body = Value::from(minijinja::value::Serde(serde_json::json!({"body": {"at": "2031-07-01T10:00:00Z"}})));
        compile(source)?.eval(body).map(|value| value.to_string()).map_err(|error| cause(&error))
    }

    #[test]
    fn no_filter_and_no_test_hides_a_misspelt_member() {
        for filter in FILTERS.iter().filter(|filter| **filter != "default") {
            let arguments = match *filter {
                "time" | "read_time" => "('%F', 'UTC')",
                "replace" => "('a', 'b')",
                _ => "",
            };
            let cause = value_of(&format!("body.typo | {filter}{arguments}")).expect_err(filter);
            assert!(!cause.contains("unknown"), "{filter}: {cause}");
        }
        for test in &TESTS[1..] {
            assert_eq!(value_of(&format!("body.typo is not {test}")).unwrap_err(), "undefined value", "{test}");
        }
        for source in ["not body.typo", "body.typo == 1", "'a' ~ body.typo", "'a' in body.typo", "body.typo or []"] {
            assert_eq!(value_of(source).unwrap_err(), "undefined value", "{source}");
        }
        assert_eq!(value_of("body.typo | default(7) if body.at is string and body.typo is not defined").unwrap(), "7");
    }

    #[test]
    fn an_unknown_filter_is_found_before_it_runs() {
        assert!(compile("body|selectattr('a')").unwrap_err().contains("unknown filter `selectattr`"));
        assert!(compile("body is not odd").unwrap_err().contains("unknown test `odd`"));
        compile(r#"'it\'s a|b' ~ "it is odd" ~ body.is ~ body | lower"#).unwrap();
    }

    #[test]
    fn none_never_becomes_a_text() {
        for filter in ["lower", "upper", "trim", "string", "replace('a', 'b')"] {
            assert_eq!(value_of(&format!("none | {filter} is none")).unwrap().to_lowercase(), "true", "{filter}");
        }
        for source in [
            "none | int",
            "'a' | int",
            "'1.5e3' | int",
            "none | float",
            "none | length",
            "none | base64",
            "none | split(' ')",
            "none | join",
            "['a', body.typo] | join(' ')",
        ] {
            value_of(source).expect_err(source);
        }
        assert_eq!(value_of("(1 > 2) | string ~ [1, 'a'] | string").unwrap(), r#"false[1,"a"]"#);
        assert_eq!(value_of("' 12 ' | int + 2.9 | int + '0.5' | float").unwrap(), "14.5");
        assert_eq!(value_of("['A', none, 7] | join(' ') | lower").unwrap(), "a 7");
        for source in ["'Note: ' ~ note", "contact.email~'!'", "'a' ~ note or ''"] {
            assert!(compile(source).unwrap_err().contains("which may be none"), "{source}");
        }
        for source in ["'Note: ' ~ (note or '')", "'Note: ' ~ note if note else omit", "note and 'N: ' ~ note", "note or 'a' ~ row.note"] {
            compile(source).expect(source);
        }
    }

    #[test]
    fn a_time_that_its_format_cannot_tell_from_another_is_noticed() {
        for (at, format, is_unfit) in [
            ("2031-07-01T10:00:30Z", "%F %R", true),
            ("2031-07-01T10:00:30Z", "%F %T", false),
            ("2031-07-01T21:59:30Z", "%F", false),
            ("2031-10-26T00:30:00Z", "%F %R", false),
            ("2031-10-26T01:30:00Z", "%F %R", true),
            ("2031-10-26T01:30:00Z", "%F %R %z", false),
            ("2031-10-26T01:30:00Z", "%F", false),
        ] {
            let (_, remarks) = remarks::collect(|| value_of(&format!("'{at}' | time('{format}', 'Europe/Berlin')")).unwrap());
            assert_eq!(remarks.unfit.is_some(), is_unfit, "{at} {format}");
        }
    }

    #[test]
    fn the_work_is_limited() {
        assert!(value_of("body.at * 4000000").unwrap_err().contains("fuel"));
    }

    #[test]
    fn times_go_to_a_zone_and_back() {
        for (source, expected) in [
            ("body.at | time('%d.%m.%Y %H:%M', 'Europe/Berlin')", "01.07.2031 12:00"),
            ("body.at | time('%s', 'UTC') | int", "1940666400"),
            ("'01.07.2031 12:00' | read_time('%d.%m.%Y %H:%M', 'Europe/Berlin')", "2031-07-01T10:00:00Z"),
            ("'2031-07-01' | read_time('%F', 'Asia/Tokyo')", "2031-06-30T15:00:00Z"),
            ("1940666400 | read_time('%s', 'Asia/Tokyo')", "2031-07-01T10:00:00Z"),
            ("'2031-07-01 12:00 +0200' | read_time('%F %R %z', 'Asia/Tokyo')", "2031-07-01T10:00:00Z"),
        ] {
            assert_eq!(value_of(source).as_deref(), Ok(expected), "{source}");
        }
        assert_eq!(value_of("body.at | time('%Q', 'UTC')").unwrap_err(), "the format has an unknown %");
        assert!(value_of("body.at | time('%F', 'Berlin')").unwrap_err().starts_with("the zone is no name"));
    }
}
