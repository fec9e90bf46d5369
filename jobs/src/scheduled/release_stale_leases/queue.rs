//! The queue: the accepted requests (202) that are marked as not sent, and wait in the database.
//!
//! # Which request goes next
//!
//! 1. **A request is due from its claim**, so an outage costs it no place. After a failure that no
//!    circuit breaker limits, such as a 401 or a 403, it is due after a pause (`settle/put_back.rs`).
//!    That is a tenth of the time for which it has failed, at most half of the time left, and 2 to 60 s.
//!    If its worker crashes, it is due when the lease ends.
//! 2. **Accounts with due requests take turns**, in the order of their names.
//! 3. **Within an account, the earliest due time goes first.** But due requests in the last minute of
//!    their own limit go before the others, except in the turn after one of them has failed and
//!    freed its permit. An item is skipped while its own breaker blocks it.
//! 4. **A worker that puts its request back keeps its permit for a second.** That alone bounds the
//!    calls under a wrong token.
//! 5. **In an outage of all items, only one request goes, as the probe.** Accounts take turns at that.
//!    If the system has lookups, the probe stops after its lookup, and an account's requests take
//!    turns too. Any answer, even a 401, ends the outage for the queue.
//! 6. **Cancellations go first when the queue starts to move**, for example after an outage.
//!    `cancellations_first.rs` says how long the queue waits for them.
//!
//! A pause is no lease. A caller's retry takes the key during it, and so does `overdue.rs`.

use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use entity::database::StoreError;
use entity::lifecycle::{LeasedKey, QueueChoice};
use tokio::time::{Instant, sleep_until};

use super::cancellations_first::{Cancellations, MayGo};
use super::run::{Ended, NewLease, Run, Work};
use crate::engine::settle::{AttemptSetup, RETAKE_DELAY};

/// What a process remembers of the queue from one run to the next. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct QueueMemory(Arc<Mutex<Memory>>);

#[derive(Debug, Default)]
pub(super) struct Memory {
    /// The account that had the last turn.
    last_account: String,
    /// The accounts of which a request in its last minute has failed since their last turn.
    urgent_request_failed: HashSet<String>,
    /// The last attempt has reached the booking system. A breaker stays open if that was only a 401.
    has_reached_system: bool,
    /// No probe begins before this time.
    next_probe_at: Option<Instant>,
    last_probe_account: String,
    /// Each account's next probe is the first request that is due from this time.
    next_probe_from_ms: HashMap<String, i64>,
    pub(super) cancellations: Cancellations,
}

impl QueueMemory {
    pub(super) fn lock(&self) -> MutexGuard<'_, Memory> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// An account that may have due requests.
pub(super) struct Turn {
    account: String,
    may_have_last_minute: bool,
    /// The requests that are due before this time are taken or skipped, so the next statement need
    /// not pass over them again.
    from_ms: i64,
}

impl Run<'_> {
    /// Starts at most `limit` requests.
    pub(super) async fn take_from_queue(&mut self, limit: u64) -> Result<(), StoreError> {
        if self.room() == 0 || self.turns().await?.is_empty() {
            return Ok(());
        }
        let is_outage =
            self.settler.limiter().are_all_in_outage() && !self.job.queue.lock().has_reached_system;
        if is_outage {
            return self.take_probe().await;
        }
        match self.let_cancellations_go_first().await? {
            MayGo::Nothing => Ok(()),
            may_go => self.take_by_turns(limit.min(self.room()), may_go).await,
        }
    }

    /// One request whose calls always fail must not make every probe, or the outage would never end.
    async fn take_probe(&mut self) -> Result<(), StoreError> {
        let is_early = self.job.queue.lock().next_probe_at > Some(Instant::now());
        if is_early || self.room_for(Work::Probe).is_none() {
            return Ok(());
        }
        // Without lookups, the probe itself may book.
        let has_lookups = self.settler.settings().capabilities.lookup;
        if !has_lookups {
            match self.let_cancellations_go_first().await? {
                MayGo::Nothing => return Ok(()),
                // The cancellations succeed, so the system is back.
                MayGo::InLastMinute => return self.take_by_turns(1, MayGo::InLastMinute).await,
                MayGo::All => {}
            }
        }
        self.job.queue.lock().cancellations = Cancellations::Owed;
        let mut accounts = Vec::from_iter(self.turns().await?.iter().map(|it| it.account.clone()));
        let last = self.job.queue.lock().last_probe_account.clone();
        accounts.sort_by_key(|account| (*account <= last, account.clone()));
        let skipped_items = &self.permits.items_to_skip();
        for account in &accounts {
            // Try the request after that of the last probe, and then wrap around. Without lookups the
            // probe books, so it is always the oldest request.
            let next_from_ms = self.job.queue.lock().next_probe_from_ms.remove(account);
            for from_ms in next_from_ms.filter(|_| has_lookups).into_iter().chain([0]) {
                let choice = QueueChoice::Due { account, skipped_items, from_ms };
                if let Some(claim_ms) = self.start_requests(choice, 1, Work::Probe).await?.pop() {
                    let mut memory = self.job.queue.lock();
                    memory.last_probe_account.clone_from(account);
                    memory.next_probe_from_ms.insert(account.clone(), claim_ms + 1);
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Returns the accounts that may have due requests. The first one has the next turn.
    async fn turns(&mut self) -> Result<&mut VecDeque<Turn>, StoreError> {
        if self.found.turns.is_none() {
            let mut accounts = self.settler.keys().queued_accounts().await?;
            let mut memory = self.job.queue.lock();
            if accounts.is_empty() {
                memory.cancellations.note_empty_queue();
            }
            let served = accounts.partition_point(|account| account.name <= memory.last_account);
            accounts.rotate_left(served);
            let due = accounts.into_iter().filter(|account| account.has_due_key);
            let turn = |account| Turn { account, may_have_last_minute: true, from_ms: 0 };
            self.found.turns = Some(due.map(|account| turn(account.name)).collect());
        }
        Ok(self.found.turns.get_or_insert_default())
    }

    /// Shares `wanted` permits among the accounts. One that cannot use its share leaves the round.
    async fn take_by_turns(&mut self, mut wanted: u64, may_go: MayGo) -> Result<(), StoreError> {
        let share = wanted.div_ceil(self.turns().await?.len().max(1) as u64);
        while wanted > 0
            && let Some(mut turn) = self.turns().await?.pop_front()
        {
            let share = share.min(wanted);
            let taken = self.take_turn(&mut turn, share, may_go).await?;
            wanted -= taken;
            if taken > 0 {
                self.job.queue.lock().last_account.clone_from(&turn.account);
            }
            if taken == share {
                self.turns().await?.push_back(turn);
            }
        }
        Ok(())
    }

    /// Starts at most `share` requests of one account, and returns their number.
    async fn take_turn(
        &mut self,
        Turn { account, may_have_last_minute, from_ms }: &mut Turn,
        share: u64,
        may_go: MayGo,
    ) -> Result<u64, StoreError> {
        let skipped_items = &self.permits.items_to_skip();
        // After a request in its last minute has failed, this turn goes by due time alone. A few such
        // requests that always fail would otherwise have every permit.
        let gives_way = may_go == MayGo::All
            && self.job.queue.lock().urgent_request_failed.remove(account.as_str());
        let mut taken = 0;
        if *may_have_last_minute && !gives_way {
            let choice = QueueChoice::InLastMinute { account, skipped_items };
            taken = self.start_requests(choice, share, Work::Queue).await?.len() as u64;
            *may_have_last_minute = taken == share;
        }
        if taken < share && may_go == MayGo::All {
            let choice = QueueChoice::Due { account, skipped_items, from_ms: *from_ms };
            let claims_ms = self.start_requests(choice, share - taken, Work::Queue).await?;
            taken += claims_ms.len() as u64;
            // No request is due before its claim.
            *from_ms = claims_ms.into_iter().fold(*from_ms, i64::max);
        }
        Ok(taken)
    }

    /// Starts an attempt for at most `limit` requests, and returns the times of their claims.
    async fn start_requests(
        &mut self,
        choice: QueueChoice<'_>,
        limit: u64,
        work: Work,
    ) -> Result<Vec<i64>, StoreError> {
        let lease = NewLease::of(self.settler);
        let keys =
            self.settler.keys().take_from_queue(&lease.token, lease.ms, limit, choice).await?;
        let claims_ms = keys.iter().map(|leased| leased.record.created_at_ms).collect();
        let is_in_last_minute = matches!(choice, QueueChoice::InLastMinute { .. });
        for leased in keys {
            self.start_request(leased, &lease, work, is_in_last_minute);
        }
        Ok(claims_ms)
    }

    fn start_request(
        &mut self,
        leased: LeasedKey,
        lease: &NewLease,
        work: Work,
        is_in_last_minute: bool,
    ) {
        let is_probe = work == Work::Probe;
        let setup = match is_probe {
            true => AttemptSetup::of_probe(Arc::clone(&self.permits)),
            false => self.usual_setup(),
        };
        let account = leased.record.account.clone();
        let attempt = self.attempt(leased, lease, setup);
        let queue = self.job.queue.clone();
        let limiter = self.settler.limiter().clone();
        let rests_until = Instant::now() + RETAKE_DELAY;
        self.report.taken_over += 1;
        self.spawn(work, async move {
            let ended = attempt.await;
            queue.lock().has_reached_system = ended.has_reached_system;
            if !ended.has_reached_system && limiter.are_all_in_outage() {
                let mut memory = queue.lock();
                memory.cancellations = Cancellations::Owed;
                // The task does not rest, so a run that has nothing else to do ends.
                memory.next_probe_at = ended.needs_rest.then_some(rests_until);
            } else if ended.needs_rest && !is_probe {
                sleep_until(rests_until).await;
                if is_in_last_minute {
                    queue.lock().urgent_request_failed.insert(account);
                }
            }
            Ended::Attempt(ended)
        });
    }
}
