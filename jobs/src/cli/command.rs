//! Every command of `reservation-ctl`, and what it needs to run.

use std::error::Error;

use clap::Subcommand;
use entity::lifecycle::Keys;
use migration::command::MigrationCommand;
use program::StopSignal;
use program::terminal::{print_error, show};

use super::attention::{self, AttentionCommand};
use super::booking::{self, BookingCommand};
use super::booking_moved;
use super::bookings::{self, BookingsCommand};
use super::database::{self, DatabaseCommand};
use super::keys::{self, KeysCommand};
use super::octo::{self, OctoCommand};
use super::person::{self, PersonCommand};
use super::report::{self, Report};
use super::reservations::{self, ReservationsCommand};
use super::tokens::{self, TokenCommand};
use super::webhooks::{self, WebhookCommand};
use crate::booking::adapter::Adapter;
use crate::booking::denials::Denials;
use crate::booking::identity::Occasion;
use crate::config::{self, BookingArgs, DatabaseArgs, KeyArgs, ServerSettingsReader};
use crate::limiter::Priority;
use crate::operator::Operator;
use crate::wiring;

#[derive(Debug, Subcommand)]
pub enum Command {
    /// List, show, release and resolve keys
    #[command(subcommand)]
    Keys(KeysCommand),
    /// Compare the booking system's bookings with the reservations, follow its cancellations, and
    /// adopt bookings after a restore
    #[command(subcommand)]
    Bookings(BookingsCommand),
    /// Try the settings on the booking system, or record its new URL
    #[command(subcommand)]
    Booking(BookingCommand),
    /// Create, list and revoke bearer tokens
    #[command(subcommand)]
    Token(TokenCommand),
    /// Tell an account about its reservations: create, list and test webhooks
    #[command(subcommand)]
    Webhook(WebhookCommand),
    /// Erase a person's data
    #[command(subcommand)]
    Person(PersonCommand),
    /// Count bookings, changes, cancellations, refusals, conflicts and unknown outcomes
    Report(Report),
    /// Back up and restore a SQLite database, or move it to PostgreSQL
    #[command(subcommand)]
    Database(DatabaseCommand),
    /// Create the schema of the database, or bring it up to date
    #[command(subcommand)]
    Migration(MigrationCommand),
    /// Check OCTO_ITEMS against the supplier at BOOKING_URL
    #[command(subcommand)]
    Octo(OctoCommand),
    /// Find, show and cancel reservations
    #[command(subcommand)]
    Reservations(ReservationsCommand),
    /// List what needs a person, and dismiss an entry
    #[command(subcommand)]
    Attention(AttentionCommand),
}

/// Whether the help of a command, such as `["keys", "list"]`, shows a setting. Every command
/// accepts all settings.
pub fn uses_setting(command: &[&str], setting: &str) -> bool {
    // Each text is the beginning of the names of some settings.
    const DATABASE_SETTINGS: &[&str] = &["DATABASE_URL", "DATABASE_ACQUIRE_TIMEOUT"];
    const BOOKING_SETTINGS: &[&str] = &["BOOKING_", "OCTO_"];
    const WAIT_SETTINGS: &[&str] = &["ABSENT_AFTER"];
    const RESPONSE_SETTINGS: &[&str] = &["KEY_RETENTION", "PUBLIC_URL"];
    let used: &[&[&str]] = match command {
        ["database", "move"] => &[DATABASE_SETTINGS],
        ["database", ..] => &[&["DATABASE_URL"]],
        ["booking", "moved"] => {
            &[DATABASE_SETTINGS, &["BOOKING_URL", "BOOKING_PROTOCOL", "BOOKING_MAPPING"]]
        }
        ["booking", ..] if setting == "BOOKING_CONCURRENCY" => &[],
        ["booking", ..] => &[BOOKING_SETTINGS, WAIT_SETTINGS],
        ["octo", ..] => &[BOOKING_SETTINGS],
        ["webhook", "test"] => &[DATABASE_SETTINGS, &["WEBHOOK_"]],
        ["person", ..] => &[DATABASE_SETTINGS, &["PUBLIC_URL"]],
        ["keys" | "reservations", "list" | "show" | "park"] => &[DATABASE_SETTINGS],
        ["keys", "lookup" | "look-again"] | ["bookings"] | ["bookings", "compare" | "refresh"] => {
            &[DATABASE_SETTINGS, BOOKING_SETTINGS]
        }
        ["keys" | "reservations" | "bookings", ..] => {
            &[DATABASE_SETTINGS, BOOKING_SETTINGS, WAIT_SETTINGS, RESPONSE_SETTINGS]
        }
        _ => &[DATABASE_SETTINGS],
    };
    used.iter().copied().flatten().any(|name| setting.starts_with(name))
}

/// The settings that commands read.
#[derive(Debug, Clone, Copy)]
pub struct Settings<'a> {
    pub database: &'a DatabaseArgs,
    pub booking: &'a BookingArgs,
    pub keys: &'a KeyArgs,
}

impl Command {
    /// Runs the command and prints its result. Only `token create`, `webhook create` and
    /// `migration` create a database.
    ///
    /// # Errors
    /// One line for the user.
    pub async fn run(&self, settings: Settings<'_>) -> Result<(), Box<dyn Error>> {
        let run = Box::pin(self.run_and_show(settings));
        match self {
            Self::Booking(BookingCommand::Check(_)) | Self::Octo(_) => run.await,
            _ => {
                config::require_named_database(settings.booking)?;
                migration::locks::with_lock_holder_context(&settings.database.database_url, run)
                    .await
            }
        }
    }

    async fn run_and_show(&self, settings: Settings<'_>) -> Result<(), Box<dyn Error>> {
        let stop = &mut StopSignal::receive()?;
        let database = settings.database;
        let (text, note) = match self {
            // Keys are parked after a restore or before a move, when the other settings may be wrong.
            Self::Keys(command @ KeysCommand::Park(_)) => {
                let keys = Keys::new(config::open_existing(database, stop).await?);
                let reader = ServerSettingsReader::new(settings.booking, settings.keys);
                let followed = stop.unless("the database", reader.read(keys.db())).await?;
                let mut settings = config::settle_settings(&followed.booking, &followed.keys);
                // Another protocol or mapping may deduplicate where the keys' system did not.
                settings.capabilities.idempotent &=
                    followed.check_protocol().is_ok() && followed.booking.rest.mapping().is_none();
                let operator = Operator { keys, booking: None, settings };
                (stop.unless("the database", keys::run(&operator, command)).await?, None)
            }
            Self::Keys(command) => {
                self.run_with_operator(settings, stop, async |operator, _| {
                    keys::run(operator, command).await
                })
                .await?
            }
            Self::Bookings(command) => {
                self.run_with_operator(settings, stop, async |operator, _| {
                    bookings::run(operator, command).await
                })
                .await?
            }
            Self::Reservations(command) => {
                self.run_with_operator(settings, stop, async |operator, settings| {
                    reservations::run(operator, command, settings).await
                })
                .await?
            }
            Self::Attention(command) => {
                self.run_with_operator(settings, stop, async |operator, _| {
                    attention::run(operator, command).await
                })
                .await?
            }
            Self::Person(command) => {
                self.run_with_operator(settings, stop, async |operator, _| {
                    person::run(operator, command).await
                })
                .await?
            }
            Self::Report(command) => {
                self.run_with_operator(settings, stop, async |operator, _| {
                    Ok(report::run(operator, command).await?)
                })
                .await?
            }
            Self::Token(command) => {
                let db = match command {
                    TokenCommand::Create { .. } => open_or_create(database, stop).await?,
                    TokenCommand::List | TokenCommand::Revoke { .. } => {
                        config::open_existing(database, stop).await?
                    }
                };
                stop.unless("the database", tokens::run(&db, settings.booking, command)).await?
            }
            Self::Webhook(command) => {
                if matches!(command, WebhookCommand::Test { .. }) {
                    migration::pem_file::check_trusted_cas()?;
                }
                let db = match command {
                    WebhookCommand::Create { .. } => open_or_create(database, stop).await?,
                    _ => config::open_existing(database, stop).await?,
                };
                let proxy = settings.booking.webhook_proxy.as_ref();
                stop.unless(self.awaited(), webhooks::run(&db, proxy, command)).await?
            }
            Self::Database(command) => (database::run(database, command, stop).await?, None),
            Self::Migration(command) => (
                command
                    .run(&database.database_url, database.database_acquire_timeout, stop)
                    .await?,
                None,
            ),
            Self::Booking(BookingCommand::Moved(command)) => {
                let keys = Keys::new(config::open_existing(database, stop).await?);
                let moved = booking_moved::run(&keys, settings.booking, command);
                (stop.unless("the database", moved).await?, None)
            }
            Self::Booking(BookingCommand::Check(command)) => {
                (booking::check(settings.booking, settings.keys, command, stop).await?, None)
            }
            Self::Octo(OctoCommand::Check) => {
                migration::pem_file::check_trusted_cas()?;
                (stop.unless("the supplier", octo::check(settings.booking)).await?, None)
            }
        };
        show(&text);
        if let Some(note) = note {
            print_error(note);
        }
        Ok(())
    }

    /// Names all that the command may be waiting for when a signal stops it.
    const fn awaited(&self) -> &'static str {
        match self {
            Self::Webhook(WebhookCommand::Test { .. }) => "the webhook's receiver or the database",
            Self::Keys(KeysCommand::Settle(_))
            | Self::Bookings(BookingsCommand::Compare(_) | BookingsCommand::Adopt(_)) => {
                "the list, the booking system or the database"
            }
            _ if self.may_call_booking_system() => "the booking system or the database",
            _ => "the database",
        }
    }

    /// The others work with any `BOOKING_PROTOCOL`.
    const fn may_call_booking_system(&self) -> bool {
        match self {
            Self::Keys(KeysCommand::List { .. } | KeysCommand::Show(_)) => false,
            Self::Keys(_) | Self::Bookings(_) => true,
            Self::Reservations(command) => matches!(command, ReservationsCommand::Cancel { .. }),
            _ => false,
        }
    }

    /// Whether the command writes to the booking system, or stores what a lookup shows. `--force`
    /// makes no call.
    const fn acts_on_booking_system(&self) -> bool {
        match self {
            Self::Keys(KeysCommand::Lookup(_) | KeysCommand::LookAgain { .. })
            | Self::Bookings(BookingsCommand::Compare(_)) => false,
            Self::Keys(KeysCommand::Release { force, .. } | KeysCommand::Resolve { force, .. }) => {
                !*force
            }
            Self::Bookings(BookingsCommand::Refresh(refresh)) => !refresh.dry_run,
            _ => self.may_call_booking_system(),
        }
    }

    /// Runs a command that works on keys or reservations, with the settings that follow the
    /// server's. It has no note for standard error.
    async fn run_with_operator(
        &self,
        own: Settings<'_>,
        stop: &mut StopSignal,
        command: impl AsyncFnOnce(&Operator, Settings<'_>) -> Result<String, Box<dyn Error>>,
    ) -> Result<(String, Option<String>), Box<dyn Error>> {
        config::check(own.booking, own.keys)?;
        let keys = Keys::new(config::open_existing(own.database, stop).await?);
        let reader = ServerSettingsReader::new(own.booking, own.keys);
        let followed = stop.unless("the database", reader.read(keys.db())).await?;
        let used = Settings { booking: &followed.booking, keys: &followed.keys, ..own };
        let booking = match (used.booking.booking_url.clone(), followed.check_protocol()) {
            (Some(url), Ok(())) => {
                Some(wiring::prepare_booking_system(&keys, used.booking, url, stop).await?)
            }
            (Some(_), Err(why)) if self.may_call_booking_system() => return Err(why.into()),
            _ => None,
        };
        let settings = config::settle_settings(used.booking, used.keys);
        let pace = booking.as_ref().map(|booking| booking.pace.clone()).unwrap_or_default();
        let limiter = config::limiter(used.booking);
        let limited =
            |system| limiter.limited_adapter(system, Priority::Settling, settings.answer_within);
        let mut booking = booking.map(|booking| booking.adapter);
        if let Some(system) = &booking.clone().map(limited)
            && self.may_call_booking_system()
        {
            let occasion =
                if self.acts_on_booking_system() { Occasion::Action } else { Occasion::Reading };
            let system = settings.capabilities.lookup.then_some(system as &dyn Adapter);
            let identity = config::identity_check(used.booking).with_pace(&pace);
            stop.unless("the booking system", identity.run(occasion, &keys, system)).await?;
        }
        if let Some(url) =
            used.booking.booking_url.as_ref().filter(|_| settings.capabilities.lookup)
        {
            booking = booking.map(|system| Denials::new(keys.db().clone(), url).guard(system));
        }
        let operator = Operator::new(keys, booking.map(limited), settings);
        Ok((stop.unless(self.awaited(), command(&operator, used)).await?, None))
    }
}

/// A server that others can reach needs a token before its first start, and may need a webhook. In
/// the wrong folder, a new file is a mistake, so it is named.
async fn open_or_create(
    database: &DatabaseArgs,
    stop: &mut StopSignal,
) -> Result<entity::database::Database, Box<dyn Error>> {
    let missing = migration::connect::missing_file(&database.database_url);
    let db = config::open_or_create(database, stop).await?;
    if let Some(file) = missing {
        print_error(format_args!(
            "created the database {}; this counts only for a server that uses this file",
            file.display()
        ));
    }
    Ok(db)
}
