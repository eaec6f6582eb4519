//! Takes in an operator's word on a host's InfiniBand adapters and cables.

use fleet::{Host, HostRecord, infiniband::HostPorts};
use store::Tx;
use types::{Timestamp, infiniband::Guid};

use super::{
    inventory::replace_ports,
    unnamed::{ask_what_moved, check_none_is_taken, trusted_strangers},
    word::Word,
};
use crate::ops::{error::OpError, names::stored_host};

/// Changes a host's ports by the word, and confirms its new cables. Returns a sentence for each port that changes.
pub(in crate::ops) async fn accept_ports(
    tx: &mut Tx,
    record: &HostRecord,
    word: &Word,
) -> Result<Vec<String>, OpError> {
    let host = &record.host;
    let before = HostPorts::FINDING.read_or_default(record)?;
    let mut after = before.clone();
    let mut accepted = Vec::new();
    let found = match word {
        Word::CablesMoved => {
            check_none_is_taken(host, &before)?;
            accepted = after.confirm_adapters();
            Vec::new()
        }
        Word::NothingMoved | Word::PartsMissing | Word::AdaptersMoved => trusted_strangers(host, &before, word)?,
        Word::Found { ports, .. } => {
            accepted = after.exchange_slots(ports);
            let mut ports = ports.clone();
            // A GUID can go into its slot only once another one has displaced it from a wrong slot.
            ports.sort_by_key(|(_, guid)| after.lists(*guid));
            ports
        }
    };
    for (slot, guid) in found {
        accepted.extend(put_in_slot(tx, host, &mut after, &slot, guid, word).await?);
    }
    accepted.extend(after.confirm_new_cables());
    let fault = &before.fabric.fault;
    if !accepted.is_empty() && !fault.is_empty() {
        return Err(OpError::FailedPrecondition(format!("the cables may have changed again unseen, as {fault}")));
    }
    replace_ports(tx, &host.id, &before, &after).await?;
    Ok(accepted)
}

/// Puts a GUID into a slot of the host's `ports`. The host that has had it loses it, if the word allows that.
async fn put_in_slot(
    tx: &mut Tx,
    host: &Host,
    ports: &mut HostPorts,
    slot: &str,
    guid: Guid,
    word: &Word,
) -> Result<Option<String>, OpError> {
    let now = Timestamp::now();
    let wrong_slot = |why| {
        let slot = types::excerpt(slot);
        OpError::FailedPrecondition(format!("{guid} cannot be in `{}` of {}: {why}", slot.escape_default(), host.name))
    };
    let Some(owner) = tx.claim_guid(&host.id, guid).await? else {
        check_eviction(host, ports, slot, guid, word)?;
        return ports.put_in_slot(slot, guid, &host.name, None, now).map_err(wrong_slot);
    };
    if *word == Word::NothingMoved {
        return Err(ask_what_moved(host, ports, &format!("{guid} of {owner} is on a cable of {}", host.name)));
    }
    let owner = stored_host(tx, &owner).await?;
    let before = HostPorts::FINDING.read_or_default(&tx.host_record(&owner.id).await?)?;
    let may_take = word.may_take_from(&owner.name);
    if before.has_in_place(guid) && !may_take {
        return Err(OpError::FailedPrecondition(format!(
            "the site has {guid} as a port of {0}, and no doubt of that. Check its digits. If it is really in {1}, give \
             `--port {slot}={guid} --take-from {0}`",
            owner.name,
            host.name,
            slot = types::excerpt(slot).escape_default()
        )));
    }
    if !may_take {
        check_eviction(host, ports, slot, guid, word)?;
    }
    let mut after = before.clone();
    let said = ports.put_in_slot(slot, guid, &host.name, Some(&mut after), now).map_err(wrong_slot)?;
    replace_ports(tx, &owner.id, &before, &after).await?;
    tx.release_guid(&owner.id, guid).await?;
    tx.claim_guid(&host.id, guid).await?;
    Ok(said.map(|said| format!("{said}, and no longer one of {}", owner.name)))
}

/// Refuses to put a working port out of its slot and its partition, unless the operator has confirmed that.
fn check_eviction(host: &Host, ports: &HostPorts, slot: &str, guid: Guid, word: &Word) -> Result<(), OpError> {
    let Some(listed) = ports.in_slot(slot) else { return Ok(()) };
    if ports.has(guid) || !listed.works() || word.may_take_from(&host.name) {
        return Ok(());
    }
    Err(OpError::FailedPrecondition(format!(
        "{} is a working port of {name}, so check the slot and the digits. If {guid} is really in its place, add \
         `--take-from {name}`",
        listed.name(),
        name = host.name
    )))
}
