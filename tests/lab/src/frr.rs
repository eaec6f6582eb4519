//! FRR in a node. Commands go to each daemon's socket, so that a refused one is an error and needs no `vtysh`.

use std::{
    fs,
    io::{Read as _, Write as _},
    os::unix::net::UnixStream,
    process::Command,
};

use anyhow::{Context as _, Result, ensure};
use serde_json::Value;

use crate::{
    daemon::{Daemon, directory},
    model::Routing,
    wait::PATIENCE,
};

/// Starts the daemons that have a configuration, and gives it to them.
pub(crate) fn start(node: &str, routing: &Routing) -> Result<()> {
    for (name, lines) in [("zebra", &routing.zebra), ("staticd", &routing.staticd), ("bgpd", &routing.bgpd)] {
        if lines.is_empty() && name != "zebra" {
            continue;
        }
        let daemon = Daemon { node, name };
        fs::write(daemon.file("commands"), lines.join("\n"))?;
        let mut command = Command::new(format!("/usr/lib/frr/{name}"));
        command.args(["-F", "datacenter", "-P", "0", "-f", "/dev/null", "--log", "stdout", "--log-level", "warnings"]);
        command.arg("--vty_socket").arg(directory(node)).arg("-i").arg(daemon.file("pid"));
        command.arg("-z").arg(directory(node).join("zserv.api"));
        daemon.start(&mut command, || UnixStream::connect(daemon.file("vty")).is_ok())?;
        let mut vty = Vty::open(&daemon)?;
        vty.ask("configure terminal")?;
        vty.ask(&format!("hostname {node}"))?;
        if name == "zebra" {
            // The kernel's nexthop objects would outlive it, and confuse the next one.
            vty.ask("no zebra nexthop kernel enable")?;
        }
        for line in lines.iter().map(String::as_str).chain(["end"]) {
            vty.ask(line).with_context(|| format!("{name} of {node}"))?;
        }
    }
    Ok(())
}

/// Gives further commands to `staticd` and `bgpd` while they run.
pub(crate) fn edit(node: &str, edits: &Routing) -> Result<()> {
    for (name, lines) in [("staticd", &edits.staticd), ("bgpd", &edits.bgpd)] {
        configure(node, name, lines)?;
    }
    Ok(())
}

/// Gives further commands to one daemon while it runs.
pub(crate) fn configure(node: &str, name: &str, lines: &[String]) -> Result<()> {
    let mut vty = Vty::open(&Daemon { node, name })?;
    vty.ask("configure terminal")?;
    for line in lines.iter().map(String::as_str).chain(["end"]) {
        vty.ask(line).with_context(|| format!("{name} of {node}"))?;
    }
    Ok(())
}

/// Ends the daemons, which withdraw their routes.
pub(crate) fn stop(node: &str) -> Result<()> {
    ["bgpd", "staticd", "zebra"].into_iter().try_for_each(|name| Daemon { node, name }.stop())
}

/// What `vtysh -c` prints for a command of `bgpd`. In user-mode Linux, that program takes most of a second to start.
pub(crate) fn ask_bgpd(node: &str, command: &str) -> Result<String> {
    Vty::open(&Daemon { node, name: "bgpd" })?.ask(command)
}

/// A BGP session in one address family.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Session {
    pub(crate) peer: String,
    /// Established, with nothing in its queues.
    pub(crate) quiet: bool,
    /// Numbers that change with each update.
    counters: [Option<u64>; 3],
}

/// The sessions of a node's default VRF, for IPv4 and EVPN.
pub(crate) fn sessions(node: &str) -> Result<Vec<Session>> {
    let summary: Value = serde_json::from_str(&ask_bgpd(node, "show bgp summary json")?)?;
    let mut sessions = Vec::new();
    for family in [&summary["ipv4Unicast"], &summary["l2VpnEvpn"]] {
        sessions.extend(family["peers"].as_object().into_iter().flatten().map(|(name, peer)| Session {
            peer: name.clone(),
            quiet: peer["state"] == "Established" && peer["inq"] == 0 && peer["outq"] == 0,
            counters: [&peer["pfxRcd"], &peer["pfxSnt"], &family["tableVersion"]].map(Value::as_u64),
        }));
    }
    Ok(sessions)
}

/// A connection as `vtysh` makes it: a command ends with a zero byte, its answer with three and a status.
struct Vty(UnixStream);

impl Vty {
    fn open(daemon: &Daemon<'_>) -> Result<Self> {
        let stream = UnixStream::connect(daemon.file("vty"));
        let stream = stream.with_context(|| format!("connect to {} of {}", daemon.name, daemon.node))?;
        stream.set_read_timeout(Some(PATIENCE))?;
        let mut vty = Self(stream);
        vty.ask("enable")?;
        Ok(vty)
    }

    fn ask(&mut self, command: &str) -> Result<String> {
        self.0.write_all(format!("{command}\0").as_bytes())?;
        let (mut answer, mut buffer) = (Vec::new(), [0; 8192]);
        loop {
            let length = self.0.read(&mut buffer)?;
            ensure!(length > 0, "FRR has ended at `{command}`");
            answer.extend(&buffer[..length]);
            if let [text @ .., 0, 0, 0, status] = answer.as_slice() {
                let text = String::from_utf8_lossy(text).into_owned();
                ensure!(*status == 0, "FRR refuses `{command}`: {}", text.trim());
                return Ok(text);
            }
        }
    }
}
