//! The fabric as operators see it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{
    HostRecord, IbPartitionId, SiteCache,
    infiniband::{HostPorts, Link, MissingPort, Port, PortState, Standing},
};
use proto::site::{Fabric, FabricPartition, FabricPort};
use types::infiniband::{FULL, Opening, PKey};

use super::{
    exchange::{Assessment, Exchange},
    managers::Census,
};

/// Ports in trouble that are listed.
const MAX_LISTED: usize = 1_000;

impl Exchange {
    /// The fabric, with all ports of one host or the troubled ones of all; `None` on a site without a fabric agent.
    #[must_use]
    pub fn overview(&self, site: &SiteCache, switches: &rules::Site, host: Option<&HostRecord>) -> Option<Fabric> {
        let settings = switches.fabric.as_deref()?;
        let Assessment { state, census, contested } = self.assessment();
        let describe = |opening| describe_opening(opening, &census);
        let mut warnings = Vec::new();
        if let Some((report, _)) = self.report()
            && !report.limits_fault.is_empty()
        {
            warnings.push(format!("MTU and rate are not confirmed, as {}", types::one_line(&report.limits_fault)));
        }
        for (key, holder) in contested {
            warnings.push(format!("no further port gets the key {key}, as {holder} may have it for another tenant"));
        }
        let mut partitions: BTreeMap<IbPartitionId, FabricPartition> = BTreeMap::new();
        for one in site.partitions.all() {
            let (id, name, tenant) = (one.id.to_string(), one.metadata.name.clone(), one.tenant.clone());
            let (pkey, is_terminating) = (one.pkey.to_string(), one.is_terminating);
            partitions.insert(one.id, FabricPartition { id, name, tenant, pkey, is_terminating, ..Default::default() });
        }
        let mut fabric = Fabric {
            reported_at: self.report().map(|(_, at)| at.to_string()).unwrap_or_default(),
            fault: state.fault,
            openings: state.openings.difference(&settings.waived).copied().map(describe).collect(),
            waived: state.openings.intersection(&settings.waived).copied().map(describe).collect(),
            pool: settings.pool.to_string(),
            managers: census.shown(),
            warnings,
            adapter_serials: host.map(|host| HostPorts::of(host).shown_serials()).unwrap_or_default(),
            port_counts: PortState::ALL.iter().map(|state| (state.name().to_owned(), 0)).collect(),
            ..Default::default()
        };
        let with_ports = site.after("").filter(|record: &Arc<HostRecord>| HostPorts::stored(record).is_some());
        for (standing, record) in with_ports.filter_map(|record| Some((Standing::of(&record, switches)?, record))) {
            for port in &standing.stored.missing {
                *fabric.port_counts.entry(PortState::Missing.name().to_owned()).or_default() += 1;
                if host.map_or(fabric.ports.len() < MAX_LISTED, |host| host.host.id == record.host.id) {
                    fabric.ports.push(FabricPort { host: record.host.name.clone(), ..shown_missing(port) });
                }
            }
            for port in &standing.stored.ports {
                let state = standing.state(port);
                *fabric.port_counts.entry(state.name().to_owned()).or_default() += 1;
                let mut partition = standing.asked.get(&port.guid).and_then(|id| partitions.get_mut(id));
                if let Some(partition) = &mut partition {
                    partition.ports += 1;
                    partition.confirmed_ports += u32::from(!standing.is_pending(port));
                }
                let is_fine = matches!(state, PortState::Member | PortState::Free | PortState::Unused)
                    && cable_remarks(port).is_empty();
                if host.map_or(!is_fine && fabric.ports.len() < MAX_LISTED, |host| host.host.id == record.host.id) {
                    let partition = partition.map(|partition| partition.name.clone()).unwrap_or_default();
                    fabric.ports.push(FabricPort { host: record.host.name.clone(), partition, ..shown(port, state) });
                }
            }
        }
        fabric.partitions = partitions.into_values().collect();
        fabric.partitions.sort_by(|one, other| (&one.tenant, &one.name).cmp(&(&other.tenant, &other.name)));
        Some(fabric)
    }
}

fn shown_missing(port: &MissingPort) -> FabricPort {
    FabricPort {
        guid: port.guid.to_string(),
        slot: port.slot.clone(),
        state: PortState::Missing.name().to_owned(),
        detail: "the host's inventory lacks it".to_owned(),
        cable: port.cable.map(|cable| cable.to_string()).unwrap_or_default(),
        ..Default::default()
    }
}

fn cable_remarks(port: &Port) -> Vec<String> {
    port.place.conflicts().into_iter().chain(port.place.recabling()).collect()
}

fn shown(port: &Port, state: PortState) -> FabricPort {
    let other = |entry: &u16| {
        Some(format!("{} {}", PKey::of_entry(*entry)?, if entry & FULL == 0 { "limited" } else { "full" }))
    };
    let surplus = Vec::from_iter(port.surplus.iter().map(ToString::to_string)).join(", ");
    let details = [
        port.describe_taker().map(|taker| format!("the GUID {taker}")),
        (!surplus.is_empty()).then(|| format!("may still have the key {surplus}")),
        (!port.fault.is_empty()).then(|| port.fault.clone()),
    ];
    FabricPort {
        guid: port.guid.to_string(),
        slot: port.slot.clone(),
        device: port.device.clone(),
        state: state.name().to_owned(),
        lid: if let Link::Active(lid) = port.link { lid.into() } else { 0 },
        other_pkeys: port.other_entries.iter().filter_map(other).collect(),
        detail: Vec::from_iter(details.into_iter().flatten().chain(cable_remarks(port))).join("; "),
        cable: port.place.last_cable().map(|cable| cable.to_string()).unwrap_or_default(),
        ..Default::default()
    }
}

/// Describes an opening with its causes, which hosts do not store.
fn describe_opening(opening: Opening, census: &Census) -> String {
    let causes = match opening {
        Opening::SubnetManager => census.dangers(),
        Opening::Unknown => {
            census.named_openings.iter().filter(|name| name.parse::<Opening>().is_err()).cloned().collect()
        }
        _ => Vec::new(),
    };
    if causes.is_empty() {
        return opening.describe();
    }
    format!("{}: {}", opening.describe(), types::one_line(&causes.join("; ")))
}

/// Returns what a quarantined host still reaches over InfiniBand, or an empty text. A quarantine takes only the keys of
/// the pool from its ports.
#[must_use]
pub fn quarantine_leaves_open(record: &HostRecord) -> String {
    if !record.is_quarantined() {
        return String::new();
    }
    let stored = HostPorts::of(record);
    let entries = stored.ports.iter().flat_map(|port| &port.other_entries);
    let keys: BTreeSet<PKey> = entries.filter_map(|entry| PKey::of_entry(*entry)).collect();
    let mut open: Vec<String> = keys.iter().map(|key| format!("the site's partition {key}")).collect();
    if stored.fabric.openings.contains(&Opening::DefaultPartition) {
        open.push("the open default partition".to_owned());
    } else if stored.fabric.has_default_servers {
        open.push("the full members of the default partition".to_owned());
    }
    if open.is_empty() || stored.ports.is_empty() {
        return String::new();
    }
    format!("InfiniBand to {}", open.join(" and "))
}

/// Why a host's quarantine is not in effect on InfiniBand yet; empty if it is.
#[must_use]
pub fn quarantine_wait(record: &HostRecord) -> String {
    if !record.is_quarantined() {
        return String::new();
    }
    let Ok(stored) = HostPorts::FINDING.read_or_default(record) else {
        return "the repair of the stored InfiniBand ports, without which the fabric cannot confirm it".to_owned();
    };
    match stored.ports.iter().filter(|port| port.keys().next().is_some()).count() {
        0 => String::new(),
        count => format!("the fabric to show {count} InfiniBand ports outside their partitions"),
    }
}
