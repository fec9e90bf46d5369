//! Reads the arguments and settings of every program. A mistake becomes one line on standard error.

use std::collections::BTreeSet;
use std::error::Error as _;
use std::ffi::{OsStr, OsString};
use std::io::Write as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command, FromArgMatches, Parser};
use clap_complete::Shell;

use crate::terminal::{print_error, print_warning, record_output_error};

/// Reads flags and environment. No message contains a secret.
/// Call it first in `main`, because it restarts the program if `PGHOSTADDR` is set.
///
/// # Errors
/// The exit status: 0 after `--help`, `--version` and `--write-manual`, otherwise 2.
pub fn parse<T: Parser>() -> Result<T, ExitCode> {
    parse_as(T::command())
}

/// Like [`parse`], for a command whose name or help was changed.
///
/// # Errors
/// Like [`parse`].
pub fn parse_as<T: FromArgMatches>(mut command: Command) -> Result<T, ExitCode> {
    if let [_, flag, folder] = std::env::args_os().collect::<Vec<_>>().as_slice()
        && flag == "--write-manual"
    {
        return Err(write_manual_and_completions(command, folder.as_ref()));
    }
    if let Err(error) = rename_pghostaddr() {
        print_error(format_args!("cannot restart ({error}); rename PGHOSTADDR to PGHOST"));
        return Err(ExitCode::from(2));
    }
    // This is only a warning, because some settings ignore white space and work all the same.
    if let Some(name) =
        find_invalid_setting(&command, std::env::vars_os(), |value| value.ends_with('\r'))
    {
        print_warning(format_args!(
            "warning: the value of {name} ends with a carriage return: save the settings file \
             with LF line endings instead of CRLF"
        ));
    }
    if let Some(name) = find_invalid_setting(&command, std::env::vars_os(), is_quoted) {
        print_error(format_args!(
            "the value of {name} is in quotes, which `docker --env-file` keeps as a part of it: \
             remove them"
        ));
        return Err(ExitCode::from(2));
    }
    let matches = command.try_get_matches_from_mut(std::env::args_os());
    let arguments = matches
        .and_then(|matches| T::from_arg_matches(&matches))
        .map_err(|error| print_help_or_error(&error, &mut command))?;
    let environment = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok()).collect();
    for (name, meant) in misspelt_settings(&command, &environment) {
        if is_safety_critical(&meant) && is_within_edits(&name, &meant, 1) {
            print_error(format_args!("{name} is not a setting; did you mean {meant}?"));
            return Err(ExitCode::from(2));
        }
        print_warning(format_args!(
            "warning: {name} is not a setting and is ignored; did you mean {meant}?"
        ));
    }
    Ok(arguments)
}

/// Whether the user gave this setting, as a variable or as a flag.
pub fn is_set_explicitly(setting: &str) -> bool {
    let flag = format!("--{}", setting.to_lowercase().replace('_', "-"));
    std::env::var_os(setting).is_some()
        || std::env::args_os().any(|word| word.to_string_lossy().split('=').next() == Some(&flag))
}

/// If `PGHOSTADDR` is set, restarts the program in this process with that value in `PGHOST`
/// instead. Otherwise sqlx would prefer it to the host in `DATABASE_URL`, and open a database
/// without our keys. sqlx cannot be told to ignore the variable, and only unsafe code can remove
/// one.
fn rename_pghostaddr() -> std::io::Result<()> {
    let Some(address) = std::env::var_os("PGHOSTADDR") else { return Ok(()) };
    let mut arguments = std::env::args_os();
    let mut program = std::process::Command::new(std::env::current_exe()?);
    program.arg0(arguments.next().unwrap_or_default()).args(arguments);
    Err(program.env_remove("PGHOSTADDR").env("PGHOST", address).exec())
}

/// Prints the help that was asked for, the commands of a group that was named alone, or the
/// mistake.
fn print_help_or_error(error: &clap::Error, command: &mut Command) -> ExitCode {
    if !error.use_stderr() {
        record_output_error(error.print());
        return ExitCode::SUCCESS;
    }
    if matches!(
        error.kind(),
        ErrorKind::MissingSubcommand | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
    ) && let Err(help) =
        command.try_get_matches_from_mut(std::env::args_os().chain(["-h".into()]))
        && help.kind() == ErrorKind::DisplayHelp
    {
        let _ = write!(std::io::stderr(), "{help}");
    } else {
        print_error(redacted_error_line(error, command) + &spelling_advice(error, command));
    }
    ExitCode::from(2)
}

/// Ends the line about an unknown command or flag. It repeats nothing that the user has typed.
fn spelling_advice(error: &clap::Error, command: &Command) -> String {
    if !matches!(error.kind(), ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument) {
        return String::new();
    }
    // No flag is suggested, because the nearest one may be the opposite: `--not-booked` for
    // `--booked`, or `--force` for `--no-force`.
    let meant = match error.get(ContextKind::SuggestedSubcommand) {
        Some(ContextValue::String(name)) => Some(name),
        // clap puts the most similar name last.
        Some(ContextValue::Strings(names)) => names.last(),
        _ => None,
    };
    match (job_typed_as_command(error, command), meant) {
        // `webhooks` is a job, but more likely the plural of the command `webhook`.
        (Some(job), _) if meant.is_none_or(|name| !job.starts_with(name)) => {
            format!("; did you mean '--once --job {job}'?")
        }
        (_, Some(name)) => format!("; did you mean '{name}'?"),
        (_, None) => "; see --help".into(),
    }
}

/// Returns the value of `--job` that was typed instead of a command, as in `jobs cleanup`.
fn job_typed_as_command(error: &clap::Error, command: &Command) -> Option<String> {
    let is_in_group = std::env::args_os().any(|word| command.find_subcommand(word).is_some());
    let typed = error.get(ContextKind::InvalidSubcommand).filter(|_| !is_in_group)?.to_string();
    let jobs = command.get_arguments().find(|flag| flag.get_id() == "job")?.get_possible_values();
    jobs.iter().find(|job| job.matches(&typed, false)).map(|job| job.get_name().to_owned())
}

/// Lets the help of each command show only the settings that it `uses`, and that of a group none.
/// `uses` gets the words of the command and the name of the setting. Every command still accepts
/// all settings, so that a script can pass the same flags to each.
pub fn show_used_settings(program: Command, uses: impl Fn(&[&str], &str) -> bool) -> Command {
    fn hide_in_subcommand(
        command: Command,
        group: &[&str],
        settings: &[Arg],
        uses: &dyn Fn(&[&str], &str) -> bool,
    ) -> Command {
        let name = command.get_name().to_owned();
        let words = [group, &[&name]].concat();
        let is_group = command.has_subcommands();
        let is_used = |setting: &Arg| {
            !is_group
                && setting.get_env().and_then(OsStr::to_str).is_some_and(|name| uses(&words, name))
        };
        // A command that has its own copy of a global argument does not inherit it.
        let copies = settings.iter().map(|setting| setting.clone().hide(!is_used(setting)));
        command
            .args(copies)
            .mut_subcommands(|inner| hide_in_subcommand(inner, &words, settings, uses))
    }
    let settings: Vec<Arg> =
        program.get_arguments().filter(|argument| argument.is_global_set()).cloned().collect();
    program.mut_subcommands(|command| hide_in_subcommand(command, &[], &settings, &uses))
}

/// clap's message in one line, without the value of a secret setting.
fn redacted_error_line(error: &clap::Error, command: &Command) -> String {
    let text = error.to_string();
    let first: Vec<_> =
        text.lines().take_while(|line| !line.trim().is_empty()).map(str::trim).collect();
    let line = first.join(" ").trim_start_matches("error: ").to_owned();
    // A URL or a connection string whose flag was forgotten may contain a password.
    if let Some(ContextValue::String(word)) =
        error.get(ContextKind::InvalidArg).or(error.get(ContextKind::InvalidSubcommand))
        && let Some(end) =
            ["://", "password="].iter().filter_map(|it| Some(word.find(it)? + it.len())).min()
    {
        return line.replace(word, &format!("{}...", &word[..end]));
    }
    let (Some(ContextValue::String(name)), Some(ContextValue::String(value))) =
        (error.get(ContextKind::InvalidArg), error.get(ContextKind::InvalidValue))
    else {
        return line;
    };
    let secret =
        command.get_arguments().any(|a| a.is_hide_env_values_set() && a.to_string() == *name);
    if !secret {
        return line;
    }
    match error.source() {
        Some(why) => format!("invalid value for '{name}': {why}"),
        None if value.is_empty() => line,
        None => line.replace(value, "..."),
    }
}

/// Names the first setting whose value has a fault. Variables of other programs are left alone.
fn find_invalid_setting(
    command: &Command,
    environment: impl Iterator<Item = (OsString, OsString)>,
    has_fault: fn(&str) -> bool,
) -> Option<String> {
    let settings: BTreeSet<&OsStr> = command.get_arguments().filter_map(Arg::get_env).collect();
    let is_setting = |name: &str| {
        settings.contains(OsStr::new(name))
            || name.starts_with("OTEL_")
            || matches!(name, "LOG_FORMAT" | "RUST_LOG")
    };
    let texts = environment
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    texts.filter(|(name, value)| is_setting(name) && has_fault(value)).map(|(name, _)| name).min()
}

/// Whether a value begins and ends with a quote. No setting needs that, but `docker --env-file`
/// keeps the quotes of a shell.
pub fn is_quoted(value: &str) -> bool {
    value.len() > 1
        && ['"', '\''].iter().any(|quote| value.starts_with(*quote) && value.ends_with(*quote))
}

/// Whether the default of this setting can lose or repeat a booking: with `BOOKING_ULR`, the
/// service would book in its sandbox. A name close to any other setting, such as `API_TOKEN`, may
/// well belong to another program.
fn is_safety_critical(setting: &str) -> bool {
    setting.starts_with("BOOKING_")
        || setting.starts_with("OCTO_")
        || matches!(setting, "DATABASE_URL" | "ABSENT_AFTER" | "KEY_RETENTION")
}

/// Finds the variables that resemble a setting that is not set. That setting would silently keep
/// its default.
fn misspelt_settings(command: &Command, environment: &BTreeSet<String>) -> Vec<(String, String)> {
    let settings: BTreeSet<&str> =
        command.get_arguments().filter_map(|argument| argument.get_env()?.to_str()).collect();
    let (set, unset): (Vec<&str>, Vec<&str>) =
        settings.iter().partition(|setting| environment.contains(**setting));
    environment
        .iter()
        .filter(|name| !set.contains(&name.as_str()))
        .filter_map(|name| {
            let meant = unset.iter().find(|setting| {
                // People write `BOOKING_IDEMPOTENCY`, and the default can book many times.
                let most_edits = if **setting == "BOOKING_IDEMPOTENT" { 3 } else { 1 };
                is_within_edits(name, setting, most_edits)
            })?;
            Some((name.clone(), (*meant).to_owned()))
        })
        .collect()
}

fn is_within_edits(name: &str, setting: &str, most_edits: usize) -> bool {
    name.len().abs_diff(setting.len()) <= most_edits
        && strsim::osa_distance(name, setting) <= most_edits
}

/// Writes manual pages and shell completions for packages, in which every program has the prefix
/// `reservation-`.
fn write_manual_and_completions(command: Command, folder: &Path) -> ExitCode {
    let name = match command.get_name() {
        "api" => "reservation-api",
        "jobs" => "reservation-jobs",
        "reservation-ctl" => "reservation-ctl",
        _ => "reservation-migration",
    };
    let mut command = command.name(name).bin_name(name);
    let written = std::fs::create_dir_all(folder)
        .and_then(|()| clap_mangen::generate_to(command.clone(), folder))
        .and_then(|()| {
            [Shell::Bash, Shell::Zsh, Shell::Fish].into_iter().try_for_each(|shell| {
                clap_complete::generate_to(shell, &mut command, name, folder).map(drop)
            })
        });
    match written {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_error(format_args!("cannot write to {}: {error}", folder.display()));
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_in_quotes_is_found() {
        let command = Command::new("api").arg(Arg::new("token").long("token").env("BOOKING_TOKEN"));
        let found = |name: &str, value: &str| {
            find_invalid_setting(&command, [(name.into(), value.into())].into_iter(), is_quoted)
        };
        for (name, value) in [
            ("BOOKING_TOKEN", "\"abc123\""),
            ("BOOKING_TOKEN", "'abc123'"),
            ("LOG_FORMAT", "\"json\""),
            ("OTEL_SERVICE_NAME", "'a'"),
        ] {
            assert_eq!(found(name, value).as_deref(), Some(name), "{value}");
        }
        for (name, value) in [
            ("BOOKING_TOKEN", "abc123"),
            ("BOOKING_TOKEN", "\""),
            ("BOOKING_TOKEN", "\"abc"),
            ("PS1", "'$ '"),
        ] {
            assert_eq!(found(name, value), None, "{name}={value}");
        }
    }
}
