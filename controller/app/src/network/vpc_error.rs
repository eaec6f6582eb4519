//! Why a change of a VPC or segment is refused.

use std::net::IpAddr;

use ipnet::IpNet;
use store::StoreError;

use super::pools::PoolError;

/// Why a VPC cannot be created, peered or deleted.
#[derive(Debug, thiserror::Error)]
pub enum VpcError {
    /// A prefix overlaps with one that is in use.
    #[error("prefix {prefix} overlaps with {with}")]
    Overlap {
        /// Prefix that was asked for.
        prefix: IpNet,
        /// What it overlaps with.
        with: String,
    },
    /// A prefix is not usable.
    #[error("prefix {prefix}: {fault}")]
    Prefix {
        /// Prefix that was asked for.
        prefix: IpNet,
        /// What is wrong with it.
        fault: &'static str,
    },
    /// The site cannot route VPCs.
    #[error("VPC `{0}` cannot be routed: the site file gives no `fnn` settings")]
    NotRouted(String),
    /// Instances have interfaces in it.
    #[error("VPC `{name}` is used by instance {instance}")]
    InUse {
        /// Name of the VPC.
        name: String,
        /// One of its instances.
        instance: String,
    },
    /// Somebody has an address in a segment.
    #[error("the segment is in use: {owner} holds address {address}")]
    SegmentInUse {
        /// One of its addresses.
        address: IpAddr,
        /// The instance, which the site may have forgotten.
        owner: String,
    },
    /// DPUs may still use its numbers and prefixes.
    #[error("VPC `{name}` is held: {why}")]
    Held {
        /// Name of the VPC.
        name: String,
        /// Who may use them, and what ends that.
        why: String,
    },
    /// It is peered with another VPC.
    #[error("VPC `{name}` is peered with VPC `{peer}`")]
    Peered {
        /// Name of the VPC.
        name: String,
        /// Name of the other.
        peer: String,
    },
    /// Two VPCs cannot be peered.
    #[error("VPCs `{name}` and `{peer}` cannot be peered: {fault}")]
    Unlike {
        /// Name of the VPC.
        name: String,
        /// Name of the other.
        peer: String,
        /// Why.
        fault: &'static str,
    },
    /// The site has no number left.
    #[error(transparent)]
    Pool(#[from] PoolError),
    /// The database failed or refused.
    #[error(transparent)]
    Store(#[from] StoreError),
}
