//! A wall clock of its own for a process. Its monotonic clocks stay right, unless `FAST_BOOT_CLOCK`
//! is set: then the clock of leases and time limits counts a second for every microsecond.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

/// Reads `since then speed` from `$CLOCK_FILE`: at the real time `since` it shows `then`, and it
/// runs so many times as fast. All are milliseconds.
/// Programs also ask for the time while they handle a signal, where only plain system calls are
/// safe.
const LIBRARY: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *now) {
    static int (*real)(clockid_t, struct timespec *);
    if (!real) real = dlsym(RTLD_NEXT, "clock_gettime");
    int result = real(id, now);
    if (id == CLOCK_BOOTTIME && getenv("FAST_BOOT_CLOCK")) now->tv_sec = now->tv_sec * 1000000 + now->tv_nsec / 1000;
    int file = id == CLOCK_REALTIME ? open(getenv("CLOCK_FILE"), O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) return result;
    char text[100] = "", *next = text;
    read(file, text, sizeof text - 1);
    close(file);
    long long since = strtoll(next, &next, 10), then = strtoll(next, &next, 10), speed = strtoll(next, &next, 10);
    long long ns = (now->tv_sec * 1000 - since) * 1000000 + now->tv_nsec;
    ns = then * 1000000 + ns * speed;
    now->tv_sec = ns / 1000000000;
    now->tv_nsec = ns % 1000000000;
    return result;
}
int gettimeofday(struct timeval *now, void *zone) {
    struct timespec exact;
    clock_gettime(CLOCK_REALTIME, &exact);
    now->tv_sec = exact.tv_sec;
    now->tv_usec = exact.tv_nsec / 1000;
    return 0;
}
time_t time(time_t *now) {
    struct timespec exact;
    clock_gettime(CLOCK_REALTIME, &exact);
    return now ? *now = exact.tv_sec : exact.tv_sec;
}
"#;

/// Compiles C code for `LD_PRELOAD`, and returns the library's path.
pub fn compile_library(folder: &Path, name: &str, code: &str) -> PathBuf {
    let (source, library) = (folder.join(format!("{name}.c")), folder.join(format!("{name}.so")));
    std::fs::write(&source, code).unwrap();
    let built = Command::new("cc")
        .args(["-w", "-shared", "-fPIC", "-o"])
        .args([&library, &source])
        .arg("-ldl")
        .status();
    assert!(built.expect("a C compiler, which Rust needs too").success());
    library
}

pub struct Clock {
    library: PathBuf,
    file: PathBuf,
    offset_ms: AtomicI64,
}

impl Clock {
    /// Its files begin with this name.
    pub fn new(folder: &Path, name: &str) -> Self {
        let library = compile_library(folder, name, LIBRARY);
        let clock = Self { library, file: folder.join(name), offset_ms: AtomicI64::new(0) };
        clock.set(0);
        clock
    }

    /// How far it is ahead of the real time.
    pub fn offset_ms(&self) -> i64 {
        self.offset_ms.load(Ordering::SeqCst)
    }

    pub fn set(&self, offset_ms: i64) {
        self.offset_ms.store(offset_ms, Ordering::SeqCst);
        self.write(0, offset_ms, 1);
    }

    /// Begins at this time and runs so many times as fast.
    pub fn run(&self, from: SystemTime, speed: u32) {
        let [since, then] = [UNIX_EPOCH.elapsed(), from.duration_since(UNIX_EPOCH)]
            .map(|at| at.expect("after 1970").as_millis() as i64);
        self.write(since, then, speed);
    }

    /// Replaces the file atomically, so that no process reads half of it.
    fn write(&self, since_ms: i64, then_ms: i64, speed: u32) {
        let new = self.file.with_extension("new");
        std::fs::write(&new, format!("{since_ms} {then_ms} {speed}")).unwrap();
        std::fs::rename(new, &self.file).unwrap();
    }

    /// The environment variables for a process with this clock.
    pub fn environment(&self) -> [(&'static str, String); 2] {
        [
            ("LD_PRELOAD", self.library.display().to_string()),
            ("CLOCK_FILE", self.file.display().to_string()),
        ]
    }

    /// Creates a script that starts a program with this clock.
    pub fn wrapper_of(&self, program: &Path) -> PathBuf {
        let wrapper = self.file.with_extension("sh");
        let environment =
            self.environment().map(|(name, value)| format!("{name}='{value}'")).join(" ");
        std::fs::write(
            &wrapper,
            format!("#!/bin/sh\nexec env {environment} '{}' \"$@\"\n", program.display()),
        )
        .expect("a wrapper");
        std::fs::set_permissions(&wrapper, std::fs::Permissions::from_mode(0o755))
            .expect("a wrapper that runs");
        wrapper
    }
}
