//! Finds the certificates that rustls would skip without an error. A missing CA or intermediate
//! certificate would otherwise show only when a connection needs it.

use std::path::{Path, PathBuf};

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;

/// Checks the `bytes` of the file at `path`.
///
/// # Errors
/// One line that names the file and the usual causes. It quotes nothing, because the file may have a
/// key.
pub fn check(path: &Path, bytes: &[u8]) -> Result<(), String> {
    let begun = count_begin_lines(bytes);
    let readable = CertificateDer::pem_slice_iter(bytes).map_while(Result::ok).count();
    if readable >= begun {
        return Ok(());
    }
    Err(format!(
        "{}: only {readable} of its {begun} certificates can be read. Save it as UTF-8 without a \
         byte order mark, and give each -----BEGIN and -----END a line of its own, without \
         indentation. If that does not help, a block is damaged or has a password",
        path.display()
    ))
}

/// Counts what a person takes for the beginning of a certificate, also in UTF-16, or with the dashes
/// and spaces of a word processor.
fn count_begin_lines(bytes: &[u8]) -> usize {
    let text = String::from_utf8_lossy(bytes).replace('\0', "");
    let is_end_of_line = |rest: &str| {
        !rest.trim_start().starts_with(|c: char| c.is_alphanumeric() || "\"'`.,)".contains(c))
    };
    text.split(['\r', '\n'])
        // People disable a certificate by making comments of its lines.
        .filter(|line| !line.trim_start_matches(['\u{feff}', ' ', '\t']).starts_with('#'))
        .flat_map(|line| line.split("BEGIN").skip(1))
        .map(|rest| rest.trim_start_matches(|c: char| !c.is_alphanumeric()))
        .filter(|rest| rest.strip_prefix("CERTIFICATE").is_some_and(is_end_of_line))
        .count()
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
fn has_certificate(bytes: &[u8]) -> bool {
    String::from_utf8_lossy(bytes).replace('\0', "").matches("CERTIFICATE").count() > 1
}

/// Checks `SSL_CERT_FILE` and the files in `SSL_CERT_DIR`, which every HTTP client reads.
///
/// # Errors
/// One line that names the variable, the file and the cause.
pub fn check_trusted_cas() -> Result<(), String> {
    let file = std::env::var_os("SSL_CERT_FILE").map(|it| ("SSL_CERT_FILE", PathBuf::from(it)));
    let folders = std::env::var_os("SSL_CERT_DIR").unwrap_or_default();
    let entries = std::env::split_paths(&folders).flat_map(std::fs::read_dir).flatten().flatten();
    let paths = entries.map(|entry| entry.path());
    let paths = paths.filter(|path| read(path).is_some_and(|bytes| has_certificate(&bytes)));
    file.into_iter().chain(paths.map(|path| ("SSL_CERT_DIR", path))).try_for_each(
        |(variable, path)| check_path(&path).map_err(|flaw| format!("{variable}: {flaw}")),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: &str = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----";

    #[test]
    fn a_certificate_that_would_be_skipped_is_refused() {
        for text in [
            format!("{ONE}{ONE}"),
            format!("{ONE}\r\n\u{feff}{ONE}"),
            format!("\u{feff}{ONE}\n{ONE}"),
            format!("{ONE}\n  {ONE}"),
            format!("{}\n{ONE}", &ONE[..32]),
            format!("{ONE}\n{}", &ONE[..32]),
            format!("{ONE}\n{}", ONE.replace("AAAA", "A\u{a0}A?")),
            format!("{ONE}\n{}", ONE.replace(' ', "\u{a0}")),
            format!("{ONE}\n{}", ONE.replace("--", "\u{2014}")),
            format!("{ONE}\n{}", String::from_iter(ONE.chars().flat_map(|c| [c, '\0']))),
        ] {
            let checked = check(Path::new("ca.pem"), text.as_bytes());
            assert!(checked.is_err_and(|flaw| flaw.contains("of its 2 certificates")), "{text}");
        }
    }

    #[test]
    fn a_note_in_a_folder_of_cas_is_no_certificate() {
        assert!(!has_certificate(b"Each file begins with -----BEGIN CERTIFICATE-----"));
        assert!(has_certificate(ONE.as_bytes()));
    }

    #[test]
    fn a_file_of_which_rustls_reads_every_certificate_passes() {
        for text in [
            String::new(),
            format!("{ONE}\n{}", ONE.replace("CERT", "TRUSTED CERT")),
            format!("{ONE}\n{}", ONE.replace("CATE", "CATE REQUEST")),
            format!("Copy from BEGIN CERTIFICATE on.\n{ONE}"),
            format!("Copy from \"BEGIN CERTIFICATE\" on.\n{ONE}"),
            format!("{ONE}\n{ONE}\n").replace('\n', "\r\n"),
            format!("{ONE}\n{ONE}\n").replace('\n', "\r"),
            format!("\u{feff}Bag Attributes\n    friendlyName: 予約\n{ONE}\n"),
            format!("# {}\n{ONE}", ONE.replace('\n', "\n# ")),
        ] {
            assert_eq!(check(Path::new("ca.pem"), text.as_bytes()), Ok(()), "{text}");
        }
    }
}
