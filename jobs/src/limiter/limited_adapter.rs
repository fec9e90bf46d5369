//! An adapter whose calls each wait for a slot. It serves calls without a lease: those of
//! operators, final checks and refreshes.
//!
//! A worker must not use it, because a worker has to check its lease between getting the slot and
//! calling (`engine/settle/calls.rs`).

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use entity::tables::reservation::Details;

use super::{CallKind, CallResult, ConcurrencyLimiter, Lane, Priority, Slot};
use crate::booking::adapter::{
    Adapter, AdapterProperties, Fault, InspectedBooking, Lookup, WriteReply, forward_settings,
};
use crate::booking::{Booking, CheckError, Context, Created, NewBooking, Standing};

#[derive(Debug)]
struct LimitedAdapter {
    booking: Arc<dyn Adapter>,
    limiter: ConcurrencyLimiter,
    priority: Priority,
    within: Duration,
}

impl ConcurrencyLimiter {
    /// Wraps `booking` so that each call first waits for a slot. A call that gets none `within`
    /// that time is not made, and its result is inconclusive.
    pub(crate) fn limited_adapter(
        &self,
        booking: Arc<dyn Adapter>,
        priority: Priority,
        within: Duration,
    ) -> impl Adapter + use<> {
        LimitedAdapter { booking, limiter: self.clone(), priority, within }
    }
}

/// Operators queue under the empty account name, which no client can have.
fn lane_of_operators(kind: CallKind) -> Lane {
    Lane::new("", "", kind)
}

impl LimitedAdapter {
    async fn call<R: CallResult>(&self, call: impl Future<Output = R>) -> Result<R, Fault> {
        Ok(self.wait_for_slot(lane_of_operators(R::KIND)).await?.call(call).await)
    }

    /// Runs a read of an existing booking, such as for a ticket or a refresh, in the account's lane
    /// for reads.
    async fn read<R: CallResult>(
        &self,
        context: &Context<'_>,
        call: impl Future<Output = R>,
    ) -> Result<R, Fault> {
        Ok(self.wait_for_slot(Lane::of_reads(context.account)).await?.call(call).await)
    }

    async fn wait_for_slot(&self, lane: Lane) -> Result<Slot, Fault> {
        let slot = self.limiter.slot(lane, self.priority, self.within).await;
        slot.ok_or_else(|| Fault::NoTurn { retry_after_s: self.limiter.retry_after_s() })
    }
}

// A method that is not passed on would silently get the trait's default instead of the adapter's.
#[deny(clippy::missing_trait_methods)]
#[async_trait]
impl Adapter for LimitedAdapter {
    forward_settings!(booking);

    /// The startup check needs no slot, because no other call runs yet.
    async fn check(&self) -> Result<(), CheckError> {
        self.booking.check().await
    }

    async fn check_health(&self) -> Result<(), Fault> {
        self.call(self.booking.check_health()).await?
    }

    async fn create(&self, new: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Created> {
        self.call(self.booking.create(new, context)).await.unwrap_or_else(WriteReply::NoEffect)
    }

    async fn confirm(&self, held: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Booking> {
        self.call(self.booking.confirm(held, context)).await.unwrap_or_else(WriteReply::NoEffect)
    }

    async fn change(&self, context: &Context<'_>, key: &str, details: &Details) -> WriteReply {
        self.call(self.booking.change(context, key, details))
            .await
            .unwrap_or_else(WriteReply::NoEffect)
    }

    async fn cancel(&self, context: &Context<'_>, key: &str) -> WriteReply {
        match self.wait_for_slot(lane_of_operators(CallKind::Send)).await {
            Ok(slot) => slot.run_cancellation_call(self.booking.cancel(context, key)).await,
            Err(why) => WriteReply::NoEffect(why),
        }
    }

    async fn look_up(&self, context: &Context<'_>) -> Lookup {
        self.call(self.booking.look_up(context)).await.unwrap_or_else(Lookup::Unknown)
    }

    async fn standing(&self, context: &Context<'_>) -> Result<Standing, Fault> {
        self.read(context, self.booking.standing(context)).await?
    }

    async fn inspect(&self, context: &Context<'_>) -> Result<Option<InspectedBooking>, Fault> {
        self.read(context, self.booking.inspect(context)).await?
    }

    async fn describe(&self, reference: &str) -> Result<Option<Details>, Fault> {
        self.call(self.booking.describe(reference)).await?
    }
}
