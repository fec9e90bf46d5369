//! The loop for progenitor. `clients/sdk/loops.py` runs it.

use std::time::Duration;

use reservation_sdk::types::{EnsureReservation, Reservation};
use reservation_sdk::{ByteStream, Client, Error};

async fn ensure(api: &Client, order: EnsureReservation) -> Result<Reservation, Error<ByteStream>> {
    loop {
        let error = match api.ensure_reservation().body(order.clone()).send().await {
            Ok(found) => return Ok(found.into_inner()),
            Err(error) => error,
        };
        let (status, after) = match &error {
            Error::ErrorResponse(it) => (it.status().as_u16(), it.headers().get("retry-after")),
            Error::UnexpectedResponse(it) => (it.status().into(), it.headers().get("retry-after")),
            Error::InvalidRequest(_) => return Err(error),
            _ => (0, None), // no response, or an unreadable one
        };
        if status / 100 == 4 && ![408, 409, 429].contains(&status) {
            return Err(error);
        }
        let wait = after.and_then(|it| it.to_str().ok()?.parse().ok()).unwrap_or(1);
        tokio::time::sleep(Duration::from_secs(wait).mul_f64(1.0 + fastrand::f64() / 2.0)).await;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [_, url, token, number, seconds] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: ensure URL TOKEN NUMBER SECONDS".into());
    };
    let headers = [(reqwest::header::AUTHORIZATION, format!("Bearer {token}").parse()?)];
    let http = reqwest::Client::builder().default_headers(headers.into_iter().collect());
    let api = Client::new_with_client(url, http.timeout(Duration::from_secs(40)).build()?);
    let order = serde_json::json!({
        "item_code": "ROOM", "quantity": 1, "reserved_by": number, "client_reference": number
    });
    let booking = ensure(&api, serde_json::from_value(order)?);
    let found = tokio::time::timeout(Duration::from_secs(seconds.parse()?), booking).await;
    let found = found.or(Err("the order may be booked: send it again later, or cancel it"))?;
    let reservation = found.map_err(|error| format!("{:?}", error.status()))?;
    println!("{}", reservation.id.as_str());
    Ok(())
}
