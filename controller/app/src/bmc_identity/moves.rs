//! What protects the password of a BMC that gets another address: the TLS key that it is known by moves with it.

use std::collections::HashSet;

use bmc::Access;
use fleet::{NewHost, SiteCache};
use proto::{MachineId, site::HostSpec};
use store::{BmcKey, StoreError, Tx};
use types::Timestamp;

use super::notes::{IDENTITY, Known, has_tls, machine_in};

/// A BMC to which a description gives another origin.
struct Move<'a> {
    machine: &'a MachineId,
    name: String,
    from: String,
    to: String,
    had_tls: bool,
    has_tls: bool,
    password: &'a str,
}

impl Move<'_> {
    /// Whether no known key can show that the device at the new address is this BMC.
    async fn lacks_key(&self, tx: &mut Tx) -> Result<bool, StoreError> {
        Ok(!self.has_tls || tx.bmc_key(&self.from).await?.is_none())
    }
}

/// The passwords that a request has itself. Whoever writes one beside an address agrees that it is sent there.
pub(crate) struct GivenPasswords<'a>(HashSet<&'a str>);

impl<'a> GivenPasswords<'a> {
    pub(crate) fn of(specs: &'a [HostSpec]) -> Self {
        let of_hosts = specs.iter().filter_map(|host| host.bmc.as_ref());
        let of_dpus = specs.iter().flat_map(|host| &host.dpus).filter_map(|dpu| dpu.bmc.as_ref());
        Self(of_hosts.chain(of_dpus).map(|bmc| bmc.password.as_str()).collect())
    }

    fn cover(&self, one: &Move<'_>) -> bool {
        one.password.is_empty() || self.0.contains(one.password)
    }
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
                password: &bmc.password,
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

/// Makes each BMC wait for an operator's consent that would get its stored password at an address for which no key vouches.
pub(crate) async fn withhold_passwords(
    tx: &mut Tx,
    site: &SiteCache,
    hosts: &[NewHost],
    given: &GivenPasswords<'_>,
) -> Result<(), StoreError> {
    for new in hosts {
        let Some(record) = site.host(&new.id) else { continue };
        for one in moves_of(site, new) {
            if given.cover(&one) || !one.lacks_key(tx).await? {
                continue;
            }
            let Some((_, before)) = machine_in(&record, one.machine) else { continue };
            // A finding that cannot be read stays, and keeps the BMC in doubt by itself.
            let Ok(stored) = IDENTITY.read_for(&record, one.machine) else { continue };
            let mut known = stored.map_or_else(|| Known::described(&record, one.machine, before), |found| found.value);
            known.awaits_consent = true;
            tx.put_finding(one.machine, &IDENTITY.finding(&known, Timestamp::now())).await?;
        }
    }
    Ok(())
}

/// Returns a warning for each BMC of a host that moves to an address at which no known key can vouch for it.
pub(crate) async fn move_warnings(
    tx: &mut Tx,
    site: &SiteCache,
    new: &NewHost,
    given: &GivenPasswords<'_>,
) -> Result<Vec<String>, StoreError> {
    let mut warnings = Vec::new();
    for one in moves_of(site, new) {
        if !one.lacks_key(tx).await? {
            continue;
        }
        let Move { name, to, .. } = &one;
        let until = format!("gets no password until `sitectl bmc accept-key {name}`");
        warnings.push(if one.had_tls && !one.has_tls {
            format!("{to} is plain HTTP, and {until}")
        } else if given.cover(&one) {
            format!("no TLS key of the BMC of {name} is known, so {to} gets its password as at first contact")
        } else {
            format!("no TLS key of the BMC of {name} is known, so {to} {until}")
        });
    }
    Ok(warnings)
}
