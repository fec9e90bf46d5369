//! A confirmed reservation from 09:00 to 09:15, in a booking system with our own protocol.

use super::prelude::*;

pub struct Appointment<'a> {
    case: &'a Case,
    pub upstream: Upstream,
    pub service: Service,
    pub created: Reply,
    pub id: String,
}

pub fn at(time: &str) -> String {
    format!("2031-07-01T{time}:00Z")
}

impl<'a> Appointment<'a> {
    pub async fn book(case: &'a Case) -> Self {
        Self::book_with(case, json!({}), Answer).await
    }

    /// The request has these other `fields`, and gets this `response`. Only
    /// [`Case::age_reservations`] ends its in-flight window.
    pub async fn book_with(case: &'a Case, fields: Value, response: Step) -> Self {
        Self::book_under(case, &[], fields, response).await
    }

    /// The server has these further `settings`.
    pub async fn book_under(
        case: &'a Case,
        settings: &[(&str, &str)],
        fields: Value,
        response: Step,
    ) -> Self {
        let upstream = case.upstream().await;
        let setup = case.api(&upstream).set("ABSENT_AFTER", "10m");
        let service = settings
            .iter()
            .fold(setup, |setup, (name, value)| setup.set(name, value))
            .start()
            .await;
        let usual = json!({"starts_at": at("09:00"), "ends_at": at("09:15"), "note": "window"});
        let body = changed(&changed(&case.body(), usual), fields);
        upstream.on_post(&body, [vec![response]]);
        let created = service.settle(&case.key(), &body).await.expect_reserved();
        Self { case, upstream, service, id: created.id(), created }
    }

    pub async fn patch(&self, fields: Value) -> Reply {
        self.service.patch(&self.id, &self.case.key(), "*", &fields).await
    }

    /// Makes a change that must get 200, and returns the reservation.
    pub async fn change(&self, fields: Value) -> Value {
        let reply = self.patch(fields).await;
        assert_eq!(reply.status, 200, "{reply:?}");
        reply.json()
    }

    /// Waits until the release job has completed every key. Their in-flight windows end meanwhile.
    pub async fn settle_after_the_window(&self) {
        let end_window = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1 \
             WHERE state = 'outcome_unknown'";
        let unsettled = "SELECT count(*) AS n FROM idempotency_key WHERE state <> 'completed'";
        eventually("every key is completed", async || {
            self.case.database.execute(end_window).await;
            (self.case.database.number(unsettled).await == 0).then_some(())
        })
        .await;
    }

    pub async fn read(&self) -> Value {
        self.service.reservation(&self.id).await.json()
    }

    pub async fn refresh(&self, query: &str) -> Reply {
        self.service.request("POST", &format!("/reservations/{}/refresh{query}", self.id)).await
    }

    pub fn staff_set(&self, fields: Value) {
        self.upstream.edit(&self.id, |booking| {
            booking.details.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
        });
    }

    /// These fields of the booking.
    pub fn booked(&self, fields: &[&str]) -> Value {
        let booking = self.upstream.bookings().remove(0);
        fields.iter().map(|field| booking.details[field].clone()).collect()
    }

    /// A 200 with our booking, which has only these fields. It has no effect.
    pub fn showing(&self, fields: Value) -> Vec<Step> {
        let ours = json!({"booking_id": self.created.json()["booking_id"], "reference": self.id});
        vec![Raw(200, "application/json", &[], changed(&ours, fields).to_string())]
    }

    /// The bodies of the changes so far, without the reference.
    pub fn sent_changes(&self) -> Vec<Value> {
        let requests = self.upstream.requests("PATCH");
        requests.iter().map(|it| changed(&it.body, json!({"reference": null}))).collect()
    }

    /// The numbers of lookups, changes and cancellations so far.
    pub fn calls(&self) -> [usize; 3] {
        let path = format!("/bookings/{}", self.id);
        ["GET", "PATCH", "DELETE"].map(|method| {
            self.upstream.requests(method).iter().filter(|request| request.path == path).count()
        })
    }
}
