//! What happens to each order before and after the backup.

use super::callers::{Callers, Order};
use super::system::{ENDS, Fault, Protocol, STARTS, System};
use crate::common::seeded_rng::{SeededRng, seed};
use crate::support::prelude::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Story {
    Early(Reception),
    Late(Reception),
    /// The backup has the unsettled key. It is settled later, and its caller gets the response.
    SettledLater(Fault),
    NeverSettled(Fault),
    /// The backup has the key as finally released. A retry books, and its response is lost.
    RetriedAfterRelease {
        is_wanted: bool,
    },
    /// The backup has an unsent 202. Its caller cancels it, and books under a new key.
    Replaced,
    /// The backup has an unsettled change, which a later one may overwrite.
    ChangeInBackup(Fault),
    CancellationInBackup(Fault),
    LateWithSecondUuid,
    /// The booking waits in the backup, and staff approve it afterwards.
    ApprovedLater,
    /// The booking is newer than the backup. After the restore, staff give it this status.
    StillPending(&'static str),
}

/// What a caller learns about its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reception {
    Answered,
    Only202,
    ResponseLost,
    RequestLost,
}

use Reception::{Answered, Only202, RequestLost, ResponseLost};

const TWIN: &str = "Twin";
/// Begins the name of each guest of [`Story::RetriedAfterRelease`].
pub const RELEASED_GUEST: &str = "Released";

/// Tells each story once with a key, and once with `ensure`. The seed chooses the rest.
pub fn plan(system: &System) -> Vec<Order> {
    let mut stories = [vec![Story::Early(Answered); 6], vec![Story::Late(Answered); 8]].concat();
    for reception in [Only202, ResponseLost, RequestLost] {
        stories.extend([Story::Early(reception), Story::Late(reception)]);
    }
    for fault in [Fault::TurnedAway, Fault::LostRequest, Fault::LostResponse] {
        stories.extend([Story::SettledLater(fault), Story::NeverSettled(fault)]);
    }
    for fault in [Fault::LostRequest, Fault::LostResponse] {
        stories.extend([Story::ChangeInBackup(fault), Story::CancellationInBackup(fault)]);
    }
    if system.state().protocol == Protocol::Octo {
        stories.extend([Story::LateWithSecondUuid, Story::ApprovedLater]);
        stories.extend(["CONFIRMED", "REJECTED"].map(Story::StillPending));
    }
    let mut orders = Vec::new();
    let mut add = |story, is_ensure, guest: String| {
        let mut rng = SeededRng::of(seed(), &format!("restore {}", orders.len()));
        // Keys share their numbers, within an account and between the two.
        let number = match is_ensure {
            true => Some(format!("order-{}", orders.len())),
            false => rng.percent(80).then(|| format!("00{}", rng.between(1, 6))),
        };
        let request = json!({
            "item_code": "ROOM", "reserved_by": guest, "quantity": 2, "starts_at": STARTS[0],
            "ends_at": ENDS[0], "note": "quiet", "client_reference": number
        });
        *system.state().orders_per_guest.entry(guest).or_default() += 1;
        orders.push(Order::new(story, is_ensure, request, rng));
    };
    for (number, story) in stories.into_iter().enumerate() {
        add(story, false, format!("O'Key {number}"));
        add(story, true, format!("O'Ensure {number}"));
    }
    add(Story::Replaced, false, "Replaced".into());
    // The operator cannot tell which of these two has booked.
    add(Story::Late(ResponseLost), false, TWIN.into());
    add(Story::Late(RequestLost), true, TWIN.into());
    for (number, (is_ensure, is_wanted)) in
        [(false, true), (false, false), (true, true), (true, false)].into_iter().enumerate()
    {
        add(
            Story::RetriedAfterRelease { is_wanted },
            is_ensure,
            format!("{RELEASED_GUEST} {number}"),
        );
    }
    orders
}

pub const ERASED_GUEST: &str = "O'Erased";

/// Books the reservation that an operator cancels and erases after the backup, and returns its id.
pub async fn book_for_operator(callers: &Callers, system: &System) -> String {
    system.state().orders_per_guest.insert(ERASED_GUEST.into(), 1);
    let request = json!({
        "item_code": "ROOM", "reserved_by": ERASED_GUEST, "quantity": 1, "starts_at": STARTS[0]
    });
    let mut order =
        Order::new(Story::Early(Answered), false, request, SeededRng::of(seed(), ERASED_GUEST));
    callers.book(&mut order).await;
    order.id.unwrap()
}

pub async fn before_backup(order: &mut Order, callers: &Callers, system: &System) {
    let guest = order.guest();
    let start_with_fault = async |request: crate::support::client::Request, fault| {
        system.state().faults.insert(guest.clone(), fault);
        let _connection = request.prefer("respond-async").send().await.unwrap();
        eventually("the fault happens", async || system.state().faulted.get(&guest).cloned()).await;
    };
    match order.story {
        Story::Early(reception) => {
            book(order, reception, callers, system).await;
            change_and_cancel(order, 15, &[Answered], callers).await;
        }
        Story::SettledLater(fault) | Story::NeverSettled(fault) => {
            start_with_fault(callers.creation(order), fault).await;
        }
        // A real release takes several in-flight windows. So the retry books now, and the drill
        // turns its key back after the restore.
        Story::RetriedAfterRelease { .. } => book(order, ResponseLost, callers, system).await,
        Story::Replaced => {
            system.state().faults.insert(guest.clone(), Fault::TurnedAway);
            order.replaced_id = Some(callers.creation(order).prefer("respond-async").await.id());
        }
        Story::ChangeInBackup(fault) => {
            callers.book(order).await;
            order.wanted["quantity"] = 3.into();
            start_with_fault(callers.change(order, &json!({"quantity": 3})), fault).await;
        }
        Story::CancellationInBackup(fault) => {
            callers.book(order).await;
            order.is_cancelled = true;
            start_with_fault(callers.cancellation(order), fault).await;
        }
        Story::ApprovedLater => {
            system.state().decisions.insert(guest.clone(), "CONFIRMED");
            book(order, Only202, callers, system).await;
        }
        Story::Late(_) | Story::LateWithSecondUuid | Story::StillPending(_) => {}
    }
}

pub async fn after_backup(order: &mut Order, callers: &Callers, system: &System) {
    let guest = order.guest();
    let end_fault = || _ = system.state().faults.remove(&guest);
    match order.story {
        Story::Early(_) | Story::NeverSettled(_) | Story::CancellationInBackup(_) => {}
        Story::Late(reception) => book(order, reception, callers, system).await,
        Story::SettledLater(_) => {
            end_fault();
            callers.book(order).await;
        }
        Story::RetriedAfterRelease { is_wanted } => {
            order.is_cancelled = !is_wanted;
            return;
        }
        Story::Replaced => {
            callers.cancel_replaced(order).await;
            end_fault();
            order.key.push_str("-again");
            return callers.book(order).await;
        }
        Story::ChangeInBackup(_) => end_fault(),
        Story::LateWithSecondUuid => {
            system.state().faults.insert(guest.clone(), Fault::SpentReference);
            callers.book(order).await;
        }
        Story::ApprovedLater => {
            system.decide(&guest);
            callers.book(order).await;
        }
        Story::StillPending(decision) => {
            system.state().decisions.insert(guest.clone(), decision);
            book(order, Only202, callers, system).await;
        }
    }
    change_and_cancel(order, 60, &[Answered, Answered, RequestLost], callers).await;
    // Some callers give up an unanswered request. The verdict could not tell one twin's booking from
    // the other's.
    order.is_cancelled |= order.id.is_none() && guest != TWIN && order.rng.percent(25);
}

async fn book(order: &mut Order, reception: Reception, callers: &Callers, system: &System) {
    match reception {
        Answered => callers.book(order).await,
        Only202 => {
            assert_eq!(callers.creation(order).prefer("respond-async").await.status, 202);
            eventually("the 202 books", async || system.active_bookings(&order.guest()).pop())
                .await;
        }
        ResponseLost => drop(callers.creation(order).until_final().await),
        RequestLost => {}
    }
}

/// Changes an answered order with this `chance`, and cancels it with half of that. A caller repairs
/// both in the same way whether or not it got their responses.
async fn change_and_cancel(
    order: &mut Order,
    chance: u64,
    receptions: &[Reception],
    callers: &Callers,
) {
    if order.id.is_none() || order.is_cancelled {
        return;
    }
    if order.rng.percent(chance) {
        let moved = |to: usize| json!({"starts_at": STARTS[to], "ends_at": ENDS[to]});
        let changes = [json!({"quantity": 4}), json!({"note": "cot"}), moved(1), moved(2)];
        let change = order.rng.one_of(&changes);
        order.wanted = changed(&order.wanted, change.clone());
        if *order.rng.one_of(receptions) == Answered {
            let reply = callers.change(order, change).until_final().await;
            assert_eq!(reply.status, 200, "{reply:?}");
        }
    }
    order.is_cancelled = order.rng.percent(chance / 2);
    if order.is_cancelled && *order.rng.one_of(receptions) == Answered {
        callers.cancellation(order).until_final().await.expect_no_content();
    }
}
