//! Compares what [`reach`](super::reach) says of the same packets before and after a change. Pure.
//!
//! The plan of a rollout and the dry run of a recovery both ask this, so neither can know a way that the other does not.

use std::collections::BTreeSet;

use traffic::Packet;

use super::reach::{Layer, Verdict};

/// So many lines describe the gains on one way at most, and as many its losses.
const MAX_LINES: usize = 8;

/// The differences, for people.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ChangedWays {
    /// Ways that tenants gain to each other or to the site, or that others gain to a tenant.
    pub openings: Vec<String>,
    /// Other ways that they gain.
    pub gains: Vec<String>,
    /// Ways that they lose.
    pub losses: Vec<String>,
}

/// A packet that passes on one side of a change, and not on the other.
pub(super) struct Change {
    pub(super) packet: Packet,
    pub(super) denial: Verdict,
    permission: Verdict,
}

/// The packets that a change lets pass, and those that it stops.
#[derive(Default)]
pub(super) struct Difference {
    pub(super) gained: Vec<Change>,
    pub(super) lost: Vec<Change>,
}

impl Difference {
    pub(super) fn of(
        packets: &[Packet],
        before: impl Fn(&Packet) -> Verdict,
        after: impl Fn(&Packet) -> Verdict,
    ) -> Self {
        let mut difference = Self::default();
        for &packet in packets {
            let before = before(&packet);
            let after = after(&packet);
            if after.permitted && !before.permitted {
                difference.gained.push(Change { packet, denial: before, permission: after });
            } else if before.permitted && !after.permitted {
                difference.lost.push(Change { packet, denial: after, permission: before });
            }
        }
        difference
    }

    /// Adds a line for each pair of rules that makes a difference on a way. What is gained counts as an opening.
    pub(super) fn add_to(&self, ways: &mut ChangedWays, way: &str) {
        ways.openings.extend(lines(&self.gained, way, "today"));
        ways.losses.extend(lines(&self.lost, way, "afterwards"));
    }
}

/// `when` is the side of the change on which the packets are denied.
fn lines(changes: &[Change], way: &str, when: &str) -> Vec<String> {
    let mut causes = BTreeSet::new();
    let mut lines = Vec::new();
    for Change { packet, denial, permission } in changes {
        // What the walls say comes first in a reason, and can name the packet's own address.
        let permitting_rule =
            if permission.layer == Layer::Walls { None } else { permission.reason.rsplit("; ").next() };
        if causes.insert((&denial.reason, permitting_rule)) {
            lines.push(format!("{way}: traffic such as {} ({when}, {})", example(packet), denial.reason));
        }
    }
    if lines.len() > MAX_LINES {
        let more = lines.split_off(MAX_LINES).len();
        lines.push(format!("{way}: and {more} more"));
    }
    lines
}

/// Words a packet without the port that its client has chosen.
pub(super) fn example(packet: &Packet) -> String {
    match packet.protocol.name() {
        Some(name) if packet.protocol.has_ports() && packet.source_port == super::samples::CLIENT_PORT => {
            format!("{name}/{} from {} to {}", packet.destination_port, packet.source, packet.destination)
        }
        _ => packet.to_string(),
    }
}
