//! Operators' requests for a host, which the rules carry out.

use fleet::{HostRecord, Request, RequestKind, UpdateSlot};
use proto::site;
use store::Tx;
use types::Timestamp;

use super::{
    arguments::{check_arguments, signature_of},
    power::{complete_power_request, withdrawal_refusal},
    request_refusal::refusal,
};
use crate::{
    facts,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
        instances::open_requests::end_for_stop,
    },
};

/// With this argument, a withdrawal is refused if the host has no such request. Without it, that is no error.
pub const MUST_BE_OPEN: &str = "must_be_open";
/// That refusal ends with these words.
pub const NOTHING_OPEN: &str = "has no such request open";

impl Operations {
    /// Stores or withdraws a request. With a `plan`, only if the host is still as that says.
    pub async fn request_host(
        &self,
        caller: &Caller,
        request: site::HostRequest,
        plan: Option<&site::PlannedRequest>,
    ) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let wanted = signature_of("request", &request.kind, facts::REQUESTS)?;
        let arguments = check_arguments(request.arguments)?;
        let operation = arguments.get("operation").map(|operation| format!(": {operation}")).unwrap_or_default();
        if !request.withdraw {
            wanted.check("request", &arguments).map_err(|error| OpError::InvalidArgument(error.to_string()))?;
        }
        let mut tx = self.begin_even_if_paused(caller).await?;
        let host = crate::ops::names::stored_host(&mut tx, &request.host).await?;
        let record = tx.host_record(&host.id).await?;
        if let Some(plan) = plan {
            check_plan(plan, &record)?;
        }
        // A failed host is retried by its rules, and any other at the step that has refused it.
        if wanted.kind == RequestKind::Retry && !request.withdraw && record.life.failure.is_none() {
            let orders = self.ask_again(&mut tx, &record).await?;
            if !orders.is_empty() {
                tx.describe(format!("requested retry: {}", orders.join(", ")));
                return if plan.is_some_and(|plan| plan.dry_run) { Ok(()) } else { tx.commit().await };
            }
        }
        if request.withdraw {
            let is_in_bulk = arguments.get(crate::power::IN_BULK).is_some_and(|value| value == "true");
            if wanted.kind == RequestKind::Maintenance
                && let Some(why) = withdrawal_refusal(&record, is_in_bulk)
            {
                return Err(OpError::FailedPrecondition(format!("{} {why}", host.name)));
            }
            if record.request(wanted.kind).is_some() {
                tx.remove_request(&host.id, wanted.kind).await?;
            } else if arguments.get(MUST_BE_OPEN).is_some_and(|value| value == "true") {
                return Err(OpError::FailedPrecondition(format!("{} {NOTHING_OPEN}", host.name)));
            }
        } else {
            let at = record.time_for_request(Timestamp::now());
            let mut asked = Request { kind: wanted.kind, at, author: caller.name(), arguments };
            if let Some(why) = refusal(&self.queries, &record, &asked) {
                return Err(OpError::FailedPrecondition(format!("{} {why}", host.name)));
            }
            if asked.kind == RequestKind::CustomIpxe {
                asked = self.reinstallation(&record, asked)?;
            }
            if asked.kind == RequestKind::MachineValidation {
                self.note_validation_request(&mut tx, &record, &asked).await?;
            }
            if asked.kind == RequestKind::Maintenance {
                asked = complete_power_request(&mut tx, caller, &record, asked).await?;
            }
            // An update that is requested again keeps its slot.
            if let Some(slot) = record.request(asked.kind).and_then(UpdateSlot::of) {
                asked = slot.note_in(asked);
            }
            tx.put_request(&host.id, &asked).await?;
            note_interruption(&mut tx, &record, &asked).await?;
        }
        crate::network::renew_for_site_image(&mut tx, &record, Timestamp::now()).await?;
        if plan.is_some_and(|plan| plan.dry_run) {
            return Ok(());
        }
        let did = if request.withdraw { "withdrew the request" } else { "requested" };
        if let Some(instance) = &record.instance {
            tx.tell_tenant(
                &instance.tenant,
                format!("instance {}: {did} {}{operation}", instance.id_and_name(), wanted.kind),
            );
        }
        tx.describe(format!("{did} {}{operation}", wanted.kind));
        tx.commit_if_changed().await
    }
}

/// Adds a request that interrupts the host's instance to that instance's history.
async fn note_interruption(tx: &mut Tx, record: &HostRecord, asked: &Request) -> Result<(), OpError> {
    let Some(instance) = &record.instance else { return Ok(()) };
    let now = Timestamp::now();
    let leaves_off = crate::power::Order::read(record, asked).is_some_and(|order| order.keeps_stopped(record));
    let what = match (asked.kind, asked.argument("operation")) {
        (RequestKind::Maintenance, _) if leaves_off => return Ok(()),
        (RequestKind::Maintenance, Some("power_off")) => {
            end_for_stop(tx, instance).await?;
            "stop"
        }
        (RequestKind::Maintenance, Some("power_on")) => "start",
        (RequestKind::Maintenance, Some("power_cycle")) | (RequestKind::InstanceReboot, _) => "restart",
        (RequestKind::CustomIpxe, _) => "reinstallation",
        (RequestKind::HostReprovision | RequestKind::DpuReprovision, _) if asked.is_approved() => "update",
        (RequestKind::ForceDelete, _) => "deletion",
        _ => return Ok(()),
    };
    let cause = format!("{what} requested by the site's operators");
    Ok(tx.note_instance(instance, &cause, "an operator", now).await?)
}

/// Refuses a request for a host that is not as it was when somebody agreed to it.
fn check_plan(plan: &site::PlannedRequest, record: &HostRecord) -> Result<(), OpError> {
    let instance = record.instance.as_ref().map(|instance| instance.id.to_string()).unwrap_or_default();
    let change = match &record.life.state {
        state if state.as_str() != plan.state => format!("has gone to {state}"),
        _ if instance != plan.instance_id => "has got or lost an instance".to_owned(),
        _ => return Ok(()),
    };
    Err(OpError::FailedPrecondition(format!("{} {change} since the plan was made", record.host.name)))
}
