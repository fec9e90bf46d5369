//! Adoption from a supplier of OCTO, which shows the guest and the item in its own way.

use super::adopt_list::{APPLY, command, ensure, expect, forget_all};
use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    the_callers_guest_and_item_are_kept,
]);

/// Two codes book the same room.
const ITEMS: &str = r#"
items.ROOM-101 = { product = "room-101", option = "DEFAULT", unit = "person" }
items.SUITE = { product = "room-101", option = "DEFAULT", unit = "person" }
items.WALKING-TOUR = { product = "walking-tour", option = "DEFAULT", unit = "person" }
items.MUSEUM = { product = "museum", option = "DEFAULT", unit = "person" }
"#;

pub(super) fn program(case: &Case, supplier: &Supplier, name: &'static str) -> Setup {
    let items = case.folder().join("items.toml");
    std::fs::write(&items, ITEMS).unwrap();
    supplier.program(case, name).set("OCTO_ITEMS", items.display())
}

/// Lets the supplier show the first and the last name, which for a single word are both that word.
pub(super) async fn compose_name(supplier: &Supplier, service: &Service, id: &str, guest: &str) {
    let guest = guest.trim();
    let (first, last) = guest.rsplit_once(char::is_whitespace).unwrap_or((guest, guest));
    let contact = json!({"contact": {"fullName": format!("{first} {last}")}});
    let change = service.request("PATCH", &format!("/bookings/{id}")).json(&contact);
    assert_eq!(change.via_port(supplier.gateway.port).unchecked().await.status, 200);
}

async fn the_callers_guest_and_item_are_kept(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[1]).await;
    let service = program(case, &supplier, "api").start().await;
    let order = json!({
        "item_code": "SUITE", "quantity": 1, "reserved_by": "山田太郎", "client_reference": "17"
    });
    let id = ensure(&service, &order).await.id();
    compose_name(&supplier, &service, &id, "山田太郎").await;
    let adopt = async |cells: &str| {
        forget_all(case).await;
        let rest = format!(",item_code,reserved_by\n{id},17,{cells}");
        command(case, program(case, &supplier, "jobs"), &rest, APPLY).run().await
    };
    expect(&adopt("MUSEUM,山田花子").await, 1, &["another item_code and reserved_by"]);

    adopt("SUITE,山田太郎").await.expect_success();
    let again = ensure(&service, &order).await;
    assert_eq!((again.status, changed(&again.json(), order.clone())), (200, again.json()));

    expect(&adopt("SUITE,").await, 0, &["山田太郎 山田太郎"]);
    assert_eq!(ensure(&service, &order).await.status, 200);
    expect(&adopt(",山田太郎").await, 0, &["the codes ROOM-101, SUITE book the same"]);
}
