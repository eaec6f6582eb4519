//! Takes in a host's replaced InfiniBand adapters and new cables.

use std::collections::BTreeSet;

use fleet::{Host, HostRecord, infiniband::HostPorts};
use store::Tx;
use types::{
    Timestamp,
    infiniband::{Guid, PKey},
};

use super::inventory::replace_ports;
use crate::ops::{
    error::{OpError, invalid},
    names::stored_host,
};

/// What has moved between a host and another machine, by an operator's word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::ops) enum Moved {
    Nothing,
    Cables,
    Adapters,
}

impl Moved {
    pub(in crate::ops) fn parse(text: &str) -> Result<Self, OpError> {
        match text {
            "" => Ok(Self::Nothing),
            "cables" => Ok(Self::Cables),
            "adapters" => Ok(Self::Adapters),
            _ => Err(invalid("moved", "has to be `cables` or `adapters`")),
        }
    }
}

/// Makes what the fabric last showed on a host's cables the norm. Returns a sentence for each port that this changes.
pub(in crate::ops) async fn accept_ports(
    tx: &mut Tx,
    record: &HostRecord,
    moved: Moved,
) -> Result<Vec<String>, OpError> {
    let before = HostPorts::FINDING.read_or_default(record)?;
    if moved == Moved::Nothing
        && let Some(mix_up) = before.mix_up()
    {
        return Err(ask_what_moved(&record.host, &mix_up));
    }
    let mut after = before.clone();
    let mut accepted = Vec::new();
    if moved == Moved::Cables {
        after.adopt_foreign_cables();
    } else {
        for guid in before.strangers() {
            let keys = claim(tx, &record.host, &before, guid, moved).await?;
            accepted.extend(after.take_in(guid, keys, Timestamp::now()));
        }
    }
    accepted.extend(after.confirm_new_cables());
    let fault = &before.fabric.fault;
    if !accepted.is_empty() && !fault.is_empty() {
        return Err(OpError::FailedPrecondition(format!("the cables may have changed again unseen, as {fault}")));
    }
    replace_ports(tx, &record.host.id, &before, &after).await?;
    Ok(accepted)
}

/// Gives the host a GUID that is on the cable of one of its `ports`. Returns the keys that the GUID may still have from
/// another host.
async fn claim(
    tx: &mut Tx,
    host: &Host,
    ports: &HostPorts,
    guid: Guid,
    moved: Moved,
) -> Result<BTreeSet<PKey>, OpError> {
    let Some(owner) = tx.claim_guid(&host.id, guid).await? else { return Ok(BTreeSet::new()) };
    if moved != Moved::Adapters {
        return Err(ask_what_moved(host, &format!("{guid} of {owner} is on a cable of {}", host.name)));
    }
    let owner = stored_host(tx, &owner).await?;
    let before = HostPorts::FINDING.read_or_default(&tx.host_record(&owner.id).await?)?;
    let mut after = before.clone();
    after.give_up_cable(guid, ports);
    let keys = after.give_up(guid, &host.name, Timestamp::now());
    replace_ports(tx, &owner.id, &before, &after).await?;
    tx.release_guid(&owner.id, guid).await?;
    tx.claim_guid(&host.id, guid).await?;
    Ok(keys)
}

fn ask_what_moved(host: &Host, mix_up: &str) -> OpError {
    OpError::FailedPrecondition(format!(
        "{mix_up}. Look which adapter is in {}, because the wrong answer can join two tenants. Give `--moved cables` if \
         it is the same as before, or else `--moved adapters`",
        host.name
    ))
}
