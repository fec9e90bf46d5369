//! Reads a file that a setting names: a mapping, a list of items, a certificate or a key. A wrong
//! path may name a dump of the database, which would fill the memory.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

const LIMIT_BYTES: u64 = 16 << 20;

/// Reads the whole file, which may be a pipe.
///
/// # Errors
/// The file is unreadable or too large. The message does not repeat the path, because the setting
/// may hold a key instead.
pub fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(LIMIT_BYTES + 1).read_to_end(&mut bytes)?;
    check_length(bytes.len() as u64)?;
    Ok(bytes)
}

/// Checks a file that a library reads by itself. It opens nothing, so a pipe keeps its content.
///
/// # Errors
/// The file is too large. The library reports any other problem.
pub fn check_size(path: impl AsRef<Path>) -> io::Result<()> {
    std::fs::metadata(path).map_or(Ok(()), |file| check_length(file.len()))
}

fn check_length(bytes: u64) -> io::Result<()> {
    if bytes <= LIMIT_BYTES {
        return Ok(());
    }
    let message = format!("the file is larger than {} MiB; check its path", LIMIT_BYTES >> 20);
    Err(io::Error::new(io::ErrorKind::FileTooLarge, message))
}
