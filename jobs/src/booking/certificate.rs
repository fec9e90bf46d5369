//! Reads `BOOKING_CLIENT_CERTIFICATE`.

use std::path::Path;

use migration::pem_file;
use reqwest::Identity;

use super::HttpSettings;
use super::client::innermost_cause;

/// The certificate to show to the booking system, if one is set. The error is one line for the user. It repeats
/// the setting only if that names a file, because it may hold the key instead.
pub(super) fn identity(settings: &HttpSettings) -> Result<Option<Identity>, String> {
    let Some(path) = &settings.client_certificate else { return Ok(None) };
    let identity = if settings.url.scheme() != "https" {
        Err("needs a BOOKING_URL with https://".into())
    } else if settings.proxy.as_ref().is_some_and(|proxy| proxy.scheme() == "https") {
        // reqwest has one TLS configuration for both.
        Err("would also be shown to a BOOKING_PROXY with https://; use its http:// address".into())
    } else {
        read(path)
    };
    identity.map(Some).map_err(|what| format!("BOOKING_CLIENT_CERTIFICATE {what}"))
}

fn read(path: &Path) -> Result<Identity, String> {
    let bytes = program::settings_file::read(path)
        .map_err(|error| format!("must be the path of a readable file: {error}"))?;
    pem_file::check(path, &bytes).map_err(|flaw| format!("cannot be used: {flaw}"))?;
    Identity::from_pem(&bytes)
        .map_err(|error| unusable(&innermost_cause(&error).unwrap_or_default()))
}

/// Continues a sentence that begins with the name of the setting.
pub(super) fn unusable(cause: &str) -> String {
    format!(
        "cannot be used: {cause}. It must be a PEM file that has the certificate, and its key \
         without a password; convert a PFX file with `openssl pkcs12 -in FILE -nodes`"
    )
}
