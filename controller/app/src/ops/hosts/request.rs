//! Operators' requests for a host, which the rules carry out.

use fleet::{HostRecord, Request, RequestKind, UpdateSlot};
use proto::site;
use types::Timestamp;

use super::{
    arguments::{check_arguments, signature_of},
    request_refusal::refusal,
};
use crate::{
    facts,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::OpError,
    },
};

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
        if request.withdraw {
            tx.remove_request(&host.id, wanted.kind).await?;
        } else {
            let mut asked = Request { kind: wanted.kind, at: Timestamp::now(), author: caller.name(), arguments };
            if let Some(why) = refusal(&self.queries, &record, &asked) {
                return Err(OpError::FailedPrecondition(format!("{} {why}", host.name)));
            }
            if asked.kind == RequestKind::CustomIpxe {
                asked = self.reinstallation(&record, asked)?;
            }
            if asked.kind == RequestKind::MachineValidation {
                self.note_validation_request(&mut tx, &record, &asked).await?;
            }
            // An update that is requested again keeps its slot.
            if let Some(slot) = record.request(asked.kind).and_then(UpdateSlot::of) {
                asked = slot.note_in(asked);
            }
            tx.put_request(&host.id, &asked).await?;
        }
        crate::network::renew_for_site_image(&mut tx, &record, Timestamp::now()).await?;
        if plan.is_some_and(|plan| plan.dry_run) {
            return Ok(());
        }
        let did = if request.withdraw { "withdrew the request" } else { "requested" };
        tx.describe(format!("{did} {}{operation}", wanted.kind));
        tx.commit().await
    }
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
