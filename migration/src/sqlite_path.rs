//! Finds paths at which SQLite works today, but loses its keys at a later start.

use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use crate::connect::{ConnectError, sqlite_file};

/// Refuses to create a database at a path that was meant for a shell. Nothing may expand it
/// instead, because an earlier version may have stored keys under the literal name.
pub(crate) fn refuse_new_unexpanded(file: &Path) -> Result<(), ConnectError> {
    // A relative path is refused even if its folder exists, because it depends on the working
    // folder. In an absolute path, an existing folder really has that name.
    let is_mistake = |part: &&Path| !file.exists() && (file.is_relative() || !part.exists());
    let Some(part) = unexpanded_part(file).filter(is_mistake) else { return Ok(()) };
    Err(ConnectError::Unreachable {
        place: file.display().to_string(),
        reason: format!(
            "it does not exist, and nothing expands the {name} in DATABASE_URL. An earlier start \
             may have stored its keys under that very name in another folder, so look for that \
             file, and give its absolute path. Only for a new installation, write out the path \
             that you meant: a new database knows no earlier keys, so retries book again",
            name = part.file_name().unwrap_or_default().display()
        ),
    })
}

/// Returns a warning if the database lies at a relative path that was meant for a shell.
pub fn unexpanded_path_warning(database_url: &str) -> Option<String> {
    let file = sqlite_file(database_url).filter(|file| file.is_relative())?;
    let name = unexpanded_part(&file)?.file_name()?.display();
    let real = file.canonicalize().ok()?.display().to_string();
    // These characters would end the path or its quotes, or begin an escape.
    let real = real.replace('%', "%25").replace('?', "%3F").replace('\'', "%27");
    Some(format!(
        "nothing expands the {name} in DATABASE_URL, so a start from another folder does not find \
         this database; set DATABASE_URL='sqlite://{real}'. Do not write out the path that you \
         meant: a database there lacks these keys, so retries book again"
    ))
}

/// Returns the path up to its last name that a shell would expand, such as `~` or `$HOME`.
fn unexpanded_part(file: &Path) -> Option<&Path> {
    let begins_variable = |c: char| c.is_ascii_alphabetic() || matches!(c, '_' | '{' | '(');
    file.ancestors().find(|part| {
        let name = part.file_name().unwrap_or_default().to_string_lossy();
        let is_home = name.starts_with('~') && *part != file;
        is_home || name.split('$').skip(1).any(|rest| rest.starts_with(begins_variable))
    })
}

/// Returns a warning if the database's file is mounted without its folder, as by
/// `docker run -v FILE:FILE`. Only Linux lists its mounts in this way, and containers run there.
pub fn mounted_file_warning(database_url: &str) -> Option<String> {
    let file = sqlite_file(database_url)?.canonicalize().ok()?;
    // A comparison of devices would miss a mount within one file system, and on overlayfs a plain
    // file may have another device than its folder.
    let mounts = std::fs::read("/proc/self/mountinfo").ok()?;
    is_mount_point(&mounts, &file).then(|| {
        format!(
            "only the file {file} is mounted, so the newest commits, in {file}-wal, stay in the \
             server's container. A backup from another container lacks them, and after a kill \
             their retries can book again. Stop the server with SIGTERM. If the -wal file remains \
             in its container, copy it beside the database on the host. Then mount the file's \
             folder instead",
            file = file.display()
        )
    })
}

/// The fifth field of each line is a mount point, with octal escapes (`proc_pid_mountinfo(5)`).
fn is_mount_point(mounts: &[u8], file: &Path) -> bool {
    let escape = |byte: &u8| match byte {
        b' ' | b'\t' | b'\n' | b'\\' => format!("\\{byte:03o}").into_bytes(),
        _ => vec![*byte],
    };
    let escaped: Vec<u8> = file.as_os_str().as_bytes().iter().flat_map(escape).collect();
    let mut lines = mounts.split(|byte| *byte == b'\n');
    lines.any(|line| line.split(|byte| *byte == b' ').nth(4) == Some(&escaped))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_that_a_shell_would_expand_are_found() {
        for (file, part) in [
            ("~/r.db", Some("~")),
            ("~kim/data/r.db", Some("~kim")),
            ("/~/r.db", Some("/~")),
            ("$HOME/r.db", Some("$HOME")),
            ("/${HOME}/r.db", Some("/${HOME}")),
            ("$(pwd)/r.db", Some("$(pwd)")),
            ("/srv/~/r-$STAGE.db", Some("/srv/~/r-$STAGE.db")),
            ("data/r.db", None),
            ("../old~/~r.db", None),
            ("/mnt/c$/5$.db", None),
        ] {
            assert_eq!(unexpanded_part(file.as_ref()), part.map(Path::new), "{file}");
        }
    }

    #[test]
    fn only_the_target_of_a_mount_is_a_mount_point() {
        let mounts = b"29 1 8:1 / /data rw - ext4 /dev/sda1 rw\n\
            30 1 8:1 /host/r.db /my\\040data/r.db rw - ext4 /dev/sda1 rw\n";
        assert!(is_mount_point(mounts, "/my data/r.db".as_ref()));
        for file in ["/data/r.db", "/host/r.db", "/my data/r"] {
            assert!(!is_mount_point(mounts, file.as_ref()), "{file}");
        }
    }
}
