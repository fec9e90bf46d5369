//! Why a response is [`Unknown::Unreadable`], for the log and the journal.
//!
//! Adapters of other authors match that variant, so it cannot gain a field. The cause travels
//! beside it, in the task of the attempt.

use std::cell::Cell;

use super::Unknown;

tokio::task_local! {
    static CAUSE: Cell<Option<&'static str>>;
}

/// Keeps the causes that the calls of this attempt name.
pub(crate) fn with_causes<F: Future>(attempt: F) -> impl Future<Output = F::Output> {
    CAUSE.scope(Cell::new(None), attempt)
}

/// The cause is a constant, so it cannot hold a value of the response, which may be a guest's data.
pub(super) fn because(cause: &'static str) -> Unknown {
    let _ = CAUSE.try_with(|kept| kept.set(Some(cause)));
    Unknown::Unreadable
}

/// A new call begins.
pub(super) fn forget() {
    let _ = CAUSE.try_with(Cell::take);
}

/// Says why the latest call was inconclusive.
pub(crate) fn explain(why: &Unknown) -> String {
    match CAUSE.try_with(Cell::get) {
        Ok(Some(cause)) if *why == Unknown::Unreadable => format!("{why}: {cause}"),
        _ => why.to_string(),
    }
}
