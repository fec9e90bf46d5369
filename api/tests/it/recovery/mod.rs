//! Crashes, leases and unknown outcomes, and the jobs that settle them.

mod bare_404;
mod crash;
mod crash_points;
mod crashed_rechecks;
mod denials;
mod early_rechecks;
mod failed_move;
pub(crate) mod jobs;
mod late_calls;
mod leases;
mod no_effect;
mod old_system;
mod ordinary_systems;
mod other_origin;
mod paced_start;
mod practice_copy;
mod reported_created;
mod restore_chaos;
mod restore_drill;
mod separate_sandbox;
mod server_settings;
mod sweeps;
mod unknown_outcome;
mod unknown_retried;
mod unknown_status;
