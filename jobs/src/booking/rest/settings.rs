//! The settings `BOOKING_PROTOCOL=rest` and `BOOKING_MAPPING`.

use std::sync::Arc;

use clap::builder::PathBufValueParser;
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};

use super::Mapping;

/// A mapping says these things itself. A setting beside it would be ignored, although somebody
/// relies on it.
const REPLACED_SETTINGS: [&str; 4] =
    ["booking_idempotent", "booking_lookup", "booking_key_retention", "absent_after"];

/// It must appear before the other settings of the booking system, because reading them removes
/// their values.
#[derive(Debug, Clone, Default)]
pub struct RestArgs {
    mapping: Option<Arc<Mapping>>,
}

impl RestArgs {
    /// The mapping, if `BOOKING_PROTOCOL` is `rest`.
    pub const fn mapping(&self) -> Option<&Arc<Mapping>> {
        self.mapping.as_ref()
    }
}

impl Args for RestArgs {
    fn augment_args(command: Command) -> Command {
        let mapping = Arg::new("booking_mapping")
            .long("booking-mapping")
            .env("BOOKING_MAPPING")
            .value_name("FILE")
            .global(true);
        let help = "With BOOKING_PROTOCOL=rest: the TOML file that describes the booking system";
        command.arg(mapping.help(help).value_parser(PathBufValueParser::new()))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for RestArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let wrong = |line: String| clap::Error::raw(ErrorKind::ValueValidation, line);
        let is_chosen = matches
            .get_raw("booking_protocol")
            .is_some_and(|mut names| names.any(|name| name == "rest"));
        let path = match (is_chosen, matches.get_one::<std::path::PathBuf>("booking_mapping")) {
            (false, None) => return Ok(Self::default()),
            (false, Some(_)) => {
                return Err(wrong(
                    "BOOKING_MAPPING is set: set BOOKING_PROTOCOL=rest, or remove BOOKING_MAPPING"
                        .into(),
                ));
            }
            (true, None) => {
                return Err(wrong(
                    "BOOKING_MAPPING is not set: name the file that describes the system \
                         (docs/connect/rest.md)"
                        .into(),
                ));
            }
            (true, Some(path)) => path,
        };
        if let Some(name) = REPLACED_SETTINGS.iter().find(|name| {
            matches.value_source(name).is_some_and(|from| from != ValueSource::DefaultValue)
        }) {
            return Err(wrong(format!(
                "{} has no effect with BOOKING_PROTOCOL=rest: remove it; the mapping says this",
                name.to_uppercase()
            )));
        }
        let mut mapping = Mapping::read(path)
            .map_err(|error| wrong(format!("BOOKING_MAPPING ({}): {error}", path.display())))?;
        if let Ok(Some(url)) = matches.try_get_one::<reqwest::Url>("booking_url") {
            mapping = mapping.with_url_hash(url);
        }
        Ok(Self { mapping: Some(Arc::new(mapping)) })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}
