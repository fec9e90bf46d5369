//! What an erasure leaves in the two files of SQLite.

use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(sqlite [
    neither_file_keeps_an_erased_name,
    an_erasure_beside_a_long_read_says_what_is_left_and_stops_no_booking: "slow",
]);

async fn erase(case: &Case, whom: [&str; 2]) -> Exit {
    let command = ["person", "erase", "--reason", "asked"].into_iter().chain(whom);
    case.program("jobs").arguments(command).run().await
}

/// `grep` reads them: if this process closed a file, its connections would lose their locks.
fn files_have(case: &Case, text: &str) -> bool {
    let file = migration::connect::sqlite_file(&case.database.url()).unwrap();
    let log = format!("{}-wal", file.display());
    let grep = std::process::Command::new("grep").args(["-qaF", text, &log]).arg(file).status();
    let status = grep.unwrap().code();
    assert!(matches!(status, Some(0 | 1)), "grep ended with {status:?}");
    status == Some(0)
}

/// The request and the response of such a guest do not fit into one page.
fn guest(case: &Case, name: &str) -> Value {
    let long = format!("{name} ").repeat(30);
    let metadata: serde_json::Map<_, _> = (0..8).map(|n| (format!("m{n}"), json!(long))).collect();
    let person = json!({"reserved_by": name, "note": long, "metadata": metadata});
    changed(&changed(&case.body(), person), json!({"starts_at": "2020-05-01T10:00:00Z"}))
}

async fn neither_file_keeps_an_erased_name(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).start().await;
    let id = service.post(&case.key(), &guest(case, "Hopper")).await.id();
    let change = service.patch(&id, &case.key(), "*", &json!({"note": "for Hopper"})).await;
    assert_eq!(change.status, 200);
    assert!(files_have(case, "Hopper"));
    assert_eq!(erase(case, ["--reserved-by", "Hopper"]).await.expect_success().stderr, "");
    assert!(!files_have(case, "Hopper"));

    // The service deletes this key before the command runs.
    let id = service.post(&case.key(), &guest(case, "Lovelace")).await.id();
    // Without the pragma, this update would itself leave a copy of the row in the file.
    let expire = "PRAGMA secure_delete = ON; UPDATE idempotency_key SET expires_at_ms = 1";
    case.database.execute(&format!("{expire} WHERE reference = '{id}'")).await;
    let keys = format!("SELECT count(*) AS n FROM idempotency_key WHERE reference = '{id}'");
    eventually("the key is deleted", async || {
        (case.database.number(&keys).await == 0).then_some(())
    })
    .await;
    assert!(files_have(case, "Lovelace"));
    erase(case, ["--older-than", "400d"]).await.expect_success();
    assert!(!files_have(case, "Lovelace"));
}

async fn an_erasure_beside_a_long_read_says_what_is_left_and_stops_no_booking(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    service.post(&case.key(), &guest(case, "Hopper")).await.expect_created();
    let backup = case.database.hold_lock("SELECT count(*) FROM reservation").await;
    let erasing = erase(case, ["--reserved-by", "Hopper"]);
    let booking = async {
        loop {
            service.post(&case.key(), &case.body()).await.expect_created();
            tokio::time::sleep(std::time::Duration::from_millis(100)).await;
        }
    };
    let done = tokio::select! { done = erasing => done, () = booking => unreachable!() };
    assert!(done.expect_success().stderr.contains("log was not emptied"), "{done:?}");
    assert!(files_have(case, "Hopper"));

    backup.release().await;
    let again = erase(case, ["--reserved-by", "Hopper"]).await;
    assert!(again.stderr.contains("no key has exactly this name"), "{again:?}");
    assert!(!files_have(case, "Hopper"));
}
