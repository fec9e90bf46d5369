//! Decides whether a lookup is recent enough to act on. These functions are pure, and the model
//! checker calls them.
//!
//! A search may lag, and a cache may return an old copy. So each result has a [`LookupStamp`] with
//! the time of its data, and [`WriteHistory`] has the times of our writes to the booking. **A
//! result is trusted if all our writes were visible by that time, or if it shows something that
//! only our last write can have caused.** Otherwise the caller repeats the lookup.
//!
//! Each use of a lookup has its own function here, and a row in the table of tests. The comparisons
//! that they share are private, so no caller has to choose among them.
//!
//! All times are milliseconds by the database's clock.

use std::time::Duration;

use entity::tables::change_history::ChangeHistory;

/// An `Age` up to this much above the request's duration does not prove a cache. Proxies that cache
/// nothing still report that duration, plus their clock skew.
const AGE_WITHOUT_CACHE_MS: i64 = 5_000;

/// Makes a wait a little longer, because clocks and timers round to milliseconds.
const MARGIN_MS: i64 = 20;

/// When a lookup was made, and how old its response was.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct LookupStamp {
    pub began_ms: i64,
    pub took_ms: i64,
    /// The header `Age` (RFC 9111, section 5.1).
    pub age_s: Option<u32>,
}

impl LookupStamp {
    /// The stamp of a result that no cache has touched, such as the response to a write.
    pub const fn at(began_ms: i64) -> Self {
        Self { began_ms, took_ms: 0, age_s: None }
    }

    fn age_ms(self) -> i64 {
        i64::from(self.age_s.unwrap_or(0)) * 1000
    }

    /// Returns the time of the result's data. An `Age` above 0 counts one second more, because
    /// caches round it down.
    pub fn as_of_ms(self) -> i64 {
        self.began_ms - if self.age_ms() > 0 { self.age_ms() + 1000 } else { 0 }
    }

    /// Returns how long to wait until a lookup with the same `Age` would show the write. Returns
    /// `None` if this one shows it already, or if it comes from a real cache, where a short wait
    /// would not help.
    pub fn delay_until_visible(self, written_at_ms: i64) -> Option<Duration> {
        if self.shows_write(written_at_ms, 0) || !self.is_uncached() {
            return None;
        }
        let passed_ms = (self.began_ms - written_at_ms).max(0);
        let delay_ms = self.age_ms() + 1000 + MARGIN_MS - passed_ms;
        Some(Duration::from_millis(delay_ms.unsigned_abs()))
    }

    /// Whether the response is not a cached copy from before `at_ms`. It treats `Age: 0` as fresh.
    fn is_from_after(self, at_ms: i64) -> bool {
        self.age_ms() == 0 || self.as_of_ms() >= at_ms
    }

    /// Whether the result certainly includes a write made at `at_ms`, if the search lags by
    /// `lag_ms`. Unlike [`LookupStamp::is_from_after`], it assumes that a copy with `Age: 0` is one
    /// second old.
    fn shows_write(self, at_ms: i64, lag_ms: i64) -> bool {
        match self.age_s {
            None => lag_ms == 0 || self.began_ms >= at_ms + lag_ms,
            Some(_) => self.began_ms - self.age_ms() - 1000 >= at_ms + lag_ms,
        }
    }

    /// Whether the `Age` is so low that it does not indicate a cache.
    fn is_uncached(self) -> bool {
        self.age_ms() <= self.took_ms + AGE_WITHOUT_CACHE_MS
    }

    /// Whether the result is recent enough to tell what staff have decided or changed.
    fn is_current(self, window_ms: i64) -> bool {
        self.age_ms() <= window_ms || self.is_uncached()
    }

    /// Whether the response is uncached, or was cached after the call's in-flight window ended. If
    /// we know of no call, any cached copy is rejected, because a restored database may have lost
    /// one.
    fn is_from_after_window(self, called_at_ms: Option<i64>, window_ms: i64) -> bool {
        called_at_ms.map_or(self.is_uncached(), |at_ms| self.is_from_after(at_ms + window_ms))
    }

    /// Like [`LookupStamp::is_from_after`], but also accepts `Age: 1`, which many proxies always
    /// send. That is safe only if the caller also compares the values with its last write.
    fn is_roughly_from_after(self, at_ms: i64) -> bool {
        self.age_ms() <= 1000 || self.is_from_after(at_ms)
    }
}

/// The conditions that workers and adapters ask for.
impl LookupStamp {
    /// Whether the lookup is recent enough to verify a refusal at `at_ms`. For a change or a
    /// cancellation, a copy with `Age: 0` may predate the call. Creations accept it, because a new
    /// reference is rarely cached, and "sold out" must stay quick.
    pub(crate) fn may_check_refusal(self, at_ms: i64, creates: bool) -> bool {
        if creates { self.is_from_after(at_ms) } else { self.shows_write(at_ms, 0) }
    }

    /// Whether an active booking shows that the cancellation at `at_ms` has missed it. The lookup
    /// before that call may have filled a cache.
    pub(crate) fn may_deny_cancellation(self, at_ms: i64) -> bool {
        self.shows_write(at_ms, 0)
    }

    /// Whether the result may tell what the change at `at_ms` has booked, which got a 204.
    pub(crate) fn may_complete_change(self, at_ms: i64) -> bool {
        self.shows_write(at_ms, 0)
    }

    /// Whether to repeat an outdated lookup in a few seconds. That helps only if no real cache
    /// keeps the copy.
    pub(crate) fn may_catch_up_soon(self) -> bool {
        self.is_uncached()
    }

    /// Whether a "not found" allows booking when we know of no earlier call. A cached one does not,
    /// because a restored database may have lost that call.
    pub(crate) fn may_allow_first_call(self) -> bool {
        self.is_uncached()
    }

    /// Whether a "not found" may go to a caller that gets no stamp. That caller cannot judge its
    /// age, so the result must not be cached.
    pub(super) fn may_report_absence_unstamped(self) -> bool {
        self.is_from_after(self.began_ms)
    }

    /// Whether the result may settle a call with an unknown outcome. This only rules out an old
    /// cached copy, so the caller must itself wait out the in-flight window.
    pub(crate) fn may_settle_call(self, called_at_ms: Option<i64>, window_ms: i64) -> bool {
        self.is_from_after_window(called_at_ms, window_ms)
    }

    /// Whether a write may use the booking id from this result. A cached id is unsafe, because some
    /// systems give the id of a deleted booking to the next one.
    pub(crate) fn may_write_to_id(self) -> bool {
        self.is_uncached()
    }

    /// Whether the result may confirm a booking of which the response had only the id. A cached
    /// copy may show a deleted booking that had the same id.
    pub(crate) fn may_confirm_new_id(self) -> bool {
        self.is_uncached()
    }

    /// Whether a mapping may build a change or a cancellation from the result.
    pub(crate) fn may_prepare_mapped_write(self, writes: &WriteHistory) -> bool {
        self.is_roughly_from_after(writes.last_write_ms())
    }

    /// Whether a change may leave out the values that the result shows already.
    pub(crate) fn may_skip_write(self, writes: &WriteHistory) -> bool {
        self.shows_write(writes.last_write_ms(), 0)
    }

    /// Whether a result that lacks our change allows sending that change again.
    pub(crate) fn may_repeat_change(self, writes: &WriteHistory) -> bool {
        self.is_from_after(writes.last_write_ms())
    }

    /// Whether the result is recent enough to confirm a hold that replaced our pending booking.
    pub(crate) fn may_confirm_hold(self, writes: &WriteHistory) -> bool {
        self.is_from_after(writes.last_write_ms())
    }

    /// Whether an approval is recent enough to complete its key.
    pub(crate) fn may_confirm_approval(self, window_ms: i64) -> bool {
        self.is_current(window_ms)
    }

    /// Whether an ended booking may refuse its undecided key. A copy that is older than both our call
    /// and the in-flight window may show a deleted booking, whose id the new one has got.
    pub(crate) fn may_end_approval(self, writes: &WriteHistory) -> bool {
        self.is_current(writes.window_ms) || self.is_from_after(writes.last_write_ms())
    }
}

/// How a booking that a caller reads compares with its reservation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TicketComparison {
    SameValues,
    OtherValues,
    /// The booking is active, and the reservation is cancelled.
    NotCancelled,
}

/// The conditions that routes and operators ask for. `lag_ms` is how long the system's search can
/// lag.
impl LookupStamp {
    /// Whether the `Age` alone forbids showing the result to a caller.
    pub fn is_too_old_for_ticket(self, window_ms: i64, lag_ms: i64) -> bool {
        lag_ms > 0 && !self.is_current(window_ms)
    }

    /// Whether a caller may see this booking. It must not be a cached copy from before our last
    /// change or cancellation.
    pub fn may_show_ticket(self, comparison: TicketComparison, history: &ChangeHistory) -> bool {
        match comparison {
            TicketComparison::SameValues => self.is_roughly_from_after(history.changed_at_ms),
            TicketComparison::OtherValues => self.shows_write(history.changed_at_ms, 0),
            TicketComparison::NotCancelled => self.shows_write(history.stored_at_ms, 0),
        }
    }

    /// Whether the service may say that the booking is missing, or differs from its reservation.
    pub fn may_report_difference(self, history: &ChangeHistory) -> bool {
        self.shows_write(history.stored_at_ms, 0)
    }

    /// Whether a refresh may use the result at all.
    pub(crate) fn may_refresh(self, window_ms: i64) -> bool {
        self.is_current(window_ms)
    }

    /// Whether a refresh may store the result. A search may still show the values before our last
    /// change, or the booking that the change has replaced.
    pub(crate) fn may_store_staff_changes(self, history: &ChangeHistory, lag_ms: i64) -> bool {
        self.shows_write(history.changed_at_ms, lag_ms)
    }

    /// Whether the refresh job may list a booking as not found. A search may not show a new one yet.
    pub(crate) fn may_list_absence(self, history: &ChangeHistory, lag_ms: i64) -> bool {
        self.shows_write(history.stored_at_ms, lag_ms)
    }

    /// Whether the result tells if a released key or a cancelled reservation has an active booking.
    /// A copy from the in-flight window of the last call may show one that is gone.
    pub(crate) fn may_judge_orphan(self, called_at_ms: Option<i64>, window_ms: i64) -> bool {
        self.may_refresh(window_ms) && self.is_from_after_window(called_at_ms, window_ms)
    }

    /// Whether an operator may cancel only the reservation, because its booking seems to be gone.
    pub(crate) fn may_cancel_locally(self, history: &ChangeHistory, lag_ms: i64) -> bool {
        self.may_store_staff_changes(history, lag_ms) && self.may_report_difference(history)
    }

    /// Whether an operator may adopt the booking in this result. It must not be cached, because a
    /// restored database may have lost its cancellation. `cancelled_at_ms` is the time of a
    /// cancellation that we do know of.
    pub(crate) fn may_adopt(self, cancelled_at_ms: Option<i64>, window_ms: i64) -> bool {
        self.is_uncached() && self.is_from_after_window(cancelled_at_ms, window_ms)
    }

    /// Whether an operator is shown the booking of a reservation while a call may be in flight.
    pub(crate) fn may_show_to_operator(self) -> bool {
        self.is_uncached()
    }
}

/// The times of our writes to one booking. They come from columns that every release writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct WriteHistory {
    /// The in-flight window: `BOOKING_TIMEOUT` + `ABSENT_AFTER`.
    pub window_ms: i64,
    /// How long the system's search can lag behind a write.
    pub lag_ms: i64,
    /// When the reservation was last stored.
    pub stored_at_ms: Option<i64>,
    /// When its last `PATCH` was stored.
    pub changed_at_ms: Option<i64>,
    /// The latest possible start of the last call of this key that may have had an effect.
    pub called_at_ms: Option<i64>,
    /// The part of `called_at_ms` that the wait for a late commit has added, while that time is in the
    /// future. No cached copy could otherwise be from after the call.
    pub call_delay_ms: i64,
    /// When the last response came. It is set only if every call of this key got a response that
    /// named the booking, because only then can none of them take effect later.
    pub answered_at_ms: Option<i64>,
    /// When a withdrawal may have gone out.
    pub withdrawn_at_ms: Option<i64>,
    /// An earlier version of the reservation had the values that this change asks for.
    pub goes_back: bool,
    /// The booking may have had the requested values just before this change, for example after an
    /// edit by staff.
    pub had_values: bool,
}

impl WriteHistory {
    /// Whether the result is from within the in-flight window after this time.
    pub(crate) fn is_in_window(&self, stamp: LookupStamp, at_ms: Option<i64>) -> bool {
        at_ms.is_some_and(|at_ms| stamp.as_of_ms() < at_ms + self.window_ms)
    }

    /// Whether the result's data is from after the in-flight window of this key's last call.
    pub(crate) fn is_past_call_window(&self, stamp: LookupStamp) -> bool {
        !self.is_in_window(stamp, self.called_at_ms)
    }

    /// Whether the result shows the effect of every call of this key, withdrawals included.
    pub(crate) fn are_visible(&self, stamp: LookupStamp) -> bool {
        !self.is_in_window(stamp, self.called_at_ms.max(self.withdrawn_at_ms))
    }

    /// Whether the last withdrawal has an unknown outcome. Only then is a call recorded at or after
    /// `withdrawn_at_ms`.
    pub(crate) fn is_withdrawal_in_doubt(&self) -> bool {
        self.withdrawn_at_ms.is_some_and(|at_ms| self.called_at_ms >= Some(at_ms))
    }

    /// The time of the last write, of this key or an earlier one.
    pub(crate) fn last_write_ms(&self) -> i64 {
        let sent_at_ms = self.called_at_ms.map(|at_ms| at_ms - self.call_delay_ms);
        self.answered_at_ms.or(sent_at_ms).or(self.stored_at_ms).unwrap_or(i64::MIN)
    }

    /// Whether the result is too recent to be an earlier version that happened to have the
    /// requested values.
    pub(crate) fn rule_out_earlier_version(&self, stamp: LookupStamp) -> bool {
        if !self.goes_back {
            return true;
        }
        let replaced_at_ms = self.stored_at_ms.max(self.changed_at_ms);
        replaced_at_ms.is_none_or(|at_ms| stamp.shows_write(at_ms, self.lag_ms))
    }

    /// Whether only this change can have caused the requested values, if the result shows them.
    pub(crate) fn values_prove_change(&self, stamp: LookupStamp) -> bool {
        stamp.is_from_after(self.last_write_ms())
            && self.rule_out_earlier_version(stamp)
            && match (self.answered_at_ms, self.had_values) {
                (Some(_), false) => true,
                (Some(at_ms), true) => stamp.shows_write(at_ms, self.lag_ms),
                (None, false) => !self.is_in_window(stamp, self.changed_at_ms),
                (None, true) => self.is_past_call_window(stamp),
            }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lookup_is_delayed_only_if_a_short_wait_helps() {
        for (began_ms, age_s, expected_ms) in [
            (0, None, None),
            (300, Some(0), Some(720)),
            (1_000, Some(0), None),
            (300, Some(2), Some(2_720)),
            (300, Some(90), None),
            (-60_000, Some(0), Some(1_020)),
        ] {
            let stamp = LookupStamp { age_s, ..LookupStamp::at(began_ms) };
            assert_eq!(
                stamp.delay_until_visible(0),
                expected_ms.map(Duration::from_millis),
                "{stamp:?}"
            );
        }
    }

    /// Every write is at time 0.
    #[test]
    fn each_use_believes_a_lookup_from_its_own_time_on() {
        let none = WriteHistory { window_ms: 70_000, lag_ms: 60_000, ..WriteHistory::default() };
        let unknown = WriteHistory { called_at_ms: Some(0), ..none };
        let answered = WriteHistory { answered_at_ms: Some(0), ..unknown };
        let withdrawn =
            WriteHistory { called_at_ms: Some(-99_000), withdrawn_at_ms: Some(0), ..none };
        let back = WriteHistory { goes_back: true, stored_at_ms: Some(0), ..answered };
        let second = WriteHistory { changed_at_ms: Some(0), ..unknown };
        let had = |writes| WriteHistory { had_values: true, ..writes };
        let history = ChangeHistory::default();
        let ticket = |stamp: LookupStamp, comparison| stamp.may_show_ticket(comparison, &history);
        const NEVER: i64 = -1;
        const UNCACHED: [i64; 6] = [0, 0, 0, 0, NEVER, NEVER];
        type Use<'a> = (&'a str, &'a dyn Fn(LookupStamp) -> bool, [i64; 6]);
        // The first second that counts: without `Age`, and with an `Age` of 0, 1, 3, 8 and 90.
        #[rustfmt::skip]
        let uses: &[Use<'_>] = &[
            ("a refused booking", &|it| it.may_check_refusal(0, true), [0, 0, 2, 4, 9, 91]),
            ("a refused change", &|it| it.may_check_refusal(0, false), [0, 1, 2, 4, 9, 91]),
            ("a missed DELETE", &|it| it.may_deny_cancellation(0), [0, 1, 2, 4, 9, 91]),
            ("a 204 to a PATCH", &|it| it.may_complete_change(0), [0, 1, 2, 4, 9, 91]),
            ("look again soon", &|it| it.may_catch_up_soon(), UNCACHED),
            ("write by a mapping", &|it| it.may_prepare_mapped_write(&unknown), [0, 0, 0, 4, 9, 91]),
            ("skip a write", &|it| it.may_skip_write(&unknown), [0, 1, 2, 4, 9, 91]),
            ("repeat a change", &|it| it.may_repeat_change(&unknown), [0, 0, 2, 4, 9, 91]),
            ("confirm a hold", &|it| it.may_confirm_hold(&unknown), [0, 0, 2, 4, 9, 91]),
            ("write to an id", &|it| it.may_write_to_id(), UNCACHED),
            ("confirm a new id", &|it| it.may_confirm_new_id(), UNCACHED),
            ("an approval", &|it| it.may_confirm_approval(70_000), [0, 0, 0, 0, 0, NEVER]),
            ("a declined one", &|it| it.may_end_approval(&answered), [0, 0, 0, 0, 0, 91]),
            ("final check", &|it| it.may_settle_call(Some(0), 70_000), [0, 0, 72, 74, 79, 161]),
            ("the same, no call", &|it| it.may_settle_call(None, 70_000), UNCACHED),
            ("first call", &|it| it.may_allow_first_call(), UNCACHED),
            ("no stamp", &|it| it.may_report_absence_unstamped(), [0, 0, NEVER, NEVER, NEVER, NEVER]),
            ("any ticket", &|it| !it.is_too_old_for_ticket(70_000, 1), [0, 0, 0, 0, 0, NEVER]),
            ("the same, no lag", &|it| !it.is_too_old_for_ticket(70_000, 0), [0; 6]),
            ("our ticket", &|it| ticket(it, TicketComparison::SameValues), [0, 0, 0, 4, 9, 91]),
            ("an edited one", &|it| ticket(it, TicketComparison::OtherValues), [0, 1, 2, 4, 9, 91]),
            ("a revived one", &|it| ticket(it, TicketComparison::NotCancelled), [0, 1, 2, 4, 9, 91]),
            ("a difference", &|it| it.may_report_difference(&history), [0, 1, 2, 4, 9, 91]),
            ("refresh", &|it| it.may_refresh(70_000), [0, 0, 0, 0, 0, NEVER]),
            ("follow staff", &|it| it.may_store_staff_changes(&history, 60_000), [60, 61, 62, 64, 69, 151]),
            ("list as absent", &|it| it.may_list_absence(&history, 60_000), [60, 61, 62, 64, 69, 151]),
            ("an orphan", &|it| it.may_judge_orphan(Some(0), 70_000), [0, 0, 72, 74, 79, NEVER]),
            ("cancel here", &|it| it.may_cancel_locally(&history, 60_000), [60, 61, 62, 64, 69, 151]),
            ("tell an operator", &|it| it.may_show_to_operator(), UNCACHED),
            ("adopt", &|it| it.may_adopt(None, 70_000), UNCACHED),
            ("the same, withdrawn", &|it| it.may_adopt(Some(0), 70_000), [0, 0, 72, 74, NEVER, NEVER]),
            ("end a key", &|it| unknown.is_past_call_window(it), [70, 70, 72, 74, 79, 161]),
            ("clear a withdrawal", &|it| withdrawn.are_visible(it), [70, 70, 72, 74, 79, 161]),
            ("confirm a move", &|it| answered.values_prove_change(it), [0, 0, 2, 4, 9, 91]),
            ("a move back", &|it| back.values_prove_change(it), [60, 61, 62, 64, 69, 151]),
            ("to staff's times", &|it| had(answered).values_prove_change(it), [60, 61, 62, 64, 69, 151]),
            ("the same, unknown", &|it| had(unknown).values_prove_change(it), [70, 70, 72, 74, 79, 161]),
            ("second move, unknown", &|it| second.values_prove_change(it), [70, 70, 72, 74, 79, 161]),
        ];
        for (name, believes, expected) in uses {
            let first = [None, Some(0), Some(1), Some(3), Some(8), Some(90)].map(|age_s| {
                let stamp = |s: &i64| LookupStamp { began_ms: s * 1000, took_ms: 2_100, age_s };
                (0..300).find(|s| believes(stamp(s))).unwrap_or(NEVER)
            });
            assert_eq!(first, *expected, "{name}");
        }
    }
}
