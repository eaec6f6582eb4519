//! Whether a new version of a security group only takes traffic away. Pure.

use traffic::{Match, Packet, any_address};

use super::{comparison::example, samples::samples};
use crate::records::{SecurityGroup, SecurityRule, TrafficAction, TrafficDirection};

/// Returns, in words, something that `new` permits and `old` does not, or may permit.
#[must_use]
pub fn widening(old: &SecurityGroup, new: &SecurityGroup) -> Option<String> {
    if new.stateful_egress && !old.stateful_egress {
        return Some("replies to the host's own connections".to_owned());
    }
    let rules: Vec<Match> = old.rules.iter().chain(&new.rules).map(SecurityRule::packets).collect();
    for anywhere in [any_address(false), any_address(true)] {
        let Some(packets) = samples(anywhere, anywhere, &rules, &[]) else {
            return Some("what its many rules do not let the site compare".to_owned());
        };
        for (direction, name) in [(TrafficDirection::Ingress, "ingress"), (TrafficDirection::Egress, "egress")] {
            let is_gained = |packet: &&Packet| permits(new, direction, packet) && !permits(old, direction, packet);
            if let Some(packet) = packets.iter().find(is_gained) {
                return Some(format!("{name} such as {}", example(packet)));
            }
        }
    }
    None
}

fn permits(group: &SecurityGroup, direction: TrafficDirection, packet: &Packet) -> bool {
    let first = SecurityRule::in_order(&group.rules, direction).find(|rule| rule.packets().contains(packet));
    first.is_some_and(|rule| rule.action == TrafficAction::Permit)
}
