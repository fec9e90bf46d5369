//! A move that cannot be safe says why in one line, and changes nothing.

use super::{Source, expect_refusal, has_keys, migrate};
use crate::common::clock::{Clock, compile_library};
use crate::support::prelude::*;

tests!(postgres [
    an_unfit_source_is_refused,
    an_altered_table_is_refused,
    an_unfit_target_is_refused,
    a_folder_without_hard_links_is_refused_first,
    clocks_must_agree_while_keys_are_unsettled,
    a_retired_source_moves_nowhere_else,
]);

const NEWER: &str = "INSERT INTO seaql_migrations VALUES ('m20990101_000001_later', 1)";

async fn an_unfit_source_is_refused(case: &Case) {
    let url = case.database.url();
    for (change, cause) in [
        (NEWER, "is of a newer release"),
        ("CREATE TABLE mine (x text)", "no place for the table mine"),
        ("ALTER TABLE webhook ADD COLUMN mine text", "no place for the column webhook.mine"),
        (
            "PRAGMA ignore_check_constraints = 1; UPDATE reservation SET version = 0",
            "cannot be used",
        ),
    ] {
        let source = Source::sample().await;
        source.case.database.execute(change).await;
        expect_refusal(source.move_to(&url), cause).await;
    }

    let source = Source::sample().await;
    let upstream = case.upstream_with(false, false).await;
    let service = source.case.api(&upstream).set("SCHEDULER", "off").start().await;
    expect_refusal(source.move_to(&url), "is in use").await;
    service.kill_9();

    let source = Source::sample().await;
    let whole = std::fs::read(source.file("")).unwrap();
    for content in [&whole[..whole.len() / 2], b"some text", b""] {
        std::fs::write(source.file(""), content).unwrap();
        expect_refusal(source.move_to(&url), "cannot be used").await;
        assert_eq!(std::fs::read(source.file("")).unwrap(), content);
    }
    std::fs::remove_file(source.file("")).unwrap();
    expect_refusal(source.move_to(&url), "there is no database").await;
    assert!(!source.file("").exists());
    expect_refusal(source.move_to(&url).set("DATABASE_URL", &url), "must name the SQLite").await;
    assert_eq!(case.database.columns().await, []);
}

async fn an_altered_table_is_refused(case: &Case) {
    let edit_schema = |old, new| {
        format!(
            "DELETE FROM job_run; PRAGMA writable_schema = ON; \
             UPDATE sqlite_master SET sql = replace(lower(sql), '{old}', '{new}') \
             WHERE name = 'job_run'"
        )
    };
    for change in [
        "ALTER TABLE job_run DROP COLUMN worker".into(),
        edit_schema("strict", ""),
        edit_schema("integer", "text"),
    ] {
        let source = Source::sample().await;
        source.case.database.execute(&change).await;
        let cause = "the table job_run of the SQLite database was altered";
        expect_refusal(source.move_to(&case.database.url()), cause).await;
        assert!(source.is_live().await && !has_keys(&case.database).await);
    }
}

async fn an_unfit_target_is_refused(case: &Case) {
    let source = Source::of_release("0.1.0").await;
    let before = std::fs::read(source.file("")).unwrap();
    let closed = format!("postgres://owner:s3cret@127.0.0.1:{}/x", free_port());
    let unreachable = source.move_to(&closed).set("DATABASE_ACQUIRE_TIMEOUT", "200ms");
    expect_refusal(unreachable, "cannot open the database 127.0.0.1").await;
    expect_refusal(source.move_to(&closed.replace('@', "#@")), "--to cannot be read").await;
    expect_refusal(source.move_to("sqlite://other.db"), "--to must begin with postgres://").await;
    expect_refusal(source.ctl(&format!("database move {closed}")), "unexpected").await;
    expect_refusal(source.ctl("database move password=s3cret"), "password=...").await;

    migrate(case).await;
    let role = case.database.role_url().await;
    case.database.execute("GRANT ALL ON ALL TABLES IN SCHEMA public TO PUBLIC").await;
    expect_refusal(source.move_to(&role), "must own the tables").await;
    case.database.execute(NEWER).await;
    expect_refusal(source.move_to(&case.database.url()), "is of a newer release").await;
    let _running = case.start_service().await;
    expect_refusal(source.move_to(&case.database.url()), "is not empty").await;
    assert!(std::fs::read(source.file("")).unwrap() == before);
}

/// Makes hard links fail as on FAT, once `LINKS` of them have succeeded.
const WITHOUT_LINKS: &str = "
#define _GNU_SOURCE
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
int linkat(int from_folder, const char *from, int to_folder, const char *to, int flags) {
    static int made;
    if (made++ < atoi(getenv(\"LINKS\"))) return syscall(SYS_linkat, from_folder, from, to_folder, to, flags);
    errno = EPERM;
    return -1;
}";

async fn a_folder_without_hard_links_is_refused_first(case: &Case) {
    let library = compile_library(case.folder(), "links", WITHOUT_LINKS);
    let source = Source::sample().await;
    for links in [0, 1] {
        let command = source.move_to(&case.database.url()).set("LD_PRELOAD", library.display());
        expect_refusal(command.set("LINKS", links), "file system has no hard links").await;
        let is_migrated = !case.database.columns().await.is_empty();
        assert_eq!((is_migrated, has_keys(&case.database).await), (links == 1, false));
        assert!(source.is_live().await);
        assert!(!source.file(".notice").exists() && !source.file(".retired-1").exists());
    }
    source.expect_move(&case.database).await;
}

async fn clocks_must_agree_while_keys_are_unsettled(case: &Case) {
    let source = Source::sample().await;
    let clock = Clock::new(case.folder(), "clock");
    let command = || source.move_to(&case.database.url()).clock(&clock);
    for offset_ms in [-60_000, 60_000] {
        clock.set(offset_ms);
        expect_refusal(command(), "the clocks of this machine and of PostgreSQL differ").await;
    }
    assert_eq!(case.database.columns().await, []);
    source.case.database.execute("DELETE FROM idempotency_key WHERE state <> 'completed'").await;
    command().run().await.expect_success();
}

async fn a_retired_source_moves_nowhere_else(case: &Case) {
    let (unfinished, finished) = (Source::sample().await, Source::sample().await);
    let url = case.database.url();
    unfinished.move_to(&url).set("CRASH_AT", "committing:before").run().await;
    assert!(!unfinished.is_live().await && !has_keys(&case.database).await);
    std::fs::rename(unfinished.file(".retired-1"), unfinished.file(".aside")).unwrap();
    expect_refusal(unfinished.move_to(&url), "is missing; restore a backup").await;
    std::fs::rename(unfinished.file(".aside"), unfinished.file(".retired-1")).unwrap();
    finished.expect_move(&case.database).await;
    expect_refusal(unfinished.move_to(&url), "create it anew").await;

    let other_schema = case.database.sibling_url("other").await;
    expect_refusal(finished.move_to(&other_schema), "a second copy could book twice").await;
    std::fs::remove_file(finished.file(".retired-1")).unwrap();
    assert!(finished.expect_move(&case.database).await.contains("has already moved"));
}
