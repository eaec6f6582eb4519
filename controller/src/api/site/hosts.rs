//! A host in detail, and its history, on the wire.

use app::{
    act,
    ops::{HostDetails, OpError},
};
use fleet::{Action, ActionStatus, TransitionRecord};
use proto::site;
use store::{AuditEvent, DeletedHost};

use super::{
    results::results_to_proto,
    service::SiteService,
    summary::{self, time_text},
    work::work_of_host,
};

/// Returns the objects that DPF may have for a host. One that was registered counts until DPF says that it is gone.
fn dpf_objects(record: &fleet::HostRecord) -> Vec<String> {
    let is_registered = record.finding(&record.host.id, rules::Host::dpf_registration).is_some()
        || record.actions.iter().any(|line| line.name == "dpf.register");
    let mut objects = Vec::new();
    for dpu in &record.dpus {
        let phase = record.finding(&dpu.id, rules::Dpu::dpf_phase);
        if phase.map_or(is_registered, |phase| phase.value != "missing") {
            objects.push(format!("dpudevice/{}", types::dpf::device_name(dpu.id.as_str())));
        }
    }
    if !objects.is_empty() {
        objects.insert(0, format!("dpunode/{}", types::dpf::node_name(record.host.id.as_str())));
    }
    objects
}

impl SiteService {
    pub(super) fn details_to_proto(
        &self,
        HostDetails { record, actions, audit_events }: HostDetails,
    ) -> site::HostDetail {
        let dpus = record.dpus.iter().map(|dpu| summary::dpu(&self.ops, &record, dpu)).collect();

        let results = results_to_proto(&record);
        let status = |action: &Action| match action.status {
            // Other open work belongs to a state that the host, or its DPU, has left.
            ActionStatus::Intended if act::is_for_service(&action.name) => {
                let open = record.work.iter().any(|order| order.line.number == action.number);
                if open { "handed over" } else { "withdrawn" }.to_owned()
            }
            status => status.to_string(),
        };
        let actions = actions.into_iter().map(|action| site::Action {
            number: action.number,
            status: status(&action),
            name: action.name,
            target: action.target,
            at: action.finished_at.unwrap_or(action.intended_at).to_string(),
            error: action.error,
        });
        let (host, mut alerts) = self.summary_and_alerts(&record);
        self.ops.queries().mark_undeclared(&record, &mut alerts);
        site::HostDetail {
            summary: Some(host),
            state_version: record.life.version.to_string(),
            network_config_version: record.host.desired_network_version.to_string(),
            use_admin_network: record.host.use_admin_network,
            dpus,
            alerts,
            bmc_url: record.host.bmc.url.clone(),
            mac: record.host.mac.clone(),
            actions: actions.collect(),
            undeclared: self.ops.queries().undeclared(&record),
            results,
            acts: audit_events_to_proto(audit_events),
            work: work_of_host(&record),
            hardware: None,
            dpf_objects: dpf_objects(&record),
            quarantine_reason: record.quarantine().and_then(|quarantine| quarantine.reason).unwrap_or_default(),
        }
    }

    /// Logs an event that was refused because it belongs to an earlier state of its host.
    pub(super) fn log_stale_event(&self, event: &str, error: &OpError) {
        if let OpError::StaleEvent { host, version, run, .. } = error
            && let Some(times) = self.ignored.now()
        {
            tracing::warn!(%host, event, run, %version, times, "event of another run ignored");
        }
    }
}

pub(super) fn history_to_proto(
    lines: Vec<TransitionRecord>,
    events: Vec<AuditEvent>,
    cycles: Vec<site::Cycle>,
    with_snapshots: bool,
) -> site::HostHistory {
    let transitions = lines.into_iter().map(|line| site::Transition {
        from: line.from.to_string(),
        to: line.to.to_string(),
        state_version: line.version.to_string(),
        at: time_text(Some(line.at)),
        pack_hash: line.pack_hash,
        reason: line.reason,
        snapshot: line.snapshot.filter(|_| with_snapshots).unwrap_or_default(),
    });
    site::HostHistory { transitions: transitions.collect(), acts: audit_events_to_proto(events), cycles }
}

pub(super) fn deleted_hosts_to_proto(hosts: Vec<(DeletedHost, Option<AuditEvent>)>) -> site::DeletedHosts {
    let to_proto = |(host, request): (DeletedHost, Option<AuditEvent>)| {
        let (author, reason) = request.map(|request| (request.author, request.reason)).unwrap_or_default();
        let (machine_id, deleted_at) = (host.id.to_string(), host.at.to_string());
        site::DeletedHost { name: host.name, machine_id, deleted_at, author, reason }
    };
    site::DeletedHosts { hosts: hosts.into_iter().map(to_proto).collect() }
}

pub(super) fn audit_events_to_proto(events: Vec<AuditEvent>) -> Vec<site::Act> {
    let to_proto = |AuditEvent { at, author, host, what, reason, request_id, call, other_hosts }| site::Act {
        at: at.to_string(),
        author,
        host,
        what,
        reason,
        request_id,
        call,
        other_hosts,
    };
    events.into_iter().map(to_proto).collect()
}
