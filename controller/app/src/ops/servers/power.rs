//! Stops and starts servers. This module only stores a maintenance request; the rules switch the power.
//!
//! # Invariant
//!
//! A request is stored only while the rules of the host's state read it, and it never replaces an approved request that
//! was made during this instance's life.
//!
//! # The failure that it prevents
//!
//! A request that no rule reads would wait, and switch the host off at some later time. A host has only one maintenance
//! request, so a tenant's could overwrite the one that an operator's work depends on.
//!
//! # Order of steps
//!
//! 1. Find the server among those that the caller sees, and read it again in the transaction.
//! 2. Refuse if it is being released, if its host is busy, or if the rules are too old to follow the power state.
//! 3. For a stop, drop an open restart, which would power the server on again.
//! 4. Store the request, unless it is pending already or would stop a server that is off.

use fleet::{Request, RequestKind};
use proto::tenants::{Server, ServerRef};
use types::Timestamp;

use super::find::find_server;
use crate::{
    findings::OPERATOR_STOP,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::DetailedError,
        error::OpError,
        instances::{
            lookup::known_instance,
            open_requests::{end_for_stop, pending_maintenance},
        },
        reason::Reason,
        tenant_name::TenantFilter,
    },
    status::power::Power,
};

impl Operations {
    /// Stores the request to power a server on or off, which the rules carry out. A repeat changes nothing.
    pub async fn set_server_power_detailed(
        &self,
        caller: &Caller,
        request: &ServerRef,
        is_on: bool,
    ) -> Result<Server, DetailedError> {
        caller.require(Permission::ManageInstances)?;
        let cache = self.store.cached().await?;
        let id = find_server(&cache, caller, &TenantFilter::from_request(&request.tenant), &request.server)?.id;
        let mut tx = self.begin(caller).await?;
        let now = Timestamp::now();
        let instance = known_instance(&mut tx, caller, id).await?;
        let record = tx.host_record(&instance.host).await?;
        let rules = self.queries.rules().of(&record);
        let state = &record.life.state;
        let operation = if is_on { "power_on" } else { "power_off" };

        if instance.deletion_requested_at.is_some() {
            return Err(OpError::FailedPrecondition("the instance is being deleted".to_owned()).into());
        }
        let pending = pending_maintenance(&record, &instance);
        let is_other_pending = pending.is_some_and(|pending| pending.argument("operation") != Some(operation));
        if is_other_pending || !rules.own_arms_read(state, "requests.maintenance_approved") {
            let why = "the site works on the instance's host: try again later";
            return Err(OpError::FailedPrecondition(why.to_owned()).because(Reason::TryAgain).into());
        }
        if !rules.own_arms_read(state, rules::Bmc::power.name()) {
            let why = "the instance cannot be stopped or started until the site's operators have run \
                       `sitectl rules upgrade`";
            return Err(OpError::FailedPrecondition(why.to_owned()).into());
        }

        let drops_restart = !is_on && end_for_stop(&mut tx, &instance).await?;
        let stops_stopped_server = !is_on && Power::of(&record, &rules, now) == Power::Off;
        if !drops_restart && (pending.is_some() || stops_stopped_server) {
            drop(tx);
        } else {
            let cause = if is_on { "start requested" } else { "stop requested" };
            let at = record.time_for_request(Timestamp::now());
            tx.put_request(&instance.host, &approved_maintenance(caller, operation, at)).await?;
            tx.remove_finding(&instance.host, OPERATOR_STOP.id()).await?;
            tx.note_instance(&instance, cause, &caller.to_string(), now).await?;
            tx.describe_for(&instance.tenant, format!("instance {id}: {cause}"));
            tx.commit().await?;
        }
        self.server_detailed(caller, &ServerRef { server: id.to_string(), tenant: instance.tenant }).await
    }
}

/// Builds a maintenance request that does not wait for the tenant's approval, since it is made on the tenant's behalf.
fn approved_maintenance(caller: &Caller, operation: &str, now: Timestamp) -> Request {
    let arguments = [("operation".to_owned(), operation.to_owned()), ("approved".to_owned(), "true".to_owned())];
    Request { kind: RequestKind::Maintenance, at: now, author: caller.name(), arguments: arguments.into() }
}
