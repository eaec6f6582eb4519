//! Why a request is refused: the rules would not carry it out, now or later. Each text follows the host's name.

use fleet::{HostRecord, Request, RequestKind};
use rules::{Decision, Purpose, RuleSet};

use super::power::power_refusal;
use crate::{facts, rule_packs::RuleQueries};

/// The action by which rules end a request.
const CLEAR_REQUEST: &str = "db.clear_request";

pub(in crate::ops) fn refusal(queries: &RuleQueries, record: &HostRecord, asked: &Request) -> Option<String> {
    if asked.kind == RequestKind::ForceDelete {
        return None;
    }
    // The controller carries these out itself.
    if asked.kind == RequestKind::Maintenance && asked.argument("immediate") == Some("true") {
        return of_kind(queries, record, asked);
    }
    of_kind(queries, record, asked).or_else(|| {
        let (state, kind) = (&record.life.state, asked.kind);
        queries.never_serves(record, asked).then(|| format!("is in {state}, from where the rules do no `{kind}`"))
    })
}

fn of_kind(queries: &RuleQueries, record: &HostRecord, asked: &Request) -> Option<String> {
    let (rules, switches) = (queries.rules().of(record), queries.switches());
    // A switch would not help a host whose lifecycle is ending.
    let depends_on =
        |fact: &str| !rules.is_ending(&record.life.state) && rules.states().any(|state| rules.state_reads(state, fact));
    match asked.kind {
        RequestKind::Retry => retry(queries, record, asked),
        RequestKind::CustomIpxe | RequestKind::InstanceReboot => match &record.instance {
            None => Some("has no instance that could boot into an iPXE script".to_owned()),
            Some(instance) => {
                instance.deletion_requested_at.map(|_| "has an instance that is being released".to_owned())
            }
        },
        RequestKind::DpuReprovision => dpu_reprovision(&rules, record, asked),
        RequestKind::DpuReprovisionRestart => {
            (queries.decision_with(record, asked) == queries.decision_without(record, asked.kind)).then(|| {
                let state = &record.life.state;
                format!("has no reprovisioning of DPUs that can be restarted in {state}: `dpu_reprovision` starts one")
            })
        }
        RequestKind::Reset => {
            let why = queries.ignores(record, |requests, asked| requests.reset = asked)?;
            Some(format!("cannot be reset: {why}"))
        }
        RequestKind::Decommission => decommission(record),
        // Otherwise it would end a later wait at once.
        RequestKind::ManualUpgradeDone => {
            let why = queries.ignores(record, |requests, asked| requests.manual_upgrade_done = asked)?;
            Some(format!("waits for no upgrade by hand: {why}"))
        }
        RequestKind::MachineValidation => {
            // It is also the way out of a validation that failed before the site turned them off.
            let has_failed = record.life.failure.as_ref().is_some_and(|failure| failure.cause == "MachineValidation");
            (!switches.machine_validation && !has_failed && depends_on("site.machine_validation"))
                .then(|| turned_off("machine_validation"))
        }
        RequestKind::BomValidation => (switches.bom_validation.known() != Some(&true)
            && depends_on("site.bom_validation"))
        .then(|| turned_off("bom_validation")),
        RequestKind::Maintenance => power_refusal(queries, record, asked),
        RequestKind::ForceDelete | RequestKind::HostReprovision | RequestKind::BootConfiguration => None,
    }
}

fn turned_off(switch: &str) -> String {
    format!("cannot be validated: the controller's configuration does not set `{switch} = true` in [site]")
}

fn retry(queries: &RuleQueries, record: &HostRecord, asked: &Request) -> Option<String> {
    let Some(failure) = &record.life.failure else {
        // Some waits end with it, too: that of a release for a DPU, and that of a host whose boot is not trusted.
        let moves = matches!(queries.decision_with(record, asked), Decision::Go(_))
            && !matches!(queries.decision_without(record, asked.kind), Decision::Go(_));
        return (!moves)
            .then(|| format!("has no recorded failure to retry from: it is in state {}", record.life.state));
    };
    let Decision::Wait(wait) = queries.decision_with(record, asked) else { return None };
    let is_only_dropped = matches!(wait.actions.as_slice(), [only] if &*only.name == CLEAR_REQUEST);
    is_only_dropped.then(|| match queries.decision_without(record, asked.kind) {
        Decision::Wait(idle) => format!("cannot retry after {}. {}", failure.cause, idle.reason),
        _ => format!("cannot retry after {}", failure.cause),
    })
}

fn dpu_reprovision(rules: &RuleSet, record: &HostRecord, asked: &Request) -> Option<String> {
    if record.dpus.is_empty() {
        return Some("has no DPUs".to_owned());
    }
    let mut named = asked.argument("dpus").into_iter().flat_map(|names| names.split(','));
    if let Some(unknown) = named.find(|name| !record.dpus.iter().any(|dpu| dpu.is_named(name))) {
        let known: Vec<&str> = record.dpus.iter().map(|dpu| dpu.name.as_str()).collect();
        return Some(format!("has no DPU `{}`{}", unknown.escape_default(), types::did_you_mean(unknown, &known)));
    }
    // The end of the running one would end this request, too.
    let is_other = record.request(asked.kind).is_some_and(|running| running.argument("dpus") != asked.argument("dpus"));
    (is_other && rules.is_for(Purpose::DpuUpdate, &record.life.state))
        .then(|| "is reprovisioning other DPUs: request this again when that has ended".to_owned())
}

fn decommission(record: &HostRecord) -> Option<String> {
    let (oob, bmc) = facts::unknown_macs(record);
    let of = |what: &str, names: Vec<String>| (!names.is_empty()).then(|| format!("{what} of {}", names.join(", ")));
    let unknown = [of("out-of-band MACs", oob), of("BMC MACs", bmc)].into_iter().flatten();
    let unknown = unknown.collect::<Vec<_>>().join(" and ");
    if unknown.is_empty() {
        return None;
    }
    Some(format!(
        "cannot be decommissioned, since DHCP could not be stopped for all its MACs: the site does not know the \
         {unknown}. Give them with `sitectl host update {} {}`{}",
        record.host.name,
        options_for_unknown_macs(record).join(" "),
        if record.host.oob_macs.is_none() {
            ", where `none` says that the BMC is the host's only out-of-band port"
        } else {
            ""
        }
    ))
}

/// Returns the options of `sitectl host update` that supply what decommissioning lacks.
fn options_for_unknown_macs(record: &HostRecord) -> Vec<String> {
    let mut options = Vec::new();
    if record.host.oob_macs.is_none() {
        options.push("--oob-mac none".to_owned());
    }
    if record.host.bmc.mac.is_empty() {
        options.push("--bmc-mac MAC".to_owned());
    }
    for dpu in record.dpus.iter() {
        if dpu.oob_mac.is_empty() {
            options.push(format!("--dpu-oob-mac {}=MAC", dpu.name));
        }
        if dpu.bmc.mac.is_empty() {
            options.push(format!("--dpu-bmc-mac {}=MAC", dpu.name));
        }
    }
    options
}
