//! Whether two instances reach each other over InfiniBand.

use fleet::{
    HostRecord, SiteCache,
    infiniband::{Port, Standing},
};
use proto::site;
use types::infiniband::{FULL, Opening, PKey};

use crate::ops::{context::Operations, error::OpError};

impl Operations {
    /// By the partitions that both ask for, and by what the fabric has shown beside those.
    pub(in crate::ops) fn reach_over_infiniband(
        &self,
        site: &SiteCache,
        hosts: [&HostRecord; 2],
    ) -> Result<site::Reach, OpError> {
        self.fabric_settings()?;
        let standings = hosts.map(|host| Standing::of(host, self.queries.switches()));
        let [Some(from), Some(to)] = &standings else { return Err(OpError::Internal("the fabric is gone".to_owned())) };
        let cut_off = hosts.iter().zip([from, to]).find(|(_, standing)| standing.is_cut_off);
        // A port in doubt has no key.
        let [joined_by_from, joined_by_to] = [from, to].map(|one| {
            let trusted = one.stored.ports.iter().filter(|port| !port.place.is_in_doubt());
            Vec::from_iter(trusted.filter_map(|port| one.asked.get(&port.guid)))
        });
        let shared = joined_by_from.iter().find(|id| joined_by_to.contains(id));
        let asks_for_same = from.asked.values().any(|id| to.asked.values().any(|other| other == id));
        let shared = shared.and_then(|id| site.partitions.get(&id.to_string()).pop());
        let has = |standing: &Standing<'_>, opening| {
            standing.stored.ports.iter().any(|port| port.openings.contains(&opening))
        };
        let (permitted, layer, reason) = match (shared, outside_the_pool(&from.stored.ports, &to.stored.ports), cut_off)
        {
            (Some(partition), _, None) => (
                true,
                "partitions",
                format!("both are in the partition `{}` ({})", partition.metadata.name, partition.pkey),
            ),
            _ if [from, to].iter().any(|one| one.stored.ports.is_empty()) => {
                (false, "partitions", "one of the hosts has no InfiniBand port".to_owned())
            }
            _ if has(from, Opening::DefaultPartition) || has(to, Opening::DefaultPartition) => {
                (true, "partitions", format!("the fabric is open: {}", Opening::DefaultPartition.describe()))
            }
            (_, Some(key), _) => (
                true,
                "partitions",
                format!("the fabric shows both with the key {key}, which is outside the site's pool"),
            ),
            (_, _, Some((host, _))) => (false, "quarantine", format!("{} is cut off", host.host.name)),
            _ if asks_for_same => {
                (false, "partitions", "their partition lacks ports whose adapters may be mixed up".to_owned())
            }
            (None, None, None) => (false, "partitions", "they share no partition".to_owned()),
        };
        let is_changing = |one: &Standing<'_>| {
            let is_unread = !one.stored.ports.is_empty() && !one.stored.fabric.fault.is_empty();
            let is_joining = |port| one.is_pending(port) && !one.is_cut_off && !port.place.is_in_doubt();
            is_unread || one.stored.ports.iter().any(|port| one.is_surplus(port) || is_joining(port))
        };
        let reason = match hosts.iter().zip([from, to]).find(|(_, standing)| is_changing(standing)) {
            Some((host, _)) => format!("{reason}, but the fabric has not confirmed that for {}", host.host.name),
            None => reason,
        };
        Ok(site::Reach {
            permitted,
            layer: layer.to_owned(),
            packet: format!("InfiniBand from {} to {}", hosts[0].host.name, hosts[1].host.name),
            replies_permitted: permitted,
            replies_reason: if permitted { reason.clone() } else { String::new() },
            reason,
            ..Default::default()
        })
    }
}

/// A key that ports of both hosts have, one of them as a full member.
fn outside_the_pool(from: &[Port], to: &[Port]) -> Option<PKey> {
    let entries = |ports: &[Port]| Vec::from_iter(ports.iter().flat_map(|port| port.other_entries.iter().copied()));
    let others = entries(to);
    let meets = |one: &u16| others.iter().any(|other| one & !FULL == other & !FULL && (one | other) & FULL != 0);
    entries(from).into_iter().find(meets).and_then(PKey::of_entry)
}
