//! One pass over all hosts: how many are in each state and rack, and which need attention for what reason.
//!
//! All viewers share it, and it is repeated more rarely the longer it takes, so that they cannot slow a large site down.
//! It asks the rules only about hosts that have changed or may need attention. Pages show the time at which it began.

use std::collections::BTreeMap;

use app::{
    Held,
    state_map::StateCounts,
    trouble::{AttentionGroup, Trouble, is_in_emergency},
};
use fleet::{HostRecord, natural_key};
use proto::{
    site::{HostSummary, ListHostsRequest},
    tenants::{InstanceType, ListTenantsRequest, RackCapacity, Tenant},
};
use rules::RuleSet;
use serde::Serialize;
use tonic::Status;
use types::Timestamp;

use super::{
    arrival::{ArrivingHost, Progress, Stage},
    expected::ExpectedHosts,
    parts::clipped,
    tenant_view::TenantView,
    urgency::Urgency,
};
use crate::api::{forge::ForgeService, site::SiteService, site_status, viewer};

/// Probes that are kept of each host.
const MAX_PROBES: usize = 4;

/// The hosts of the site at one time.
#[derive(Debug, Default)]
pub(super) struct Census {
    pub(super) at: Timestamp,
    pub(super) states: StateCounts,
    /// In each, the host that has been in its state longest comes first.
    pub(super) groups: BTreeMap<(Urgency, AttentionGroup), Vec<TroubledHost>>,
    /// Hosts without a rack are under the empty name.
    pub(super) racks: BTreeMap<String, RackCount>,
    pub(super) types: Vec<InstanceType>,
    pub(super) capacity: Vec<RackCapacity>,
    pub(super) tenants: Vec<Tenant>,
    /// An interlock holds so many hosts.
    pub(super) held_hosts: u64,
    /// These are read with the other hosts, so that a host that was just found is not missing from both.
    pub(super) expected: ExpectedHosts,
    /// These are sorted by stage, and then by name.
    pub(super) arriving: Vec<ArrivingHost>,
}

/// The hosts of a rack.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct RackCount {
    pub(super) hosts: u64,
    pub(super) instances: u64,
    pub(super) dpus: u64,
    pub(super) dpus_ready: u64,
    /// Those that need attention.
    pub(super) attention: BTreeMap<Urgency, u64>,
    #[serde(skip)]
    pub(super) new_hosts: Progress,
}

/// The instance on a host that needs attention.
#[derive(Debug, Clone, Serialize)]
pub(super) struct AffectedInstance {
    pub(super) id: String,
    pub(super) name: String,
    #[serde(flatten)]
    pub(super) seen: TenantView,
}

/// A host that needs attention.
#[derive(Debug, Clone, Serialize)]
pub(super) struct TroubledHost {
    pub(super) name: String,
    pub(super) state: String,
    pub(super) state_since: String,
    pub(super) rack: String,
    pub(super) tenant: String,
    pub(super) reason: String,
    /// All that it has; its group is that of the first.
    pub(super) troubles: Vec<Trouble>,
    /// The probes of its first alerts.
    pub(super) alerts: Vec<String>,
    /// The message of its first alert that has one.
    pub(super) alert_message: String,
    /// Its group is listed before the others of the same urgency.
    #[serde(skip)]
    pub(super) is_in_emergency: bool,
    pub(super) instance: Option<AffectedInstance>,
}

impl Census {
    pub(super) async fn take(site: &SiteService, forge: &ForgeService) -> Result<Self, Status> {
        let ops = site.ops();
        let cache = ops.view(&viewer()).await.map_err(site_status)?;
        let any_host = site.host_filter(&cache, &ListHostsRequest::default()).map_err(site_status)?;
        let mut census = Census { at: Timestamp::now(), expected: ExpectedHosts::read(ops).await, ..Census::default() };
        for record in cache.after("") {
            tokio::task::consume_budget().await;
            let rules = ops.queries().rules_of(&record);
            census.held_hosts += u64::from(Held::of(&record).is_some());
            if let Some(quiet) = ops.quiet_hosts().get(&cache, &record, Timestamp::now()) {
                census.states.add(record.life.state.as_str(), None);
                let stage = Stage::of(&record, &rules, false, census.at);
                census.add_to_rack(&record, quiet.dpus_ready, stage);
                continue;
            }
            let Some(host) = site.matching(&any_host, &cache, &record) else { continue };
            let mut affected = None;
            if let Some(instance) = &record.instance
                && !host.trouble.is_empty()
            {
                let seen = TenantView::of(forge, instance.id).await?;
                let name = clipped(&instance.metadata.name, 64);
                affected = Some(AffectedInstance { id: instance.id.to_string(), name, seen });
            }
            census.add(host, &record, &rules, affected);
        }
        census.types = ops.recount_instance_types(&viewer()).await.map_err(site_status)?;
        census.capacity = ops.capacity_report(&viewer()).await.map_err(site_status)?;
        let tenants = ops.tenants_detailed(&viewer(), &ListTenantsRequest::default()).await;
        census.tenants = tenants.map_err(site_status)?.tenants;
        for hosts in census.groups.values_mut() {
            hosts.sort_by(|one, other| one.state_since.cmp(&other.state_since));
        }
        census.arriving.sort_by_cached_key(|host| (host.stage, natural_key(&host.name)));
        Ok(census)
    }

    fn add_to_rack(&mut self, record: &HostRecord, dpus_ready: u64, stage: Option<Stage>) -> &mut RackCount {
        let rack = self.racks.entry(record.host.rack.clone().unwrap_or_default()).or_default();
        rack.hosts += 1;
        rack.instances += u64::from(record.instance.is_some());
        rack.dpus += record.dpus.len() as u64;
        rack.dpus_ready += dpus_ready;
        if let Some(stage) = stage {
            rack.new_hosts.add(stage);
            if stage != Stage::Ready {
                let host = &record.host;
                self.arriving.push(ArrivingHost {
                    id: host.id.clone(),
                    name: host.name.clone(),
                    rack: host.rack.clone().unwrap_or_default(),
                    stage,
                });
            }
        }
        rack
    }

    fn add(&mut self, host: HostSummary, record: &HostRecord, rules: &RuleSet, instance: Option<AffectedInstance>) {
        let group = AttentionGroup::of(&host);
        self.states.add_host(&host);
        let stage = Stage::of(record, rules, group.is_some(), self.at);
        let rack = self.add_to_rack(record, host.dpus_ready.into(), stage);
        let troubles = Trouble::all_of(&host).collect();
        let Some(AttentionGroup { trouble, reason: gist }) = group else { return };
        let urgency =
            Urgency::of(&host, record, rules, instance.as_ref().map(|instance| instance.seen.actual_state.as_str()));
        *rack.attention.entry(urgency).or_default() += 1;
        let reports = record.health.values().flatten().chain(&record.rack_health);
        let mut messages = reports.flat_map(|applied| &applied.report.alerts).map(|alert| alert.message.as_str());
        let alert_message = clipped(messages.find(|message| !message.is_empty()).unwrap_or_default(), 200);
        let is_in_emergency = is_in_emergency(&host);
        let reason = match (trouble, &record.life.failure) {
            _ if is_in_emergency => host.headline,
            (Trouble::NeedsOperator, Some(failure)) => format!("{}; {}", failure.cause, host.reason),
            (Trouble::Withheld, _) => host.withheld,
            (Trouble::Quarantined, _) => record.quarantine().and_then(|it| it.reason).unwrap_or_default(),
            (Trouble::Alerting, _) if urgency != Urgency::TenantWaits => String::new(),
            _ => host.reason,
        };
        let group = AttentionGroup { trouble, reason: clipped(&gist, 160) };
        self.groups.entry((urgency, group)).or_default().push(TroubledHost {
            name: host.name,
            state: host.state,
            state_since: host.state_since,
            rack: host.rack,
            tenant: host.tenant,
            reason: clipped(&reason, 600),
            troubles,
            alerts: host.alerts.iter().take(MAX_PROBES).map(|probe| clipped(probe, 64)).collect(),
            alert_message,
            is_in_emergency,
            instance,
        });
    }
}
