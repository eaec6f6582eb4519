//! What DPUs may use although the database does not say so, because it has lost data.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use ipnet::IpNet;
use prost::Message as _;
use proto::{MachineId, forge::ManagedHostNetworkConfigResponse};
use serde::{Deserialize, Serialize};

use super::{
    SecurityGroup,
    vpc::{Vpc, VpcPrefix},
};

/// One thing that a DPU uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Holding {
    /// A prefix of a VPC. [`HoldingsTable::prefixes`] relies on prefixes sorting first.
    Prefix(IpNet),
    /// An address of the DPU or of its host.
    Address(IpAddr),
    /// The VNI of a VPC or segment.
    Vni(u32),
    /// The DPU's AS number.
    Asn(u32),
}

/// What has happened on a DPU since the backup from which the database was restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum SinceBackup {
    /// The DPU is silent, or its agent cannot say.
    #[default]
    Unknown,
    /// It has had the backup's instance and quarantine all the time, or none.
    OnlyRollouts,
    /// An instance or a quarantine has begun, changed or ended.
    OwnChanges,
}

/// All that one DPU has reported while it did not run this database's configuration. It may use more.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Holdings {
    /// The tenant that it serves, if it has named one.
    pub tenant: Option<String>,
    /// What the DPU, its host and that tenant's VPCs use.
    pub own: BTreeSet<Holding>,
    /// What the peers of those VPCs use. The DPU would let the next owner of these through.
    pub of_peers: BTreeSet<Holding>,
    /// How it differs from the backup.
    pub since_backup: SinceBackup,
    /// The database has had these of its public addresses as its tenant's. Whoever deletes one has given it up.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub kept_addresses: BTreeSet<Ipv4Addr>,
    /// What its last report has said, if its agent can. The next report brings it back after a start.
    #[serde(skip)]
    pub enforced: Option<Enforced>,
}

/// The network that a DPU gives its tenant today.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct Enforced {
    /// It routes these to its host.
    pub public_addresses: BTreeSet<Ipv4Addr>,
    /// Its tenant reaches these prefixes of peered VPCs.
    pub(crate) peer_prefixes: BTreeSet<IpNet>,
    /// An agent up to 0.5.0 does not report them.
    pub(crate) filters: Option<Filters>,
    pub(crate) config: EncodedConfig,
}

/// A DPU's configuration as it was reported. It has the tenant's user data, so it is never printed.
#[derive(Clone, PartialEq, Eq, Default)]
pub(crate) struct EncodedConfig(pub(crate) Arc<[u8]>);

impl fmt::Debug for EncodedConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl Enforced {
    /// Returns the DPU's last configuration, if it has an instance and its agent reports that.
    #[must_use]
    pub fn config(&self) -> Option<ManagedHostNetworkConfigResponse> {
        ManagedHostNetworkConfigResponse::decode(&*self.config.0).ok().filter(|config| config.instance.is_some())
    }

    /// True if the DPU has said that it blocks all traffic of its host.
    #[must_use]
    pub fn is_quarantined(&self) -> bool {
        self.filters.as_ref().is_some_and(|filters| filters.is_quarantined)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Filters {
    pub(crate) is_quarantined: bool,
    /// The map has the group of each interface, by its first address.
    pub(crate) groups: BTreeMap<IpAddr, Option<SecurityGroup>>,
    /// The interfaces with these first addresses drop packets with a foreign source.
    pub(crate) source_checked: BTreeSet<IpAddr>,
}

impl Holdings {
    /// Returns its own holdings and those of the peers.
    pub fn all(&self) -> impl Iterator<Item = Holding> {
        self.own.union(&self.of_peers).copied()
    }
}

/// The holdings of each DPU that has yet to confirm this database. A site that has lost nothing has an empty table.
#[derive(Debug, Default)]
pub struct HoldingsTable {
    by_dpu: BTreeMap<MachineId, Holdings>,
    holders: BTreeMap<Holding, BTreeSet<MachineId>>,
}

impl HoldingsTable {
    /// Returns the number of DPUs in the table.
    pub fn dpu_count(&self) -> usize {
        self.by_dpu.len()
    }

    /// Returns a DPU's holdings, if it is in the table.
    pub fn of(&self, dpu: &MachineId) -> Option<&Holdings> {
        self.by_dpu.get(dpu)
    }

    /// Replaces a DPU's holdings. `None` takes the DPU out of the table.
    pub fn set(&mut self, dpu: &MachineId, holdings: Option<Holdings>) {
        for holding in self.by_dpu.remove(dpu).unwrap_or_default().all() {
            let holders = self.holders.entry(holding).or_default();
            holders.remove(dpu);
            if holders.is_empty() {
                self.holders.remove(&holding);
            }
        }
        let Some(holdings) = holdings else { return };
        for holding in holdings.all() {
            self.holders.entry(holding).or_default().insert(dpu.clone());
        }
        self.by_dpu.insert(dpu.clone(), holdings);
    }

    /// True if some DPU has reported this.
    pub fn has(&self, holding: Holding) -> bool {
        self.holders.contains_key(&holding)
    }

    /// Returns the DPUs that have reported this.
    pub fn holders(&self, holding: Holding) -> impl Iterator<Item = &MachineId> {
        self.holders.get(&holding).into_iter().flatten()
    }

    /// Returns everything that was reported, once each.
    pub fn all(&self) -> impl Iterator<Item = Holding> {
        self.holders.keys().copied()
    }

    /// Returns the reported prefixes.
    pub fn prefixes(&self) -> impl Iterator<Item = IpNet> {
        self.all().map_while(|holding| match holding {
            Holding::Prefix(prefix) => Some(prefix),
            _ => None,
        })
    }

    /// Returns the DPUs that use this for a tenant other than the given one.
    pub fn foreign_holders(&self, holding: Holding, tenant: &str) -> impl Iterator<Item = &MachineId> {
        self.holders(holding).filter(move |dpu| {
            let Some(holdings) = self.of(dpu) else { return false };
            holdings.own.contains(&holding)
                && holdings.tenant.as_ref().is_some_and(|own| !own.eq_ignore_ascii_case(tenant))
        })
    }

    /// Returns the DPUs that use a VPC's VNIs or addresses for another tenant. That happens if the VPC was deleted after
    /// the backup, and its numbers were given out again.
    pub fn rivals_of(&self, vpc: &Vpc) -> BTreeSet<MachineId> {
        let mut used = vec![Holding::Vni(vpc.vni)];
        used.extend(vpc.prefixes.iter().map(|segment| Holding::Vni(segment.vni)));
        for own in vpc.prefixes.iter().flat_map(VpcPrefix::nets) {
            let overlapping = self.prefixes().filter(|other| other.contains(&own) || own.contains(other));
            used.extend(overlapping.map(Holding::Prefix));
        }
        used.into_iter().flat_map(|holding| self.foreign_holders(holding, &vpc.tenant)).cloned().collect()
    }
}
