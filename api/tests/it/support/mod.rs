//! Helpers of the black-box tests.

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
pub mod pgbouncer;
pub mod real_systems;
pub mod receiver;
pub mod service;
pub mod upstream;
mod upstream_answers;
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
macro_rules! tests {
    (
        $(both [$($both:ident),* $(,)?])? $(sqlite [$($sqlite:ident),* $(,)?])? $(
            postgres [$($postgres:ident),* $(,)?]
        )?
    ) => {
        mod sqlite {
            $($( case_on!(Sqlite $both); )*)?
            $($( case_on!(Sqlite $sqlite); )*)?
        }
        mod postgres {
            $($( case_on!(Postgres $both); )*)?
            $($( case_on!(Postgres $postgres); )*)?
        }
    };
}

/// One test: the function `name` of the file, on one engine.
macro_rules! case_on {
    ($engine:ident $name:ident) => {
        #[test]
        fn $name() {
            $crate::support::case::run(
                $crate::support::Engine::$engine,
                concat!(module_path!(), "::", stringify!($name)),
                super::$name,
            );
        }
    };
}
