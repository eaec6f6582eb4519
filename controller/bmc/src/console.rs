//! Where a BMC offers its host's serial console.

use serde_json::Value;

use crate::{BmcError, Class, machine::Machine, words::link};

/// How a serial console is reached. Vendors' shells are left out: a tenant could escape into them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConsoleProtocol {
    /// IPMI's Serial over LAN.
    Ipmi,
    /// An SSH server that leads straight to it.
    Ssh,
}

/// The serial console of a machine, at its BMC's address.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConsolePort {
    /// How it is reached.
    pub protocol: ConsoleProtocol,
    /// The BMC's name or address.
    pub host: String,
    /// A UDP port for IPMI.
    pub port: u16,
    /// The BMC says that the protocol is turned off.
    pub is_off: bool,
}

pub(crate) async fn read(machine: &Machine<'_>, url: &str) -> Result<ConsolePort, BmcError> {
    let host = reqwest::Url::parse(url).ok().and_then(|url| Some(url.host_str()?.trim_matches(['[', ']']).to_owned()));
    let host = host.filter(|host| !host.starts_with('-'));
    let host = host.ok_or_else(|| machine.call.unexpected("its URL names no host".into()))?;
    let port = |of: &Value, usual| {
        of["Port"].as_u64().and_then(|port| port.try_into().ok()).filter(|port| *port > 0).unwrap_or(usual)
    };
    if matches!(machine.class, Class::Grace | Class::BlueField) {
        let port = port(&machine.system().await?.body["SerialConsole"]["SSH"], 2200);
        return Ok(ConsolePort { protocol: ConsoleProtocol::Ssh, host, port, is_off: false });
    }
    let ipmi = match link(&machine.manager().await?.body["NetworkProtocol"]) {
        Some(path) => machine.call.get(&path).await?.body["IPMI"].take(),
        None => Value::Null,
    };
    Ok(ConsolePort {
        protocol: ConsoleProtocol::Ipmi,
        host,
        port: port(&ipmi, 623),
        is_off: ipmi["ProtocolEnabled"] == false,
    })
}
