//! The table `[health]`: a `GET` that shows whether the system is up before a write is sent.
//!
//! A gateway answers 502 both for a system that is down and for one that has died after booking. So
//! every write during an outage would have an unknown outcome, and without lookups need a person.

use super::document::{MappingError, NodeContent, TomlNode};
use super::login::Token;
use super::request::RequestTemplate;
use super::uses::UsedVariables;
use super::{Mapping, RestBookingSystem, report_build_failure};
use crate::booking::adapter::Fault;
use crate::booking::transcript;

/// The request concerns no booking, so its expressions have only the `credentials`.
pub(super) fn read(
    node: TomlNode,
    credentials: &[&str],
    uses: &mut UsedVariables,
) -> Result<RequestTemplate, MappingError> {
    let mut table = node.into_strict_table(&["path", "query"])?;
    let get = TomlNode { place: table.place.clone(), content: NodeContent::Scalar("GET".into()) };
    table.fields.insert("method".into(), get);
    RequestTemplate::read(&mut table, credentials, uses)
}

impl Mapping {
    pub(crate) const fn has_health(&self) -> bool {
        self.health.is_some()
    }
}

impl RestBookingSystem {
    /// Sends the request, if the file has one. An outage gives the fault of a refused connection, so
    /// the engine and the circuit breaker treat both alike.
    pub(super) async fn send_health_check(
        &self,
        token: Option<&Token>,
        trace: &str,
    ) -> Result<(), Fault> {
        let Some(health) = &self.mapping.health else { return Ok(()) };
        let request = health
            .build(&self.client, &self.mapping.headers, &self.credentials(token), trace)
            .map_err(|error| report_build_failure(&error))?;
        let cause = match self.client.send_for_status(request).await.map_err(Fault::from) {
            Ok(status @ (429 | 500..)) => format!("status {status}"),
            Ok(status @ 300..) => {
                transcript::record_unproven(format_args!(
                    "[health] gets status {status}, which counts as up. If a gateway sends it and \
                     not your system, an outage goes unnoticed"
                ));
                return Ok(());
            }
            Ok(_) => return Ok(()),
            Err(why @ (Fault::TimedOut | Fault::Disconnected(_))) => why.to_string(),
            Err(why) => return Err(why),
        };
        Err(Fault::NoConnection(Some(format!("[health] of BOOKING_MAPPING failed: {cause}"))))
    }
}
