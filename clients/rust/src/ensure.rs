//! Books, hands over or cancels an order, without a store: the server recognises the order by its
//! reference.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};

use crate::call::Outgoing;
use crate::client::{finish_with_extras, to_map};
use crate::models::is_reservation;
use crate::outcome::list_path;
use crate::{Answer, Client, Error, Extras, NewReservation};

impl Client {
    /// Books an order unless it has a reservation, and returns the reservation as it is now. It
    /// needs no store.
    ///
    /// `reference` is your order number. It must be unique in your account, forever.
    /// Call again with the same arguments at any time, from any process.
    /// Check the `status` of the reservation: somebody may have cancelled it since an earlier call
    /// booked it.
    ///
    /// # Errors
    /// After [`Error::OutcomeUnknown`] the reservation may exist: make the same call again.
    /// [`Error::KeyReused`] means that the reference belongs to a different order. See [`Error`]
    /// for the others.
    pub async fn ensure(
        &self,
        reference: &str,
        reservation: &NewReservation,
    ) -> Result<Answer, Error> {
        self.ensure_with_extras(reference, reservation, &Extras::default())
            .await
            .map(|(answer, _)| answer)
    }

    /// Like [`Client::ensure`], with a contact and metadata. Also returns those that the
    /// reservation has.
    ///
    /// # Errors
    /// Like [`Client::ensure`].
    pub async fn ensure_with_extras(
        &self,
        reference: &str,
        reservation: &NewReservation,
        extras: &Extras,
    ) -> Result<(Answer, Extras), Error> {
        let outgoing = Outgoing {
            prefer: self.respond_async.then(|| "respond-async".to_owned()),
            ..order(reference, reservation, extras)
        };
        self.send_order(reference, outgoing).await
    }

    /// Like [`Client::ensure`], but returns as soon as the server has accepted the order. The
    /// server then books it in the background.
    ///
    /// An accepted order is [`Status::Pending`](crate::Status::Pending). Learn its outcome from a
    /// webhook or with [`Client::get`]. An order that is already booked is confirmed or cancelled.
    ///
    /// `retry_for` is the time from now after which no booking is sent for the order. It can only
    /// shorten the server's limit. It also limits this call, and below a second nothing is sent.
    /// When you call again, pass the time that is left.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the order is already refused. After [`Error::OutcomeUnknown`] it may
    /// or may not be accepted: call again, or cancel it. Otherwise like [`Client::ensure`].
    pub async fn hand_over(
        &self,
        reference: &str,
        reservation: &NewReservation,
        extras: &Extras,
        retry_for: Option<Duration>,
    ) -> Result<Answer, Error> {
        let outgoing = Outgoing {
            prefer: Some("respond-async".to_owned()),
            also: &[200, 202],
            retry_for,
            ..order(reference, reservation, extras)
        };
        self.send_order(reference, outgoing).await.map(|(answer, _)| answer)
    }

    async fn send_order(
        &self,
        reference: &str,
        outgoing: Outgoing,
    ) -> Result<(Answer, Extras), Error> {
        let (done, attempts) = self
            .settle_at(outgoing, &list_path(reference))
            .await
            .map_err(|error| error.with_intent(reference))?;
        let replayed = done.replayed || done.answer.status == 200;
        finish_with_extras(done.answer, replayed, attempts)
            .map_err(|error| error.with_intent(reference))
    }

    /// Cancels an order by its number, also while its outcome is unknown. It needs no store.
    ///
    /// When it succeeds, the order has no active booking, and [`Client::ensure`] will never make
    /// one. Neither will [`Client::create`] or [`Client::resume`], if they send this number as
    /// `client_reference`.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the booking system refuses: the booking then stays active. After
    /// [`Error::OutcomeUnknown`], make the same call again. See [`Error`] for the others.
    pub async fn cancel_order(&self, reference: &str) -> Result<(), Error> {
        let outgoing = Outgoing {
            body: Some(json!({"client_reference": reference}).to_string()),
            ..Outgoing::unkeyed(Method::POST, "/reservations/cancel".to_owned(), 204, |_| true)
        };
        let done = self.settle_at(outgoing, &list_path(reference)).await;
        done.map(drop).map_err(|error| error.with_intent(reference))
    }
}

fn order(reference: &str, reservation: &NewReservation, extras: &Extras) -> Outgoing {
    let mut body = to_map(reservation);
    body.extend(to_map(extras));
    body.insert("client_reference".to_owned(), reference.into());
    Outgoing {
        body: Some(Value::Object(body).to_string()),
        also: &[200],
        ..Outgoing::unkeyed(Method::POST, "/reservations/ensure".to_owned(), 201, is_reservation)
    }
}
