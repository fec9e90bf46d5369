//! The cryptography of all HTTP clients.

/// reqwest needs this before it builds a client.
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but sqlx uses it too")]
pub(crate) fn install_crypto_provider() {
    // Fails if it is installed already, which is fine.
    let _ = rustls::crypto::ring::default_provider().install_default();
}
