//! Creates, deletes and peers VPCs, and adds and deletes their segments.

use fleet::{SiteCache, Virtualization, Vpc, VpcId, VpcPrefix};
use ipnet::IpNet;
use proto::site;
use store::Tx;
use types::Timestamp;

use super::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
    fields::check_name,
};
use crate::{
    bmc_keys::machines_of,
    network::{create_segment, create_vpc, delete_segment, delete_vpc, peer_vpcs, set_source_check},
};

/// Limit for the prefixes and segments of a VPC.
const MAX_PREFIXES: usize = 64;

impl Operations {
    /// Creates a VPC with its prefixes.
    pub async fn create_vpc(&self, caller: &Caller, request: &site::CreateVpcRequest) -> Result<Vpc, OpError> {
        caller.require(Permission::Operate)?;
        let site = &*self.active_network()?;
        check_network_name(&request.name)?;
        check_name("tenant_organization_id", &request.tenant_organization_id)?;
        if request.prefixes.is_empty() || request.prefixes.len() > MAX_PREFIXES {
            return Err(invalid("prefixes", format!("must be 1 to {MAX_PREFIXES}")));
        }
        let prefixes = parse_prefixes(&request.prefixes)?;
        self.check_no_management_network_in(&prefixes)?;
        check_no_bmc_in(&prefixes, &*self.store.cached().await?)?;
        let virtualization: Virtualization = match request.virtualization.as_str() {
            "" => site.virtualization,
            text => text.parse().map_err(|error| invalid("virtualization", error))?,
        };
        let mut tx = self.begin(caller).await?;
        let tenant = &request.tenant_organization_id;
        let mut vpc =
            create_vpc(&mut tx, site, &request.name, tenant, virtualization, &prefixes, Timestamp::now()).await?;
        if !request.routing_profile.is_empty() {
            vpc.routing_profile = Some(request.routing_profile.clone());
            if site.profile_of(&vpc).is_none() {
                return Err(invalid("routing_profile", "needs a routed VPC, and a name in `fnn.routing_profiles`"));
            }
            tx.set_routing_profile(vpc.id, &request.routing_profile).await?;
        }
        if request.no_source_check {
            tx.set_vpc_source_check(vpc.id, false).await?;
            vpc.source_check = false;
        }
        self.check_fits_rollout(&vpc)?;
        tx.describe(format!("created VPC {}", vpc.name));
        tx.commit().await?;
        Ok(vpc)
    }

    /// Refuses prefixes from which an instance would get an address that DHCP gives to BMCs and DPUs.
    fn check_no_management_network_in(&self, prefixes: &[IpNet]) -> Result<(), OpError> {
        let overlap = |prefix: &IpNet| Some((*prefix, self.management().dhcp()?.overlapping(*prefix)?));
        prefixes.iter().find_map(overlap).map_or(Ok(()), |(prefix, own)| {
            Err(OpError::AlreadyExists(format!("prefix {prefix} overlaps with the management network {own}")))
        })
    }

    /// Begins or ends the peering of two VPCs.
    pub async fn peer_vpcs(&self, caller: &Caller, request: &site::PeerVpcsRequest) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let (one, other) = (&known_vpc(&mut tx, &request.vpc).await?, &known_vpc(&mut tx, &request.peer).await?);
        peer_vpcs(&mut tx, one, other, !request.end, Timestamp::now()).await?;
        // What separates tenants is never refused.
        if !request.end {
            self.check_change_of(&mut tx, "peer", &[one.id, other.id]).await?;
        }
        let did = if request.end { "ended the peering of" } else { "peered" };
        tx.describe(format!("{did} VPCs {} and {}", one.name, other.name));
        tx.commit().await
    }

    /// Sets whether DPUs drop packets of a VPC's instances that have a foreign source address.
    pub async fn set_source_check(
        &self,
        caller: &Caller,
        request: &site::SetVpcSourceCheckRequest,
    ) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let vpc = &known_vpc(&mut tx, &request.vpc).await?;
        set_source_check(&mut tx, vpc, request.source_check, Timestamp::now()).await?;
        self.check_change_of(&mut tx, "source_check", &[vpc.id]).await?;
        let state = if request.source_check { "on" } else { "off" };
        tx.describe(format!("turned the source check of VPC {} {state}", vpc.name));
        tx.commit().await
    }

    /// Deletes a VPC that nothing uses.
    pub async fn delete_vpc(&self, caller: &Caller, id_or_name: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let vpc = &known_vpc(&mut tx, id_or_name).await?;
        delete_vpc(&mut tx, vpc).await?;
        tx.describe(format!("deleted VPC {}", vpc.name));
        tx.commit().await
    }

    /// Adds a segment to a VPC.
    pub async fn create_segment(
        &self,
        caller: &Caller,
        request: &site::CreateSegmentRequest,
    ) -> Result<VpcPrefix, OpError> {
        caller.require(Permission::Operate)?;
        let (site, name) = (&*self.active_network()?, &request.name);
        check_network_name(name)?;
        let prefixes = parse_prefixes(&request.prefixes)?;
        self.check_no_management_network_in(&prefixes)?;
        check_no_bmc_in(&prefixes, &*self.store.cached().await?)?;
        let nets = match prefixes[..] {
            [only] => (only, None),
            [v4 @ IpNet::V4(_), v6 @ IpNet::V6(_)] | [v6 @ IpNet::V6(_), v4 @ IpNet::V4(_)] => (v4, Some(v6)),
            _ => return Err(invalid("prefixes", "must be an IPv4 prefix, an IPv6 prefix, or one of each")),
        };
        let mut tx = self.begin(caller).await?;
        let vpc = known_vpc(&mut tx, &request.vpc).await?;
        if vpc.prefixes.len() >= MAX_PREFIXES {
            return Err(invalid("vpc", format!("has {MAX_PREFIXES} prefixes and segments already")));
        }
        let segment = create_segment(&mut tx, site, &vpc, name, nets, Timestamp::now()).await?;
        self.check_fits_rollout(&Vpc { prefixes: vec![segment.clone()], ..vpc.clone() })?;
        self.check_change_of(&mut tx, "prefixes", &[vpc.peers.as_slice(), &[vpc.id]].concat()).await?;
        tx.describe(format!("added segment {name} to VPC {}", vpc.name));
        tx.commit().await?;
        Ok(segment)
    }

    /// Deletes a segment. Returns why it cannot be removed yet, if a DPU may still use it.
    pub async fn delete_segment(
        &self,
        caller: &Caller,
        request: site::DeleteSegmentRequest,
    ) -> Result<Option<String>, OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin(caller).await?;
        let (vpc, wanted) = (known_vpc(&mut tx, &request.vpc).await?, request.segment);
        let is_meant =
            |one: &&VpcPrefix| one.name.as_ref().is_some_and(|name| *name == wanted || one.id.to_string() == wanted);
        let missing = || OpError::NotFound(format!("VPC `{}` has no segment `{}`", vpc.name, wanted.escape_default()));
        let segment = vpc.prefixes.iter().find(is_meant).ok_or_else(missing)?;
        let held = delete_segment(&mut tx, &vpc, segment, Timestamp::now()).await?;
        // Asking again changes nothing while it is held.
        if !segment.deleted || held.is_none() {
            tx.describe(format!("deleted segment {wanted} of VPC {}", vpc.name));
            tx.commit().await?;
        }
        Ok(held)
    }
}

/// VPCs and segments are found by id or name, so a name must not be readable as an id.
fn check_network_name(name: &str) -> Result<(), OpError> {
    check_name("name", name)?;
    let is_id = name.parse::<VpcId>().is_ok_and(|id| id.to_string() == name);
    if is_id { Err(invalid("name", "has the form of an id, which would stand for another network")) } else { Ok(()) }
}

/// Refuses prefixes from which an instance would get the address of a BMC.
fn check_no_bmc_in(prefixes: &[IpNet], site: &SiteCache) -> Result<(), OpError> {
    // Only a refusal needs a look at the hosts, for the name.
    if !prefixes.iter().any(|prefix| site.has_bmc_in(*prefix)) {
        return Ok(());
    }
    for record in site.all() {
        for (_, name, bmc) in machines_of(&record) {
            let address = fleet::network::address_in(&bmc.url).filter(|address| !address.is_loopback());
            if let Some(prefix) = address.and_then(|address| prefixes.iter().find(|one| one.contains(&address))) {
                return Err(OpError::AlreadyExists(format!("prefix {prefix} overlaps with the BMC of {name}")));
            }
        }
    }
    Ok(())
}

fn parse_prefixes(texts: &[String]) -> Result<Vec<IpNet>, OpError> {
    let prefix =
        |text: &String| types::Prefix::with_host_bits(text).map_err(|error| invalid("prefixes", error.about(text)));
    texts.iter().map(prefix).collect()
}

/// The VPC that a request names by id or name.
pub(super) async fn known_vpc(tx: &mut Tx, id_or_name: &str) -> Result<Vpc, OpError> {
    let found = tx.find_vpc(id_or_name).await?;
    found.ok_or_else(|| OpError::NotFound(format!("there is no VPC `{}`", id_or_name.escape_default())))
}
