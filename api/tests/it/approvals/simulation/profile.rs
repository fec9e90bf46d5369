//! How a simulated booking system behaves, and the settings that tell the service so.

use std::path::Path;
use std::time::Duration;

use crate::support::rooms::MAPPING;
use crate::support::service::Setup;

const OCTO_ITEMS: &str = "items.ROOM = { product = 'room', option = 'DEFAULT', unit = 'adult' }";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    Mapping,
    Octo,
    Own,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IdBehaviour {
    Kept,
    /// Each change gives the booking a new id.
    Replaced,
    /// A stranger gets the id of a deleted booking, as early as the guarantees allow.
    Reused,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SearchBehaviour {
    Current,
    Lags(Duration),
    /// One replica is current, and the other lags.
    Replicas(Duration),
    /// It shows this moment for as long as `absent_after` allows.
    StuckAt(Duration),
    /// A cache keeps each response for this long. It ignores `no-cache`, and rounds `Age` down.
    Cache(Duration),
    /// A cache serves one copy with its `Age` until it expires. Later responses are current.
    OneCopy {
        made_at: Duration,
        lifetime: Duration,
    },
    /// A cache always has a copy that is so many seconds old, and says so.
    OldCopy(u64),
    /// It is current, but a proxy adds this `Age` to every response.
    ConstantAge(u64),
}

#[derive(Clone, Copy, Debug)]
pub struct Profile {
    pub protocol: Protocol,
    pub search: SearchBehaviour,
    /// A response that no cache has kept has `Age: 0`, as behind Varnish.
    pub always_sends_age: bool,
    pub ids: IdBehaviour,
    pub deletes_cancelled: bool,
    pub decides_later: bool,
    pub deduplicates: bool,
    /// The system adds so many minutes to the end of every booking.
    pub adds_minutes: i64,
    /// The mapping passes the system's own words on, so it never names `pending`.
    pub passes_states_on: bool,
    /// The mapping reads only the id from the response to a new booking.
    pub reads_only_id: bool,
    /// That rule has a `when` which only an approved booking meets. Any other is `undecided`.
    pub id_has_condition: bool,
    pub timeout: Duration,
    pub absent_after: Duration,
    pub lease: Duration,
    /// The service is told nothing but how to reach the system.
    pub has_default_settings: bool,
}

impl Profile {
    /// A system that decides immediately and hides nothing.
    pub fn of(protocol: Protocol) -> Self {
        Self {
            protocol,
            search: SearchBehaviour::Current,
            always_sends_age: false,
            ids: IdBehaviour::Kept,
            deletes_cancelled: false,
            decides_later: false,
            deduplicates: protocol != Protocol::Mapping,
            adds_minutes: 0,
            passes_states_on: false,
            reads_only_id: false,
            id_has_condition: false,
            timeout: Duration::from_secs(4),
            absent_after: Duration::from_secs(2),
            lease: Duration::from_secs(5),
            has_default_settings: false,
        }
    }

    pub fn with_approval(protocol: Protocol) -> Self {
        Self { decides_later: true, ..Self::of(protocol) }
    }

    pub fn with_default_settings(self) -> Self {
        Self {
            timeout: Duration::from_secs(10),
            absent_after: Duration::from_secs(60),
            lease: Duration::from_secs(30),
            has_default_settings: true,
            ..self
        }
    }

    pub fn in_flight_window(&self) -> Duration {
        self.timeout + self.absent_after
    }

    /// The service accepts an `Age` of the lookup's duration plus five seconds before it writes.
    pub(super) fn reuses_ids_after(&self) -> Duration {
        self.in_flight_window() + self.timeout + Duration::from_secs(5)
    }

    /// How long after its arrival a write may take effect. The rest of the in-flight window is for
    /// its way here, and for the lag that no `Age` reveals.
    pub fn longest_delay(&self) -> Duration {
        self.absent_after.saturating_sub(match self.search {
            SearchBehaviour::Lags(lag) | SearchBehaviour::Replicas(lag) => lag,
            SearchBehaviour::Cache(_) => Duration::from_secs(1),
            _ => Duration::ZERO,
        })
    }

    fn set_timing(&self, setup: Setup) -> Setup {
        if self.has_default_settings {
            return setup.with_default_settings();
        }
        setup
            .set("BOOKING_TIMEOUT", in_ms(self.timeout))
            .set("ANSWER_WITHIN", in_ms(self.timeout + Duration::from_secs(1)))
            .set("ABSENT_AFTER", in_ms(self.absent_after))
            .set("LEASE", in_ms(self.lease))
            .set("BOOKING_CONNECT_TIMEOUT", in_ms(self.timeout / 2))
            .set("BOOKING_CONCURRENCY", 64)
            .set("RECOVERY_CALLS", 32)
            .unset("CLEANUP_SCHEDULE")
    }

    pub(super) fn configure(&self, setup: Setup, folder: &Path) -> Setup {
        let setup = self.set_timing(setup);
        let file = |text: &str| {
            let path = folder.join("system.toml");
            std::fs::write(&path, text).unwrap();
            path.display().to_string()
        };
        match self.protocol {
            Protocol::Own => setup
                .set("BOOKING_IDEMPOTENT", self.deduplicates)
                .set("BOOKING_PARTIAL_PATCH", true),
            Protocol::Octo => {
                setup.set("BOOKING_PROTOCOL", "octo").set("OCTO_ITEMS", file(OCTO_ITEMS))
            }
            Protocol::Mapping => setup
                .unset("ABSENT_AFTER")
                .set("BOOKING_PROTOCOL", "rest")
                .set("BOOKING_MAPPING", file(&self.mapping())),
        }
    }

    fn mapping(&self) -> String {
        let state = match (self.passes_states_on, self.decides_later) {
            (true, _) => "'booked' if row.status == 'accepted' else row.status",
            (false, true) => {
                "{'accepted': 'booked', 'pending': 'pending', 'cancelled': 'cancelled', \
                 'expired': 'expired', 'refused': 'refused'}[row.status]"
            }
            (false, false) => "{'accepted': 'booked', 'cancelled': 'cancelled'}[row.status]",
        };
        let head = format!(
            "deduplicates = {}\nkeeps_cancelled = {}\nrules = [{{ status = 429, is = 'busy' }}]",
            if self.deduplicates { "'24h'" } else { "false" },
            !self.deletes_cancelled,
        );
        let id = match (self.reads_only_id, self.id_has_condition) {
            (true, true) => {
                ", id = '= body.id', when = \"= body.status == 'accepted'\" }, \
                 { status = 200, is = 'undecided'"
            }
            (true, false) => ", id = '= body.id'",
            (false, _) => "",
        };
        MAPPING
            .replace("is = \"booked\"", &format!("is = 'booked'{id}"))
            .replace("deduplicates = false\nkeeps_cancelled = false", &head)
            .replace("10m", &in_ms(self.absent_after))
            .replace("row.state", state)
            .replace("[items.ROOM]", "[items.ROOM]\nrequires = ['starts_at', 'ends_at']")
            .replace("[create]", "[create]\njson.reserved_by = '= reserved_by'")
    }
}

fn in_ms(duration: Duration) -> String {
    format!("{}ms", duration.as_millis())
}
