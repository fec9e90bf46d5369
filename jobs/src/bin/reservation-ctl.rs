//! `reservation-ctl` is the tool of operators. The Debian package starts it through a script that
//! applies the settings of the service.

use std::os::unix::process::CommandExt as _;
use std::process::{Command, ExitCode};

use program::terminal::print_error;

fn main() -> ExitCode {
    let mut arguments = std::env::args_os().skip(1);
    // `reservation-ctl api ...` runs `api`, which is installed beside this program. So do `jobs`
    // and `migration`.
    let program = arguments.next().unwrap_or_default();
    let beside = || {
        std::env::current_exe()
            .ok()
            .map(|path| path.with_file_name(&program))
            .filter(|path| path.exists())
    };
    let mut command = match program.to_str() {
        Some("api" | "jobs") => Command::new(beside().unwrap_or_else(|| program.clone().into())),
        // Unlike the command that is built in, that program reads no setting but those of the
        // database.
        Some("migration") if let Some(path) = beside().filter(|_| arguments.len() > 0) => {
            let mut command = Command::new(path);
            command.arg0("reservation-ctl migration");
            command
        }
        _ => return jobs::cli::reservation_ctl(),
    };
    let error = command.args(arguments).exec();
    print_error(format_args!("cannot run `{}`: {error}", program.display()));
    ExitCode::FAILURE
}
