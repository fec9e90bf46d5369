//! Parses the values that both settings and mapping files have.

use std::net::IpAddr;
use std::time::Duration;

use reqwest::Url;

/// Parses a duration above zero, at most ten years.
///
/// # Errors
/// One line for the user.
pub fn duration(text: &str) -> Result<Duration, String> {
    duration_or_zero(text)
        .and_then(|d| if d.as_millis() == 0 { Err("must be at least 1ms".into()) } else { Ok(d) })
}

/// Parses a duration of at most ten years.
///
/// # Errors
/// One line for the user.
pub fn duration_or_zero(text: &str) -> Result<Duration, String> {
    const TEN_YEARS: Duration = Duration::from_secs(10 * 366 * 86_400);
    match humantime::parse_duration(text) {
        Ok(duration) if duration <= TEN_YEARS => Ok(duration),
        Ok(_) => Err("must be at most ten years".into()),
        Err(_) => Err("not a duration such as 500ms, 30s or 24h".into()),
    }
}

const MONTH: Duration = Duration::from_secs(2_630_016);

/// Returns a warning if a duration that is usually short lasts a month or more.
pub fn months_warning(name: &str, duration: Duration) -> Option<String> {
    (duration >= MONTH).then(|| {
        format!("{name} is {}; M means months, and m minutes", humantime::format_duration(duration))
    })
}

/// Returns a warning if the time for which a booking system deduplicates was written in months. It
/// may be that long, but if minutes were meant, a retry books twice.
pub fn retention_warning(name: &str, duration: Duration) -> Option<String> {
    let warning = months_warning(name, duration)?;
    let is_in_months = duration.as_secs().is_multiple_of(MONTH.as_secs());
    is_in_months.then(|| format!("{warning}; if you mean months, write them as days"))
}

pub(crate) fn is_loopback(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default();
    host == "localhost"
        || host.trim_matches(['[', ']']).parse().is_ok_and(|ip: IpAddr| ip.is_loopback())
}

/// Parses an http or https address without query and fragment.
pub(crate) fn base_url(text: &str) -> Result<Url, String> {
    // Refuse these slips, because `Url::parse` would silently repair them.
    let has_host = text.split_once("://").is_some_and(|(_, rest)| !rest.starts_with('/'));
    if !has_host || text.contains(char::is_whitespace) {
        return Err("must be an address such as https://booking.example/v1".into());
    }
    let url = Url::parse(text).map_err(|error| error.to_string())?;
    if !matches!(url.scheme(), "http" | "https") || url.host_str().is_none_or(str::is_empty) {
        return Err("must be an http or https address".into());
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err("must hold neither user nor password".into());
    }
    if url.query().is_some() || url.fragment().is_some() {
        return Err("must have neither a query nor a fragment".into());
    }
    Ok(url)
}
