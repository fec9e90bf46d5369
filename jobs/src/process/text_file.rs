//! Reads text files as people, Windows and spreadsheets save them.

use encoding_rs::Encoding;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line} is not {encoding}")]
pub struct DecodeError {
    pub line: usize,
    pub encoding: &'static str,
}

/// Decodes a file. A byte order mark counts more than `encoding`. Lines may end as on an old Mac.
///
/// # Errors
/// [`DecodeError`] names the first line that is in another encoding.
pub fn decode(bytes: &[u8], encoding: &'static Encoding) -> Result<String, DecodeError> {
    let (text, encoding, malformed) = encoding.decode(bytes);
    if malformed {
        let before = text.split('\u{fffd}').next().unwrap_or_default().replace("\r\n", "\n");
        let line = 1 + before.matches(['\n', '\r']).count();
        return Err(DecodeError { line, encoding: encoding.name() });
    }
    Ok(if text.contains('\n') { text.into_owned() } else { text.replace('\r', "\n") })
}
