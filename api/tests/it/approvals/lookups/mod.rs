//! What a lookup proves, one rule per test. Time passes for real here, and the oracle of the
//! simulation judges every final response.

mod approvals;
mod caches;
mod first_try;
mod holds;
mod operators;
mod proxies;
mod withdrawals;

use super::simulation::{
    CallKind, Caller, CancelRoute, Change, KeyedRequest, Simulation, StaffAction,
};

const MOVE: Change = Change::Move(10);

impl Simulation<'_> {
    /// The caller of a confirmed reservation for two at 08:00.
    async fn booked(&self) -> Caller<'_> {
        let (caller, creation) = (self.caller("order"), KeyedRequest::creation());
        let decides_later = self.system().profile.decides_later;
        if decides_later {
            caller.leave_waiting(&creation).await;
            caller.staff(StaffAction::Approve);
        }
        caller.expect(&creation, 201).await;
        caller
    }
}

impl Caller<'_> {
    /// Sends the request, and returns when its key waits for approval.
    async fn leave_waiting(&self, keyed: &KeyedRequest) {
        self.hand_in(keyed).await;
        self.until("the request waits for approval", async || {
            let reply = self.send(keyed, None).await?;
            self.require(!reply.is_final(), "the request has not waited for the decision");
            reply.text().contains("waits for approval").then_some(())
        })
        .await;
    }

    async fn waiting_change(&self, change: Change) -> KeyedRequest {
        let keyed = KeyedRequest::change(change);
        self.leave_waiting(&keyed).await;
        keyed
    }

    /// Expects this final status, and a reservation that is what the system holds.
    async fn expect(&self, keyed: &KeyedRequest, status: u16) {
        self.require(self.finish(keyed).await == status, &format!("expected {status}"));
        self.expect_agreement().await;
    }

    async fn expect_delete(&self, status: u16) {
        self.require(self.cancel(CancelRoute::ById).await == status, &format!("expected {status}"));
        self.expect_agreement().await;
    }

    async fn expect_agreement(&self) {
        self.require(self.agrees().await, "the reservation is not what the system holds");
    }

    fn calls(&self, kind: CallKind) -> usize {
        self.simulation.system().order(&self.order).count(kind)
    }

    /// Expects that the key stays unsettled until so many more lookups have begun.
    async fn expect_to_wait(&self, keyed: &KeyedRequest, lookups: usize) {
        let enough = self.calls(CallKind::Lookup) + lookups;
        self.until("the service has looked again", async || {
            let is_settled = self.record(keyed).await["state"] == "completed";
            self.require(!is_settled, "the request has not waited for the decision");
            (self.calls(CallKind::Lookup) >= enough).then_some(())
        })
        .await;
    }
}
