//! Runs the scenarios of docs/start/try-it.md: `try_it URL FOLDER`.

use std::time::Duration;

use reservation_client::{Answer, ChangeReservation, Client, Error, FileStore, NewReservation};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [url, folder] = &std::env::args().skip(1).collect::<Vec<_>>()[..] else {
        return Err("usage: try_it URL FOLDER".into());
    };
    let client = |deadline| -> Result<Client, Box<dyn std::error::Error>> {
        let client = Client::new(url, FileStore::new(folder)?)?;
        Ok(client.attempt_timeout(Duration::from_secs(2))?.deadline(Duration::from_secs(deadline)))
    };
    let room = NewReservation {
        item_code: "ROOM-101".into(),
        quantity: 1,
        reserved_by: "taro".into(),
        ..Default::default()
    };
    // An intent is unique in its account, so each run has its own.
    let run = std::path::Path::new(folder).file_name().unwrap_or_default().to_string_lossy();
    let order = |number: u8| format!("{run}-order-{number}");
    let item = |item_code: &str| NewReservation { item_code: item_code.into(), ..room.clone() };

    // Two calls with the same intent make one booking.
    let first = client(30)?.create(&order(1), &room).await?;
    let again = client(30)?.create(&order(1), &room).await?;
    println!("same reservation: {}", first.reservation.id == again.reservation.id);

    // The booking takes longer than one attempt, so the client retries.
    let slow = client(30)?.create(&order(2), &item("SLOW-3")).await?;
    println!("slow booking: {}", status(&slow)?);

    // The server responds before the booking is finished, and the client polls.
    let later = client(30)?.respond_async(true).create(&order(3), &item("SLOW-3")).await?;
    println!("asynchronous booking: {}", status(&later)?);

    // The booking system books, but its response gets lost.
    let lost = client(30)?.create(&order(4), &item("DROP")).await?;
    println!("lost response: {}", status(&lost)?);

    if let Err(Error::Rejected { problem, .. }) =
        client(30)?.create(&order(5), &item("SOLD-OUT")).await
    {
        println!("refused booking: {}", problem.code);
    }

    // After an invalid request, the same intent accepts a corrected one.
    let invalid = NewReservation { quantity: 0, ..room.clone() };
    if let Err(Error::NeedsCorrection { problem, .. }) =
        client(30)?.create(&order(6), &invalid).await
    {
        println!("invalid value: {}", problem.errors[0].pointer);
    }
    println!("corrected request: {}", status(&client(30)?.create(&order(6), &room).await?)?);

    // The booking system stays busy until the deadline.
    // Then `look_up` finds that nothing was booked, and the intent accepts another request.
    if let Err(Error::OutcomeUnknown { problem: Some(problem), .. }) =
        client(3)?.create(&order(7), &item("BUSY")).await
    {
        println!("unknown outcome: {}", problem.code);
    }
    println!("nothing booked: {}", client(30)?.look_up(&order(7)).await?.is_none());
    println!("another request: {}", status(&client(30)?.create(&order(7), &room).await?)?);

    // An intent with a final response accepts no other request.
    if let Err(Error::IntentMismatch { .. }) =
        client(30)?.create(&order(1), &item("ROOM-102")).await
    {
        println!("another request for order-1: not sent");
    }

    // A change needs the ETag of the current version.
    let (id, etag) = (&first.reservation.id, first.etag.as_deref().unwrap_or_default());
    let quantity = |quantity| ChangeReservation { quantity: Some(quantity), ..Default::default() };
    let changed = client(30)?.change("change-1", id, &quantity(2), etag).await?;
    println!("changed quantity: {}", changed.reservation.quantity);
    if let Err(Error::NeedsCorrection { problem, .. }) =
        client(30)?.change("change-2", id, &quantity(3), etag).await
    {
        println!("change with an old ETag: {}", problem.code);
    }

    client(30)?.cancel(id).await?;
    println!("after cancelling: {}", status(&client(30)?.get(id).await?)?);
    Ok(())
}

/// The status as the API spells it.
fn status(answer: &Answer) -> Result<String, serde_json::Error> {
    serde_json::to_value(answer.reservation.status)
        .map(|status| status.as_str().unwrap_or_default().to_owned())
}
