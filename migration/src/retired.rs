//! The text file that takes the place of a SQLite database after its move to PostgreSQL. No release
//! can open it as a database, so a forgotten cron line cannot send an accepted request again.

use std::fmt;
use std::path::Path;

/// Later releases must recognise this line and the labels.
const FIRST_LINE: &str = "This database was retired by `reservation-ctl database move`.";
const TARGET_LABEL: &str = "Target: ";
const ID_LABEL: &str = "Id of the move: ";
const RETIRED_FILE_LABEL: &str = "Retired file: ";
const ADVICE: &str = "If that command did not report success, run it again. Then set DATABASE_URL \
     to the target.\nKeep this text: without it, a forgotten process could create an empty database.";

/// A notice is shorter than one page of SQLite, and a database is not.
const PAGE_BYTES: u64 = 4096;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Notice {
    /// The server, the database and the schema, without a login.
    pub(crate) target: String,
    /// The target's audit log has this reference if the move has committed.
    pub(crate) id: String,
    /// The name of the database's file, in the folder of the notice.
    pub(crate) data_file: String,
}

impl Notice {
    pub(crate) fn read(file: &Path) -> Option<Self> {
        let text = read_if_notice(file)?;
        let field =
            |label| text.lines().find_map(|line| line.trim().strip_prefix(label)).map(Into::into);
        Some(Self {
            target: field(TARGET_LABEL)?,
            id: field(ID_LABEL)?,
            data_file: field(RETIRED_FILE_LABEL)?,
        })
    }
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { target, id, data_file } = self;
        writeln!(f, "{FIRST_LINE}\n{TARGET_LABEL}{target}\n{ID_LABEL}{id}")?;
        writeln!(f, "{RETIRED_FILE_LABEL}{data_file}\n{ADVICE}")
    }
}

/// Returns the text in one line, if this file is a notice.
pub fn notice_text(file: &Path) -> Option<String> {
    let text = read_if_notice(file)?;
    Some(Vec::from_iter(text.lines().map(|line| line.trim_end_matches('.'))).join(". "))
}

/// Never opens a database, because closing it would drop the locks that this process holds on it.
fn read_if_notice(file: &Path) -> Option<String> {
    std::fs::metadata(file).ok().filter(|file| (1..PAGE_BYTES).contains(&file.len()))?;
    std::fs::read_to_string(file).ok().filter(|text| text.contains(FIRST_LINE))
}
