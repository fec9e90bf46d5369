//! The operator of the drill follows the page. It knows only the export, the callers' records and
//! what the commands print.

use std::collections::{BTreeMap, BTreeSet};

use super::callers::{ACCOUNTS, Record};
use super::page::{self, Terminal};
use super::system::{Booking, IN_FLIGHT_WINDOW_MS, Staff};
use crate::support::prelude::*;

/// What the operator tells the callers.
#[derive(Default)]
pub struct Notices {
    /// The callers take these ids instead of retrying.
    pub ids_by_key: BTreeMap<String, String>,
    /// The keys of the requests that must wait.
    pub held: BTreeSet<String>,
    /// The times of the bookings that the search no longer finds, by reservation id.
    pub moved: BTreeMap<String, Value>,
}

pub struct Operator<'a> {
    pub terminal: &'a Terminal<'a>,
    pub staff: Staff<'a>,
}

fn cell(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

fn word(line: &str, number: usize) -> &str {
    line.split_whitespace().nth(number).unwrap_or_default()
}

impl Operator<'_> {
    /// Step 2, and the wait of step 4. Returns the new token of the second account.
    pub async fn park_and_replace_second_token(&self) -> String {
        self.terminal.run("keys park", &[]).await;
        let tokens = self.terminal.run("token list", &[]).await;
        let kept = tokens.lines().find(|line| line.ends_with(ACCOUNTS[0])).unwrap();
        self.terminal.run("token revoke", &[("FINGERPRINT", word(kept, 0))]).await;
        self.terminal.run("webhook list", &[]).await;
        sleep_ms(4 * IN_FLIGHT_WINDOW_MS).await;
        self.terminal.create_token(1).await
    }

    /// Steps 4 to 7.
    pub async fn adopt_and_settle(&self, records: &[Record]) -> Notices {
        let exported_at = jiff::Timestamp::now().to_string();
        let export = self.save_export();
        if self.staff.has_lookups() {
            for account in ACCOUNTS {
                self.adopt_list(account, records).await;
            }
        }
        let mut notices = Notices::default();
        let compared = self.terminal.run("bookings compare", &[]).await;
        for line in compared.lines().filter(|line| line.starts_with("missing")) {
            let booking = export.iter().find(|booking| booking.id == word(line, 2)).unwrap();
            let key = line.rsplit("  ").next().and_then(|end| end.split_once("; "));
            let key = key.map(|(state, advice)| {
                assert_eq!(advice.starts_with("adopt it"), self.staff.has_lookups(), "{line}");
                (state, advice.rsplit_once(" for ").unwrap().1)
            });
            if booking.is_active() {
                self.handle_missing(booking, key, records, &mut notices).await;
            }
        }
        let preview = "keys settle --bookings bookings.csv --complete --listed-at EXPORTED";
        for command in [preview, &format!("{preview} --apply")] {
            self.terminal.try_run(command, &[("EXPORTED", &exported_at)]).await;
        }
        let unknown = self.terminal.run("keys list", &[]).await;
        for line in unknown.lines().skip(1).filter(|line| word(line, 4) != "cancelReservation") {
            self.settle(word(line, 0), &export).await;
        }
        self.terminal.run("attention list", &[]).await;
        notices
    }

    fn save_export(&self) -> Vec<Booking> {
        let export = self.staff.export();
        let mut lines = vec!["reference,booking_id,status,quantity".to_owned()];
        for Booking { reference, id, status, values, .. } in &export {
            lines.push(format!("{reference},{id},{status},{}", values["quantity"]));
        }
        self.terminal.save("bookings.csv", &lines);
        export
    }

    async fn adopt_list(&self, account: &str, records: &[Record]) {
        let header = page::steps().split('`').find(|text| text.starts_with("id,")).unwrap();
        let mut lines = vec![header.to_owned()];
        for record in records.iter().filter(|it| it.account == account && it.id.is_some()) {
            let row = changed(&record.request, json!({"id": record.id}));
            lines.push(Vec::from_iter(header.split(',').map(|name| cell(&row[name]))).join(","));
        }
        self.terminal.save(&format!("{account}.csv"), &lines);
        for command in ["bookings adopt", "bookings adopt ACCOUNT.csv --account ACCOUNT --apply"] {
            self.terminal.run(command, &[("ACCOUNT", account)]).await;
        }
    }

    /// The table of step 6. `key` is the state and the account that the comparison has shown.
    async fn handle_missing(
        &self,
        booking: &Booking,
        key: Option<(&str, &str)>,
        records: &[Record],
        notices: &mut Notices,
    ) {
        let listed = records.iter().find(|record| record.id.as_ref() == Some(&booking.reference));
        let looks_alike =
            |it: &&Record| it.id.is_none() && it.request["reserved_by"] == booking.guest;
        let alike = Vec::from_iter(records.iter().filter(looks_alike));
        let adopt_for = async |record: &Record| {
            self.adopt(booking, record.account, &cell(&record.request["client_reference"])).await
        };
        match (key, listed, &alike[..]) {
            _ if booking.status == "PENDING" => {
                notices.held.extend(alike.iter().map(|record| record.key.clone()));
            }
            // "Limits": step 7 confirms a parked booking, and staff manage an answered one.
            (Some(("parked", _)), ..) | (_, Some(_), _) if !self.staff.has_lookups() => {}
            // This system deduplicates, so the resend finds the booking.
            (Some(("released", _)), _, [it]) if it.is_wanted && !self.staff.has_lookups() => {}
            (.., [_]) if !self.staff.has_lookups() => self.staff.cancel(&booking.id),
            (Some((_, account)), ..) => _ = self.adopt(booking, account, "").await,
            (_, Some(record), _) => _ = adopt_for(record).await,
            (.., [record]) if record.is_ensure => _ = adopt_for(record).await,
            (.., [record]) if record.takes_id => {
                notices
                    .ids_by_key
                    .extend(adopt_for(record).await.map(|id| (record.key.clone(), id)));
            }
            (.., []) => panic!("no request explains {booking:?}"),
            _ => self.staff.cancel(&booking.id),
        }
    }

    /// Returns the id that the command prints.
    async fn adopt(&self, booking: &Booking, account: &str, number: &str) -> Option<String> {
        let Booking { id, reference, uuid, guest, values, .. } = booking;
        let reference = match uuid == reference {
            true => reference.clone(),
            false => format!("{reference} --booking-reference {uuid}"),
        };
        let [quantity, start, end] =
            ["quantity", "starts_at", "ends_at"].map(|it| cell(&values[it]));
        let values = [
            ("REFERENCE", &*reference),
            ("BOOKING", id),
            ("ACCOUNT", account),
            ("$order", number),
            ("$item", "ROOM"),
            ("$guest", guest),
            ("QUANTITY", &quantity),
            ("START", &start),
            ("END", &end),
        ];
        self.terminal.run("keys adopt", &values).await;
        let values = [&values[..], &[("--dry-run", " ")]].concat();
        self.terminal.run("keys adopt", &values).await.split_whitespace().next().map(str::to_owned)
    }

    async fn settle(&self, key: &str, export: &[Booking]) {
        let shown = self.terminal.run("keys show", &[("KEY", key)]).await;
        let booking = export.iter().find(|it| it.is_active() && shown.contains(&it.reference));
        // The unsettled changes of the drill ask for a quantity.
        let asked = shown.lines().find(|line| line.starts_with("quantity"));
        let took_effect = |booking: &&Booking| {
            asked.is_none_or(|line| {
                line.contains(&format!("{} if changed", booking.values["quantity"]))
            })
        };
        match booking.filter(took_effect) {
            Some(booking) if booking.status == "PENDING" => return,
            Some(it) => {
                self.terminal.run("keys resolve", &[("KEY", key), ("BOOKING", &it.id)]).await
            }
            None => self.terminal.run("keys release", &[("KEY", key)]).await,
        };
    }

    /// The end of step 8.
    pub async fn check_unanswered_keys(&self, records: &[Record], notices: &mut Notices) {
        for record in records.iter().filter(|it| it.id.is_none() && !it.is_ensure) {
            self.check_unanswered_key(record, notices).await;
        }
    }

    async fn check_unanswered_key(&self, record: &Record, notices: &mut Notices) {
        let values = [("$key", &*record.key), ("ACCOUNT", record.account)];
        let shown = self.terminal.try_run("keys show --account", &values).await.stdout;
        let field =
            |name| shown.lines().find(|line| word(line, 0) == name).map(|line| word(line, 1));
        let found;
        let id = match field("status") {
            Some("confirmed") => field("reservation"),
            None if shown.is_empty() && record.is_from_before_backup => {
                let guest = cell(&record.request["reserved_by"]);
                found = self.terminal.run("reservations list", &[("$guest", &guest)]).await;
                let has = |row: &str, text: &str| row.split("  ").any(|cell| cell.trim() == text);
                let rows = found.lines().filter(|row| has(row, &guest) && has(row, record.account));
                rows.flat_map(str::split_whitespace)
                    .find(|word| uuid::Uuid::try_parse(word).is_ok())
            }
            _ => None,
        };
        let Some(id) = id else { return };
        let is_past =
            |time: &str| time.parse::<jiff::Timestamp>().unwrap() < jiff::Timestamp::now();
        if record.takes_id {
            notices.ids_by_key.insert(record.key.clone(), id.to_owned());
        } else if field("expires").is_none_or(is_past) {
            self.terminal.run("reservations cancel", &[("ID", id)]).await;
        }
    }

    /// Step 8. Returns [`Notices::moved`].
    pub async fn refresh(&self) -> BTreeMap<String, Value> {
        if !self.staff.has_lookups() {
            return BTreeMap::new();
        }
        let printed = self.terminal.run("bookings refresh", &[]).await;
        let not_found = Vec::from_iter(printed.lines().filter(|line| line.ends_with("not found")));
        let mut moved = self.staff.export();
        moved.retain(|it| {
            it.is_active() && not_found.iter().any(|line| word(line, 0) == it.reference)
        });
        let times = |values| changed(&values, json!({"quantity": null, "note": null}));
        moved.into_iter().map(|booking| (booking.reference, times(booking.values))).collect()
    }

    /// Cancels a reservation and erases its guest, as in steps 9 and 11.
    pub async fn cancel_and_erase(&self, id: &str, guest: &str) {
        let exit = self.terminal.try_run("reservations cancel", &[("ID", id)]).await;
        assert!(exit.status == Some(0) || exit.stderr.contains("cancelled already"), "{exit:?}");
        self.terminal.run("person erase", &[("$guest", guest)]).await;
    }

    /// Step 11. Returns the lines that need attention.
    pub async fn compare(&self) -> Vec<String> {
        self.save_export();
        let printed = self.terminal.run("bookings compare", &[]).await;
        let findings = printed.lines().filter(|line| !line.contains(" compared, "));
        findings.filter(|line| !line.ends_with("status REJECTED")).map(str::to_owned).collect()
    }
}
