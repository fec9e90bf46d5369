//! Logs in with the key file of a Google service account: a signed JWT buys a token (RFC 7523).

use std::time::UNIX_EPOCH;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use reqwest::Url;
use rustls::SignatureScheme;
use rustls::pki_types::PrivateKeyDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::sign::Signer;
use serde_json::{Value, json};

use super::document::{MappingError, TomlNode};
use super::template::{Template, VariableScope, as_text};
use super::uses::UsedVariables;
use crate::booking::client::wall_clock;
use crate::process::text_file;
use crate::process::values::{base_url, is_loopback};

/// Google's own library names this audience, whatever `token_uri` says.
const AUDIENCE: &str = "https://oauth2.googleapis.com/token";
/// The longest time that Google accepts.
const VALID_FOR_S: u64 = 3600;

/// What `[login]` says.
#[derive(Debug)]
pub(super) struct ServiceAccountConfig {
    key_file: Template,
    scope: Template,
    subject: Option<Template>,
}

pub(super) struct ServiceAccount {
    pub(super) token_uri: Url,
    header: Value,
    /// All but the times.
    claims: Value,
    signer: Box<dyn Signer>,
}

impl ServiceAccountConfig {
    pub(super) fn read(node: TomlNode, uses: &mut UsedVariables) -> Result<Self, MappingError> {
        let mut table = node.into_strict_table(&["service_account", "scope", "subject"])?;
        let mut read = |node| Template::read(node, &["secret"], uses);
        Ok(Self {
            key_file: read(table.required("service_account", "the path of the key file")?)?,
            scope: read(table.required("scope", "the permissions, with spaces between them")?)?,
            subject: table.optional("subject").map(read).transpose()?,
        })
    }

    /// Reads the key file. A mistake repeats neither the file nor its path, which may be the key.
    pub(super) fn load_key_file(
        &self,
        secrets: &VariableScope,
    ) -> Result<ServiceAccount, MappingError> {
        let text_of = |template: &Template| template.evaluate_as(secrets, "a text", as_text);
        let wrong = |what: &str| self.key_file.place.error(format!("names a key file {what}"));
        let bytes = program::settings_file::read(text_of(&self.key_file)?)
            .map_err(|error| wrong(&format!("that cannot be read: {error}")))?;
        let file: Value = text_file::decode(&bytes, encoding_rs::UTF_8)
            .ok()
            .and_then(|text| serde_json::from_str(&text).ok())
            .ok_or_else(|| wrong("that is not JSON; download a key of the type JSON"))?;
        if file["type"] != "service_account" {
            return Err(wrong("whose `type` is not \"service_account\""));
        }
        let field = |name: &str| {
            let text = file[name].as_str().filter(|text| !text.is_empty());
            text.ok_or_else(|| wrong(&format!("that lacks `{name}`")))
        };
        let signer = PrivateKeyDer::from_pem_slice(field("private_key")?.as_bytes())
            .ok()
            .and_then(|key| rustls::crypto::ring::sign::any_supported_type(&key).ok())
            .and_then(|key| key.choose_scheme(&[SignatureScheme::RSA_PKCS1_SHA256]))
            .ok_or_else(|| wrong("whose `private_key` is no RSA key of 2048 to 4096 bits"))?;
        // Whoever reads the JWT can log in for an hour.
        let token_uri = base_url(field("token_uri")?)
            .ok()
            .filter(|url| url.scheme() == "https" || is_loopback(url))
            .ok_or_else(|| wrong("whose `token_uri` is no https address"))?;
        let mut header = json!({"alg": "RS256", "typ": "JWT"});
        if let Ok(id) = field("private_key_id") {
            header["kid"] = id.into();
        }
        let email = field("client_email")?;
        let scope = text_of(&self.scope)?;
        let mut claims = json!({"iss": email, "scope": scope, "aud": AUDIENCE});
        if let Some(subject) = &self.subject {
            claims["sub"] = text_of(subject)?.into();
        }
        Ok(ServiceAccount { token_uri, header, claims, signer })
    }
}

impl ServiceAccount {
    /// Signs a JWT that is valid from now on.
    pub(super) fn jwt(&self) -> Option<String> {
        let now = wall_clock().duration_since(UNIX_EPOCH).ok()?.as_secs();
        let mut claims = self.claims.clone();
        claims["iat"] = now.into();
        claims["exp"] = (now + VALID_FOR_S).into();
        let signed =
            [&self.header, &claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
        let signature = URL_SAFE_NO_PAD.encode(self.signer.sign(signed.as_bytes()).ok()?);
        Some(format!("{signed}.{signature}"))
    }
}
