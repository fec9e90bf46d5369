//! What a caller sees of a key: replays, conflicts, refusals and the 202.

mod accepted;
mod booking_responses;
mod caller_gone;
mod deadline;
mod earliest_deadline;
mod expired;
mod generated_queue;
mod given_up;
mod key_syntax;
mod letter_case;
mod prefer;
mod refusals;
mod responses;
mod scenarios;
mod scope;
mod waiting_queue;
mod withdrawn_changes;
