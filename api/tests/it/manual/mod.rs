//! The OpenAPI document and the pages agree with the programs.

mod documents;
mod named_tests;
