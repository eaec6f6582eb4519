//! One request for many hosts, and the file in which an operator has seen which they are.

use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    ops::Not,
    path::Path,
};

use proto::site::{HostRef, HostRequest, HostSummary, ListHostsRequest, PlannedRequest};
use serde::{Deserialize, Serialize};
use tonic::Code;

use super::{
    harm::{harm, rented},
    leftovers::warn_of_leftovers,
    withdrawal::{only_if_open, says_nothing_is_open},
};
use crate::{
    connect::Controller,
    failure::Failure,
    instance::{Consent, ask, names_of},
    output::{Format, table},
    terminal::{self, LiveLine},
};

/// Bytes of a plan: enough for 100,000 hosts.
const MAX_FILE_BYTES: u64 = 64 << 20;
/// Hosts without an instance that are listed before a request is made. All others are.
const MAX_FREE_LISTED: usize = 20;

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
    /// It was read from a file, so somebody has agreed to these hosts and tenants before.
    #[serde(skip)]
    is_from_file: bool,
    /// The verb that carries it out, unless that is `request`.
    #[serde(skip)]
    verb: Option<&'static str>,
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
    /// The host has no request to withdraw.
    #[serde(skip_serializing_if = "Not::not")]
    nothing_open: bool,
}

/// What of a host has to be as planned for the request to be made.
#[derive(Clone, Copy)]
enum Condition {
    None,
    Instance,
    StateAndInstance,
}

/// The results so far, and the error that ended the requests early and is not about one host.
type Outcome = (Vec<HostResult>, Option<Failure>);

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
        let HostRequest { kind, withdraw, mut arguments, .. } = request;
        // Work on many hosts starts none that is off on purpose. A controller that shows no power refuses the argument.
        if kind == fleet::RequestKind::Maintenance.to_string() && hosts.iter().any(|host| !host.power.is_empty()) {
            arguments.entry(app::power::IN_BULK.to_owned()).or_insert_with(|| "true".to_owned());
        }
        let (arguments, hosts) = (arguments.into_iter().collect(), hosts.into_iter().map(planned).collect());
        Ok(Self { kind, withdraw, arguments, selector, hosts, is_from_file: false, verb: None })
    }

    pub(super) fn read(file: &Path) -> Result<Self, Failure> {
        let text = types::read_document(file, MAX_FILE_BYTES).map_err(|error| error.to_string());
        text.and_then(|text| serde_json::from_str::<Self>(&text).map_err(|error| error.to_string()))
            .map(|plan| Self { is_from_file: true, ..plan })
            .map_err(|fault| Failure::Usage(format!("cannot read the saved selection {}: {fault}", file.display())))
    }

    pub(super) fn kind(&self) -> &str {
        &self.kind
    }

    /// Returns what messages call the request.
    fn title(&self) -> &str {
        self.verb.unwrap_or(self.kind.as_str())
    }

    pub(super) fn for_verb(self, verb: &'static str) -> Self {
        Self { verb: Some(verb), ..self }
    }

    pub(super) fn check_none_rented(&self) -> Result<(), Failure> {
        match self.hosts.iter().find(|host| !host.instance_id.is_empty()) {
            Some(host) => Err(rented(&host.name, &host.tenant)),
            None => Ok(()),
        }
    }

    fn request_for(&self, host: String) -> HostRequest {
        let arguments = self.arguments.clone().into_iter().collect();
        HostRequest { host, kind: self.kind.clone(), withdraw: self.withdraw, arguments }
    }

    /// Only finds out which hosts would accept the request. `file` gets the plan for those.
    pub(super) async fn try_out(
        self,
        controller: &mut Controller,
        file: Option<&Path>,
        format: Format,
    ) -> Result<String, Failure> {
        let outcome = self.request_each(controller, true, Condition::StateAndInstance, &[]).await;
        self.report(outcome, true, file, format)
    }

    /// Says whom the request hits, asks a person, and makes it. What somebody has agreed to, now or by a plan's file,
    /// is requested for no other host and no other tenant.
    pub(super) async fn carry_out(
        self,
        controller: &mut Controller,
        consent: Consent,
        format: Format,
    ) -> Result<String, Failure> {
        let harm = harm(&self.request_for(String::new()));
        let needs_plan = harm.is_some_and(|harm| harm.needs_plan);
        let asks = !self.withdraw && (consent.is_needed() || (needs_plan && !consent.yes));
        let condition = if needs_plan { Condition::StateAndInstance } else { Condition::Instance };
        let mut trial = Vec::new();
        if asks || harm.is_some() {
            trial = match self.request_each(controller, true, condition, &[]).await {
                (_, Some(failure)) if asks => return Err(failure),
                (trial, _) => trial,
            };
            let refuses = |place: usize| trial.get(place).is_some_and(|one| !one.refusal.is_empty());
            let hit: Vec<_> = self.hosts.iter().enumerate().filter(|(at, _)| !refuses(*at)).map(|(_, it)| it).collect();
            for host in &hit {
                warn_of_leftovers(controller, &self.request_for(host.machine_id.clone())).await;
            }
            let warning = self.announce(controller, &hit, harm.map_or("is requested", |harm| harm.text)).await;
            if !asks {
                terminal::warn(&warning);
            } else if !hit.is_empty() || !terminal::is_interactive() {
                ask(controller, warning, &hit.len().to_string()).await?;
            }
        }
        let is_agreed = asks || (self.is_from_file && harm.is_some());
        let (condition, shown) =
            (if is_agreed { condition } else { Condition::None }, if asks { &trial[..] } else { &[] });
        let outcome = self.request_each(controller, false, condition, shown).await;
        self.report(outcome, false, None, format)
    }

    /// Lists the hosts that the request hits on standard error, and returns the sentence that sums them up.
    async fn announce(&self, controller: &mut Controller, hit: &[&PlannedHost], effect: &str) -> String {
        let (used, free): (Vec<&PlannedHost>, Vec<_>) = hit.iter().copied().partition(|it| !it.instance_id.is_empty());
        // Without their names, the instances are still listed.
        let names = names_of(controller, used.iter().map(|host| host.instance_id.clone()).collect()).await;
        let names = names.unwrap_or_default();
        let row = |host: &&PlannedHost| {
            let name = names.get(&host.instance_id).cloned().unwrap_or_default();
            [host.name.clone(), host.state.clone(), host.tenant.clone(), name, host.instance_id.clone()]
        };
        let rows = free.iter().take(MAX_FREE_LISTED).chain(&used).map(row).collect();
        let mut text = table(["HOST", "STATE", "TENANT", "INSTANCE", "ID"], rows, "no host would accept it");
        if free.len() > MAX_FREE_LISTED {
            text += &format!("\nand {} more without an instance", free.len() - MAX_FREE_LISTED);
        }
        let _ = writeln!(io::stderr(), "{text}");
        let (hit, all, used) = (hit.len(), self.hosts.len(), used.len());
        format!("{hit} of {all} hosts of `{}`, {used} with an instance: `{}` {effect}", self.selector, self.title())
    }

    /// The answer of the command. `file` gets the plan for the hosts that have accepted.
    fn report(self, outcome: Outcome, dry_run: bool, file: Option<&Path>, format: Format) -> Result<String, Failure> {
        let (results, broken) = outcome;
        let accepted: Vec<_> =
            results.iter().filter(|one| one.refusal.is_empty()).map(|one| one.host.clone()).collect();
        let refused = results.len() - accepted.len();
        let said = format!(
            "{}{}",
            if dry_run { "would be " } else { "" },
            if self.withdraw { "withdrawn" } else { "requested" }
        );
        let unaffected = results.iter().filter(|one| one.nothing_open).count();
        let affected = accepted.len() - unaffected;
        let mut sum =
            format!("{} {said} for {affected} of {} hosts, {refused} refused", self.title(), self.hosts.len());
        if unaffected > 0 {
            sum += &format!(", {unaffected} with nothing open");
        }
        let mut counts = serde_json::json!({"accepted": accepted.len(), "refused": refused, "hosts": results});
        if self.withdraw {
            counts["withdrawn"] = affected.into();
        }
        if let (Some(file), None) = (file, &broken) {
            let verb = self.verb.unwrap_or("request");
            let is_empty = accepted.is_empty();
            let text = Format::Json.answer(&Self { hosts: accepted, ..self }, |_| String::new())?;
            std::fs::write(file, text + "\n")
                .map_err(|error| Failure::Usage(format!("cannot write {}: {error}", file.display())))?;
            if !is_empty {
                sum += &format!("\ncarry it out with `sitectl host {verb} --plan {}`", file.display());
            }
        }
        let row = |HostResult { host, refusal, nothing_open }: &HostResult| {
            let result = if *nothing_open {
                "nothing open".to_owned()
            } else if refusal.is_empty() {
                said.clone()
            } else {
                format!("refused: {refusal}")
            };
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

    /// Hosts that have refused in the `trial`, which has the order of the plan, are left out with that refusal.
    async fn request_each(
        &self,
        controller: &mut Controller,
        dry_run: bool,
        condition: Condition,
        trial: &[HostResult],
    ) -> Outcome {
        // The first call would name the site in the middle of the line of progress.
        terminal::announce_site();
        let (mut results, mut progress) = (Vec::new(), LiveLine::default());
        for (done, host) in self.hosts.iter().enumerate() {
            // Without a terminal, a line for each tenth of a long list.
            let tenths = if self.hosts.len() < 100 { 0 } else { done * 10 / self.hosts.len() };
            let news = if tenths == 0 { String::new() } else { format!("{} % done", tenths * 10) };
            progress.set(&format!("{} of {}: {}", done + 1, self.hosts.len(), host.name), &news);
            if let Some(tried) = trial.get(done).filter(|tried| !tried.refusal.is_empty()) {
                results.push(HostResult { host: host.clone(), refusal: tried.refusal.clone(), nothing_open: false });
                continue;
            }
            let answer = self.request_one(controller, host, dry_run, condition).await;
            let nothing_open = answer.as_ref().is_err_and(says_nothing_is_open);
            let refusal = match answer {
                Ok(()) => String::new(),
                Err(_) if nothing_open => String::new(),
                Err(status) if matches!(status.code(), Code::FailedPrecondition | Code::NotFound) => {
                    status.message().to_owned()
                }
                Err(status) => return (results, Some(controller.failure()(status))),
            };
            results.push(HostResult { host: host.clone(), refusal, nothing_open });
        }
        (results, None)
    }

    async fn request_one(
        &self,
        controller: &mut Controller,
        host: &PlannedHost,
        dry_run: bool,
        condition: Condition,
    ) -> tonic::Result<()> {
        let request = only_if_open(self.request_for(host.machine_id.clone()));
        let state = match condition {
            Condition::None if !dry_run => return controller.site.request_host(request).await.map(drop),
            Condition::StateAndInstance => host.state.clone(),
            // The controller compares both, so it is given the present state.
            Condition::None | Condition::Instance => {
                let now = controller.site.get_host(HostRef { host: host.machine_id.clone() }).await?;
                now.into_inner().summary.unwrap_or_default().state
            }
        };
        let planned = PlannedRequest { request: Some(request), state, instance_id: host.instance_id.clone(), dry_run };
        controller.site.request_host_if(planned).await.map(drop)
    }
}
