//! Finds mistakes in `PGSSLMODE`, the files for TLS and the password file, which sqlx passes over.

use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;

use program::terminal::print_warning;
use sea_orm_migration::sea_orm::sqlx;
use sea_orm_migration::sea_orm::sqlx::postgres::{PgConnectOptions, PgSslMode};

use crate::connect::{ConnectError, is_socket};
use crate::postgres_url::{
    ROOT_CERTIFICATE, SSL_MODE, decode, has_password, non_empty_env_var, parameter,
};
use crate::{pem_file, server};

/// sqlx takes an unreadable `PGSSLMODE` for `prefer`, which checks no certificate. This refuses a
/// value that asks for that check. Others only get a warning, because deployments work with them.
pub(crate) fn check_ssl_mode(url: &str, options: &PgConnectOptions) -> Result<(), ConnectError> {
    let value = std::env::var_os("PGSSLMODE").unwrap_or_default();
    let value = value.to_string_lossy();
    if value.is_empty() || value.parse::<PgSslMode>().is_ok() {
        return Ok(());
    }
    let mistake = format!(
        "PGSSLMODE={value} is none of disable, allow, prefer, require, verify-ca and verify-full"
    );
    let decides_mode = parameter(url, &SSL_MODE).is_none() && !is_socket(options);
    if decides_mode && value.to_ascii_lowercase().contains("verify") {
        return Err(ConnectError::Unreachable {
            place: server::address(options),
            reason: format!("{mistake}, so the certificate would not be checked"),
        });
    }
    print_warning(format_args!("warning: {mistake}, so it is ignored"));
    Ok(())
}

/// Refuses a certificate or a key that would fill the memory or be read only in part, if sqlx may
/// read it in this mode.
pub(crate) fn check_tls_files(url: &str, options: &PgConnectOptions) -> Result<(), ConnectError> {
    let mode = options.get_ssl_mode();
    let uses_tls = !matches!(mode, PgSslMode::Disable | PgSslMode::Allow);
    let uses_ca = matches!(mode, PgSslMode::VerifyCa | PgSslMode::VerifyFull);
    // The URL for sqlx also names `SSL_CERT_FILE`, which belongs to the machine and has no limit.
    let machine_roots = non_empty_env_var("SSL_CERT_FILE");
    for (is_used, names, variable) in [
        (uses_ca, &ROOT_CERTIFICATE[..], "PGSSLROOTCERT"),
        (uses_tls, &["sslcert", "ssl-cert"], "PGSSLCERT"),
        (uses_tls, &["sslkey", "ssl-key"], "PGSSLKEY"),
    ] {
        let (setting, file) = match parameter(url, names) {
            Some(file) => (names[0], Some(decode(file))),
            None => (variable, non_empty_env_var(variable)),
        };
        let is_of_machine = file == machine_roots;
        let Some(file) = file.filter(|_| is_used) else { continue };
        let refuse = |error: String| ConnectError::Unreachable {
            place: server::address(options),
            reason: format!("{}: {error}", if is_of_machine { "SSL_CERT_FILE" } else { setting }),
        };
        if !is_of_machine {
            program::settings_file::check_size(&file).map_err(|error| refuse(error.to_string()))?;
        }
        pem_file::check_path(file.as_ref()).map_err(refuse)?;
    }
    Ok(())
}

/// Says what the password file needs, if a login that depends on it has failed. It repeats neither
/// the file's content nor the variable's value, because either may be the password.
pub(crate) fn password_file_advice(url: &str, error: &sqlx::Error) -> Option<String> {
    /// The codes of PostgreSQL and of PgBouncer.
    const WRONG_PASSWORD: [&str; 2] = ["28P01", "08P01"];
    let code = error.as_database_error()?.code()?;
    let uses_file = !has_password(url) && non_empty_env_var("PGPASSWORD").is_none();
    if !uses_file || !WRONG_PASSWORD.contains(&&*code) {
        return None;
    }
    if std::env::var_os("PGPASSWORD").is_some() {
        return Some(
            "PGPASSWORD is empty, which keeps the password file from being read; unset it".into(),
        );
    }
    let (name, file) = match non_empty_env_var("PGPASSFILE") {
        Some(file) => ("the file in PGPASSFILE", PathBuf::from(file)),
        None => {
            ("~/.pgpass", Some(std::env::home_dir()?.join(".pgpass")).filter(|it| it.exists())?)
        }
    };
    let found = match std::fs::File::open(file).and_then(|file| file.metadata()) {
        Ok(file) => format!("its mode is {:04o}", file.mode() & 0o777),
        Err(error) => format!("it cannot be read: {error}"),
    };
    Some(format!("{name} needs a line HOST:PORT:DATABASE:USER:PASSWORD and mode 0600 ({found})"))
}
