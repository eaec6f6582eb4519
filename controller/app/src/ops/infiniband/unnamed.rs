//! Says which adapters an operator's word is about if it names no GUID, or why the operator has to name them. Pure.

use fleet::{
    Host,
    infiniband::{HostPorts, Link, Port},
};
use types::infiniband::Guid;

use super::word::Word;
use crate::ops::error::OpError;

/// Returns the GUIDs on the host's cables, each with its slot. Fails if they cannot be taken for its adapters.
pub(super) fn trusted_strangers(host: &Host, ports: &HostPorts, word: &Word) -> Result<Vec<(String, Guid)>, OpError> {
    let strangers = ports.strangers_by_slot();
    if let Some(mix_up) = other_meaning(host, ports, &strangers, word) {
        return Err(ask_what_moved(host, ports, &mix_up));
    }
    if strangers.is_empty() {
        return match unknown_adapter(ports, word) {
            Some(why) => Err(ask_for_labels(host, &why)),
            None => Ok(strangers),
        };
    }
    for (slot, guid) in &strangers {
        let mut in_slot = ports.ports.iter().filter(|port| port.slot == *slot && has_conflict(port));
        if let Some(why) = in_slot.find_map(|port| sign_of_other_machine(ports, port, word)) {
            return Err(ask_for_labels(host, &format!("{guid} was seen on the cable of {slot}, but {why}")));
        }
    }
    Ok(strangers)
}

/// Refuses the word that a host has its listed adapters while another host counts one of them as its own. One of the two
/// hosts then has a key on the other's adapter.
pub(super) fn check_none_is_taken(host: &Host, ports: &HostPorts) -> Result<(), OpError> {
    let Some((port, owner)) = taken_port(ports) else { return Ok(()) };
    Err(OpError::FailedPrecondition(format!(
        "{port} was placed in {owner}, so it gets no key of {name}. If its label shows it in {name}, give `--port \
         {slot}={guid} --take-from {owner}`. Otherwise name each adapter of {name} with `--port SLOT=GUID`",
        port = port.name(),
        name = host.name,
        slot = port.slot,
        guid = port.guid
    )))
}

/// Returns what else the word could be about. Such a word must not give a tenant's key to a new GUID.
fn other_meaning(host: &Host, ports: &HostPorts, strangers: &[(String, Guid)], word: &Word) -> Option<String> {
    if *word == Word::AdaptersMoved {
        return None;
    }
    if let Some(mix_up) = ports.mix_up() {
        return Some(mix_up);
    }
    let (_, guid) = strangers.first()?;
    let has_new_cable = ports.ports.iter().any(|port| port.place.recabling().is_some());
    if *word == Word::PartsMissing || has_new_cable {
        return Some(format!("the new GUID {guid} is on a cable of {} too", host.name));
    }
    taken_port(ports).map(|(port, owner)| format!("{} was placed in {owner}", port.name()))
}

/// Says why a slot seems to have another adapter, although no GUID on the host's cables is believed.
fn unknown_adapter(ports: &HostPorts, word: &Word) -> Option<String> {
    if let Some(port) = ports.ports.iter().find(|port| has_conflict(port)) {
        return Some(format!(
            "{}. The fabric does not show which adapter is in that slot: no new GUID is on its cable, or one was there \
             while the host seemed to be off, or GUIDs have changed cables, or an earlier answer says otherwise",
            port.describe_conflicts()
        ));
    }
    if *word != Word::AdaptersMoved {
        return None;
    }
    let (port, owner) = taken_port(ports)?;
    Some(format!("{} was placed in {owner}, and no other GUID is on its cable", port.name()))
}

/// Says what suggests that the new GUID on a port's cable is in another machine.
fn sign_of_other_machine(ports: &HostPorts, port: &Port, word: &Word) -> Option<&'static str> {
    let is_mixed_up = port.place.is_in_doubt() || port.taken_by.is_some() || matches!(port.link, Link::Active(_));
    match word {
        Word::NothingMoved if port.place.has_open_mix_up() => {
            Some("that cable is part of a mix-up that is not settled")
        }
        Word::AdaptersMoved if !is_mixed_up && ports.mix_up().is_some() => Some("that slot is no part of the mix-up"),
        _ => None,
    }
}

fn has_conflict(port: &Port) -> bool {
    !port.place.conflicts().is_empty()
}

/// Returns a listed port whose GUID another host has, with that host's name.
fn taken_port(ports: &HostPorts) -> Option<(&Port, &str)> {
    ports.ports.iter().find_map(|port| Some((port, port.taken_by.as_deref()?)))
}

fn ask_for_labels(host: &Host, why: &str) -> OpError {
    OpError::FailedPrecondition(format!(
        "{why}. Read the labels of the adapters in {}, and name them with `--port SLOT=GUID`",
        host.name
    ))
}

pub(super) fn ask_what_moved(host: &Host, ports: &HostPorts, mix_up: &str) -> OpError {
    // Without another GUID on the host's cables, `--moved adapters` would name none.
    let other_answer = if ports.ports.iter().any(|port| port.place.has_stranger()) {
        "`--moved adapters` if each has the one that was seen on its cable"
    } else {
        "even if no cable has moved"
    };
    OpError::FailedPrecondition(format!(
        "{mix_up}. Look which adapter is in each of these slots of {}, because the wrong answer can join two tenants. Give \
         `--moved cables` if each has the one that the site lists, {other_answer}, and otherwise `--port SLOT=GUID` for each \
         slot that has an adapter. Name none for an empty slot, whose port must stay without a key",
        host.name
    ))
}
