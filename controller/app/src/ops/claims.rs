//! Lists the table of claims and its findings, and asks it about the prefixes and BMCs in a request.

use std::{net::IpAddr, sync::Arc};

use fleet::{
    Holding, SiteCache,
    network::{Claim, Claims, Exposure, Holder, Remedy, Resource, bmc_claims, walls_for},
};
use ipnet::IpNet;
use proto::{MachineId, site};
use store::{StoreError, Tx};

use crate::{
    network::{SiteClaims, claims_of_expected_hosts},
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        detailed_error::DetailedError,
        error::{OpError, invalid},
        paging::Page,
    },
};

/// A response lists at most this many findings.
const MAX_FINDINGS: usize = 100;
/// A request gets at most this many warnings of BMCs that tenants can reach.
const MAX_WARNINGS: usize = 5;

/// The result of a check of the whole table.
pub(crate) struct Survey {
    pub(crate) findings: Arc<site::ClaimFindings>,
    /// These walls would close the machines that tenants can reach.
    pub(crate) missing_walls: Vec<IpNet>,
}

/// What the site holds itself, and so no tenant can get.
pub(super) struct OwnClaims<'a> {
    claims: Claims,
    cache: &'a SiteCache,
}

impl OwnClaims<'_> {
    /// Returns the site's claim that excludes the wanted one.
    pub(super) fn rival_of(&self, wanted: &Claim) -> Option<Claim> {
        let of_bmcs =
            || bmc_claims(self.cache, wanted.prefix().as_slice()).into_iter().find(|bmc| bmc.excludes(wanted));
        self.claims.rival_of(wanted).cloned().or_else(of_bmcs)
    }

    /// Returns true if a VPC can have this prefix. It is quicker than finding a BMC's name.
    pub(super) fn leaves_free(&self, prefix: IpNet, vpc: &Holder) -> bool {
        !self.cache.has_bmc_in(prefix) && self.claims.rival_of(&Claim::new(prefix, vpc.clone())).is_none()
    }

    /// Refuses the first of a VPC's new prefixes that the site holds.
    pub(super) fn check_free(&self, prefixes: &[IpNet], vpc: &Holder) -> Result<(), OpError> {
        for prefix in prefixes {
            if let Some(rival) = self.rival_of(&Claim::new(*prefix, vpc.clone())) {
                return Err(OpError::AlreadyExists(format!("prefix {prefix} overlaps with {}", rival.as_obstacle())));
            }
        }
        Ok(())
    }
}

impl Operations {
    /// Returns a page of the claims, or of those on one resource.
    pub async fn claim_page(
        &self,
        caller: &Caller,
        request: &site::ListClaimsRequest,
    ) -> Result<site::ListClaimsResponse, DetailedError> {
        caller.require(Permission::Read)?;
        let asked = parse_resource(request.resource.trim())?;
        let held = self.held().await?;
        let mut table = held.table(self.rollouts.network().as_deref(), &self.rollouts.claims_of_settings());
        let mut rows = Vec::new();
        if let Some(Resource::Addresses(prefix)) = asked {
            table.extend(bmc_claims(&held.cache, &[prefix]));
            if prefix.prefix_len() == prefix.max_prefix_len() {
                rows.extend(self.address_rows(&held.cache, prefix.addr()));
            }
            rows.extend(public_rows(&held.cache, prefix));
        }
        let claims: Vec<&Claim> = match asked {
            Some(resource) => table.on(resource).collect(),
            None => table.iter().collect(),
        };
        rows.extend(claims.into_iter().map(|claim| row(claim.resource, claim.holder.to_string())));
        let page = Page::new("claims", &request.page_token, request.page_size);
        let key = |row: &site::Claim| (row.kind.clone(), row.resource.clone(), row.holder.clone());
        let (claims, next_page_token) = page.pick(rows, key)?;
        Ok(site::ListClaimsResponse { claims, next_page_token })
    }

    /// Lists who has been given a single address, and the DPUs that have it from a lost database.
    fn address_rows(&self, cache: &SiteCache, address: IpAddr) -> Vec<site::Claim> {
        let mut holders = Vec::from_iter(cache.address(address).map(|assigned| assigned.owner));
        let dpus = self.store.with_holdings(|table| Vec::from_iter(table.holders(Holding::Address(address)).cloned()));
        holders
            .extend(dpus.iter().map(|dpu| format!("DPU {}, which has it from a lost database", dpu_name(cache, dpu))));
        holders.into_iter().map(|holder| row(address.into(), holder)).collect()
    }

    /// Returns what has two holders now, and the site's machines that tenants can reach.
    pub async fn check_claims(&self, caller: &Caller) -> Result<site::ClaimFindings, OpError> {
        caller.require(Permission::Read)?;
        Ok(Arc::unwrap_or_clone(self.survey_claims().await?.findings))
    }

    /// Returns the findings of the last check, or `None` before the first.
    #[must_use]
    pub fn last_claim_findings(&self) -> Option<Arc<site::ClaimFindings>> {
        self.rollouts.claim_findings()
    }

    /// Checks the whole table under the active configuration, and publishes the findings.
    pub(crate) async fn survey_claims(&self) -> Result<Survey, StoreError> {
        let held = self.held().await?;
        let view = self.rollouts.fleet.view();
        let table = view.as_ref().map_or_else(|| held.table(None, &[]), |view| view.active.table(&held));
        let mut overlaps: Vec<String> = table.overlaps().iter().map(ToString::to_string).collect();
        let mut exposures = Vec::new();
        if let Some(view) = &view {
            overlaps.extend(held.shared_vnis(&view.active.network));
            exposures = view.active.network.exposures(&table, view.active.network.open_bmcs(&held.cache));
        }
        let total = u32::try_from(overlaps.len() + exposures.len()).unwrap_or(u32::MAX);
        let all =
            overlaps.into_iter().map(overlap_finding).chain(exposures.iter().map(|one| self.exposure_finding(one)));
        let findings = Arc::new(site::ClaimFindings { findings: all.take(MAX_FINDINGS).collect(), total });
        self.rollouts.fleet.claim_findings.store(Some(Arc::clone(&findings)));
        Ok(Survey { findings, missing_walls: walls_for(&exposures) })
    }

    /// Reads what the site holds, with the keys of its InfiniBand fabric.
    async fn held(&self) -> Result<SiteClaims, StoreError> {
        let mut held = self.rollouts.held().await?;
        held.uncached.extend(self.fabric.claims(&held.cache));
        Ok(held)
    }

    /// Reads what the site holds itself, for a change that gives addresses to a tenant.
    pub(super) async fn own_claims<'a>(&self, tx: &mut Tx, cache: &'a SiteCache) -> Result<OwnClaims<'a>, OpError> {
        let mut claims = Claims::from_iter(self.rollouts.claims_of_settings());
        if let Some(dhcp) = self.management().dhcp() {
            claims.extend(dhcp.subnet_claims());
        }
        claims.extend(claims_of_expected_hosts(tx).await?);
        Ok(OwnClaims { claims, cache })
    }

    /// Returns true if tenants can reach a BMC of these hosts.
    pub(super) fn has_open_bmc(&self, hosts: &[site::HostSpec]) -> bool {
        self.rollouts.network().is_some_and(|network| !network.exposures(&Claims::default(), bmcs_of(hosts)).is_empty())
    }

    /// Wakes the driver `claims` if it can begin to close the BMCs of these new hosts at once.
    pub(super) fn ask_for_walls(&self, hosts: &[site::HostSpec]) {
        let can_begin =
            self.rollouts.fleet.view().is_some_and(|view| view.has_automatic_walls() && view.target.is_none());
        if can_begin && self.has_open_bmc(hosts) {
            self.rollouts.fleet.new_claims.notify_one();
        }
    }

    /// Returns a warning for each network in which tenants can reach BMCs of these hosts.
    pub(super) async fn open_bmc_warnings(&self, hosts: &[site::HostSpec]) -> Result<Vec<String>, OpError> {
        let Some(view) = self.rollouts.fleet.view() else { return Ok(Vec::new()) };
        if !self.has_open_bmc(hosts) {
            return Ok(Vec::new());
        }
        let table = view.active.table(&self.rollouts.held().await?);
        let without_bmcs: Claims =
            table.iter().filter(|claim| !matches!(claim.holder, Holder::Bmc { .. })).cloned().collect();
        let of_servers = view.active.network.exposures(&without_bmcs, Vec::new());
        let mut exposures = view.active.network.exposures(&without_bmcs, bmcs_of(hosts));
        exposures.retain(|exposure| !of_servers.contains(exposure));
        let warning = |exposure: &Exposure| match &exposure.remedy {
            Remedy::Walls(walls) if view.has_automatic_walls() => {
                format!(
                    "{exposure} until a rollout has closed {} to them: follow it with `sitectl claim check`",
                    listed(walls)
                )
            }
            _ => format!("{exposure}: {}", self.exposure_finding(exposure).remedy),
        };
        Ok(exposures.iter().take(MAX_WARNINGS).map(warning).collect())
    }

    fn exposure_finding(&self, exposure: &Exposure) -> site::ClaimFinding {
        let remedy = match &exposure.remedy {
            Remedy::Walls(walls) => match self.rollout_closing(walls) {
                Some(number) => format!("rollout {number} is to close {}: see `sitectl rollout status`", listed(walls)),
                None => format!("`sitectl rollout apply --walls` closes {}", listed(walls)),
            },
            Remedy::ListService(address, port) => format!(
                "if hosts need its port {port}, add `{{name: NAME, address: {address}, ports: {port}}}` to \
                 `network.services`, and run `sitectl rollout apply --site-file FILE --walls`; otherwise add it to \
                 `network.deny_prefixes`"
            ),
            Remedy::NarrowService(name) => format!("narrow the service `{name}`, which opens it"),
            _ => "add it to `network.deny_prefixes`".to_owned(),
        };
        site::ClaimFinding { kind: "open_machine".to_owned(), message: exposure.to_string(), remedy }
    }

    /// Returns the number of the open rollout, if its target has these walls.
    fn rollout_closing(&self, walls: &[IpNet]) -> Option<u32> {
        let target = self.rollouts.fleet.view()?.target.clone()?;
        let is_denied = |wall: &IpNet| target.network.deny_prefixes.iter().any(|denied| denied.contains(wall));
        if walls.iter().all(is_denied) { Some(target.number) } else { None }
    }
}

fn overlap_finding(message: String) -> site::ClaimFinding {
    let remedy = "move or remove one of the two".to_owned();
    site::ClaimFinding { kind: "overlap".to_owned(), message, remedy }
}

fn bmcs_of(hosts: &[site::HostSpec]) -> Vec<IpAddr> {
    hosts.iter().flat_map(Claim::of_described).filter_map(|claim| Some(claim.prefix()?.addr())).collect()
}

fn listed(walls: &[IpNet]) -> String {
    Vec::from_iter(walls.iter().map(ToString::to_string)).join(", ")
}

fn row(resource: Resource, holder: String) -> site::Claim {
    site::Claim { kind: resource.kind().to_owned(), resource: resource.to_string(), holder }
}

/// Returns the name of a DPU, or its id if the site does not have it.
fn dpu_name(cache: &SiteCache, id: &MachineId) -> String {
    let name = cache.host_of_dpu(id).and_then(|record| Some(record.dpu(id)?.name.clone()));
    name.unwrap_or_else(|| id.to_string())
}

/// Returns `None` for an empty text.
fn parse_resource(text: &str) -> Result<Option<Resource>, OpError> {
    if text.is_empty() {
        return Ok(None);
    }
    let resource = if let Ok(vni) = text.parse() {
        Resource::Vni(vni)
    } else if let Ok(target) = text.parse() {
        Resource::RouteTarget(target)
    } else if let Ok(types::Address(address)) = text.parse() {
        address.into()
    } else if let Ok(prefix) = types::Prefix::with_host_bits(text) {
        prefix.trunc().into()
    } else if let Ok(key) = text.parse::<types::infiniband::PKey>() {
        Resource::PartitionKey(key.number())
    } else {
        return Err(invalid("resource", "is no address, prefix, VNI, route target (ASN:VNI) or partition key (0x…)"));
    };
    Ok(Some(resource))
}

/// Returns the tenants that have public addresses within a prefix, and the DPUs that may still route one.
fn public_rows(cache: &SiteCache, prefix: IpNet) -> Vec<site::Claim> {
    let mut rows = Vec::new();
    let mut add = |address: std::net::IpAddr, holder: String| {
        if prefix.contains(&address) {
            rows.push(row(address.into(), holder));
        }
    };
    for public in cache.public_addresses.all() {
        add(public.address.into(), format!("public address `{}` of tenant `{}`", public.name, public.tenant));
    }
    for route in cache.former_routes.all() {
        let name = dpu_name(cache, &route.dpu);
        add(route.address.into(), format!("DPU {name}, which has not confirmed its end"));
    }
    rows
}
