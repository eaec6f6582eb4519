//! Events and facts that operators, observers and hosts report.

use std::collections::BTreeMap;

use fleet::{Event, EventKind, Finding, HostRecord};
use proto::{MachineId, site};
use store::Tx;
use types::Timestamp;

use super::{
    arguments::{check_arguments, signature_of},
    work::order_asking_for,
};
use crate::{
    act, facts,
    ops::{
        caller::{Caller, Permission, Role},
        context::Operations,
        error::OpError,
        evidence::{
            dhcp_evidence::{record_dhcp_suppressed, record_dhcp_unused},
            results::record_result,
            waiver::waive_wipe,
        },
        fields::check_length,
    },
    rule_packs::RuleQueries,
};

/// Limit for the name of an event, in bytes.
const MAX_KIND_BYTES: usize = 128;

impl Operations {
    /// Records an event, or a fact if its kind has a dot.
    ///
    /// # Errors
    /// [`OpError::StaleEvent`] if its argument `run` is not the version of the host's state.
    pub async fn report_event(&self, caller: &Caller, event: site::HostEvent) -> Result<(), OpError> {
        caller.require(Permission::ReportEvents)?;
        let mut arguments = check_arguments(event.arguments)?;
        check_length("kind", &event.kind, MAX_KIND_BYTES)?;
        if matches!(caller.role(), Role::Service(scope) if !scope.observes) && !event.kind.starts_with("dpu.dpf_") {
            return Err(OpError::PermissionDenied(format!("{caller} may report only what DPF says of DPUs")));
        }
        let now = Timestamp::now();
        // Machines and observers report what has happened, also during a pause. An operator's event can wait.
        let mut tx = match caller.author() {
            Some(_) => self.begin(caller).await?,
            None => self.begin_even_if_paused(caller).await?,
        };
        let host = match (tx.find_host(&event.host).await, caller.role()) {
            // A machine must not find out which hosts exist.
            (Err(_), Role::Machine(_)) => {
                return Err(OpError::PermissionDenied(format!("{caller} may not speak of another host")));
            }
            (found, _) => found?,
        };
        caller.authorize_for(&host.id)?;
        if let Some(run) = arguments.remove("run") {
            let life = tx.life(&host.id).await?;
            if run != life.version.to_string() {
                let state = life.state.to_string();
                let run = types::excerpt(&run);
                return Err(OpError::StaleEvent { host: host.name, state, version: life.version, run });
            }
        }
        let machine = match arguments.remove("dpu") {
            Some(name) => {
                let dpu = tx.find_dpu(&name).await?;
                if dpu.host != host.id {
                    return Err(OpError::InvalidArgument(format!("host `{}` has no DPU `{name}`", host.name)));
                }
                dpu.id
            }
            None => host.id.clone(),
        };
        // Names with a dot are facts.
        let known =
            if event.kind.contains('.') { None } else { Some(signature_of("event", &event.kind, facts::EVENTS)?) };
        let own = [EventKind::WorkDone, EventKind::WorkFailed, EventKind::DhcpSuppressed, EventKind::DhcpUnused];
        if matches!(caller.role(), Role::Machine(_)) && known.is_none_or(|event| own.contains(&event.kind)) {
            let error = format!("{caller} may not report `{}`: observers do", event.kind.escape_default());
            return Err(OpError::PermissionDenied(error));
        }
        if let Some(known) = known {
            known.check("event", &arguments).map_err(|error| OpError::InvalidArgument(error.to_string()))?;
        }
        let waives = self.has_boot_service() && known.is_some_and(|event| says_cleaned(event.kind, &arguments));
        if waives {
            let record = tx.host_record(&host.id).await?;
            waive_wipe(&mut tx, caller, &record, now).await?;
        }
        match known.map(|event| event.kind) {
            Some(EventKind::DhcpUnused) if !matches!(caller.role(), Role::Operator | Role::Anybody) => {
                return Err(OpError::PermissionDenied(format!("{caller} may not report `dhcp_unused`: operators do")));
            }
            Some(kind) if own.contains(&kind) => {
                let record = tx.host_record(&host.id).await?;
                match kind {
                    EventKind::DhcpSuppressed => record_dhcp_suppressed(&mut tx, &record, &arguments, now).await?,
                    EventKind::DhcpUnused => record_dhcp_unused(&mut tx, &record, &arguments, now).await?,
                    _ => end_work(&mut tx, caller, &record, &machine, &arguments, now).await?,
                }
            }
            Some(kind) => {
                record_event(&mut tx, &self.queries, caller, &machine, &Event { kind, at: now, arguments }).await?;
            }
            None => {
                let order = arguments.remove("order");
                let finding = reported_fact(&event.kind, &arguments, machine == host.id, now)?;
                let order = match order {
                    Some(order) => Some(order_asking_for(&mut tx, &order, &finding.name, &host.id, &machine).await?),
                    None => None,
                };
                record_result(&mut tx, &machine, &finding, order.as_ref()).await?;
            }
        }
        tx.describe(format!("reported {}{}", event.kind, if waives { ", which waives the wipe" } else { "" }));
        tx.commit().await
    }
}

/// Whether an event ends a cleaning as done.
fn says_cleaned(kind: EventKind, arguments: &BTreeMap<String, String>) -> bool {
    match kind {
        EventKind::Cleaned => arguments.get("failed").is_none_or(|failed| failed != "true"),
        EventKind::WorkDone => arguments.get("action").is_some_and(|action| act::is_cleaning(action)),
        _ => false,
    }
}

/// Records an event. One that is the result of the discovery image's open order ends that order. A result that
/// nobody waits for is refused: it would count for work that was never done.
async fn record_event(
    tx: &mut Tx,
    queries: &RuleQueries,
    caller: &Caller,
    machine: &MachineId,
    event: &Event,
) -> Result<(), OpError> {
    let record = tx.record_of_machine(machine).await?;
    let is_read = match event.kind {
        EventKind::Discovered => true,
        EventKind::Booted => *machine != record.host.id,
        _ => *machine == record.host.id,
    };
    if !is_read {
        let error = if *machine == record.host.id { "needs the argument `dpu`" } else { "is not an event of a DPU" };
        return Err(OpError::InvalidArgument(format!("event `{}` {error}", event.kind)));
    }
    if event.kind == EventKind::UpgradeFailed && !reads_failed_update(&queries.rules().of(&record), &record) {
        let name = &record.host.name;
        let state = &record.life.state;
        return Err(OpError::FailedPrecondition(format!("{name} waits for no firmware update in state {state}")));
    }
    let is_result = matches!(event.kind, EventKind::Cleaned | EventKind::Validated);
    // An operator need not wait until the order is offered.
    let is_wanted = || {
        !matches!(caller.role(), Role::Machine(_))
            && queries.image_task(&record).and_then(act::event_of_task) == Some(event.kind)
    };
    match act::image_order(&record, machine).filter(|(_, task)| act::event_of_task(*task) == Some(event.kind)) {
        Some((order, _)) if event.says_failed() => {
            act::work_has_failed(tx, order, &format!("the event `{}` says so", event.kind), event.at).await
        }
        Some((order, _)) => act::work_is_done(tx, order, event.at).await,
        None if is_result && !is_wanted() => {
            let name = &record.host.name;
            let kind = event.kind;
            return Err(OpError::FailedPrecondition(format!("{name} has no open work order whose result is `{kind}`")));
        }
        None => tx.put_event(machine, event).await,
    }
    .map_err(OpError::Store)
}

/// Whether the rules read the report of a failed update: in the host's state, or by its age in any state.
fn reads_failed_update(rules: &rules::RuleSet, record: &HostRecord) -> bool {
    rules.state_reads(&record.life.state, "firmware.failed_since_state_change")
        || rules.states().any(|state| rules.state_reads(state, "firmware.failure_age"))
}

/// A fact that an observer reports by its name, with the argument `value`, for a machine that can have it.
fn reported_fact(
    name: &str,
    arguments: &BTreeMap<String, String>,
    of_host: bool,
    now: Timestamp,
) -> Result<Finding, OpError> {
    let of_dpu = act::is_of_dpu(name);
    if of_dpu == of_host {
        let error = if of_dpu { "needs the argument `dpu`" } else { "is not a fact of a DPU" };
        return Err(OpError::InvalidArgument(format!("fact `{name}` {error}")));
    }
    let Some(value) = arguments.get("value") else {
        return Err(OpError::InvalidArgument(format!("fact `{name}` needs the argument `value`")));
    };
    if let Some(other) = arguments.keys().find(|other| *other != "value") {
        let error = format!("fact `{name}` has no argument `{}`", other.escape_default());
        return Err(OpError::InvalidArgument(error));
    }
    facts::finding_of(name, value, now).map_err(|error| OpError::InvalidArgument(error.to_string()))
}

/// Ends work of the host's current state: as done, or as failed if there is a reason.
async fn end_work(
    tx: &mut Tx,
    caller: &Caller,
    record: &HostRecord,
    machine: &MachineId,
    arguments: &BTreeMap<String, String>,
    now: Timestamp,
) -> Result<(), OpError> {
    let action = arguments.get("action").map(String::as_str).unwrap_or_default();
    let reason = arguments.get("reason").map(String::as_str).unwrap_or_default();
    if act::is_site_order(action) && !caller.may_work_on(action, &record.host.id) {
        let action = types::excerpt(action);
        let error = format!("{caller} may not end `{}`: only its service and operators do", action.escape_default());
        return Err(OpError::PermissionDenied(error));
    }
    if act::end_work_of(tx, record, action, machine, reason, now).await?
        || reason.is_empty() && act::done_by_hand(tx, record, action, machine, now).await?
    {
        return Ok(());
    }
    let short = types::excerpt(action);
    let name = &record.host.name;
    let state = &record.life.state;
    let error = format!("no work `{}` of {name} is open in state {state}", short.escape_default());
    Err(OpError::FailedPrecondition(error))
}
