//! Which hosts a list or a stream has, and how it shows each.

use std::{collections::BTreeSet, sync::Arc};

use app::{
    Trouble,
    explanation::seen_alert,
    facts,
    inventory::Selector,
    ops::{OpError, check_length, invalid},
    rule_packs::{Availability, Blocker, unallocatable},
};
use fleet::{HostRecord, SiteCache, TenantName};
use proto::site;
use types::Timestamp;

use super::{service::SiteService, summary};

/// Bytes of a text that is compared with many hosts.
const MAX_TEXT_BYTES: usize = 256;

/// The conditions of a request, checked. Texts that match in any case are in lower case.
pub(crate) struct HostFilter {
    name_prefix: String,
    state_prefix: String,
    selector: Selector,
    /// `None` lets the hosts of all tenants and the free ones pass.
    tenant: Option<TenantName>,
    reason: String,
    alert: String,
    above_limit: bool,
    not_allocatable: bool,
    allocatable: Option<bool>,
    trouble: Option<Trouble>,
}

impl HostFilter {
    /// Whether a host passes the conditions for which the rules need not be asked.
    pub(super) fn may_match(&self, record: &HostRecord) -> bool {
        let tenant = record.instance.as_ref().map(|instance| &instance.tenant);
        record.host.name.starts_with(&self.name_prefix)
            && starts_with(record.life.state.as_str(), &self.state_prefix)
            && self.selector.matches(&record.host)
            && self.tenant.as_ref().is_none_or(|wanted| tenant.is_some_and(|tenant| wanted.is(tenant)))
            && !(self.not_allocatable && tenant.is_some())
    }
}

impl SiteService {
    pub(crate) fn host_filter(
        &self,
        site: &SiteCache,
        request: &site::ListHostsRequest,
    ) -> Result<HostFilter, OpError> {
        let state = if request.state.is_empty() { &request.state_prefix } else { &request.state };
        if ![state.as_str(), ""].contains(&request.state_prefix.as_str()) {
            return Err(invalid("state", "differs from `state_prefix`, which means the same"));
        }
        for (field, text) in [("state", state), ("reason", &request.reason), ("alert", &request.alert)] {
            check_length(field, text, MAX_TEXT_BYTES)?;
        }
        if !state.is_empty() {
            check_state(state, &self.ops.queries().states())?;
        }
        if !request.alert.is_empty() {
            check_alert(&request.alert, &self.packs.rules().current(), site)?;
        }
        Ok(HostFilter {
            name_prefix: request.name_prefix.trim().to_ascii_lowercase(),
            state_prefix: state.clone(),
            selector: request.selector.parse().map_err(|error| invalid("selector", error))?,
            tenant: TenantName::from_optional(&request.tenant),
            reason: request.reason.to_lowercase(),
            alert: request.alert.to_lowercase(),
            above_limit: request.above_limit,
            not_allocatable: request.not_allocatable,
            allocatable: request.allocatable,
            trouble: match request.trouble.as_str() {
                "" => None,
                name => Some(Trouble::named(name).map_err(|error| invalid("trouble", error))?),
            },
        })
    }

    /// The summary of a host, if it matches.
    pub(crate) fn matching(
        &self,
        filter: &HostFilter,
        site: &SiteCache,
        stored: &HostRecord,
    ) -> Option<site::HostSummary> {
        let record = filter.may_match(stored).then(|| site.current(&stored.host.id))??;
        let (host, alerts) = self.summary_and_alerts(&record);
        let names = alerts.iter().flat_map(|alert| std::iter::once(&alert.probe).chain(&alert.classifications));
        let has_reason = |text: &String| text.to_lowercase().contains(&filter.reason);
        let is_free = || self.ops.queries().availability(&record, false) == Availability::Free;
        let matches = (host.above_sla || !filter.above_limit)
            && filter.trouble.is_none_or(|trouble| trouble.applies_to(&host))
            && (filter.reason.is_empty() || has_reason(&host.reason) || has_reason(&host.withheld))
            && (filter.alert.is_empty() || names.into_iter().any(|name| name.eq_ignore_ascii_case(&filter.alert)))
            && !(filter.not_allocatable && is_free())
            && filter.allocatable.is_none_or(|wanted| wanted == is_free());
        matches.then_some(host)
    }

    /// A host with what its rules say of it, and its alerts, including those that the rules raise.
    pub(crate) fn summary_and_alerts(&self, record: &HostRecord) -> (site::HostSummary, Vec<site::Alert>) {
        let rules = self.packs.rules().of(record);
        let snapshot = self.ops.queries().snapshot(record, Timestamp::now());
        let mut alerts = summary::alerts(record);
        alerts.extend(rules.raised_alerts(&snapshot).into_iter().map(seen_alert));
        let blocker = unallocatable(&rules, record, &snapshot);
        let host = site::HostSummary {
            above_sla: facts::is_overdue(&snapshot, &rules),
            sla_seconds: rules.sla(&snapshot).and_then(|limit| u64::try_from(limit).ok()).unwrap_or_default(),
            withheld: blocker.as_ref().map(|blocker| blocker.describe(record)).unwrap_or_default(),
            alerts: BTreeSet::from_iter(alerts.iter().map(|alert| &alert.probe)).into_iter().cloned().collect(),
            ..summary::host(record, rules.purposes(), self.ops.reports_are_fresh_after())
        };
        let withheld_by = blocker.map(Blocker::cause).unwrap_or_default();
        (app::trouble::assessed(host, record, &withheld_by, &rules, &snapshot), alerts)
    }
}

/// In any case.
fn starts_with(state: &str, prefix: &str) -> bool {
    state.get(..prefix.len()).is_some_and(|start| start.eq_ignore_ascii_case(prefix))
}

/// Refuses a name that is close to a declared one, unless a host has it: agents can report probes that are not
/// declared.
fn check_alert(name: &str, rules: &rules::RuleSet, site: &SiteCache) -> Result<(), OpError> {
    let declared = || rules.probes().chain(rules.classifications());
    let is_it = |known: &str| known.eq_ignore_ascii_case(name);
    let has_it = |record: Arc<HostRecord>| {
        let reports = record.health.values().flatten().chain(&record.rack_health);
        let mut alerts = reports.flat_map(|applied| &applied.report.alerts);
        alerts.any(|alert| is_it(&alert.id) || alert.classifications.iter().any(|class| is_it(class)))
    };
    let is_known = || declared().any(is_it) || site.after("").any(has_it);
    match types::nearest(name, declared()).filter(|_| !is_known()) {
        Some(near) => Err(invalid(
            "alert",
            format_args!("the rules declare no `{}`, did you mean `{near}`?", name.escape_default()),
        )),
        None => Ok(()),
    }
}

/// Refuses a prefix that no state has: a typing error must not look like a site without such hosts.
fn check_state(prefix: &str, states: &BTreeSet<String>) -> Result<(), OpError> {
    if states.iter().any(|state| starts_with(state, prefix)) {
        return Ok(());
    }
    let tops: BTreeSet<&str> = states.iter().filter_map(|state| state.split('/').next()).collect();
    let paths = || tops.iter().copied().chain(states.iter().map(String::as_str));
    let last_parts = states.iter().filter_map(|state| Some((state.rsplit('/').next()?, state.as_str())));
    let names: Vec<_> =
        paths().map(|path| (path, path)).chain(last_parts).map(|(name, path)| (name.to_lowercase(), path)).collect();
    let nearest = types::nearest(&prefix.to_lowercase(), names.iter().map(|(name, _)| name.as_str()));
    let hint = match names.iter().find(|(name, _)| Some(name.as_str()) == nearest) {
        Some((_, path)) => format!(", did you mean `{path}`?"),
        None => format!("; they start with {}", Vec::from_iter(tops.iter().copied()).join(", ")),
    };
    Err(OpError::InvalidArgument(format!("no state starts with `{}`{hint}", prefix.escape_default())))
}
