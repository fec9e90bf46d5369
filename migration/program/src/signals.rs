//! The signals that ask a program to stop.

use std::error::Error;
use std::fmt::Display;
use std::io;

use tokio::signal::unix::{Signal, SignalKind, signal};

/// Receives SIGTERM and SIGINT. A process with id 1, such as the first one in a container, ignores
/// these signals unless it receives them. So create this before anything else.
#[derive(Debug)]
pub struct StopSignal {
    terminate: Signal,
    interrupt: Signal,
}

#[derive(Debug, thiserror::Error)]
#[error("stopped while waiting for {0}")]
pub struct Stopped(String);

impl StopSignal {
    /// From now on, the signals no longer end the process by themselves.
    pub fn receive() -> io::Result<Self> {
        Ok(Self {
            terminate: signal(SignalKind::terminate())?,
            interrupt: signal(SignalKind::interrupt())?,
        })
    }

    /// Returns at the next signal, or immediately if one has arrived since the last call.
    pub async fn requested(&mut self) {
        tokio::select! {
            _ = self.terminate.recv() => {}
            _ = self.interrupt.recv() => {}
        }
    }

    /// Does `work` unless a signal arrives first. `awaited` tells the user what the program is
    /// waiting for.
    ///
    /// # Errors
    /// [`Stopped`], or the error of the work.
    pub async fn unless<T, E: Into<Box<dyn Error>>>(
        &mut self,
        awaited: impl Display,
        work: impl Future<Output = Result<T, E>>,
    ) -> Result<T, Box<dyn Error>> {
        tokio::select! {
            biased;
            () = self.requested() => Err(Stopped(awaited.to_string()).into()),
            done = work => done.map_err(Into::into),
        }
    }
}
