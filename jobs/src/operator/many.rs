//! An operator settles many keys in one step: by the booking system's list of its bookings, or by
//! letting the release job look again.
//!
//! Each key passes the same checks as if it were the only one, and has its own row in the audit
//! log. A key that changed meanwhile is left as it is.

use std::collections::{BTreeMap, BTreeSet};

use entity::key::{KeyState, Operation, Record};
use entity::lifecycle::KeyFilter;
use entity::tables::audit_word::AuditWord;
use entity::tables::operator_action::OperatorAction;
use entity::timestamp::Timestamp;
use futures_util::{StreamExt as _, stream};

use super::booking_list::{Export, PARTLY_CANCELLED};
use super::booking_owners::{Assignment, BookingOwners};
use super::multimap::Multimap;
use super::{Cause, CauseCode, Finding, Operator, OperatorError};

/// What an operator wants for a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Decision {
    Settle(Finding),
    LookAgain,
}

impl Decision {
    fn assignment<'a>(&'a self, key: &'a Record) -> Option<Assignment<'a>> {
        match self {
            Self::Settle(finding) => Assignment::of(key, finding),
            Self::LookAgain => None,
        }
    }
}

/// The most concurrent calls to the booking system.
const CONCURRENT_CALLS: usize = 8;
/// Keys that are read per page.
const PAGE_SIZE: u64 = 500;

/// What a list says about the keys.
#[derive(Debug)]
pub struct ListEvidence {
    /// The booking ids, by reference.
    bookings: Multimap,
    cancelled: BTreeSet<String>,
    unconfirmed: BTreeMap<String, String>,
    /// See [`Export::unread`].
    unread: BTreeSet<String>,
    /// Why "not booked" cannot follow from the list, although the operator calls it complete.
    gap: Option<Cause>,
    /// When the list was made, if it has every booking.
    complete_at_ms: Option<i64>,
    owners: BookingOwners,
}

impl ListEvidence {
    /// Returns what became of the request of a key.
    ///
    /// "Not booked" needs a complete list from a time at which our request could not arrive any
    /// more. A booking that an earlier list lacks may have been made since, and the caller's retry
    /// would be a second one.
    ///
    /// # Errors
    /// Why this list cannot tell.
    fn finding(&self, key: &Record, settles_after_ms: i64) -> Result<Finding, Cause> {
        let ids = Vec::from_iter(self.bookings.get(&key.reservation_id));
        let arrives_until_ms =
            key.last_possible_send_ms().unwrap_or(key.created_at_ms) + settles_after_ms;
        let is_late = self.complete_at_ms.is_some_and(|at| at >= arrives_until_ms);
        let begins_earlier =
            self.bookings.first_key().is_some_and(|oldest| oldest < key.reservation_id.as_str());
        let is_cancelled = self.cancelled.contains(&key.reservation_id);
        match (key.operation, ids.as_slice()) {
            (Operation::Change, _) => Err(Cause::new(
                CauseCode::ListShowsNoChange,
                "a list does not show whether a booking was changed",
            )),
            _ if self.unread.contains(&key.reservation_id) => Err(Cause::new(
                CauseCode::ReferenceUnread,
                "its reference is in the list, but in a skipped row or in another column",
            )),
            (_, [] | [_]) if let Some(status) = self.unconfirmed.get(&key.reservation_id) => {
                let code = if status == PARTLY_CANCELLED {
                    CauseCode::PartlyCancelled
                } else {
                    CauseCode::StatusUnclear
                };
                Err(Cause::with_value(
                    code,
                    status,
                    format!("its booking has the status {status} there"),
                ))
            }
            (_, [_, _, ..]) => {
                let ids = ids.join(", ");
                Err(Cause::with_value(
                    CauseCode::SeveralBookings,
                    &ids,
                    format!("the list has several bookings for it: {ids}"),
                ))
            }
            (Operation::Create, [_]) if is_cancelled => {
                Err(Cause::new(CauseCode::BookingCancelled, "its booking is cancelled there"))
            }
            (Operation::Create, [id]) => Ok(Finding::Booked((*id).to_owned())),
            (Operation::Cancel, [id]) if is_cancelled => Ok(Finding::Booked((*id).to_owned())),
            // "Not cancelled" would end its retries, and its caller may never ask again.
            (Operation::Cancel, [_]) => Err(Cause::new(
                CauseCode::CancellationGoesOn,
                "its booking is not cancelled yet; the release job keeps sending the cancellation",
            )),
            // From here on, only the absence of the booking speaks.
            (_, []) if let Some(gap) = &self.gap => Err(gap.clone()),
            (_, []) if is_late && !begins_earlier => {
                Err(Cause::new(CauseCode::OlderThanList, "its reservation is older than the list"))
            }
            (Operation::Create, []) if is_late => Ok(Finding::NotBooked),
            (Operation::Cancel, []) if is_late => Ok(Finding::Booked(key.reservation_id.clone())),
            (Operation::Create | Operation::Cancel, _) => {
                let until = Timestamp::from_millis(arrives_until_ms);
                Err(Cause::with_value(
                    CauseCode::NeedsLaterList,
                    &until,
                    format!("only a complete list that was made after {until} can tell"),
                ))
            }
        }
    }
}

impl Operator {
    /// Turns the booking system's list into evidence for settling keys. Pass the time of the export
    /// as `complete_at` only if the list has every booking: a missing booking may then count as not
    /// booked.
    ///
    /// # Errors
    /// The list lacks a booking that we know, or shows its id as a spreadsheet alters it.
    pub async fn evidence(
        &self,
        export: Export,
        complete_at: Option<Timestamp>,
    ) -> Result<ListEvidence, OperatorError> {
        let Export { list, skipped, unread, .. } = export;
        self.ensure_ids_are_unaltered(&list.ours).await?;
        let gap = skipped.first().filter(|_| complete_at.is_some());
        let gap = gap.map(|(place, _)| {
            Cause::new(
                CauseCode::RowsSkipped,
                format!("the list is not complete, because {place} cannot be read"),
            )
        });
        let complete_at_ms = complete_at.map(|at| at.micros() / 1000);
        let oldest = self
            .keys
            .list(&KeyFilter {
                state: Some(KeyState::OutcomeUnknown),
                limit: 1,
                ..KeyFilter::default()
            })
            .await?;
        if let (Some(at_ms), Some(oldest)) = (complete_at_ms, oldest.first()) {
            if at_ms > oldest.now_ms {
                return Err(OperatorError::ListOfTheFuture);
            }
            // What was booked shortly before the list was made may be missing in it.
            let newest_ms =
                u64::try_from(at_ms - self.settings.timing.in_flight_window_ms()).unwrap_or(0);
            let newest = uuid::Builder::from_unix_timestamp_millis(newest_ms, &[0; 10])
                .into_uuid()
                .to_string();
            // The export of an earlier day lacks what was booked between its end and the oldest
            // key.
            let earlier = list
                .ours
                .iter()
                .map(|listed| &listed.reference)
                .filter(|reference| **reference < oldest.reference)
                .max();
            for lacking in self
                .find_unlisted_between(&list.ours, earlier.unwrap_or(&oldest.reference), &newest)
                .await?
            {
                // A skipped row explains it, and so does a cancellation whose outcome is unknown.
                if gap.is_none()
                    && self.keys.find_unsettled_change(&lacking.reference).await?.is_none()
                {
                    return Err(OperatorError::Incomplete {
                        reservation: lacking.reference,
                        booking: lacking.booking_id,
                    });
                }
            }
        }
        let owners = BookingOwners::of(list.ours.iter().map(|listed| Assignment {
            reservation_id: &listed.reference,
            booking_id: &listed.booking_id,
        }));
        Ok(ListEvidence {
            owners,
            bookings: list.ours.into_iter().map(|it| (it.reference, it.booking_id)).collect(),
            cancelled: list.cancelled,
            unconfirmed: list.unconfirmed,
            unread,
            gap,
            complete_at_ms,
        })
    }

    /// Settles these keys by the list, and returns what it says about each, or why the key is left
    /// as it is. `by` is the reason and the operator's name. Without it, nothing changes.
    pub async fn settle_by(
        &self,
        evidence: &ListEvidence,
        keys: Vec<Record>,
        by: Option<(&str, &str)>,
    ) -> Vec<(Record, Result<Finding, Cause>)> {
        let window_ms = self.settings.timing.in_flight_window_ms();
        let settle = |key: Record| async move {
            let settled = match evidence.finding(&self.with_lost_call(&key), window_ms) {
                // Many lists leave out what is not approved yet.
                Ok(Finding::NotBooked) if self.keys.awaits_approval(&key).await.unwrap_or(true) => {
                    Err(Cause::new(CauseCode::WaitsForApproval, "its booking waits for approval"))
                }
                Ok(finding) => {
                    let decision = Decision::Settle(finding.clone());
                    let done = self.apply_with_owners(&key, &decision, by, &evidence.owners).await;
                    done.map(|_| finding).map_err(|error| error.cause())
                }
                Err(why) => Err(why),
            };
            (key, settled)
        };
        stream::iter(keys).map(settle).buffered(CONCURRENT_CALLS).collect().await
    }

    async fn apply_with_owners(
        &self,
        seen: &Record,
        decision: &Decision,
        by: Option<(&str, &str)>,
        owners: &BookingOwners,
    ) -> Result<KeyState, OperatorError> {
        let action = |said: String| {
            by.map(|(reason, operator)| OperatorAction {
                said,
                reason: reason.into(),
                operator: operator.into(),
            })
        };
        match decision {
            Decision::LookAgain => {
                self.recheck_soon(seen, action(AuditWord::LookAgain.into()).as_ref()).await?;
                Ok(KeyState::OutcomeUnknown)
            }
            Decision::Settle(finding) => {
                let action = action(finding.said(seen.operation));
                self.settle_with_owners(seen, finding, action.as_ref(), false, owners).await
            }
        }
    }

    /// Does what the operator decided for many keys. The results are in their order.
    pub async fn apply_decisions(
        &self,
        decisions: Vec<(Record, Decision)>,
        by: Option<(&str, &str)>,
    ) -> Vec<(Record, Result<KeyState, OperatorError>)> {
        let owners =
            &BookingOwners::of(decisions.iter().filter_map(|(key, it)| it.assignment(key)));
        let decide = |(key, decision): (Record, Decision)| async move {
            let done = self.apply_with_owners(&key, &decision, by, owners).await;
            (key, done)
        };
        stream::iter(decisions).map(decide).buffered(CONCURRENT_CALLS).collect().await
    }

    /// Reads the keys after those of the last page; an empty page is the end.
    pub(crate) async fn next_page(
        &self,
        filter: &mut KeyFilter,
    ) -> Result<Vec<Record>, OperatorError> {
        filter.limit = PAGE_SIZE;
        let page = self.keys.list(filter).await?;
        filter.after = page.last().map(|key| key.reference.clone());
        Ok(page)
    }

    /// Visits every key in these `states`, page by page. For `released`, the database reads all keys.
    pub(super) async fn for_each_key_in(
        &self,
        states: &[KeyState],
        mut visit: impl FnMut(Record),
    ) -> Result<(), OperatorError> {
        for &state in states {
            let mut filter = KeyFilter { state: Some(state), ..KeyFilter::default() };
            loop {
                let page = self.next_page(&mut filter).await?;
                if page.is_empty() {
                    break;
                }
                page.into_iter().for_each(&mut visit);
            }
        }
        Ok(())
    }
}
