//! HTTP itself: syntax, limits and tokens.

mod framework_errors;
mod http2;
mod limits;
mod panics;
mod refusal_causes;
mod spellings;
mod strict_body;
mod tokens;
