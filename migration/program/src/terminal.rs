//! Prints lines on a terminal. Text from arguments or stored data cannot control the terminal.

use std::borrow::Cow;
use std::fmt::Display;
use std::io::{self, ErrorKind, IsTerminal as _, Write as _};
use std::path::PathBuf;
use std::sync::{OnceLock, mpsc};
use std::time::Duration;

/// How long a line may wait for its reader. A pipe that nobody reads must stop neither a server nor
/// its end.
const WRITE_TIMEOUT: Duration = Duration::from_secs(1);

/// The first error that has lost a part of a command's result.
static OUTPUT_ERROR: OnceLock<io::Error> = OnceLock::new();

/// Does something that may block forever, and waits for it only briefly.
pub fn briefly(work: impl FnOnce() + Send + 'static) {
    let (done, ended) = mpsc::channel();
    let started = std::thread::Builder::new().spawn(move || {
        work();
        let _ = done.send(());
    });
    if started.is_ok() {
        let _ = ended.recv_timeout(WRITE_TIMEOUT);
    }
}

/// Escapes control characters (`\n`, `\u{1b}`) and characters that change the direction of the
/// text.
pub fn printable(text: &str) -> Cow<'_, str> {
    if !text.contains(controls_terminal) {
        return Cow::Borrowed(text);
    }
    let escaped = |c: char| {
        if controls_terminal(c) { c.escape_default().collect::<String>() } else { c.to_string() }
    };
    Cow::Owned(text.chars().map(escaped).collect())
}

/// Like [`printable`], for one line of JSON. It uses JSON's own escapes, so every value stays the
/// same, and [`show`] finds nothing more to escape.
pub fn printable_json(json: &str) -> String {
    let escaped = |c: char| {
        if controls_terminal(c) { format!("\\u{:04x}", u32::from(c)) } else { c.to_string() }
    };
    json.chars().map(escaped).collect()
}

fn controls_terminal(c: char) -> bool {
    // The ranges are line and paragraph separators, and the controls of Unicode's bidirectional
    // algorithm.
    c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Prints one line on standard error, after the name under which the program was started. A closed
/// or full pipe and a full disk are ignored.
pub fn print_error(line: impl Display) {
    print_with_severity(SYSLOG_ERROR, line);
}

/// Like [`print_error`], for a line after which the program goes on.
pub fn print_warning(line: impl Display) {
    print_with_severity(SYSLOG_WARNING, line);
}

fn print_with_severity(severity: &str, line: impl Display) {
    let path = std::env::args_os().next().map(PathBuf::from).unwrap_or_default();
    let program = path.file_name().unwrap_or_default().to_string_lossy();
    let severity = if logs_to_journal() { severity } else { "" };
    let line = format!("{severity}{}: {}\n", printable(&program), printable(&line.to_string()));
    briefly(move || _ = std::io::stderr().write_all(line.as_bytes()));
}

/// The severity of a line for the journal of systemd (sd-daemon(3)), which removes this prefix.
const SYSLOG_ERROR: &str = "<3>";
const SYSLOG_WARNING: &str = "<4>";

/// Whether standard error goes to the journal of systemd (`JOURNAL_STREAM` in systemd.exec(5)).
pub fn logs_to_journal() -> bool {
    let stream =
        rustix::fs::fstat(std::io::stderr()).map(|file| format!("{}:{}", file.st_dev, file.st_ino));
    std::env::var("JOURNAL_STREAM").is_ok_and(|journal| Ok(journal) == stream)
}

/// Prints one line on standard output, as [`print_error`] does on standard error.
pub fn say(line: impl Display) {
    let line = format!("{}\n", printable(&line.to_string()));
    briefly(move || _ = std::io::stdout().write_all(line.as_bytes()));
}

/// Prints the result of a command on standard output, however slowly it is read. A failed write
/// does not interrupt the command: [`crate::run`] reports it at the end.
pub fn show(text: &str) {
    for line in text.lines() {
        record_output_error(writeln!(std::io::stdout(), "{}", printable(line)));
    }
}

/// Ignores a closed pipe, because a reader such as `head` has got all that it wanted.
pub(crate) fn record_output_error(written: io::Result<()>) {
    if let Err(error) = written
        && error.kind() != ErrorKind::BrokenPipe
    {
        OUTPUT_ERROR.get_or_init(|| error);
    }
}

pub(crate) fn output_error() -> Option<&'static io::Error> {
    OUTPUT_ERROR.get()
}

/// Replaces the last line of standard error, if that is a terminal. An empty text clears the line.
pub fn show_progress(text: &str) {
    if std::io::stderr().is_terminal() {
        // The cursor returns to the beginning, so that a line of the log covers the text.
        let line = format!("\r\u{1b}[K{}\r", printable(text));
        briefly(move || _ = std::io::stderr().write_all(line.as_bytes()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn printed_text_cannot_control_the_terminal() {
        for (text, shown) in [
            ("plain, 予約 and ü", "plain, 予約 and ü"),
            ("two\nlines\r", "two\\nlines\\r"),
            ("\u{1b}[2Jgone", "\\u{1b}[2Jgone"),
            ("\u{9b}1mC1\u{7f}\0", "\\u{9b}1mC1\\u{7f}\\u{0}"),
            ("a\u{202e}b\u{2066}c\u{2028}", "a\\u{202e}b\\u{2066}c\\u{2028}"),
        ] {
            assert_eq!(printable(text), shown);
        }
    }
}
