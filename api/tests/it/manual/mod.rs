//! The OpenAPI document and the pages agree with the programs.

mod compose;
mod documents;
mod named_tests;
mod own_system;
mod sustained_rate;
