//! The settings that `api` and `jobs` share. Each is both a flag and an environment variable, and
//! is checked at the start.

mod booking;
mod database;
mod keys;
pub mod new_accounts;
mod noted;
mod parts;
mod real_system;

pub use booking::{BookingArgs, OctoEnvironment, OnAbsent, Protocol};
pub use database::OpenedDatabase;
pub(crate) use database::open_existing;
pub(crate) use database::open_or_create;
pub use database::{DatabaseArgs, open};
pub use keys::{KeyArgs, ScheduleArgs};
pub use noted::record_settings;
pub(crate) use noted::{EffectiveSettings, ServerSettingsReader};
pub use parts::adapter;
pub use parts::octo;
pub(crate) use parts::{check_adapter, http, identity_check, rest, startup_pace};
pub(crate) use parts::{limiter, settle_settings};
pub use real_system::{has_real_system, require_named_database};

pub use crate::process::values::{duration, duration_or_zero, months_warning, retention_warning};

/// Checks settings that depend on each other, and the files of the trusted CAs.
///
/// # Errors
/// One line for the user.
pub fn check(booking: &BookingArgs, keys: &KeyArgs) -> Result<(), String> {
    migration::pem_file::check_trusted_cas()?;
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
