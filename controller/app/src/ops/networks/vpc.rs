//! Creates, finds and peers VPCs, and adds and deletes their segments.

use std::collections::HashMap;

use fleet::{
    Networks, SiteCache, Virtualization, Vpc, VpcDns, VpcId, VpcPrefix,
    network::{Holder, parse_domain, parse_nameservers},
};
use ipnet::IpNet;
use proto::site;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    deletions_ahead::{Deletions, VpcPremises, check_room_for_servers},
    name_reuse::free_name_of_vpc,
    vpc_labels::parse_labels,
};
use crate::{
    network::{VpcError, create_segment, delete_segment, free_prefix, peer_vpcs, plan_vpc, set_source_check},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, field_error, invalid_field, name_taken},
        error::OpError,
        fields::{check_name, required_tenant},
        keyed_id::KeyedId,
        paging::Page,
        reason::Reason,
        tenant_name::{ScopedName, TenantFilter, TenantName},
        tenants::accounts::check_blocks,
    },
};

/// Limit for the prefixes and segments of a VPC.
pub(super) const MAX_PREFIXES: usize = 64;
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
    pub async fn vpc_page(
        &self,
        caller: &Caller,
        tenant: &str,
        page: Page<'_>,
    ) -> Result<(Vec<(Vpc, Vec<String>)>, String), DetailedError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let networks = site.networks();
        let asked = TenantFilter::from_request(tenant);
        let (vpcs, next) =
            page.pick(networks.vpcs().filter(|vpc| caller.lists(&asked, &vpc.tenant)), |vpc| vpc.name.clone())?;
        Ok((vpcs.into_iter().map(|vpc| shown(&networks, caller, vpc)).collect(), next))
    }

    /// Returns the peers of a VPC that the caller does not see, with the addresses that each of them lets in.
    pub async fn foreign_peers(&self, caller: &Caller, vpc: &Vpc) -> Result<Vec<site::ForeignPeer>, OpError> {
        caller.require(Permission::ReadBelongings)?;
        let site = self.store.cached().await?;
        let networks = site.networks();
        let mut foreign = Vec::new();
        for peer in vpc.peers.iter().filter_map(|peer| networks.vpc(*peer)) {
            if caller.sees(&vpc.tenant) && !caller.sees(&peer.tenant) {
                let prefixes = peer.prefixes.iter().flat_map(VpcPrefix::nets).map(|net| net.to_string()).collect();
                foreign.push(site::ForeignPeer { id: peer.id.to_string(), prefixes });
            }
        }
        Ok(foreign)
    }

    /// Creates a VPC with its prefixes.
    pub async fn create_vpc_detailed(
        &self,
        caller: &Caller,
        request: &site::CreateVpcRequest,
    ) -> Result<Vpc, DetailedError> {
        self.create_vpc_on(caller, request, VpcPremises::default()).await
    }

    /// Returns the refusal that a new VPC would get even after a wait.
    pub(in crate::ops) async fn check_vpc(
        &self,
        caller: &Caller,
        request: &site::CreateVpcRequest,
        premises: VpcPremises<'_>,
    ) -> Result<(), DetailedError> {
        self.create_vpc_on(&caller.on_trial(), request, premises).await.map(drop)
    }

    async fn create_vpc_on(
        &self,
        caller: &Caller,
        request: &site::CreateVpcRequest,
        premises: VpcPremises<'_>,
    ) -> Result<Vpc, DetailedError> {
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
            return Err(invalid_field("prefixes", format!("must be 1 to {MAX_PREFIXES}")));
        }
        let mut prefixes = parse_prefixes("prefixes", &request.prefixes)?;
        let dns = parse_dns(&request.nameservers, &request.domain)?;
        let labels = parse_labels(&request.labels)?;
        let virtualization: Virtualization = match request.virtualization.as_str() {
            "" => site.virtualization,
            text => text.parse().map_err(|error| invalid_field("virtualization", error))?,
        };
        // The writer is not taken for a tenant that is at its limit, unless the request may be a repeat.
        let cached = self.store.cached().await?;
        let is_new = cached_vpc(&cached.networks(), caller, &request.name).is_none();
        if is_new && !caller.is_on_trial() {
            check_prefixes_of_tenant(&cached, caller, tenant, prefixes.len(), &[])?;
        }
        let (mut tx, cache) = self.begin_counting(caller).await?;
        let owner = self.admit_tenant(&mut tx, caller, tenant.as_str()).await?;
        let deletions = if caller.is_on_trial() {
            let replaced = find_vpc(&mut tx, caller, premises.replaced).await?.filter(|vpc| tenant.is(&vpc.tenant));
            self.suppose_deletions(&mut tx, &cache, tenant, replaced).await?
        } else {
            Deletions::now(&cache, tenant)
        };
        let blocks = owner.blocks;
        let name = caller.name_to_store(&request.name)?;
        let unlabelled = site::CreateVpcRequest { labels: HashMap::new(), ..request.clone() };
        let keyed_id = KeyedId::with_labels(caller, tenant, &unlabelled, &labels)?;
        if let Some(earlier) = check_name_or_repeat(&mut tx, &cache, caller, tenant, &name, keyed_id).await? {
            tx.confirm().await?;
            return Ok(earlier);
        }
        check_prefixes_of_tenant(&cache, caller, tenant, prefixes.len(), &deletions.finished)?;
        deletions.check_free(&prefixes)?;
        let holder = Holder::vpc(&name, tenant.as_str(), virtualization);
        let of_site = self.own_claims(&mut tx, &cache).await?;
        if prefixes.is_empty() {
            let is_usable = |prefix| of_site.leaves_free(prefix, &holder);
            let found = free_prefix(&mut tx, site, virtualization, &blocks, is_usable).await.map_err(OpError::from)?;
            if found.is_none() {
                deletions.check_free(&blocks)?;
            }
            prefixes.push(found.ok_or_else(|| no_free_prefix(&blocks))?);
        }
        check_blocks(&mut tx, caller, tenant, &holder, &prefixes).await?;
        let planned =
            plan_vpc(&mut tx, site, &name, tenant.as_str(), virtualization, &prefixes, Timestamp::now()).await;
        let mut vpc = planned.map_err(|error| told_of_prefixes(caller, error))?;
        if let Some(keyed_id) = keyed_id {
            vpc.id = keyed_id.typed()?;
        }
        tx.add_vpc(&vpc).await.map_err(|error| OpError::from(error).for_new_name().about("name"))?;
        if !request.routing_profile.is_empty() {
            vpc.routing_profile = Some(request.routing_profile.clone());
            if site.profile_of(&vpc).is_none() {
                return Err(invalid_field(
                    "routing_profile",
                    "needs a routed VPC, and a name in `fnn.routing_profiles`",
                ));
            }
            tx.set_routing_profile(vpc.id, &request.routing_profile).await?;
        } else if virtualization == Virtualization::Fnn
            && let Some(profile) = &owner.routing_profile
        {
            vpc.routing_profile = Some(profile.clone());
            if site.profile_of(&vpc).is_none() {
                return Err(OpError::FailedPrecondition(format!(
                    "the site no longer has the tenant's routing profile `{profile}`: an operator has to choose another"
                ))
                .into());
            }
            tx.set_routing_profile(vpc.id, profile).await?;
        }
        if dns != VpcDns::default() {
            tx.put_vpc_dns(vpc.id, &dns).await?;
        }
        if !labels.is_empty() {
            tx.put_vpc_labels(vpc.id, &labels).await?;
        }
        if request.no_source_check {
            tx.set_vpc_source_check(vpc.id, false).await?;
            vpc.source_check = false;
        }
        check_room_for_servers(&mut tx, &vpc, premises.servers).await?;
        self.check_fits_rollout(caller, &vpc)?;
        of_site.check_free(&prefixes, &holder).map_err(|error| told_of_claim(caller, error))?;
        tx.describe_for(&vpc.tenant, format!("created VPC {}", vpc.name));
        tx.commit().await?;
        Ok(Vpc { name: request.name.clone(), ..vpc })
    }

    /// Begins or ends the peering of two VPCs.
    pub async fn peer_vpcs_detailed(
        &self,
        caller: &Caller,
        request: &site::PeerVpcsRequest,
    ) -> Result<(), DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let is_repair = request.end && self.repairs_paused_site(caller)?;
        let mut tx = if is_repair { self.begin_even_if_paused(caller).await? } else { self.begin(caller).await? };
        let one = &known_vpc(&mut tx, caller, &request.vpc).await?;
        let other = &named_peer(&mut tx, caller, one, request).await.map_err(|error| error.about("peer"))?;
        // A tenant can repeat its request. Operators' scripts rely on the refusal.
        let is_peered = one.peers.contains(&other.id);
        if caller.tenant().is_some() && is_peered != request.end {
            return Ok(tx.confirm().await?);
        }
        if !request.end {
            self.check_vpc_stays(one)?;
            self.check_vpc_stays(other).map_err(|error| error.about("peer"))?;
        }
        let peered = peer_vpcs(&mut tx, one, other, !request.end, Timestamp::now()).await;
        peered.map_err(|error| OpError::from(error).about("peer"))?;
        // What separates tenants is never refused.
        if !request.end {
            self.check_change_of(&mut tx, "peer", &[one.id, other.id]).await?;
        }
        describe_peering(&mut tx, caller, one, other, request.end);
        Ok(tx.commit().await?)
    }

    /// Sets whether DPUs drop packets of a VPC's instances that have a foreign source address.
    pub async fn set_source_check(
        &self,
        caller: &Caller,
        request: &site::SetVpcSourceCheckRequest,
    ) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let is_repair = request.source_check && self.repairs_paused_site(caller)?;
        let mut tx = if is_repair { self.begin_even_if_paused(caller).await? } else { self.begin(caller).await? };
        let vpc = &known_vpc(&mut tx, caller, &request.vpc).await?;
        set_source_check(&mut tx, vpc, request.source_check, Timestamp::now()).await?;
        self.check_change_of(&mut tx, "source_check", &[vpc.id]).await?;
        let state = if request.source_check { "on" } else { "off" };
        tx.describe_for(&vpc.tenant, format!("turned the source check of VPC {} {state}", vpc.name));
        tx.commit_if_changed().await
    }

    /// Adds a segment to a VPC.
    pub async fn create_segment_detailed(
        &self,
        caller: &Caller,
        request: &site::CreateSegmentRequest,
    ) -> Result<VpcPrefix, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let site = &*self.active_network()?;
        let name = &request.name;
        check_network_name(name)?;
        let prefixes = parse_prefixes("prefixes", &request.prefixes)?;
        let nets = match prefixes[..] {
            [only] => (only, None),
            [v4 @ IpNet::V4(_), v6 @ IpNet::V6(_)] | [v6 @ IpNet::V6(_), v4 @ IpNet::V4(_)] => (v4, Some(v6)),
            _ => return Err(invalid_field("prefixes", "must be an IPv4 prefix, an IPv6 prefix, or one of each")),
        };
        let (mut tx, cache) = self.begin_counting(caller).await?;
        let vpc = known_vpc(&mut tx, caller, &request.vpc).await?;
        self.check_vpc_stays(&vpc)?;
        check_may_grow(&mut tx, &cache, caller, &vpc, &prefixes, 1).await?;
        let created = create_segment(&mut tx, site, &vpc, name, nets, Timestamp::now()).await;
        let segment = created.map_err(|error| match error {
            VpcError::Store(StoreError::Taken { .. }) => told(caller, error).for_new_name().about("name"),
            error => told_of_prefixes(caller, error),
        })?;
        self.check_added(&mut tx, &cache, caller, &vpc, vec![segment.clone()]).await?;
        tx.describe_for(&vpc.tenant, format!("added segment {name} to VPC {}", vpc.name));
        tx.commit().await?;
        Ok(segment)
    }

    /// Refuses prefixes that `tx` has added to a VPC, if the site has other uses for them or a DPU could not run them.
    pub(super) async fn check_added(
        &self,
        tx: &mut Tx,
        cache: &SiteCache,
        caller: &Caller,
        vpc: &Vpc,
        added: Vec<VpcPrefix>,
    ) -> Result<(), DetailedError> {
        let nets: Vec<IpNet> = added.iter().flat_map(VpcPrefix::nets).collect();
        self.check_fits_rollout(caller, &Vpc { prefixes: added, ..vpc.clone() })?;
        let of_site = self.own_claims(tx, cache).await?;
        of_site.check_free(&nets, &vpc.holder()).map_err(|error| told_of_claim(caller, error))?;
        let checked = self.check_change_of(tx, "prefixes", &[vpc.peers.as_slice(), &[vpc.id]].concat()).await;
        match checked {
            // The instance that it names may be another tenant's, in a peer.
            Err(refusal) if matches!(refusal.error(), OpError::FailedPrecondition(_)) && caller.tenant().is_some() => {
                let why = "an instance in the VPC or a peer would have too many rules";
                Err(OpError::FailedPrecondition(why.to_owned()).about("prefixes"))
            }
            other => other,
        }
    }

    /// Deletes a segment. Returns why it cannot be removed yet, if a DPU may still use it.
    pub async fn delete_segment(
        &self,
        caller: &Caller,
        request: site::DeleteSegmentRequest,
    ) -> Result<Option<String>, OpError> {
        caller.require(Permission::ManageBelongings)?;
        let mut tx = self.begin(caller).await?;
        let vpc = known_vpc(&mut tx, caller, &request.vpc).await?;
        let wanted = request.segment;
        let is_meant =
            |one: &&VpcPrefix| one.name.as_ref().is_some_and(|name| *name == wanted || one.id.to_string() == wanted);
        let missing = || OpError::NotFound(format!("VPC `{}` has no segment `{}`", vpc.name, wanted.escape_default()));
        let segment = vpc.prefixes.iter().find(is_meant).ok_or_else(missing)?;
        let deleted = delete_segment(&mut tx, &vpc, segment, Timestamp::now()).await;
        let mut held = deleted.map_err(|error| told(caller, error))?;
        if held.is_some() && caller.tenant().is_some() {
            held = Some("the site's network has yet to confirm that nothing uses it".to_owned());
        }
        // Asking again changes nothing while it is held.
        if !segment.deleted || held.is_none() {
            tx.describe_for(&vpc.tenant, format!("deleted segment {wanted} of VPC {}", vpc.name));
            tx.commit().await?;
        }
        Ok(held)
    }
}

/// Refuses `more` prefixes, or at least one, for a tenant that would have too many.
fn check_prefixes_of_tenant(
    cache: &SiteCache,
    caller: &Caller,
    tenant: &TenantName,
    more: usize,
    gone: &[VpcId],
) -> Result<(), OpError> {
    let counts = |vpc: &&Vpc| tenant.is(&vpc.tenant) && !gone.contains(&vpc.id);
    let has = || cache.networks().vpcs().filter(counts).map(|vpc| vpc.prefixes.len()).sum::<usize>();
    caller.check_tenant_limit(|| has() + more.saturating_sub(1), MAX_OF_TENANT, "prefixes in its VPCs")
}

/// Refuses further prefixes of a VPC, which count as `more`, if they exceed a limit or are not its tenant's to take.
pub(super) async fn check_may_grow(
    tx: &mut Tx,
    cache: &SiteCache,
    caller: &Caller,
    vpc: &Vpc,
    prefixes: &[IpNet],
    more: usize,
) -> Result<(), DetailedError> {
    if vpc.prefixes.len() + more > MAX_PREFIXES {
        return Err(invalid_field(
            "vpc",
            format!("has {} prefixes and segments already, of at most {MAX_PREFIXES}", vpc.prefixes.len()),
        ));
    }
    let tenant = TenantName::new(&vpc.tenant);
    check_prefixes_of_tenant(cache, caller, &tenant, more, &[])?;
    check_blocks(tx, caller, &tenant, &vpc.holder(), prefixes).await
}

pub(super) fn parse_dns(nameservers: &[String], domain: &str) -> Result<VpcDns, DetailedError> {
    let mut dns = VpcDns::default();
    dns.nameservers = parse_nameservers(nameservers).map_err(|why| invalid_field("nameservers", why))?;
    dns.domain = parse_domain(domain).map_err(|why| invalid_field("domain", why))?;
    Ok(dns)
}

/// VPCs and segments are found by id or name, so a name must not be readable as an id.
fn check_network_name(name: &str) -> Result<(), DetailedError> {
    check_name("name", name)?;
    let is_id = name.parse::<VpcId>().is_ok_and(|id| id.to_string() == name);
    if is_id {
        Err(invalid_field("name", "has the form of an id, which would stand for another network"))
    } else {
        Ok(())
    }
}

pub(super) fn parse_prefixes(field: &str, texts: &[String]) -> Result<Vec<IpNet>, DetailedError> {
    let prefix =
        |text: &String| types::Prefix::with_host_bits(text).map_err(|error| invalid_field(field, error.about(text)));
    texts.iter().map(prefix).collect()
}

/// A refusal without the names of other tenants' VPCs, hosts and DPUs, if the caller is bound to a tenant.
pub(super) fn told(caller: &Caller, error: VpcError) -> OpError {
    let busy = |why: &str| OpError::FailedPrecondition(format!("the VPC {why}"));
    match error {
        _ if caller.tenant().is_none() => error.into(),
        VpcError::Overlap { .. } => prefix_in_use().into(),
        VpcError::SegmentInUse { address, .. } => {
            busy(&format!("still has an instance at {address}")).because(Reason::InUse)
        }
        VpcError::Peered { .. } => busy("is peered with another"),
        VpcError::Held { .. } => busy("is held until the site's network has confirmed that nothing uses it"),
        error => error.into(),
    }
}

/// Works like [`told`] for the refusal of new prefixes, and names their field if they are the cause.
pub(super) fn told_of_prefixes(caller: &Caller, error: VpcError) -> DetailedError {
    match error {
        VpcError::Overlap { .. } if caller.tenant().is_some() => prefix_in_use(),
        VpcError::Overlap { .. } | VpcError::Prefix { .. } => told(caller, error).about("prefixes"),
        VpcError::NotRouted(_) => told(caller, error).about("virtualization"),
        error => told(caller, error).into(),
    }
}

/// A tenant is not told what the site uses a prefix for.
fn told_of_claim(caller: &Caller, error: OpError) -> DetailedError {
    if caller.tenant().is_some() { prefix_in_use() } else { error.about("prefixes") }
}

fn prefix_in_use() -> DetailedError {
    field_error(OpError::AlreadyExists, "prefixes", "one of them is in use")
}

/// Returns the other VPC of a request about a peering. A tenant ends a peering by the peer's id, whoever owns that.
async fn named_peer(tx: &mut Tx, caller: &Caller, vpc: &Vpc, request: &site::PeerVpcsRequest) -> Result<Vpc, OpError> {
    if request.end
        && let Ok(id) = request.peer.parse::<VpcId>()
        && vpc.peers.contains(&id)
        && let Some(peer) = tx.vpcs_by_id(&[id]).await?.pop()
    {
        return Ok(peer);
    }
    known_vpc(tx, caller, &request.peer).await
}

/// Describes a changed peering so that no tenant reads the name of another's VPC.
fn describe_peering(tx: &mut Tx, caller: &Caller, one: &Vpc, other: &Vpc, has_ended: bool) {
    let did = if has_ended { "ended the peering of" } else { "peered" };
    let with_names = format!("{did} VPCs {} and {}", one.name, other.name);
    if one.tenant == other.tenant {
        tx.describe_for(&one.tenant, with_names);
        return;
    }
    let with_id = |own: &Vpc, foreign: &Vpc| format!("{did} VPC {} and another tenant's VPC {}", own.name, foreign.id);
    tx.tell_tenant(&one.tenant, with_id(one, other));
    tx.tell_tenant(&other.tenant, with_id(other, one));
    tx.describe(if caller.sees(&other.tenant) { with_names } else { with_id(one, other) });
}

/// Refuses the name or the key of a new VPC if its tenant has used it. Returns the earlier VPC if the request is a repeat.
async fn check_name_or_repeat(
    tx: &mut Tx,
    cache: &SiteCache,
    caller: &Caller,
    tenant: &TenantName,
    name: &str,
    keyed_id: Option<KeyedId>,
) -> Result<Option<Vpc>, DetailedError> {
    let namesake = namesake(tx, tenant, name).await?;
    if let Some(keyed_id) = keyed_id {
        let networks = cache.networks();
        // The cache may not have the namesake yet.
        for vpc in namesake.iter().chain(networks.vpcs().filter(|vpc| tenant.is(&vpc.tenant))) {
            if keyed_id.has_created(vpc.id)? {
                let (earlier, _peers) = shown(&networks, caller, vpc);
                return Ok(Some(earlier));
            }
        }
    }
    match namesake {
        Some(vpc) if cache.is_deleting_vpc(vpc.id) => Ok(free_name_of_vpc(tx, &vpc).await.map(|()| None)?),
        // The store refuses an operator's equal name itself.
        Some(vpc) if caller.tenant().is_some() || vpc.name != name => Err(name_taken("a VPC", &vpc.name)),
        _ => Ok(None),
    }
}

/// Returns the VPC that a tenant knows by the same name as one that would be stored as `stored`.
async fn namesake(tx: &mut Tx, tenant: &TenantName, stored: &str) -> Result<Option<Vpc>, OpError> {
    for name in ScopedName::as_known(stored, tenant).candidates() {
        if let Some(vpc) = tx.find_vpc(&name).await?.filter(|vpc| tenant.is(&vpc.tenant)) {
            return Ok(Some(vpc));
        }
    }
    Ok(None)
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

/// Returns the refusal of a VPC without prefixes, for which the tenant's blocks have no room.
fn no_free_prefix(blocks: &[IpNet]) -> DetailedError {
    if blocks.iter().any(|block| block.addr().is_ipv4()) {
        return field_error(OpError::Exhausted, "prefixes", "the tenant's blocks have no free /24: give a prefix");
    }
    invalid_field("prefixes", "must be given, because the tenant has no IPv4 block (sitectl: --prefix)")
}
