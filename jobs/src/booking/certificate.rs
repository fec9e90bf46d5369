//! `BOOKING_CLIENT_CERTIFICATE`. Like the proxies, it belongs to the process. Only the client of
//! the booking system reads it.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use reqwest::{Identity, Url};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use super::proxy;

const PEM_BEGIN: &str = "-----BEGIN ";

pub(crate) static FILE: OnceLock<PathBuf> = OnceLock::new();

/// The certificate to show at `url`, if one is set. The error is one line for the user. It does not
/// repeat the setting, which may hold the key instead of its path.
pub(super) fn identity(url: &Url) -> Result<Option<Identity>, String> {
    let Some(path) = FILE.get() else { return Ok(None) };
    let identity = if url.scheme() != "https" {
        Err("needs a BOOKING_URL with https://".into())
    } else if proxy::BOOKING.get().is_some_and(|proxy| proxy.scheme() == "https") {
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
    let no_pem = "is no PEM file; convert a PFX file with `openssl pkcs12 -in FILE -nodes`";
    // OpenSSL writes the name of a PFX file above the blocks, in no valid encoding.
    let (text, ..) = encoding_rs::UTF_8.decode(&bytes);
    if !text.contains(PEM_BEGIN) {
        return Err(no_pem.into());
    }
    if text.contains("ENCRYPTED PRIVATE KEY") || text.contains("4,ENCRYPTED") {
        return Err("has a key with a password; remove that with `openssl pkey`".into());
    }
    // Where two files were joined, a line end may be missing, or a byte order mark may be left.
    let text = text.replace(PEM_BEGIN, &format!("\n{PEM_BEGIN}"));
    let lines = text.split(['\n', '\r', '\u{feff}']).map(str::trim);
    let pem = lines.filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n");
    let chain = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>();
    let chain = chain.map_err(|_| "has a damaged PEM block")?;
    if chain.is_empty() {
        return Err("has no block `BEGIN CERTIFICATE`".into());
    }
    let key = PrivateKeyDer::from_pem_slice(pem.as_bytes())
        .map_err(|_| "has no private key; put the certificate and its key into one file")?;
    match CertifiedKey::from_der(chain, key, &rustls::crypto::ring::default_provider()) {
        Ok(_) => Identity::from_pem(pem.as_bytes())
            .map_err(|_| "has a PEM block that is neither a certificate nor a key".into()),
        Err(rustls::Error::InconsistentKeys(_)) => {
            Err("has a key that does not belong to its first certificate".into())
        }
        Err(error) => {
            let error = error.to_string();
            let why = migration::tls_advice::for_error(&error).unwrap_or(&error);
            Err(format!("cannot be used: {why}"))
        }
    }
}
