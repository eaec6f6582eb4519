//! Looks past the deletions of a tenant's VPCs, for the check of a new one.
//!
//! A VPC keeps its prefixes until all its hosts have confirmed their release. If one is known not to, a successor with the
//! same prefix would wait for an operator, after its tenant has deleted every server.

use fleet::{SiteCache, Used, Vpc, VpcId, VpcPrefix, network::overlap};
use ipnet::IpNet;
use store::Tx;
use types::Timestamp;

use super::name_reuse::free_name_of_vpc;
use crate::{
    network::count_free_addresses,
    ops::{
        context::{Change, Operations},
        detailed_error::{DetailedError, field_error, invalid_field},
        error::OpError,
        held_release::will_release_end,
        reason::Reason,
        tenant_name::TenantName,
    },
};

/// Limit for the servers that a check counts.
const MAX_SERVERS: usize = 10_000;

/// What the check of a new VPC takes for granted. A real request has the default.
#[derive(Clone, Copy, Default)]
pub(in crate::ops) struct VpcPremises<'a> {
    /// The tenant will first delete the VPC with this id or name.
    pub(in crate::ops) replaced: &'a str,
    /// So many servers will need an address in the new one.
    pub(in crate::ops) servers: usize,
}

/// The VPCs of a tenant that are being deleted.
#[derive(Default)]
pub(super) struct Deletions {
    /// A check takes these as gone.
    pub(super) finished: Vec<VpcId>,
    /// These prefixes are still in use.
    pending: Vec<IpNet>,
    /// A check has found that only an operator's repair will free these.
    held: Vec<IpNet>,
}

impl Deletions {
    /// Returns the deletions as they stand.
    pub(super) fn now(cache: &SiteCache, tenant: &TenantName) -> Self {
        Self { pending: being_deleted(cache, tenant).iter().flat_map(nets).collect(), ..Self::default() }
    }

    /// Tells a tenant that wants the prefix of a VPC that it has deleted whether waiting helps.
    pub(super) fn check_free(&self, wanted: &[IpNet]) -> Result<(), DetailedError> {
        let is_wanted = |used: &&IpNet| wanted.iter().any(|net| overlap(net, used));
        if let Some(prefix) = self.held.iter().find(is_wanted) {
            let why = format!(
                "{prefix} belongs to a VPC with a host that cannot finish its release until the site's operators have \
                 repaired it: take another prefix"
            );
            return Err(field_error(OpError::FailedPrecondition, "prefixes", why).because(Reason::InUse));
        }
        if let Some(prefix) = self.pending.iter().find(is_wanted) {
            let why =
                format!("{prefix} belongs to a VPC that is being deleted: try again later, or take another prefix");
            return Err(field_error(OpError::FailedPrecondition, "prefixes", why).because(Reason::TryAgain));
        }
        Ok(())
    }
}

impl Operations {
    /// Finishes in a trial the deletions that will end by themselves. The VPC `replaced` counts as one that is being deleted.
    pub(super) async fn suppose_deletions(
        &self,
        tx: &mut Change<'_>,
        cache: &SiteCache,
        tenant: &TenantName,
        replaced: Option<Vpc>,
    ) -> Result<Deletions, DetailedError> {
        let now = Timestamp::now();
        let mut vpcs = being_deleted(cache, tenant);
        vpcs.extend(replaced.filter(|vpc| !cache.is_deleting_vpc(vpc.id)));
        let mut deletions = Deletions::default();
        for vpc in vpcs {
            if !vpc.peers.is_empty() {
                let why = "is peered with another VPC, so it cannot be deleted: end the peering first";
                return Err(field_error(OpError::FailedPrecondition, "replaced_vpc", why).because(Reason::InUse));
            }
            let instances = tx.instances_using(Used::Vpc(vpc.id)).await?;
            let mut hosts = instances.iter().filter_map(|instance| cache.current(&instance.host));
            if hosts.all(|record| will_release_end(&record, &self.queries, now)) {
                for instance in &instances {
                    tx.suppose_released(instance).await?;
                }
                tx.remove_vpc(&vpc).await?;
                deletions.finished.push(vpc.id);
            } else {
                free_name_of_vpc(tx, &vpc).await?;
                deletions.held.extend(nets(&vpc));
            }
        }
        Ok(deletions)
    }
}

/// Refuses a new VPC that has too few addresses for its servers.
pub(super) async fn check_room_for_servers(tx: &mut Tx, vpc: &Vpc, servers: usize) -> Result<(), DetailedError> {
    if servers > MAX_SERVERS {
        return Err(invalid_field("servers_in_vpc", format_args!("more than {MAX_SERVERS}")));
    }
    if servers == 0 {
        return Ok(());
    }
    let free = count_free_addresses(tx, vpc, servers).await?;
    if free < servers {
        let why = format!("have addresses for only {free} of {servers} instances: take a larger prefix, or add one");
        return Err(field_error(OpError::Exhausted, "prefixes", why));
    }
    Ok(())
}

fn being_deleted(cache: &SiteCache, tenant: &TenantName) -> Vec<Vpc> {
    let networks = cache.networks();
    networks.vpcs().filter(|vpc| tenant.is(&vpc.tenant) && cache.is_deleting_vpc(vpc.id)).cloned().collect()
}

fn nets(vpc: &Vpc) -> impl Iterator<Item = IpNet> {
    vpc.prefixes.iter().flat_map(VpcPrefix::nets)
}
