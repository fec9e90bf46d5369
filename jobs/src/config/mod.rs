//! The settings that `api` and `jobs` share. Each is both a flag and an environment variable, and
//! is checked at the start.

use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, ValueEnum};
use entity::database::{Database, DatabaseSettings};
use migration::start::Start;
use program::StopSignal;
use reqwest::Url;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};

use crate::booking::http::HttpBookingSystem;
use crate::booking::octo::{Items, OctoBookingSystem};
use crate::booking::rest::{RestArgs, RestBookingSystem};
use crate::booking::{BookingSystem, CheckError, HttpSettings, proxy};
use crate::engine::settle::SettleSettings;
use crate::engine::settle::policy::{Capabilities, Timing};
use crate::gate::{Concurrency, Gate, GateSettings, RateOrOff};
use crate::process::boot_clock::millis;
use crate::process::schedule::check_schedule;
use crate::process::values::base_address;
pub use crate::process::values::{duration, duration_or_zero};

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Database")]
pub struct DatabaseArgs {
    /// `sqlite://FILE?mode=rwc` or `postgres://USER@HOST/NAME`
    #[arg(
        long,
        env,
        value_name = "URL",
        default_value = "sqlite://data/reservations.db?mode=rwc",
        hide_env_values = true,
        global = true
    )]
    pub database_url: String,
    /// Connections to the database at most
    #[arg(
        long,
        env,
        value_name = "NUMBER",
        default_value_t = 16,
        value_parser = clap::value_parser!(u32).range(1..=1000),
        global = true
    )]
    pub database_pool: u32,
    /// How long a request or a command waits for the database
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "5s",
        value_parser = duration,
        global = true
    )]
    pub database_acquire_timeout: Duration,
}

impl DatabaseArgs {
    #[must_use]
    pub fn settings(&self) -> DatabaseSettings {
        DatabaseSettings {
            url: self.database_url.clone(),
            pool: self.database_pool,
            acquire_timeout: self.database_acquire_timeout,
        }
    }
}

pub(crate) const RETRY_ACCEPTED_FOR: Duration = Duration::from_secs(300);

// Programs construct `BookingArgs`, so a new setting of the booking system stands here.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, Args)]
#[command(next_help_heading = "Booking system")]
pub struct AcceptedArgs {
    /// How long a request with a 202 is tried again after its first failure
    #[arg(long, env, value_name = "DURATION", default_value = "5m")]
    #[arg(value_parser = duration_or_zero, global = true)]
    pub(crate) retry_accepted_for: Duration,
}

impl Default for AcceptedArgs {
    fn default() -> Self {
        Self { retry_accepted_for: RETRY_ACCEPTED_FOR }
    }
}

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Booking system")]
pub struct BookingArgs {
    /// Base address of the booking system; without it `api` starts its sandbox
    #[arg(
        long,
        env,
        value_name = "URL",
        hide_env_values = true,
        value_parser = base_address,
        global = true
    )]
    pub booking_url: Option<Url>,
    #[command(flatten)]
    pub rest: RestArgs,
    /// Protocol of the booking system [default: http]
    #[arg(
        long,
        env,
        value_name = "PROTOCOL",
        value_parser = protocol(),
        global = true
    )]
    pub booking_protocol: Option<Protocol>,
    /// Bearer token for the booking system
    #[arg(
        long,
        env,
        value_name = "TOKEN",
        hide_env_values = true,
        value_parser = bearer_token,
        global = true
    )]
    pub booking_token: Option<String>,
    /// Proxy for the calls to BOOKING_URL, such as http://proxy.example:3128; HTTPS_PROXY and the
    /// like are ignored
    #[arg(
        long,
        env,
        value_name = "URL",
        hide_env_values = true,
        value_parser = proxy_address,
        global = true
    )]
    pub booking_proxy: Option<Url>,
    /// Proxy for the calls to webhooks on other machines
    #[arg(
        long,
        env,
        value_name = "URL",
        hide_env_values = true,
        value_parser = proxy_address,
        global = true
    )]
    pub webhook_proxy: Option<Url>,
    /// Longest duration of a call to the booking system
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "10s",
        value_parser = duration,
        global = true
    )]
    pub booking_timeout: Duration,
    /// Longest wait for a connection to the booking system, including TLS
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "2s",
        value_parser = duration,
        global = true
    )]
    pub booking_connect_timeout: Duration,
    /// Calls to the booking system that one process makes at once: auto finds the system's
    /// capacity; or a number, or off
    #[arg(long, env, value_name = "LIMIT", default_value = "auto", global = true)]
    pub booking_concurrency: Concurrency,
    /// Requests that one process sends to the booking system at most, such as 120/m, or off
    #[arg(long, env, value_name = "RATE", default_value = "off", global = true)]
    pub booking_rate: RateOrOff,
    /// Whether the booking system deduplicates by our idempotency key
    #[arg(
        long,
        env,
        value_name = "BOOL",
        default_value_t = true,
        action = clap::ArgAction::Set,
        global = true
    )]
    pub booking_idempotent: bool,
    /// Whether the booking system answers lookups by reference
    #[arg(
        long,
        env,
        value_name = "BOOL",
        default_value_t = true,
        action = clap::ArgAction::Set,
        global = true
    )]
    pub booking_lookup: bool,
    /// How long the booking system remembers our key
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "24h",
        value_parser = duration,
        global = true
    )]
    pub booking_key_retention: Duration,
    /// How long after BOOKING_TIMEOUT a request may still take effect in the booking system
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "60s",
        value_parser = duration_or_zero,
        global = true
    )]
    pub absent_after: Duration,
    /// A caller gets a response within this time, and its worker stops sending again
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "25s",
        value_parser = duration,
        global = true
    )]
    pub answer_within: Duration,
    /// Keys that the release job of one process works on at once
    #[arg(
        long,
        env,
        value_name = "NUMBER",
        default_value_t = 8,
        value_parser = clap::value_parser!(u32).range(1..=1000),
        global = true
    )]
    pub recovery_calls: u32,
    /// What the release job does if there is no booking
    #[arg(long, env, value_name = "WHAT", default_value = "release", global = true)]
    pub on_absent: OnAbsent,
    /// With BOOKING_PROTOCOL=octo: the TOML file that says what each item_code books
    #[arg(long, env, value_name = "FILE", global = true)]
    pub octo_items: Option<PathBuf>,
    /// With BOOKING_PROTOCOL=octo: the header Octo-Capabilities of every request
    #[arg(
        long,
        env,
        value_name = "LIST",
        default_value = "",
        value_parser = header_value,
        global = true
    )]
    pub octo_capabilities: HeaderValue,
    /// With BOOKING_PROTOCOL=octo: the header Octo-Env of every request; by default there is none
    #[arg(long, env, value_name = "ENVIRONMENT", global = true)]
    pub octo_env: Option<OctoEnvironment>,
}

impl BookingArgs {
    /// Lets all clients that this process makes from now on use the proxies. The built-in sandbox
    /// is never behind one.
    pub fn use_proxies(&self) {
        let booking_proxy = self.booking_proxy.as_ref().filter(|_| self.booking_url.is_some());
        for (used, url) in
            [(&proxy::BOOKING, booking_proxy), (&proxy::WEBHOOKS, self.webhook_proxy.as_ref())]
        {
            if let Some(url) = url {
                used.get_or_init(|| url.clone());
            }
        }
    }

    #[must_use]
    pub fn protocol(&self) -> Protocol {
        self.booking_protocol.unwrap_or(Protocol::Http)
    }

    fn adapter_kind(&self) -> AdapterKind<'_> {
        match (self.rest.mapping(), self.protocol()) {
            (Some(mapping), _) => AdapterKind::Rest(mapping),
            (None, Protocol::Http) => AdapterKind::Http,
            (None, Protocol::Octo) => AdapterKind::Octo,
        }
    }
}

/// The adapter that the settings choose. [`Protocol`] is public, so it can get no new variant.
enum AdapterKind<'a> {
    Http,
    Octo,
    Rest(&'a Arc<crate::booking::rest::Mapping>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OctoEnvironment {
    /// The supplier makes bookings that nobody honours
    Test,
    /// The supplier makes real bookings
    Live,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Protocol {
    /// Our own REST protocol: docs/contract.md, section 5
    Http,
    /// The open standard of tours, activities and attractions: docs/octo.md
    Octo,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OnAbsent {
    /// Release the key: the same request may run again
    Release,
    /// Send the booking again under the same reference
    Rebook,
}

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Keys")]
pub struct KeyArgs {
    /// How long a worker owns a key; it renews the lease while it is alive
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "30s",
        value_parser = duration,
        global = true
    )]
    pub lease: Duration,
    /// How long a response is kept after its completion
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "24h",
        value_parser = duration,
        global = true
    )]
    pub key_retention: Duration,
    /// Base address as callers see it, including a sub-path; set it alike in every process
    #[arg(
        long,
        env,
        value_name = "URL",
        hide_env_values = true,
        value_parser = base_address,
        global = true
    )]
    pub public_url: Option<Url>,
}

impl KeyArgs {
    /// `PUBLIC_URL` without its trailing slash, or an empty text.
    #[must_use]
    pub fn public_base(&self) -> String {
        self.public_url
            .as_ref()
            .map(|url| url.as_str().trim_end_matches('/').to_owned())
            .unwrap_or_default()
    }
}

#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Jobs")]
pub struct ScheduleArgs {
    /// When stale leases are released: cron with seconds, UTC
    #[arg(
        long,
        env,
        value_name = "CRON",
        default_value = "*/5 * * * * *",
        value_parser = check_schedule,
        global = true
    )]
    pub release_schedule: String,
    /// When expired keys are deleted: cron with seconds, UTC
    #[arg(
        long,
        env,
        value_name = "CRON",
        default_value = "0 * * * * *",
        value_parser = check_schedule,
        global = true
    )]
    pub cleanup_schedule: String,
    /// How long running work may take to end after SIGTERM
    #[arg(
        long,
        env,
        value_name = "DURATION",
        default_value = "20s",
        value_parser = duration_or_zero,
        global = true
    )]
    pub shutdown_grace: Duration,
}

/// Checks settings that depend on each other.
///
/// # Errors
/// One line for the user.
pub fn check(booking: &BookingArgs, keys: &KeyArgs) -> Result<(), String> {
    let shown = humantime::format_duration;
    if booking.answer_within < booking.booking_timeout {
        return Err(format!(
            "ANSWER_WITHIN ({}) must be at least BOOKING_TIMEOUT ({})",
            shown(booking.answer_within),
            shown(booking.booking_timeout)
        ));
    }
    if keys.lease < booking.booking_connect_timeout * 2 {
        return Err(format!(
            "LEASE ({}) must be at least twice BOOKING_CONNECT_TIMEOUT ({})",
            shown(keys.lease),
            shown(booking.booking_connect_timeout)
        ));
    }
    if keys.key_retention < keys.lease + booking.booking_timeout {
        return Err(format!(
            "KEY_RETENTION ({}) must be at least LEASE + BOOKING_TIMEOUT ({})",
            shown(keys.key_retention),
            shown(keys.lease + booking.booking_timeout)
        ));
    }
    if booking.booking_protocol.is_none() && booking.octo_items.is_some() {
        return Err(
            "OCTO_ITEMS is set, but BOOKING_PROTOCOL is not: set BOOKING_PROTOCOL=octo, or remove \
             OCTO_ITEMS"
                .into(),
        );
    }
    if let Some(mapping) = booking.rest.mapping() {
        return match mapping.deduplicates {
            // The sandbox does not speak what the mapping describes.
            _ if booking.booking_url.is_none() => {
                Err("BOOKING_URL is not set: name the address of the system that BOOKING_MAPPING \
                     describes"
                    .into())
            }
            Some(time) if time <= booking.booking_timeout + mapping.absent_after => {
                Err("`deduplicates` in BOOKING_MAPPING must be more than BOOKING_TIMEOUT + \
                     `absent_after`, or false"
                    .into())
            }
            _ => Ok(()),
        };
    }
    let settles = booking.booking_timeout + booking.absent_after;
    if booking.protocol() == Protocol::Http
        && booking.booking_idempotent
        && booking.booking_key_retention <= settles
    {
        return Err(format!(
            "BOOKING_KEY_RETENTION ({}) must be more than BOOKING_TIMEOUT + ABSENT_AFTER ({}); \
             for a booking system that forgets sooner, set BOOKING_IDEMPOTENT=false",
            shown(booking.booking_key_retention),
            shown(settles)
        ));
    }
    Ok(())
}

/// Prepares the adapter of the booking system at `url`. `default_items` stand in for `OCTO_ITEMS`.
///
/// # Errors
/// One line for the user.
pub fn booking_system(
    booking: &BookingArgs,
    url: Url,
    default_items: Option<&str>,
) -> Result<Arc<dyn BookingSystem>, Box<dyn Error>> {
    // The token may also be a flag.
    let secret = |name: &str| match name {
        "BOOKING_TOKEN" => booking.booking_token.clone(),
        _ => std::env::var(name).ok(),
    };
    Ok(match booking.adapter_kind() {
        AdapterKind::Http => Arc::new(HttpBookingSystem::new(&http_settings(booking, url))?),
        AdapterKind::Octo => Arc::new(octo(booking, url, default_items)?),
        AdapterKind::Rest(mapping) => {
            let settings = http_settings(booking, url);
            Arc::new(RestBookingSystem::new(&settings, Arc::clone(mapping), secret)?)
        }
    })
}

/// Prepares the OCTO adapter.
///
/// # Errors
/// One line for the user.
pub fn octo(
    booking: &BookingArgs,
    url: Url,
    default_items: Option<&str>,
) -> Result<OctoBookingSystem, Box<dyn Error>> {
    let items = match (&booking.octo_items, default_items) {
        (Some(path), _) => Items::read(path)?,
        (None, Some(text)) => Items::parse(text)?,
        (None, None) => {
            return Err(
                "OCTO_ITEMS is not set: name the file that says what each item_code books \
             (docs/octo.md)"
                    .into(),
            );
        }
    };
    let mut headers = HeaderMap::from_iter([(
        HeaderName::from_static("octo-capabilities"),
        booking.octo_capabilities.clone(),
    )]);
    if let Some(environment) = booking.octo_env {
        let value = if environment == OctoEnvironment::Test { "test" } else { "live" };
        headers.insert("octo-env", HeaderValue::from_static(value));
    }
    Ok(OctoBookingSystem::new(&http_settings(booking, url), headers, items)?)
}

/// Checks the settings against the booking system. One that cannot be asked does not keep the
/// service from starting, because stored responses can be replayed without it.
///
/// # Errors
/// One line for the user.
pub async fn check_booking_system(booking: &dyn BookingSystem) -> Result<(), String> {
    match booking.check().await {
        Ok(()) => Ok(()),
        Err(CheckError::Mistakes(mistakes)) => Err(match mistakes.as_slice() {
            [first] => first.clone(),
            [first, rest @ ..] => {
                format!("{first} (and {} more: see `api octo check`)", rest.len())
            }
            [] => "the settings do not fit the booking system".into(),
        }),
        Err(why @ CheckError::Unavailable(_)) => {
            tracing::warn!(%why, "starting without a check of the settings");
            Ok(())
        }
    }
}

fn http_settings(booking: &BookingArgs, url: Url) -> HttpSettings {
    HttpSettings {
        url,
        token: booking.booking_token.clone(),
        timeout: booking.booking_timeout,
        connect_timeout: booking.booking_connect_timeout,
        keep_connections: capabilities(booking).idempotent || capabilities(booking).lookup,
    }
}

fn capabilities(booking: &BookingArgs) -> Capabilities {
    let (idempotent, lookup) = match booking.adapter_kind() {
        AdapterKind::Http => (booking.booking_idempotent, booking.booking_lookup),
        AdapterKind::Octo => (true, true),
        AdapterKind::Rest(mapping) => (mapping.deduplicates.is_some(), true),
    };
    Capabilities { idempotent, lookup }
}

/// A process makes one gate for all its calls.
#[must_use]
pub fn gate(booking: &BookingArgs) -> Gate {
    Gate::new(&GateSettings {
        concurrency: booking.booking_concurrency,
        rate: booking.booking_rate.0,
        timeout: booking.booking_timeout,
    })
}

#[must_use]
pub fn settle_settings(booking: &BookingArgs, keys: &KeyArgs) -> SettleSettings {
    let mapping = booking.rest.mapping();
    SettleSettings {
        capabilities: capabilities(booking),
        timing: Timing {
            booking_timeout_ms: millis(booking.booking_timeout),
            absent_after_ms: millis(
                mapping.map_or(booking.absent_after, |mapping| mapping.absent_after),
            ),
            booking_key_retention_ms: match booking.adapter_kind() {
                AdapterKind::Http => millis(booking.booking_key_retention),
                AdapterKind::Rest(mapping) => {
                    millis(mapping.deduplicates.unwrap_or(booking.booking_key_retention))
                }
                // A reference is never used twice.
                AdapterKind::Octo => i64::MAX,
            },
        },
        connect_timeout: booking.booking_connect_timeout,
        lease: keys.lease,
        retention: keys.key_retention,
        answer_within: booking.answer_within,
        public_base: keys.public_base(),
        rebook: booking.on_absent == OnAbsent::Rebook,
    }
}

/// Opens the database and brings its schema up to date. Prints what it waits for, and stops at a
/// signal.
///
/// # Errors
/// One line for the user. The schema is as it was before.
pub async fn open(
    database: &DatabaseArgs,
    stop: &mut StopSignal,
) -> Result<Database, Box<dyn Error>> {
    let mut start = Start { database_url: &database.database_url, stop };
    let db = start.step("the database", Database::connect(&database.settings())).await?;
    start.step("the migration of its schema", db.migrate()).await?;
    Ok(db)
}

/// Opens the database for a command that reports or changes what is in it. It creates neither a
/// SQLite file nor the first tables: the command would find nothing there, and its user would not
/// notice that `DATABASE_URL` is wrong.
///
/// # Errors
/// As [`open`], and if the database does not exist or is empty.
pub async fn open_existing(
    database: &DatabaseArgs,
    stop: &mut StopSignal,
) -> Result<Database, Box<dyn Error>> {
    migration::connect::require_file(&database.database_url)?;
    let mut start = Start { database_url: &database.database_url, stop };
    let db = start.step("the database", Database::connect(&database.settings())).await?;
    let migrate = async {
        if db.is_empty().await {
            return Err(
                "the database has no tables of this service; set DATABASE_URL as for the server, \
                 or run `reservation-ctl migration up`"
                    .into(),
            );
        }
        db.migrate().await.map_err(Box::<dyn Error>::from)
    };
    start.step("the migration of its schema", migrate).await?;
    Ok(db)
}

/// Checks the name of an account.
///
/// # Errors
/// What a name may have.
pub fn account(text: &str) -> Result<String, String> {
    let known = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-' | '@');
    if (1..=128).contains(&text.len()) && text.chars().all(known) {
        Ok(text.to_owned())
    } else {
        Err("an account has 1 to 128 characters of A-Z a-z 0-9 _ . - @".into())
    }
}

/// Parses `BOOKING_PROTOCOL`.
fn protocol() -> impl TypedValueParser<Value = Protocol> {
    let rest = PossibleValue::new("rest")
        .help("Any REST system, as BOOKING_MAPPING describes it: docs/connect.md");
    let names =
        Protocol::value_variants().iter().filter_map(Protocol::to_possible_value).chain([rest]);
    PossibleValuesParser::new(names)
        .map(|name| Protocol::from_str(&name, false).unwrap_or(Protocol::Http))
}

/// Parses the address of an HTTP proxy. It may hold user and password.
fn proxy_address(text: &str) -> Result<Url, String> {
    let is_proxy = |url: &Url| {
        matches!(url.scheme(), "http" | "https")
            && url.path() == "/"
            && url.query().or(url.fragment()).is_none()
    };
    let rule = "must be an address such as http://proxy.example:3128, with any user and password \
         percent-encoded";
    Url::parse(text).ok().filter(is_proxy).ok_or_else(|| rule.into())
}

/// The token goes into a header (RFC 6750).
fn bearer_token(text: &str) -> Result<String, String> {
    let fits = (1..=4096).contains(&text.len()) && text.bytes().all(|b| b.is_ascii_graphic());
    if fits {
        Ok(text.to_owned())
    } else {
        Err("a token is 1 to 4096 visible ASCII characters".into())
    }
}

fn header_value(text: &str) -> Result<HeaderValue, String> {
    HeaderValue::from_str(text).map_err(|_| "must be visible ASCII characters".into())
}
