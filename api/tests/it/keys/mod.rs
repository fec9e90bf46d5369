//! What a caller sees of a key: replays, conflicts, refusals and the 202.

mod accepted;
mod answers;
mod booking_responses;
mod broken_promises;
mod caller_gone;
mod expired;
mod key_syntax;
mod prefer;
mod refusals;
mod scenarios;
mod scope;
mod withdrawn_changes;
