//! Limits the size of one DPU's configuration. At this limit NVUE takes minutes, and the hardware's tables are full
//! long before. A response that exceeds it is refused before anything is rendered.

use traffic::limits::MAX_RULES;

use super::{ConfigError, Port, field::fault, parsed::NetworkConfig, scope::Virtualization, security::expanded};

impl NetworkConfig {
    /// Checks the number of rules. The error names the field that causes most of them.
    pub(super) fn check_size(&self) -> Result<(), ConfigError> {
        let listed = [
            ("deny_prefixes", self.deny_prefixes.len()),
            ("site_fabric_prefixes", self.site_fabric_prefixes.len()),
            ("tenant_interfaces[].vpc_peer_prefixes", self.longest(|port| port.peer_prefixes.len())),
            ("tenant_interfaces[].vpc_prefixes", self.longest(|port| port.vpc_prefixes.len())),
        ];
        let of_walls = listed.into_iter().max_by_key(|(_, prefixes)| *prefixes).map_or("", |(field, _)| field);
        let parts = [
            ("network_security_policy_overrides", expanded(&self.overrides)),
            (
                "tenant_interfaces[].network_security_group.rules",
                self.security_groups.iter().map(|group| expanded(&group.rules)).fold(0, u64::saturating_add),
            ),
            (of_walls, self.wall_rules()),
            ("anycast_site_prefixes", self.announcers() * self.anycast_site_prefixes.len() as u64),
            ("tenant_interfaces[].vpc_routing_profile", self.ports.iter().map(|port| self.of_profile(port)).sum()),
        ];
        let all = parts.iter().map(|(_, rules)| *rules).fold(0, u64::saturating_add);
        match parts.into_iter().max_by_key(|(_, rules)| *rules) {
            Some((field, most)) if all > MAX_RULES.into() => {
                let most = if most == all { String::new() } else { format!("{most} of ") };
                Err(fault(
                    field,
                    format_args!("come to {most}{all} rules in access and prefix lists, more than {MAX_RULES}"),
                ))
            }
            _ => Ok(()),
        }
    }

    /// The number of lists of prefixes that hosts may announce: FNN has one for each port.
    fn announcers(&self) -> u64 {
        match self.virtualization {
            Virtualization::Etv => 1,
            Virtualization::Fnn => self.ports.len() as u64,
        }
    }

    /// The prefixes that a port may announce by its VPC's profile, and those that the VPC accepts from the underlay.
    fn of_profile(&self, port: &Port) -> u64 {
        self.profile_of(port).map_or(0, |profile| (profile.anycast.len() + profile.accepted_leaks.len()) as u64)
    }

    fn longest(&self, length: fn(&Port) -> usize) -> usize {
        self.ports.iter().map(length).max().unwrap_or_default()
    }

    /// The rules and blackhole routes of all distinct walls.
    fn wall_rules(&self) -> u64 {
        let routes = if self.virtualization == Virtualization::Fnn { self.blackholes(&[]).len() } else { 0 };
        let is_last = |port: &Port| port.security_group.is_none() && self.overrides.is_empty();
        traffic::wall_entries(self.ports.iter().map(|port| (&port.walls, is_last(port))), routes)
    }
}
