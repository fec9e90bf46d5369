//! The language of expressions: minijinja with limited work, without clock or chance.
//!
//! It has only the filters and tests below. Others, such as `selectattr`, turn a misspelt member into an empty list, and an empty list means
//! "not booked".

use std::fmt::Write as _;
use std::sync::LazyLock;

use base64::Engine as _;
use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, SecondsFormat, TimeZone as _};
use chrono_tz::Tz;
use minijinja::value::{Object, ValueKind};
use minijinja::{Environment, Error, ErrorKind, Expression, UndefinedBehavior, Value, filters, tests};

const FUEL: u64 = 5_000_000;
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
    language.add_filter("first", filters::first);
    language.add_filter("float", filters::float);
    language.add_filter("int", filters::int);
    language.add_filter("join", filters::join);
    language.add_filter("last", filters::last);
    language.add_filter("length", filters::length);
    language.add_filter("lower", filters::lower);
    language.add_filter("read_time", read_time);
    language.add_filter("replace", filters::replace);
    language.add_filter("split", filters::split);
    language.add_filter("string", filters::string);
    language.add_filter("time", time);
    language.add_filter("trim", filters::trim);
    language.add_filter("upper", filters::upper);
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
    Ok(compiled)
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
                code.push(' ');
            }
            (Some(_), _) => {}
        }
    }
    code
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
    let mut text = String::new();
    write!(text, "{}", at.with_timezone(&zone(zone_name)?).format(format)).map_err(|_| failure("the format has an unknown %"))?;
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
