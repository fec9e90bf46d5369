//! For the tests of a package, Cargo builds only that package's programs. The black-box tests also
//! start those of `jobs` and `migration`, which would be missing or older than their sources.

use std::path::Path;
use std::process::{Command, Output};
use std::sync::LazyLock;

/// Builds them beside `api`, unless the programs come from another folder. All tests wait for that,
/// so no compiler runs beside a test.
pub fn build_once() {
    if std::env::var_os("TEST_PROGRAMS").is_some_and(|folder| !folder.is_empty()) {
        return;
    }
    static BUILD: LazyLock<Output> = LazyLock::new(|| command().output().expect("cargo runs"));
    assert!(BUILD.status.success(), "{}", String::from_utf8_lossy(&BUILD.stderr));
}

fn command() -> Command {
    let folder = Path::new(env!("CARGO_BIN_EXE_api")).parent().expect("the folder of a profile");
    let profile = folder.file_name().filter(|name| *name != "debug").unwrap_or("dev".as_ref());
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--workspace", "--profile"]).arg(profile);
    // With a test among the targets, the libraries keep the features that they were built with.
    cargo.args([
        "--test=it",
        "--bin=jobs",
        "--bin=migration",
        "--bin=reservation-ctl",
        "--target-dir",
    ]);
    cargo.arg(folder.parent().expect("the target folder"));
    // Cargo has set these for this test. The build script of ring would run again if it saw them.
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            cargo.env_remove(name);
        }
    }
    cargo
}
