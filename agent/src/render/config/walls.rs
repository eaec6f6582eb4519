//! What a response says about the site's walls.

use ipnet::IpNet;
use proto::forge::ManagedHostNetworkConfigResponse;
use traffic::Match;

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

pub(crate) fn nets(prefixes: &[Prefix]) -> impl Iterator<Item = IpNet> {
    prefixes.iter().map(Prefix::net)
}
