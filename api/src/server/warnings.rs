//! Warns at the start about a setup that works, but lets strangers read or write. Jobs and commands
//! do not, because cron would mail it every minute.

use std::convert::Infallible;

use entity::database::Database;
use jobs::config::BookingArgs;

pub(crate) async fn log(db: &Database, booking: &BookingArgs) -> Result<(), Infallible> {
    if let Some(warning) = booking.clear_text_warning() {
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
