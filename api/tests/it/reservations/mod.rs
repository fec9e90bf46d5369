//! Orders, changes, cancellations, reads and their events.

mod after_staff;
mod cancel_order;
mod changes;
mod changes_off;
mod clear;
mod denied_cancellations;
mod differences;
mod ensure;
mod extras;
mod generated_changes;
mod look_first;
mod old_events;
mod reads;
mod reasons;
mod refresh;
mod refresh_costs;
mod refresh_job;
mod refused_changes;
mod scans;
mod set_fields;
mod statuses;
mod tickets;
mod unchanged;
mod webhooks;
