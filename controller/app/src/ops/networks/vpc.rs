//! Creates, finds, deletes and peers VPCs, and adds and deletes their segments.

use fleet::{Networks, Virtualization, Vpc, VpcId, VpcPrefix, network::Holder};
use ipnet::IpNet;
use proto::site;
use store::{StoreError, Tx};
use types::Timestamp;

use crate::{
    network::{
        VpcError, create_segment, create_vpc, delete_segment, delete_vpc, free_prefix, peer_vpcs, set_source_check,
    },
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
        fields::{check_name, required_tenant},
        paging::Page,
        tenant_name::{TenantFilter, TenantName},
        tenants::accounts::check_blocks,
    },
};

/// Limit for the prefixes and segments of a VPC.
const MAX_PREFIXES: usize = 64;
/// Limit for the prefixes in all VPCs of a tenant that creates them itself: each takes a VNI of the site's pool.
const MAX_OF_TENANT: usize = 64;

impl Operations {
    /// A VPC by id or name, with the names of its peers.
    pub async fn vpc(&self, caller: &Caller, id_or_name: &str) -> Result<(Vpc, Vec<String>), OpError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let networks = site.networks();
        let vpc = cached_vpc(&networks, caller, id_or_name).map(|vpc| shown(&networks, caller, vpc));
        vpc.ok_or_else(|| StoreError::missing("VPC", id_or_name.escape_default()).into())
    }

    /// A page of the VPCs by name, or of a tenant's, each with the names of its peers, and the token of the next page.
    pub async fn vpcs(
        &self,
        caller: &Caller,
        tenant: &str,
        page: Page<'_>,
    ) -> Result<(Vec<(Vpc, Vec<String>)>, String), OpError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let networks = site.networks();
        let asked = TenantFilter::from_request(tenant);
        let (vpcs, next) =
            page.select(networks.vpcs().filter(|vpc| caller.lists(&asked, &vpc.tenant)), |vpc| vpc.name.clone())?;
        Ok((vpcs.into_iter().map(|vpc| shown(&networks, caller, vpc)).collect(), next))
    }

    /// Creates a VPC with its prefixes.
    pub async fn create_vpc(&self, caller: &Caller, request: &site::CreateVpcRequest) -> Result<Vpc, OpError> {
        caller.require(Permission::ManageBelongings)?;
        let site = &*self.active_network()?;
        check_network_name(&request.name)?;
        let tenant = caller.tenant_for("tenant_organization_id", &request.tenant_organization_id)?;
        let tenant = &required_tenant("tenant_organization_id", tenant)?;
        caller.leave_to_operators(
            "routing_profile",
            !request.routing_profile.is_empty(),
            "choosing a routing profile",
        )?;
        caller.leave_to_operators("no_source_check", request.no_source_check, "turning the source check off")?;
        if request.prefixes.len() > MAX_PREFIXES {
            return Err(invalid("prefixes", format!("must be 1 to {MAX_PREFIXES}")));
        }
        let mut prefixes = parse_prefixes(&request.prefixes)?;
        let virtualization: Virtualization = match request.virtualization.as_str() {
            "" => site.virtualization,
            text => text.parse().map_err(|error| invalid("virtualization", error))?,
        };
        let (mut tx, cache) = self.begin_counting(caller).await?;
        let blocks = self.admit_tenant(&mut tx, caller, tenant.as_str()).await?.blocks;
        let name = caller.name_to_store(&request.name)?;
        if caller.tenant().is_some() && find_vpc(&mut tx, caller, &request.name).await?.is_some() {
            return Err(OpError::AlreadyExists(format!("name: there is a VPC `{}` already", request.name)));
        }
        let has = || {
            cache.networks().vpcs().filter(|vpc| tenant.is(&vpc.tenant)).map(|vpc| vpc.prefixes.len()).sum::<usize>()
        };
        caller.check_tenant_limit(
            || has() + prefixes.len().saturating_sub(1),
            MAX_OF_TENANT,
            "prefixes in its VPCs",
        )?;
        let holder = Holder::vpc(&name, tenant.as_str(), virtualization);
        let of_site = self.own_claims(&mut tx, &cache).await?;
        if prefixes.is_empty() {
            let is_usable = |prefix| of_site.leaves_free(prefix, &holder);
            let found = free_prefix(&mut tx, site, virtualization, &blocks, is_usable).await?;
            prefixes.push(found.ok_or_else(|| match blocks.iter().any(|block| block.addr().is_ipv4()) {
                true => OpError::Exhausted("prefixes: the tenant's blocks have no free /24: give a prefix".to_owned()),
                false => invalid("prefixes", format!("must be 1 to {MAX_PREFIXES}, as the tenant has no IPv4 block")),
            })?);
        }
        check_blocks(&mut tx, caller, tenant, &holder, &prefixes).await?;
        let created =
            create_vpc(&mut tx, site, &name, tenant.as_str(), virtualization, &prefixes, Timestamp::now()).await;
        let mut vpc = created.map_err(|error| told(caller, error))?;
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
        of_site.check_free(&prefixes, &holder).map_err(|error| caller.tenant().map_or(error, |_| prefix_in_use()))?;
        tx.describe(format!("created VPC {}", vpc.name));
        tx.commit().await?;
        Ok(Vpc { name: request.name.clone(), ..vpc })
    }

    /// Begins or ends the peering of two VPCs.
    pub async fn peer_vpcs(&self, caller: &Caller, request: &site::PeerVpcsRequest) -> Result<(), OpError> {
        caller.require(Permission::ManageBelongings)?;
        let mut tx = self.begin(caller).await?;
        let (one, other) =
            (&known_vpc(&mut tx, caller, &request.vpc).await?, &known_vpc(&mut tx, caller, &request.peer).await?);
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
        let vpc = &known_vpc(&mut tx, caller, &request.vpc).await?;
        set_source_check(&mut tx, vpc, request.source_check, Timestamp::now()).await?;
        self.check_change_of(&mut tx, "source_check", &[vpc.id]).await?;
        let state = if request.source_check { "on" } else { "off" };
        tx.describe(format!("turned the source check of VPC {} {state}", vpc.name));
        tx.commit().await
    }

    /// Deletes a VPC that nothing uses.
    pub async fn delete_vpc(&self, caller: &Caller, id_or_name: &str) -> Result<(), OpError> {
        caller.require(Permission::ManageBelongings)?;
        let mut tx = self.begin(caller).await?;
        let vpc = &known_vpc(&mut tx, caller, id_or_name).await?;
        delete_vpc(&mut tx, vpc).await.map_err(|error| told(caller, error))?;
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
        let cache = self.store.cached().await?;
        let nets = match prefixes[..] {
            [only] => (only, None),
            [v4 @ IpNet::V4(_), v6 @ IpNet::V6(_)] | [v6 @ IpNet::V6(_), v4 @ IpNet::V4(_)] => (v4, Some(v6)),
            _ => return Err(invalid("prefixes", "must be an IPv4 prefix, an IPv6 prefix, or one of each")),
        };
        let mut tx = self.begin(caller).await?;
        let vpc = known_vpc(&mut tx, caller, &request.vpc).await?;
        if vpc.prefixes.len() >= MAX_PREFIXES {
            return Err(invalid("vpc", format!("has {MAX_PREFIXES} prefixes and segments already")));
        }
        check_blocks(&mut tx, caller, &TenantName::new(&vpc.tenant), &vpc.holder(), &prefixes).await?;
        let segment = create_segment(&mut tx, site, &vpc, name, nets, Timestamp::now()).await?;
        self.check_fits_rollout(&Vpc { prefixes: vec![segment.clone()], ..vpc.clone() })?;
        self.own_claims(&mut tx, &cache).await?.check_free(&prefixes, &vpc.holder())?;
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
        let (vpc, wanted) = (known_vpc(&mut tx, caller, &request.vpc).await?, request.segment);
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

fn parse_prefixes(texts: &[String]) -> Result<Vec<IpNet>, OpError> {
    let prefix =
        |text: &String| types::Prefix::with_host_bits(text).map_err(|error| invalid("prefixes", error.about(text)));
    texts.iter().map(prefix).collect()
}

/// A refusal without the names of other tenants' VPCs, hosts and DPUs, if the caller is bound to a tenant.
fn told(caller: &Caller, error: VpcError) -> OpError {
    let busy = |why: &str| OpError::FailedPrecondition(format!("the VPC {why}"));
    match error {
        _ if caller.tenant().is_none() => error.into(),
        VpcError::Overlap { .. } => prefix_in_use(),
        VpcError::Peered { .. } => busy("is peered with another"),
        VpcError::Held { .. } => busy("is held until the site's network has confirmed that nothing uses it"),
        error => error.into(),
    }
}

fn prefix_in_use() -> OpError {
    OpError::AlreadyExists("prefixes: one of them is in use".to_owned())
}

/// The VPC that a request names by id or name.
pub(super) async fn known_vpc(tx: &mut Tx, caller: &Caller, id_or_name: &str) -> Result<Vpc, OpError> {
    let found = find_vpc(tx, caller, id_or_name).await?;
    found.ok_or_else(|| OpError::NotFound(format!("there is no VPC `{}`", id_or_name.escape_default())))
}

async fn find_vpc(tx: &mut Tx, caller: &Caller, id_or_name: &str) -> Result<Option<Vpc>, OpError> {
    for name in caller.candidate_names(id_or_name) {
        if let Some(vpc) = tx.find_vpc(&name).await?.filter(|vpc| caller.sees(&vpc.tenant)) {
            return Ok(Some(vpc));
        }
    }
    Ok(None)
}

/// The same in memory.
pub(in crate::ops) fn cached_vpc<'a>(networks: &'a Networks, caller: &Caller, id_or_name: &str) -> Option<&'a Vpc> {
    caller
        .candidate_names(id_or_name)
        .iter()
        .filter_map(|name| networks.find_vpc(name))
        .find(|vpc| caller.sees(&vpc.tenant))
}

/// A VPC with the names that a caller knows, and with those of the peers that it sees.
fn shown(networks: &Networks, caller: &Caller, vpc: &Vpc) -> (Vpc, Vec<String>) {
    let peers = vpc.peers.iter().filter_map(|peer| networks.vpc(*peer)).filter(|peer| caller.sees(&peer.tenant));
    let name = |stored: &str| caller.shown(stored).to_owned();
    let security_group = vpc.security_group.as_deref().map(name);
    (Vpc { name: name(&vpc.name), security_group, ..vpc.clone() }, peers.map(|peer| name(&peer.name)).collect())
}
