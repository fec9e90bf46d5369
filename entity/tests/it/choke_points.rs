//! Every statement and every call passes one place each, where the crash points sit: so none can be
//! without.

use std::path::{Path, PathBuf};

use crate::support::TestDatabase;

/// The Rust files below a folder. Editors and file managers leave other files there, and hidden ones.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    entries
        .filter(|path| !path.file_name().unwrap().to_string_lossy().starts_with('.'))
        .flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] })
        .filter(|path| path.extension().is_some_and(|extension| extension == "rs"))
        .collect()
}

/// The code of a file without its modules of tests, which may do more. rustfmt ends such a module
/// with the first brace at the beginning of a line.
fn without_tests(path: &Path) -> String {
    if path.to_string_lossy().ends_with("tests.rs") {
        return String::new();
    }
    let text = std::fs::read_to_string(path).unwrap();
    let (mut lines, mut code) = (text.lines(), String::new());
    while let Some(line) = lines.next() {
        if line.starts_with("mod ") && line.ends_with("tests {") {
            lines.find(|line| *line == "}");
        } else {
            code.extend([line, "\n"]);
        }
    }
    code
}

/// The files below these folders, each with its code. The tests here search for what must not be
/// there, so they would pass on too little text. `at_least` is about half of today's lines.
fn code_in(root: &Path, folders: &[&str], at_least: usize) -> Vec<(PathBuf, String)> {
    let paths = folders.iter().flat_map(|folder| sources(&root.join(folder)));
    let files: Vec<_> = paths.map(|path| (path.clone(), without_tests(&path))).collect();
    let lines: usize = files.iter().map(|(_, code)| code.lines().count()).sum();
    assert!(lines >= at_least, "only {lines} lines in {folders:?}: has the code moved?");
    files
}

#[test]
fn statements_are_sent_by_one_folder_and_calls_by_one_file() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let files = code_in(root, &["entity/src", "jobs/src", "api/src"], 35_000);
    for (allowed, used, unused) in [
        (
            "entity/src/database",
            &["all_raw(", "sqlx::query", "raw_sql("][..],
            &["one_raw(", "execute_raw(", "execute_unprepared", "begin_with", ".commit()"][..],
        ),
        ("jobs/src/booking/client.rs", &["reqwest::Client", ".send().await"][..], &[][..]),
    ] {
        let (inside, outside): (Vec<_>, Vec<_>) =
            files.iter().partition(|(path, _)| path.starts_with(root.join(allowed)));
        for word in used {
            let is_used = inside.iter().any(|(_, code)| code.contains(word));
            assert!(is_used, "{allowed} no longer uses {word}: search for what replaced it");
        }
        for (path, code) in outside {
            let text = code.replace("tx.commit()", "");
            for word in used.iter().chain(unused) {
                assert!(!text.contains(word), "{} uses {word}: only {allowed} may", path.display());
            }
        }
    }
}

/// `deny.toml` ignores two advisories of quick-xml for this reason. The words cover each way in
/// which poem and poem-openapi call that parser.
#[test]
fn no_request_reaches_the_xml_parser() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    for (path, code) in code_in(root, &["api/src", "jobs/src"], 30_000) {
        for word in ["Xml", "into_xml", "parse_from_xml", "quick_xml"] {
            assert!(!code.contains(word), "{} uses {word}: see deny.toml", path.display());
        }
    }
}

/// Code that calls an adapter directly gets no stamp, and would believe an old copy.
#[test]
fn lookups_pass_the_file_that_stamps_them() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let folders =
        ["api/src", "jobs/src/engine", "jobs/src/scheduled", "jobs/src/operator", "jobs/src/cli"];
    for (path, code) in code_in(root, &folders, 18_000) {
        let name = path.to_string_lossy();
        // `booking check` tests the adapter itself, and stores no reservation.
        if name.contains("operator/booking_check") || name.ends_with("cli/booking.rs") {
            continue;
        }
        let call = direct_lookup(&code);
        assert_eq!(call, None, "{name} calls an adapter: call `booking::lookups` instead");
    }
    for code in ["system.look_up(context)", "a.b().standing(&c)", "Adapter::inspect(system, c)"] {
        assert!(direct_lookup(code).is_some(), "{code}");
    }
    let adapter = without_tests(&root.join("jobs/src/booking/adapter.rs"));
    for call in LOOKUP_CALLS {
        assert!(adapter.contains(&call.replace('.', "fn ")), "adapters no longer have {call}");
    }
}

const LOOKUP_CALLS: [&str; 4] = [".look_up(", ".standing(", ".inspect(", ".describe("];

/// Finds a call of a method that has the name of a lookup, whatever its arguments are.
fn direct_lookup(code: &str) -> Option<&'static str> {
    // These have the same names, but are no methods of an adapter.
    let others = [
        "attempt.look_up(",
        "self.look_up(slot",
        "operator.look_up(",
        "self.look_up()",
        "self.look_up(&key.reservation_id)",
        "list.standing(",
        ".inspect(|",
    ];
    let code: String = code.split_whitespace().collect();
    let code = others.iter().fold(code, |code, other| code.replace(other, ""));
    let code = code.replace("lookups::", " ").replace("::", ".");
    LOOKUP_CALLS.into_iter().find(|call| code.contains(call))
}

/// A module of `jobs` may use only those before it.
const LAYERS: [&str; 10] = [
    "process",
    "booking",
    "limiter",
    "engine",
    "webhooks",
    "operator",
    "config",
    "scheduled",
    "wiring",
    "cli",
];

#[test]
fn the_layers_of_jobs_point_one_way() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../jobs/src");
    let layer = |name: &str| LAYERS.iter().position(|layer| *layer == name);
    let (mut uses, mut upwards) = (0, Vec::new());
    for (path, text) in code_in(&root, &[""], 20_000) {
        let top = path.strip_prefix(&root).unwrap().iter().next().unwrap().to_string_lossy();
        let top = top.trim_end_matches(".rs");
        if ["bin", "lib", "main"].contains(&top) {
            continue;
        }
        let own = layer(top).unwrap_or_else(|| panic!("give {top} a place in LAYERS"));
        // A comment may link to anything.
        let code = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        for rest in code.flat_map(|line| line.split("crate::").skip(1)) {
            uses += 1;
            let used = rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap();
            if layer(used).is_none_or(|used| used > own) {
                upwards.push(format!("{} uses crate::{rest}", path.display()));
            }
        }
    }
    assert!(upwards.is_empty(), "{upwards:#?}");
    assert!(uses > 200, "only {uses} paths begin with `crate::`: has the style changed?");
}

/// A request copies its future several times, with those of all statements that it might send.
#[tokio::test]
async fn the_future_of_a_statement_is_small() {
    let fresh = TestDatabase::sqlite().await;
    let bytes = size_of_val(&fresh.keys.find_by_reference("r"));
    assert!(bytes < 1500, "{bytes} bytes");
}
