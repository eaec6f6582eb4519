//! The commands on a subnet manager's server. They print the lines that the agent reads, in the forms of
//! infiniband-diags 44 that `agent/src/parse/ib_*.rs` have. Exit codes and the texts of failures are guesses.

use anyhow::{Result, bail};

use super::{
    opensm::{Role, hexadecimal},
    subnet::{Port, Subnet},
};

/// The agent's commands begin with this word, which names no real program.
pub(super) const PREFIX: &str = "simulated-fabric";
const SWITCH_LID: usize = 1;
const SWITCH_GUID: u64 = 0x0020_0000;
/// A table has at least so many entries.
const TABLE_CAPACITY: usize = 8;

/// Runs a command on the server of a subnet manager. Returns what it prints, or `None` if it fails.
pub(super) fn run(subnet: &mut Subnet, server: Role, command: &[String]) -> Result<Option<String>> {
    let words: Vec<&str> = command.iter().map(String::as_str).collect();
    match words.as_slice() {
        [PREFIX, "reload"] => reload(subnet, server),
        [PREFIX, program, "-z", _, arguments @ ..] => query(subnet, server, program, arguments),
        _ => bail!("the simulated fabric does not know the command {command:?}"),
    }
}

fn reload(subnet: &mut Subnet, server: Role) -> Result<Option<String>> {
    if subnet.in_charge() == Some(server) {
        subnet.sweep()?;
    }
    Ok(subnet.managers[&server].is_running.then(String::new))
}

fn query(subnet: &Subnet, server: Role, program: &str, arguments: &[&str]) -> Result<Option<String>> {
    let facing = |number: usize| subnet.ports.iter().find(|port| port.switch_port == number);
    Ok(match (program, arguments) {
        // Only the master's port is a full member of the default partition, so no other gets a path to a host.
        ("smpquery", ["-G", ..]) if subnet.in_charge() != Some(server) => None,
        ("sminfo", []) => {
            subnet.in_charge().map(|role| format!("sminfo: sm guid {}, state 3 SMINFO_MASTER\n", role.guid()))
        }
        ("saquery", ["-s"]) => manager_list(subnet),
        ("ibstat", ["-p"]) => Some(format!("{}\n", server.guid())),
        ("smpquery", ["nodeinfo", lid]) => {
            let role = subnet.managers.keys().find(|role| role.lid().to_string() == *lid);
            role.map(|role| format!("PortGuid:..{}\n", role.guid()))
        }
        ("ibnetdiscover", ["-p"]) => Some(subnet.ports.iter().filter(|port| port.has_link()).map(cable).collect()),
        ("smpquery", ["portinfo", _, number]) => facing(number.parse()?).map(port_info),
        ("smpquery", ["pkeys", _, number]) => facing(number.parse()?).and_then(key_table),
        ("smpquery", ["-G", "pkeys", guid]) => {
            let guid = hexadecimal(guid)?;
            subnet.ports.iter().find(|port| port.guid == guid).and_then(key_table)
        }
        _ => bail!("the simulated fabric does not know `{program}` with {arguments:?}"),
    })
}

fn manager_list(subnet: &Subnet) -> Option<String> {
    subnet.in_charge()?;
    let running = subnet.managers.iter().filter(|(_, manager)| manager.is_running);
    let records: Vec<String> = running.map(|(role, _)| format!("\t\tEndPortLid..{}\n", role.lid())).collect();
    Some(format!("IsSM ports\n{}\nIsSMdisabled ports\n", records.concat()))
}

fn cable(port: &Port) -> String {
    let Port { guid, switch_port, .. } = port;
    // OpenSM remembers the LID of each GUID.
    let lid = if port.is_active() { (guid & 0x3fff) + 1 } else { 0 };
    format!("CA {lid} 1 {guid:#018x} 4x SDR - SW {SWITCH_LID} {switch_port} {SWITCH_GUID:#018x} ( 'host' - 'leaf' )\n")
}

fn port_info(port: &Port) -> String {
    let state = if port.is_active() {
        "Active"
    } else if port.has_link() {
        "Initialize"
    } else {
        "Down"
    };
    format!("LinkState:..{state}\nPartEnforceInb:..1\nPartEnforceOutb:..1\n")
}

fn key_table(port: &Port) -> Option<String> {
    let table = port.table.as_ref()?;
    let capacity = table.len().max(TABLE_CAPACITY);
    let entries: Vec<String> = table.iter().map(|entry| format!(" {entry:#06x}")).collect();
    let empty = " 0x0000".repeat(capacity - table.len());
    Some(format!("   0:{}{empty}\n{capacity} pkeys capacity for this port\n", entries.concat()))
}
