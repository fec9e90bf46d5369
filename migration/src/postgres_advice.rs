//! Explains where sqlx treats a `postgres://` URL differently from `psql`. Changing these cases
//! would stop deployments that work.

use sea_orm_migration::sea_orm::sqlx::postgres::PgSslMode;

use crate::connect::{ConnectError, postgres_options};
use crate::postgres_url::{ROOT_CERTIFICATE, non_empty_env_var, parameter};
use crate::tls_advice;

/// Returns a warning if the URL or the environment names a CA that nothing uses.
pub fn unchecked_certificate_warning(url: &str) -> Option<&'static str> {
    let has_ca =
        parameter(url, &ROOT_CERTIFICATE).is_some() || non_empty_env_var("PGSSLROOTCERT").is_some();
    let is_unchecked = matches!(ssl_mode(url)?, PgSslMode::Allow | PgSslMode::Prefer);
    (has_ca && is_unchecked).then_some(
        "the certificate of the database is not checked, because this sslmode ignores \
         sslrootcert; set sslmode=verify-full in DATABASE_URL",
    )
}

/// Adds the likely cause to a failed connection.
pub(crate) fn add_advice(url: &str, mut error: ConnectError) -> ConnectError {
    if let ConnectError::Unreachable { reason, .. } = &mut error
        && let Some(advice) = advice(url, reason)
    {
        *reason = format!("{reason}; {advice}");
    }
    error
}

/// The server words its errors in its own language, so only those of rustls are read.
fn advice(url: &str, reason: &str) -> Option<&'static str> {
    let mode = ssl_mode(url)?;
    let has_plus = |name: &&str| parameter(url, &[name]).is_some_and(|value| value.contains('+'));
    if reason.contains("not valid for name") && parameter(url, &["hostaddr"]).is_some() {
        Some("hostaddr replaces the host name that the certificate must have, so remove hostaddr")
    } else if let Some(advice) = tls_advice::for_error(reason) {
        Some(advice)
    } else if tls_advice::is_missing_ca(reason) {
        Some("sslrootcert must name the CA's PEM file")
    } else if ["user", "password", "dbname"].iter().any(has_plus) {
        Some("a + in a parameter of DATABASE_URL means a space, so write a plus sign as %2B")
    } else {
        matches!(mode, PgSslMode::Allow).then_some(
            "sslmode=allow never uses TLS, so set sslmode=require or verify-full if the server \
             demands it",
        )
    }
}

/// `None` for SQLite.
fn ssl_mode(url: &str) -> Option<PgSslMode> {
    url.starts_with("postgres").then(|| Some(postgres_options(url).ok()?.get_ssl_mode()))?
}
