//! One pass over all hosts: how many are in each state and rack, and which need attention for what reason.
//!
//! All viewers share it, and it is repeated more rarely the longer it takes, so that they cannot slow a large site down.
//! It asks the rules only about hosts that have changed or may need attention. Pages show the time at which it began.

use std::{collections::BTreeMap, sync::Arc, time::Instant};

use app::{
    state_map::StateCounts,
    trouble::{AttentionGroup, Trouble},
};
use fleet::HostRecord;
use proto::{
    site::{HostSummary, ListHostsRequest},
    tenants::{InstanceType, ListTenantsRequest, Tenant},
};
use rules::RuleSet;
use serde::Serialize;
use tokio::sync::Mutex;
use tonic::Status;
use types::Timestamp;

use super::{pacing::pause_after, parts::clipped, tenant_view::TenantView, urgency::Urgency};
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
    pub(super) tenants: Vec<Tenant>,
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
    pub(super) instance: Option<AffectedInstance>,
}

/// The last census, and until when it is used.
#[derive(Default)]
pub(super) struct CensusCache(Mutex<Option<(Arc<Census>, Instant)>>);

impl CensusCache {
    pub(super) async fn get(&self, site: &SiteService, forge: &ForgeService) -> Result<Arc<Census>, Status> {
        let mut last = self.0.lock().await;
        let began = Instant::now();
        if let Some((census, _)) = last.as_ref().filter(|(_, until)| began < *until) {
            return Ok(Arc::clone(census));
        }
        let census = Arc::new(Census::take(site, forge).await?);
        *last = Some((Arc::clone(&census), began + pause_after(began.elapsed())));
        Ok(census)
    }
}

impl Census {
    async fn take(site: &SiteService, forge: &ForgeService) -> Result<Self, Status> {
        let ops = site.ops();
        let cache = ops.view(&viewer()).await.map_err(site_status)?;
        let any_host = site.host_filter(&cache, &ListHostsRequest::default()).map_err(site_status)?;
        let mut census = Census { at: Timestamp::now(), ..Census::default() };
        for record in cache.after("") {
            tokio::task::consume_budget().await;
            if let Some(quiet) = ops.quiet_hosts().get(&cache, &record, Timestamp::now()) {
                census.states.add(record.life.state.as_str(), None);
                census.add_to_rack(&record, quiet.dpus_ready);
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
            census.add(host, &record, &ops.queries().rules_of(&record), affected);
        }
        census.types = ops.recount_instance_types(&viewer()).await.map_err(|error| site_status(error.into()))?;
        census.tenants = ops.tenants(&viewer(), &ListTenantsRequest::default()).await.map_err(site_status)?.tenants;
        for hosts in census.groups.values_mut() {
            hosts.sort_by(|one, other| one.state_since.cmp(&other.state_since));
        }
        Ok(census)
    }

    fn add_to_rack(&mut self, record: &HostRecord, dpus_ready: u64) -> &mut RackCount {
        let rack = self.racks.entry(record.host.rack.clone().unwrap_or_default()).or_default();
        rack.hosts += 1;
        rack.instances += u64::from(record.instance.is_some());
        rack.dpus += record.dpus.len() as u64;
        rack.dpus_ready += dpus_ready;
        rack
    }

    fn add(&mut self, host: HostSummary, record: &HostRecord, rules: &RuleSet, instance: Option<AffectedInstance>) {
        let group = AttentionGroup::of(&host);
        self.states.add_host(&host);
        let rack = self.add_to_rack(record, host.dpus_ready.into());
        let troubles = Trouble::all_of(&host).collect();
        let Some(AttentionGroup { trouble, reason: gist }) = group else { return };
        let urgency = Urgency::of(&host, record, rules, instance.as_ref().map(|instance| instance.seen.state.as_str()));
        *rack.attention.entry(urgency).or_default() += 1;
        let reports = record.health.values().flatten().chain(&record.rack_health);
        let mut messages = reports.flat_map(|applied| &applied.report.alerts).map(|alert| alert.message.as_str());
        let alert_message = clipped(messages.find(|message| !message.is_empty()).unwrap_or_default(), 200);
        let reason = match (trouble, &record.life.failure) {
            (Trouble::NeedsOperator, Some(failure)) => format!("{}; {}", failure.cause, host.reason),
            (Trouble::Withheld, _) => host.withheld,
            (Trouble::Quarantined, _) => record.host.quarantine.iter().filter_map(|it| it.reason.as_deref()).collect(),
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
            instance,
        });
    }
}
