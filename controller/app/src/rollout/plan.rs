//! What a new fleet configuration would change, and for whom. Pure, but for the [`Inspector`].

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{
    Dpu, HostRecord, PortFunction, SiteCache, Vpc,
    network::{DesiredInput, SiteNetwork, changed_ways, desired_config},
};
use proto::{forge, site};

use super::config::FleetConfig;

/// Kinds of DPUs that are rendered, and lines of each list of ways.
const MAX_SAMPLES: usize = 32;
const MAX_WAYS: usize = 50;

/// What a plan needs of the daemon: its other settings, and the agent's rendering.
pub trait Inspector: Send + Sync {
    /// Why network settings do not fit the controller's other settings.
    fn misfits(&self, network: &SiteNetwork) -> Vec<String>;

    /// Renders and proves each response as an agent would, and returns the fault of each. It may take seconds.
    ///
    /// # Errors
    /// If the templates cannot be used at all.
    fn render(
        &self,
        templates: Option<&forge::TemplateSet>,
        responses: &[forge::ManagedHostNetworkConfigResponse],
    ) -> Result<Vec<Option<String>>, String>;
}

/// Tells for which DPUs two configurations differ. DPUs of one kind are compared once.
pub(super) struct Comparison<'a> {
    configs: [&'a FleetConfig; 2],
    site: &'a SiteCache,
    /// By kind, a sample's response under both.
    samples: BTreeMap<String, ([forge::ManagedHostNetworkConfigResponse; 2], bool)>,
}

impl<'a> Comparison<'a> {
    pub(super) fn new(active: &'a FleetConfig, new: &'a FleetConfig, site: &'a SiteCache) -> Self {
        Self { configs: [active, new], site, samples: BTreeMap::new() }
    }

    /// Whether anything changes for a DPU.
    pub(super) fn changes(&mut self, record: &HostRecord, dpu: &Dpu) -> bool {
        let kind = kind_of(self.site, record, dpu);
        let (_, differ) = self.samples.entry(kind).or_insert_with(|| {
            let responses = self.configs.map(|config| response(self.site, &config.network, record, dpu));
            let differ = responses[0] != responses[1];
            (responses, differ)
        });
        *differ || self.software(record, dpu).any(|is_taken| is_taken)
    }

    /// For the agent and the templates, if they change: whether the DPU takes them.
    fn software(&self, record: &HostRecord, dpu: &Dpu) -> impl Iterator<Item = bool> + use<> {
        let ([old, new], seen) = (self.configs, record.observations.get(&dpu.id));
        let runs = seen.and_then(|seen| seen.details.software.as_deref());
        let agent = (old.agent_sha256() != new.agent_sha256()).then(|| runs.is_some_and(|runs| runs.takes_agent));
        let templates = old.templates_sha256() != new.templates_sha256();
        agent.into_iter().chain(templates.then(|| runs.is_some_and(|runs| runs.takes_templates)))
    }
}

/// All that decides which of the site's settings a DPU's configuration has.
pub(super) fn kind_of(site: &SiteCache, record: &HostRecord, dpu: &Dpu) -> String {
    let instance = record.instance.as_ref().filter(|_| !record.host.use_admin_network);
    let ports =
        || instance.into_iter().flat_map(|one| &one.interfaces).filter(|port| port.dpu_position == dpu.position);
    let networks = site.networks();
    let mut traits = BTreeSet::new();
    for (port, vpc) in ports().filter_map(|port| Some((port, networks.vpc(port.vpc)?))) {
        traits.insert(format!("{} VPC", vpc.virtualization));
        traits.extend(vpc.routing_profile.as_ref().map(|name| format!("profile `{name}`")));
        traits.extend(port.ipv6.as_ref().map(|_| "IPv6".to_owned()));
        let has_group = vpc.security_group.is_some() || instance.is_some_and(|one| one.own_group().is_some());
        traits.extend(has_group.then(|| "security group".to_owned()));
    }
    if traits.is_empty() {
        traits.insert(format!("admin network, {} DPU", if dpu.primary() { "primary" } else { "secondary" }));
    }
    traits.extend(record.host.quarantine.as_ref().map(|_| "quarantine".to_owned()));
    Vec::from_iter(traits).join(", ")
}

/// A DPU's configuration under these settings. A number that it has yet to be given is the first of its pool.
fn response(
    cache: &SiteCache,
    site: &SiteNetwork,
    record: &HostRecord,
    dpu: &Dpu,
) -> forge::ManagedHostNetworkConfigResponse {
    let (networks, numbers, instance) = (cache.networks(), record.numbers_of(&dpu.id), record.instance.as_ref());
    let (vpcs, groups) = instance.map(|instance| networks.of(instance)).unwrap_or_default();
    let last_of = |pool: ipnet::IpNet| pool.hosts().next_back().unwrap_or_else(|| pool.addr());
    desired_config(DesiredInput {
        site,
        host: &record.host,
        dpu,
        loopback: numbers.loopback.unwrap_or_else(|| last_of(site.loopbacks)),
        admin_address: numbers.admin_address.unwrap_or_else(|| last_of(site.admin.prefix)),
        asn: numbers.asn.or_else(|| Some(*site.routed.as_ref()?.asns.start())),
        intercept_vtep: numbers.intercept_vtep.or_else(|| Some(last_of(site.intercept.as_ref()?.vteps))),
        instance,
        requests: &record.requests,
        vpcs: &vpcs,
        groups: &groups,
    })
}

/// The plan, without what only the database can tell.
pub(super) fn plan(
    active: &FleetConfig,
    new: &FleetConfig,
    site: &SiteCache,
    inspector: Option<&dyn Inspector>,
) -> site::RolloutPlan {
    let mut plan = site::RolloutPlan { changes: active.changes_to(new), ..Default::default() };
    let (records, mut comparison, mut tenants) = (site.all(), Comparison::new(active, new, site), BTreeSet::new());
    for record in &records {
        let changed = record.dpus.iter().filter(|dpu| comparison.changes(record, dpu)).count();
        let own = record.dpus.iter().filter(|dpu| comparison.software(record, dpu).any(|is_taken| !is_taken)).count();
        (plan.dpus, plan.self_managed_dpus) = (plan.dpus + count(changed), plan.self_managed_dpus + count(own));
        if let Some(instance) = record.instance.as_ref().filter(|_| changed > 0) {
            plan.instances += 1;
            tenants.insert(&instance.tenant);
        }
    }
    plan.tenants = count(tenants.len());
    let takes_agent = |record: &Arc<HostRecord>| {
        record.observations.values().any(|seen| seen.details.software.as_deref().is_some_and(|runs| runs.takes_agent))
    };
    if new.agent.is_some() && new.agent != active.agent && !records.iter().any(takes_agent) {
        plan.faults.push("no DPU takes its agent from the controller, so none could try this build".to_owned());
    }
    if active.network != new.network {
        let vpcs: Vec<Vpc> = site.networks().vpcs().cloned().collect();
        let ways = changed_ways(&active.network, &new.network, records.iter().map(Arc::as_ref), &vpcs);
        [plan.openings, plan.gains, plan.losses] = [ways.openings, ways.gains, ways.losses].map(shortened);
        plan.faults.extend(lost_boots(&active.network, &new.network, site));
        if active.network.boot_server().is_some() && new.network.boot_server().is_none() {
            plan.warnings.push("no service `boot` is left: released hosts have to reach the boot server".to_owned());
        }
        let known = active.network.wall_warnings(&[]);
        plan.warnings.extend(new.network.wall_warnings(&[]).into_iter().filter(|warning| !known.contains(warning)));
    }
    if let Some(inspector) = inspector.filter(|_| !plan.changes.is_empty()) {
        plan.faults.extend(inspector.misfits(&new.network));
        render_samples(&mut plan, comparison, inspector);
    }
    plan
}

/// The VPCs whose hosts could no longer be released.
fn lost_boots(active: &SiteNetwork, new: &SiteNetwork, site: &SiteCache) -> Vec<String> {
    let records = site.all();
    let ports = records.iter().flat_map(|record| &record.instance).flat_map(|instance| &instance.interfaces);
    let boots_by = ports.filter(|port| port.dpu_position == 0 && port.function == PortFunction::Physical);
    let (used, networks) = (BTreeSet::from_iter(boots_by.map(|port| port.vpc)), site.networks());
    let boots = |site: &SiteNetwork, vpc| site.boot_server().is_none_or(|server| site.may_route(vpc, server));
    let lost = networks.vpcs().filter(|vpc| used.contains(&vpc.id) && boots(active, vpc) && !boots(new, vpc));
    lost.map(|vpc| {
        format!("the hosts of VPC `{}` would have no route to the boot server, and never be released", vpc.name)
    })
    .collect()
}

fn render_samples(plan: &mut site::RolloutPlan, comparison: Comparison<'_>, inspector: &dyn Inspector) {
    let samples = || comparison.samples.iter().take(MAX_SAMPLES);
    let render = |which: usize| {
        let responses: Vec<_> = samples().map(|(_, (responses, _))| responses[which].clone()).collect();
        inspector.render(comparison.configs[which].templates(), &responses)
    };
    let faults = match render(1) {
        Ok(faults) => faults,
        Err(fault) => return plan.faults.push(fault),
    };
    // What fails already must not hold back a change that has nothing to do with it.
    let known = if faults.iter().any(Option::is_some) { render(0).unwrap_or_default() } else { Vec::new() };
    for (at, ((kind, _), fault)) in samples().zip(faults).enumerate() {
        match fault {
            None => plan.samples.push(kind.clone()),
            Some(fault) if known.get(at).is_some_and(Option::is_some) => plan.warnings.push(format!("{kind}: {fault}")),
            Some(fault) => plan.faults.push(format!("{kind}: {fault}")),
        }
    }
}

fn shortened(mut lines: Vec<String>) -> Vec<String> {
    let more = lines.len().saturating_sub(MAX_WAYS);
    lines.truncate(MAX_WAYS);
    lines.extend((more > 0).then(|| format!("and {more} more")));
    lines
}

pub(super) fn count(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// A plan for people.
#[must_use]
pub fn plan_lines(plan: &site::RolloutPlan) -> Vec<String> {
    if plan.changes.is_empty() {
        return vec!["nothing changes".to_owned()];
    }
    let of = |number: u32, what: &str| format!("{number} {what}{}", if number == 1 { "" } else { "s" });
    let (dpus, instances, tenants) = (of(plan.dpus, "DPU"), of(plan.instances, "instance"), of(plan.tenants, "tenant"));
    let mut lines = plan.changes.clone();
    if plan.dpus > 0 || plan.faults.is_empty() {
        lines.push(format!("this changes {dpus}, with {instances} of {tenants}"));
    }
    if plan.self_managed_dpus > 0 {
        lines.push(format!("not taken from the controller by {}", of(plan.self_managed_dpus, "DPU")));
    }
    for (word, list) in [
        ("OPENS", &plan.openings),
        ("gains", &plan.gains),
        ("loses", &plan.losses),
        ("rendered and proved", &plan.samples),
        ("warning", &plan.warnings),
        ("fault", &plan.faults),
    ] {
        lines.extend(list.iter().map(|line| format!("{word}: {line}")));
    }
    lines.iter().map(|line| types::one_line(line)).collect()
}
