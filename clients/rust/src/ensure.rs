//! Books or cancels an order, without a store: the server recognises the order by its reference.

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
        let mut body = to_map(reservation);
        body.extend(to_map(extras));
        body.insert("client_reference".to_owned(), reference.into());
        let outgoing = Outgoing {
            body: Some(Value::Object(body).to_string()),
            prefer: self.respond_async.then(|| "respond-async".to_owned()),
            may_find: true,
            ..Outgoing::unkeyed(
                Method::POST,
                "/reservations/ensure".to_owned(),
                201,
                is_reservation,
            )
        };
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
    /// one. A later [`Client::create`] or [`Client::resume`] of this intent can still book, so stop
    /// those first.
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
