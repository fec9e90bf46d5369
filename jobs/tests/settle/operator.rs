//! What an operator does with single keys. `api/tests/it` tests the commands.

use std::assert_matches;

use entity::key::{Record, State};
use entity::lifecycle::{LeasedKey, NextRecheck, ReservationEffect};
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{Details, Reservation};
use jobs::engine::representation;
use jobs::operator::booking_list::{self, ExportFormat, ReferenceForms};
use jobs::operator::{Finding, KeyName, KeyTrace, Operator, OperatorError};

use super::world::{NEITHER, World, details, new_key};

async fn unknown(world: &World, leased: &LeasedKey) -> Record {
    world.keys.mark_unknown(&leased.lease, Some(0), NextRecheck::Counted(None)).await.unwrap();
    world.record(leased).await.unwrap()
}

fn ordered(quantity: i32) -> Details {
    Details { client_reference: Some("order-17".into()), ..details(quantity) }
}

/// A reservation with a `client_reference`.
async fn ordered_reservation(world: &World) -> Reservation {
    let leased = world.claim_key(new_key("booked")).await;
    let Record { reservation_id, created_at_ms, .. } = (*leased.record).clone();
    let (account, booking_id) = ("local".into(), "BK-1".into());
    let new =
        Reservation::new(reservation_id.clone(), account, ordered(1), booking_id, created_at_ms);
    world
        .keys
        .finalize(
            &leased.lease,
            &representation::cancelled(),
            &ReservationEffect::Create(new),
            60_000,
        )
        .await
        .unwrap();
    world.reservation(&reservation_id).await.unwrap()
}

/// Somebody who asks about an order that got no clear response knows only its number.
#[tokio::test]
async fn a_key_is_found_by_its_client_reference_before_there_is_a_reservation() {
    let world = World::new().await;
    let operator = Operator::of(&world.settler(NEITHER));
    let name = KeyName::Any("order-17".into());
    assert_matches!(operator.find(&name).await, Err(OperatorError::NotFound));
    let leased = world
        .claim_key(entity::lifecycle::NewKey {
            request: serde_json::to_vec(&ordered(1)).unwrap(),
            ..new_key("k")
        })
        .await;
    for _ in 0..2 {
        let Ok(KeyTrace::Key(key)) = operator.find(&name).await else { panic!("it is not found") };
        assert_eq!(key.reference, leased.record.reference);
        unknown(&world, &leased).await;
    }
    ordered_reservation(&world).await;
    assert_matches!(operator.find(&name).await, Err(OperatorError::SeveralReservations));
}

/// A process of the release before claimed the change, and knew no `client_reference`. The stored
/// response must have the bytes, and so the entity tag, of the reservation.
#[tokio::test]
async fn a_change_that_an_operator_settles_keeps_the_client_reference() {
    let world = World::new().await;
    let before = ordered_reservation(&world).await;
    let seen = unknown(&world, &world.claim_change(&before, 7).await).await;
    let action =
        OperatorAction { said: "changed".into(), reason: "r".into(), operator: "o".into() };
    Operator::of(&world.settler(NEITHER))
        .settle(&seen, &Finding::Booked("BK-1".into()), Some(&action), true)
        .await
        .unwrap();
    let State::Completed { response, .. } =
        world.keys.find(&seen.digest).await.unwrap().unwrap().state
    else {
        panic!("it is settled")
    };
    let after = world.reservation(&before.id).await.unwrap();
    assert_eq!(after.details, ordered(7));
    assert_eq!(response, *representation::changed(&after));
}

/// Otherwise the caller would get a confirmed reservation without a booking.
#[tokio::test]
async fn a_list_with_a_hold_that_was_never_confirmed_does_not_say_booked() {
    let world = World::new().await;
    let operator = Operator { booking: None, ..Operator::of(&world.settler(NEITHER)) };
    let seen = unknown(&world, &world.claim().await).await;
    for (status, is_booked) in [
        ("CONFIRMED", true),
        ("", true),
        ("ON_HOLD", false),
        ("Expired", false),
        ("rejected by staff", false),
    ] {
        let list = format!("reference,booking_id,status\n{},BK-1,{status}\n", seen.reference);
        let (format, forms) = (ExportFormat::default(), ReferenceForms::default());
        let export = booking_list::examine(list.as_bytes(), &format, true, &forms).unwrap();
        let evidence = operator.evidence(export, None).await.unwrap();
        let (_, finding) = operator.settle_by(&evidence, vec![seen.clone()], None).await.remove(0);
        assert_eq!(finding.is_ok(), is_booked, "{status}: {finding:?}");
    }
}
