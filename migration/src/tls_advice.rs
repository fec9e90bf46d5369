//! Explains why rustls refuses a certificate that OpenSSL, and so `psql` and `curl`, accept.

/// Returns what to do about the error with this text.
#[must_use]
pub fn for_error(error: &str) -> Option<&'static str> {
    if error.contains("UnsupportedCertVersion") {
        Some(
            "the certificate must be X.509 version 3; sign it again with an extension, such as \
             `openssl x509 -req ... -extfile <(echo subjectAltName=DNS:NAME)`",
        )
    } else if error.contains("CaUsedAsEndEntity") {
        Some(
            "the server's own certificate needs CA:FALSE; make it again with `openssl req -x509 \
             ... -addext basicConstraints=critical,CA:FALSE`",
        )
    } else {
        None
    }
}
