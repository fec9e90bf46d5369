//! The command `reservation-ctl octo check`, for pipelines.

use std::error::Error;

use clap::Subcommand;
use program::terminal::print_error;

use crate::booking::CheckError;
use crate::booking::adapter::Adapter as _;
use crate::config::{self, BookingArgs};

#[derive(Debug, Subcommand)]
pub enum OctoCommand {
    /// Print each mistake on a line of its own; exit with status 0 if there is none
    Check,
}

/// Checks `OCTO_ITEMS` against the supplier at `BOOKING_URL`. Returns the text for standard output.
///
/// # Errors
/// Each mistake on a line of its own, or why the supplier cannot be asked.
pub(crate) async fn check(booking: &BookingArgs) -> Result<String, Box<dyn Error>> {
    let Some(url) = booking.booking_url.clone() else {
        return Err("BOOKING_URL is not set: name the supplier's OCTO address".into());
    };
    let supplier = config::octo(booking, url, None)?;
    match supplier.check().await {
        Err(CheckError::Mistakes(mut errors)) => {
            let last = errors.pop().unwrap_or_default();
            errors.iter().for_each(print_error);
            return Err(last.into());
        }
        checked => checked?,
    }
    let name = supplier.supplier().await.unwrap_or_else(|| "the supplier".into());
    Ok(format!(
        "OK: {} lists every item in OCTO_ITEMS; no booking was tried\n",
        program::terminal::printable(&name)
    ))
}
