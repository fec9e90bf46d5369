//! Makes keys and certificates with the real `openssl`.

use std::path::Path;
use std::process::Command;

pub fn openssl(folder: &Path, words: &str) -> String {
    let mut command = Command::new("openssl");
    let made = command.args(words.split_whitespace()).current_dir(folder).output().unwrap();
    assert!(made.status.success(), "this test needs openssl: {made:?}");
    String::from_utf8_lossy(&[made.stdout, made.stderr].concat()).into_owned()
}

/// A self-signed certificate of X.509 version 1. Since 3.2, OpenSSL makes one only on request.
pub fn version_1(folder: &Path, key: &str) -> String {
    let flag = if openssl(folder, "req -help").contains("-x509v1") { "-x509v1" } else { "-x509" };
    openssl(folder, &format!("req -new {flag} -config /dev/null -key {key} -subj /CN=old"))
}
