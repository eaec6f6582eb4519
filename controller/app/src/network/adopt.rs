//! Applies changed network settings, or reports why they conflict with what is in use.

use std::{collections::BTreeSet, fmt};

use data_encoding::HEXLOWER;
use fleet::{
    Address, AddressPool, Instance, NumberPool, Virtualization, Vpc,
    network::{NetworkSizes, SiteNetwork, is_host_address, overlap},
};
use ipnet::IpNet;
use sha2::{Digest, Sha256};
use store::{Store, StoreError, Tx};
use types::Timestamp;

/// Why changed settings cannot be applied.
#[derive(Debug, thiserror::Error)]
pub enum AdoptError {
    /// Allocated addresses or numbers, or VPCs, conflict with them.
    #[error("the site's network settings do not fit what is in use:\n{}", .0.join("\n"))]
    Misfits(Vec<String>),
    /// Values cannot work, or collide. Each is given with its field.
    #[error("the site's network settings cannot work:\n{}", .0.join("\n"))]
    Unworkable(Vec<String>),
    /// The database failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

const NOTE: &str = "network settings";
/// The values that cannot work, and that the site had before they were refused; one a line.
const TOLERATED: &str = "tolerated network settings";

/// Applies the site's network settings. If they have changed since the last start, every DPU's configuration may have
/// changed, so each host's network gets a new version for its DPUs to confirm. Returns whether they had changed.
///
/// # Errors
/// If allocated addresses or numbers, or prefixes of VPCs, do not fit the settings, or if a value that
/// cannot work is new to the site; then nothing is changed.
pub async fn adopt_settings(store: &Store, site: &SiteNetwork, now: Timestamp) -> Result<bool, AdoptError> {
    let mut tx = store.write().await?;
    let digest = digest_of(site);
    let before = tx.site_note(NOTE).await?;
    let tolerated = tx.site_note(TOLERATED).await?;
    // What was given out since then was given out by these settings.
    let is_unchanged = before.as_ref() == Some(&digest);
    if is_unchanged && tolerated.is_some() {
        return Ok(false);
    }
    let conflicts = if is_unchanged { Vec::new() } else { conflicts(&mut tx, site).await? };
    if !conflicts.is_empty() {
        return Err(AdoptError::Misfits(conflicts));
    }
    // Stored settings without a list of tolerated values are tolerated as they are.
    let is_upgrade = before.is_some() && tolerated.is_none();
    let faults = unworkable(&mut tx, site).await?;
    let known: Vec<&str> = tolerated.iter().flat_map(|all| all.lines()).collect();
    let new = faults.iter().filter(|(key, _)| !is_upgrade && !known.contains(&key.as_str()));
    let new: Vec<String> = new.map(|(_, fault)| fault.clone()).collect();
    if !new.is_empty() {
        return Err(AdoptError::Unworkable(new));
    }
    let keys: Vec<&str> = faults.iter().map(|(key, _)| key.as_str()).collect();
    tx.put_site_note(TOLERATED, &keys.join("\n")).await?;
    if is_unchanged {
        tx.commit().await?;
        return Ok(false);
    }
    if before.is_some() {
        for host in tx.hosts().await? {
            let quarantine = host.quarantine.as_ref();
            tx.set_host_network(&host.id, host.desired_network_version, host.use_admin_network, quarantine, now)
                .await?;
        }
    }
    tx.put_site_note(NOTE, &digest).await?;
    tx.commit().await?;
    Ok(before.is_some())
}

/// The digest by which stored settings are recognised.
pub(crate) fn digest_of(site: &SiteNetwork) -> String {
    HEXLOWER.encode(&Sha256::digest(serde_json::to_vec(site).unwrap_or_default()))
}

/// The digest of the settings that DPUs were last given as a whole, by any release.
pub(crate) async fn adopted_digest(tx: &mut Tx) -> Result<Option<String>, StoreError> {
    tx.site_note(NOTE).await
}

/// Refuses settings that do not fit what is in use, or have a value that cannot work and is new to the `active` ones.
pub(crate) async fn check_settings(tx: &mut Tx, active: &SiteNetwork, site: &SiteNetwork) -> Result<(), AdoptError> {
    let conflicts = conflicts(tx, site).await?;
    if !conflicts.is_empty() {
        return Err(AdoptError::Misfits(conflicts));
    }
    let mut faults = unworkable(tx, site).await?;
    if !faults.is_empty() {
        let known = unworkable(tx, active).await?;
        faults.retain(|(key, _)| known.iter().all(|(known, _)| known != key));
    }
    let faults: Vec<String> = faults.into_iter().map(|(_, fault)| fault).collect();
    if faults.is_empty() { Ok(()) } else { Err(AdoptError::Unworkable(faults)) }
}

/// Notes that all DPUs are given these settings.
pub(crate) async fn note_adopted(tx: &mut Tx, site: &SiteNetwork) -> Result<(), StoreError> {
    tx.put_site_note(NOTE, &digest_of(site)).await
}

/// Each value that cannot work, after the key by which it is recognised at a later start.
async fn unworkable(tx: &mut Tx, site: &SiteNetwork) -> Result<Vec<(String, String)>, StoreError> {
    let (vpcs, groups, instances) = (tx.vpcs().await?, tx.security_groups().await?, tx.instances().await?);
    let values = site.unworkable_values().into_iter().chain(vpcs.iter().flat_map(|vpc| site.collisions_with(vpc)));
    let mut faults: Vec<(String, String)> = values.map(|fault| (fault.clone(), format!("network.{fault}"))).collect();
    let (vpcs, groups) = (Vec::from_iter(&vpcs), Vec::from_iter(&groups));
    let mut sizes = NetworkSizes::new(site, &vpcs, &groups);
    for instance in &instances {
        if let Some(excess) = sizes.excess(instance) {
            let (id, field) = (instance.id, site.longest_list());
            faults.push((id.to_string(), format!("network.{field}: a DPU of instance {id} would have {excess}")));
        }
    }
    Ok(faults)
}

async fn conflicts(tx: &mut Tx, site: &SiteNetwork) -> Result<Vec<String>, StoreError> {
    let addresses = tx.addresses().await?;
    let mut conflicts = address_conflicts(site, &addresses);
    for vpc in tx.vpcs().await? {
        conflicts.extend(conflicts_with_vpc(site, &vpc));
    }
    for instance in tx.instances().await? {
        conflicts.extend(conflicts_with_instance(site, &instance));
    }
    if let Some(routed) = &site.routed {
        let (first, last) = (routed.asns.start(), routed.asns.end());
        let beyond = tx.numbers_taken(NumberPool::Asn).await?.into_iter().filter(|asn| !routed.asns.contains(asn));
        conflicts.extend(beyond.map(|asn| format!("fnn.asn_pool: {asn} of a DPU is not in {first}-{last}")));
    }
    Ok(conflicts)
}

/// Prefixes that the site allocates addresses from, besides those of VPCs.
fn prefixes(site: &SiteNetwork) -> Vec<(AddressPool, IpNet, &'static str)> {
    let mut all = vec![
        (AddressPool::Loopback, site.loopbacks, "loopback_prefix"),
        (AddressPool::Admin, site.admin.prefix, "admin.prefix"),
    ];
    all.extend(
        site.routed.iter().map(|routed| (AddressPool::VrfLoopback, routed.vrf_loopbacks, "fnn.vrf_loopback_prefix")),
    );
    all.extend(
        site.intercept.iter().map(|one| (AddressPool::InterceptVtep, one.vteps, "traffic_intercept.vtep_prefix")),
    );
    all
}

fn address_conflicts(site: &SiteNetwork, addresses: &[Address]) -> Vec<String> {
    let mut conflicts = Vec::new();
    for Address { address, pool, owner, .. } in addresses {
        for (of, prefix, what) in prefixes(site) {
            if of == *pool && !prefix.contains(address) {
                conflicts.push(format!("{what}: {address} of {owner} is not in {prefix}"));
            } else if of == *pool && !is_host_address(prefix, *address) {
                conflicts.push(format!("{what}: {address} of {owner} is not one for hosts in {prefix}"));
            } else if of != *pool && prefix.contains(address) {
                conflicts.push(format!("{what}: {prefix} has {address}, which {owner} holds"));
            }
        }
        for (own, what) in [(Some(site.admin.gateway), "admin.gateway"), (site.admin.svi, "admin.svi")] {
            if own == Some(*address) {
                conflicts.push(format!("{what}: {address} is held by {owner}"));
            }
        }
    }
    conflicts
}

pub(crate) fn conflicts_with_vpc(site: &SiteNetwork, vpc: &Vpc) -> Vec<String> {
    let mut conflicts = Vec::new();
    let name = &vpc.name;
    if vpc.virtualization == Virtualization::Fnn && site.routed.is_none() {
        conflicts.push(format!("fnn: is missing, but VPC `{name}` is routed"));
    }
    if let Some(profile) = vpc.routing_profile.as_ref().filter(|_| site.profile_of(vpc).is_none()) {
        conflicts.push(format!("fnn.routing_profiles: `{profile}` is missing, but VPC `{name}` has it"));
    }
    let routed = site.routed.as_ref();
    for vni in [vpc.vni].into_iter().chain(vpc.prefixes.iter().map(|segment| segment.vni)) {
        if !site.vnis.contains(&vni) {
            let (first, last) = (site.vnis.start(), site.vnis.end());
            conflicts.push(format!("vni_pool: {vni} of VPC `{name}` is not in {first}-{last}"));
        }
        for (own, what) in [
            (Some(site.admin.vni), "admin.vni"),
            (Some(site.admin.vpc_vni), "admin.vpc_vni"),
            (routed.and_then(|routed| routed.site_global_vpc_vni), "fnn.site_global_vpc_vni"),
        ] {
            if own == Some(vni) {
                conflicts.push(format!("{what}: {vni} is that of VPC `{name}`"));
            }
        }
    }
    for segment in &vpc.prefixes {
        conflicts.extend(segment.vlan.and_then(|vlan| vlan_conflict(site, vlan, format_args!("VPC `{name}`"))));
        for net in segment.nets() {
            let bridge = site.intercept.iter().map(|one| (one.bridge_prefix, "traffic_intercept.bridge_prefix"));
            let own = prefixes(site).into_iter().map(|(_, prefix, what)| (prefix, what)).chain(bridge);
            let own = own.chain(site.services.iter().flatten().filter_map(|one| Some((one.destination?, "services"))));
            for (prefix, what) in own.filter(|(prefix, _)| overlap(prefix, &net)) {
                conflicts.push(format!("{what}: {prefix} overlaps with {net} of VPC `{name}`"));
            }
        }
    }
    conflicts
}

fn conflicts_with_instance(site: &SiteNetwork, instance: &Instance) -> Vec<String> {
    let vlans: BTreeSet<u16> = instance.all_interfaces().filter_map(|interface| interface.vlan).collect();
    let owner = format_args!("instance {}", instance.id);
    vlans.into_iter().filter_map(|vlan| vlan_conflict(site, vlan, owner)).collect()
}

fn vlan_conflict(site: &SiteNetwork, vlan: u16, owner: fmt::Arguments<'_>) -> Option<String> {
    let (first, last) = (site.vlans.start(), site.vlans.end());
    if vlan == site.admin.vlan {
        return Some(format!("admin.vlan: {vlan} is that of {owner}"));
    }
    (!site.vlans.contains(&vlan.into())).then(|| format!("vlan_pool: {vlan} of {owner} is not in {first}-{last}"))
}
