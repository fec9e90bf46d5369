//! A program as its author wrote it for release 0.2.0: it names every field and every method. It
//! must still compile and work. Only `Reservation::differences` came later.

use std::collections::HashMap;
use std::io;
use std::sync::Mutex;
use std::time::Duration;

use reservation_client::*;

/// Has one column for each member of a record, so it drops members that it does not know.
#[derive(Default)]
struct Table(Mutex<HashMap<String, Record>>);

impl Store for Table {
    fn begin(&self, intent: &str, record: &Record) -> io::Result<Record> {
        Ok(copy(
            self.0
                .lock()
                .expect("the table")
                .entry(intent.to_owned())
                .or_insert_with(|| copy(record)),
        ))
    }

    fn save(&self, intent: &str, record: &Record) -> io::Result<()> {
        self.0.lock().expect("the table").insert(intent.to_owned(), copy(record));
        Ok(())
    }

    fn find(&self, intent: &str) -> io::Result<Option<Record>> {
        Ok(self.0.lock().expect("the table").get(intent).map(copy))
    }
}

fn copy(record: &Record) -> Record {
    let Record { intent, key, created_at_ms, method, path, request, replaced, state, answer } =
        record.clone();
    let SavedRequest { if_match, body } = request;
    let answer = answer.map(|SavedAnswer { status, etag, body }| (status, etag, body));
    let state = match state {
        State::Open => 0,
        State::Correctable => 1,
        State::Final => 2,
    };
    Record {
        intent,
        key,
        created_at_ms,
        method,
        path,
        request: SavedRequest { if_match, body },
        replaced,
        state: [State::Open, State::Correctable, State::Final][state],
        answer: answer.map(|(status, etag, body)| SavedAnswer { status, etag, body }),
    }
}

fn confirmed() -> Reservation {
    Reservation {
        id: "r-1".into(),
        status: Status::Confirmed,
        item_code: "ROOM".into(),
        quantity: 1,
        reserved_by: "taro".into(),
        starts_at: None,
        ends_at: None,
        note: None,
        booking_id: Some("b-1".into()),
        created_at: "2030-01-01T00:00:00Z".into(),
        updated_at: "2030-01-01T00:00:00Z".into(),
        differences: None,
    }
}

fn refused() -> Problem {
    Problem {
        r#type: "/problems/booking-rejected".into(),
        title: "Booking rejected".into(),
        status: 422,
        detail: "Nothing was changed.".into(),
        code: "booking-rejected".into(),
        retry: Retry::Never,
        instance: None,
        errors: vec![FieldError { pointer: "/quantity".into(), detail: "too many".into() }],
        mismatch: Vec::new(),
    }
}

fn room() -> NewReservation {
    NewReservation {
        item_code: "ROOM".into(),
        quantity: 1,
        reserved_by: "taro".into(),
        starts_at: None,
        ends_at: None,
        note: None,
    }
}

/// What the shop shows to its customer.
fn describe(outcome: Result<Answer, Error>) -> String {
    match outcome {
        Ok(Answer { reservation, etag, replayed, attempts }) => {
            let Reservation {
                id,
                status,
                item_code: _,
                quantity: _,
                reserved_by: _,
                starts_at: _,
                ends_at: _,
                note: _,
                booking_id: _,
                created_at: _,
                updated_at: _,
                ..
            } = reservation;
            format!("{id} {status:?} {etag:?} {replayed} {attempts}")
        }
        Err(Error::Rejected { intent, problem, attempts }) => {
            let Problem {
                r#type: _,
                title: _,
                status,
                detail,
                code,
                retry,
                instance: _,
                errors: _,
                mismatch: _,
            } = *problem;
            format!("{intent:?} {status} {code} {retry:?} {detail} {attempts}")
        }
        Err(Error::OutcomeUnknown { intent, reason: _, problem: None, attempts }) => {
            format!("{intent:?} unknown {attempts}")
        }
        Err(error) => error.to_string(),
    }
}

fn done(status: u16, body: serde_json::Value) -> Record {
    let request = SavedRequest {
        if_match: None,
        body: serde_json::from_value(serde_json::json!(room())).expect("an object"),
    };
    Record {
        intent: "done".into(),
        key: "k".into(),
        created_at_ms: 1,
        method: "POST".into(),
        path: "/reservations".into(),
        request,
        replaced: Vec::new(),
        state: State::Final,
        answer: Some(SavedAnswer { status, etag: None, body }),
    }
}

#[test]
fn the_final_record_of_another_program_stays() {
    let record = done(201, serde_json::json!(confirmed()));
    let store = Table::default().into_intent_store();
    store.begin_intent(&record.clone().into()).expect("begun");
    let open = Record { state: State::Open, answer: None, ..record.clone() };
    assert_eq!(store.save_intent(&open.into()).expect("the final record").record, record);
    assert_eq!(store.find_intent("done").expect("found").map(|found| found.record), Some(record));
}

async fn create_twice(
    store: impl Store + 'static,
    status: u16,
    body: serde_json::Value,
) -> [String; 2] {
    let record = done(status, body);
    assert_eq!(store.begin("done", &record).expect("begun"), record);
    store.save("done", &record).expect("saved");
    assert_eq!(store.find("done").expect("a record"), Some(record));
    let server = std::net::TcpListener::bind("127.0.0.1:0").expect("a port"); // never responds
    let url = format!("http://{}", server.local_addr().expect("an address"));
    let client = Client::new(&url, store).expect("a client").deadline(Duration::from_millis(50));
    [describe(client.create("done", &room()).await), describe(client.create("new", &room()).await)]
}

#[tokio::test]
async fn a_program_of_the_release_works() {
    let folder = std::env::temp_dir().join(format!("released.{}", uuid::Uuid::new_v4()));
    let [booked, problem] = [serde_json::json!(confirmed()), serde_json::json!(refused())];
    let outcomes = [
        create_twice(Table::default(), 201, booked.clone()).await,
        create_twice(MemoryStore::default(), 201, booked).await,
        create_twice(FileStore::new(&folder).expect("a store"), 422, problem).await,
    ];
    std::fs::remove_dir_all(folder).expect("the folder");
    for [_, new] in &outcomes {
        assert!(new.starts_with("Some(\"new\") unknown"), "{new}");
    }
    assert_eq!(
        outcomes.map(|[done, _]| done),
        [
            "r-1 Confirmed None false 0",
            "r-1 Confirmed None false 0",
            "Some(\"done\") 422 booking-rejected Never Nothing was changed. 0",
        ]
    );
}

/// Release 0.2.0 never changed `created_at_ms`, so its stores need not update that column.
#[tokio::test]
async fn a_store_of_the_release_gets_no_record_without_a_time() {
    struct Dated(Table);
    impl Store for Dated {
        fn begin(&self, intent: &str, record: &Record) -> io::Result<Record> {
            self.0.begin(intent, record).inspect(|stored| assert_ne!(stored.created_at_ms, 0))
        }

        fn save(&self, intent: &str, record: &Record) -> io::Result<()> {
            self.0.save(intent, record)
        }

        fn find(&self, intent: &str) -> io::Result<Option<Record>> {
            self.0.find(intent)
        }
    }
    let [done, new] =
        create_twice(Dated(Table::default()), 201, serde_json::json!(confirmed())).await;
    assert!(done.starts_with("r-1") && new.contains("unknown"), "{done} {new}");
}

#[tokio::test]
async fn a_uuid_needs_no_find() {
    struct Blind(Table);
    impl Store for Blind {
        fn begin(&self, intent: &str, record: &Record) -> io::Result<Record> {
            self.0.begin(intent, record)
        }

        fn save(&self, intent: &str, record: &Record) -> io::Result<()> {
            self.0.save(intent, record)
        }
    }
    let (store, intent) = (Blind(Table::default()), "8E03978E-40D5-43E8-BC93-6894A57F9324");
    let record = Record { intent: intent.into(), ..done(201, serde_json::json!(confirmed())) };
    store.save(intent, &record).expect("saved");
    let server = std::net::TcpListener::bind("127.0.0.1:0").expect("a port"); // never responds
    let url = format!("http://{}", server.local_addr().expect("an address"));
    let client = Client::new(&url, store).expect("a client").deadline(Duration::ZERO);
    assert_eq!(describe(client.create(intent, &room()).await), "r-1 Confirmed None false 0");
}
