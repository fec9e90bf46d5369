//! Chooses who gets the next turn. It uses no clock and no network.
//!
//! Calls wait in *lanes*, one per account, item and kind of call. The account with the fewest calls
//! under way goes first, and within it the lane with the fewest. So a rush takes only the turns
//! that nobody else wants.

use std::collections::{BTreeMap, HashMap, VecDeque};

use tokio::time::Instant;

use super::{Lane, Priority, Signal};

/// After so many turns for settling, one goes to a new request.
const SETTLING_IN_A_ROW: u32 = 3;

/// How many failing lanes are remembered while they are not in use.
const REMEMBERED: usize = 64;

/// `W` stands for one who waits.
#[derive(Debug)]
pub(super) struct Queue<W> {
    lanes: HashMap<Lane, LaneState<W>>,
    accounts: HashMap<u64, Account>,
    /// Lanes that are not in use and whose last call failed, oldest first.
    failed: VecDeque<Lane>,
    /// Orders arrivals and turns.
    counter: u64,
    waiting: usize,
    running: usize,
    /// Lanes with a call under way.
    running_lanes: usize,
    /// Calls under way that began in a failing lane.
    suspects: usize,
    settling_in_a_row: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Share {
    running: usize,
    /// Its last turn, or its arrival.
    since: u64,
}

#[derive(Debug)]
struct Account {
    share: Share,
    lanes: usize,
}

#[derive(Debug)]
struct LaneState<W> {
    share: Share,
    /// By [`Priority`], in the order of arrival.
    waiting: [BTreeMap<(Instant, u64), W>; 3],
    /// Its last call failed.
    is_failing: bool,
}

/// Names one who waits.
#[derive(Debug, Clone, Copy)]
pub(super) struct Place {
    pub(super) lane: Lane,
    pub(super) priority: Priority,
    pub(super) arrived: Instant,
    number: u64,
}

/// How many calls may be under way.
#[derive(Debug, Clone, Copy)]
pub(super) enum Room {
    Unlimited,
    Exactly(usize),
    /// If a few lanes have taken them all, their calls may hang. Then other lanes get one more
    /// each, up to half of the limit.
    About(usize),
}

impl<W> Queue<W> {
    pub(super) fn new() -> Self {
        let (lanes, accounts, failed) = Default::default();
        Self {
            lanes,
            accounts,
            failed,
            counter: 0,
            waiting: 0,
            running: 0,
            running_lanes: 0,
            suspects: 0,
            settling_in_a_row: 0,
        }
    }

    pub(super) const fn waiting(&self) -> usize {
        self.waiting
    }

    pub(super) const fn running(&self) -> usize {
        self.running
    }

    #[cfg(test)]
    pub(super) fn push(&mut self, lane: Lane, priority: Priority, waiter: W) -> Place {
        self.insert(lane, priority, Instant::now(), waiter)
    }

    pub(super) fn insert(
        &mut self,
        lane: Lane,
        priority: Priority,
        arrived: Instant,
        waiter: W,
    ) -> Place {
        self.counter += 1;
        self.waiting += 1;
        let share = Share { running: 0, since: self.counter };
        let state = self.lanes.entry(lane).or_insert_with(|| {
            self.accounts.entry(lane.account).or_insert(Account { share, lanes: 0 }).lanes += 1;
            let failed = self
                .failed
                .iter()
                .position(|failed| *failed == lane)
                .and_then(|at| self.failed.remove(at));
            LaneState { share, waiting: Default::default(), is_failing: failed.is_some() }
        });
        state.waiting[priority as usize].insert((arrived, self.counter), waiter);
        Place { lane, priority, arrived, number: self.counter }
    }

    /// `None` if it does not wait any more.
    pub(super) fn remove(&mut self, place: Place) -> Option<W> {
        let waiter = self.lanes.get_mut(&place.lane)?.waiting[place.priority as usize]
            .remove(&(place.arrived, place.number))?;
        self.waiting -= 1;
        self.forget_if_idle(place.lane);
        Some(waiter)
    }

    /// Removes all who wait with this priority, unless they are kept.
    pub(super) fn dismiss(&mut self, priority: Priority, is_kept: impl Fn(&W) -> bool) {
        for lane in self.lanes.keys().copied().collect::<Vec<_>>() {
            self.waiting -= self.lanes.get_mut(&lane).map_or(0, |state| {
                state.waiting[priority as usize]
                    .extract_if(.., |_, waiter| !is_kept(waiter))
                    .count()
            });
            self.forget_if_idle(lane);
        }
    }

    /// Gives the next turn, if there is room. Returns its owner, its lane, and whether that lane is
    /// failing.
    pub(super) fn pop(&mut self, room: Room) -> Option<(W, Lane, bool)> {
        let (limit, has_spare) = match room {
            Room::Unlimited => (usize::MAX, false),
            Room::Exactly(limit) => (limit, false),
            Room::About(limit) => (limit, self.running_lanes <= (limit / 2).max(1)),
        };
        let is_full = self.running >= limit;
        if is_full && !has_spare {
            return None;
        }
        // A failing lane gets one turn at a time, and all of them together half of the turns.
        let may_go = |state: &LaneState<W>| match state.is_failing {
            true if limit < usize::MAX => {
                !is_full && state.share.running == 0 && self.suspects < (limit / 2).max(1)
            }
            _ => !is_full || state.share.running == 0,
        };
        let first_of = |priority: Priority| {
            let candidates = self
                .lanes
                .iter()
                .filter(|(_, state)| !state.waiting[priority as usize].is_empty() && may_go(state));
            let first = candidates.min_by_key(|(lane, state)| {
                (self.accounts.get(&lane.account).map(|account| account.share), state.share)
            });
            first.map(|(lane, _)| (*lane, priority))
        };
        let order = match self.settling_in_a_row < SETTLING_IN_A_ROW {
            true => [Priority::Settling, Priority::New],
            false => [Priority::New, Priority::Settling],
        };
        // The turns beyond the limit are for callers who would otherwise wait behind calls that
        // hang.
        let last = (!is_full).then_some(Priority::Background);
        let (lane, priority) = order.into_iter().chain(last).find_map(first_of)?;

        let (state, account) = (self.lanes.get_mut(&lane)?, self.accounts.get_mut(&lane.account)?);
        let (_, waiter) = state.waiting[priority as usize].pop_first()?;
        let is_suspect = state.is_failing;
        self.settling_in_a_row = if priority == Priority::Settling {
            self.settling_in_a_row.saturating_add(1)
        } else {
            0
        };
        self.counter += 1;
        self.waiting -= 1;
        self.running += 1;
        self.running_lanes += usize::from(state.share.running == 0);
        self.suspects += usize::from(is_suspect);
        for share in [&mut state.share, &mut account.share] {
            *share = Share { running: share.running + 1, since: self.counter };
        }
        Some((waiter, lane, is_suspect))
    }

    /// Ends a turn that [`Queue::pop`] gave.
    pub(super) fn ended(&mut self, lane: Lane, was_suspect: bool, signal: Signal) {
        let (Some(state), Some(account)) =
            (self.lanes.get_mut(&lane), self.accounts.get_mut(&lane.account))
        else {
            return;
        };
        match signal {
            Signal::Answered(_) => state.is_failing = false,
            Signal::Failed => state.is_failing = true,
            Signal::Busy(_) | Signal::None => {}
        }
        state.share.running -= 1;
        account.share.running -= 1;
        self.running -= 1;
        self.running_lanes -= usize::from(state.share.running == 0);
        self.suspects -= usize::from(was_suspect);
        self.forget_if_idle(lane);
    }

    /// Callers choose the items, so only lanes in use may take memory.
    fn forget_if_idle(&mut self, lane: Lane) {
        if self.lanes.get(&lane).is_some_and(|state| {
            state.share.running == 0 && state.waiting.iter().all(BTreeMap::is_empty)
        }) {
            if self.lanes.remove(&lane).is_some_and(|state| state.is_failing) {
                self.failed.push_back(lane);
                self.failed.drain(..self.failed.len().saturating_sub(REMEMBERED));
            }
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
            && self.waiting + self.running + self.running_lanes + self.suspects == 0
    }
}
