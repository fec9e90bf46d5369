//! Carries calls to the simulated system, and loses or delays them.
//!
//! The service assumes that a write takes effect within the in-flight window or never. A busy
//! machine may delay this task for longer, so it drops a write that has missed its time.

use std::io::ErrorKind;
use std::os::fd::AsFd;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::profile::SearchBehaviour;
use super::protocols;
use super::system::{Call, Fault, Outcome, System};
use crate::common::wire::{HttpConnection, UnframedBody, response};
use crate::support::upstream::START_CHECK;

const LOST: (Outcome, Option<u64>) = (Outcome::Failed(504), None);

pub async fn serve(system: Arc<Mutex<System>>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let profile = system.lock().unwrap().profile;
        let deadline = System::now() + profile.longest_delay();
        if has_hung_up(&wire) {
            return;
        }
        let ((status, body), mut age) = match protocols::catalogue(&request) {
            Some(body) => ((200, body), None),
            // `booking check` asks for a path that no system has.
            None if request.start_line.contains("no-such-path") => return,
            None if request.start_line.contains(START_CHECK) => return,
            None => {
                let call = protocols::read(&request);
                let target = call.target.clone();
                let (outcome, age) = deliver(&system, call, deadline).await;
                (protocols::write(&outcome, &target, &profile), age)
            }
        };
        if let SearchBehaviour::ConstantAge(constant) = profile.search {
            age = Some(constant);
        } else if profile.always_sends_age {
            age = age.or(Some(0));
        }
        let age = age.map(|age| age.to_string());
        let headers = Vec::from_iter(age.as_deref().map(|age| ("Age", age)));
        let bytes = response(status, "application/json", &headers, body.to_string().as_bytes());
        let _ = wire.write(&bytes).await;
    }
}

/// While the service still listens, its call began less than `BOOKING_TIMEOUT` ago. This asks the
/// kernel, because tokio may not have noticed the end yet.
fn has_hung_up(wire: &HttpConnection) -> bool {
    let socket = std::net::TcpStream::from(wire.stream.as_fd().try_clone_to_owned().unwrap());
    !socket.peek(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}

async fn deliver(
    system: &Arc<Mutex<System>>,
    call: Call,
    deadline: Duration,
) -> (Outcome, Option<u64>) {
    let fault = system.lock().unwrap().receive(&call);
    let system = Arc::clone(system);
    let carry_out = move || {
        let mut system = system.lock().unwrap();
        if System::now() < deadline { system.carry_out(&call) } else { LOST }
    };
    match fault {
        None => carry_out(),
        Some(Fault::Busy) => (Outcome::Failed(429), None),
        Some(Fault::Spent) => (Outcome::Gone, None),
        Some(Fault::LostBefore) => LOST,
        Some(Fault::LostAfter) => {
            carry_out();
            LOST
        }
        Some(Fault::Late(delay)) => {
            tokio::spawn(async move {
                tokio::time::sleep(delay).await;
                carry_out();
            });
            LOST
        }
        Some(Fault::Slow(delay)) => {
            let outcome = carry_out();
            tokio::time::sleep(delay).await;
            outcome
        }
        Some(Fault::Refused(delay)) => {
            tokio::time::sleep(delay).await;
            (Outcome::Refused, None)
        }
    }
}
