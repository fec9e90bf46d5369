//! An adapter behind the gate, for calls without a lease: those of operators, of final checks and
//! of refreshes.
//!
//! A worker must not use it. It takes its turn first and checks its lease afterwards
//! (`engine/settle/calls.rs`).

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use entity::tables::reservation::Details;

use super::{CallResult, Gate, Lane, Priority};
use crate::booking::{
    Booking, BookingSystem, CheckError, Context, Created, LeaseLasts, LookupResult, NewBooking,
    NoEffect, SendResult, Standing, Unknown,
};

#[derive(Debug)]
struct Gated {
    booking: Arc<dyn BookingSystem>,
    gate: Gate,
    priority: Priority,
    within: Duration,
}

impl Gate {
    /// Makes each call of `booking` wait for its turn. A call without a turn `within` that time is
    /// not made, and is inconclusive.
    #[must_use]
    pub fn before(
        &self,
        booking: Arc<dyn BookingSystem>,
        priority: Priority,
        within: Duration,
    ) -> Arc<dyn BookingSystem> {
        Arc::new(Gated { booking, gate: self.clone(), priority, within })
    }
}

impl Gated {
    /// `None`: there was no turn.
    async fn call<R: CallResult>(&self, call: impl Future<Output = R>) -> Option<R> {
        // No account has an empty name.
        Some(
            self.gate
                .turn(Lane::new("", "", R::KIND), self.priority, self.within)
                .await?
                .call(call)
                .await,
        )
    }

    async fn send<T>(&self, call: impl Future<Output = SendResult<T>>) -> SendResult<T> {
        self.call(call).await.unwrap_or_else(|| {
            SendResult::NoEffect(NoEffect::Busy { retry_after_s: self.gate.retry_after_s() })
        })
    }
}

// A method that is not passed on would silently get the trait's default instead of the adapter's.
#[deny(clippy::missing_trait_methods)]
#[async_trait]
impl BookingSystem for Gated {
    /// It runs before the service starts, so nobody waits.
    async fn check(&self) -> Result<(), CheckError> {
        self.booking.check().await
    }

    async fn create(&self, new: &NewBooking<'_>) -> SendResult<Created> {
        self.send(self.booking.create(new)).await
    }

    async fn create_with(
        &self,
        new: &NewBooking<'_>,
        context: &Context<'_>,
    ) -> SendResult<Created> {
        self.send(self.booking.create_with(new, context)).await
    }

    async fn confirm(&self, held: &NewBooking<'_>) -> SendResult<Booking> {
        self.send(self.booking.confirm(held)).await
    }

    async fn confirm_with(
        &self,
        held: &NewBooking<'_>,
        context: &Context<'_>,
    ) -> SendResult<Booking> {
        self.send(self.booking.confirm_with(held, context)).await
    }

    async fn change(
        &self,
        reference: &str,
        key: &str,
        details: &Details,
        lease_lasts: LeaseLasts<'_>,
    ) -> SendResult {
        self.send(self.booking.change(reference, key, details, lease_lasts)).await
    }

    async fn cancel(&self, reference: &str, key: &str) -> SendResult {
        self.send(self.booking.cancel(reference, key)).await
    }

    async fn look_up(&self, reference: &str) -> LookupResult {
        self.call(self.booking.look_up(reference))
            .await
            .unwrap_or(LookupResult::Unknown(Unknown::TimedOut))
    }

    async fn look_up_with(&self, context: &Context<'_>) -> LookupResult {
        self.call(self.booking.look_up_with(context))
            .await
            .unwrap_or(LookupResult::Unknown(Unknown::TimedOut))
    }

    async fn change_with(&self, context: &Context<'_>, key: &str, details: &Details) -> SendResult {
        self.send(self.booking.change_with(context, key, details)).await
    }

    async fn cancel_with(&self, context: &Context<'_>, key: &str) -> SendResult {
        self.send(self.booking.cancel_with(context, key)).await
    }

    fn form_of(&self, reference: &str) -> String {
        self.booking.form_of(reference)
    }

    async fn standing(&self, context: &Context<'_>) -> Standing {
        self.call(self.booking.standing(context))
            .await
            .unwrap_or(Standing::Unknown(Unknown::TimedOut))
    }

    async fn describe(&self, reference: &str) -> Option<Details> {
        self.call(self.booking.describe(reference)).await?
    }

    fn holds_first(&self) -> bool {
        self.booking.holds_first()
    }
}
