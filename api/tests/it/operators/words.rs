//! Scripts compare the codes of causes, and every database keeps its audit words. So the snapshot
//! may get new lines, but none may change.

use std::collections::BTreeSet;

use entity::key::Operation;
use entity::tables::audit_word::AuditWord;
use jobs::operator::{CauseCode, Finding};
use strum::VariantArray as _;

fn snapshot(list: &str) -> BTreeSet<String> {
    let text = include_str!("../../golden/operator_words.json");
    let mut lists: serde_json::Value = serde_json::from_str(text).unwrap();
    serde_json::from_value(lists[list].take()).unwrap()
}

fn cause_codes() -> BTreeSet<String> {
    CauseCode::VARIANTS.iter().map(|code| code.as_str().into()).collect()
}

#[test]
fn every_cause_code_keeps_its_spelling() {
    assert_eq!(cause_codes(), snapshot("cause_codes"));
}

#[test]
fn every_audit_word_keeps_its_spelling() {
    let words: BTreeSet<String> = AuditWord::VARIANTS.iter().map(|word| (*word).into()).collect();
    assert_eq!(words, snapshot("audit_words"));
}

#[test]
fn the_console_translates_exactly_the_codes_of_the_server() {
    let script = include_str!("../../../src/console/causes.js");
    let table = script.lines().skip_while(|line| *line != "export const CAUSES = {");
    let entries = table.take_while(|line| *line != "};").filter_map(|line| line.split_once(": ["));
    let mut translated: BTreeSet<String> = entries.map(|(code, _)| code.trim().into()).collect();
    // The console derives this text from two other codes.
    assert!(translated.remove("several_unknown"));
    assert!(translated.insert(CauseCode::Other.as_str().into()), "its sentence would be hidden");
    assert_eq!(translated, cause_codes());
}

#[test]
fn a_stored_text_matches_only_its_own_audit_word() {
    let read = |said: &str| -> Vec<AuditWord> {
        AuditWord::VARIANTS.iter().copied().filter(|word| word.matches(said)).collect()
    };
    for word in AuditWord::VARIANTS {
        assert_eq!(read(word.as_str()), [*word]);
    }
    assert_eq!(read("booked as not booked"), [AuditWord::BookedAs]);
    assert_eq!(read("moved to http://a.test (forced)"), [AuditWord::MovedTo]);
    for unknown in ["moved from SQLite", "adopted later", "booked", ""] {
        assert_eq!(read(unknown), []);
    }
}

#[test]
fn each_finding_keeps_its_audit_word() {
    for (operation, words) in [
        (Operation::Create, ["booked as BK 1", "not booked"]),
        (Operation::Change, ["changed", "not changed"]),
        (Operation::Cancel, ["cancelled", "not cancelled"]),
    ] {
        let findings = [Finding::Booked("BK 1".into()), Finding::NotBooked];
        assert_eq!(findings.map(|finding| finding.said(operation)), words);
    }
}
