//! VPCs and their segments on the wire.

use fleet::{Networks, Vpc, VpcPrefix};
use proto::site;

pub(crate) fn vpc_to_proto(vpc: Vpc, all: &Networks) -> site::Vpc {
    let peers = vpc.peers.iter().filter_map(|peer| Some(all.vpc(*peer)?.name.clone())).collect();
    peered_vpc_to_proto((vpc, peers))
}

/// A VPC with the names of its peers.
pub(super) fn peered_vpc_to_proto((vpc, mut peers): (Vpc, Vec<String>)) -> site::Vpc {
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
        ..Default::default()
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
