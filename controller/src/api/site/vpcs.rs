//! Creates, lists, deletes and peers VPCs, and adds and deletes their segments.

use ipnet::IpNet;
use proto::site;
use tonic::Status;

use super::{
    SiteService,
    answer::{check_name, from_store, invalid},
};
use crate::{
    Timestamp,
    network::{
        SiteNetwork, VpcError, create_segment, create_vpc, delete_segment, delete_vpc, peer_vpcs, set_source_check,
    },
    store::{Networks, Tx, Virtualization, Vpc, VpcPrefix},
};

/// Limit for the prefixes and segments of a VPC.
const MAX_PREFIXES: usize = 64;

impl SiteService {
    pub(super) async fn make_vpc(&self, request: site::CreateVpcRequest) -> Result<site::Vpc, Status> {
        let site = self.settings()?;
        check_name("name", &request.name)?;
        check_name("tenant_organization_id", &request.tenant_organization_id)?;
        if request.prefixes.is_empty() || request.prefixes.len() > MAX_PREFIXES {
            return Err(invalid("prefixes", format!("must be 1 to {MAX_PREFIXES}")));
        }
        let prefixes = parse_prefixes(&request.prefixes)?;
        let virtualization: Virtualization = match request.virtualization.as_str() {
            "" => site.virtualization,
            text => text.parse().map_err(|error| invalid("virtualization", error))?,
        };
        let mut tx = self.store.write().await.map_err(from_store)?;
        let tenant = &request.tenant_organization_id;
        let mut vpc = create_vpc(&mut tx, site, &request.name, tenant, virtualization, &prefixes, Timestamp::now())
            .await
            .map_err(from_vpc)?;
        if !request.routing_profile.is_empty() {
            vpc.routing_profile = Some(request.routing_profile.clone());
            if site.profile_of(&vpc).is_none() {
                return Err(invalid("routing_profile", "needs a routed VPC, and a name in `fnn.routing_profiles`"));
            }
            tx.set_routing_profile(vpc.id, &request.routing_profile).await.map_err(from_store)?;
        }
        if request.no_source_check {
            tx.set_vpc_source_check(vpc.id, false).await.map_err(from_store)?;
            vpc.source_check = false;
        }
        tx.describe(format!("created VPC {}", vpc.name));
        tx.commit().await.map_err(from_store)?;
        Ok(view(vpc, &Networks::default()))
    }

    pub(super) async fn vpcs(&self) -> Result<site::ListVpcsResponse, Status> {
        let site = self.store.cached().await.map_err(from_store)?;
        let networks = site.networks();
        let mut vpcs: Vec<_> = networks.vpcs().map(|vpc| view(vpc.clone(), &networks)).collect();
        drop(networks);
        vpcs.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(site::ListVpcsResponse { vpcs })
    }

    pub(super) async fn peer(&self, request: site::PeerVpcsRequest) -> Result<(), Status> {
        let mut tx = self.store.write().await.map_err(from_store)?;
        let (one, other) = (&known(&mut tx, &request.vpc).await?, &known(&mut tx, &request.peer).await?);
        peer_vpcs(&mut tx, one, other, !request.end, Timestamp::now()).await.map_err(from_vpc)?;
        let did = if request.end { "ended the peering of" } else { "peered" };
        tx.describe(format!("{did} VPCs {} and {}", one.name, other.name));
        self.commit_for_tenants(tx).await
    }

    pub(super) async fn check_sources(&self, request: site::SetVpcSourceCheckRequest) -> Result<(), Status> {
        let mut tx = self.store.write().await.map_err(from_store)?;
        let vpc = &known(&mut tx, &request.vpc).await?;
        set_source_check(&mut tx, vpc, request.source_check, Timestamp::now()).await.map_err(from_store)?;
        let state = if request.source_check { "on" } else { "off" };
        tx.describe(format!("turned the source check of VPC {} {state}", vpc.name));
        self.commit_for_tenants(tx).await
    }

    pub(super) async fn remove_vpc(&self, request: site::DeleteVpcRequest) -> Result<(), Status> {
        let mut tx = self.store.write().await.map_err(from_store)?;
        let vpc = &known(&mut tx, &request.vpc).await?;
        delete_vpc(&mut tx, vpc).await.map_err(from_vpc)?;
        tx.describe(format!("deleted VPC {}", vpc.name));
        tx.commit().await.map_err(from_store)
    }

    pub(super) async fn make_segment(&self, request: site::CreateSegmentRequest) -> Result<site::Segment, Status> {
        let (site, name) = (self.settings()?, &request.name);
        check_name("name", name)?;
        let nets = match parse_prefixes(&request.prefixes)?[..] {
            [only] => (only, None),
            [v4 @ IpNet::V4(_), v6 @ IpNet::V6(_)] | [v6 @ IpNet::V6(_), v4 @ IpNet::V4(_)] => (v4, Some(v6)),
            _ => return Err(invalid("prefixes", "must be an IPv4 prefix, an IPv6 prefix, or one of each")),
        };
        let mut tx = self.store.write().await.map_err(from_store)?;
        let vpc = known(&mut tx, &request.vpc).await?;
        if vpc.prefixes.len() >= MAX_PREFIXES {
            return Err(invalid("vpc", format!("has {MAX_PREFIXES} prefixes and segments already")));
        }
        let segment = create_segment(&mut tx, site, &vpc, name, nets, Timestamp::now()).await.map_err(from_vpc)?;
        tx.describe(format!("added segment {name} to VPC {}", vpc.name));
        self.commit_for_tenants(tx).await?;
        Ok(segment_view(&segment))
    }

    pub(super) async fn remove_segment(
        &self,
        request: site::DeleteSegmentRequest,
    ) -> Result<site::DeleteSegmentResponse, Status> {
        let mut tx = self.store.write().await.map_err(from_store)?;
        let (vpc, wanted) = (known(&mut tx, &request.vpc).await?, request.segment);
        let is_meant =
            |one: &&VpcPrefix| one.name.as_ref().is_some_and(|name| *name == wanted || one.id.to_string() == wanted);
        let missing = || Status::not_found(format!("VPC `{}` has no segment `{}`", vpc.name, wanted.escape_default()));
        let segment = vpc.prefixes.iter().find(is_meant).ok_or_else(missing)?;
        let held = delete_segment(&mut tx, &vpc, segment, Timestamp::now()).await.map_err(from_vpc)?;
        // Asking again changes nothing while it is held.
        if !segment.deleted || held.is_none() {
            tx.describe(format!("deleted segment {wanted} of VPC {}", vpc.name));
            self.commit_for_tenants(tx).await?;
        }
        Ok(site::DeleteSegmentResponse { held: held.unwrap_or_default() })
    }

    pub(super) fn settings(&self) -> Result<&SiteNetwork, Status> {
        self.network.as_deref().ok_or_else(|| {
            Status::failed_precondition("the site has no network settings: give a site file with `network`")
        })
    }
}

fn parse_prefixes(texts: &[String]) -> Result<Vec<IpNet>, Status> {
    let prefix = |text: &String| {
        text.parse::<IpNet>().map_err(|error| invalid("prefixes", format!("`{}`: {error}", text.escape_default())))
    };
    texts.iter().map(prefix).collect()
}

/// The VPC that a request names by id or name.
pub(super) async fn known(tx: &mut Tx, id_or_name: &str) -> Result<Vpc, Status> {
    let found = tx.find_vpc(id_or_name).await.map_err(from_store)?;
    found.ok_or_else(|| Status::not_found(format!("there is no VPC `{}`", id_or_name.escape_default())))
}

fn from_vpc(error: VpcError) -> Status {
    match error {
        VpcError::Store(error) => from_store(error),
        VpcError::Overlap { .. } => Status::already_exists(error.to_string()),
        VpcError::Prefix { .. } | VpcError::Unlike { .. } => Status::invalid_argument(error.to_string()),
        VpcError::InUse { .. }
        | VpcError::SegmentInUse { .. }
        | VpcError::Held { .. }
        | VpcError::NotRouted(_)
        | VpcError::Peered { .. } => Status::failed_precondition(error.to_string()),
        VpcError::Pool(_) => Status::resource_exhausted(error.to_string()),
    }
}

fn view(vpc: Vpc, all: &Networks) -> site::Vpc {
    let mut peers: Vec<_> = vpc.peers.iter().filter_map(|peer| Some(all.vpc(*peer)?.name.clone())).collect();
    peers.sort();
    site::Vpc {
        id: vpc.id.to_string(),
        name: vpc.name,
        tenant_organization_id: vpc.tenant,
        vni: vpc.vni,
        virtualization: vpc.virtualization.to_string(),
        peers,
        source_check: vpc.source_check,
        security_group: vpc.security_group.unwrap_or_default(),
        routing_profile: vpc.routing_profile.unwrap_or_default(),
        segments: vpc.prefixes.iter().filter(|prefix| prefix.name.is_some()).map(segment_view).collect(),
        prefixes: vpc
            .prefixes
            .into_iter()
            .filter(|prefix| prefix.name.is_none())
            .map(|prefix| site::VpcPrefix {
                id: prefix.id.to_string(),
                prefix: prefix.prefix.to_string(),
                ipv6_prefix: prefix.ipv6.map(|ipv6| ipv6.to_string()).unwrap_or_default(),
            })
            .collect(),
    }
}

fn segment_view(segment: &VpcPrefix) -> site::Segment {
    site::Segment {
        id: segment.id.to_string(),
        name: segment.name.clone().unwrap_or_default(),
        prefixes: segment.nets().map(|net| net.to_string()).collect(),
        vni: segment.vni,
        deleted: segment.deleted,
    }
}
