//! What an operator has to know before the site's servers change. It does no I/O.

use std::sync::Arc;

use fleet::HostRecord;
use proto::forge::RunningSoftware;

use super::config::FleetConfig;
use crate::first_few::first_few;

/// A warning names at most this many DPUs.
const MAX_NAMED: usize = 5;

/// Returns the plan's warnings about a change of the servers.
pub(super) fn warnings(active: &FleetConfig, target: &FleetConfig, records: &[Arc<HostRecord>]) -> Vec<String> {
    let old = &active.servers;
    let new = &target.servers;
    let mut warnings = Vec::new();
    if old.nameservers != new.nameservers {
        warnings.extend(not_taken("nameservers", records, |running| running.takes_nameservers));
    }
    if old.ntp_servers != new.ntp_servers {
        warnings.extend(not_taken("ntp_servers", records, |running| running.takes_ntp_servers));
    }
    if old.controllers != new.controllers {
        warnings.extend(not_taken("controllers", records, |running| running.takes_controllers));
    }
    let dropped_dns = old.nameservers.iter().filter(|server| !new.nameservers.contains(server));
    let dropped_ntp = old.ntp_servers.iter().filter(|server| !new.ntp_servers.contains(server));
    for server in dropped_dns.chain(dropped_ntp) {
        warnings.push(format!(
            "hosts use {server} until they renew their leases: keep it in `network.services` until then"
        ));
    }
    let old_services = old.services();
    if target.network.services.is_none() && new.services().iter().any(|rule| !old_services.contains(rule)) {
        warnings.push("without `network.services`, no blocked prefix is opened for the new servers".to_owned());
    }
    warnings
}

/// Names the DPUs that have not reported that they take the site file's `key`.
fn not_taken(key: &str, records: &[Arc<HostRecord>], takes: fn(&RunningSoftware) -> bool) -> Option<String> {
    let mut names = Vec::new();
    for record in records {
        for dpu in &record.dpus {
            let report = record.observations.get(&dpu.id);
            if report.is_some_and(|report| !report.details.software.as_deref().is_some_and(takes)) {
                names.push(dpu.name.clone());
            }
        }
    }
    let names = first_few(names, MAX_NAMED)?;
    Some(format!("`network.{key}` does not reach DPUs with a setting of their own or an older agent: {names}"))
}
