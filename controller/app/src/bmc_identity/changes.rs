//! Notes what changes the standing of a BMC without a reading: a description, a new key, an operator's word.

use bmc::Access;
use fleet::{FindingId, HostRecord, NewHost};
use proto::MachineId;
use store::{StoreError, Tx};
use types::Timestamp;

use super::{
    marks::Marks,
    notes::{DOUBT, IDENTITY, Known, Reading, address_of, has_tls, machine_in},
    standing::Standing,
};

/// Keeps what is known of a machine whose BMC moves, and decides whether the BMC still waits for consent.
async fn note_move(
    tx: &mut Tx,
    record: &HostRecord,
    machine: &MachineId,
    from: &Access,
    to: &Access,
    now: Timestamp,
) -> Result<(), StoreError> {
    // This transaction may have withheld the password already.
    let current = tx.host_record(&record.host.id).await?;
    let Ok(stored) = IDENTITY.read_for(&current, machine) else { return Ok(()) };
    let stored = stored.map(|found| found.value);
    let mut known = stored.clone().unwrap_or_else(|| Known::described(record, machine, from));
    if has_tls(to) && tx.bmc_key(&to.origin().unwrap_or_default()).await?.is_some() {
        known.awaits_consent = false;
    } else if has_tls(from) && !has_tls(to) {
        known.awaits_consent = true;
    }
    if stored.as_ref() != Some(&known) {
        tx.put_finding(machine, &IDENTITY.finding(&known, now)).await?;
    }
    Ok(())
}

/// Keeps what `record` says of the machines whose BMCs get another address, because the same description may have
/// changed their serials and MACs, too. A BMC in doubt whose description changes is read again at once.
pub(crate) async fn note_description(
    tx: &mut Tx,
    record: &HostRecord,
    new: &NewHost,
    now: Timestamp,
) -> Result<(), StoreError> {
    let mut described: Vec<(&MachineId, &Access)> = vec![(&new.id, &new.bmc)];
    described.extend(new.dpus.iter().map(|dpu| (&dpu.id, &dpu.bmc)));
    for (machine, bmc) in described {
        let Some(before) = Standing::of(record, machine) else { continue };
        let is_moved = before.address != address_of(bmc);
        if is_moved {
            note_move(tx, record, machine, before.bmc, bmc, now).await?;
        }
        match before.reading {
            Some(_) if is_moved => {
                tx.remove_finding(machine, FindingId::BMC_DOUBT).await?;
            }
            Some((reading, _)) if before.bmc != bmc => {
                tx.put_finding(machine, &DOUBT.finding(&Reading { tries: 0, ..reading }, now)).await?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// Puts a BMC in doubt whose TLS key has changed. `is_expected` says that the controller has reset or updated it.
pub(crate) async fn note_new_key(
    tx: &mut Tx,
    record: &HostRecord,
    machine: &MachineId,
    is_expected: bool,
    now: Timestamp,
) -> Result<(), StoreError> {
    let Some((_, bmc)) = machine_in(record, machine) else { return Ok(()) };
    // A finding that cannot be read stays, and keeps the BMC in doubt by itself.
    let Ok(stored) = IDENTITY.read_for(record, machine) else { return Ok(()) };
    let known = stored.map_or_else(|| Known::described(record, machine, bmc), |stored| stored.value);
    let reset_at = Some(address_of(bmc)).filter(|address| is_expected && known.address == *address);
    tx.put_finding(machine, &IDENTITY.finding(&Known { address: String::new(), reset_at, ..known }, now)).await?;
    if DOUBT.read_for(record, machine).is_ok() {
        tx.remove_finding(machine, FindingId::BMC_DOUBT).await?;
    }
    Ok(())
}

/// An operator agrees that a BMC gets its password at its new address. Returns false if it does not wait for that.
pub(crate) async fn consent_to_move(
    tx: &mut Tx,
    record: &HostRecord,
    machine: &MachineId,
    now: Timestamp,
) -> Result<bool, StoreError> {
    let Ok(Some(stored)) = IDENTITY.read_for(record, machine) else { return Ok(false) };
    if !stored.value.awaits_consent {
        return Ok(false);
    }
    tx.put_finding(machine, &IDENTITY.finding(&Known { awaits_consent: false, ..stored.value }, now)).await?;
    tx.remove_finding(machine, FindingId::BMC_DOUBT).await?;
    Ok(true)
}

/// An operator says that the BMCs in doubt are this host's. What they show is expected from now on.
pub(crate) async fn accept(tx: &mut Tx, record: &HostRecord, now: Timestamp) -> Result<(), StoreError> {
    let machines: Vec<&MachineId> = record.machines().collect();
    for machine in machines {
        let Some(standing) = Standing::of(record, machine).filter(|standing| standing.doubt().is_some()) else {
            continue;
        };
        let known = match standing.shown() {
            Some(shown) => Known::shown(standing.address.clone(), shown, Marks::default()),
            None => Known::described(record, machine, standing.bmc),
        };
        tx.put_finding(machine, &IDENTITY.finding(&known, now)).await?;
        tx.remove_finding(machine, FindingId::BMC_DOUBT).await?;
        tx.remove_finding(machine, rules::Bmc::vendor).await?;
    }
    Ok(())
}
