//! The Rust part of clients/cases/bench.py, which describes the arguments and the output.

use std::error::Error;
use std::time::Instant;

use reqwest::{StatusCode, header};
use reservation_client::{Client, Extras, MemoryStore, NewReservation, Status};
use serde_json::{Value, json};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let [url, prefix, calls, order] = &Vec::from_iter(std::env::args().skip(1))[..] else {
        return Err("usage: time_ensure URL PREFIX CALLS ORDER".into());
    };
    let reservation: NewReservation = serde_json::from_str(order)?;
    let extras: Extras = serde_json::from_str(order)?;
    let mut body: Value = serde_json::from_str(order)?;
    let client = Client::new(url, MemoryStore::default())?;
    let http = reqwest::Client::builder().build()?;
    let (mut library, mut bare) = (Vec::new(), Vec::new());

    for call in 0..calls.parse::<u32>()? {
        let reference = format!("{prefix}-a{call}");
        let start = Instant::now();
        let (answer, stored) = client.ensure_with_extras(&reference, &reservation, &extras).await?;
        library.push(start.elapsed().as_secs_f64());
        assert!(!answer.replayed && answer.attempts == 1);
        assert_eq!(answer.reservation.status, Status::Confirmed);
        assert_eq!(stored, extras);

        let reference = format!("{prefix}-b{call}");
        let start = Instant::now();
        body["client_reference"] = reference.as_str().into();
        let response = http
            .post(format!("{url}/reservations/ensure"))
            .header(header::ACCEPT_ENCODING, "identity")
            .header(header::CONTENT_TYPE, "application/json")
            .body(serde_json::to_vec(&body)?)
            .send()
            .await?;
        let status = response.status();
        let booked: Value = serde_json::from_slice(&response.bytes().await?)?;
        bare.push(start.elapsed().as_secs_f64());
        assert_eq!(status, StatusCode::CREATED, "{booked}");
        assert_eq!(booked["status"], "confirmed");
        assert_eq!(booked["client_reference"], reference);
        assert_eq!(serde_json::from_value::<Extras>(booked)?, extras);
    }
    println!("{}", json!({"library": library, "bare": bare}));
    Ok(())
}
