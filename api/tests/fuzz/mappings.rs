//! Mapping files: any text gives a mapping, or a mistake with one of its lines.

use jobs::booking::rest::Mapping;
use proptest::prelude::*;
use proptest::sample::Index;

use crate::runner::{bytes, fuzz};

const FILES: [&str; 2] = [
    include_str!("../../../mappings/json-server.toml"),
    include_str!("../../../mappings/pretix.toml"),
];
const LINES: &str = concat!(
    include_str!("../../../mappings/json-server.toml"),
    include_str!("../../../mappings/pretix.toml")
);
const WORDS: &[&str] = &[
    "= ",
    "\"",
    "'",
    "\\",
    "{",
    "}",
    "[",
    "]",
    "(",
    ")",
    "/",
    ".",
    " | ",
    " is ",
    " not ",
    " if ",
    " * 99999",
    " ** 99",
    "omit",
    "secret.",
    "item.",
    "row",
    "\r\n",
    "\n[login]\n",
    "予約",
    "\u{a0}",
    "-1",
    "nan",
    "2031-07-01",
    "0x",
];

#[test]
fn any_text_is_a_mapping_or_an_error_with_its_line() {
    let edits = prop::collection::vec((any::<Index>(), any::<bool>(), bytes(LINES, WORDS)), 1..3);
    fuzz("mappings", (prop::sample::select(&FILES[..]), edits), |(file, edits)| {
        let mut lines: Vec<_> = file.lines().map(str::to_owned).collect();
        for (at, replaces, line) in edits {
            let (at, line) = (at.index(lines.len()), String::from_utf8_lossy(&line).into_owned());
            // The line with the same name, so that the mutation reaches the reader of its value.
            let same = lines.iter().position(|old| {
                old.split_once(" = ")
                    .is_some_and(|(name, _)| line.starts_with(&format!("{name} = ")))
            });
            match same {
                Some(same) => lines[same] = line,
                None if replaces => lines[at] = line,
                None => lines.insert(at, line),
            }
        }
        let text = lines.join("\n");
        if let Err(error) = Mapping::parse(&text) {
            prop_assert!(
                (1..=text.split('\n').count()).contains(&error.line) && !error.message.is_empty(),
                "{error}"
            );
        }
        Ok(())
    });
}
