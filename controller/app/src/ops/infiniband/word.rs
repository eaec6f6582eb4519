//! Reads an operator's word on a host's InfiniBand adapters from a request. Pure.

use proto::site::AcceptPartsRequest;
use types::infiniband::Guid;

use super::inventory::MAX_PORTS;
use crate::ops::error::{OpError, invalid};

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
    /// The operator has found these GUIDs in these slots. The hosts in `take_from` may lose a port that seems to be in place.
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

    /// Returns true if the host of this name may lose a port that seems to be in place.
    pub(super) fn may_take_from(&self, host: &str) -> bool {
        matches!(self, Self::Found { take_from, .. } if take_from.iter().any(|name| name == host))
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
