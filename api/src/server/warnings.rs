//! Warns at the start about a setup that works, but can lose keys, lets strangers read or write,
//! or is probably a slip. Jobs and commands do not, because cron would mail it every minute.

use entity::database::Database;
use jobs::config::{months_warning, retention_warning};
use jobs::process::telemetry::protocol_warning;
use migration::postgres_advice::unchecked_certificate_warning;
use migration::sqlite_path::{mounted_file_warning, unexpanded_path_warning};

use crate::config::Settings;

pub(crate) async fn log(db: &Database, settings: &Settings) -> Result<(), !> {
    for warning in settings_warnings(settings).into_iter().chain(protocol_warning()) {
        tracing::warn!("{warning}");
    }
    match db.other_token_writers().await {
        Ok(roles) if roles.is_empty() => {}
        Ok(roles) => tracing::warn!(
            roles = roles.join(", "),
            "other database roles may write to api_token, and so make tokens that reach every \
             guest; revoke their rights, or use a schema that they may not use \
             (docs/operate/postgresql.md#a-schema-of-its-own)"
        ),
        Err(error) => tracing::warn!(%error, "cannot check which roles may write to api_token"),
    }
    Ok(())
}

fn settings_warnings(
    Settings { database, booking, keys, schedule, http }: &Settings,
) -> Vec<String> {
    let unprotected =
        [booking.clear_text_warning(), unchecked_certificate_warning(&database.database_url)];
    let of_path = [
        unexpanded_path_warning(&database.database_url),
        mounted_file_warning(&database.database_url),
    ];
    let short_durations = [
        ("ABSENT_AFTER", booking.absent_after),
        ("ANSWER_WITHIN", booking.answer_within),
        ("BODY_TIMEOUT", http.body_timeout),
        ("BOOKING_CONNECT_TIMEOUT", booking.booking_connect_timeout),
        ("BOOKING_TIMEOUT", booking.booking_timeout),
        ("DATABASE_ACQUIRE_TIMEOUT", database.database_acquire_timeout),
        ("DRAIN_DELAY", http.drain_delay),
        ("IDLE_TIMEOUT", http.idle_timeout),
        ("LEASE", keys.lease),
        ("RETRY_ACCEPTED_FOR", booking.retry_accepted_for),
        ("SHUTDOWN_GRACE", schedule.shutdown_grace),
        ("WAIT_LIMIT", http.wait_limit),
    ];
    let months = short_durations.into_iter().filter_map(|(name, it)| months_warning(name, it));
    let months =
        months.chain(retention_warning("BOOKING_KEY_RETENTION", booking.booking_key_retention));
    let of_mapping = booking.rest.mapping().into_iter().flat_map(|mapping| mapping.warnings());
    let unprotected = unprotected.into_iter().flatten().map(str::to_owned);
    unprotected.chain(of_path.into_iter().flatten()).chain(months).chain(of_mapping).collect()
}
