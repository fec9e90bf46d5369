//! The life of a key: every statement that moves a key from one state to the next.
//!
//! These statements are written by hand, because their guards are the point. Each compares the
//! expected state ([`Event::state_filter`](crate::key::Event::state_filter)), and the lease token
//! or the attempt that was read before. If no row changes, somebody else has moved the key: the
//! worker stops, reads the record again and acts on that. A crash before a statement leaves the key
//! as it was, a crash after it leaves the key moved. Nothing lies in between.

mod accepted;
mod adopt;
mod approval;
mod claim;
mod closed_order;
mod doubt;
mod erase;
mod erase_ended;
mod expire;
mod final_check;
mod finalize;
mod fragments;
mod late_calls;
mod lease;
mod meaning;
mod new_key;
mod order;
mod other_case;
mod outcomes;
mod park;
mod queue;
mod read;
mod refresh;
mod refusal_words;
mod reported_gone;
mod resolve;
mod shared_write;
mod unsent;
mod write_check;

use std::sync::{Arc, PoisonError, RwLock};

pub use accepted::{OwnLimit, QueuedRequests};
pub use adopt::{FollowedChange, ReleasedKey};
pub use approval::CallsAnswered;
pub use claim::{ClaimMode, ClaimResult};
pub use closed_order::{OrderCheck, OrderId};
pub use erase::{ERASED_NAME, ErasureCounts, Person};
pub use erase_ended::ErasureByAgeCounts;
pub use finalize::ReservationEffect;
pub(crate) use fragments::{INDEXED_SENT, INDEXED_UNSENT};
pub use late_calls::LateCallDelay;
pub use meaning::KeyDisposition;
pub use new_key::{CommitDecision, NewKey, Precondition};
pub use order::is_replaceable;
pub use outcomes::{Caller, NextRecheck};
pub use queue::{QueueChoice, QueuedAccount};
pub use read::{Backlog, KeyFilter, KeyOrder};
pub use unsent::{UnsentFacts, UnsentMark};

use sea_orm::{DbErr, QueryResult};

use crate::database::group_commit::GroupCommit;
use crate::database::{Database, StoreError, Transaction};
use crate::key::{KeyDigest, Record};
use crate::tables::reservation::Reservation;

/// The store of idempotency keys. Create one per process and clone it, because only clones batch
/// their writes together.
#[derive(Clone)]
pub struct Keys {
    db: Database,
    queues: shared_write::WriteQueues,
    finds: GroupCommit<read::KeyRead>,
    marks: GroupCommit<unsent::UnsentMarkWrite>,
    accepts: GroupCommit<accepted::AcceptWrite>,
    crash_delay: Arc<RwLock<LateCallDelay>>,
}

impl Keys {
    pub fn new(db: Database) -> Self {
        Self {
            queues: shared_write::WriteQueues::new(&db),
            finds: GroupCommit::new(4),
            marks: GroupCommit::new(1),
            accepts: GroupCommit::new(1),
            crash_delay: Arc::default(),
            db,
        }
    }

    /// Lets takeovers count the call of a crashed worker as having begun after the end of its lease,
    /// also those of the clones.
    pub fn set_crash_delay(&self, delay: LateCallDelay) {
        *self.crash_delay.write().unwrap_or_else(PoisonError::into_inner) = delay;
    }

    fn crash_delay(&self) -> LateCallDelay {
        *self.crash_delay.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The database that holds the keys.
    pub const fn db(&self) -> &Database {
        &self.db
    }
}

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keys").finish_non_exhaustive()
    }
}

/// The right to work on a key until a deadline. Every statement of the worker compares the token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Lease {
    pub digest: KeyDigest,
    /// New for each claim, and for each batch that the release job takes. The keys of a batch share
    /// a token, so only digest and token together identify a lease.
    pub token: String,
}

impl Lease {
    /// Reads the digests and tokens that a batch returns in its first two columns.
    fn read_all(rows: &[QueryResult]) -> Result<Vec<Self>, StoreError> {
        let lease = |row: &QueryResult| {
            let digest: Vec<u8> = row.try_get_by_index(0)?;
            let digest = KeyDigest::from_bytes(&digest)
                .ok_or_else(|| DbErr::Type("a digest has 32 bytes".into()))?;
            Ok(Self { digest, token: row.try_get_by_index(1)? })
        };
        rows.iter().map(lease).collect()
    }
}

/// How a worker got its key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeaseOrigin {
    /// Nothing was ever sent under this reference.
    First,
    /// The key had been released, because the service trusted that nothing was booked.
    AfterRelease,
    /// An earlier worker stopped or vanished.
    TakeOver,
    /// The key is `outcome_unknown` and stays so while the release job asks again.
    Recheck,
}

/// A key under a lease, with everything that its worker needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeasedKey {
    pub lease: Lease,
    pub origin: LeaseOrigin,
    /// The key as it was when the lease began.
    pub record: Arc<Record>,
    /// The reservation that the key changes, as its claim saw it. `None`: the worker has to read
    /// it.
    pub before: Option<Arc<Reservation>>,
}

/// Result of a guarded statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Transition {
    Applied,
    /// No row matched: somebody else moved the key, or it is gone. Read the record again.
    NotApplied,
}

impl Transition {
    const fn from_rows(rows: u64) -> Self {
        if rows == 0 { Self::NotApplied } else { Self::Applied }
    }

    /// Commits the transaction of a transition that was applied, and rolls back any other.
    async fn commit_if_applied(self, tx: Transaction<'_>) -> Result<Self, StoreError> {
        match self {
            Self::Applied => tx.commit().await?,
            Self::NotApplied => tx.rollback().await?,
        }
        Ok(self)
    }
}
