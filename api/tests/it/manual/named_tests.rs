//! Every test that a page in `docs/` cites must exist.

use std::path::Path;

/// Appends the text of all files with this extension in a folder.
fn read_all(folder: &Path, extension: &str, text: &mut String) {
    for path in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        // Editors and file managers leave hidden files, such as `.#main.rs` and `._main.rs`.
        if path.file_name().unwrap().to_string_lossy().starts_with('.') {
            continue;
        }
        if path.is_dir() {
            read_all(&path, extension, text);
        } else if path.extension().is_some_and(|found| found == extension) {
            text.push_str(&std::fs::read_to_string(&path).unwrap());
        }
    }
}

#[test]
fn every_test_cited_in_the_docs_exists() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let (mut sources, mut pages) = (String::new(), String::new());
    for folder in [
        "api/src",
        "api/tests",
        "entity/src",
        "entity/tests",
        "jobs/src",
        "jobs/tests",
        "migration/src",
    ] {
        read_all(&root.join(folder), "rs", &mut sources);
    }
    read_all(&root.join("docs"), "md", &mut pages);
    // `module::name_of_a_test`, and not a type or a module.
    let cited = pages
        .split('`')
        .skip(1)
        .step_by(2)
        .filter_map(|name| name.rsplit_once("::"))
        .map(|(_, test)| test.trim_end());
    let cited: Vec<_> =
        cited.filter(|test| test.matches('_').count() > 1 && !test.contains(' ')).collect();
    let missing: Vec<_> =
        cited.iter().filter(|test| !sources.contains(&format!("fn {test}("))).collect();
    assert!(missing.is_empty(), "these tests do not exist: {missing:?}");
    assert!(
        cited.len() > 15,
        "only {} cited tests found: did the way of citing them change?",
        cited.len()
    );
}
