//! `jobs` runs the scheduled jobs without the API. It also accepts the commands of
//! `reservation-ctl`.

use std::process::ExitCode;

fn main() -> ExitCode {
    jobs::cli::jobs()
}
