//! Collects what filters notice: the secrets and the unfit values of a request, and the precision
//! of a time in a response. A filter can return nothing but its value, so these travel beside it.

use std::cell::{Cell, RefCell};

use serde_json::Value;

use crate::booking::shown::Day;

#[derive(Default)]
pub(super) struct EvaluationNotes {
    /// The values that were made of secrets.
    pub(super) secrets: Vec<Value>,
    /// Why the system cannot be told what the caller asked for.
    pub(super) unfit: Option<&'static str>,
    /// `int` has dropped a part of an `item_code` that the caller chose, so `2.14` names room 2.
    pub(super) truncates_unlisted_code: bool,
    /// The numbers whose fraction `int` has dropped in the current expression.
    truncated_numbers: Vec<String>,
}

tokio::task_local! {
    static REMARKS: RefCell<EvaluationNotes>;
    static LAST_PARSED_DAY: Cell<Option<Day>>;
}

pub(super) fn collect<T>(build: impl FnOnce() -> T) -> (T, EvaluationNotes) {
    REMARKS.sync_scope(RefCell::default(), || (build(), REMARKS.with(RefCell::take)))
}

pub(super) fn record_secret(value: &Value) {
    let _ = REMARKS.try_with(|remarks| remarks.borrow_mut().secrets.push(value.clone()));
}

/// `why` is a sentence for the caller.
pub(super) fn record_invalid_input(why: &'static str) {
    let _ = REMARKS.try_with(|remarks| remarks.borrow_mut().unfit = Some(why));
}

pub(super) fn record_truncated_number(number: &str) {
    let _ =
        REMARKS.try_with(|remarks| remarks.borrow_mut().truncated_numbers.push(number.to_owned()));
}

/// Call it after each expression. Only the expression knows where its numbers came from.
pub(super) fn classify_truncated_numbers(is_from_unlisted_code: impl Fn(&str) -> bool) {
    let _ = REMARKS.try_with(|remarks| {
        let mut remarks = remarks.borrow_mut();
        let numbers = std::mem::take(&mut remarks.truncated_numbers);
        remarks.truncates_unlisted_code |=
            numbers.iter().any(|number| is_from_unlisted_code(number));
    });
}

pub(super) fn is_building_request() -> bool {
    REMARKS.try_with(|_| ()).is_ok()
}

/// Returns the latest day that `read_time` has read.
pub(super) fn capture_parsed_day<T>(read: impl FnOnce() -> T) -> (T, Option<Day>) {
    LAST_PARSED_DAY.sync_scope(Cell::default(), || (read(), LAST_PARSED_DAY.with(Cell::take)))
}

pub(super) fn record_day(day: Day) {
    let _ = LAST_PARSED_DAY.try_with(|latest| latest.set(Some(day)));
}
