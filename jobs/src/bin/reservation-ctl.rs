//! `reservation-ctl` is the tool of operators. The Debian package starts it through a script that applies the settings of the service.

use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

use program::terminal::print_error;

fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1);
    // `reservation-ctl api ...` and `reservation-ctl jobs ...` run these programs, which are installed beside this one.
    let Some(program) = arguments.next().filter(|first| first == "api" || first == "jobs") else {
        return jobs::command_line::reservation_ctl();
    };
    let beside = std::env::current_exe().ok().map(|path| path.with_file_name(&program)).filter(|path| path.exists());
    let error = Command::new(beside.as_deref().unwrap_or(program.as_ref())).args(arguments).exec();
    print_error(format_args!("cannot run `{}`: {error}", program.display()));
    ExitCode::FAILURE
}
