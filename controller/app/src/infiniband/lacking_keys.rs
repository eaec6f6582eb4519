//! Finds the ports that lack a key which a restored database gives them. It does no I/O.

use std::collections::{BTreeSet, HashMap};

use fleet::{
    Instance, SiteCache,
    infiniband::{Port, Standing},
};
use proto::{MachineId, fabric::FabricStatus};
use types::infiniband::{Guid, PKey};

use super::cuts::{asked_partition, keys_by_port};
use crate::interlocks::is_instance_gone;

/// The keys that the restored database gives to ports which lack them today.
#[derive(Default)]
pub(crate) struct LackingKeys {
    /// There is a sentence for each instance that would get back into a partition.
    pub(crate) openings: BTreeSet<String>,
    /// There is a sentence for each instance whose quarantine hides which partition it has today.
    unknown: Vec<String>,
    pub(crate) doubts: Vec<LostDoubt>,
    /// These ports of such instances wait until their BMC has shown the same serial numbers as in the backup.
    pub(crate) to_compare: Vec<LostDoubt>,
    /// The adapters of these ports may have changed places with those.
    pub(crate) partners: Vec<(MachineId, Vec<Guid>)>,
}

/// A port that lacks its key. It may have been in doubt since the backup.
pub(crate) struct LostDoubt {
    pub(crate) host: MachineId,
    pub(crate) host_name: String,
    pub(crate) guid: Guid,
    pub(crate) key: PKey,
    pub(crate) port_name: String,
}

pub(crate) fn lacking_keys(site: &SiteCache, switches: &rules::Site, report: &FabricStatus) -> LackingKeys {
    let mut lacking = LackingKeys::default();
    let Some(settings) = &switches.fabric else { return lacking };
    let keys_by_port = keys_by_port(report, settings.pool);
    let has_key = |guid: &Guid, key: PKey| keys_by_port.get(&guid.number()).is_some_and(|keys| keys.contains(&key));
    for record in site.after("") {
        // A released host joins no partition.
        let instance = record.instance.as_ref().filter(|instance| instance.deletion_requested_at.is_none());
        let Some((instance, standing)) = instance.zip(Standing::of(&record, switches)) else { continue };
        if standing.is_cut_off {
            if !standing.stored.ports.is_empty() && !is_instance_gone(&record) {
                lacking.unknown.push(unknown_partition(site, instance, &standing));
            }
            continue;
        }
        let host = &record.host;
        for port in standing.stored.ports.iter().filter(|port| !port.place.is_in_doubt()) {
            let asked = asked_partition(site, &standing, port);
            let Some(partition) = asked.filter(|partition| !has_key(&port.guid, partition.pkey)) else { continue };
            let doubt = LostDoubt {
                host: host.id.clone(),
                host_name: host.name.clone(),
                guid: port.guid,
                key: partition.pkey,
                port_name: port.name(),
            };
            if standing.asked.keys().any(|sibling| has_key(sibling, partition.pkey)) {
                lacking.doubts.push(doubt);
            } else if !is_instance_gone(&record) {
                let mut condition = "";
                if switches.sensors && standing.stored.has_serials() {
                    lacking.to_compare.push(doubt);
                    condition = " once its BMC has shown the same adapters as in the backup";
                }
                lacking.openings.insert(types::one_line(&format!(
                    "`resume --force` OPENS for instance {} of {}: the InfiniBand partition `{}`{condition}, unless you run \
                     `sitectl instance update --ib none` for it. Do that also if the adapters of {} may have been mixed up \
                     since the backup",
                    instance.id_and_name(),
                    instance.tenant,
                    partition.metadata.name,
                    host.name
                )));
            }
        }
    }
    // An adapter that has left the fabric was replaced, and not mixed up.
    let is_on_fabric = |doubt: &&LostDoubt| report.cables.iter().any(|cable| cable.guid == doubt.guid.number());
    let lost_keys = BTreeSet::from_iter(lacking.doubts.iter().filter(is_on_fabric).map(|doubt| doubt.key));
    if !lost_keys.is_empty() {
        lacking.partners = possible_partners(site, switches, &keys_by_port, &lost_keys);
    }
    lacking
}

/// Says that the fabric cannot confirm the partitions that the backup has for a quarantined instance.
fn unknown_partition(site: &SiteCache, instance: &Instance, standing: &Standing<'_>) -> String {
    let asked = standing.stored.ports.iter().filter_map(|port| asked_partition(site, standing, port));
    let names = BTreeSet::from_iter(asked.map(|partition| format!("`{}`", partition.metadata.name)));
    let names = if names.is_empty() { "none".to_owned() } else { Vec::from_iter(names).join(", ") };
    types::one_line(&format!(
        "the quarantine of instance {} of {} hides whether its InfiniBand partition has changed since the backup. The site has \
         {names} for it. Ask the tenant before you end that quarantine, and correct it with `sitectl instance update --ib`",
        instance.id_and_name(),
        instance.tenant
    ))
}

/// Returns the ports that have no key, or one of the `lost_keys` without asking for it. Any other port would have lost its
/// own key in a mix-up.
fn possible_partners(
    site: &SiteCache,
    switches: &rules::Site,
    keys_by_port: &HashMap<u64, Vec<PKey>>,
    lost_keys: &BTreeSet<PKey>,
) -> Vec<(MachineId, Vec<Guid>)> {
    let mut partners = Vec::new();
    for record in site.after("") {
        let Some(standing) = Standing::of(&record, switches) else { continue };
        // A host whose DPU is fenced may have that key for an instance that is yet to be adopted.
        let may_lose_key = record.fenced_dpu().is_none();
        let is_possible = |port: &&Port| match keys_by_port.get(&port.guid.number()) {
            _ if standing.asked.contains_key(&port.guid) || !standing.is_cabled(port) => false,
            None => true,
            Some(keys) => may_lose_key && keys.iter().any(|key| lost_keys.contains(key)),
        };
        let guids = Vec::from_iter(standing.stored.ports.iter().filter(is_possible).map(|port| port.guid));
        if !guids.is_empty() {
            partners.push((record.host.id.clone(), guids));
        }
    }
    partners
}

impl LackingKeys {
    /// Tells the operator what to do about the doubts, and about the partitions that are not known.
    pub(crate) fn next_steps(&self) -> Vec<String> {
        let mut steps = Vec::new();
        for LostDoubt { host_name, port_name, .. } in &self.doubts {
            steps.push(format!(
                "the InfiniBand port {port_name} of {host_name} has lost its key since the backup, so the resume puts it in \
                 doubt. Look at its label, and then tell the site with `sitectl host accept-parts {host_name}`"
            ));
        }
        if !self.partners.is_empty() {
            steps.push(format!(
                "until then, {} hosts whose adapters may have been mixed up with it get no tenant and no InfiniBand key",
                self.partners.len()
            ));
        }
        steps.extend_from_slice(&self.unknown);
        steps
    }
}
