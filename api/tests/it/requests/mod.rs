//! HTTP itself: syntax, limits and tokens.

mod framework_errors;
mod http2;
mod limits;
mod panics;
mod strict_body;
mod tokens;
