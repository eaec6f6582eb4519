//! Adds and removes static routes in a running FRR. It is assumed that HBN reloads FRR for that, and does not restart it.

use super::routing::Routing;

/// The lines that make or announce a static route begin with these.
const EDITABLE: [&str; 6] =
    ["ip route ", "network ", "redistribute static ", "ip prefix-list ", "route-map ", "match ip address "];

/// A line of a daemon's configuration, with the lines that open its block.
#[derive(PartialEq)]
struct Statement<'a> {
    block: Vec<&'a str>,
    line: &'a str,
}

impl Routing {
    /// Returns the commands that turn `old` into this, if static routes and their announcements are all that differs.
    pub(crate) fn route_edits_after(&self, old: &Self) -> Option<Self> {
        // Without routes, `staticd` has not been started.
        if self.zebra != old.zebra || self.staticd == old.staticd || old.staticd.is_empty() {
            return None;
        }
        Some(Self {
            zebra: Vec::new(),
            staticd: edits(&old.staticd, &self.staticd)?,
            bgpd: edits(&old.bgpd, &self.bgpd)?,
        })
    }
}

fn edits(old: &[String], new: &[String]) -> Option<Vec<String>> {
    let old = statements(old);
    let new = statements(new);
    let removed = old.iter().rev().filter(|one| !new.contains(one)).map(|one| ("no ", one));
    let added = new.iter().filter(|one| !old.contains(one)).map(|one| ("", one));
    let mut commands = Vec::new();
    for (negation, Statement { block, line }) in removed.chain(added) {
        if !EDITABLE.iter().any(|start| line.starts_with(start)) {
            return None;
        }
        commands.extend(block.iter().map(|opening| (*opening).to_owned()));
        commands.push(format!("{negation}{line}"));
        commands.extend(["end", "configure terminal"].map(str::to_owned));
    }
    Some(commands)
}

fn statements(lines: &[String]) -> Vec<Statement<'_>> {
    let mut statements = Vec::new();
    let mut block = Vec::new();
    for line in lines {
        if line.starts_with("exit") {
            block.pop();
            continue;
        }
        statements.push(Statement { block: block.clone(), line });
        if ["router bgp ", "address-family ", "route-map "].iter().any(|start| line.starts_with(start)) {
            block.push(line.as_str());
        }
    }
    statements
}
