//! An operator settles many keys at once: by the booking system's list of its bookings, or by letting the release job look again.
//!
//! Each key passes the same checks as if it were the only one, and has its own row in the audit. A key that changed meanwhile is left as it is.

use std::collections::{BTreeMap, BTreeSet};

use entity::key::{KeyState, Operation, Record};
use entity::lifecycle::KeyFilter;
use entity::tables::operator_action::OperatorAction;
use entity::timestamp::Timestamp;
use futures_util::{StreamExt as _, stream};

use super::booking_list::BookingList;
use super::{Finding, Operator, OperatorError};

/// What an operator wants for a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    Settle(Finding),
    LookAgain,
}

/// Calls to the booking system at once.
const CALLS: usize = 8;
/// Keys that are read at once.
const PAGE: u64 = 500;

/// What a list says about the keys.
#[derive(Debug)]
pub struct Evidence {
    bookings: BTreeMap<String, BTreeSet<String>>,
    cancelled: BTreeSet<String>,
    unconfirmed: BTreeMap<String, String>,
    /// When the list was made, if it has every booking.
    complete_at_ms: Option<i64>,
}

impl Evidence {
    /// Returns what became of the request of a key.
    ///
    /// "Not booked" needs a complete list from a time at which our request could not arrive any more. A booking that an earlier list lacks may have
    /// been made since, and the caller's retry would be a second one.
    ///
    /// # Errors
    /// Why this list cannot tell.
    fn finding(&self, key: &Record, settles_after_ms: i64) -> Result<Finding, String> {
        let listed = self.bookings.get(&key.reservation_id);
        let ids = listed.into_iter().flatten().map(String::as_str).collect::<Vec<_>>();
        let arrives_until_ms = key.last_possible_send_ms().unwrap_or(key.created_at_ms) + settles_after_ms;
        let is_late = self.complete_at_ms.is_some_and(|at| at >= arrives_until_ms);
        match (key.operation, ids.as_slice()) {
            (Operation::Change, _) => Err("a list does not show whether a booking was changed".into()),
            (_, [_]) if let Some(status) = self.unconfirmed.get(&key.reservation_id) => {
                Err(format!("its booking has the status {status} there"))
            }
            (_, [_, _, ..]) => Err(format!("the list has several bookings for it: {}", ids.join(", "))),
            (Operation::Create, [_]) if self.cancelled.contains(&key.reservation_id) => Err("its booking is cancelled there".into()),
            (Operation::Create, [id]) => Ok(Finding::Booked((*id).to_owned())),
            (Operation::Cancel, [id]) if self.cancelled.contains(&key.reservation_id) => Ok(Finding::Booked((*id).to_owned())),
            (Operation::Create, []) | (Operation::Cancel, [_]) if is_late => Ok(Finding::NotBooked),
            // The list may begin after this booking.
            (Operation::Cancel, []) if is_late && self.bookings.keys().next() < Some(&key.reservation_id) => {
                Ok(Finding::Booked(key.reservation_id.clone()))
            }
            (Operation::Cancel, []) if is_late => Err("its reservation is older than the list".into()),
            (Operation::Create | Operation::Cancel, _) => {
                let until = Timestamp::from_millis(arrives_until_ms);
                Err(format!("only a complete list that was made after {until} can tell"))
            }
        }
    }
}

impl Operator {
    /// Prepares a list. `complete_at` is when it was made, if it has every booking.
    ///
    /// # Errors
    /// [`OperatorError::Incomplete`]: the list lacks a booking that we know.
    pub async fn evidence(&self, list: &BookingList, complete_at: Option<Timestamp>) -> Result<Evidence, OperatorError> {
        let complete_at_ms = complete_at.map(|at| at.micros() / 1000);
        let oldest = self.keys.list(&KeyFilter { state: Some(KeyState::OutcomeUnknown), limit: 1, ..KeyFilter::default() }).await?;
        if let (Some(at_ms), Some(oldest)) = (complete_at_ms, oldest.first()) {
            if at_ms > oldest.now_ms {
                return Err(OperatorError::ListOfTheFuture);
            }
            // What was booked shortly before the list was made may be missing in it.
            let newest_ms = u64::try_from(at_ms - self.settings.timing.settles_after_ms()).unwrap_or(0);
            let newest = uuid::Builder::from_unix_timestamp_millis(newest_ms, &[0; 10]).into_uuid().to_string();
            for lacking in self.not_listed_between(&list.ours, &oldest.reference, &newest).await? {
                // A cancellation whose outcome is unknown explains it.
                if self.keys.find_unsettled_change(&lacking.reference).await?.is_none() {
                    return Err(OperatorError::Incomplete { reservation: lacking.reference, booking: lacking.booking_id });
                }
            }
        }
        let mut bookings = BTreeMap::<_, BTreeSet<_>>::new();
        for listed in &list.ours {
            bookings.entry(listed.reference.clone()).or_default().insert(listed.booking_id.clone());
        }
        Ok(Evidence { bookings, cancelled: list.cancelled.clone(), unconfirmed: list.unconfirmed.clone(), complete_at_ms })
    }

    /// Settles these keys by the list, and returns what it says about each, or why the key is left as it is. `by` is as in [`Operator::decide`].
    pub async fn settle_by(
        &self,
        evidence: &Evidence,
        keys: Vec<Record>,
        by: Option<(&str, &str)>,
    ) -> Vec<(Record, Result<Finding, String>)> {
        let settle = |key: Record| async move {
            let settled = match evidence.finding(&key, self.settings.timing.settles_after_ms()) {
                Ok(finding) => {
                    let done = self.decide(&key, &Decision::Settle(finding.clone()), by).await;
                    done.map(|_| finding).map_err(|error| error.cause())
                }
                Err(why) => Err(why),
            };
            (key, settled)
        };
        stream::iter(keys).map(settle).buffered(CALLS).collect().await
    }

    /// Does what the operator decided for a key, as it was `seen`. Without a reason and the operator's name it makes the same checks and changes
    /// nothing.
    ///
    /// # Errors
    /// [`OperatorError`]
    pub async fn decide(&self, seen: &Record, decision: &Decision, by: Option<(&str, &str)>) -> Result<KeyState, OperatorError> {
        let action = |said: String| by.map(|(reason, operator)| OperatorAction { said, reason: reason.into(), operator: operator.into() });
        match decision {
            Decision::LookAgain => {
                self.look_again(seen, action("look again".into()).as_ref()).await?;
                Ok(KeyState::OutcomeUnknown)
            }
            Decision::Settle(finding) => match action(finding.said(seen.operation)) {
                Some(action) => self.resolve(seen, finding, &action, false).await,
                None => self.preview(seen, finding, false).await,
            },
        }
    }

    /// As [`Operator::decide`], for many keys. The results are in their order.
    pub async fn decide_all(
        &self,
        decisions: Vec<(Record, Decision)>,
        by: Option<(&str, &str)>,
    ) -> Vec<(Record, Result<KeyState, OperatorError>)> {
        let decide = |(key, decision): (Record, Decision)| async move {
            let done = self.decide(&key, &decision, by).await;
            (key, done)
        };
        stream::iter(decisions).map(decide).buffered(CALLS).collect().await
    }

    /// Reads the keys after those of the last page; an empty page is the end.
    ///
    /// # Errors
    /// [`OperatorError`]
    pub async fn next_page(&self, filter: &mut KeyFilter) -> Result<Vec<Record>, OperatorError> {
        filter.limit = PAGE;
        let page = self.keys.list(filter).await?;
        filter.after = page.last().map(|key| key.reference.clone());
        Ok(page)
    }
}
