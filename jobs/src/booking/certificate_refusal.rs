//! Recognises that the other side has refused our client certificate, or demands one.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use super::client::innermost_cause;
use super::fault::Fault;
use crate::process::boot_clock::BootInstant;

/// The alerts about a certificate (RFC 8446, section 6.2), as rustls names them.
const CERTIFICATE_ALERTS: [&str; 8] = [
    "BadCertificate",
    "CertificateExpired",
    "CertificateRequired",
    "CertificateRevoked",
    "CertificateUnknown",
    // The server cannot verify a signature, as when our certificate is from an older CA of the same
    // name. A record that cannot be decrypted gives `BadRecordMac`, or no received alert at all.
    "DecryptError",
    "UnknownCA",
    "UnsupportedCertificate",
];

/// The libraries wrap the error of rustls, so only its text is left.
pub(super) fn from_tls_alert(error: &reqwest::Error) -> Option<Fault> {
    let cause = innermost_cause(error)?;
    let name = cause.strip_prefix("received fatal alert: ")?;
    CERTIFICATE_ALERTS.into_iter().find(|alert| *alert == name).map(Fault::CertificateRefused)
}

/// Tells whether a request certainly had a new connection; reqwest does not say.
///
/// With TLS 1.3, we write the request before the server has checked our certificate. On a new
/// connection, its alert ends the handshake, so nobody has read the request. On an older one, the
/// server may have acted first.
#[derive(Debug)]
pub(super) struct ConnectionReuse {
    /// How long after the head of a response its connection may be used again. `None`: never.
    within: Option<Duration>,
    possible_until: Mutex<Option<BootInstant>>,
}

impl ConnectionReuse {
    pub(super) const fn new(within: Option<Duration>) -> Self {
        Self { within, possible_until: Mutex::new(None) }
    }

    pub(super) fn record_response(&self) {
        let ms = self.within.map(|within| i64::try_from(within.as_millis()).unwrap_or(i64::MAX));
        *self.possible_until.lock().unwrap_or_else(PoisonError::into_inner) =
            ms.map(|ms| BootInstant::now().plus_ms(ms));
    }

    pub(super) fn was_possible_since(&self, began: BootInstant) -> bool {
        let until = self.possible_until.lock().unwrap_or_else(PoisonError::into_inner);
        until.is_some_and(|until| began < until)
    }
}
