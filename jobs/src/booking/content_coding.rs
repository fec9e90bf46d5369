//! Decodes the content codings of a response (RFC 9110, section 8.4) in bounded memory.
//!
//! reqwest's decoders would take the first member of a gzip stream for the whole body, and undo only
//! one of several codings. A mapping could then read "no such booking" from a part, and book again.

use std::io::{self, BufRead, BufReader, Read};

use reqwest::header::{self, HeaderMap};

use crate::booking::fault::Fault;

/// 8 MiB, the window that every zstd decoder on the web supports (RFC 9659).
const ZSTD_WINDOW_LOG: u32 = 23;
/// Characters of an unknown coding's name that go into the log and the call log.
const NAME_LIMIT: usize = 40;

/// `Accept-Encoding` of our requests. It leaves out `deflate`, because servers such as Ktor send that
/// without zlib's header (RFC 9110, section 8.4.1.2).
pub(super) const ACCEPTED: &str = "gzip, br, zstd";

/// Returns the decoded body. Decoding stops at the first byte beyond `limit`, so a body that
/// decodes to gigabytes costs no memory.
///
/// # Errors
/// [`Fault::ContentCoding`] for an unknown coding. [`Fault::Unreadable`] for
/// a damaged body, or one that decodes to more than `limit` bytes.
pub(super) fn decode(headers: &HeaderMap, body: Vec<u8>, limit: usize) -> Result<Vec<u8>, Fault> {
    let codings = codings(headers);
    if codings.is_empty() {
        return Ok(body);
    }
    // A response without a body may still name a coding.
    let is_empty = body.is_empty();
    let mut reader: Box<dyn BufRead> = Box::new(io::Cursor::new(body));
    for coding in codings.iter().rev() {
        reader = decoder(coding, reader)?;
    }
    if is_empty {
        return Ok(Vec::new());
    }
    let mut decoded = Vec::new();
    let most = u64::try_from(limit).unwrap_or(u64::MAX).saturating_add(1);
    match reader.take(most).read_to_end(&mut decoded) {
        Ok(length) if length <= limit => Ok(decoded),
        Ok(_) => Err(Fault::unreadable("the decoded body is too long")),
        Err(_) => Err(Fault::unreadable("the compressed body is damaged")),
    }
}

/// The codings in the order in which they were applied. Several header lines form one list.
fn codings(headers: &HeaderMap) -> Vec<String> {
    let lines = headers
        .get_all(header::CONTENT_ENCODING)
        .iter()
        .map(|line| String::from_utf8_lossy(line.as_bytes()).to_ascii_lowercase());
    let names = lines
        .flat_map(|line| line.split(',').map(|name| name.trim().to_owned()).collect::<Vec<_>>());
    names.filter(|name| !name.is_empty() && name != "identity").collect()
}

fn decoder(coding: &str, coded: Box<dyn BufRead>) -> Result<Box<dyn BufRead>, Fault> {
    Ok(match coding {
        "gzip" | "x-gzip" => buffered(flate2::bufread::MultiGzDecoder::new(coded)),
        "deflate" => buffered(flate2::bufread::ZlibDecoder::new(coded)),
        "br" => buffered(brotli_decompressor::Decompressor::new(coded, 4096)),
        "zstd" => {
            let mut decoder =
                zstd::Decoder::with_buffer(coded).map_err(|_| Fault::Unreadable(None))?;
            decoder.window_log_max(ZSTD_WINDOW_LOG).map_err(|_| Fault::Unreadable(None))?;
            buffered(decoder)
        }
        unknown => {
            return Err(Fault::ContentCoding(unknown.escape_default().take(NAME_LIMIT).collect()));
        }
    })
}

fn buffered(reader: impl Read + 'static) -> Box<dyn BufRead> {
    Box::new(BufReader::new(reader))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use std::io::Write;

    use super::*;

    const LIMIT: usize = 1 << 20;

    fn headers(lines: &[&str]) -> HeaderMap {
        lines.iter().map(|line| (header::CONTENT_ENCODING, line.parse().unwrap())).collect()
    }

    fn gzip(body: &[u8]) -> Vec<u8> {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
        encoder.write_all(body).unwrap();
        encoder.finish().unwrap()
    }

    fn zlib(body: &[u8]) -> Vec<u8> {
        let mut encoder = flate2::write::ZlibEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(body).unwrap();
        encoder.finish().unwrap()
    }

    fn zstd(body: &[u8]) -> Vec<u8> {
        zstd::encode_all(body, 3).unwrap()
    }

    #[test]
    fn every_spelling_of_every_coding_is_undone() {
        let body = b"{\"booking_id\":\"BK-1\"}".to_vec();
        for (lines, coded) in [
            (&[][..], body.clone()),
            (&["identity"], body.clone()),
            (&["", " , "], body.clone()),
            (&["gzip"], gzip(&body)),
            (&["GZip"], gzip(&body)),
            (&["x-gzip"], gzip(&body)),
            (&["deflate"], zlib(&body)),
            (&["gzip"], [gzip(b""), gzip(&body[..9]), gzip(&body[9..])].concat()),
            (&["zstd"], zstd(&body)),
            (&["gzip, zstd"], zstd(&gzip(&body))),
            (&["gzip", "identity", "deflate"], zlib(&gzip(&body))),
        ] {
            assert_eq!(decode(&headers(lines), coded, LIMIT), Ok(body.clone()), "{lines:?}");
        }
        // Brotli keeps two bytes as they are.
        assert_eq!(
            decode(&headers(&["br"]), vec![0x8b, 0x00, 0x80, b'{', b'}', 0x03], LIMIT),
            Ok(b"{}".to_vec())
        );
        for coding in ["gzip", "deflate", "br", "zstd"] {
            assert_eq!(decode(&headers(&[coding]), Vec::new(), LIMIT), Ok(Vec::new()), "{coding}");
        }
    }

    #[test]
    fn what_cannot_be_undone_says_why() {
        let name = |line: &str| match decode(&headers(&[line]), vec![1], LIMIT) {
            Err(Fault::ContentCoding(name)) => name,
            other => panic!("{other:?}"),
        };
        assert_eq!(name("dcb"), "dcb");
        assert_eq!(name("gzip, compress"), "compress");
        assert_eq!(name(&"x".repeat(500)).len(), NAME_LIMIT);
        for (line, body) in [
            ("gzip", b"{}".to_vec()),
            ("br", vec![0xff; 9]),
            ("zstd", b"{}".to_vec()),
            ("deflate", vec![0xff; 9]),
        ] {
            assert!(
                matches!(decode(&headers(&[line]), body, LIMIT), Err(Fault::Unreadable(_))),
                "{line}"
            );
        }
        let whole = gzip(&[b'x'; 4096]);
        assert!(matches!(
            decode(&headers(&["gzip"]), whole[..whole.len() - 9].to_vec(), LIMIT),
            Err(Fault::Unreadable(_))
        ));
    }

    #[test]
    fn the_limit_counts_decoded_bytes() {
        let fits = vec![0; LIMIT];
        let too_large = vec![0; LIMIT + 1];
        for (line, code) in
            [("gzip", gzip as fn(&[u8]) -> Vec<u8>), ("deflate", zlib), ("zstd", zstd)]
        {
            assert_eq!(
                decode(&headers(&[line]), code(&fits), LIMIT).map(|body| body.len()),
                Ok(LIMIT),
                "{line}"
            );
            assert!(
                matches!(
                    decode(&headers(&[line]), code(&too_large), LIMIT),
                    Err(Fault::Unreadable(_))
                ),
                "{line}"
            );
        }
    }
}
