//! Reads the bytes of a list of bookings, unless they would fill the memory.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// Reading a list takes many times its size, and a process without memory aborts.
const LIMIT_BYTES: u64 = 512 << 20;

#[derive(Debug, thiserror::Error)]
enum ListFileError {
    #[error(
        "the list is larger than {} MiB; export a shorter period or fewer columns",
        LIMIT_BYTES >> 20
    )]
    TooLarge,
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Returns the name of a list for messages, and its bytes. `-` or no file is standard input.
pub(super) async fn read_named(file: Option<&Path>) -> Result<(String, Vec<u8>), String> {
    let file = file.filter(|file| file.as_os_str() != "-");
    let name = file.map_or_else(|| "standard input".into(), |file| file.display().to_string());
    // A terminal or a pipe may stay silent, and Ctrl-C must still end the command.
    let file = file.map(Path::to_owned);
    let bytes = tokio::task::spawn_blocking(move || read(file.as_deref()))
        .await
        .unwrap_or_else(|panic| Err(io::Error::from(panic).into()))
        .map_err(|error| format!("{name}: {error}"))?;
    Ok((name, bytes))
}

fn read(path: Option<&Path>) -> Result<Vec<u8>, ListFileError> {
    let Some(path) = path else { return read_at_most(io::stdin(), LIMIT_BYTES) };
    let file = File::open(path)?;
    if file.metadata()?.len() > LIMIT_BYTES {
        return Err(ListFileError::TooLarge);
    }
    read_at_most(file, LIMIT_BYTES)
}

/// A pipe does not tell its size. It must never be cut, because a missing row means "not booked".
fn read_at_most(mut source: impl Read, limit_bytes: u64) -> Result<Vec<u8>, ListFileError> {
    let mut bytes = Vec::new();
    source.by_ref().take(limit_bytes).read_to_end(&mut bytes)?;
    let has_more = bytes.len() as u64 == limit_bytes && source.read(&mut [0])? > 0;
    if has_more { Err(ListFileError::TooLarge) } else { Ok(bytes) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pipe_is_read_whole_or_refused() {
        assert!(read_at_most(&b"abc"[..], 3).is_ok_and(|bytes| bytes == b"abc"));
        assert!(matches!(read_at_most(&b"abcd"[..], 3), Err(ListFileError::TooLarge)));
    }
}
