//! Takes in an operator's word on a host's InfiniBand adapters and cables.

use fleet::{Host, HostRecord, infiniband::HostPorts};
use proto::site::AcceptPartsRequest;
use store::Tx;
use types::{Timestamp, infiniband::Guid};

use super::{
    inventory::{MAX_PORTS, replace_ports},
    unnamed::{ask_what_moved, check_none_is_taken, trusted_strangers},
};
use crate::ops::{
    error::{OpError, invalid},
    names::stored_host,
};

const GUID_DIGITS: usize = 16;

/// What an operator says of a host's adapters.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::ops) enum Word {
    /// Nothing has moved between the host and another machine.
    NothingMoved,
    /// The operator speaks only of parts that are gone for good.
    PartsMissing,
    CablesMoved,
    AdaptersMoved,
    /// The operator has found these GUIDs in these slots. The hosts in `take_from` may lose a port that works.
    Found {
        ports: Vec<(String, Guid)>,
        take_from: Vec<String>,
    },
}

impl Word {
    pub(in crate::ops) fn parse(request: &AcceptPartsRequest) -> Result<Self, OpError> {
        let moved = match request.moved.as_str() {
            "" if request.missing => Self::PartsMissing,
            "" => Self::NothingMoved,
            "cables" => Self::CablesMoved,
            "adapters" => Self::AdaptersMoved,
            _ => return Err(invalid("moved", "has to be `cables` or `adapters`")),
        };
        if request.ports.is_empty() {
            return Ok(moved);
        }
        if !request.moved.is_empty() {
            return Err(invalid("ports", "cannot be given together with `moved`"));
        }
        Ok(Self::Found { ports: parse_ports(&request.ports)?, take_from: request.take_from.clone() })
    }
}

fn parse_ports(entries: &[String]) -> Result<Vec<(String, Guid)>, OpError> {
    if entries.len() > MAX_PORTS {
        return Err(invalid("ports", format_args!("has more than {MAX_PORTS} entries")));
    }
    let mut ports: Vec<(String, Guid)> = Vec::new();
    for entry in entries {
        let (slot, guid) = entry.split_once('=').ok_or_else(|| invalid("ports", "each has to be SLOT=GUID"))?;
        let slot = slot.trim().to_lowercase();
        // Tools print GUIDs without leading zeros, but one that is typed from a label must have lost no digit.
        if guid.trim().trim_start_matches("0x").chars().filter(char::is_ascii_hexdigit).count() != GUID_DIGITS {
            return Err(invalid("ports", format_args!("a GUID has {GUID_DIGITS} hexadecimal digits")));
        }
        let guid = guid.trim().parse().map_err(|error| invalid("ports", error))?;
        if ports.iter().any(|(other_slot, other_guid)| *other_slot == slot || *other_guid == guid) {
            return Err(invalid("ports", "names a slot or a GUID twice"));
        }
        ports.push((slot, guid));
    }
    Ok(ports)
}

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
        Word::NothingMoved | Word::PartsMissing | Word::AdaptersMoved => trusted_strangers(record, &before, word)?,
        Word::Found { ports, .. } => {
            accepted = after.exchange_slots(ports);
            let mut ports = ports.clone();
            // A GUID can go into its slot only once another one has displaced it from a wrong slot.
            ports.sort_by_key(|(_, guid)| after.has(*guid));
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
        return ports.put_in_slot(slot, guid, &host.name, None, now).map_err(wrong_slot);
    };
    if *word == Word::NothingMoved {
        return Err(ask_what_moved(host, &format!("{guid} of {owner} is on a cable of {}", host.name)));
    }
    let owner = stored_host(tx, &owner).await?;
    let before = HostPorts::FINDING.read_or_default(&tx.host_record(&owner.id).await?)?;
    let may_take = matches!(word, Word::Found { take_from, .. } if take_from.contains(&owner.name));
    if before.has_in_place(guid) && !may_take {
        return Err(OpError::FailedPrecondition(format!(
            "{guid} is a working port of {0}, so check its digits. If it is really in {1}, give `--port {slot}={guid} \
             --take-from {0}`",
            owner.name,
            host.name,
            slot = types::excerpt(slot).escape_default()
        )));
    }
    let mut after = before.clone();
    let said = ports.put_in_slot(slot, guid, &host.name, Some(&mut after), now).map_err(wrong_slot)?;
    replace_ports(tx, &owner.id, &before, &after).await?;
    tx.release_guid(&owner.id, guid).await?;
    tx.claim_guid(&host.id, guid).await?;
    Ok(said.map(|said| format!("{said}, and no longer one of {}", owner.name)))
}
