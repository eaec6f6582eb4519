//! What protects the password of a BMC that gets another address: the TLS key that it is known by moves with it.

use std::collections::HashSet;

use bmc::Access;
use fleet::{NewHost, SiteCache};
use proto::MachineId;
use store::{BmcKey, StoreError, Tx};

use super::notes::{has_tls, machine_in};

/// A BMC to which a description gives another origin.
struct Move<'a> {
    machine: &'a MachineId,
    name: String,
    from: String,
    to: String,
    had_tls: bool,
    has_tls: bool,
}

fn moves_of<'a>(site: &SiteCache, new: &'a NewHost) -> Vec<Move<'a>> {
    let Some(record) = site.host(&new.id) else { return Vec::new() };
    let mut described: Vec<(&MachineId, &Access)> = vec![(&new.id, &new.bmc)];
    described.extend(new.dpus.iter().map(|dpu| (&dpu.id, &dpu.bmc)));
    let mut moves = Vec::new();
    for (machine, bmc) in described {
        if let Some((name, before)) = machine_in(&record, machine)
            && let Some(from) = before.origin()
            && let Some(to) = bmc.origin()
            && from != to
        {
            moves.push(Move {
                machine,
                name: name.to_owned(),
                from,
                to,
                had_tls: has_tls(before),
                has_tls: has_tls(bmc),
            });
        }
    }
    moves
}

/// Returns the origins of all BMCs that do not move.
fn staying_origins(site: &SiteCache, moves: &[Move<'_>]) -> HashSet<String> {
    let moving: HashSet<&MachineId> = moves.iter().map(|one| one.machine).collect();
    let mut origins = HashSet::new();
    for record in site.all() {
        for machine in record.machines().filter(|machine| !moving.contains(machine)) {
            origins.extend(machine_in(&record, machine).and_then(|(_, bmc)| bmc.origin()));
        }
    }
    origins
}

/// Expects the known key of each BMC at the address that these descriptions give it. Any other key there counts as changed.
pub(crate) async fn carry_keys(tx: &mut Tx, site: &SiteCache, hosts: &[&NewHost]) -> Result<(), StoreError> {
    let moves: Vec<Move<'_>> = hosts.iter().flat_map(|new| moves_of(site, new)).collect();
    if moves.is_empty() {
        return Ok(());
    }
    // A BMC with several machines keeps its key when one more joins them.
    let staying = staying_origins(site, &moves);
    // All keys are read before one is written, because two BMCs can swap their addresses.
    let mut carried = Vec::new();
    for one in &moves {
        if !staying.contains(&one.to)
            && let Some(known) = tx.bmc_key(&one.from).await?
        {
            carried.push(BmcKey::trusting(&one.to, &known.trusted, known.trusted_at));
        }
    }
    for key in &carried {
        tx.put_bmc_key(key, None).await?;
    }
    Ok(())
}

/// Returns a warning for each BMC of a host that moves to an address at which no known key can vouch for it.
pub(crate) async fn move_warnings(tx: &mut Tx, site: &SiteCache, new: &NewHost) -> Result<Vec<String>, StoreError> {
    let mut warnings = Vec::new();
    for Move { name, from, to, had_tls, has_tls, .. } in moves_of(site, new) {
        if had_tls && !has_tls {
            warnings.push(format!("{to} is plain HTTP, and gets no password until `sitectl bmc accept-key {name}`"));
        } else if !has_tls || tx.bmc_key(&from).await?.is_none() {
            warnings.push(format!(
                "no TLS key of the BMC of {name} is known, so {to} gets its password as at first contact"
            ));
        }
    }
    Ok(warnings)
}
