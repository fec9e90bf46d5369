//! The last check before a write, which covers the lease and the deadline. The adapter makes it once
//! it has prepared its request, which may take as long as several calls.

use std::sync::PoisonError;
use std::time::Duration;

use async_trait::async_trait;

use super::attempt::Attempt;
use crate::booking::WriteCheck;
use crate::booking::adapter::Fault;
use crate::process::boot_clock::BootInstant;

/// A duplicate can set or shorten the deadline at any time, but to no less than a second later.
const REREAD_DEADLINE_AFTER: Duration = Duration::from_millis(500);

pub(super) struct BeforeWrite<'a> {
    attempt: &'a Attempt<'a>,
    heeds_deadline: bool,
}

impl<'a> BeforeWrite<'a> {
    /// For a confirmation or a cancellation, which no deadline stops.
    pub(super) const fn lease_only(attempt: &'a Attempt<'a>) -> Self {
        Self { attempt, heeds_deadline: false }
    }

    /// For a booking or a change. If the deadline has passed already, the worker has decided that
    /// this call must settle an earlier one.
    pub(super) fn lease_and_deadline(attempt: &'a Attempt<'a>) -> Self {
        Self { attempt, heeds_deadline: !attempt.is_overdue() }
    }

    async fn check_deadline(&self) -> Result<(), Fault> {
        let Attempt { settler, record, accepted, started, .. } = self.attempt;
        if accepted.acceptance.read_at().unwrap_or(*started).elapsed() >= REREAD_DEADLINE_AFTER {
            let marks = self.attempt.retry_statement(|| settler.keys().marks(record)).await;
            accepted.acceptance.record_stored(marks.ok_or(Fault::LeaseTooShort)?.acceptance);
        }
        if self.attempt.is_overdue() { Err(Fault::Overdue) } else { Ok(()) }
    }
}

#[async_trait]
impl WriteCheck for BeforeWrite<'_> {
    async fn check(&self) -> Result<(), Fault> {
        if self.heeds_deadline {
            self.check_deadline().await?;
        }
        // Enough of the lease must be left to connect. This comes last, because the read may be slow.
        let Attempt { live_lease, write_checked_at, .. } = self.attempt;
        *write_checked_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(BootInstant::now());
        match live_lease.remaining() > self.attempt.settings().connect_timeout {
            true => Ok(()),
            false => Err(Fault::LeaseTooShort),
        }
    }
}
