//! The site's walls: what a host's port must neither send to nor send from, whatever later rules permit.

use ipnet::IpNet;
use proto::forge::ManagedHostNetworkConfigResponse;
use traffic::{Addresses, Match};

use super::{ConfigError, Prefix, SecurityRule, field::networks, scope::Scope, security};

/// What our own controller says about the site. Another one says none of it.
#[derive(Debug, Clone, Default)]
pub(crate) struct SiteWalls {
    /// Closed even where a VPC's prefix has it.
    pub(super) infrastructure: Vec<Prefix>,
    /// Open even behind a wall.
    pub(crate) services: Vec<Match>,
    /// The blackhole routes of each VRF, if the controller lists them.
    pub(super) null_routes: Option<Vec<Prefix>>,
}

impl SiteWalls {
    pub(super) fn parse(message: &ManagedHostNetworkConfigResponse, scope: Scope) -> Result<Self, ConfigError> {
        if scope.quarantined {
            return Ok(Self::default());
        }
        let list = |field: &str, texts: &[String]| networks(field, texts.iter().map(String::as_str));
        let null_routes = message.site_fabric_null_routes.as_ref().filter(|_| scope.is_fnn());
        let null_routes = null_routes.map(|routes| list("site_fabric_null_routes", &routes.items)).transpose()?;
        let Some(walls) = &message.walls else { return Ok(Self { null_routes, ..Self::default() }) };
        let services = security::rules("walls.services", &walls.services)?;
        Ok(Self {
            infrastructure: list("walls.infrastructure", &walls.infrastructure)?,
            services: services.iter().flat_map(SecurityRule::matches).collect(),
            null_routes,
        })
    }
}

/// The walls around one port.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Walls {
    /// Destinations that are closed, except for the site's services.
    pub(crate) destinations: Addresses,
    /// The same before the port's VPC and its peers were taken out.
    pub(super) enclosing: Addresses,
    /// Source addresses that the host must not use.
    pub(crate) sources: Addresses,
}

impl Walls {
    /// Prefixes to permit, and then prefixes to deny, that close just the destinations. A permit ends the evaluation, so
    /// there are none unless the list `is_last`; then they can save thousands of denies.
    pub(crate) fn rules(&self, is_last: bool) -> (Vec<IpNet>, Vec<IpNet>) {
        let denies = self.destinations.prefixes();
        if is_last {
            let open = self.enclosing.clone().without(denies.iter().copied()).prefixes();
            let enclosing = self.enclosing.prefixes();
            if open.len() + enclosing.len() < denies.len() {
                return (open, enclosing);
            }
        }
        (Vec::new(), denies)
    }
}

pub(crate) fn nets(prefixes: &[Prefix]) -> impl Iterator<Item = IpNet> {
    prefixes.iter().map(Prefix::net)
}
