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
//!    their own limit go before the others. An item is skipped while its own breaker blocks it.
//! 4. **A worker that puts its request back keeps its permit for a second.** That alone bounds the
//!    calls under a wrong token.
//! 5. **In an outage of all items, only one request goes, as the probe.** It stops after its lookup,
//!    if the system has lookups. Any answer, even a 401, ends the outage for the queue.
//! 6. **Cancellations go first when the queue starts to move**: after an outage, after it was empty,
//!    and in a new process. Every closed order is then due, and the queue waits for their tries. It
//!    stops waiting once none has succeeded for `BOOKING_TIMEOUT`.
//!
//! A pause is no lease. A caller's retry takes the key during it, and so does `overdue.rs`.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use entity::database::StoreError;
use entity::lifecycle::{LeasedKey, QueueChoice};
use tokio::time::{Instant, sleep_until};

use super::run::{Ended, NewLease, Run, Work};
use crate::engine::settle::{AttemptSetup, RETAKE_DELAY};
use crate::process::boot_clock::BootInstant;

/// What a process remembers of the queue from one run to the next. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct QueueMemory(Arc<Mutex<Memory>>);

#[derive(Debug, Default)]
struct Memory {
    /// The account that had the last turn.
    last_account: String,
    /// The last attempt has reached the booking system. A breaker stays open if that was only a 401.
    has_reached_system: bool,
    /// No probe begins before this time.
    next_probe_at: Option<Instant>,
    cancellations: Cancellations,
}

/// Whether the queue has let the cancellations go first.
#[derive(Debug, Clone, Copy, Default)]
enum Cancellations {
    #[default]
    Owed,
    /// They were made due at this time, or the last one has succeeded then.
    Awaited(BootInstant),
    Tried,
}

impl QueueMemory {
    /// Records that a cancellation has succeeded, so that it is worth waiting for the others.
    pub(super) fn record_cancellation(&self) {
        if let Cancellations::Awaited(since) = &mut self.lock().cancellations {
            *since = BootInstant::now();
        }
    }

    fn lock(&self) -> MutexGuard<'_, Memory> {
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
        if !self.waits_for_cancellations().await? {
            self.take_by_turns(limit.min(self.room()), Work::Queue).await?;
        }
        Ok(())
    }

    async fn take_probe(&mut self) -> Result<(), StoreError> {
        let is_early = self.job.queue.lock().next_probe_at > Some(Instant::now());
        if is_early || self.room_for(Work::Probe).is_none() {
            return Ok(());
        }
        // Without lookups, the probe itself may book.
        if !self.settler.settings().capabilities.lookup && self.waits_for_cancellations().await? {
            return Ok(());
        }
        self.job.queue.lock().cancellations = Cancellations::Owed;
        self.take_by_turns(self.room().min(1), Work::Probe).await
    }

    /// Starts the cancellations that go first, and returns whether the queue must still wait.
    async fn waits_for_cancellations(&mut self) -> Result<bool, StoreError> {
        let cancellations = self.job.queue.lock().cancellations;
        let since = match cancellations {
            Cancellations::Tried => return Ok(false),
            Cancellations::Awaited(since) => since,
            Cancellations::Owed => {
                self.settler.keys().end_order_pauses().await?;
                let now = BootInstant::now();
                self.job.queue.lock().cancellations = Cancellations::Awaited(now);
                now
            }
        };
        self.take_cancellations().await?;
        let waits = self.running(Work::Cancellation) > 0
            && since.elapsed_ms() < self.settler.settings().timing.booking_timeout_ms;
        if !waits
            && let state @ Cancellations::Awaited(_) = &mut self.job.queue.lock().cancellations
        {
            *state = Cancellations::Tried;
        }
        Ok(waits)
    }

    /// Returns the accounts that may have due requests. The first one has the next turn.
    async fn turns(&mut self) -> Result<&mut VecDeque<Turn>, StoreError> {
        if self.found.turns.is_none() {
            let mut accounts = self.settler.keys().queued_accounts().await?;
            let mut memory = self.job.queue.lock();
            if accounts.is_empty() {
                memory.cancellations = Cancellations::Owed;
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
    async fn take_by_turns(&mut self, mut wanted: u64, work: Work) -> Result<(), StoreError> {
        let share = wanted.div_ceil(self.turns().await?.len().max(1) as u64);
        while wanted > 0
            && let Some(mut turn) = self.turns().await?.pop_front()
        {
            let share = share.min(wanted);
            let taken = self.take_turn(&mut turn, share, work).await?;
            wanted -= taken;
            if taken > 0 && work == Work::Queue {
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
        work: Work,
    ) -> Result<u64, StoreError> {
        let skipped_items = &self.permits.items_to_skip();
        let mut taken = 0;
        if *may_have_last_minute {
            let choice = QueueChoice::InLastMinute { account, skipped_items };
            taken = self.start_requests(choice, share, work).await?.len() as u64;
            *may_have_last_minute = taken == share;
        }
        if taken < share {
            let choice = QueueChoice::Due { account, skipped_items, from_ms: *from_ms };
            let claims_ms = self.start_requests(choice, share - taken, work).await?;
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
        keys.into_iter().for_each(|leased| self.start_request(leased, &lease, work));
        Ok(claims_ms)
    }

    fn start_request(&mut self, leased: LeasedKey, lease: &NewLease, work: Work) {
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
                // Only a failed probe uses up a turn. After the others, the booking is still to come.
                if is_probe {
                    memory.last_account = account;
                }
            } else if ended.needs_rest && !is_probe {
                sleep_until(rests_until).await;
            }
            Ended::Attempt(ended)
        });
    }
}
