//! Scripts compare the codes of causes, and every database keeps its audit words. So the snapshot
//! may get new lines, but none may change.

use std::collections::BTreeSet;
use std::path::Path;

use entity::key::Operation;
use jobs::operator::Finding;

fn snapshot(list: &str) -> BTreeSet<String> {
    let text = include_str!("../../golden/operator_words.json");
    let mut lists: serde_json::Value = serde_json::from_str(text).unwrap();
    serde_json::from_value(lists[list].take()).unwrap()
}

fn source(path: &Path) -> String {
    if path.is_dir() {
        std::fs::read_dir(path).unwrap().map(|entry| source(&entry.unwrap().path())).collect()
    } else {
        std::fs::read_to_string(path).unwrap()
    }
}

#[test]
fn the_source_has_every_code_and_audit_word_of_the_snapshot() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let folders = ["jobs/src/operator", "jobs/src/engine", "api/src/operator", "entity/src/tables"];
    let source = folders.map(|folder| source(&root.join(folder))).concat();
    for word in snapshot("cause_codes").into_iter().chain(snapshot("audit_words")) {
        // A value follows a word that ends with a space.
        let end = if word.ends_with(' ') { "" } else { "\"" };
        assert!(source.contains(&format!("\"{word}{end}")), "{word}");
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
