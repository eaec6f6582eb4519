//! Reads an instance from the configurations that the DPUs of its host have reported. It does no I/O.

use std::net::IpAddr;

use fleet::{
    Dpu, HostRecord, InstanceId, PortFunction, Quarantine, RequestKind, SecurityRule, TrafficAction, Virtualization,
    VpcPrefixId,
    network::{RELEASED_GROUP, boot_rules, requested_prefixes, rule_from_wire},
};
use ipnet::IpNet;
use proto::{
    ConfigVersion, MachineId,
    forge::{self, ManagedHostNetworkConfigResponse as DpuConfig},
};
use types::Timestamp;

use crate::{interlocks::Served, ops::context::Operations};

/// The rules with which a boot service opens the way to itself have these ids, whatever its address was.
const BOOT_RULE_IDS: [&str; 3] = ["site-metadata", "site-boot", "site-installer"];

/// An instance as the DPUs of its host run it.
pub(super) struct ReportedInstance {
    pub(super) host: MachineId,
    pub(super) id: InstanceId,
    pub(super) tenant: String,
    pub(super) instance_type_id: Option<String>,
    pub(super) config: forge::InstanceConfig,
    pub(super) metadata: forge::Metadata,
    pub(super) config_version: ConfigVersion,
    pub(super) network_version: ConfigVersion,
    pub(super) created_at: Timestamp,
    pub(super) quarantine: Option<Quarantine>,
    /// A site with a boot service keeps images and iPXE scripts from its DPUs.
    pub(super) lacks_image: bool,
    /// They are in the order of the instance's config.
    pub(super) ports: Vec<ReportedPort>,
    /// These DPUs carry the instance. The primary one comes first.
    pub(super) dpus: Vec<(Dpu, DpuConfig)>,
}

/// One interface of a reported instance.
pub(super) struct ReportedPort {
    pub(super) dpu_position: u32,
    pub(super) function: PortFunction,
    pub(super) virtualization: Virtualization,
    pub(super) prefix_id: VpcPrefixId,
    /// Its IPv6 address is from another prefix than [`Self::prefix_id`].
    pub(super) has_own_ipv6_prefix: bool,
    pub(super) address: IpAddr,
    pub(super) ipv6: Option<IpAddr>,
    pub(super) vrf_loopback: Option<IpAddr>,
    /// Its VPC has these prefixes.
    pub(super) nets: Vec<IpNet>,
    pub(super) peer_nets: Vec<IpNet>,
    pub(super) group: Option<ReportedGroup>,
    pub(super) wire: forge::FlatInterfaceConfig,
}

/// A security group without the rules that the site has put before the tenant's.
#[derive(Clone)]
pub(super) struct ReportedGroup {
    pub(super) name: String,
    pub(super) is_of_vpc: bool,
    pub(super) stateful_egress: bool,
    pub(super) rules: Vec<SecurityRule>,
}

impl Operations {
    /// Reads the instance that a host's fenced DPUs serve. The error says why their reports are not enough.
    pub(super) fn reported_on(&self, record: &HostRecord) -> Result<ReportedInstance, String> {
        let primary = record.dpus.iter().find(|dpu| dpu.primary()).ok_or("the site lacks the host's primary DPU")?;
        let first = self.reported_config(record, primary)?;
        let sent = first.instance.clone().ok_or_else(|| format!("{} serves no instance", primary.name))?;
        let config = sent.config.clone().unwrap_or_default();
        let wishes = config.network.clone().unwrap_or_default().interfaces;
        let mut dpus = vec![(primary.clone(), first)];
        for dpu in record.dpus.iter().filter(|dpu| !dpu.primary()) {
            let serves_any = Served::by(record, &dpu.id).instance.is_some();
            if serves_any || wishes.iter().any(|wish| position_of(wish) == dpu.position) {
                let other = self.reported_config(record, dpu)?;
                if other.instance.as_ref() != Some(&sent) {
                    return Err(format!("{} and {} disagree about its instance", primary.name, dpu.name));
                }
                dpus.push((dpu.clone(), other));
            }
        }
        if sent.machine_id != Some((&record.host.id).into()) {
            return Err("its DPUs were configured for another host".to_owned());
        }
        let site_rules = match (self.boot_service(), self.config_of(record)) {
            (Some(boot), Ok(fleet)) => boot_rules(&fleet.network, record, boot.url()),
            _ => Vec::new(),
        };
        let ports = wishes.iter().map(|wish| read_port(wish, &dpus, &site_rules)).collect::<Result<Vec<_>, _>>()?;
        if ports.len() != dpus.iter().map(|(_, config)| config.tenant_interfaces.len()).sum::<usize>() {
            return Err(CHANGING.to_owned());
        }
        let mut quarantines = dpus.iter().filter_map(|(_, it)| it.managed_host_config.clone()?.quarantine_state);
        let has_lost_quarantine = dpus.iter().any(|(dpu, _)| Served::by(record, &dpu.id).has_lost_quarantine);
        let quarantine = match quarantines.next() {
            Some(state) => Some(Quarantine { reason: state.reason }),
            None => has_lost_quarantine.then_some(Quarantine { reason: None }),
        };
        // An instance that has never had extension services has the time of its creation in their version.
        let first_version: ConfigVersion = parsed("version", &sent.dpu_extension_service_version)?;
        Ok(ReportedInstance {
            host: record.host.id.clone(),
            id: parsed("id", &sent.id.unwrap_or_default().value)?,
            tenant: config.tenant.clone().unwrap_or_default().tenant_organization_id,
            instance_type_id: sent.instance_type_id,
            config,
            metadata: sent.metadata.unwrap_or_default(),
            config_version: parsed("version", &sent.config_version)?,
            network_version: parsed("version", &sent.network_config_version)?,
            created_at: Timestamp::from_micros(first_version.micros()).min(Timestamp::now()),
            quarantine,
            lacks_image: dpus.iter().any(|(_, config)| config.relay_boot),
            ports,
            dpus,
        })
    }

    /// Says why the instance that a host's DPUs report in full cannot be adopted, whatever the site has.
    pub(in crate::ops) fn why_never_adoptable(&self, record: &HostRecord) -> Option<String> {
        self.reported_on(record).ok()?.check_lasts(record).err()
    }

    /// Returns the last configuration of a fenced DPU, if the DPU says that it runs that.
    fn reported_config(&self, record: &HostRecord, dpu: &Dpu) -> Result<DpuConfig, String> {
        let name = &dpu.name;
        let enforced = if is_heard_as_fenced(record, dpu) {
            self.store.with_holdings(|table| table.of(&dpu.id)?.enforced.clone())
        } else {
            None
        };
        let Some(enforced) = enforced else {
            return Err(format!(
                "{name} has not reported what it runs: wait a minute, and see `sitectl dpu show {name}`. NICo's agent \
                 never reports that"
            ));
        };
        let served = Served::by(record, &dpu.id);
        if served.instance.is_none() {
            return Err(format!("the host's DPUs disagree: {name} serves no instance"));
        }
        let config = enforced.config().ok_or_else(|| {
            format!(
                "{name} does not report its whole configuration: its agent is older than 0.7.0, or that is too large"
            )
        })?;
        let runs = served.instance_version.map(|version| version.to_string());
        let is_same_instance = config.instance_id == served.instance.map(Into::into);
        if !is_same_instance || runs.as_ref() != Some(&config.instance_network_config_version) {
            return Err(format!("{name} does not run its last configuration: see `sitectl dpu show {name}`"));
        }
        Ok(config)
    }
}

impl ReportedInstance {
    /// Returns the addresses that the instance holds.
    pub(super) fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.ports.iter().flat_map(|port| [Some(port.address), port.ipv6, port.vrf_loopback]).flatten()
    }

    /// Refuses an instance that was on its way out, or that cannot be the later one on its host.
    pub(super) fn check_lasts(&self, record: &HostRecord) -> Result<(), String> {
        if self.ports.iter().any(|port| port.group.as_ref().is_some_and(|group| group.name == RELEASED_GROUP)) {
            let first = if record.instance.is_some() {
                "delete the backup's instance on it, quarantine the host, and "
            } else {
                ""
            };
            return Err(format!("the instance has been deleted: {first}accept its DPUs, so that the host is wiped"));
        }
        if record.request(RequestKind::ForceDelete).is_some() {
            return Err("the host is being deleted".to_owned());
        }
        if self.config.dpu_extension_services.as_ref().is_some_and(|all| !all.service_configs.is_empty()) {
            return Err("the instance has extension services, which no DPU reports in full".to_owned());
        }
        // The addresses of an earlier instance are free only if none of its DPUs can still run it.
        let Some(former) = &record.instance else { return Ok(()) };
        for dpu in record.dpus.iter().filter(|dpu| former.all_interfaces().any(|it| it.dpu_position == dpu.position)) {
            if !is_heard_as_fenced(record, dpu) || Served::by(record, &dpu.id).instance == Some(former.id) {
                return Err(format!("{} has not shown that instance {} has ended", dpu.name, former.id));
            }
        }
        Ok(())
    }
}

/// Returns true if a DPU is fenced, and the site has a report of it.
fn is_heard_as_fenced(record: &HostRecord, dpu: &Dpu) -> bool {
    record.numbers_of(&dpu.id).held.is_some() && record.observations.contains_key(&dpu.id)
}

const CHANGING: &str = "its network was being changed, so its DPUs do not run the interfaces that it asks for";

fn position_of(wish: &forge::InstanceInterfaceConfig) -> u32 {
    if wish.device().is_empty() { 0 } else { wish.device_instance }
}

fn read_port(
    wish: &forge::InstanceInterfaceConfig,
    dpus: &[(Dpu, DpuConfig)],
    site_rules: &[SecurityRule],
) -> Result<ReportedPort, String> {
    let dpu_position = position_of(wish);
    let carrier = dpus.iter().find(|(dpu, _)| dpu.position == dpu_position);
    let (_, config) = carrier.ok_or_else(|| format!("the site lacks the host's DPU at position {dpu_position}"))?;
    let wire = config.tenant_interfaces.iter().find(|port| port.virtual_function_id == wish.virtual_function_id);
    let wire = wire.ok_or(CHANGING)?.clone();
    let alone = forge::InstanceNetworkConfig { interfaces: vec![wish.clone()], ..Default::default() };
    let prefix_id = requested_prefixes(&alone).pop().ok_or("an interface names no prefix")?;
    let ipv6_prefix_id = wish.ipv6_interface_config.as_ref().and_then(|ipv6| ipv6.vpc_prefix_id.as_ref());
    let ipv6 = wire.ipv6_interface_config.as_ref().map(|ipv6| parsed("address", &ipv6.ip)).transpose()?;
    let (address, ipv6) = match ipv6 {
        Some(only) if wire.ip.is_empty() => (only, None),
        _ => (parsed("address", &wire.ip)?, ipv6),
    };
    let is_routed = config.network_virtualization_type() == forge::VpcVirtualizationType::Fnn;
    let prefixes = |texts: &[String]| texts.iter().map(|text| parsed("prefix", text)).collect::<Result<Vec<_>, _>>();
    let site_rules = config.relay_boot.then_some(site_rules);
    Ok(ReportedPort {
        dpu_position,
        function: wire.virtual_function_id.map_or(PortFunction::Physical, PortFunction::Virtual),
        virtualization: if is_routed { Virtualization::Fnn } else { Virtualization::Etv },
        prefix_id,
        has_own_ipv6_prefix: ipv6_prefix_id.is_some_and(|id| id.value != prefix_id.to_string()),
        address,
        ipv6,
        vrf_loopback: wire.tenant_vrf_loopback_ip.as_deref().map(|text| parsed("address", text)).transpose()?,
        nets: prefixes(&wire.vpc_prefixes)?,
        peer_nets: prefixes(&wire.vpc_peer_prefixes)?,
        group: wire.network_security_group.as_ref().map(|group| read_group(group, site_rules)).transpose()?,
        wire,
    })
}

/// `site_rules` are those that the site's boot service puts first today, if the DPU was configured for one.
pub(super) fn read_group(
    wire: &forge::FlatInterfaceNetworkSecurityGroupConfig,
    site_rules: Option<&[SecurityRule]>,
) -> Result<ReportedGroup, String> {
    let rules = wire.rules.iter().map(rule_from_wire).collect::<Option<Vec<_>>>();
    let rules = rules.ok_or("a rule of its security group cannot be read")?;
    let is_of_site = |rule: &SecurityRule| {
        let Some(site_rules) = site_rules else { return false };
        let has_sites_id = BOOT_RULE_IDS.contains(&rule.id.as_str()) || site_rules.iter().any(|it| it.id == rule.id);
        has_sites_id && rule.action == TrafficAction::Permit && rule.priority == 0
    };
    let as_stored = |rule: SecurityRule| {
        let unless_all = |prefix: Option<IpNet>| prefix.filter(|prefix| prefix.prefix_len() > 0);
        SecurityRule { source: unless_all(rule.source), destination: unless_all(rule.destination), ..rule }
    };
    Ok(ReportedGroup {
        name: wire.id.clone(),
        is_of_vpc: wire.source() == forge::NetworkSecurityGroupSource::NsgSourceVpc,
        stateful_egress: wire.stateful_egress,
        rules: rules.into_iter().skip_while(is_of_site).map(as_stored).collect(),
    })
}

fn parsed<T: std::str::FromStr>(what: &str, text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("the reported {what} `{}` cannot be read", types::excerpt(text).escape_default()))
}
