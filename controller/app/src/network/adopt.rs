//! Applies changed network settings, or reports why they conflict with what is in use.

use std::{collections::BTreeSet, fmt};

use data_encoding::HEXLOWER;
use fleet::{
    Address, AddressPool, Instance, NumberPool, Virtualization, Vpc,
    network::{Claim, Claims, NetworkSizes, Overlap, SiteNetwork, is_host_address},
};
use ipnet::IpNet;
use sha2::{Digest, Sha256};
use store::{Store, StoreError, Tx};
use types::Timestamp;

use super::claims::SiteClaims;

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
/// What the controller's settings claimed at the last start; one claim a line.
const CONFIGURED: &str = "configured claims";

/// A value that cannot work.
struct Fault {
    /// A later start recognises the fault by this.
    key: String,
    message: String,
}

impl Fault {
    /// Takes a fault of the form `field: cause`.
    fn of_field(fault: String) -> Self {
        Self { message: format!("network.{fault}"), key: fault }
    }
}

/// Applies the site's network settings. If they have changed since the last start, every DPU's configuration may have
/// changed, so each host's network gets a new version for its DPUs to confirm. Returns whether they had changed.
///
/// # Errors
/// If allocated addresses or numbers, or prefixes of VPCs, do not fit the settings, or if a value that
/// cannot work is new to the site; then nothing is changed.
pub async fn adopt_settings(store: &Store, site: &SiteNetwork, now: Timestamp) -> Result<bool, AdoptError> {
    let held = SiteClaims::read(store, &[]).await?;
    let mut tx = store.write().await?;
    let digest = digest_of(site);
    let before = tx.site_note(NOTE).await?;
    let tolerated = tx.site_note(TOLERATED).await?;
    // What was given out since then was given out by these settings.
    let is_unchanged = before.as_ref() == Some(&digest);
    if is_unchanged && tolerated.is_some() {
        return Ok(false);
    }
    let own = site.claims();
    let mut overlaps = held.table(Some(site), &[]).overlaps();
    overlaps.retain(|overlap| overlap.begins_with_one_of(&own));
    if !is_unchanged {
        check_fits(&mut tx, site, &overlaps).await?;
    }
    let values = unworkable(&mut tx, site).await?;
    let mut new = tolerate(&mut tx, values, before.is_some()).await?;
    // A site that has run may have had its overlaps all along. They are its findings.
    if before.is_none() {
        new.extend(overlaps.iter().map(|overlap| format!("network.{overlap}")));
    }
    if !new.is_empty() {
        return Err(AdoptError::Unworkable(new));
    }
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

/// Replaces the tolerated faults in their note, and returns the messages of those that it did not have. A site that has
/// stored settings but no such note is being upgraded, so none of its faults is new.
async fn tolerate(tx: &mut Tx, faults: Vec<Fault>, has_settings: bool) -> Result<Vec<String>, StoreError> {
    let tolerated = tx.site_note(TOLERATED).await?;
    let keys: Vec<&str> = faults.iter().map(|fault| fault.key.as_str()).collect();
    tx.put_site_note(TOLERATED, &keys.join("\n")).await?;
    if has_settings && tolerated.is_none() {
        return Ok(Vec::new());
    }
    let known: BTreeSet<&str> = tolerated.iter().flat_map(|all| all.lines()).collect();
    Ok(faults.into_iter().filter(|fault| !known.contains(fault.key.as_str())).map(|fault| fault.message).collect())
}

/// Asks the table of claims about the addresses in the controller's settings that are new since the last start.
///
/// # Errors
/// Fails if one of them has another holder, or if the database does.
pub async fn check_configured_claims(
    store: &Store,
    site: &SiteNetwork,
    configured: &[Claim],
) -> Result<(), AdoptError> {
    let mut tx = store.read().await?;
    let noted = tx.site_note(CONFIGURED).await?;
    let is_upgrade = noted.is_none() && tx.site_note(NOTE).await?.is_some();
    drop(tx);
    let known: BTreeSet<&str> = noted.iter().flat_map(|all| all.lines()).collect();
    let new: Vec<Claim> =
        configured.iter().filter(|claim| !known.contains(claim.to_string().as_str())).cloned().collect();
    if is_upgrade || new.is_empty() {
        return Ok(());
    }
    let overlaps = SiteClaims::read(store, &[]).await?.table(Some(site), &[]).overlaps_with(&new);
    if overlaps.is_empty() {
        return Ok(());
    }
    Err(AdoptError::Unworkable(overlaps.iter().map(ToString::to_string).collect()))
}

/// Notes that the site has started with these claims of the controller's settings.
///
/// # Errors
/// Fails if the database does.
pub async fn note_configured_claims(store: &Store, configured: &[Claim]) -> Result<(), StoreError> {
    let text: String = configured.iter().map(|claim| format!("{claim}\n")).collect();
    let noted = store.read().await?.site_note(CONFIGURED).await?;
    if noted.as_ref() != Some(&text) {
        let mut tx = store.write().await?;
        tx.put_site_note(CONFIGURED, &text).await?;
        tx.commit().await?;
    }
    Ok(())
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
/// `overlaps` are those that the settings would add to the table of claims.
pub(crate) async fn check_settings(
    tx: &mut Tx,
    held: &SiteClaims,
    active: &SiteNetwork,
    site: &SiteNetwork,
    overlaps: &[Overlap],
) -> Result<(), AdoptError> {
    check_fits(tx, site, overlaps).await?;
    let mut faults = unworkable(tx, site).await?;
    if !faults.is_empty() {
        let known = unworkable(tx, active).await?;
        faults.retain(|fault| known.iter().all(|known| known.key != fault.key));
    }
    faults.extend(held.shared_vnis(site).difference(&held.shared_vnis(active)).cloned().map(Fault::of_field));
    let mut faults: Vec<String> = faults.into_iter().map(|fault| fault.message).collect();
    let own: Claims = site.claims();
    for overlap in overlaps {
        let part = if overlap.begins_with_one_of(&own) { "network." } else { "" };
        faults.push(format!("{part}{overlap}"));
    }
    if faults.is_empty() { Ok(()) } else { Err(AdoptError::Unworkable(faults)) }
}

/// Refuses settings that have no place for an address or a number that was given out.
async fn check_fits(tx: &mut Tx, site: &SiteNetwork, overlaps: &[Overlap]) -> Result<(), AdoptError> {
    let mut conflicts = conflicts(tx, site).await?;
    conflicts.extend(overlaps.iter().filter(|overlap| overlap.displaces_vpc()).map(ToString::to_string));
    if conflicts.is_empty() { Ok(()) } else { Err(AdoptError::Misfits(conflicts)) }
}

/// Notes that all DPUs are given these settings.
pub(crate) async fn note_adopted(tx: &mut Tx, site: &SiteNetwork) -> Result<(), StoreError> {
    tx.put_site_note(NOTE, &digest_of(site)).await
}

/// Returns each value that cannot work, apart from overlaps.
async fn unworkable(tx: &mut Tx, site: &SiteNetwork) -> Result<Vec<Fault>, StoreError> {
    let (vpcs, groups, instances) = (tx.vpcs().await?, tx.security_groups().await?, tx.instances().await?);
    let mut faults: Vec<Fault> = site.invalid_values().into_iter().map(Fault::of_field).collect();
    let (vpcs, groups) = (Vec::from_iter(&vpcs), Vec::from_iter(&groups));
    let mut sizes = NetworkSizes::new(site, &vpcs, &groups);
    for instance in &instances {
        if let Some(excess) = sizes.excess(instance) {
            let (id, field) = (instance.id, site.longest_list());
            let message = format!("network.{field}: a DPU of instance {id} would have {excess}");
            faults.push(Fault { key: id.to_string(), message });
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
                conflicts.push(format!("{what}: {address} is allocated to {owner}"));
            }
        }
    }
    conflicts
}

/// Returns what a VPC needs and the settings lack.
pub(crate) fn conflicts_with_vpc(site: &SiteNetwork, vpc: &Vpc) -> Vec<String> {
    let mut conflicts = Vec::new();
    let name = &vpc.name;
    if vpc.virtualization == Virtualization::Fnn && site.routed.is_none() {
        conflicts.push(format!("fnn: is missing, but VPC `{name}` is routed"));
    }
    if let Some(profile) = vpc.routing_profile.as_ref().filter(|_| site.profile_of(vpc).is_none()) {
        conflicts.push(format!("fnn.routing_profiles: `{profile}` is missing, but VPC `{name}` has it"));
    }
    for vni in [vpc.vni].into_iter().chain(vpc.prefixes.iter().map(|segment| segment.vni)) {
        if !site.vnis.contains(&vni) {
            let (first, last) = (site.vnis.start(), site.vnis.end());
            conflicts.push(format!("vni_pool: {vni} of VPC `{name}` is not in {first}-{last}"));
        }
    }
    for segment in &vpc.prefixes {
        conflicts.extend(segment.vlan.and_then(|vlan| vlan_conflict(site, vlan, format_args!("VPC `{name}`"))));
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
