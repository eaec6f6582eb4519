//! The `network` part of the site file: pools, prefixes and numbers that must not overlap.

use std::{net::IpAddr, ops::RangeInclusive};

use fleet::{
    Virtualization,
    network::{
        AdminSegment, Claim, Claims, Holder, Isolation, RoutedVpcs, RoutingProfile, Safeguards, SiteNetwork,
        is_host_address,
    },
};
use ipnet::IpNet;
use traffic::limits::{MAX_VLAN, MAX_VNI};

use super::{
    intercept,
    section::Section,
    services,
    single::{BootUrl, Domain, ipv4_prefix, range, within},
    traffic_rules,
};

/// AS number 0 is reserved.
const ASNS: RangeInclusive<u32> = 1..=u32::MAX;
/// IPv6 needs 1280; ports of switches and DPUs carry 9216.
const MTUS: RangeInclusive<u32> = 1280..=9216;

/// `None` if something is missing or wrong, which is recorded.
pub(super) fn read(section: &Section<'_>, controller_address: Option<IpAddr>) -> Option<SiteNetwork> {
    section.only(&[
        "asn",
        "datacenter_asn",
        "loopback_prefix",
        "admin",
        "vni_pool",
        "vlan_pool",
        "route_servers",
        "deny_prefixes",
        "site_fabric_prefixes",
        "anycast_site_prefixes",
        "vpc_isolation",
        "virtualization",
        "min_dpu_functioning_links",
        "dhcp_servers",
        "nameservers",
        "ntp_servers",
        "public_pools",
        "controller_address",
        "controllers",
        "boot_url",
        "domain",
        "mtu",
        "fnn",
        "policy_overrides",
        "services",
        "traffic_intercept",
        "safeguards",
    ]);
    let asn = within(section, "asn", section.required("asn"), ASNS);
    let loopbacks = ipv4_prefix(section, "loopback_prefix");
    let admin = admin(section);
    let vnis = range(section, "vni_pool", MAX_VNI);
    let vlans = range(section, "vlan_pool", MAX_VLAN);
    // All fields are read before returning, so that all errors are found.
    let datacenter_asn = section.value("datacenter_asn").unwrap_or_default();
    let route_servers = section.list("route_servers");
    let deny_prefixes = section.list("deny_prefixes");
    let site_fabric_prefixes = section.list("site_fabric_prefixes");
    let anycast_site_prefixes = section.list("anycast_site_prefixes");
    let isolation = section.value("vpc_isolation").unwrap_or(Isolation::Mutual);
    let virtualization = section.value("virtualization").unwrap_or(Virtualization::Etv);
    let min_dpu_functioning_links = section.value("min_dpu_functioning_links");
    let dhcp_servers = section.list("dhcp_servers");
    let boot_url = section.value("boot_url").map(|BootUrl(url)| url);
    let domain = section.value("domain").map_or_else(|| "site.internal".to_owned(), |Domain(domain)| domain);
    let mtu = within(section, "mtu", section.value("mtu"), MTUS);
    let routed = section.section("fnn").and_then(|section| routed(&section));
    let (_, policy_overrides) = traffic_rules::read(section, "policy_overrides");
    if virtualization == Virtualization::Fnn {
        if section.section("fnn").is_none() {
            section.fault("virtualization", "fnn needs the settings of `fnn`");
        }
        if admin.as_ref().is_some_and(|admin| admin.svi.is_none() || admin.vni == 0 || admin.vpc_vni == 0) {
            section.fault("admin", "needs vni, vpc_vni and svi if virtualization is fnn");
        }
    }
    let mut claims = check_prefixes(section, loopbacks, admin.as_ref(), routed.as_ref(), &route_servers);
    check_numbers(section, vnis.as_ref(), vlans.as_ref(), admin.as_ref(), routed.as_ref());
    let intercept = section.section("traffic_intercept").and_then(|section| intercept::read(&section, claims.clone()));
    if let Some(intercept) = &intercept {
        claims.insert(Claim::new(intercept.vteps, Holder::Pool { field: "traffic_intercept.vtep_prefix" }));
    }
    let services = services::read(section, &claims, &route_servers, controller_address);
    let safeguards = section.section("safeguards").map(|section| safeguards(&section)).unwrap_or_default();
    Some(SiteNetwork {
        asn: asn?,
        datacenter_asn,
        loopbacks: loopbacks?,
        admin: admin?,
        vnis: vnis?,
        vlans: vlans?,
        route_servers,
        deny_prefixes,
        site_fabric_prefixes,
        anycast_site_prefixes,
        isolation,
        virtualization,
        min_dpu_functioning_links,
        dhcp_servers,
        boot_url,
        domain,
        mtu,
        routed,
        policy_overrides,
        services,
        intercept,
        safeguards,
    })
}

fn safeguards(section: &Section<'_>) -> Safeguards {
    section.only(&[
        "require_dpu_policy",
        "password_on_all_dpus",
        "max_group_rules",
        "max_host_routes",
        "automatic_walls",
    ]);
    let limit = |key| within(section, key, section.value(key), 1..=1_000_000);
    let mut safeguards = Safeguards::default();
    safeguards.require_dpu_policy = section.value("require_dpu_policy");
    safeguards.automatic_walls = section.value("automatic_walls");
    safeguards.password_on_all_dpus = section.value("password_on_all_dpus");
    (safeguards.max_group_rules, safeguards.max_host_routes) = (limit("max_group_rules"), limit("max_host_routes"));
    safeguards
}

/// Records prefixes that overlap, whose addresses would be assigned twice. Returns the claims of all.
fn check_prefixes(
    section: &Section<'_>,
    loopbacks: Option<IpNet>,
    admin: Option<&AdminSegment>,
    routed: Option<&RoutedVpcs>,
    route_servers: &[IpAddr],
) -> Claims {
    let mut claims: Claims =
        route_servers.iter().filter_map(|server| Claim::of_server("route_servers", *server, None)).collect();
    claims.extend(admin.map(|admin| Claim::new(admin.prefix, Holder::Pool { field: "admin.prefix" })));
    let vrf_loopbacks = routed.map(|routed| routed.vrf_loopbacks);
    for (field, prefix) in [("loopback_prefix", loopbacks), ("fnn.vrf_loopback_prefix", vrf_loopbacks)] {
        let Some(prefix) = prefix else { continue };
        let pool = Claim::new(prefix, Holder::Pool { field });
        for rival in claims.on(pool.resource).filter(|rival| rival.excludes(&pool)) {
            let fault = match rival.holder {
                Holder::Server { .. } => "has the address of the route server",
                Holder::Pool { field: "admin.prefix" } => "overlaps with the admin prefix",
                _ => "overlaps with the loopback prefix",
            };
            section.fault(field, format_args!("{fault} {}", rival.resource));
        }
        claims.insert(pool);
    }
    claims
}

/// Records numbers that are already used for something else.
fn check_numbers(
    section: &Section<'_>,
    vnis: Option<&RangeInclusive<u32>>,
    vlans: Option<&RangeInclusive<u32>>,
    admin: Option<&AdminSegment>,
    routed: Option<&RoutedVpcs>,
) {
    if let (Some(vlans), Some(admin)) = (vlans, admin)
        && vlans.contains(&admin.vlan.into())
    {
        section.fault("vlan_pool", format_args!("holds the admin VLAN {}", admin.vlan));
    }
    if let (Some(vnis), Some(admin)) = (vnis, admin)
        && (vnis.contains(&admin.vni) || vnis.contains(&admin.vpc_vni))
    {
        section.fault("vni_pool", "holds a VNI of the admin segment");
    }
    let Some(global) = routed.and_then(|routed| routed.site_global_vpc_vni) else { return };
    if vnis.is_some_and(|vnis| vnis.contains(&global)) {
        section.fault("fnn.site_global_vpc_vni", format_args!("{global} is in vni_pool"));
    }
    if admin.is_some_and(|admin| [admin.vni, admin.vpc_vni].contains(&global)) {
        section.fault("fnn.site_global_vpc_vni", format_args!("{global} is a VNI of the admin segment"));
    }
}

fn routed(section: &Section<'_>) -> Option<RoutedVpcs> {
    section.only(&[
        "asn_pool",
        "vrf_loopback_prefix",
        "common_internal_route_target",
        "additional_route_target_imports",
        "tenant_host_asn",
        "site_global_vpc_vni",
        "leaf_session_password",
        "routing_profile",
        "routing_profiles",
    ]);
    let asns = range(section, "asn_pool", u32::MAX);
    let loopbacks = ipv4_prefix(section, "vrf_loopback_prefix");
    let common_internal = section.value("common_internal_route_target");
    let additional_imports = section.list("additional_route_target_imports");
    section.not_empty("tenant_host_asn", "give the number, or leave the key out to accept any");
    let tenant_host_asn = within(section, "tenant_host_asn", section.value("tenant_host_asn"), ASNS);
    let site_global_vpc_vni = section.value("site_global_vpc_vni");
    let site_global_vpc_vni = within(section, "site_global_vpc_vni", site_global_vpc_vni, 1..=MAX_VNI);
    let leaf_session_password = section.secret("leaf_session_password");
    let profiles = section.section("routing_profiles").map(|all| {
        let named = |name: &str| (name.to_owned(), all.section(name).map(|one| profile(&one)).unwrap_or_default());
        all.keys().map(named).collect()
    });
    let profile = section.section("routing_profile").map(|section| profile(&section)).unwrap_or_default();
    Some(RoutedVpcs {
        asns: asns?,
        vrf_loopbacks: loopbacks?,
        common_internal,
        additional_imports,
        tenant_host_asn,
        site_global_vpc_vni,
        leaf_session_password,
        profile,
        profiles: profiles.unwrap_or_default(),
    })
}

fn profile(section: &Section<'_>) -> RoutingProfile {
    section.only(&[
        "route_target_imports",
        "route_targets_on_exports",
        "leak_default_route_from_underlay",
        "leak_tenant_host_routes_to_underlay",
        "tenant_leak_communities_accepted",
        "accepted_leaks_from_underlay",
        "allowed_anycast_prefixes",
    ]);
    RoutingProfile {
        imports: section.list("route_target_imports"),
        exports: section.list("route_targets_on_exports"),
        leak_default_route: section.value("leak_default_route_from_underlay").unwrap_or_default(),
        leak_host_routes: section.value("leak_tenant_host_routes_to_underlay").unwrap_or_default(),
        leak_communities: section.value("tenant_leak_communities_accepted").unwrap_or_default(),
        accepted_leaks: section.list("accepted_leaks_from_underlay"),
        anycast_prefixes: section.list("allowed_anycast_prefixes"),
    }
}

fn admin(section: &Section<'_>) -> Option<AdminSegment> {
    let section = section.required_section("admin", "")?;
    section.only(&["prefix", "gateway", "vlan", "vni", "vpc_vni", "svi"]);
    let prefix = ipv4_prefix(&section, "prefix");
    if prefix.is_some_and(|prefix| prefix.hosts().take(2).count() < 2) {
        section.fault("prefix", "is too small for a gateway and a host");
    }
    let gateway: Option<IpAddr> = section.value("gateway").or_else(|| prefix?.hosts().next());
    if let (Some(prefix), Some(gateway)) = (prefix, gateway) {
        if !prefix.contains(&gateway) {
            section.fault("gateway", format_args!("{gateway} is not in {prefix}"));
        } else if !is_host_address(prefix, gateway) {
            section.fault("gateway", format_args!("{gateway} is not one for hosts in {prefix}"));
        }
    }
    let vlan: Option<u16> = section.required("vlan");
    if vlan.is_some_and(|vlan| !(1..=MAX_VLAN).contains(&vlan.into())) {
        section.fault("vlan", format_args!("must be 1 to {MAX_VLAN}"));
    }
    let svi: Option<IpAddr> = section.value("svi");
    if svi.is_some() && (svi == gateway || prefix.zip(svi).is_some_and(|(prefix, svi)| !is_host_address(prefix, svi))) {
        section.fault("svi", "must be an address of the prefix beside the gateway's");
    }
    let vni = within(&section, "vni", section.value("vni"), 0..=MAX_VNI).unwrap_or_default();
    let vpc_vni = within(&section, "vpc_vni", section.value("vpc_vni"), 0..=MAX_VNI).unwrap_or_default();
    if vni != 0 && vni == vpc_vni {
        section.fault("vpc_vni", format_args!("{vni} is that of the segment, too"));
    }
    Some(AdminSegment { prefix: prefix?, gateway: gateway?, vlan: vlan?, vni, vpc_vni, svi })
}
