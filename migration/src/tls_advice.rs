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

/// Whether the error with this text says that a trusted CA is missing.
#[doc(hidden)]
#[must_use]
pub fn is_missing_ca(error: &str) -> bool {
    error.contains("UnknownIssuer") || error.contains("No CA certificates")
}

/// Explains why rustls silently skips a certificate of this file. The text follows the file's name.
pub(crate) fn for_ca_file(content: &[u8]) -> Option<&'static str> {
    let is_utf_16 = matches!(content, [0xff, 0xfe, ..] | [0xfe, 0xff, ..]);
    // If files were joined, the mark may be in the middle.
    let hides_block = String::from_utf8_lossy(content).contains("\u{feff}-----BEGIN");
    (is_utf_16 || hides_block)
        .then_some("has a byte order mark (BOM); save it as UTF-8 without a BOM")
}

/// Returns what is wrong with `SSL_CERT_FILE`. rustls skips such a file without an error.
#[doc(hidden)]
#[must_use]
pub fn for_ssl_cert_file() -> Option<String> {
    let content = match std::fs::read(std::env::var_os("SSL_CERT_FILE")?) {
        Ok(content) => content,
        Err(error) => return Some(format!("SSL_CERT_FILE cannot be read: {error}")),
    };
    if let Some(advice) = for_ca_file(&content) {
        return Some(format!("SSL_CERT_FILE {advice}"));
    }
    let has_block = String::from_utf8_lossy(&content).contains("BEGIN CERTIFICATE");
    (!has_block).then(|| "SSL_CERT_FILE has no block `BEGIN CERTIFICATE`".into())
}
