//! Names the ways from a host to its BMC, and what else of its vendor's lockdown, that the controller leaves open.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    BmcError, Class, idrac,
    machine::Machine,
    vendors::{self, Opening, Part},
};

/// Returns one line for each opening that the parts in `locked` do not close.
pub(super) async fn left_by(machine: &Machine<'_>, locked: &[Part<'_>]) -> Result<Vec<String>, BmcError> {
    // A BMC need not show either of these to have it.
    let mut openings = BTreeSet::from([Opening::Ipmi, Opening::Network]);
    openings.extend(vendors::lockdown(machine.class).iter().filter_map(|part| part.guards));
    if machine.class == Class::Hpe && !has_chif(&machine.manager().await?.body) {
        openings.remove(&Opening::Chif);
    }
    // The setup of an iDRAC turns its link off, with or without a lockdown.
    if machine.class == Class::Dell
        && idrac::attributes(machine).await?.body["Attributes"]["OS-BMC.1.AdminState"].is_string()
    {
        openings.remove(&Opening::Network);
    }

    let mut lines = Vec::new();
    for opening in openings {
        let Some(line) = line(opening, locked) else { continue };
        if opening == Opening::Network && hands_out_logins(machine).await == Ok(true) {
            lines.push(format!("{line}, and the BMC gives the host a login for it (`CredentialBootstrapping`)"));
        } else {
            lines.push(line);
        }
    }
    Ok(lines)
}

/// Returns `None` if one of the parts closes the opening.
fn line(opening: Opening, locked: &[Part<'_>]) -> Option<String> {
    let guards: Vec<_> = locked.iter().filter(|part| part.guards == Some(opening)).collect();
    if guards.iter().any(|part| !part.only_restricts) {
        return None;
    }
    Some(match guards.first().map(|part| part.short_name()) {
        None => opening.consequence().to_owned(),
        Some(_) if opening == Opening::Chif => {
            "the host's tools still reach the iLO (CHIF), but need a login".to_owned()
        }
        Some(name) => format!("the host's IPMI interface (KCS) is not turned off, but `{name}` restricts it"),
    })
}

/// HPE has removed that channel with iLO 7.
fn has_chif(manager: &Value) -> bool {
    let generation = |name: &str| manager[name].as_str()?.strip_prefix("iLO ")?.split(' ').next()?.parse::<u32>().ok();
    generation("Model").or_else(|| generation("FirmwareVersion")).is_none_or(|generation| generation < 7)
}

pub(super) async fn hands_out_logins(machine: &Machine<'_>) -> Result<bool, BmcError> {
    for path in machine.call.members_if_any(&machine.manager().await?.below("HostInterfaces")).await? {
        let bootstrapping = &machine.call.get(&path).await?.body["CredentialBootstrapping"];
        if bootstrapping["Enabled"] == true || bootstrapping["EnableAfterReset"] == true {
            return Ok(true);
        }
    }
    Ok(false)
}
