//! Changes a VPC's name servers, domain, prefixes and labels, and shows how far its name servers have come.

use fleet::{HostRecord, Used, Vpc, VpcDns, VpcId, VpcPrefix, network::dns_vpc};
use proto::site;
use types::Timestamp;

use super::{
    deletions_ahead::Deletions,
    vpc::{MAX_PREFIXES, check_may_grow, known_vpc, parse_dns, parse_prefixes, told_of_prefixes},
    vpc_labels::{changed_labels, parse_labels},
};
use crate::{
    network::{add_prefixes, set_dns},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::{DetailedError, invalid_field},
        error::OpError,
        tenant_name::TenantName,
    },
};

impl Operations {
    /// Changes what a request names of a VPC, or nothing if a part is refused. Returns the VPC's id.
    pub async fn update_vpc_detailed(
        &self,
        caller: &Caller,
        request: &site::UpdateVpcRequest,
    ) -> Result<VpcId, DetailedError> {
        caller.require(Permission::ManageBelongings)?;
        let asked = parse_dns(&request.nameservers, request.domain())?;
        let asked_labels = parse_labels(&request.labels)?;
        if request.add_prefixes.len() > MAX_PREFIXES {
            return Err(invalid_field("add_prefixes", format!("more than {MAX_PREFIXES}")));
        }
        let mut prefixes = parse_prefixes("add_prefixes", &request.add_prefixes)?;
        let site = &*self.active_network()?;
        let (mut tx, cache) = self.begin_counting(caller).await?;
        let vpc = known_vpc(&mut tx, caller, &request.vpc).await?;
        self.check_vpc_stays(&vpc)?;
        let mut changes = Vec::new();

        prefixes.retain(|prefix| !vpc.live_prefixes().flat_map(VpcPrefix::nets).any(|own| own == *prefix));
        if !prefixes.is_empty() {
            Deletions::now(&cache, &TenantName::new(&vpc.tenant)).check_free(&prefixes)?;
            check_may_grow(&mut tx, &cache, caller, &vpc, &prefixes, prefixes.len()).await?;
            let added = add_prefixes(&mut tx, site, &vpc, &prefixes, Timestamp::now()).await;
            let added = added.map_err(|error| told_of_prefixes(caller, error))?;
            self.check_added(&mut tx, &cache, caller, &vpc, added).await?;
            changes.extend(prefixes.iter().map(|prefix| format!("added {prefix}")));
        }

        let former = tx.vpc_dns(vpc.id).await?;
        let mut dns = former.clone();
        if request.clear_nameservers || !asked.nameservers.is_empty() {
            dns.nameservers = asked.nameservers;
        }
        if request.domain.is_some() {
            dns.domain = asked.domain;
        }
        if dns != former {
            set_dns(&mut tx, &vpc, &dns, Timestamp::now()).await?;
            changes.push(describe(&dns));
        }

        let former_labels = tx.vpc_labels(vpc.id).await?;
        let labels = changed_labels(&former_labels, asked_labels, &request.remove_labels)?;
        if labels != former_labels {
            tx.put_vpc_labels(vpc.id, &labels).await?;
            changes.push("labels".to_owned());
        }

        if changes.is_empty() {
            tx.confirm().await?;
        } else {
            tx.describe_for(&vpc.tenant, format!("changed VPC {}: {}", vpc.name, changes.join(", ")));
            tx.commit().await?;
        }
        Ok(vpc.id)
    }

    /// Fills in the name servers and the domain of a VPC that the caller has been given.
    pub async fn show_vpc_dns(&self, vpc: &Vpc, shown: &mut site::Vpc) -> Result<(), OpError> {
        let cache = self.store.cached().await?;
        let dns = cache.dns_of(vpc.id);
        shown.domain = dns.domain.unwrap_or_default();
        shown.nameservers = dns.nameservers.iter().map(ToString::to_string).collect();
        if dns.nameservers.is_empty() {
            return Ok(());
        }
        for record in cache.hosts_using(Used::Vpc(vpc.id)) {
            if record.instance.as_ref().and_then(dns_vpc) == Some(vpc.id) && !takes_vpc_nameservers(&record) {
                shown.instances_without_nameservers += 1;
            }
        }
        Ok(())
    }
}

fn takes_vpc_nameservers(record: &HostRecord) -> bool {
    record.dpus.iter().all(|dpu| {
        let software = record.observations.get(&dpu.id).and_then(|report| report.details.software.as_deref());
        software.is_some_and(|software| software.takes_vpc_nameservers)
    })
}

fn describe(dns: &VpcDns) -> String {
    const OF_SITE: &str = "of the site";
    let servers = Vec::from_iter(dns.nameservers.iter().map(ToString::to_string)).join(" ");
    let servers = if servers.is_empty() { OF_SITE } else { &servers };
    format!("name servers {servers}, domain {}", dns.domain.as_deref().unwrap_or(OF_SITE))
}
