//! Computes the fingerprint of a request.

use sha2::{Digest, Sha256};

use super::{Fingerprint, Operation};

#[doc(hidden)]
impl Fingerprint {
    /// The version of the fingerprint algorithm that new keys use.
    pub const CURRENT: u16 = 1;

    /// SHA-256 over the canonical form of `{body, method, path_parameters, route, version}`, in
    /// each known version, newest first. `path_id` is the `{id}` of the route.
    #[must_use]
    pub fn all(operation: Operation, path_id: Option<&str>, canonical_body: &[u8]) -> Vec<Self> {
        let path_parameters =
            path_id.map(|id| format!("\"id\":{}", serde_json::Value::from(id))).unwrap_or_default();
        let method = operation.method();
        let route = operation.route();
        let version = Self::CURRENT;
        let mut hash = Sha256::new();
        hash.update(b"{\"body\":");
        hash.update(canonical_body);
        hash.update(format!(
            ",\"method\":\"{method}\",\"path_parameters\":{{{path_parameters}}},\
             \"route\":\"{route}\",\"version\":{version}}}"
        ));
        vec![Self { version, sha256: hash.finalize().into() }]
    }
}
