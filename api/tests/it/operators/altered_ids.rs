//! A list whose booking ids a spreadsheet has saved as numbers.

use super::adopt_list::expect;
use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(
    both [a_list_with_an_altered_id_settles_nothing]
    sqlite [a_rebooking_a_real_dot_and_a_comparison_still_work]
);

/// A confirmed reservation, and a booked key whose outcome is unknown.
struct Outage<'a> {
    case: &'a Case,
    upstream: Upstream,
    service: Service,
    known: String,
    unknown: String,
}

impl<'a> Outage<'a> {
    async fn start(case: &'a Case) -> Self {
        let upstream = case.upstream_with(false, false).await;
        let service = case.api(&upstream).start().await;
        let known = service.post(&case.key(), &case.body()).await.id();
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![Book, Status(500)]]);
        service.post(&key, &body).await.expect_problem(503, "outcome-pending");
        service.wait_for_state(&key, "outcome_unknown").await;
        let unknown = upstream.bookings_of(&body).remove(0).reference;
        Self { case, upstream, service, known, unknown }
    }

    /// Gives the reservation the `stored` id, and lists it and the key with these ids.
    async fn write_list(&self, stored: &str, [known, unknown]: [&str; 2]) -> String {
        self.case
            .database
            .execute(&format!("UPDATE reservation SET booking_id = '{stored}'"))
            .await;
        let list =
            format!("reference;booking_id\n{};{unknown}\n{};{known}", self.unknown, self.known);
        std::fs::write(self.case.folder().join("list.csv"), &list).unwrap();
        list
    }

    async fn run(&self, command: &str) -> Exit {
        self.case.jobs(&self.upstream).arguments(command.split(' ')).run().await
    }
}

async fn a_list_with_an_altered_id_settles_nothing(case: &Case) {
    let outage = Outage::start(case).await;
    let apply = "keys settle --bookings list.csv --apply --reason export";
    for altered in ["1043", "1,043", "1043.00", "'1043"] {
        let list = outage.write_list("00001043", [altered, &altered.replace('3', "4")]).await;
        let words = ["00001043", &format!("as {altered},"), "original export", "each key"];
        expect(&outage.run(apply).await, 1, &words);
        let upload = outage.service.request("POST", "/operator/settle/preview");
        let upload = upload.header("Content-Type", "application/octet-stream").bytes(list);
        let cause = json!({"code": "list_id_altered", "value": format!("00001043 → {altered}")});
        assert_eq!(upload.unchecked().await.json()["cause"], cause);
    }
    outage.write_list("00001043", ["00001043", "00001044"]).await;
    expect(&outage.run(apply).await, 0, &["booked as 00001044", "1 settled"]);
}

async fn a_rebooking_a_real_dot_and_a_comparison_still_work(case: &Case) {
    let outage = Outage::start(case).await;
    for (stored, listed) in [
        ("00001043", ["00001050", "00001044"]),
        ("1.043", ["1.043", "1.044"]),
        ("1043", ["00001043", "00001044"]),
    ] {
        outage.write_list(stored, listed).await;
        let preview = outage.run("keys settle --bookings list.csv").await;
        expect(&preview, 0, &[&format!("booked as {}", listed[1]), "1 can be settled"]);
    }
    outage.write_list("00001043", ["1043", "1044"]).await;
    let compared = outage.run("bookings compare list.csv").await;
    assert!(compared.stdout.contains("00001043"), "{compared:?}");
}
