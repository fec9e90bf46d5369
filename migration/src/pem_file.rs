//! Finds the certificates and keys that rustls would skip without an error. A missing CA or
//! intermediate certificate would otherwise show only when a connection needs it.

use std::path::{Path, PathBuf};

use rustls::pki_types::pem::{PemObject as _, SectionKind};

const BEGIN: &str = "-----BEGIN";
const END: &str = "-----END";

/// Checks the `bytes` of the file at `path`.
///
/// # Errors
/// One line that names the file and the cause. It quotes nothing, because the file may have a key.
pub fn check(path: &Path, bytes: &[u8]) -> Result<(), String> {
    find_flaw(bytes).map_or(Ok(()), |flaw| Err(format!("{}: {flaw}", path.display())))
}

/// Checks a file that a library reads by itself. That library reports an unreadable file, and a
/// pipe keeps its content for it.
pub(crate) fn check_path(path: &Path) -> Result<(), String> {
    read(path).map_or(Ok(()), |bytes| check(path, &bytes))
}

fn read(path: &Path) -> Option<Vec<u8>> {
    path.is_file().then(|| program::settings_file::read(path).ok()).flatten()
}

/// A folder of CAs may also have keys and notes. A certificate has the word in two lines.
fn has_certificate(path: &Path) -> bool {
    let text = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).replace('\0', "");
    read(path).is_some_and(|bytes| text(bytes).matches("CERTIFICATE").count() > 1)
}

/// Checks `SSL_CERT_FILE` and the files in `SSL_CERT_DIR`, which every HTTP client reads.
///
/// # Errors
/// One line that names the variable, the file and the cause.
pub fn check_trusted_cas() -> Result<(), String> {
    let file = std::env::var_os("SSL_CERT_FILE").map(|it| ("SSL_CERT_FILE", PathBuf::from(it)));
    let folders = std::env::var_os("SSL_CERT_DIR").unwrap_or_default();
    let entries = std::env::split_paths(&folders).flat_map(std::fs::read_dir).flatten().flatten();
    let paths = entries.map(|entry| entry.path()).filter(|path| has_certificate(path));
    file.into_iter().chain(paths.map(|path| ("SSL_CERT_DIR", path))).try_for_each(
        |(variable, path)| check_path(&path).map_err(|flaw| format!("{variable}: {flaw}")),
    )
}

fn find_flaw(bytes: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(bytes).replace("\r\n", "\n");
    if text.replace('\0', "").matches(BEGIN).count() > text.matches(BEGIN).count() {
        return Some(
            "the file, or a part of it, is UTF-16; save it as UTF-8 without a byte order mark"
                .into(),
        );
    }
    let no_end = |begin| format!("the block that begins in line {begin} has no {END} line");
    let mut open_since = None;
    // People disable a certificate by making comments of its lines.
    for (number, line) in (1..).zip(text.split(['\r', '\n'])).filter(|(_, it)| !it.starts_with('#'))
    {
        let is_retyped = !line.trim_start().starts_with(char::is_alphanumeric)
            && line.contains("BEGIN")
            && line.contains("CERTIFICATE")
            && !line.contains("-----BEGIN ");
        match line.rsplit_once(BEGIN).map(|(before, _)| before) {
            _ if is_retyped => {
                return Some(format!(
                    "line {number} needs plain hyphens and spaces; copy it again"
                ));
            }
            None if line.starts_with(END) && open_since.take().is_none() => {
                return Some(format!("the block that ends in line {number} has no {BEGIN} line"));
            }
            None => {}
            Some("") if let Some(begin) = open_since => return Some(no_end(begin)),
            Some("") => open_since = Some(number),
            Some("\u{feff}") => {
                return Some(format!("line {number} begins with a byte order mark; remove it"));
            }
            Some(before) if before.contains(END) => {
                return Some(format!(
                    "line {number} joins two blocks; add a line break before {BEGIN}"
                ));
            }
            Some(_) => {
                return Some(format!(
                    "line {number} has spaces or text before {BEGIN}; remove them"
                ));
            }
        }
    }
    open_since.map(no_end).or_else(|| find_unreadable_block(bytes, &text).map(Into::into))
}

fn find_unreadable_block(bytes: &[u8], text: &str) -> Option<&'static str> {
    let blocks: Result<Vec<_>, _> = <(SectionKind, Vec<u8>)>::pem_slice_iter(bytes).collect();
    let Ok(blocks) = blocks else {
        return Some("a block is damaged or has a password; copy it again, or remove the password");
    };
    let certificates =
        Vec::from_iter(blocks.iter().filter(|(kind, _)| *kind == SectionKind::Certificate));
    // A certificate states its own length (X.690, section 8.1.3.5).
    let is_cut = |der: &[u8]| match der {
        [0x30, 0x82, high, low, rest @ ..] => {
            rest.len() < usize::from(u16::from_be_bytes([*high, *low]))
        }
        _ => false,
    };
    if certificates.iter().any(|(_, der)| is_cut(der)) {
        return Some("a certificate has lost some of its lines; copy it again");
    }
    // Red Hat keeps a file with only such blocks beside the one that rustls reads.
    (!certificates.is_empty() && text.lines().any(|line| line.starts_with("-----BEGIN TRUSTED ")))
        .then_some("a TRUSTED CERTIFICATE cannot be read; convert it with `openssl x509 -in FILE`")
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";

    #[test]
    fn a_block_that_would_be_skipped_is_named() {
        for (text, says) in [
            (format!("{ONE}{ONE}"), "line 3 joins two blocks"),
            (format!("{ONE}\u{feff}{ONE}"), "line 3 joins two blocks"),
            (format!("{ONE}\r\n\u{feff}{ONE}"), "line 4 begins with a byte order mark"),
            (format!("\u{feff}{ONE}"), "line 1 begins with a byte order mark"),
            (format!("{ONE}\n  {ONE}"), "line 4 has spaces or text"),
            (format!("{}\n{ONE}", &ONE[..32]), "begins in line 1 has no -----END"),
            (format!("{ONE}\n{}", &ONE[..32]), "begins in line 4 has no -----END"),
            (format!("{ONE}\n{}", &ONE[28..]), "ends in line 5 has no -----BEGIN"),
            (format!("{ONE}\n{}", ONE.replace("AAAA", "A\u{a0}A?")), "damaged"),
            (format!("{ONE}\n{}", ONE.replace(' ', "\u{a0}")), "line 4 needs plain"),
            (format!("{ONE}\n{}", ONE.replace("--", "\u{2014}")), "line 4 needs plain"),
            (format!("{ONE}\n{}", ONE.replace("AAAA", "MIIBAAAA")), "lost some of its lines"),
            (format!("{ONE}\n{}", ONE.replace("CERT", "TRUSTED CERT")), "TRUSTED"),
            (
                format!("{ONE}\n{}", String::from_iter(ONE.chars().flat_map(|c| [c, '\0']))),
                "UTF-16",
            ),
        ] {
            assert!(find_flaw(text.as_bytes()).is_some_and(|flaw| flaw.contains(says)), "{text}");
        }
    }

    #[test]
    fn a_file_without_a_certificate_is_no_ca() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR"));
        assert!(!has_certificate(&folder.join("Cargo.toml")));
        assert!(has_certificate(&folder.join("src/pem_file.rs")));
    }

    #[test]
    fn what_rustls_reads_whole_passes() {
        for text in [
            String::new(),
            ONE.replace("CERT", "TRUSTED CERT"),
            format!("{ONE}\n{ONE}"),
            format!("Copy from BEGIN CERTIFICATE on.\n{ONE}"),
            format!("{ONE}\n{ONE}\n").replace('\n', "\r\n"),
            format!("{ONE}\n{ONE}\n").replace('\n', "\r"),
            format!("\u{feff}Bag Attributes\n    friendlyName: 予約\n{ONE}\n"),
            format!("# {}\n{ONE}", ONE.replace('\n', "\n# ")),
        ] {
            assert_eq!(find_flaw(text.as_bytes()), None, "{text}");
        }
    }
}
