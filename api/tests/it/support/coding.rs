//! Content codings that the booking system applies to its responses.

use std::io::{Read, Write};

use flate2::Compression;
use flate2::write::{GzEncoder, ZlibEncoder};

/// Applies the codings in the order of the list. An unknown one leaves the body as it is.
pub fn encode(names: &str, body: &[u8]) -> Vec<u8> {
    names
        .split(',')
        .map(str::trim)
        .fold(body.to_vec(), |body, name| encode_one(name, &mut body.as_slice()))
}

/// Applies one coding to a body of any length.
pub fn encode_one(name: &str, body: &mut dyn Read) -> Vec<u8> {
    let mut coded = Vec::new();
    match name {
        "gzip" => fill(GzEncoder::new(&mut coded, Compression::fast()), body),
        "deflate" => fill(ZlibEncoder::new(&mut coded, Compression::fast()), body),
        "br" => fill(brotli::CompressorWriter::new(&mut coded, 1 << 16, 1, 22), body),
        "zstd" => fill(zstd::Encoder::new(&mut coded, 1).expect("an encoder").auto_finish(), body),
        _ => fill(&mut coded, body),
    }
    coded
}

/// Each encoder ends its stream when it is dropped.
fn fill(mut encoder: impl Write, body: &mut dyn Read) {
    std::io::copy(body, &mut encoder).expect("a write to memory succeeds");
}
