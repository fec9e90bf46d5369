//! The adapter that reports each found booking to [`Denials`], and asks it about each denial.

use std::sync::Arc;

use async_trait::async_trait;
use entity::tables::reservation::Details;

use super::Denials;
use crate::booking::adapter::{
    Adapter, AdapterProperties, Fault, InspectedBooking, Lookup, WriteReply, forward_settings,
};
use crate::booking::{Booking, CheckError, Context, Created, NewBooking, Standing};

#[derive(Debug)]
pub(super) struct GuardedAdapter {
    pub(super) system: Arc<dyn Adapter>,
    pub(super) denials: Arc<Denials>,
}

impl GuardedAdapter {
    async fn check_denial(&self, context: &Context<'_>) -> Result<(), Fault> {
        self.denials.check_denial(&*self.system, context).await
    }
}

// A method that is not passed on would silently get the trait's default instead of the adapter's.
#[deny(clippy::missing_trait_methods)]
#[async_trait]
impl Adapter for GuardedAdapter {
    forward_settings!(system);

    async fn check(&self) -> Result<(), CheckError> {
        self.system.check().await
    }

    async fn check_health(&self) -> Result<(), Fault> {
        self.system.check_health().await
    }

    async fn create(&self, new: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Created> {
        self.system.create(new, context).await
    }

    async fn confirm(&self, held: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Booking> {
        self.system.confirm(held, context).await
    }

    async fn change(&self, context: &Context<'_>, key: &str, details: &Details) -> WriteReply {
        self.system.change(context, key, details).await
    }

    /// A mapping searches first, and sends nothing if it finds nothing.
    async fn cancel(&self, context: &Context<'_>, key: &str) -> WriteReply {
        // We do not see that search, and the call may delete the last booking that one could find.
        if self.system.properties().is_mapping
            && !self.denials.has_found_period_of(context)
            && self.system.standing(context).await.is_ok_and(|it| it != Standing::NotFound)
        {
            self.denials.record_found(context).await;
        }
        let reply = self.system.cancel(context, key).await;
        if matches!(&reply, WriteReply::Done { result, .. } if result.was_absent)
            && let Err(why) = self.check_denial(context).await
        {
            return WriteReply::NoEffect(why);
        }
        reply
    }

    async fn look_up(&self, context: &Context<'_>) -> Lookup {
        let found = self.system.look_up(context).await;
        match found {
            Lookup::NotFound => {
                return self.check_denial(context).await.map_or_else(Lookup::Unknown, |()| found);
            }
            Lookup::Found(_) | Lookup::Pending(_) | Lookup::Held => {
                self.denials.record_found(context).await;
            }
            _ => {}
        }
        found
    }

    async fn standing(&self, context: &Context<'_>) -> Result<Standing, Fault> {
        let standing = self.system.standing(context).await?;
        match standing {
            Standing::NotFound => self.check_denial(context).await?,
            Standing::Booked(_) | Standing::Ended { .. } | Standing::Other => {
                self.denials.record_found(context).await;
            }
        }
        Ok(standing)
    }

    async fn inspect(&self, context: &Context<'_>) -> Result<Option<InspectedBooking>, Fault> {
        let booking = self.system.inspect(context).await?;
        match booking {
            None => self.check_denial(context).await?,
            Some(_) => self.denials.record_found(context).await,
        }
        Ok(booking)
    }

    async fn describe(&self, reference: &str) -> Result<Option<Details>, Fault> {
        self.system.describe(reference).await
    }
}
