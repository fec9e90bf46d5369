//! What identifies a booking system, and its text in the table `booking_system`.

use std::fmt;

use entity::tables::booking_system::Model;

const AT_URL: &str = "-at-";
const DEDUPLICATES: &str = "-deduplicates";
const NEVER_CANCELS: &str = "-never-cancels";

/// The settings that decide where a process looks for our bookings.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SystemRecord {
    /// The scheme, host and port of `BOOKING_URL`. `None`: no server has stored one.
    pub(super) origin: Option<String>,
    pub(super) mapping: Option<MappingRecord>,
}

impl SystemRecord {
    pub(super) fn of_row(row: Option<&Model>) -> Self {
        let Some(row) = row else { return Self::default() };
        Self {
            // A row that an operator has inserted by hand has an empty origin.
            origin: Some(row.origin.clone()).filter(|origin| !origin.is_empty()),
            mapping: row.mapping.as_deref().map(MappingRecord::parse),
        }
    }

    pub(super) fn to_row(&self) -> Model {
        Model {
            id: 1,
            origin: self.origin.clone().unwrap_or_default(),
            mapping: self.mapping.as_ref().map(ToString::to_string),
        }
    }

    pub(super) fn without_find(&self) -> Option<&WithoutFind> {
        self.mapping.as_ref()?.without_find.as_ref()
    }
}

/// What identifies a mapping. Its text is `SAMPLE[-at-HASH[-deduplicates][-never-cancels]]`. Other
/// releases compare that text, so it must not change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MappingRecord {
    /// A fixed UUID in the form that `[reference]` gives it.
    pub(crate) sample_reference: String,
    pub(crate) without_find: Option<WithoutFind>,
}

/// What also counts without `[find]`. No lookup would notice another system, where a stored id is
/// a stranger's booking and a repeated request is a new one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct WithoutFind {
    /// A hash of the whole `BOOKING_URL`.
    pub(crate) url_hash: String,
    pub(crate) deduplicates: bool,
    pub(crate) cancels: bool,
}

impl MappingRecord {
    /// Accepts any text. `to_string` gives the same text back.
    pub(super) fn parse(text: &str) -> Self {
        let Some((sample, rest)) = text.split_once(AT_URL) else {
            return Self { sample_reference: text.to_owned(), without_find: None };
        };
        let (rest, never_cancels) = strip_flag(rest, NEVER_CANCELS);
        let (hash, deduplicates) = strip_flag(rest, DEDUPLICATES);
        let without_find =
            WithoutFind { url_hash: hash.to_owned(), deduplicates, cancels: !never_cancels };
        Self { sample_reference: sample.to_owned(), without_find: Some(without_find) }
    }
}

fn strip_flag<'a>(text: &'a str, flag: &str) -> (&'a str, bool) {
    text.strip_suffix(flag).map_or((text, false), |rest| (rest, true))
}

impl fmt::Display for MappingRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sample_reference)?;
        let Some(file) = &self.without_find else { return Ok(()) };
        let deduplicates = if file.deduplicates { DEDUPLICATES } else { "" };
        let never_cancels = if file.cancels { "" } else { NEVER_CANCELS };
        write!(f, "{AT_URL}{}{deduplicates}{never_cancels}", file.url_hash)
    }
}
