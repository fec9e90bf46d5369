//! Reads text files as people, Windows and spreadsheets save them.

use encoding_rs::Encoding;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is not {encoding}")]
pub struct DecodeError {
    pub line: usize,
    pub encoding: &'static str,
}

/// Decodes a file. A byte order mark counts more than `encoding`.
///
/// # Errors
/// [`DecodeError`] names the first line that is in another encoding.
pub(crate) fn decode(bytes: &[u8], encoding: &'static Encoding) -> Result<String, DecodeError> {
    let (text, encoding, malformed) = encoding.decode(bytes);
    if malformed {
        let line = 1 + text.split('\u{fffd}').next().unwrap_or_default().matches('\n').count();
        return Err(DecodeError { line, encoding: encoding.name() });
    }
    Ok(text.into_owned())
}
