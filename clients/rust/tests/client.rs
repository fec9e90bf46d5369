//! Tests of the Rust client alone. ../../cases holds the tests that all helpers share.

use std::fs;
use std::net::TcpListener;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::{Duration, SystemTime};

use reservation_client::{
    ChangeReservation, Client, Error, FileStore, IntentRecord, IntentStore, MemoryStore,
    NewReservation, SavedAnswer, State,
};

/// Only for clients that send nothing.
const NO_SERVER: &str = "http://127.0.0.1:1";

/// Accepts connections, and never responds.
fn silent_server() -> (TcpListener, String) {
    let server = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", server.local_addr().expect("an address"));
    (server, url)
}

/// A temporary folder, removed when dropped.
struct Folder(PathBuf);

impl Folder {
    fn new() -> Self {
        Self(std::env::temp_dir().join(format!("store.{}", uuid::Uuid::new_v4())))
    }

    fn names(&self) -> Vec<String> {
        let entries = fs::read_dir(&self.0)
            .expect("the folder")
            .map(|entry| entry.expect("an entry").file_name());
        entries.map(|name| name.into_string().expect("ASCII")).collect()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn room() -> NewReservation {
    NewReservation {
        item_code: "ROOM".into(),
        quantity: 1,
        reserved_by: "taro".into(),
        ..Default::default()
    }
}

#[tokio::test]
async fn an_invalid_header_value_is_not_stored() {
    let folder = Folder::new();
    let client =
        || Client::new(NO_SERVER, FileStore::new(&folder.0).expect("a store")).expect("a client");
    let change = ChangeReservation { quantity: Some(2), ..Default::default() };
    let outcome = client().change("change", "1", &change, "\"1\"\r\nX: y").await;
    assert!(matches!(outcome, Err(Error::Request(_))), "{outcome:?}");
    assert!(folder.names().is_empty(), "{:?}", folder.names());
}

#[tokio::test]
async fn an_order_without_a_name_is_refused() {
    let client = Client::new(NO_SERVER, MemoryStore::default()).expect("a client");
    let refused = client.create("", &room()).await;
    assert!(matches!(refused, Err(Error::Setting { name: "intent", .. })), "{refused:?}");
}

#[tokio::test]
async fn no_key_is_sent_without_a_store() {
    let refused =
        Client::without_store(NO_SERVER).expect("a client").create("order", &room()).await;
    assert!(matches!(refused, Err(Error::Store { .. })), "{refused:?}");
}

#[test]
fn an_invalid_setting_is_named() {
    let client = |url| Client::new(url, MemoryStore::default());
    let zero = Duration::ZERO;
    let outcomes = [
        (
            "attempt_timeout",
            "0ns",
            client(NO_SERVER).and_then(|client| client.attempt_timeout(zero)),
        ),
        ("keep_for", "0ns", client(NO_SERVER).and_then(|client| client.keep_for(zero))),
        (
            "pause",
            "3601s",
            client(NO_SERVER).and_then(|client| client.pause(Duration::from_secs(3601))),
        ),
        ("token", "ASCII", client(NO_SERVER).and_then(|client| client.token("a\nb"))),
        ("token", "ASCII", client(NO_SERVER).and_then(|client| client.token(""))),
        ("base_url", "ftp://x", client("ftp://x")),
        ("base_url", "127.0.0.1:8000", client("127.0.0.1:8000")),
    ];
    for (name, value, outcome) in outcomes {
        let error = outcome.err().expect(name);
        assert!(matches!(error, Error::Setting { name: named, .. } if named == name), "{error:?}");
        assert!(error.to_string().contains(value), "{error}");
    }
}

#[tokio::test]
async fn times_may_be_as_long_as_duration_allows() {
    let (_server, url) = silent_server();
    let client = Client::new(&url, MemoryStore::default()).expect("a client");
    let client = client
        .deadline(Duration::MAX)
        .keep_for(Duration::MAX)
        .and_then(|client| client.attempt_timeout(Duration::MAX));
    let client = client.expect("settings");
    let waiting =
        tokio::time::timeout(Duration::from_millis(200), client.create("order", &room())).await;
    assert!(waiting.is_err(), "it goes on: {waiting:?}");
}

#[test]
fn only_own_half_written_files_are_removed() {
    let folder = Folder::new();
    FileStore::new(&folder.0).expect("a store");
    let digest = "0".repeat(64);
    let names =
        ["report.tmp".to_owned(), format!("{digest}.old.tmp"), format!("{digest}.young.tmp")];
    for name in &names {
        fs::write(folder.0.join(name), "{\"key\": \"ha").expect("a file");
    }
    for name in &names[..2] {
        let old = fs::File::options().write(true).open(folder.0.join(name)).expect("a file");
        old.set_modified(SystemTime::now() - Duration::from_secs(7200)).expect("a time");
    }
    FileStore::new(&folder.0).expect("a store");
    let mut left = folder.names();
    left.sort();
    assert_eq!(left, [names[2].as_str(), names[0].as_str()]);
}

#[test]
fn a_final_record_is_never_replaced() {
    let folder = Folder::new();
    let stores: [Box<dyn IntentStore>; 2] =
        [Box::new(MemoryStore::default()), Box::new(FileStore::new(&folder.0).expect("a store"))];
    for store in stores {
        let open = record("order");
        let done = finished(open.clone());
        assert_eq!(store.begin_intent(&open).expect("begun"), open);
        assert_eq!(store.unfinished().expect("a list"), ["order"]);
        std::thread::scope(|scope| {
            for number in 0..20 {
                let (store, mut record) =
                    (&store, if number == 7 { done.clone() } else { open.clone() });
                record.created_at_ms += if number == 7 { 0 } else { number };
                scope.spawn(move || store.save_intent(&record).expect("saved"));
            }
        });
        assert_eq!(store.save_intent(&open).expect("saved"), done);
        assert_eq!(store.begin_intent(&open).expect("begun"), done);
        assert!(store.unfinished().expect("a list").is_empty());
    }
}

#[tokio::test]
async fn one_intent_can_be_resumed() {
    let store = MemoryStore::default();
    store.begin_intent(&record("order")).expect("begun");
    let client = Client::new(NO_SERVER, store).expect("a client").deadline(Duration::ZERO);
    assert_eq!(client.resume_one("another").await.expect("no error"), None);
    let outcome = client.resume_one("order").await;
    assert!(
        matches!(
            &outcome, Err(Error::OutcomeUnknown { intent: Some(intent), .. }) if intent == "order"
        ),
        "{outcome:?}"
    );
}

#[tokio::test]
async fn a_later_change_does_not_overtake_one_whose_store_has_failed() {
    /// Fails at one read of the intent `time`.
    struct Failing(MemoryStore, Arc<AtomicI32>);
    impl IntentStore for Failing {
        fn begin_intent(&self, record: &IntentRecord) -> std::io::Result<IntentRecord> {
            self.0.begin_intent(record)
        }

        fn save_intent(&self, record: &IntentRecord) -> std::io::Result<IntentRecord> {
            self.0.save_intent(record)
        }

        fn find_intent(&self, intent: &str) -> std::io::Result<Option<IntentRecord>> {
            if intent == "time" && self.1.fetch_sub(1, Ordering::Relaxed) == 0 {
                return Err(std::io::Error::other("the store is down"));
            }
            self.0.find_intent(intent)
        }

        fn unfinished(&self) -> std::io::Result<Vec<String>> {
            self.0.unfinished()
        }
    }
    let reads_left = Arc::new(AtomicI32::new(-1));
    let store = Failing(MemoryStore::default(), Arc::clone(&reads_left));
    let client = Client::new(NO_SERVER, store).expect("a client").deadline(Duration::ZERO);
    let change = ChangeReservation { quantity: Some(2), ..Default::default() };
    for intent in ["time", "note"] {
        client.change(intent, "1", &change, "\"1\"").await.expect_err("no time");
    }
    // The first read lists the intents, and the second resumes one.
    for reads in [0, 1] {
        reads_left.store(reads, Ordering::Relaxed);
        let outcomes = client.resume(|_| true).await.expect("a list");
        let (_, note) = outcomes.iter().find(|(intent, _)| intent == "note").expect("an outcome");
        let held = note.as_ref().expect_err("it waits").to_string();
        assert!(held.contains("waits, because the store failed for intent \"time\""), "{held}");
    }
}

#[cfg(target_os = "linux")]
#[test]
fn no_record_is_damaged_while_the_disk_fails() {
    let folder = Folder::new();
    let store = FileStore::new(&folder.0).expect("a store");
    store.begin_intent(&record("order")).expect("begun");
    let file = folder.0.join(&folder.names()[0]);
    fs::remove_file(&file).expect("removed");
    // A read at its start fails with `EIO`.
    std::os::unix::fs::symlink("/proc/self/mem", &file).expect("a link");
    store.unfinished().expect_err("the intent would be missing from its place");
}

/// The folders hold records that earlier releases stored. They are named after the state that
/// changed its name.
#[tokio::test]
async fn records_of_earlier_releases_are_read() {
    for format in ["mendable", "correctable"] {
        let folder = Folder::new();
        let store = FileStore::new(&folder.0).expect("a store");
        for file in fs::read_dir(format!("../cases/records/{format}")).expect("the records") {
            let file = file.expect("a record");
            fs::copy(file.path(), folder.0.join(file.file_name())).expect("a copy");
        }
        assert_eq!(
            store.find_intent("order-refused").expect("a record").map(|record| record.state),
            Some(State::Correctable)
        );
        assert_eq!(store.unfinished().expect("a list").len(), 2);
        let room = NewReservation {
            item_code: "ROOM-101".into(),
            note: Some("by the window".into()),
            ..room()
        };
        let made = Client::new(NO_SERVER, store)
            .expect("a client")
            .create("order-final", &room)
            .await
            .expect("the stored response");
        assert_eq!(made.attempts, 0);
    }
}

/// Runs itself again on a machine whose CA certificates cannot be found.
#[cfg(feature = "tls")]
#[test]
fn plain_http_needs_no_ca_certificates() {
    if std::env::var_os("SSL_CERT_FILE").is_some_and(|file| file == "/none") {
        Client::new("http://127.0.0.1:1", MemoryStore::default()).expect("a client");
        Client::new("https://127.0.0.1:1", MemoryStore::default()).err().expect("no certificates");
        return;
    }
    let mut test = std::process::Command::new(std::env::current_exe().expect("this program"));
    test.args(["--exact", "plain_http_needs_no_ca_certificates"])
        .env("SSL_CERT_FILE", "/none")
        .env("SSL_CERT_DIR", "/none");
    assert!(test.status().expect("a test").success());
}

fn record(intent: &str) -> IntentRecord {
    let json = serde_json::json!({
        "intent": intent, "key": "key", "created_at_ms": 1,
        "method": "POST", "path": "/reservations", "request": {"if_match": null, "body": room()},
        "replaced": [], "state": "open", "answer": null,
    });
    serde_json::from_value(json).expect("a record")
}

fn finished(mut record: IntentRecord) -> IntentRecord {
    let body = serde_json::json!({
        "id": "1", "status": "confirmed", "item_code": "ROOM", "quantity": 1,
        "reserved_by": "taro", "starts_at": null,
        "ends_at": null, "note": null, "booking_id": "b", "created_at": "2026-12-01T10:00:00Z",
        "updated_at": "2026-12-01T10:00:00Z",
    });
    record.state = State::Final;
    record.answer = Some(SavedAnswer { status: 201, etag: None, body });
    record
}

#[tokio::test]
async fn a_store_with_begin_and_save_alone_works_also_for_a_uuid() {
    struct Blind(MemoryStore);
    impl IntentStore for Blind {
        fn begin_intent(&self, record: &IntentRecord) -> std::io::Result<IntentRecord> {
            self.0.begin_intent(record)
        }

        fn save_intent(&self, record: &IntentRecord) -> std::io::Result<IntentRecord> {
            self.0.save_intent(record)
        }
    }
    let (store, intent) = (Blind(MemoryStore::default()), "8E03978E-40D5-43E8-BC93-6894A57F9324");
    store.save_intent(&finished(record(intent))).expect("saved");
    let client = Client::new(NO_SERVER, store).expect("a client").deadline(Duration::ZERO);
    let made = client.create(intent, &room()).await.expect("the stored response");
    assert_eq!((made.reservation.id.as_str(), made.attempts), ("1", 0));
    // `None` or an empty list would deny an intent that exists.
    assert!(matches!(client.look_up(intent).await, Err(Error::Store { .. })));
    assert!(client.unfinished().is_err());
}

#[test]
fn a_difference_tells_null_from_an_absent_time() {
    let json = serde_json::json!({"ends_at": null, "note": true});
    let read: reservation_client::Differences = serde_json::from_value(json.clone()).expect("read");
    assert_eq!((&read.starts_at, &read.ends_at, read.note), (&None, &Some(None), true));
    assert_eq!(serde_json::json!(read), json);
}
