//! Parser of the sockets that `ss` lists.

use nom::{
    IResult, Parser,
    bytes::complete::{tag, take_till1, take_until},
    character::complete::{digit1, space1},
    multi::many0,
    sequence::{preceded, terminated},
};
use serde::Serialize;

use super::fault::ParseFault;

/// The arguments of `ss` that list packet and UDP sockets with their processes.
pub(crate) const SS_ARGUMENTS: [&str; 5] = ["-a", "-n", "-p", "-0", "-u"];

/// A packet socket or UDP socket.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Socket {
    /// The interface that it is bound to.
    pub interface: Option<String>,
    /// The port of a UDP socket; none for a packet socket.
    pub port: Option<u16>,
    /// Names of the processes that have it, as far as `ss` may see them.
    pub processes: Vec<String>,
}

/// Reads `ss -a -n -p -0 -u`.
///
/// # Errors
/// [`ParseFault`] for a line that is neither the heading nor a socket.
pub fn sockets(text: &str) -> Result<Vec<Socket>, ParseFault> {
    let lines = text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with("Netid"));
    let fault = |line| ParseFault::at("ss", text, line, "kind, state, queues and address of a socket");
    lines.map(|line| socket(line).map(|(_, socket)| socket).map_err(|_| fault(line))).collect()
}

/// `p_raw UNCONN 0 0 *:vlan16 * users:(("dhcpd",pid=7,fd=5))`, or `udp … 0.0.0.0%vlan16:67 …`.
fn socket(line: &str) -> IResult<&str, Socket> {
    let word = || take_till1(char::is_whitespace);
    let before = (space1, word(), space1, digit1, space1, digit1, space1);
    let process = preceded((take_until("(\""), tag("(\"")), take_till1(|c| c == '"'));
    let (rest, (kind, local, processes)) = (terminated(word(), before), word(), many0(process)).parse(line)?;
    let (address, last) = local.rsplit_once(':').unwrap_or((local, "*"));
    let (interface, port) = match kind.starts_with("p_") {
        true => (Some(last).filter(|name| *name != "*"), None),
        false => (address.split_once('%').map(|(_, name)| name), Some(last.parse().unwrap_or_default())),
    };
    let processes = processes.into_iter().map(str::to_owned).collect();
    Ok((rest, Socket { interface: interface.map(str::to_owned), port, processes }))
}
