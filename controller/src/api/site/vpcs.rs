//! Lists VPCs with their segments.

use app::ops::{OpError, Page};
use fleet::{Networks, Vpc, VpcPrefix};
use proto::site;
use store::StoreError;

use super::service::SiteService;

impl SiteService {
    pub(super) async fn vpc(&self, id_or_name: &str) -> Result<site::Vpc, OpError> {
        let site = self.ops.cached().await?;
        let networks = site.networks();
        let vpc = networks.find_vpc(id_or_name).map(|vpc| vpc_to_proto(vpc.clone(), &networks));
        vpc.ok_or_else(|| StoreError::missing("VPC", id_or_name.escape_default()).into())
    }

    pub(super) async fn vpcs(&self, request: &site::ListVpcsRequest) -> Result<site::ListVpcsResponse, OpError> {
        let site = self.ops.cached().await?;
        let networks = site.networks();
        let page = Page::new("vpcs", &request.page_token, request.page_size);
        let (vpcs, next_page_token) = page.select(networks.vpcs(), |vpc| vpc.name.clone())?;
        let vpcs = vpcs.into_iter().map(|vpc| vpc_to_proto(vpc.clone(), &networks)).collect();
        Ok(site::ListVpcsResponse { vpcs, next_page_token })
    }
}

pub(crate) fn vpc_to_proto(vpc: Vpc, all: &Networks) -> site::Vpc {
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
        segments: vpc.prefixes.iter().filter(|prefix| prefix.name.is_some()).map(segment_to_proto).collect(),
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

pub(super) fn segment_to_proto(segment: &VpcPrefix) -> site::Segment {
    site::Segment {
        id: segment.id.to_string(),
        name: segment.name.clone().unwrap_or_default(),
        prefixes: segment.nets().map(|net| net.to_string()).collect(),
        vni: segment.vni,
        deleted: segment.deleted,
    }
}
