#![doc = include_str!("../README.md")]

mod call;
mod client;
mod ensure;
mod error;
mod file_store;
mod intents;
mod models;
mod outcome;
mod record;
mod request;
mod response;
mod retry_for;
mod server;
mod spelling;
mod store;
mod unfinished;

pub use self::{
    client::{Answer, Client},
    error::Error,
    file_store::FileStore,
    models::{
        Booking, ChangeReservation, Clearable, Contact, Differences, Extras, FieldError,
        NewReservation, Problem, Reservation, Retry, Status,
    },
    record::{IntentRecord, SavedAnswer, SavedRequest, State},
    store::{IntentStore, MemoryStore},
};
