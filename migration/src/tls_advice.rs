//! Explains why rustls refuses a certificate that OpenSSL, and so `psql` and `curl`, accept.

/// Returns what to do about the error with this text.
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

/// Whether the error with this text says that a trusted CA is missing.
pub fn is_missing_ca(error: &str) -> bool {
    error.contains("UnknownIssuer") || error.contains("No CA certificates")
}

/// rustls skips a file that is not PEM, so the advice also names the format.
pub const MISSING_CA: &str = "no trusted CA has signed the certificate; SSL_CERT_FILE must name \
                              your CA's PEM file";

/// Returns the text of an error of an HTTP client, followed by what to do about it.
pub fn with_advice(error: &str) -> String {
    match for_error(error).or(is_missing_ca(error).then_some(MISSING_CA)) {
        Some(advice) => format!("{error}; {advice}"),
        None => error.into(),
    }
}
