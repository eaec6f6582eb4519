//! Operators' requests for a host, which the rules carry out.

use std::collections::BTreeMap;

use fleet::{Dpu, HostRecord, Request, RequestKind};
use proto::site;
use types::Timestamp;

use super::{
    arguments::{check_arguments, signature_of},
    caller::{Caller, Permission},
    context::Operations,
    error::OpError,
};
use crate::facts;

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
        if !request.withdraw {
            wanted.check("request", &arguments).map_err(|error| OpError::InvalidArgument(error.to_string()))?;
        }
        let mut tx = self.begin_even_if_paused(caller).await?;
        let host = tx.find_host(&request.host).await?;
        if let Some(plan) = plan {
            check_plan(plan, &tx.host_record(&host.id).await?)?;
        }
        if request.withdraw {
            tx.remove_request(&host.id, wanted.kind).await?;
        } else {
            let record = tx.host_record(&host.id).await?;
            if let Some(why) = self.why_ineffective(&record, wanted.kind, &arguments) {
                return Err(OpError::FailedPrecondition(format!("{} {why}", host.name)));
            }
            let asked = Request { kind: wanted.kind, at: Timestamp::now(), author: caller.name(), arguments };
            if asked.kind != RequestKind::ForceDelete && self.queries.never_serves(&record, &asked) {
                let (name, state, kind) = (&host.name, &record.life.state, asked.kind);
                return Err(OpError::FailedPrecondition(format!(
                    "{name} is in {state}, from where the rules do no `{kind}`"
                )));
            }
            tx.put_request(&host.id, &asked).await?;
        }
        if plan.is_some_and(|plan| plan.dry_run) {
            return Ok(());
        }
        let did = if request.withdraw { "withdrew the request" } else { "requested" };
        tx.describe(format!("{did} {}", wanted.kind));
        tx.commit().await
    }

    /// Why a request would have no effect on the host.
    fn why_ineffective(
        &self,
        record: &HostRecord,
        kind: RequestKind,
        arguments: &BTreeMap<String, String>,
    ) -> Option<String> {
        match kind {
            RequestKind::Retry if record.life.failure.is_none() => {
                Some(format!("has no recorded failure to retry from: it is in state {}", record.life.state))
            }
            RequestKind::CustomIpxe if record.instance.is_none() => {
                Some("has no instance that could boot into an iPXE script".to_owned())
            }
            RequestKind::DpuReprovision => {
                let is = |dpu: &Dpu, name: &str| dpu.name == name || dpu.id.as_str() == name;
                let mut named = arguments.get("dpus")?.split(',');
                let unknown = named.find(|name| !record.dpus.iter().any(|dpu| is(dpu, name)))?;
                let known: Vec<&str> = record.dpus.iter().map(|dpu| dpu.name.as_str()).collect();
                Some(format!("has no DPU `{}`{}", unknown.escape_default(), types::did_you_mean(unknown, &known)))
            }
            RequestKind::Reset => {
                let why = self.queries.ignores(record, |requests, asked| requests.reset = asked)?;
                Some(format!("cannot be reset: {why}"))
            }
            RequestKind::Decommission => {
                let (oob, bmc) = facts::unknown_macs(record);
                let of = |what: &str, names: Vec<String>| {
                    (!names.is_empty()).then(|| format!("{what} of {}", names.join(", ")))
                };
                let unknown = [of("out-of-band MACs", oob), of("BMC MACs", bmc)].into_iter().flatten();
                let unknown = unknown.collect::<Vec<_>>().join(" and ");
                (!unknown.is_empty()).then(|| {
                    format!(
                        "cannot be decommissioned, since DHCP could not be stopped for all its MACs: the site file \
                         lacks the {unknown} (`oob_macs`, `oob_mac`, `bmc.mac`)"
                    )
                })
            }
            // Otherwise it would end a later wait at once.
            RequestKind::ManualUpgradeDone => {
                let why = self.queries.ignores(record, |requests, asked| requests.manual_upgrade_done = asked)?;
                Some(format!("waits for no upgrade by hand: {why}"))
            }
            _ => None,
        }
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
