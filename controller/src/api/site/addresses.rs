//! Lists allocated addresses and pools.

use std::net::IpAddr;

use app::ops::{DetailedError, OpError, Page, PageSize, invalid};
use fleet::{
    Address, SiteCache,
    network::{PoolUse, pool_uses},
};
use proto::site;

use super::{service::SiteService, summary::time_text};

const PAGE: PageSize = PageSize { default: 1_000, max: 10_000 };

pub(super) fn all_addresses(site: &SiteCache) -> site::ListAddressesResponse {
    let mut addresses = Vec::from_iter(site.addresses());
    addresses.sort_by_key(|held| held.pool);
    let addresses = addresses.into_iter().map(|held| address_to_proto(site, held)).collect();
    site::ListAddressesResponse { addresses }
}

pub(super) fn address_page(
    site: &SiteCache,
    request: &site::AddressPageRequest,
) -> Result<site::AddressPage, DetailedError> {
    let page = Page::new("addresses", &request.page_token, PAGE.of(request.page_size));
    let after = page.last_key_or_plain(|token| token.parse().ok())?;
    let mut addresses = site.addresses_after(after).take(page.rows() as usize).collect();
    let next_page_token = page.end(&mut addresses, |last: &Address| last.address);
    let addresses = addresses.into_iter().map(|held| address_to_proto(site, held)).collect();
    Ok(site::AddressPage { addresses, next_page_token })
}

impl SiteService {
    pub(super) fn pools(
        &self,
        site: &SiteCache,
        request: &site::ListPoolsRequest,
    ) -> Result<site::ListPoolsResponse, DetailedError> {
        let network = &*self.ops.active_network()?;
        let view = |pool: PoolUse| site::Pool {
            pool: pool.pool,
            vpc: pool.vpc.unwrap_or_default(),
            family: pool.family.to_owned(),
            range: pool.range,
            capacity: pool.capacity,
            held: pool.holdings.held,
            forgotten: pool.holdings.forgotten,
        };
        let pools = pool_uses(site, network);
        let page = Page::new("pools", &request.page_token, request.page_size);
        let (pools, next_page_token) = page.pick(with_positions(&pools), pool_key)?;
        let pools = pools.into_iter().map(|(_, pool)| view(pool.clone())).collect();
        Ok(site::ListPoolsResponse { pools, next_page_token })
    }
}

/// Each pool with its position among those of its VPC, or among its neighbours that have none.
fn with_positions(pools: &[PoolUse]) -> impl Iterator<Item = (usize, &PoolUse)> {
    pools
        .chunk_by(|one, other| one.vpc == other.vpc && one.family.is_empty() == other.family.is_empty())
        .flat_map(|pools| pools.iter().enumerate())
}

/// The order of [`pool_uses`]: the site's prefixes, those of VPCs, and then pools of numbers, which have no family.
fn pool_key((position, pool): &(usize, &PoolUse)) -> (bool, Option<String>, usize) {
    (pool.family.is_empty(), pool.vpc.clone(), *position)
}

pub(super) fn parse_address(text: &str) -> Result<IpAddr, OpError> {
    text.parse::<types::Address>().map(|address| address.0).map_err(|error| invalid("address", error.about(text)))
}

fn address_to_proto(site: &SiteCache, held: Address) -> site::Address {
    site::Address {
        address: held.address.to_string(),
        pool: held.pool.to_string(),
        owner: name_of(site, &held.owner).unwrap_or(held.owner),
        since: held.since.to_string(),
        forgotten_at: time_text(held.forgotten_at),
    }
}

/// The name of the host, DPU or instance with this id, if it exists and has one.
fn name_of(site: &SiteCache, owner: &str) -> Option<String> {
    if let Ok(machine) = owner.parse() {
        let record = site.host_of(&machine)?;
        return Some(record.dpu(&machine).map_or(&record.host.name, |dpu| &dpu.name).clone());
    }
    let record = site.host(&site.host_of_instance(owner.parse().ok()?)?)?;
    Some(record.instance.as_ref()?.metadata.name.clone()).filter(|name| !name.is_empty())
}
