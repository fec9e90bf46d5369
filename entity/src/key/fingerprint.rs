//! Computes the fingerprint of a request.

use sha2::{Digest, Sha256};

use super::{Fingerprint, Operation};
use crate::spelling::other_case;

impl Fingerprint {
    /// The version of the fingerprint algorithm that new keys use.
    pub const CURRENT: u16 = 1;

    /// SHA-256 over the canonical form of `{body, method, path_parameters, route, version}`, in
    /// each known version, newest first. `path_id` is the `{id}` of the route.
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

    /// Like [`Fingerprint::all`], for the same creation with its order number in the other letter
    /// case. There are none unless that number is a UUID.
    pub(crate) fn in_other_case(canonical_body: &[u8]) -> Vec<Self> {
        // The canonical form of a request begins with its order number.
        const BEGINNING: &str = r#"{"client_reference":""#;
        let respelled = || {
            let body = str::from_utf8(canonical_body).ok()?.strip_prefix(BEGINNING)?;
            let (number, rest) = body.split_once('"')?;
            Some(format!("{BEGINNING}{}\"{rest}", other_case(number)?))
        };
        respelled()
            .map_or_else(Vec::new, |body| Self::all(Operation::Create, None, body.as_bytes()))
    }
}
