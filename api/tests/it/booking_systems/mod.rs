//! The adapters, the sandbox and the gate.

pub(crate) mod adapters;
mod calendars;
mod certificates;
mod content_codings;
mod django;
mod expressions;
mod indico;
mod mappings;
mod octo;
mod other_side;
mod own_systems;
mod pretix;
mod proxies;
mod rush;
mod sandbox;
mod time_zones;
