//! The words that workers write into the call log, and that operators' tools read back. They are
//! stored and are labels of metrics too, so their texts must not change.

use strum::{EnumString, IntoStaticStr};

/// What an entry of the call log describes: one call, or the end of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString, IntoStaticStr)]
#[strum(serialize_all = "lowercase")]
pub enum EntryKind {
    Book,
    Confirm,
    Change,
    Cancel,
    #[strum(serialize = "look up")]
    LookUp,
    Attempt,
}

/// Why a logged call had no effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString, IntoStaticStr)]
pub enum NoEffectCause {
    #[strum(serialize = "no connection")]
    NoConnection,
    #[strum(serialize = "not accepted")]
    NotAccepted,
    #[strum(serialize = "busy")]
    Busy,
}

impl EntryKind {
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

impl NoEffectCause {
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}
