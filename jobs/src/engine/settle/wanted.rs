//! Reads whether the booking of a creation is still wanted. The release job sends for callers who
//! have left, and may meet a key whose order was cancelled since, or adopted after a restore.

use entity::lifecycle::OrderId;
use entity::tables::reservation::{self, Details};
use entity::tables::withdrawal;

use super::attempt::Attempt;
use super::policy::{Step, Trigger};
use super::promise_policy::{Demand, Verdict};

impl Attempt<'_> {
    /// An order that is closed after this read gets its booking cancelled.
    pub(super) async fn verdict(&self, step: Step, details: &Details) -> Verdict {
        if !matches!(step, Step::Send | Step::NewReference | Step::Confirm) {
            return Verdict::Go;
        }
        match self.demand(details).await {
            Some(demand) => demand.verdict(step, &self.situation(), self.timing()),
            None => Verdict::Stop,
        }
    }

    /// `None`: the database does not answer.
    async fn demand(&self, details: &Details) -> Option<Demand> {
        let mut demand = self.promise.demand();
        // The claim of a request has checked its order, and a cancellation withdraws a marked key.
        // It cannot withdraw one whose send is under way and then fails.
        let is_current = self.trigger == Trigger::Request && !self.promise.has_failed();
        let Some(number) = details.client_reference.clone().filter(|_| !is_current) else {
            return Some(demand);
        };
        let (keys, order) =
            (self.settler.keys(), OrderId { account: self.record.account.clone(), number });
        let is_key_of_order = order.digest() == self.record.digest;
        demand.is_closed = self.closed_at_ms(&order).await?.is_some();
        if is_key_of_order {
            let find = || reservation::of_order(keys.db(), &order.account, &order.number);
            demand.is_outranked = self.repeat(find).await?.is_some();
        }
        Some(demand)
    }

    /// The latest closing of the order, if it counts for this key.
    async fn closed_at_ms(&self, order: &OrderId) -> Option<Option<i64>> {
        let closed = self.repeat(|| self.settler.keys().closed_order(order)).await?;
        let at_ms = closed.map(|closed| closed.last_closed_at_ms.unwrap_or(closed.closed_at_ms));
        let is_key_of_order = order.digest() == self.record.digest;
        Some(at_ms.filter(|at_ms| is_key_of_order || *at_ms >= self.record.created_at_ms))
    }

    /// The latest wish to withdraw this waiting key. The check of a closed order makes one for a
    /// change, and for a creation the closing is one by itself.
    pub(super) async fn wished_at_ms(&self, details: &Details) -> Option<Option<i64>> {
        let find = || withdrawal::find(self.settler.keys().db(), &self.record.reservation_id);
        let wished_at_ms = self.repeat(find).await?.map(|wish| wish.wished_at_ms);
        let Some(number) = details.client_reference.clone().filter(|_| self.before.is_none())
        else {
            return Some(wished_at_ms);
        };
        let order = OrderId { account: self.record.account.clone(), number };
        Some(wished_at_ms.max(self.closed_at_ms(&order).await?))
    }
}
