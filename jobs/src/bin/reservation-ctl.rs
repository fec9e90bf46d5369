//! `reservation-ctl keys list` runs the operator's commands: `jobs` is a word that shells own. The Debian package has a script of the same name, which
//! also applies the settings of the service.

use std::ffi::OsString;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use program::terminal::print_error;

fn main() -> ExitCode {
    let mut arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
    let is_program = arguments.first().is_some_and(|first| ["api", "jobs", "migration"].iter().any(|program| first == program));
    let program = if is_program { PathBuf::from(arguments.remove(0)) } else { PathBuf::from("jobs") };
    // The programs are installed together.
    let beside = std::env::current_exe().ok().map(|path| path.with_file_name(&program)).filter(|path| path.exists());
    let error = Command::new(beside.as_ref().unwrap_or(&program)).args(arguments).exec();
    print_error(format_args!("cannot run `{}`: {error}", program.display()));
    ExitCode::FAILURE
}
