//! HTTP itself: syntax, limits and tokens.

mod cors;
mod framework_errors;
mod http2;
mod limits;
mod panics;
mod public_url;
mod real_system_tokens;
mod refusal_causes;
mod spellings;
mod strict_body;
mod tokens;
