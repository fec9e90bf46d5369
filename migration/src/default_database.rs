//! The database of a program without `DATABASE_URL`. It serves only trials: its path is relative,
//! so a start in another folder or container would create a new one, and every retry would book
//! again.

use program::arguments::is_set_explicitly;
use url::Url;

use crate::connect::database_location;

pub const URL: &str = "sqlite://data/reservations.db?mode=rwc";

/// Whether `url` leads to a real booking system. Every origin does, except that of
/// `BOOKING_SANDBOX_URL`.
pub fn is_real_system(url: &str, sandbox_url: Option<&str>) -> bool {
    let origin = |url: &str| Url::parse(url).ok().map(|url| url.origin());
    sandbox_url.and_then(origin).is_none_or(|sandbox| origin(url) != Some(sandbox))
}

/// A program with a real booking system calls this before it opens or creates its database.
///
/// # Errors
/// One line for the user, if neither `DATABASE_URL` nor its flag is set.
pub fn refuse() -> Result<(), String> {
    if is_set_explicitly("DATABASE_URL") {
        return Ok(());
    }
    let advice = match existing_url() {
        // Without `mode=rwc`, the program refuses a missing file instead of creating a new one.
        Some(url) => format!("If your keys are in the default file, set DATABASE_URL='{url}'"),
        None => "Name the database that has your keys. Only for a new installation, choose a new \
             one, such as DATABASE_URL='sqlite:///FOLDER/reservations.db?mode=rwc'"
            .into(),
    };
    Err(format!(
        "BOOKING_URL is set, but DATABASE_URL is not, and retries book again on another database. \
         If your settings file has it, check its quotes, and remove any byte order mark. {advice}"
    ))
}

/// The absolute URL of the default file, if that exists. It is safe between single quotes.
fn existing_url() -> Option<String> {
    let file = std::path::PathBuf::from(database_location(URL));
    let url = Url::from_file_path(&file).ok().filter(|_| file.exists())?;
    Some(format!("sqlite://{}", url.path().replace('\'', "%27")))
}
