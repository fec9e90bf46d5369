//! Reads a `postgres://` URL as providers print it for libpq, and rewrites it for sqlx.
//!
//! No message repeats a part of the URL that may belong to a password.

use std::path::PathBuf;

/// sqlx reads these parameters. It would ignore any other and log its value, which may be a
/// misspelled password.
const SQLX_PARAMETERS: [&str; 18] = [
    "application_name",
    "dbname",
    "host",
    "hostaddr",
    "options",
    "password",
    "port",
    "ssl-ca",
    "ssl-cert",
    "ssl-key",
    "ssl-mode",
    "ssl-root-cert",
    "sslcert",
    "sslkey",
    "sslmode",
    "sslrootcert",
    "statement-cache-capacity",
    "user",
];
/// sqlx does not get these. `DATABASE_ACQUIRE_TIMEOUT` limits the time to connect.
const LIBPQ_ONLY_PARAMETERS: [&str; 2] = ["channel_binding", "connect_timeout"];
pub(crate) const SSL_MODE: [&str; 2] = ["sslmode", "ssl-mode"];
pub(crate) const ROOT_CERTIFICATE: [&str; 3] = ["sslrootcert", "ssl-root-cert", "ssl-ca"];

const ESCAPE_ADVICE: &str =
    "in a password or a name, write ? as %3F, # as %23, / as %2F, @ as %40 and & as %26";

/// Returns the URL for sqlx, or what is wrong with it.
pub(crate) fn for_sqlx(url: &str) -> Result<String, String> {
    let (base, query) = url.split_once('?').unwrap_or((url, ""));
    let (scheme, rest) = base.split_once("://").unwrap_or_default();
    let (authority, path) = rest.split_once('/').unwrap_or((rest, ""));
    let (login, server) = authority.rsplit_once('@').unwrap_or(("", authority));
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    let has_host = !server.is_empty() && !server.starts_with(':');
    let mut parameters = pairs(query);
    // An unescaped character in a password ends the authority early, so the `@` before the host
    // comes later.
    if url.contains('#')
        || (path.contains('@') && (path.contains('/') || !authority.contains('@') || !has_host))
    {
        return Err(ESCAPE_ADVICE.into());
    }
    // Our messages and the server's repeat the names of users, hosts, databases and files.
    let names = parameters.iter().filter(|(name, _)| !is_free_text(name)).map(|(_, value)| *value);
    if [user, server, path].into_iter().chain(names).any(has_misplaced_parameter) {
        return Err("its parameters must begin with ? and be separated by &".into());
    }
    if let Some(at) = parameters.iter().position(|(name, _)| !is_known(name)) {
        let may_be_secret =
            query.contains('@') || parameters[..at].iter().any(|(name, _)| *name == "password");
        return Err(if may_be_secret {
            format!("one of its parameters is unknown; {ESCAPE_ADVICE}")
        } else {
            format!("its parameter {} is unknown", parameters[at].0)
        });
    }
    if last_value(&parameters, &["channel_binding"])
        .is_some_and(|wanted| !matches!(wanted, "prefer" | "disable"))
    {
        return Err("channel binding is not supported: remove channel_binding and set \
             sslmode=verify-full, which also proves that the server is the right one. Also set \
             sslrootcert=FILE, because pg_dump and psql then need the file of the CA"
            .into());
    }
    parameters.retain(|(name, _)| !LIBPQ_ONLY_PARAMETERS.contains(name));
    let addresses = ["host", "hostaddr", "port"].map(|name| last_value(&parameters, &[name]));
    if lists_several_servers(server) || addresses.into_iter().flatten().any(lists_several_servers) {
        return Err("it takes one host, not a list; use a DNS name or a proxy that always leads \
             to the primary"
            .into());
    }

    // sqlx would search the password file for an IPv6 address with its brackets.
    if let Some((address, _port)) = server.strip_prefix('[').and_then(|host| host.split_once(']')) {
        parameters.insert(0, ("host", address));
    }

    // sqlx does not decode the name of a socket in the abstract namespace.
    if server.starts_with("%40") {
        parameters.insert(0, ("host", server.split(':').next().unwrap_or_default()));
    }
    // As in libpq, an empty host is the default socket.
    parameters.retain(|parameter| *parameter != ("host", ""));
    replace_host_by_address(&mut parameters);

    let setting = |names: &[&str], variable| {
        last_value(&parameters, names).map(str::to_owned).or_else(|| non_empty_env_var(variable))
    };
    let mode = setting(&SSL_MODE, "PGSSLMODE").map(|mode| mode.to_ascii_lowercase());
    let roots = match setting(&ROOT_CERTIFICATE, "PGSSLROOTCERT").as_deref() {
        Some("system") if mode.as_deref() != Some("disable") => {
            // As in libpq: anybody can get a certificate from a public authority, so only the name
            // in it proves something.
            if mode.is_some_and(|mode| mode != "verify-full") {
                return Err(
                    "sslrootcert=system needs sslmode=verify-full, in the URL or in PGSSLMODE"
                        .into(),
                );
            }
            parameters.push(("sslmode", "verify-full"));
            let file = non_empty_env_var("SSL_CERT_FILE")
                .map(PathBuf::from)
                .or_else(|| openssl_probe::probe().cert_file);
            Some(file.ok_or(
                "sslrootcert=system, but this machine has no file of certificates: name one in \
                     SSL_CERT_FILE",
            )?)
        }
        // As in libpq, a named CA makes `require` check the certificate.
        Some(file) if !file.is_empty() && mode.as_deref() == Some("require") => {
            parameters.push(("sslmode", "verify-ca"));
            None
        }
        Some(_) => None,
        // The result is read again, and `SSL_CERT_FILE` must not look like a named CA then.
        None if mode.as_deref() == Some("require") => None,
        None => non_empty_env_var("SSL_CERT_FILE").map(PathBuf::from),
    };
    let roots: Option<String> = roots
        .map(|file| form_urlencoded::byte_serialize(file.as_os_str().as_encoded_bytes()).collect());
    if let Some(file) = &roots {
        parameters.retain(|(name, _)| !ROOT_CERTIFICATE.contains(name));
        parameters.push(("sslrootcert", file));
    }
    // The parser of sqlx takes no user and no port without a host, so they become parameters.
    let moved = [("user", user), ("password", password), ("port", server.trim_start_matches(':'))]
        .into_iter()
        .filter(|(_, value)| !has_host && !value.is_empty())
        .map(|(name, value)| format!("{name}={}", escape_parameter(value)));
    let kept = parameters.iter().map(|(name, value)| match *name {
        "host" => format!("host={}", escape_parameter(value)),
        "user" | "password" if !has_host => format!("{name}={}", escape_parameter(value)),
        _ => format!("{name}={value}"),
    });
    let query = Vec::from_iter(moved.chain(kept)).join("&");
    Ok(if has_host { format!("{base}?{query}") } else { format!("{scheme}:///{path}?{query}") })
}

fn is_free_text(parameter: &str) -> bool {
    matches!(parameter, "password" | "application_name") || parameter.starts_with("options")
}

/// Whether a wrong separator has made a parameter a part of this name, as in `db&password=x`.
fn has_misplaced_parameter(name: &str) -> bool {
    name.split_once('&').is_some_and(|(_, rest)| rest.contains('='))
        || decode(&escape_parameter(name)).to_ascii_lowercase().contains("password=")
}

/// Makes `hostaddr` replace the host name, unless a `host` follows it. Deployments rely on this for
/// their certificates and password files, for which sqlx would use the name.
fn replace_host_by_address(parameters: &mut Vec<(&str, &str)>) {
    let last = parameters.iter().copied().rfind(|(name, value)| {
        *name == "hostaddr" || (*name == "host" && !decode(value).starts_with('/'))
    });
    parameters.retain(|(name, _)| *name != "hostaddr");
    if let Some(("hostaddr", address)) = last {
        parameters.extend([("host", address), ("hostaddr", address)]);
    }
}

/// Whether this encoded host or port lists several servers. A socket's folder may contain a comma.
fn lists_several_servers(encoded: &str) -> bool {
    let text = decode(encoded);
    if is_socket(&text) { text.contains(",/") } else { text.contains(',') }
}

fn is_socket(host: &str) -> bool {
    host.starts_with(['/', '@'])
}

/// Decodes the value of a parameter as sqlx does.
pub(crate) fn decode(value: &str) -> String {
    form_urlencoded::parse(format!("={value}").as_bytes()).map(|(_, value)| value).collect()
}

/// sqlx reads a `+` in a parameter as a space.
fn escape_parameter(value: &str) -> String {
    value.replace('&', "%26").replace('+', "%2B")
}

fn pairs(query: &str) -> Vec<(&str, &str)> {
    let pairs = query.split('&').filter(|pair| !pair.is_empty());
    pairs.map(|pair| pair.split_once('=').unwrap_or((pair, ""))).collect()
}

/// The value as the URL has it, still encoded.
pub(crate) fn parameter<'a>(url: &'a str, names: &[&str]) -> Option<&'a str> {
    last_value(&pairs(url.split_once('?')?.1), names)
}

pub(crate) fn has_password(url: &str) -> bool {
    parameter(url, &["password"]).is_some()
        || url::Url::parse(url).is_ok_and(|url| url.password().is_some())
}

fn is_known(name: &str) -> bool {
    SQLX_PARAMETERS.contains(&name)
        || LIBPQ_ONLY_PARAMETERS.contains(&name)
        || name.starts_with("options[")
}

/// The last parameter with one of these names counts.
fn last_value<'a>(parameters: &[(&str, &'a str)], names: &[&str]) -> Option<&'a str> {
    parameters.iter().rev().find(|(name, _)| names.contains(name)).map(|(_, value)| *value)
}

pub(crate) fn non_empty_env_var(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
