//! The adapters, the sandbox and the concurrency limiter.

pub(crate) mod adapters;
mod calendars;
mod certificates;
mod connections;
mod content_codings;
mod day_tickets;
mod django;
mod expressions;
mod ignored_times;
mod indico;
mod mapping_concurrency;
mod mappings;
mod octo;
mod other_side;
mod own_systems;
mod pretix;
mod protocol_check;
mod proxies;
pub(crate) mod sandbox;
mod time_zones;
mod traffic_spike;
