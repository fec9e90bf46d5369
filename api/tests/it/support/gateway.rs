//! An HTTP gateway between the service and a sandbox. It recognises a call by its address, and a
//! booking by the name of its guest. It breaks such calls in the way that the test asked for.

use crate::common::mock;
use crate::common::wire::{HttpConnection, Message, UnframedBody, response};
use std::io::Result;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::oneshot;

/// The calls that can be broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    Create,
    /// Only protocols with a hold have it.
    Confirm,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The connection breaks before the request arrives.
    LostRequest,
    /// The request takes effect, and the connection breaks.
    LostResponse,
    /// The request takes effect, and the response ends in the middle.
    CutResponse,
    /// The request takes effect, and a gateway answers 500 with a page of its own.
    ErrorAfterEffect,
    /// The request has no effect, and a gateway answers 502 with a page of its own.
    ErrorWithoutEffect,
    /// A proxy sends the request twice and returns the second response.
    Duplicated,
    /// The request takes effect after the service has stopped waiting.
    Late,
    Compressed,
}

pub const FAULTS: [Fault; 8] = [
    Fault::LostRequest,
    Fault::LostResponse,
    Fault::CutResponse,
    Fault::ErrorAfterEffect,
    Fault::ErrorWithoutEffect,
    Fault::Duplicated,
    Fault::Late,
    Fault::Compressed,
];

#[derive(Clone)]
pub struct Gateway {
    pub port: u16,
    /// Longer than `BOOKING_TIMEOUT`, which is 1 s after `Case::use_short_timeouts`.
    late: Duration,
    to: u16,
    faults: Arc<Mutex<Vec<(String, Call, Fault)>>>,
    /// Gets what lets the next request go on.
    holder: Arc<Mutex<Option<oneshot::Sender<oneshot::Sender<()>>>>>,
}

impl Gateway {
    pub async fn to(to: u16) -> Self {
        Self::with_timeout(to, Duration::from_secs(1)).await
    }

    pub async fn with_timeout(to: u16, booking_timeout: Duration) -> Self {
        let gateway = Self {
            port: 0,
            late: booking_timeout + Duration::from_millis(300),
            to,
            faults: Arc::default(),
            holder: Arc::default(),
        };
        // The service sees a broken connection if this fails.
        let port =
            mock::serve(&gateway, |gateway, wire| async move { drop(gateway.carry(wire).await) })
                .await;
        Self { port, ..gateway }
    }

    /// Breaks the next `call` for this guest that no earlier fault breaks.
    pub fn on(&self, guest: &str, call: Call, fault: Fault) {
        self.faults.lock().unwrap().push((guest.to_owned(), call, fault));
    }

    /// Runs `meanwhile` while the next request waits here.
    pub async fn hold_next(&self, meanwhile: impl Future<Output = ()>) {
        let (holder, held) = oneshot::channel();
        *self.holder.lock().unwrap() = Some(holder);
        let _goes_on_when_dropped = held.await.unwrap();
        meanwhile.await;
    }

    /// The number of faults that have not happened yet.
    pub fn pending(&self) -> usize {
        self.faults.lock().unwrap().len()
    }

    /// One request per connection.
    async fn carry(&self, mut caller: HttpConnection) -> Result<()> {
        let request = caller.read(UnframedBody::Empty).await?;
        let holder = self.holder.lock().unwrap().take();
        if let Some(holder) = holder {
            let (go_on, may_go_on) = oneshot::channel();
            let _ = holder.send(go_on);
            let _ = may_go_on.await;
        }
        match self.take_fault(&request) {
            None => caller.write(&encode(&self.forward(&request).await?, None)).await,
            Some(Fault::LostRequest) => Ok(()),
            Some(Fault::LostResponse) => self.forward(&request).await.map(drop),
            Some(Fault::CutResponse) => {
                let response = encode(&self.forward(&request).await?, None);
                caller.write(&response[..response.len() - 2]).await
            }
            Some(Fault::ErrorAfterEffect) => {
                self.forward(&request).await?;
                caller.write(&page(500)).await
            }
            Some(Fault::ErrorWithoutEffect) => caller.write(&page(502)).await,
            Some(Fault::Duplicated) => {
                self.forward(&request).await?;
                caller.write(&encode(&self.forward(&request).await?, None)).await
            }
            Some(Fault::Late) => {
                tokio::time::sleep(self.late).await;
                self.forward(&request).await.map(drop)
            }
            Some(Fault::Compressed) => {
                caller.write(&encode(&self.forward(&request).await?, Some("gzip"))).await
            }
        }
    }

    fn take_fault(&self, request: &Message) -> Option<Fault> {
        let target = request.start_line.strip_prefix("POST ")?.split(' ').next()?;
        let call = match target.trim_end_matches('/').rsplit('/').next()? {
            "bookings" | "orders" => Call::Create,
            "confirm" => Call::Confirm,
            _ => return None,
        };
        let body = String::from_utf8_lossy(&request.body).into_owned();
        let mut faults = self.faults.lock().unwrap();
        let next = faults.iter().position(|(guest, broken, _)| {
            *broken == call && body.contains(&format!("\"{guest}\""))
        })?;
        Some(faults.remove(next).2)
    }

    async fn forward(&self, request: &Message) -> Result<Message> {
        let mut sandbox = HttpConnection::connect(self.to).await?;
        sandbox.write(&encode(request, None)).await?;
        sandbox.read(UnframedBody::UntilClose).await
    }
}

fn encode(message: &Message, coding: Option<&str>) -> Vec<u8> {
    let body = if coding.is_some() {
        super::coding::encode("gzip", &message.body)
    } else {
        message.body.clone()
    };
    let mut bytes = format!("{}\r\n", message.start_line);
    for (name, value) in &message.headers {
        if !["connection", "content-length", "transfer-encoding"]
            .contains(&name.to_ascii_lowercase().as_str())
        {
            bytes.push_str(&format!("{name}: {value}\r\n"));
        }
    }
    if let Some(coding) = coding {
        bytes.push_str(&format!("Content-Encoding: {coding}\r\n"));
    }
    bytes.push_str(&format!("Content-Length: {}\r\nConnection: close\r\n\r\n", body.len()));
    [bytes.into_bytes(), body].concat()
}

fn page(status: u16) -> Vec<u8> {
    response(status, "text/html", &[("Connection", "close")], b"<html><h1>a gateway</h1></html>")
}
