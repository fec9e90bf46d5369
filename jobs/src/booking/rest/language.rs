//! The language of expressions: minijinja with limited work, without clock or chance.
//!
//! It has only the tests below and the filters of `filters.rs`. Others, such as `selectattr`, turn
//! a misspelt field into an empty list, and an empty list means "not booked".

use std::sync::LazyLock;

use minijinja::value::{Object, ValueKind};
use minijinja::{Environment, Error, ErrorKind, Expression, UndefinedBehavior, Value, tests};

use super::comparisons;
use super::filters::{self, FILTERS};

/// The work for about 32 MB of text. A response has at most 1 MiB.
const FUEL: u64 = 500_000;
const TESTS: [&str; 6] = ["defined", "mapping", "none", "number", "sequence", "string"];

static ENVIRONMENT: LazyLock<Environment<'static>> = LazyLock::new(|| {
    let mut language = Environment::empty();
    language.set_undefined_behavior(UndefinedBehavior::Strict);
    language.set_fuel(Some(FUEL));
    language.add_global("omit", Value::from_object(Omit));
    filters::add_to(&mut language);
    language.add_filter(comparisons::FILTER, comparisons::compare);
    language.add_test("defined", tests::is_defined);
    let kinds =
        [ValueKind::Map, ValueKind::None, ValueKind::Number, ValueKind::Seq, ValueKind::String];
    for (name, kind) in TESTS[1..].iter().zip(kinds) {
        language.add_test(*name, move |value: &Value| match value.kind() {
            ValueKind::Undefined => Err(Error::from(ErrorKind::UndefinedError)),
            found => Ok(found == kind),
        });
    }
    language
});

/// The value `omit`, which leaves a field out.
#[derive(Debug)]
pub(super) struct Omit;

impl Object for Omit {}

/// Why one of our own filters failed. Unlike the messages of the library, it never quotes a value.
#[derive(Debug, thiserror::Error)]
#[error("{what}")]
struct FilterHint {
    what: &'static str,
    /// The text that the filter could not read.
    input: Option<String>,
}

pub(super) fn filter_error(hint: &'static str) -> Error {
    Error::from(ErrorKind::InvalidOperation).with_source(FilterHint { what: hint, input: None })
}

pub(super) fn filter_error_with_input(hint: &'static str, input: &Value) -> Error {
    let input = input.as_str().map(str::to_owned);
    Error::from(ErrorKind::InvalidOperation).with_source(FilterHint { what: hint, input })
}

fn hint(error: &Error) -> Option<&FilterHint> {
    std::error::Error::source(error)?.downcast_ref()
}

/// The text that a filter could not read.
pub(super) fn unparsable_input(error: &Error) -> Option<&str> {
    hint(error)?.input.as_deref()
}

/// Says why an expression failed, without the values that it worked on. They may be secret or
/// personal.
pub(super) fn redacted_cause(error: &Error) -> String {
    hint(error).map_or_else(|| error.kind().to_string(), ToString::to_string)
}

/// The error continues a sentence about the expression.
pub(super) fn compile(source: &str) -> Result<Expression<'static, 'static>, String> {
    let compiled = ENVIRONMENT.compile_expression_owned(source.to_owned());
    let compiled = compiled.map_err(|error| {
        format!("is no expression: {}", error.detail().unwrap_or("syntax error"))
    })?;
    // The library would notice an unknown name only when a booking needs it.
    let code = strip_string_literals(source).replace('|', " | ");
    let words: Vec<_> = code
        .split(|c: char| !c.is_alphanumeric() && !"_|.".contains(c))
        .filter(|w| !["", "not"].contains(w))
        .collect();
    for (before, name) in words.iter().zip(words.iter().skip(1)) {
        match *before {
            "|" if !FILTERS.contains(name) => {
                return Err(format!(
                    "has the unknown filter `{name}`; there are {}",
                    FILTERS.join(", ")
                ));
            }
            "is" if !TESTS.contains(name) => {
                return Err(format!(
                    "has the unknown test `{name}`; there are {}",
                    TESTS.join(", ")
                ));
            }
            _ => {}
        }
    }
    reject_nullable_concatenation(&code)?;
    Ok(compiled)
}

/// All names that a valid expression uses, also those inside a slice.
pub(super) fn variables_in(source: &str) -> Vec<String> {
    let copy = ENVIRONMENT.compile_expression_owned(super::uses::without_slices(source));
    copy.iter().flat_map(|copy| copy.undeclared_variables(true)).collect()
}

/// Compiles an expression that [`compile`] has accepted, with the operators of [`comparisons`].
pub(super) fn compile_condition(
    source: &str,
    is_strict: bool,
) -> Result<Expression<'static, 'static>, Error> {
    ENVIRONMENT.compile_expression_owned(comparisons::rewrite(source, is_strict))
}

/// `~` makes none the text "None", and the library has no way to change that. This finds the usual
/// slip, a bare name beside `~`.
/// An expression with `if` or `and` may have made its own test.
fn reject_nullable_concatenation(code: &str) -> Result<(), String> {
    let is_of_name = |c: char| c.is_alphanumeric() || "_.".contains(c);
    if code.split(|c| !is_of_name(c)).any(|word| matches!(word, "if" | "and")) {
        return Ok(());
    }
    for (at, _) in code.match_indices('~') {
        let left = code[..at].trim_end().rsplit(|c| !is_of_name(c)).next();
        let right = code[at + 1..].trim_start().split(|c| !is_of_name(c)).next();
        let may_be_none = |name: &&str| super::items::OPTIONAL_FIELDS.contains(name);
        if let Some(name) = left.into_iter().chain(right).find(may_be_none) {
            return Err(format!("joins `{name}`, which may be none; write ({name} or '')"));
        }
    }
    Ok(())
}

/// An expression without what appears in quotes.
pub(super) fn strip_string_literals(source: &str) -> String {
    let mut code = String::new();
    let mut quote = None;
    let mut chars = source.chars();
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

#[cfg(test)]
mod language_tests {
    use super::super::remarks;
    use super::*;

    fn value_of(source: &str) -> Result<String, String> {
        let body = Value::from(minijinja::value::Serde(
            serde_json::json!({"body": {"at": "2031-07-01T10:00:00Z"}}),
        ));
        compile(source)?
            .eval(body)
            .map(|value| value.to_string())
            .map_err(|error| redacted_cause(&error))
    }

    #[test]
    fn no_filter_and_no_test_hides_a_misspelt_field() {
        for filter in FILTERS.iter().filter(|filter| **filter != "default") {
            let arguments = match *filter {
                "time" | "read_time" => "('%F', 'UTC')",
                "replace" | "pick" => "('a', 'b')",
                "pluck" | "without" => "('a')",
                _ => "",
            };
            let cause = value_of(&format!("body.typo | {filter}{arguments}")).expect_err(filter);
            assert!(!cause.contains("unknown"), "{filter}: {cause}");
        }
        for test in &TESTS[1..] {
            assert_eq!(
                value_of(&format!("body.typo is not {test}")).unwrap_err(),
                "undefined value",
                "{test}"
            );
        }
        for source in [
            "not body.typo",
            "body.typo == 1",
            "'a' ~ body.typo",
            "'a' in body.typo",
            "body.typo or []",
        ] {
            assert_eq!(value_of(source).unwrap_err(), "undefined value", "{source}");
        }
        assert_eq!(
            value_of("body.typo | default(7) if body.at is string and body.typo is not defined")
                .unwrap(),
            "7"
        );
    }

    #[test]
    fn elements_are_left_out_only_by_a_field_that_all_have() {
        let list =
            "[{'a': none, 'n': 1}, {'a': ['x'], 'n': 2}, {'a': [], 'n': 3}, {'a': 7, 'n': 4}]";
        assert_eq!(value_of(&format!("{list} | without('a') | pluck('n') | join")).unwrap(), "13");
        assert_eq!(value_of(&format!("{list} | without('typo')")).unwrap_err(), "undefined value");
        assert_eq!(value_of("none | without('a')").unwrap_err(), "`without` got no list");
    }

    #[test]
    fn one_element_is_picked_by_a_field_in_any_case() {
        let list = "[{'n': 1}, {'a': {'b': none}}, {'a': {'b': 'Rö@x'}, 'n': 3}, {'a': {'b': 7}}, \
             {'a': {'b': '7'}}]";
        let pick = |arguments| value_of(&format!("({list} | pick({arguments}) or {{'n': 0}}).n"));
        assert_eq!(pick("'a.b', 'rÖ@X'").unwrap(), "3");
        assert_eq!(pick("'a.b', 'none'").unwrap(), "0");
        assert_eq!(value_of("[] | pick('a', 'b') or 0").unwrap(), "0");
        assert!(pick("'a.b', 7").unwrap_err().contains("several"));
        for misspelt in ["'a.typo', 7", "'typo.b', 7"] {
            assert!(pick(misspelt).unwrap_err().contains("no element has"));
        }
        for arguments in ["'a', 7", "'a.b', none", "'a.b', body.typo"] {
            pick(arguments).expect_err(arguments);
        }
        assert_eq!(value_of("none | pick('a', 'b')").unwrap_err(), "`pick` got no list");
    }

    #[test]
    fn an_unknown_filter_is_found_before_it_runs() {
        assert!(
            compile("body|selectattr('a')").unwrap_err().contains("unknown filter `selectattr`")
        );
        assert!(compile("body is not odd").unwrap_err().contains("unknown test `odd`"));
        compile(r#"'it\'s a|b' ~ "it is odd" ~ body.is ~ body | lower"#).unwrap();
    }

    #[test]
    fn none_never_becomes_a_text() {
        for filter in ["lower", "upper", "trim", "string", "replace('a', 'b')"] {
            assert_eq!(
                value_of(&format!("none | {filter} is none")).unwrap().to_lowercase(),
                "true",
                "{filter}"
            );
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
            "[{'a': 1}, {'b': 2}] | pluck('a')",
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
        for source in [
            "'Note: ' ~ (note or '')",
            "'Note: ' ~ note if note else omit",
            "note and 'N: ' ~ note",
            "note or 'a' ~ row.note",
        ] {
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
            ("9999-12-31T22:59:00Z", "%F %R", false),
            ("9999-12-31T23:00:00Z", "%F", true),
            ("9999-12-31T23:59:59Z", "%s", false),
            ("0000-01-01T12:00:00Z", "%F", true),
        ] {
            let (_, remarks) = remarks::collect(|| {
                value_of(&format!("'{at}' | time('{format}', 'Europe/Berlin')")).unwrap()
            });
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
            ("body.at | time('%s %Z %:z', 'Europe/Berlin')", "1940666400 CEST +02:00"),
            ("'2031-01-15T19:00:00Z' | time('%R', 'America/Vancouver')", "12:00"),
            ("'2031-04-25' | read_time('%F', 'Africa/Cairo')", "2031-04-24T22:00:00Z"),
            (
                "'01.07.2031 12:00' | read_time('%d.%m.%Y %H:%M', 'Europe/Berlin')",
                "2031-07-01T10:00:00Z",
            ),
            ("'2031-07-01' | read_time('%F', 'Asia/Tokyo')", "2031-06-30T15:00:00Z"),
            ("'9999-12-31' | read_time('%F', 'Asia/Tokyo')", "9999-12-30T15:00:00Z"),
            ("'9999-12-31 23:59' | read_time('%F %R', 'Europe/Berlin')", "9999-12-31T22:59:00Z"),
            ("'9999-12-31 23:59' | read_time('%F %R', 'America/Lima')", "9999-12-31T23:59:00Z"),
            ("'9999-12-31T23:30:00Z' | time('%F %R', 'Europe/Berlin')", "9999-12-31 23:59"),
            ("'9999-12-31T23:59:59Z' | time('%s', 'Europe/Berlin')", "253402300799"),
            ("1940666400 | read_time('%s', 'Asia/Tokyo')", "2031-07-01T10:00:00Z"),
            (
                "'2031-07-01 12:00 +0200' | read_time('%F %R %z', 'Asia/Tokyo')",
                "2031-07-01T10:00:00Z",
            ),
        ] {
            assert_eq!(value_of(source).as_deref(), Ok(expected), "{source}");
        }
        assert_eq!(
            value_of("body.at | time('%Q', 'UTC')").unwrap_err(),
            "the format has an unknown %"
        );
        assert!(
            value_of("body.at | time('%F', 'Berlin')")
                .unwrap_err()
                .starts_with("the zone is no name")
        );
    }
}
