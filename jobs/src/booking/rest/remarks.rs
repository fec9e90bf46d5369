//! Collects the secrets and the unfit values of a request while it is built. A filter can return
//! nothing but its value, so they travel beside it.

use std::cell::RefCell;

use serde_json::Value;

#[derive(Default)]
pub(super) struct Remarks {
    /// The values that were made of secrets.
    pub(super) secrets: Vec<Value>,
    /// Why the system cannot be told what the caller asked for.
    pub(super) unfit: Option<&'static str>,
}

tokio::task_local! {
    static REMARKS: RefCell<Remarks>;
}

pub(super) fn collect<T>(build: impl FnOnce() -> T) -> (T, Remarks) {
    REMARKS.sync_scope(RefCell::default(), || (build(), REMARKS.with(RefCell::take)))
}

pub(super) fn secret(value: &Value) {
    let _ = REMARKS.try_with(|remarks| remarks.borrow_mut().secrets.push(value.clone()));
}

/// `why` is a sentence for the caller.
pub(super) fn unfit(why: &'static str) {
    let _ = REMARKS.try_with(|remarks| remarks.borrow_mut().unfit = Some(why));
}
