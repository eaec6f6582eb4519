//! What each part of a site claims. A new kind of holder is added here, and to [`Claims::of_site`].

use std::net::IpAddr;

use ipnet::IpNet;
use proto::site::HostSpec;
use traffic::{Addresses, limits::special_purpose};

use super::{
    claim::{Claim, Holder, Resource},
    claims::Claims,
    settings::{RouteTarget, RoutedVpcs, RoutingProfile, SiteNetwork},
    walls::{address_in, port_in},
};
use crate::{
    cache::SiteCache,
    records::{Tenant, Virtualization, Vpc},
};

const DNS_PORT: u16 = 53;
const DHCP_PORT: u16 = 67;
const NTP_PORT: u16 = 123;

impl Claims {
    /// Returns the table of a site under these settings. `others` are the claims that the cache does not know of.
    ///
    /// A site has too many BMCs to enter them all for each question. The table has those that another claim excludes,
    /// and [`bmc_claims`] finds those in any other prefix.
    #[must_use]
    pub fn of_site(network: Option<&SiteNetwork>, cache: &SiteCache, others: &[Claim]) -> Self {
        let mut claims = network.map(SiteNetwork::claims).unwrap_or_default();
        claims.extend(others.iter().cloned());
        for tenant in cache.tenants.all() {
            claims.extend(tenant.claims());
        }
        let datacenter_asn = network.map_or(0, |network| network.datacenter_asn);
        for vpc in cache.networks().vpcs() {
            claims.extend(vpc.claims(datacenter_asn));
        }
        let excludes_bmcs =
            |claim: &&Claim| claim.excludes(&Claim::new(claim.resource, Holder::Bmc { machine: String::new() }));
        let contested: Vec<IpNet> = claims.iter().filter(excludes_bmcs).filter_map(Claim::prefix).collect();
        claims.extend(bmc_claims(cache, &contested));
        claims
    }
}

/// Returns the claims of the site's BMCs within these prefixes. The hosts are read only if there is one.
#[must_use]
pub fn bmc_claims(cache: &SiteCache, prefixes: &[IpNet]) -> Vec<Claim> {
    if !prefixes.iter().any(|prefix| cache.has_bmc_in(*prefix)) {
        return Vec::new();
    }
    let wanted: Addresses = prefixes.iter().copied().collect();
    let mut claims = Vec::new();
    for record in cache.after("") {
        let of_dpus = record.dpus.iter().filter_map(|dpu| Claim::of_bmc(&dpu.name, &dpu.bmc.url));
        let all = Claim::of_bmc(&record.host.name, &record.host.bmc.url).into_iter().chain(of_dpus);
        claims.extend(all.filter(|claim| claim.prefix().is_some_and(|address| wanted.overlaps(address))));
    }
    claims
}

impl Claim {
    /// Returns the claim of a machine's BMC, if its URL has an address that is routed.
    #[must_use]
    pub fn of_bmc(machine: &str, url: &str) -> Option<Self> {
        // A sheet can have the address alone.
        let bare = || url.trim().parse().ok().or_else(|| address_in(&format!("https://{url}")));
        Self::of_machine(address_in(url).or_else(bare)?, Holder::Bmc { machine: machine.to_owned() })
    }

    /// Returns the claims of the BMCs in a host's description.
    #[must_use]
    pub fn of_described(host: &HostSpec) -> Vec<Self> {
        let bmcs = host.bmc.iter().chain(host.dpus.iter().flat_map(|dpu| &dpu.bmc));
        bmcs.filter_map(|bmc| Self::of_bmc(&host.name, &bmc.url)).collect()
    }

    /// Returns the claim of a server that a setting names, if its address is routed. Hosts need it at `port`.
    #[must_use]
    pub fn of_server(field: &str, address: IpAddr, port: Option<u16>) -> Option<Self> {
        Self::of_machine(address, Holder::Server { field: field.to_owned(), port })
    }

    /// Returns the claim of a name server.
    #[must_use]
    pub fn of_name_server(field: &str, address: IpAddr) -> Option<Self> {
        Self::of_server(field, address, Some(DNS_PORT))
    }

    /// Returns the claim of a time server.
    #[must_use]
    pub fn of_time_server(field: &str, address: IpAddr) -> Option<Self> {
        Self::of_server(field, address, Some(NTP_PORT))
    }

    fn of_machine(address: IpAddr, holder: Holder) -> Option<Self> {
        if special_purpose(address.to_canonical().into()).is_some() {
            return None;
        }
        Some(Self::new(address, holder))
    }
}

impl Tenant {
    /// Returns the claims on its blocks.
    pub fn claims(&self) -> impl Iterator<Item = Claim> {
        self.blocks.iter().map(|block| Claim::new(*block, Holder::Block { tenant: self.name.clone() }))
    }
}

impl Holder {
    /// Returns the holder that a VPC is, or is going to be.
    #[must_use]
    pub fn vpc(name: &str, tenant: &str, virtualization: Virtualization) -> Self {
        Self::Vpc { name: name.to_owned(), tenant: tenant.to_owned(), is_routed: virtualization == Virtualization::Fnn }
    }
}

impl Vpc {
    /// Returns the VPC as the holder of its claims.
    #[must_use]
    pub fn holder(&self) -> Holder {
        Holder::vpc(&self.name, &self.tenant, self.virtualization)
    }

    /// Returns the claims on its prefixes and numbers. A deleted segment counts, because DPUs may still run it.
    #[must_use]
    pub fn claims(&self, datacenter_asn: u32) -> Vec<Claim> {
        let mut resources = vec![Resource::Vni(self.vni)];
        if self.virtualization == Virtualization::Fnn {
            resources.push(Resource::RouteTarget(RouteTarget { asn: datacenter_asn, vni: self.vni }));
        }
        for segment in &self.prefixes {
            resources.push(Resource::Vni(segment.vni));
            resources.extend(segment.nets().map(Resource::Addresses));
        }
        resources.into_iter().map(|resource| Claim::new(resource, self.holder())).collect()
    }
}

impl SiteNetwork {
    /// Returns what these settings claim. Fields are named as they are within `network`.
    #[must_use]
    pub fn claims(&self) -> Claims {
        let mut claims: Claims = self.server_claims().into_iter().collect();
        for (field, pool) in self.address_pools() {
            claims.insert(Claim::new(pool, Holder::Pool { field }));
        }
        let anycast = |field: &str| Holder::Anycast { field: field.to_owned() };
        claims.extend(each_prefix(&self.anycast_site_prefixes, anycast("anycast_site_prefixes")));
        if let Some(intercept) = &self.intercept {
            claims
                .insert(Claim::new(intercept.bridge_prefix, Holder::Pool { field: "traffic_intercept.bridge_prefix" }));
            claims.extend(each_prefix(&intercept.public_prefixes, anycast("traffic_intercept.public_prefixes")));
        }
        for (field, vni) in [("admin.vni", self.admin.vni), ("admin.vpc_vni", self.admin.vpc_vni)] {
            if vni != 0 {
                claims.insert(Claim::new(Resource::Vni(vni), Holder::SiteVni { field }));
            }
        }
        claims.extend(self.routed.iter().flat_map(RoutedVpcs::claims));
        claims
    }

    fn server_claims(&self) -> Vec<Claim> {
        let mut claims = Vec::new();
        for (field, address) in self.servers() {
            // The DPUs themselves can serve hosts, at the addresses that they all have.
            let is_of_dpus = address == self.admin.gateway || Some(address) == self.admin.svi;
            if field == "route_servers" || !is_of_dpus {
                claims.extend(Claim::of_server(field, address, self.port_of(field)));
            }
        }
        for service in self.services.iter().flatten() {
            claims.extend(each_prefix(service.destination.as_slice(), Holder::Service { name: service.id.clone() }));
        }
        claims
    }

    /// Returns the port at which hosts need the servers of a setting.
    fn port_of(&self, field: &str) -> Option<u16> {
        match field {
            "dhcp_servers" => Some(DHCP_PORT),
            "boot_url" => port_in(self.boot_url.as_deref()?),
            _ => None,
        }
    }
}

impl RoutedVpcs {
    fn claims(&self) -> Vec<Claim> {
        let mut claims = Vec::new();
        if let Some(vni) = self.site_global_vpc_vni {
            claims.push(Claim::new(Resource::Vni(vni), Holder::SiteVni { field: "fnn.site_global_vpc_vni" }));
        }
        let common = Holder::Export { field: "fnn.common_internal_route_target".to_owned() };
        claims.extend(each_target(self.common_internal.as_slice(), common));
        let additional = Holder::Import { field: "fnn.additional_route_target_imports".to_owned() };
        claims.extend(each_target(&self.additional_imports, additional));
        for (at, profile) in self.all_profiles() {
            claims
                .extend(each_target(&profile.imports, Holder::Import { field: format!("{at}.route_target_imports") }));
            claims.extend(each_target(
                &profile.exports,
                Holder::Export { field: format!("{at}.route_targets_on_exports") },
            ));
            let field = format!("{at}.allowed_anycast_prefixes");
            let leaks = profile.leak_host_routes || profile.leak_communities;
            let holder = if leaks { Holder::Anycast { field } } else { Holder::VrfAnycast { field } };
            claims.extend(each_prefix(&profile.anycast_prefixes, holder));
        }
        claims
    }

    /// Returns all routing profiles, each with its field.
    pub(super) fn all_profiles(&self) -> impl Iterator<Item = (String, &RoutingProfile)> {
        let named = self.profiles.iter();
        let named = named.map(|(name, profile)| (format!("fnn.routing_profiles.{}", name.escape_default()), profile));
        [("fnn.routing_profile".to_owned(), &self.profile)].into_iter().chain(named)
    }
}

fn each_prefix(prefixes: &[IpNet], holder: Holder) -> impl Iterator<Item = Claim> {
    prefixes.iter().map(move |prefix| Claim::new(*prefix, holder.clone()))
}

fn each_target(targets: &[RouteTarget], holder: Holder) -> impl Iterator<Item = Claim> {
    targets.iter().map(move |target| Claim::new(Resource::RouteTarget(*target), holder.clone()))
}
