//! Helpers of the black-box tests.

pub mod appointment;
pub mod calendars;
pub mod case;
pub mod client;
pub mod cluster;
pub mod coding;
pub mod database;
pub mod document;
mod expectations;
pub mod gateway;
pub mod h2;
pub mod ledger;
pub mod link;
pub mod openssl;
pub mod pgbouncer;
mod programs;
pub mod real_systems;
pub mod receiver;
pub mod rooms;
mod schedules;
pub mod service;
mod template;
pub mod upstream;
mod upstream_responses;
pub use crate::common::wait;

/// Imports that nearly every test file needs.
pub mod prelude {
    pub use super::case::{Case, changed};
    pub use super::service::Service;
    pub use super::upstream::{Step, Step::*, Upstream};
    pub use super::wait::{eventually, sleep_ms, together};
    pub use crate::common::ports::free_port;
    pub use crate::common::reply::Reply;
    pub use serde_json::{Value, json};
}

pub use crate::common::database::Engine;

/// Turns async functions into tests: `both [a, b]` gives `sqlite::a`, `postgres::a`, `sqlite::b`,
/// `postgres::b`.
/// A rule in which the database plays no part, such as one of HTTP, goes under `sqlite` alone.
/// The compiler reports a function that is in no list as dead code.
///
/// Plain `cargo test` ignores what needs PostgreSQL or another program. Name that program for one
/// test as `a: "needs promtool"`, or for all before the lists, as `"needs promtool":`.
/// Mark a test that takes over five seconds alone in the same way, as `a: "slow"`.
/// A test that is marked `a: "needs Linux"` is ignored only on other systems.
macro_rules! tests {
    ($needs:literal: $($lists:tt)*) => { tests!(@lists [$needs] $($lists)*); };
    (
        @lists $all:tt
        $(both [$($both:ident $(: $both_needs:tt)?),* $(,)?])?
        $(sqlite [$($sqlite:ident $(: $sqlite_needs:tt)?),* $(,)?])?
        $(postgres [$($postgres:ident),* $(,)?])?
    ) => {
        mod sqlite {
            $($( case_on!(Sqlite $both $all $($both_needs)?); )*)?
            $($( case_on!(Sqlite $sqlite $all $($sqlite_needs)?); )*)?
        }
        mod postgres {
            $($( case_on!(Postgres $both ["needs PostgreSQL"]); )*)?
            $($( case_on!(Postgres $postgres ["needs PostgreSQL"]); )*)?
        }
    };
    ($first:ident $($lists:tt)*) => { tests!(@lists [] $first $($lists)*); };
}

/// One test: the function `name` of the file, on one engine.
macro_rules! case_on {
    ($engine:ident $name:ident [] "needs Linux") => {
        case_on!(#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")] $engine $name []);
    };
    ($(#[$mark:meta])? $engine:ident $name:ident [$($all_need:literal)?] $($needs:literal)?) => {
        #[test]
        $(#[$mark])?
        $(#[ignore = $all_need])?
        $(#[ignore = $needs])?
        fn $name() {
            $crate::support::case::run(
                $crate::support::Engine::$engine,
                concat!(module_path!(), "::", stringify!($name)),
                super::$name,
            );
        }
    };
}

// This module uses the macros above, so it must follow them.
mod self_tests;
