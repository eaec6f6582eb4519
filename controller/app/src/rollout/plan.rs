//! A plan says what a new fleet configuration would change, and for whom. Planning changes nothing, and only the
//! [`Inspector`] may do I/O.
//!
//! The plan finds, before any DPU has the target, some harm that no DPU would report, such as a new way between two
//! tenants. It is made in this order:
//!
//! 1. The changes are listed, and the DPUs, instances and tenants that they affect are counted.
//! 2. A new build of the agent is a fault if no DPU would try it.
//! 3. New network settings are compared by the ways that packets gain and lose, also between the stages.
//! 4. The inspector checks the controller's other settings, and renders and proves one sample DPU of each kind.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fleet::{
    HostRecord, PortFunction, SiteCache, Vpc,
    network::{SiteNetwork, SiteServers, changed_ways, changed_ways_outside},
};
use proto::{forge, site};
use serde::{Deserialize, Serialize};

use super::{between_stages, comparison::Comparison, config::FleetConfig, servers};

/// One mistake in a template can lose many ways, so only this many are named for each kind of DPU.
const MAX_WAYS_OF_KIND: usize = 3;
/// Each list of ways is cut to this many lines.
const MAX_WAYS: usize = 50;

/// What an [`Inspector`] has found out about a set of templates.
#[derive(Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SampleProofs {
    /// Each response has the permitted ways that it loses, or the fault that keeps it from being rendered.
    pub responses: Vec<Result<Vec<String>, String>>,
    /// The map has the lost ways of each of the inspector's own examples, by its name.
    pub examples: BTreeMap<String, Vec<String>>,
}

/// The daemon implements the checks that need its other settings or the agent's renderer.
pub trait Inspector: Send + Sync {
    /// Returns each conflict between `network` and the controller's other settings.
    fn misfits(&self, network: &SiteNetwork) -> Vec<String>;

    /// Returns a warning for each doubtful conflict between `servers` and the controller's other settings.
    ///
    /// # Errors
    /// Fails if the site cannot work with them.
    fn check_servers(&self, _servers: &SiteServers) -> Result<Vec<String>, String> {
        Ok(Vec::new())
    }

    /// Renders and proves each response as an agent would, and returns the fault of each. It may take seconds.
    ///
    /// # Errors
    /// Fails if the templates cannot be used at all.
    fn render(
        &self,
        templates: Option<&forge::TemplateSet>,
        responses: &[forge::ManagedHostNetworkConfigResponse],
    ) -> Result<Vec<Option<String>>, String>;

    /// Does what [`Self::render`] does, and also finds the permitted ways that the templates lose. By default it finds
    /// none.
    ///
    /// # Errors
    /// Fails if the templates cannot be used at all.
    fn prove(
        &self,
        templates: Option<&forge::TemplateSet>,
        responses: &[forge::ManagedHostNetworkConfigResponse],
    ) -> Result<SampleProofs, String> {
        let faults = self.render(templates, responses)?;
        let responses = faults.into_iter().map(|fault| fault.map_or(Ok(Vec::new()), Err)).collect();
        Ok(SampleProofs { responses, examples: BTreeMap::new() })
    }
}

/// Plans the change from `active` to `target`. The caller checks the addresses and numbers in the database.
pub(super) fn plan(
    active: &FleetConfig,
    target: &FleetConfig,
    cache: &SiteCache,
    inspector: Option<&dyn Inspector>,
) -> site::RolloutPlan {
    let mut plan = site::RolloutPlan { changes: active.changes_to(target), ..Default::default() };
    let records = cache.all();
    let mut comparison = Comparison::new(active, target, cache);
    count_affected(&mut plan, &mut comparison, &records);

    let has_new_build = target.agent.is_some() && target.agent != active.agent;
    if has_new_build && !any_dpu_takes_agent(&records) {
        plan.faults.push("no DPU takes its agent from the controller, so none could try this build".to_owned());
    }
    if active.network != target.network {
        compare_networks(&mut plan, &active.network, &target.network, cache, &records);
    }
    if active.servers != target.servers {
        plan.warnings.extend(servers::warnings(active, target, &records));
        match inspector.map(|inspector| inspector.check_servers(&target.servers)) {
            Some(Ok(warnings)) => plan.warnings.extend(warnings),
            Some(Err(fault)) => plan.faults.push(fault),
            None => (),
        }
    }
    if let Some(inspector) = inspector
        && !plan.changes.is_empty()
    {
        plan.faults.extend(inspector.misfits(&target.network));
        render_samples(&mut plan, &comparison, inspector);
    }
    plan
}

/// Counts the affected DPUs, instances and tenants. This also gives `comparison` a sample of every kind.
fn count_affected(plan: &mut site::RolloutPlan, comparison: &mut Comparison<'_>, records: &[Arc<HostRecord>]) {
    let mut tenants = BTreeSet::new();
    for record in records {
        let affected = record.dpus.iter().filter(|dpu| comparison.affects(record, dpu)).count();
        let self_managed = record.dpus.iter().filter(|dpu| comparison.is_self_managed(record, dpu)).count();
        plan.dpus += saturating_u32(affected);
        plan.self_managed_dpus += saturating_u32(self_managed);
        if affected > 0
            && let Some(instance) = &record.instance
        {
            plan.instances += 1;
            tenants.insert(&instance.tenant);
        }
    }
    plan.tenants = saturating_u32(tenants.len());
}

fn any_dpu_takes_agent(records: &[Arc<HostRecord>]) -> bool {
    let reports = records.iter().flat_map(|record| record.observations.values());
    reports.filter_map(|report| report.details.software.as_deref()).any(|running| running.takes_agent)
}

/// Adds the ways that open and close, and the faults and warnings that the new settings bring.
fn compare_networks(
    plan: &mut site::RolloutPlan,
    active: &SiteNetwork,
    target: &SiteNetwork,
    cache: &SiteCache,
    records: &[Arc<HostRecord>],
) {
    let vpcs: Vec<Vpc> = cache.networks().vpcs().cloned().collect();
    let ways = changed_ways(active, target, records.iter().map(Arc::as_ref), &vpcs);
    plan.openings = shortened(ways.openings);
    plan.gains = shortened(ways.gains);
    plan.losses = shortened(ways.losses);
    let outside = changed_ways_outside(active, target, records.iter().map(Arc::as_ref), &cache.networks());
    plan.outside_openings = shortened(outside.openings);
    plan.outside_losses = shortened(outside.losses);
    plan.unasked_losses = shortened(between_stages::lost_ways(active, target, records, &vpcs));

    plan.faults.extend(lost_boot_routes(active, target, cache));
    if active.boot_server().is_some() && target.boot_server().is_none() {
        plan.warnings.push("no service `boot` is left: released hosts have to reach the boot server".to_owned());
    }
    let old_warnings = active.wall_warnings(&[]);
    for warning in target.wall_warnings(&[]) {
        if !old_warnings.contains(&warning) {
            plan.warnings.push(warning);
        }
    }
}

/// Returns a fault for each VPC whose hosts would lose their route to the boot server, which a release needs.
fn lost_boot_routes(active: &SiteNetwork, target: &SiteNetwork, cache: &SiteCache) -> Vec<String> {
    let records = cache.all();
    let instances = records.iter().flat_map(|record| &record.instance);
    let mut boot_vpcs = BTreeSet::new();
    for interface in instances.flat_map(|instance| &instance.interfaces) {
        // A host boots through the physical function of its primary DPU.
        let is_on_primary_dpu = interface.dpu_position == 0;
        if is_on_primary_dpu && interface.function == PortFunction::Physical {
            boot_vpcs.insert(interface.vpc);
        }
    }
    let can_boot =
        |network: &SiteNetwork, vpc: &Vpc| network.boot_server().is_none_or(|server| network.may_route(vpc, server));
    let mut faults = Vec::new();
    for vpc in cache.networks().vpcs() {
        if boot_vpcs.contains(&vpc.id) && can_boot(active, vpc) && !can_boot(target, vpc) {
            faults.push(format!(
                "the hosts of VPC `{}` would have no route to the boot server, and never be released",
                vpc.name
            ));
        }
    }
    faults
}

/// Has the inspector render and prove the samples under the target.
///
/// A sample that also fails under the active configuration, for whatever reason, is only a warning. An existing fault
/// must not hold back a change that has nothing to do with it.
fn render_samples(plan: &mut site::RolloutPlan, comparison: &Comparison<'_>, inspector: &dyn Inspector) {
    let with_target: Vec<_> = comparison.samples.values().map(|sample| sample.with_target.clone()).collect();
    let after = match inspector.prove(comparison.target.templates(), &with_target) {
        Ok(proofs) => proofs,
        Err(fault) => {
            plan.faults.push(fault);
            return;
        }
    };
    let is_flawless = after.responses.iter().all(|proof| proof.as_ref().is_ok_and(Vec::is_empty))
        && after.examples.values().all(Vec::is_empty);
    let mut before = SampleProofs::default();
    if !is_flawless {
        let with_active: Vec<_> = comparison.samples.values().map(|sample| sample.with_active.clone()).collect();
        before = inspector.prove(comparison.active.templates(), &with_active).unwrap_or_default();
    }
    for (index, (kind, proof)) in comparison.samples.keys().zip(after.responses).enumerate() {
        match (proof, before.responses.get(index)) {
            (Ok(lost), _) if lost.is_empty() => plan.samples.push(kind.clone()),
            (Ok(lost), Some(Ok(lost_before))) => add_losses(plan, kind, &lost, lost_before),
            (Ok(lost), _) => add_losses(plan, kind, &lost, &[]),
            (Err(fault), Some(Err(_))) => plan.warnings.push(format!("{kind}: {fault}")),
            (Err(fault), _) => plan.faults.push(format!("{kind}: {fault}")),
        }
    }
    for (name, lost) in &after.examples {
        add_losses(plan, name, lost, before.examples.get(name).map(Vec::as_slice).unwrap_or_default());
    }
}

/// Adds the ways that a kind of DPU loses. Those that it has `lost_before` need no consent.
fn add_losses(plan: &mut site::RolloutPlan, kind: &str, lost: &[String], lost_before: &[String]) {
    for (lines, is_standing) in [(&mut plan.unasked_losses, false), (&mut plan.standing_losses, true)] {
        let ways: Vec<&String> = lost.iter().filter(|way| lost_before.contains(way) == is_standing).collect();
        lines.extend(ways.iter().take(MAX_WAYS_OF_KIND).map(|way| format!("{kind}: {way}")));
        if ways.len() > MAX_WAYS_OF_KIND {
            lines.push(format!("{kind}: and {} more", ways.len() - MAX_WAYS_OF_KIND));
        }
    }
}

/// Cuts a list of ways to [`MAX_WAYS`] lines, and says how many are left out.
pub(super) fn shortened(mut lines: Vec<String>) -> Vec<String> {
    if lines.len() > MAX_WAYS {
        let more = lines.len() - MAX_WAYS;
        lines.truncate(MAX_WAYS);
        lines.push(format!("and {more} more"));
    }
    lines
}

/// Converts a count to the type that the API's messages have.
pub(super) fn saturating_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
