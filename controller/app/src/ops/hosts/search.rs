//! Searches the site for hosts.

use std::net::IpAddr;

use fleet::{
    HostRecord, SiteCache,
    search::{Query, Ranking},
};
use proto::site;
use types::MacAddress;

use crate::ops::{
    caller::{Caller, Permission},
    context::Operations,
    error::{OpError, invalid},
    fields::check_length,
    paging::PageSize,
};

const MAX_QUERY_BYTES: usize = 512;
const MATCHES: PageSize = PageSize { default: 20, max: 1_000 };

impl Operations {
    /// Finds hosts by a name or a part of it, an id, a MAC, an address or a serial of theirs, their DPUs or instances.
    pub async fn search_hosts(
        &self,
        caller: &Caller,
        request: &site::SearchHostsRequest,
    ) -> Result<site::SearchHostsResponse, OpError> {
        caller.require(Permission::Read)?;
        check_length("query", &request.query, MAX_QUERY_BYTES)?;
        let query = Query::parse(&request.query).ok_or_else(|| invalid("query", "is empty"))?;
        let holder = query.address().and_then(|address| self.lease_holder(address));
        let (query, cache) = (query.leased_to(holder), self.cached().await?);
        let ranking = rank(&cache, &query, MATCHES.of(request.limit) as usize).await;
        let matches: Vec<_> = ranking.hosts().filter_map(|record| match_to_proto(&cache, &query, record)).collect();
        let note = match matches.first() {
            Some(best) if best.exact => None,
            _ => self.absent_host(caller, &query).await?.or_else(|| detached_address(&cache, &query)),
        };
        let host = ranking.identified().filter(|_| note.is_none()).map(|record| record.host.name.clone());
        Ok(site::SearchHostsResponse {
            matches,
            total: u32::try_from(ranking.total()).unwrap_or(u32::MAX),
            host: host.unwrap_or_default(),
            note: note.unwrap_or_default(),
        })
    }

    fn lease_holder(&self, address: IpAddr) -> Option<MacAddress> {
        let IpAddr::V4(address) = address else { return None };
        self.management().leases().of_address(address).map(|lease| lease.mac)
    }

    /// Explains a query that names an expected or a deleted host.
    async fn absent_host(&self, caller: &Caller, query: &Query) -> Result<Option<String>, OpError> {
        let mac = query.text().parse::<MacAddress>().ok();
        let is_meant = |host: &site::ExpectedHost| {
            [&host.name, &host.serial].iter().any(|value| value.eq_ignore_ascii_case(query.text()))
                || (mac.is_some() && host.bmc_mac.parse::<MacAddress>().ok() == mac)
        };
        if let Some(host) = self.expected_hosts(caller).await?.into_iter().find(is_meant) {
            return Ok(Some(format!("{} is expected, but not a host yet: {}", host.name, host.reason)));
        }
        Ok(self.deleted_host_error(query.text()).await.map(|error| error.to_string()))
    }
}

/// Explains a query that names a public address without an instance.
fn detached_address(cache: &SiteCache, query: &Query) -> Option<String> {
    let address = query.address()?;
    let public = cache.public_addresses.all().into_iter().find(|public| public.address == address)?;
    Some(format!(
        "{address} is the public address `{}` of tenant `{}`, and is not attached",
        public.name, public.tenant
    ))
}

async fn rank(cache: &SiteCache, query: &Query, limit: usize) -> Ranking {
    let mut ranking = Ranking::new(limit);
    if let Some(record) = cache.indexed_host(query) {
        if let Some(found) = query.best_match(&record) {
            ranking.add(found.quality, &record.host.name, &record);
        }
        return ranking;
    }
    let mut last = String::new();
    while let Some(name) = cache.search_after(&last, query, &mut ranking) {
        last = name;
        // Polls of DPUs run on the same threads.
        tokio::task::yield_now().await;
    }
    ranking
}

fn match_to_proto(cache: &SiteCache, query: &Query, record: &HostRecord) -> Option<site::HostMatch> {
    let found = query.best_match(record)?;
    let vpc = found.vpc.and_then(|id| cache.networks().vpc(id).map(|vpc| vpc.name.clone()));
    let (field, words) = found.field.names();
    let mut description = format!("{words} {}", found.value);
    description.extend(found.dpu.filter(|dpu| dpu.name != found.value).map(|dpu| format!(" of DPU {}", dpu.name)));
    description.extend(vpc.iter().map(|vpc| format!(" in VPC {vpc}")));
    Some(site::HostMatch {
        host: record.host.name.clone(),
        machine_id: record.host.id.to_string(),
        state: record.life.state.to_string(),
        tenant: record.instance.as_ref().map(|instance| instance.tenant.clone()).unwrap_or_default(),
        exact: found.quality.is_exact(),
        field: field.to_owned(),
        value: found.value.to_string(),
        dpu: found.dpu.map(|dpu| dpu.name.clone()).unwrap_or_default(),
        vpc: vpc.unwrap_or_default(),
        description,
    })
}
