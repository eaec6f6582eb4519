//! Finds the VPCs of a reported instance in the database, and makes again what that lacks of them.
//!
//! A report names a VPC's number and prefixes, but the id and the VNI only of the prefix that its own host is in. Any other
//! prefix gets new ones, and gives way if a host of it is adopted later.

use std::{collections::BTreeSet, net::IpAddr};

use fleet::{NumberPool, Used, Virtualization, Vpc, VpcDns, VpcId, VpcPrefix, network::overlap};
use ipnet::IpNet;

use super::{
    adoption::{Adoption, refusal},
    reported::{ReportedInstance, ReportedPort},
};
use crate::{
    first_few::first_few,
    interlocks::has_reported_since,
    network::{
        check_free_of_records, conflicts_with_vpc, number_prefixes, peer_vpcs, renew_with_peers, rivals_of_vpc, set_dns,
    },
    ops::{
        error::OpError,
        tenant_name::{ScopedName, TenantName},
    },
};

/// A refusal names at most so many hosts of a VPC that is in the way.
const MAX_NAMED_HOSTS: usize = 10;

impl<'a> Adoption<'a> {
    /// Returns the VPC of each reported port, in their order.
    pub(super) async fn restore_vpcs(&mut self) -> Result<Vec<Vpc>, OpError> {
        let reported = self.reported;
        let mut ids = Vec::new();
        for port in &reported.ports {
            ids.push(self.restore_vpc(reported, port).await?.id);
        }
        for (port, id) in reported.ports.iter().zip(&ids) {
            self.restore_peerings(port, *id).await?;
        }
        let mut vpcs = Vec::new();
        for id in ids {
            let vpc = self.vpc(id).await?;
            self.ops.check_vpc_stays(&vpc)?;
            if let Some(rival) = rivals_of_vpc(self.tx, &vpc).await?.first() {
                return Err(refusal(format!(
                    "DPU {} uses a VNI or a prefix of VPC `{}` or of its peers for another tenant",
                    self.describe_holder(rival).await?,
                    vpc.name
                )));
            }
            vpcs.push(vpc);
        }
        self.restore_dns(&vpcs).await?;
        Ok(vpcs)
    }

    pub(super) async fn vpc(&mut self, id: VpcId) -> Result<Vpc, OpError> {
        Ok(self.tx.vpcs_by_id(&[id]).await?.pop().ok_or_else(|| store::StoreError::missing("VPC", id))?)
    }

    /// Returns a port's VPC, with all prefixes that the port's DPU has for it.
    async fn restore_vpc(&mut self, of: &ReportedInstance, port: &ReportedPort) -> Result<Vpc, OpError> {
        let vpc = match self.find_vpc(&of.tenant, port).await? {
            Some(vpc) => vpc,
            None => self.make_vpc(&of.tenant, port).await?,
        };
        let has_own_prefix = vpc.live_prefixes().any(|prefix| prefix.id == port.prefix_id);
        if !has_own_prefix {
            self.add_own_prefix(&vpc, port).await?;
        }
        let vpc = self.vpc(vpc.id).await?;
        let known = Vec::from_iter(vpc.live_prefixes().flat_map(VpcPrefix::nets));
        let missing = Vec::from_iter(port.nets.iter().copied().filter(|net| !known.contains(net)));
        if has_own_prefix && missing.is_empty() {
            return Ok(vpc);
        }
        check_free_of_records(self.tx, self.network, vpc.virtualization, &missing).await?;
        for prefix in number_prefixes(self.tx, self.network, &missing, self.network.route_target_numbers()).await? {
            self.add_prefix(&vpc, &prefix).await?;
        }
        let vpc = self.vpc(vpc.id).await?;
        if let Some(conflict) = conflicts_with_vpc(self.network, &vpc).first() {
            return Err(refusal(format!("{conflict}. Repeat the rollout that has changed this setting")));
        }
        renew_with_peers(self.tx, &vpc, "a prefix was recovered", self.now).await?;
        Ok(vpc)
    }

    /// Returns the stored VPC with the port's number and tenant. It refuses if another one has a prefix of the port's.
    async fn find_vpc(&mut self, tenant: &str, port: &ReportedPort) -> Result<Option<Vpc>, OpError> {
        let mut found = None;
        for net in &port.nets {
            let Some(vpc) = self.tx.overlapping_vpc(*net).await? else { continue };
            if vpc.vni != port.wire.vpc_vni || vpc.tenant != tenant || vpc.virtualization != port.virtualization {
                return Err(refusal(format!("{net} is in {}", self.describe_obstacle(&vpc))));
            }
            found = Some(vpc);
        }
        Ok(found)
    }

    /// Names a VPC of the backup that is in the way, and says how it goes. A paused site deletes no VPC.
    fn describe_obstacle(&self, vpc: &Vpc) -> String {
        let mut text = format!("VPC `{}` of {}", vpc.name, vpc.tenant);
        if self.cache.is_deleting_vpc(vpc.id) {
            text += ", which is being deleted. Adopt once it is gone";
        } else {
            text += ". If that was deleted after the backup, resume with `--force`, delete it and its instances again, and \
                     adopt once it is gone";
        }
        let users = self.cache.hosts_using(Used::Vpc(vpc.id));
        if let Some(hosts) = first_few(users.iter().map(|record| record.host.name.clone()), MAX_NAMED_HOSTS) {
            text += &format!(". It stays until you have quarantined {hosts}, and accepted the DPUs there");
        }
        text
    }

    async fn make_vpc(&mut self, tenant: &str, port: &ReportedPort) -> Result<Vpc, OpError> {
        let vni = port.wire.vpc_vni;
        if self.tx.tenant(tenant).await?.is_none() {
            return Err(refusal(format!("its peer's tenant `{tenant}` is missing: run `sitectl tenant create`")));
        }
        self.check_vni_is_free(vni).await?;
        let mut vpc = Vpc {
            id: VpcId::random(),
            name: ScopedName { name: &format!("recovered-{vni}"), tenant: &TenantName::new(tenant) }.to_stored(),
            tenant: tenant.to_owned(),
            virtualization: port.virtualization,
            vni,
            prefixes: Vec::new(),
            security_group: None,
            routing_profile: None,
            source_check: port.wire.source_check,
            peers: Vec::new(),
            created_at: self.now,
        };
        self.tx.add_vpc(&vpc).await?;
        vpc.routing_profile = port.wire.vpc_routing_profile.as_ref().and_then(|wire| self.network.profile_named(wire));
        if let Some(profile) = &vpc.routing_profile {
            self.tx.set_routing_profile(vpc.id, profile).await?;
        }
        self.steps.push(format!("makes its VPC with the VNI {vni} again, as `{}`", vpc.name));
        if tenant == self.reported.tenant {
            self.lost.push(format!("the id, name and labels of the VPC that is now `recovered-{vni}`"));
        }
        Ok(vpc)
    }

    /// Adds the prefix that the port is in, in place of unused ones that overlap it.
    async fn add_own_prefix(&mut self, vpc: &Vpc, port: &ReportedPort) -> Result<(), OpError> {
        let around = |address: IpAddr| {
            let net = port.nets.iter().copied().find(|net| net.contains(&address));
            net.ok_or_else(|| refusal(format!("{address} is in no prefix of its VPC")))
        };
        let is_added_segment = port.virtualization == Virtualization::Fnn && port.wire.is_l2_segment;
        let own = VpcPrefix {
            id: port.prefix_id,
            prefix: around(port.address)?,
            ipv6: port.ipv6.filter(|_| !port.has_own_ipv6_prefix).map(around).transpose()?,
            vni: port.wire.vni,
            vlan: None,
            name: is_added_segment.then(|| format!("recovered-{}", port.wire.vni)),
            deleted: false,
        };
        let nets = Vec::from_iter(own.nets());
        for former in vpc.prefixes.iter().filter(|former| overlaps_any(former.nets(), &nets)) {
            for net in former.nets() {
                if let Some(address) = self.tx.next_address_in_use(net, net.network()).await? {
                    return Err(refusal(format!(
                        "VPC `{}` has an earlier prefix {net}, with {address} in use",
                        vpc.name
                    )));
                }
            }
            self.tx.remove_segment(vpc.id, former).await?;
        }
        self.check_vni_is_free(own.vni).await?;
        check_free_of_records(self.tx, self.network, vpc.virtualization, &nets).await?;
        self.add_prefix(vpc, &own).await
    }

    async fn add_prefix(&mut self, vpc: &Vpc, prefix: &VpcPrefix) -> Result<(), OpError> {
        self.steps.extend(prefix.nets().map(|net| format!("adds {net} to VPC `{}`", vpc.name)));
        Ok(self.tx.add_vpc_prefix(vpc.id, prefix, self.now).await?)
    }

    async fn check_vni_is_free(&mut self, vni: u32) -> Result<(), OpError> {
        if self.tx.next_free_number(NumberPool::Vni, vni).await? == Some(vni) {
            return Ok(());
        }
        let vpcs = self.tx.vpcs().await?;
        let holder = vpcs.iter().find(|vpc| vpc.vni == vni || vpc.prefixes.iter().any(|prefix| prefix.vni == vni));
        Err(refusal(match holder {
            Some(vpc) => format!("the VNI {vni} belongs to {}", self.describe_obstacle(vpc)),
            None => format!("the VNI {vni} is in use: see `sitectl claim list`"),
        }))
    }

    /// Peers the port's VPC as its DPU has it, as far as no other DPU contradicts that. The proof names what is left.
    async fn restore_peerings(&mut self, port: &ReportedPort, id: VpcId) -> Result<(), OpError> {
        let mut seen = BTreeSet::new();
        for net in &port.peer_nets {
            let witness = self.all_ports().find(|(_, it)| it.nets.contains(net) && has_peer(it, &port.nets));
            let peer = match witness {
                Some((of, theirs)) if seen.insert(theirs.wire.vpc_vni) => Some(self.restore_vpc(of, theirs).await?),
                Some(_) => None,
                // Only a host of another tenant can say that its VPC is still the one that the backup has.
                None => self.tx.overlapping_vpc(*net).await?.filter(|peer| {
                    peer.tenant == self.reported.tenant
                        && peer.live_prefixes().flat_map(VpcPrefix::nets).any(|own| own == *net)
                }),
            };
            let vpc = self.vpc(id).await?;
            if let Some(peer) = peer.filter(|peer| peer.id != id && !vpc.peers.contains(&peer.id))
                && !self.denies_peering(&vpc, &peer).await?
                && !self.denies_peering(&peer, &vpc).await?
            {
                peer_vpcs(self.tx, &vpc, &peer, true, self.now).await?;
                self.steps.push(format!("peers VPC `{}` with VPC `{}`", vpc.name, peer.name));
            }
        }
        let vpc = self.vpc(id).await?;
        for peer in self.tx.vpcs_by_id(&vpc.peers).await? {
            if !has_peer(port, &Vec::from_iter(peer.live_prefixes().flat_map(VpcPrefix::nets))) {
                return Err(refusal(format!(
                    "the backup would open a peering that has ended: run `sitectl vpc peer {} {} --end`",
                    vpc.name, peer.name
                )));
            }
        }
        Ok(())
    }

    /// True if a DPU in `vpc` keeps its host from `peer` today.
    async fn denies_peering(&mut self, vpc: &Vpc, peer: &Vpc) -> Result<bool, OpError> {
        let peer_nets = Vec::from_iter(peer.live_prefixes().flat_map(VpcPrefix::nets));
        if self.all_ports().any(|(_, port)| port.wire.vpc_vni == vpc.vni && !has_peer(port, &peer_nets)) {
            return Ok(true);
        }
        // A DPU that is heard and not fenced runs what the database has.
        let since = self.ops.store.last_restored_at().unwrap_or_default();
        let instances = self.tx.instances_using(Used::Vpc(vpc.id)).await?;
        let mut hosts = instances.iter().filter(|instance| !self.reports.contains_key(&instance.host));
        Ok(hosts.any(|instance| {
            self.cache
                .current(&instance.host)
                .is_some_and(|record| !record.host.use_admin_network && has_reported_since(&record, since))
        }))
    }

    fn all_ports(&self) -> impl Iterator<Item = (&'a ReportedInstance, &'a ReportedPort)> + use<'a> {
        self.reports.values().flatten().flat_map(|of| of.ports.iter().map(move |port| (of, port)))
    }

    /// Gives the VPC of the first port the name servers and the domain that its host gets. The site's own are no sign that
    /// the VPC has none, because an installer gets those too.
    async fn restore_dns(&mut self, vpcs: &[Vpc]) -> Result<(), OpError> {
        let mut ports = self.reported.ports.iter().zip(vpcs);
        let first = ports.find(|(port, _)| port.dpu_position == 0 && port.function.virtual_function().is_none());
        let Some(((port, vpc), (_, config))) = first.zip(self.reported.dpus.first()) else { return Ok(()) };
        let domain_of = |fqdn: &str| fqdn.split_once('.').map(|(_, domain)| domain.to_owned());
        let of_site = config.admin_interface.as_ref().and_then(|admin| domain_of(&admin.fqdn));
        let nameservers = config.servers.as_ref().map(|servers| servers.vpc_nameservers.as_slice());
        let mut dns = VpcDns::default();
        dns.nameservers = fleet::network::parse_nameservers(nameservers.unwrap_or_default()).map_err(refusal)?;
        if let Some(domain) = domain_of(&port.wire.fqdn).filter(|domain| Some(domain) != of_site.as_ref()) {
            dns.domain = fleet::network::parse_domain(&domain).map_err(refusal)?;
        }
        if dns != VpcDns::default() && dns != self.tx.vpc_dns(vpc.id).await? {
            set_dns(self.tx, vpc, &dns, self.now).await?;
            self.steps.push(format!("gives VPC `{}` its name servers and its domain back", vpc.name));
        }
        Ok(())
    }
}

fn overlaps_any(mut some: impl Iterator<Item = IpNet>, others: &[IpNet]) -> bool {
    some.any(|one| others.iter().any(|other| overlap(&one, other)))
}

/// True if the port's DPU lets its host reach the VPC with these prefixes.
fn has_peer(port: &ReportedPort, nets: &[IpNet]) -> bool {
    port.peer_nets.iter().any(|net| nets.contains(net))
}
