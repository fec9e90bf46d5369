//! The settings and commands of `api`. Every setting is a flag and an environment variable.

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, Parser, Subcommand, ValueEnum};
use jobs::cli::octo::OctoCommand;
use jobs::cli::tokens::TokenCommand;
use jobs::cli::webhooks::WebhookCommand;
use jobs::config::{
    BookingArgs, DatabaseArgs, KeyArgs, Protocol, ScheduleArgs, account, duration, duration_or_zero,
};
use jobs::limiter::RateOrOff;

use crate::idempotency::key::KeySyntax;

/// Reservation API with safe retries: a POST with an Idempotency-Key books at most once
#[derive(Debug, Parser)]
#[command(name = "api", version)]
pub struct Arguments {
    /// Without a command, `api` serves requests.
    #[command(subcommand)]
    pub command: Option<Command>,
    #[command(flatten)]
    pub settings: Settings,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Print the OpenAPI document as YAML
    Openapi,
    /// Run only the sandbox booking system, on SANDBOX_LISTEN
    Sandbox {
        /// Its protocol; BOOKING_PROTOCOL if absent
        #[arg(long, value_parser = sandbox_protocol())]
        protocol: Option<Protocol>,
    },
    /// Check OCTO_ITEMS against the supplier at BOOKING_URL, and exit
    #[command(subcommand)]
    Octo(OctoCommand),
    /// Create, list and revoke bearer tokens
    #[command(subcommand)]
    Token(TokenCommand),
    /// Tell an account about its reservations: create, list and test webhooks
    #[command(subcommand)]
    Webhook(WebhookCommand),
}

/// No sandbox speaks what a mapping describes.
fn sandbox_protocol() -> impl TypedValueParser<Value = Protocol> {
    let names =
        [Protocol::Http, Protocol::Octo].into_iter().filter_map(|it| it.to_possible_value());
    PossibleValuesParser::new(names).try_map(|name| Protocol::from_str(&name, false))
}

#[derive(Debug, Clone, Args)]
pub struct Settings {
    #[command(flatten)]
    pub database: DatabaseArgs,
    #[command(flatten)]
    pub booking: BookingArgs,
    #[command(flatten)]
    pub keys: KeyArgs,
    #[command(flatten)]
    pub schedule: ScheduleArgs,
    #[command(flatten)]
    pub http: HttpArgs,
}

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "API")]
pub struct HttpArgs {
    /// Address of the API; must be a loopback address as long as there is no token
    #[arg(
        long,
        env,
        value_name = "ADDRESS",
        default_value = "127.0.0.1:8000",
        value_parser = socket_address,
        global = true
    )]
    pub listen: SocketAddr,
    /// Address of the sandbox; by default 127.0.0.1:8001, or a free port if `api` finds that one in
    /// use
    #[arg(long, env, value_name = "ADDRESS", value_parser = socket_address, global = true)]
    pub sandbox_listen: Option<SocketAddr>,
    /// Where the scheduled jobs run
    #[arg(long, env, value_name = "WHERE", default_value = "embedded", global = true)]
    pub scheduler: SchedulerMode,
    /// How to respond to a duplicate of a request that is still in progress
    #[arg(long, env, value_name = "HOW", default_value = "conflict", global = true)]
    pub on_duplicate: OnDuplicate,
    /// Longest time that `Prefer: wait=N` and ON_DUPLICATE=wait may wait
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "30s",
        value_parser = duration_or_zero,
        global = true
    )]
    pub wait_limit: Duration,
    /// Accepted forms of the Idempotency-Key header
    #[arg(long, env, value_name = "SYNTAX", default_value = "lenient", global = true)]
    pub key_syntax: KeySyntaxArg,
    /// Tokens as account:token, separated by commas; each is valid only while this list has it
    #[arg(
        long,
        env,
        value_name = "TOKENS",
        hide_env_values = true,
        value_parser = api_tokens,
        global = true
    )]
    pub api_tokens: Option<TokenList>,
    /// With BOOKING_URL and as long as there is no token: serve every caller on this machine, also
    /// a proxy's
    #[arg(long, env, value_name = "BOOL", default_value_t = false)]
    #[arg(action = clap::ArgAction::Set, global = true)]
    pub allow_anonymous: bool,
    /// Largest request body, such as 64KiB or 1MiB
    #[arg(
        long,
        env,
        value_name = "SIZE",
        default_value = "64KiB",
        value_parser = size_bytes,
        global = true
    )]
    pub body_limit: usize,
    /// Longest time for a request body to arrive
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "10s",
        value_parser = duration,
        global = true
    )]
    pub body_timeout: Duration,
    /// How long an idle connection stays open; longer than the load balancer keeps it
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "75s",
        value_parser = duration,
        global = true
    )]
    pub idle_timeout: Duration,
    /// Memory for all requests in progress, such as 256MiB; more requests get 429
    #[arg(
        long,
        env,
        value_name = "SIZE",
        default_value = "256MiB",
        value_parser = memory_size,
        global = true
    )]
    pub request_memory: usize,
    /// After SIGTERM, readiness fails for this long while the port still accepts requests; then the
    /// stop begins
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "0s",
        value_parser = duration_or_zero,
        global = true
    )]
    pub drain_delay: Duration,
    /// Memory for responses that are replayed without the database, such as 16MiB, or off
    #[arg(
        long,
        env,
        value_name = "SIZE",
        default_value = "16MiB",
        value_parser = cache_size,
        global = true
    )]
    pub answer_cache: CacheSize,
    /// Rate limit for new keys per account, such as 100/s or 600/m; replays do not count
    #[arg(
        long,
        env,
        value_name = "RATE",
        default_value = "off",
        value_parser = rate_limit,
        global = true
    )]
    pub rate_limit: RateLimit,
    /// Origins whose web pages may call the API, separated by commas
    #[arg(long, env, value_name = "ORIGINS", value_parser = cors_origins, global = true)]
    pub cors_origins: Option<OriginList>,
}

impl HttpArgs {
    /// The accounts and tokens of `API_TOKENS`.
    pub(crate) fn listed_tokens(&self) -> &[(String, String)] {
        self.api_tokens.as_ref().map_or(&[], |list| &list.0)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum SchedulerMode {
    /// In this process
    Embedded,
    /// Not in this process; run `jobs`
    Off,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OnDuplicate {
    /// Respond with 409 immediately
    Conflict,
    /// Wait up to WAIT_LIMIT for the response to the first request
    Wait,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum KeySyntaxArg {
    /// A quoted string (RFC 9651) or the bare key
    Lenient,
    /// A quoted string only
    Strict,
}

impl From<KeySyntaxArg> for KeySyntax {
    fn from(argument: KeySyntaxArg) -> Self {
        match argument {
            KeySyntaxArg::Lenient => Self::Lenient,
            KeySyntaxArg::Strict => Self::Strict,
        }
    }
}

/// Accounts and their tokens.
#[derive(Clone, PartialEq, Eq)]
pub struct TokenList(pub Vec<(String, String)>);

impl std::fmt::Debug for TokenList {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "TokenList({} tokens)", self.0.len())
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OriginList(pub Vec<String>);

/// `ANSWER_CACHE` in bytes; `None` is off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CacheSize(pub Option<u64>);

/// The number of new keys in a period; `None` means no limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RateLimit(pub Option<(NonZeroU32, Duration)>);

fn socket_address(text: &str) -> Result<SocketAddr, String> {
    text.parse().map_err(|_| {
        "must be an IP address and a port, such as 127.0.0.1:8000 or [::1]:8000".into()
    })
}

/// The error messages never repeat a token.
fn api_tokens(text: &str) -> Result<TokenList, String> {
    let entry = |entry: &str| {
        let (name, token) = entry.split_once(':').ok_or("must be account:token[,account:token]")?;
        let token_ok =
            (1..=255).contains(&token.len()) && token.bytes().all(|b| b.is_ascii_graphic());
        if !token_ok {
            return Err("a token has 1 to 255 visible ASCII characters".to_owned());
        }
        Ok((account(name.trim())?, token.to_owned()))
    };
    // A comma at the end is allowed; an empty list is not.
    let entries = text.trim_end_matches(',').split(',').map(str::trim);
    let entries: Vec<(String, String)> = entries.map(entry).collect::<Result<_, _>>()?;
    let elsewhere = |(account, token): &(String, String)| {
        entries.iter().any(|(a, t)| t == token && a != account)
    };
    if entries.iter().any(elsewhere) {
        return Err("the same token is given to two accounts".into());
    }
    Ok(TokenList(entries))
}

fn cache_size(text: &str) -> Result<CacheSize, String> {
    if text == "off" {
        return Ok(CacheSize(None));
    }
    size_bytes(text)
        .map(|bytes| CacheSize(Some(bytes as u64)))
        .map_err(|error| format!("{error}, or off"))
}

fn size_bytes(text: &str) -> Result<usize, String> {
    parse_size(text)
        .filter(|bytes| *bytes <= 64 << 20)
        .ok_or_else(|| "must be a size from 1 byte to 64MiB, such as 65536, 64KiB or 1MiB".into())
}

fn memory_size(text: &str) -> Result<usize, String> {
    parse_size(text)
        .filter(|bytes| (1 << 20..=1 << 40).contains(bytes))
        .ok_or_else(|| "must be a size of at least 1MiB, such as 256MiB".into())
}

fn parse_size(text: &str) -> Option<usize> {
    let digits = text.len() - text.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let factor = match text[digits..].trim() {
        "" | "B" => 1,
        "KiB" => 1 << 10,
        "MiB" => 1 << 20,
        _ => return None,
    };
    text[..digits].parse::<usize>().ok()?.checked_mul(factor).filter(|bytes| *bytes > 0)
}

fn rate_limit(text: &str) -> Result<RateLimit, String> {
    let RateOrOff(rate) = text.parse()?;
    Ok(RateLimit(rate.map(|rate| (rate.count, rate.period))))
}

fn cors_origins(text: &str) -> Result<OriginList, String> {
    let origins: Vec<&str> = text.split(',').map(str::trim).collect();
    // Browsers write an origin in one form only. Any other spelling would never match.
    let is_origin = |origin: &&str| {
        reqwest::Url::parse(origin).is_ok_and(|url| {
            matches!(url.scheme(), "http" | "https")
                && url.origin().ascii_serialization() == **origin
                && !origin.contains('*')
        })
    };
    if origins.iter().all(is_origin) {
        Ok(OriginList(origins.into_iter().map(str::to_owned).collect()))
    } else {
        Err("must be origins as browsers send them, such as https://booking.example: lower case, \
             no path, no wildcard, no default port"
            .into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_rates_origins_and_tokens_are_validated() {
        assert_eq!(size_bytes("64KiB"), Ok(65536));
        assert_eq!(size_bytes("1"), Ok(1));
        for bad in ["", "0", "-1", "1kb", "KiB", "65MiB", "99999999999999999999"] {
            assert!(size_bytes(bad).is_err(), "{bad}");
        }
        assert_eq!((memory_size("256MiB"), memory_size("1KiB").is_err()), (Ok(256 << 20), true));
        assert_eq!(rate_limit("off"), Ok(RateLimit(None)));
        assert_eq!(
            rate_limit("600/m"),
            Ok(RateLimit(NonZeroU32::new(600).map(|n| (n, Duration::from_secs(60)))))
        );
        for bad in ["", "0/s", "5/d", "5", "x"] {
            assert!(rate_limit(bad).is_err(), "{bad}");
        }
        assert!(cors_origins("https://a.example, http://localhost:3000").is_ok());
        assert!(cors_origins("http://[::1]:3000,https://xn--n8jwbm.example:8443").is_ok());
        for bad in [
            "*",
            "https://*.a.example",
            "https://user:word@a.example",
            "a.example",
            "https://a.example/",
            "ftp://a",
            "null",
            "https://a.example?x",
            "https://a.example#x",
        ] {
            assert!(cors_origins(bad).is_err(), "{bad}");
        }
        for never_sent in [
            "https://a.example:443",
            "http://a.example:80",
            "https://A.example",
            "HTTPS://a.example",
            "https://予約.example",
        ] {
            assert!(cors_origins(never_sent).is_err(), "{never_sent}");
        }
        assert!(api_tokens("acme:tok-acme-1,other:tok-other-1").is_ok());
        for bad in [
            "a:t,b:t",
            "",
            ",",
            "acme:t,,other:u",
            "acme",
            "acme:",
            ":token",
            "a b:token",
            "acme:to ken",
        ] {
            assert!(api_tokens(bad).is_err(), "{bad}");
        }
    }
}
