//! Shows a public address. Only what DPUs have confirmed counts as done, and a tenant is told no DPU's name.

use std::{collections::HashMap, net::Ipv4Addr, sync::Arc, time::Duration};

use fleet::{
    FormerRoute, Holding, HostRecord, PublicAddress, SiteCache,
    network::{PublicObstacle, public_addresses, public_dpu, public_port, unconverged},
};
use proto::tenants;
use types::Timestamp;

use crate::{
    ops::{caller::Caller, context::Operations},
    status::{dpu_health::silence_limit, gravity::RankedAlerts, power::Power},
};

const UNCONFIRMED: &str = "the instance's network has not confirmed it yet";

/// A fault that follows a change of the network, or the start of a DPU, ends within this time.
const PASSING_FAULT: Duration = Duration::from_secs(300);

/// Why an address is not as its tenant has asked.
enum Trouble {
    Pending(String),
    Failed(String),
}

/// Shows addresses to one caller.
pub(super) struct Viewer<'a> {
    ops: &'a Operations,
    cache: &'a SiteCache,
    caller: &'a Caller,
    former_routes: HashMap<Ipv4Addr, Vec<Arc<FormerRoute>>>,
}

impl<'a> Viewer<'a> {
    pub(super) fn new(ops: &'a Operations, cache: &'a SiteCache, caller: &'a Caller) -> Self {
        let mut former_routes = HashMap::<_, Vec<_>>::new();
        for route in cache.former_routes.all() {
            former_routes.entry(route.address).or_default().push(route);
        }
        Self { ops, cache, caller, former_routes }
    }

    pub(super) fn show(&self, public: &PublicAddress) -> tenants::PublicAddress {
        let record = self.host_of(public);
        let instance = record.as_ref().and_then(|record| record.instance.as_ref());
        let of_server = record.as_ref().and_then(|record| self.trouble_of_server(public, record));
        let of_former_server = self.trouble_of_former_server(public);
        let awaits_former_server = of_server.is_none() && of_former_server.is_some();
        let (state, details) = match of_server.or(of_former_server) {
            Some(Trouble::Pending(details)) => ("pending", details),
            Some(Trouble::Failed(details)) => ("failed", details),
            None if instance.is_some() => ("attached", String::new()),
            None => ("detached", String::new()),
        };
        tenants::PublicAddress {
            name: public.name.clone(),
            tenant: public.tenant.clone(),
            address: public.address.to_string(),
            pool: self.ops.rollouts.servers().public_pools.pool_of(public.address).unwrap_or_default().to_owned(),
            server: instance.map(|instance| instance.metadata.name.clone()).unwrap_or_default(),
            server_id: instance.map(|instance| instance.id.to_string()).unwrap_or_default(),
            state: state.to_owned(),
            details,
            awaits_former_server,
            created_at: public.created_at.to_string(),
        }
    }

    /// The cache changes while a request runs, so the host is checked for the address's own instance.
    fn host_of(&self, public: &PublicAddress) -> Option<HostRecord> {
        let id = public.instance?;
        let record = self.cache.current(&self.cache.host_of_instance(id)?)?;
        if record.instance.as_ref()?.id == id { Some(record) } else { None }
    }

    fn trouble_of_server(&self, public: &PublicAddress, record: &HostRecord) -> Option<Trouble> {
        let pending = |details: &str| Some(Trouble::Pending(details.to_owned()));
        let failed = |details: &str| Some(Trouble::Failed(details.to_owned()));
        if record.is_quarantined() {
            return failed("an operator has cut the instance off");
        }
        if !public_addresses(record).contains(&public.address) {
            return pending("the instance's network does not have it: attach it again if this lasts");
        }
        let Some(dpu) = public_dpu(record) else { return pending(UNCONFIRMED) };
        let Some(report) = record.observations.get(&dpu.id) else { return pending(UNCONFIRMED) };
        if let Some(obstacle) = self.obstacle(record) {
            return failed(&obstacle.to_string());
        }
        let is_behind = unconverged(record, dpu).is_some();
        if is_behind && report.network_error.is_some() {
            return failed("the instance's network could not apply its configuration: ask an operator");
        }
        let is_from_backup = record.report_after(&dpu.id, self.ops.store.reports_are_fresh_after()).is_none();
        let is_fenced = record.numbers_of(&dpu.id).held.is_some();
        if is_behind || is_from_backup || is_fenced || record.host.use_admin_network {
            return pending(UNCONFIRMED);
        }
        let rules = self.ops.queries.rules().of(record);
        if Timestamp::now().since(report.observed_at) > silence_limit(&rules) {
            return pending("the instance's network does not report");
        }
        // The same alerts keep the instance from being ready.
        let alerts = RankedAlerts::of(record, &rules, &self.ops.queries.snapshot(record, Timestamp::now()));
        let began = alerts.critical_since().min()?;
        if Timestamp::now().since(began) < PASSING_FAULT {
            pending("the instance's host is not healthy, which may stop its traffic")
        } else {
            failed("the instance's host has not been healthy for some time: ask an operator")
        }
    }

    fn obstacle(&self, record: &HostRecord) -> Option<PublicObstacle> {
        let instance = record.instance.as_ref()?;
        let config = self.ops.config_of(record).ok()?;
        let networks = self.cache.networks();
        let Some(vpc) = public_port(&instance.interfaces).and_then(|port| networks.vpc(port.vpc)) else {
            return Some(PublicObstacle::NoPort);
        };
        PublicObstacle::in_network(&config.network, instance, vpc).or_else(|| PublicObstacle::in_software(record, vpc))
    }

    /// Returns true if an address has moved within its tenant, from a host that its BMC shows as off. That host's DPU drops
    /// the route before it announces anything again. Until it has confirmed that, no other tenant gets the address.
    fn has_left_stopped_server(&self, public: &PublicAddress, route: &FormerRoute) -> bool {
        if public.instance.is_none() || route.tenant != public.tenant {
            return false;
        }
        let Some(record) = self.cache.current(&route.dpu) else { return false };
        let is_tenants = record.instance.as_ref().is_some_and(|instance| instance.tenant == public.tenant);
        is_tenants && Power::of(&record, &self.ops.queries.rules().of(&record), Timestamp::now()) == Power::Off
    }

    fn trouble_of_former_server(&self, public: &PublicAddress) -> Option<Trouble> {
        let address = public.address;
        let since_restore =
            || self.ops.store.with_holdings(|table| table.holders(Holding::Address(address.into())).next().cloned());
        let mut routes = self.former_routes.get(&address).into_iter().flatten();
        let awaited = routes.find(|route| !self.has_left_stopped_server(public, route));
        let id = awaited.map(|route| route.dpu.clone()).or_else(since_restore)?;
        let record = self.cache.host_of_dpu(&id);
        let is_for_tenant = self.caller.tenant().is_some();
        let details = match record.as_ref().and_then(|record| record.dpu(&id)) {
            Some(_) if is_for_tenant && awaited.is_none() => {
                "it keeps the route that it had before the site's recovery, until the operators have checked that"
                    .to_owned()
            }
            Some(_) if is_for_tenant => "a former instance's network has not confirmed its end yet".to_owned(),
            None if is_for_tenant => "an operator has yet to confirm its end on a former instance's network".to_owned(),
            Some(dpu) if awaited.is_none() => format!("DPU {} still routes it from before the restore", dpu.name),
            Some(dpu) => format!("DPU {} has not confirmed its end yet", dpu.name),
            None => format!(
                "the removed DPU {id} may still route it: once that is off, run `sitectl address delete {address}`"
            ),
        };
        Some(Trouble::Pending(details))
    }
}
