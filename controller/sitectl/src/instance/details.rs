//! Formats instances as the tenants' API has them, which calls them servers: with power, placement and labels.

use std::collections::BTreeMap;

use proto::tenants::{InstalledSystem, InstanceType, Server};

use crate::output::Listing;

/// The heading of the names. The hidden `sitectl server` has its own.
pub(super) const INSTANCE: &str = "INSTANCE";

pub(crate) fn types(types: &[InstanceType]) -> Listing {
    let row = |one: &InstanceType| {
        let left = one.quota_left.map_or_else(|| "unlimited".to_owned(), |left| left.to_string());
        let [gpus, free, in_rack, reserved] =
            [one.gpus, one.free, one.largest_in_rack, one.reserved].map(|n| n.to_string());
        [one.name.clone(), gpus, free, in_rack, left, reserved]
    };
    let headers = ["TYPE", "GPUS", "FREE", "IN ONE RACK", "QUOTA LEFT", "RESERVED"];
    Listing::new(headers, types.iter().map(row).collect(), "no hosts")
}

/// Writes labels in the order of their keys.
pub(super) fn labels<'a>(labels: impl IntoIterator<Item = (&'a String, &'a String)>) -> String {
    Vec::from_iter(BTreeMap::from_iter(labels).iter().map(|(key, value)| format!("{key}={value}"))).join(",")
}

/// Describes the system that a server runs, if it has stored another one.
pub(super) fn installed(installed: &InstalledSystem) -> String {
    let image = if installed.image.is_empty() { &installed.image_checksum } else { &installed.image };
    let parts =
        [("image", image), ("ssh keys", &installed.ssh_keys.join(", ")), ("user data", &installed.user_data_sha256)];
    let parts = parts.map(|(name, value)| format!("{name}: {}", if value.is_empty() { "none" } else { value }));
    parts.join("; ")
}

pub(crate) fn show(heading: &'static str, server: &Server) -> String {
    let fields = [
        ("id", server.id.clone()),
        ("vpc", server.vpc.clone()),
        ("security group", server.security_group.clone()),
        ("partition", server.partition.clone()),
        ("image", server.image.clone()),
        ("ssh keys", server.ssh_keys.join(", ")),
        ("user data sha256", server.user_data_sha256.clone()),
        ("still installed", server.installed.as_ref().map(installed).unwrap_or_default()),
        ("placement group", server.placement_group.clone()),
        ("same", server.same.clone()),
        ("protected", server.protected.to_string()),
        ("pending updates", server.pending_updates.join(", ")),
        ("created", server.created_at.clone()),
    ];
    let mut lines = vec![list(heading, std::slice::from_ref(server)).table(), String::new()];
    for (name, value) in fields.iter().filter(|(_, value)| !value.is_empty()) {
        lines.push(format!("{name:<18}{}", types::one_line(value)));
    }
    lines.join("\n")
}

pub(crate) fn list(heading: &'static str, servers: &[Server]) -> Listing {
    let row = |one: &Server| {
        let labels = labels(&one.labels);
        let addresses = [one.addresses.as_slice(), &one.public_addresses].concat().join(" ");
        [&one.name, &one.tenant, &one.state, &one.power, &one.r#type, &one.rack, &addresses, &labels, &one.details]
            .map(Clone::clone)
    };
    let headers = [heading, "TENANT", "STATE", "POWER", "TYPE", "RACK", "ADDRESSES", "LABELS", "DETAILS"];
    let names = servers.iter().map(|one| if one.name.is_empty() { &one.id } else { &one.name });
    let none = if heading == INSTANCE { "no instances" } else { "no servers" };
    Listing::new(headers, servers.iter().map(row).collect(), none).named(names.cloned().collect())
}
