//! The booking system of this benchmark: it confirms every booking at once, so that its own work is
//! not what is measured.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::connection::{HELD_ITEM, SLOW_ITEM};
use crate::http::message_length;
use crate::{Outcome, announce};

/// How long it takes for [`SLOW_ITEM`].
pub const SLOW_TAKES: Duration = Duration::from_secs(1);

const BOOKED: &[u8] =
    b"HTTP/1.1 201 Created\r\nContent-Type: application/json\r\nContent-Length: 38\r\n\r\n{\"booking_id\":\"BK-8e03978e40d543e8bc\"}";
const ABSENT: &[u8] =
    b"HTTP/1.1 404 Not Found\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}";

pub async fn serve() -> Outcome<()> {
    let listener = TcpListener::bind(("127.0.0.1", 0)).await?;
    announce(listener.local_addr()?);
    loop {
        let (stream, _) = listener.accept().await?;
        // An error ends one connection; its caller notices.
        tokio::spawn(answer(stream));
    }
}

async fn answer(mut stream: TcpStream) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let mut buffer = Vec::with_capacity(4096);
    loop {
        while let Some(length) = message_length(&buffer) {
            let is_for = |item: &str| {
                buffer[..length].windows(item.len()).any(|text| text == item.as_bytes())
            };
            let (is_held, is_slow) = (is_for(HELD_ITEM), is_for(SLOW_ITEM));
            let is_lookup = buffer.starts_with(b"GET ");
            buffer.drain(..length);
            if is_slow {
                tokio::time::sleep(SLOW_TAKES).await;
            }
            if !is_held {
                stream.write_all(if is_lookup { ABSENT } else { BOOKED }).await?;
            }
        }
        if stream.read_buf(&mut buffer).await? == 0 {
            return Ok(());
        }
    }
}
