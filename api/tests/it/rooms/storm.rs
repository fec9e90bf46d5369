//! Callers book, move and withdraw, while rooms accept, decline or stay silent. Responses get lost,
//! the search lags, and the servers are killed. `CHAOS_SEED` chooses another storm.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use super::room;
use crate::common::dice::{Dice, seed};
use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, Rooms, Then};

tests!(both[the_confirmed_reservations_are_what_the_rooms_hold]);

const STORM: Duration = Duration::from_secs(12);
const CALLERS: u64 = 8;
const SLOTS: u64 = 16;

struct Storm<'a> {
    case: &'a Case,
    rooms: Rooms,
    servers: Vec<Service>,
    began: Instant,
    /// How many responses were checked against the rooms.
    checked: Cell<usize>,
}

fn slot(dice: &mut Dice) -> Value {
    let day = dice.between(1, SLOTS);
    let at = |hour| format!("2099-01-{day:02}T{hour}:00:00Z");
    json!({"starts_at": at(10), "ends_at": at(11)})
}

impl Storm<'_> {
    fn is_over(&self) -> bool {
        self.began.elapsed() > STORM
    }

    /// State and start of each row of this reservation that has not ended.
    fn standing(&self, id: &str) -> Vec<[Value; 2]> {
        let state = self.rooms.state();
        let stands = |row: &&Value| row["state"] == "booked" || row["state"] == "pending";
        let rows = state.rows.iter().filter(|row| row["reference"] == id).filter(stands);
        rows.map(|row| [row["state"].clone(), row["from"].clone()]).collect()
    }

    fn expect(&self, id: &str, booked: Option<&Value>, reply: &Reply) {
        let rows = Vec::from_iter(booked.map(|slot| [json!("booked"), slot["starts_at"].clone()]));
        assert_eq!(self.standing(id), rows, "{id} got {reply:?}");
        self.checked.set(self.checked.get() + 1);
    }

    /// `None`: the caller has left without a response with one of these statuses.
    async fn ask(
        &self,
        dice: &mut Dice,
        ends: &[u16],
        request: impl Fn(&Service) -> Request,
    ) -> Option<Reply> {
        for _ in 0..dice.between(1, 6) {
            match request(dice.one_of(&self.servers)).attempt().await {
                Ok(reply) if ends.contains(&reply.status) => return Some(reply),
                Ok(reply) => assert_ne!(reply.status, 500, "{reply:?}"),
                Err(_) => {}
            }
            sleep_ms(200).await;
        }
        None
    }

    /// One order. Returns the id of a reservation that was refused or cancelled.
    async fn order(&self, dice: &mut Dice) -> Option<String> {
        let (key, first, second) = (self.case.key(), slot(dice), slot(dice));
        let order = json!({"client_reference": key});
        let body = changed(&changed(&room(), first.clone()), order.clone());
        let book = |server: &Service| server.post(&key, &body);
        // A repetition could begin a new reservation, so it follows only a 202.
        let accepted = book(dice.one_of(&self.servers)).prefer("respond-async").attempt().await;
        let id = accepted.ok().filter(|reply| matches!(reply.status, 201 | 202))?.id();
        if dice.percent(75) {
            let made = self.ask(dice, &[201, 422], book).await?;
            self.expect(&id, (made.status == 201).then_some(&first), &made);
            if made.status == 422 {
                return Some(id);
            }
            let key = self.case.key();
            let change = |server: &Service| server.patch(&id, &key, "*", &second);
            if dice.percent(30) {
                self.ask(dice, &[200, 202, 422], |to| change(to).prefer("respond-async")).await;
            } else {
                let moved = self.ask(dice, &[200, 422], change).await?;
                if moved.status == 200 {
                    self.expect(&id, Some(&second), &moved);
                }
                return None;
            }
        }
        let by_order = dice.percent(50);
        let cancel = |server: &Service| match by_order {
            true => server.request("POST", "/reservations/cancel").json(&order),
            false => server.delete(&id),
        };
        self.expect(&id, None, &self.ask(dice, &[204], cancel).await?);
        Some(id)
    }

    async fn caller(&self, number: u64) -> Vec<String> {
        let (mut dice, mut ended) = (Dice::of(seed(), &format!("caller {number}")), Vec::new());
        while !self.is_over() {
            ended.extend(self.order(&mut dice).await);
            sleep_ms(dice.between(50, 300)).await;
        }
        ended
    }

    /// A room accepts a free slot, and declines a taken one. It never answers for the first slot.
    async fn decide(&self) {
        let (mut dice, mut past) = (Dice::of(seed(), "rooms"), VecDeque::new());
        loop {
            sleep_ms(100).await;
            if self.is_over() {
                self.rooms.forget_script();
            } else if dice.percent(12) {
                let then = dice.one_of(&[Then::Empty(504), Then::Fail(503)]).clone();
                let method = *dice.one_of(&["POST", "PATCH", "DELETE"]);
                self.rooms.on(method, then);
            }
            let mut state = self.rooms.state();
            for at in 0..state.rows.len() {
                let from = state.rows[at]["from"].clone();
                let is_silent = from == "2099-01-01T10:00:00Z";
                if state.rows[at]["state"] == "pending" && !is_silent && dice.percent(25) {
                    let holds = |row: &Value| row["state"] == "booked" && row["from"] == from;
                    let is_taken = state.rows.iter().any(holds);
                    state.rows[at]["state"] = json!(if is_taken { "refused" } else { "booked" });
                }
            }
            past.push_back((Instant::now(), state.rows.clone()));
            past.retain(|(at, _)| at.elapsed() < Duration::from_millis(600));
            state.search = past.front().map(|(_, rows)| rows.clone());
        }
    }

    async fn kill(&self) {
        let mut dice = Dice::of(seed(), "kills");
        while !self.is_over() {
            sleep_ms(dice.between(1000, 3000)).await;
            let server = dice.one_of(&self.servers);
            server.kill_9();
            server.restart().await;
        }
    }

    /// Waits until only silent rooms keep keys unsettled, and returns their reservations.
    async fn settle(&self) -> BTreeSet<String> {
        let unsettled = "SELECT reservation_id AS name FROM idempotency_key \
             WHERE state IN ('in_progress', 'outcome_unknown')";
        let silent = [[json!("pending"), json!("2099-01-01T10:00:00Z")]];
        eventually("all else is settled", async || {
            // As if the pauses between rechecks, and a day, had passed.
            for statement in [
                "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE state = 'outcome_unknown'",
                "UPDATE waiting_key SET list_at_ms = 1",
            ] {
                self.case.database.execute(statement).await;
            }
            sleep_ms(1000).await;
            let ids = BTreeSet::from_iter(self.case.database.texts(unsettled).await);
            let wishes = self.case.database.number("SELECT count(*) AS n FROM withdrawal").await;
            let listed = self.servers[0].get("/operator/attention").unchecked().await.text();
            let is_left = |id: &String| self.standing(id) == silent && listed.contains(id);
            (wishes == 0 && ids.iter().all(is_left)).then_some(ids)
        })
        .await
    }

    /// The start of each confirmed reservation, after a refresh.
    async fn confirmed(&self) -> BTreeMap<String, Value> {
        self.case.age_reservations().await;
        let mut confirmed = BTreeMap::new();
        for id in self.case.database.texts("SELECT id AS name FROM reservation").await {
            self.servers[0].request("POST", &format!("/reservations/{id}/refresh")).await;
            let reservation = self.servers[0].reservation(&id).await.json();
            if reservation["status"] == "confirmed" {
                confirmed.insert(id, reservation["starts_at"].clone());
            }
        }
        confirmed
    }

    /// The start of each booking that a room has accepted. No reference has a second row.
    fn held(&self) -> BTreeMap<String, Value> {
        let rows = self.rooms.state().rows.clone();
        let reference = |row: &Value| row["reference"].as_str().unwrap().to_owned();
        assert_eq!(BTreeSet::from_iter(rows.iter().map(reference)).len(), rows.len(), "{rows:#?}");
        let booked = rows.iter().filter(|row| row["state"] == "booked");
        booked.map(|row| (reference(row), row["from"].clone())).collect()
    }
}

async fn the_confirmed_reservations_are_what_the_rooms_hold(case: &Case) {
    std::fs::write(case.folder().join("rooms.toml"), MAPPING.replace("10m", "3s")).unwrap();
    let rooms = Rooms::start().await;
    let server = || rooms.program(case, "api").set("LEASE", "3s").set("ANSWER_WITHIN", "2s");
    let servers = vec![server().start().await, server().start().await];
    let storm = Storm { case, rooms, servers, began: Instant::now(), checked: Cell::default() };
    let run = async {
        let callers = together((0..CALLERS).map(|number| storm.caller(number)));
        let (ended, ()) = tokio::join!(callers, storm.kill());
        let listed = storm.settle().await;
        // A closed order is cancelled a little later.
        let began = Instant::now();
        loop {
            let (mut confirmed, held) = (storm.confirmed().await, storm.held());
            confirmed.retain(|id, _| !listed.contains(id));
            if confirmed == held || began.elapsed() > STORM {
                assert_eq!(confirmed, held);
                break;
            }
            sleep_ms(500).await;
        }
        for id in ended.concat() {
            assert!(storm.standing(&id).is_empty(), "{id} has ended, but its booking stands");
        }
        assert!(storm.checked.get() > 0, "no caller got a final response");
    };
    tokio::select! {
        () = run => {}
        () = storm.decide() => {}
    }
}
