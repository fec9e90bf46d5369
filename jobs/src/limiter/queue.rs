//! Chooses the call that gets the next slot. It uses no clock and no network.
//!
//! Calls wait in *lanes*, one per account, item and purpose. The account with the fewest calls in
//! flight goes first, and within it the lane with the fewest. So a traffic spike takes only the
//! slots that nobody else wants.

use std::collections::{BTreeMap, HashMap};

use tokio::time::Instant;

use super::{Lane, Priority};

/// After this many consecutive slots for [`Priority::Settling`], one goes to a new request, so that
/// new requests do not starve.
const MAX_SETTLING_IN_A_ROW: u32 = 3;

/// A fair queue of waiters of type `W`.
#[derive(Debug)]
pub(super) struct FairQueue<W> {
    lanes: HashMap<Lane, LaneState<W>>,
    accounts: HashMap<u64, AccountState>,
    /// A sequence number that rises with each arrival and each slot.
    counter: u64,
    waiting: usize,
    running: usize,
    /// Lanes with a call in flight.
    running_lanes: usize,
    settling_in_a_row: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SlotUsage {
    running: usize,
    /// The queue's `counter` at the last slot, or at the arrival. The lowest one wins a tie.
    since: u64,
}

#[derive(Debug)]
struct AccountState {
    share: SlotUsage,
    lanes: usize,
}

#[derive(Debug)]
struct LaneState<W> {
    share: SlotUsage,
    /// One queue per [`Priority`], each in the order of arrival.
    waiting: [BTreeMap<(Instant, u64), W>; 3],
}

/// Identifies a call and its position in the queue. It stays valid while the call has its slot.
#[derive(Debug, Clone, Copy)]
pub(super) struct PlaceId {
    pub(super) lane: Lane,
    pub(super) priority: Priority,
    arrived: Instant,
    pub(super) number: u64,
}

/// How many calls may be in flight.
#[derive(Debug, Clone, Copy)]
pub(super) enum SlotLimit {
    Unlimited,
    Hard(usize),
    /// A soft limit. If a few lanes hold all slots, their calls may be hanging. Other lanes then
    /// get one extra slot each, up to half of the limit.
    Soft(usize),
}

impl<W> FairQueue<W> {
    pub(super) fn new() -> Self {
        Self {
            lanes: HashMap::new(),
            accounts: HashMap::new(),
            counter: 0,
            waiting: 0,
            running: 0,
            running_lanes: 0,
            settling_in_a_row: 0,
        }
    }

    pub(super) const fn waiting(&self) -> usize {
        self.waiting
    }

    pub(super) const fn running(&self) -> usize {
        self.running
    }

    pub(super) fn has_waiters(&self, lane: Lane) -> bool {
        self.lanes.get(&lane).is_some_and(|state| !state.waiting.iter().all(BTreeMap::is_empty))
    }

    pub(super) fn push(
        &mut self,
        lane: Lane,
        priority: Priority,
        arrived: Instant,
        waiter: W,
    ) -> PlaceId {
        self.counter += 1;
        let id = PlaceId { lane, priority, arrived, number: self.counter };
        self.upsert_waiter(id, waiter);
        id
    }

    /// Puts a call that has no slot yet into the queue at the position `id`, and replaces any
    /// waiter there. A call that the shutdown has dismissed gets its old position back in this way.
    pub(super) fn upsert_waiter(&mut self, id: PlaceId, waiter: W) {
        let share = SlotUsage { running: 0, since: self.counter };
        let state = self.lanes.entry(id.lane).or_insert_with(|| {
            self.accounts
                .entry(id.lane.account)
                .or_insert(AccountState { share, lanes: 0 })
                .lanes += 1;
            LaneState { share, waiting: Default::default() }
        });
        let replaced = state.waiting[id.priority as usize].insert((id.arrived, id.number), waiter);
        self.waiting += usize::from(replaced.is_none());
    }

    /// Removes a call from the queue, if it still waits.
    pub(super) fn remove(&mut self, id: PlaceId) {
        let Some(state) = self.lanes.get_mut(&id.lane) else { return };
        let removed = state.waiting[id.priority as usize].remove(&(id.arrived, id.number));
        self.waiting -= usize::from(removed.is_some());
        self.forget_if_idle(id.lane);
    }

    /// Removes every waiter for which `may_stay` returns false.
    pub(super) fn retain_waiters(&mut self, may_stay: impl Fn(Lane, Priority, &W) -> bool) {
        for (lane, state) in &mut self.lanes {
            for priority in [Priority::Settling, Priority::New, Priority::Background] {
                self.waiting -= state.waiting[priority as usize]
                    .extract_if(.., |_, waiter| !may_stay(*lane, priority, waiter))
                    .count();
            }
        }
        for lane in self.lanes.keys().copied().collect::<Vec<_>>() {
            self.forget_if_idle(lane);
        }
    }

    /// Gives a slot to the next waiter that no circuit breaker blocks, if the limit allows it.
    pub(super) fn pop(
        &mut self,
        room: SlotLimit,
        is_held: impl Fn(Lane, Priority) -> bool,
    ) -> Option<(W, PlaceId)> {
        let (limit, has_spare) = match room {
            SlotLimit::Unlimited => (usize::MAX, false),
            SlotLimit::Hard(limit) => (limit, false),
            SlotLimit::Soft(limit) => (limit, self.running_lanes <= (limit / 2).max(1)),
        };
        let is_full = self.running >= limit;
        if is_full && !has_spare {
            return None;
        }
        let first_of = |priority: Priority| {
            let candidates = self.lanes.iter().filter(|(lane, state)| {
                !state.waiting[priority as usize].is_empty()
                    && (!is_full || state.share.running == 0)
                    && !is_held(**lane, priority)
            });
            let first = candidates.min_by_key(|(lane, state)| {
                (self.accounts.get(&lane.account).map(|account| account.share), state.share)
            });
            first.map(|(lane, _)| (*lane, priority))
        };
        let order = if self.settling_in_a_row < MAX_SETTLING_IN_A_ROW {
            [Priority::Settling, Priority::New]
        } else {
            [Priority::New, Priority::Settling]
        };
        // Background calls get no slot beyond the limit. Those slots are for clients who would
        // otherwise wait behind hanging calls.
        let last = (!is_full).then_some(Priority::Background);
        let (lane, priority) = order.into_iter().chain(last).find_map(first_of)?;

        let state = self.lanes.get_mut(&lane)?;
        let account = self.accounts.get_mut(&lane.account)?;
        let ((arrived, number), waiter) = state.waiting[priority as usize].pop_first()?;
        self.settling_in_a_row = if priority == Priority::Settling {
            self.settling_in_a_row.saturating_add(1)
        } else {
            0
        };
        self.counter += 1;
        self.waiting -= 1;
        self.running += 1;
        self.running_lanes += usize::from(state.share.running == 0);
        for share in [&mut state.share, &mut account.share] {
            *share = SlotUsage { running: share.running + 1, since: self.counter };
        }
        Some((waiter, PlaceId { lane, priority, arrived, number }))
    }

    /// Frees a slot that [`FairQueue::pop`] handed out.
    pub(super) fn free_slot(&mut self, lane: Lane) {
        let (Some(state), Some(account)) =
            (self.lanes.get_mut(&lane), self.accounts.get_mut(&lane.account))
        else {
            return;
        };
        state.share.running -= 1;
        account.share.running -= 1;
        self.running -= 1;
        self.running_lanes -= usize::from(state.share.running == 0);
        self.forget_if_idle(lane);
    }

    /// Removes an unused lane. Callers choose the item codes, so the map could otherwise grow
    /// without limit.
    fn forget_if_idle(&mut self, lane: Lane) {
        if self.lanes.get(&lane).is_some_and(|state| {
            state.share.running == 0 && state.waiting.iter().all(BTreeMap::is_empty)
        }) {
            self.lanes.remove(&lane);
            if let Some(account) = self.accounts.get_mut(&lane.account) {
                account.lanes -= 1;
                if account.lanes == 0 {
                    self.accounts.remove(&lane.account);
                }
            }
        }
    }

    #[cfg(test)]
    pub(super) fn is_empty(&self) -> bool {
        self.lanes.is_empty()
            && self.accounts.is_empty()
            && self.waiting + self.running + self.running_lanes == 0
    }
}
