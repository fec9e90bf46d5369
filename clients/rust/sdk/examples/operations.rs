//! Every operation with progenitor. `clients/sdk/operations.py` runs it.

use reservation_sdk::{Client, types};
use serde_json::from_str;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [_, url, token, order, change, cursor] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: operations URL TOKEN ORDER CHANGE CURSOR".into());
    };
    let headers = [(reqwest::header::AUTHORIZATION, format!("Bearer {token}").parse()?)];
    let http = reqwest::Client::builder().default_headers(headers.into_iter().collect());
    let api = Client::new_with_client(url, http.build()?);
    let (new, order): (types::CreateReservation, types::EnsureReservation) =
        (from_str(order)?, from_str(order)?);
    let (key, wait, old) = (order.client_reference.as_str(), "wait=20", "\"old\"");
    let (start, end) = order.starts_at.zip(order.ends_at).ok_or("the order has no period")?;

    api.get_idempotency_policy().send().await?;
    let made = api.create_reservation().idempotency_key(key).prefer(wait).body(new).send().await?;
    let id = made.id.as_str();
    api.ensure_reservation().prefer(wait).body(order.clone()).send().await?;
    let change = api.change_reservation().body(from_str::<types::ChangeReservation>(change)?);
    change.id(id).idempotency_key(key).if_match("*").prefer(wait).send().await?;
    api.get_idempotency_key().key(key).operation("changeReservation").send().await?;
    api.get_reservation().id(id).if_none_match(old).send().await?;
    api.get_booking().id(id).send().await?;
    api.refresh_reservation().id(id).follow("changes").send().await?;
    let list = api.list_reservations().status("confirmed").client_reference(key).item_code("ROOM");
    let list = list.starts_from(start).starts_before(end);
    list.limit(5).cursor(cursor).if_none_match(old).send().await?;
    api.cancel_reservation().id(id).if_match("*").send().await?;
    api.cancel_order().body_map(|body| body.client_reference(key)).send().await?;
    Ok(())
}
