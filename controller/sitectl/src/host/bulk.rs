//! One request for many hosts, and the file in which an operator has seen which they are.

use std::{collections::BTreeMap, path::Path};

use proto::site::{HostRequest, HostSummary, ListHostsRequest, PlannedRequest};
use serde::{Deserialize, Serialize};
use tonic::Code;

use crate::{
    connect::Controller,
    failure::Failure,
    output::{Format, table},
    terminal::{self, LiveLine},
};

/// Bytes of a plan: enough for 100,000 hosts.
const MAX_FILE_BYTES: u64 = 64 << 20;

/// A request, and the hosts that it is for.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plan {
    kind: String,
    withdraw: bool,
    arguments: BTreeMap<String, String>,
    /// How the hosts were found. Those that match later are not part of the plan.
    selector: String,
    hosts: Vec<PlannedHost>,
}

/// A host as it was when the plan was made. The controller refuses a destructive request if it is not so any more.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct PlannedHost {
    name: String,
    machine_id: String,
    state: String,
    instance_id: String,
    tenant: String,
}

#[derive(Serialize)]
struct HostResult {
    #[serde(flatten)]
    host: PlannedHost,
    /// Empty if the request was accepted.
    refusal: String,
}

impl Plan {
    /// For the hosts that a selector matches now.
    pub(super) async fn select(
        controller: &mut Controller,
        selector: String,
        request: HostRequest,
    ) -> Result<Self, Failure> {
        let hosts =
            controller.matching_hosts(&ListHostsRequest { selector: selector.clone(), ..Default::default() }).await?;
        if hosts.is_empty() {
            return Err(Failure::NotFound(format!("no host matches `{selector}`")));
        }
        let planned = |HostSummary { name, machine_id, state, instance_id, tenant, .. }| PlannedHost {
            name,
            machine_id,
            state,
            instance_id,
            tenant,
        };
        let HostRequest { kind, withdraw, arguments, .. } = request;
        let (arguments, hosts) = (arguments.into_iter().collect(), hosts.into_iter().map(planned).collect());
        Ok(Self { kind, withdraw, arguments, selector, hosts })
    }

    pub(super) fn read(file: &Path) -> Result<Self, Failure> {
        let text = types::read_document(file, MAX_FILE_BYTES).map_err(|error| error.to_string());
        text.and_then(|text| serde_json::from_str(&text).map_err(|error| error.to_string()))
            .map_err(|fault| Failure::Usage(format!("cannot read the plan {}: {fault}", file.display())))
    }

    /// Asks for the number of hosts, if the request is destructive.
    pub(super) fn confirm(&self) -> Result<(), Failure> {
        let Some(harm) = harm(&self.kind, self.withdraw) else { return Ok(()) };
        let (hosts, used) = (self.hosts.len(), self.hosts.iter().filter(|host| !host.instance_id.is_empty()).count());
        let warning = format!("{hosts} hosts of `{}`, {used} with an instance: `{}` {harm}", self.selector, self.kind);
        terminal::confirm(&warning, &hosts.to_string())
    }

    /// Makes the request for each host, or only asks. `file` gets the plan for those that accept it.
    pub(super) async fn run(
        self,
        controller: &mut Controller,
        dry_run: bool,
        file: Option<&Path>,
        format: Format,
    ) -> Result<String, Failure> {
        let (results, broken) = self.request_each(controller, dry_run).await;
        let accepted: Vec<_> =
            results.iter().filter(|one| one.refusal.is_empty()).map(|one| one.host.clone()).collect();
        let refused = results.len() - accepted.len();
        let said = format!(
            "{}{}",
            if dry_run { "would be " } else { "" },
            if self.withdraw { "withdrawn" } else { "requested" }
        );
        let mut sum =
            format!("{} {said} for {} of {} hosts, {refused} refused", self.kind, accepted.len(), self.hosts.len());
        let counts = serde_json::json!({"accepted": accepted.len(), "refused": refused, "hosts": results});
        if let (Some(file), None) = (file, &broken) {
            let is_empty = accepted.is_empty();
            let text = Format::Json.answer(&Self { hosts: accepted, ..self }, |_| String::new())?;
            std::fs::write(file, text + "\n")
                .map_err(|error| Failure::Usage(format!("cannot write {}: {error}", file.display())))?;
            if !is_empty {
                sum += &format!("\ncarry it out with `sitectl host request --plan {}`", file.display());
            }
        }
        let row = |HostResult { host, refusal }: &HostResult| {
            let result = if refusal.is_empty() { said.clone() } else { format!("refused: {refusal}") };
            [host.name.clone(), host.state.clone(), host.tenant.clone(), result]
        };
        let text = format.answer(&counts, |_| {
            format!(
                "{}\n\n{sum}",
                table(["HOST", "STATE", "TENANT", "RESULT"], results.iter().map(row).collect(), "no hosts")
            )
        })?;
        match broken {
            Some(failure) if results.is_empty() => Err(failure),
            Some(failure) => terminal::show(&[(terminal::Tone::Plain, text)]).and(Err(failure)),
            None if refused > 0 && !dry_run => Err(Failure::Found(text)),
            None => Ok(text),
        }
    }

    /// Ends early with an error that is not about one host.
    async fn request_each(&self, controller: &mut Controller, dry_run: bool) -> (Vec<HostResult>, Option<Failure>) {
        let (mut results, mut progress) = (Vec::new(), LiveLine::default());
        for (done, host) in self.hosts.iter().enumerate() {
            // Without a terminal, a line for each tenth of a long list.
            let tenths = if self.hosts.len() < 100 { 0 } else { done * 10 / self.hosts.len() };
            let news = if tenths == 0 { String::new() } else { format!("{} % done", tenths * 10) };
            progress.set(&format!("{} of {}: {}", done + 1, self.hosts.len(), host.name), &news);
            let arguments = self.arguments.clone().into_iter().collect();
            let request = HostRequest {
                host: host.machine_id.clone(),
                kind: self.kind.clone(),
                withdraw: self.withdraw,
                arguments,
            };
            let answer = if dry_run || harm(&self.kind, self.withdraw).is_some() {
                let (state, instance_id) = (host.state.clone(), host.instance_id.clone());
                controller
                    .site
                    .request_host_if(PlannedRequest { request: Some(request), state, instance_id, dry_run })
                    .await
            } else {
                controller.site.request_host(request).await
            };
            let refusal = match answer {
                Ok(_) => String::new(),
                Err(status) if matches!(status.code(), Code::FailedPrecondition | Code::NotFound) => {
                    status.message().to_owned()
                }
                Err(status) => return (results, Some(controller.failure()(status))),
            };
            results.push(HostResult { host: host.clone(), refusal });
        }
        (results, None)
    }
}

/// What a request destroys, if it cannot be undone.
pub(super) fn harm(kind: &str, withdraw: bool) -> Option<&'static str> {
    match kind {
        _ if withdraw => None,
        "force_delete" => Some("deletes all records at once, also of an instance, and cleans nothing"),
        "decommission" => Some("reinstalls DPUs, resets BMCs to factory settings, and deletes their logins"),
        "reset" => Some("starts the lifecycle again, with restarts and a new set-up"),
        _ => None,
    }
}
