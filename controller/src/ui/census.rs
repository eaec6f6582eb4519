//! One pass over all hosts: how many are in each state, and which need attention for what reason.
//!
//! All viewers share it, and it is repeated more rarely the longer it takes, so that they cannot slow a large site down.

use std::{collections::BTreeMap, sync::Arc, time::Instant};

use app::{
    state_map::StateCounts,
    trouble::{AttentionGroup, Trouble},
};
use fleet::HostRecord;
use proto::site::{HostSummary, ListHostsRequest, site_server::Site as _};
use serde::Serialize;
use tokio::sync::Mutex;
use tonic::{Request, Status};
use types::Timestamp;

use super::{pacing::pause_after, parts::clipped};
use crate::api::site::SiteService;

/// Hosts that are listed with one call.
const PAGE_SIZE: u32 = 1_000;

/// Probes that are kept of each host.
const MAX_PROBES: usize = 4;

/// The hosts of the site at one time.
#[derive(Debug, Default)]
pub(super) struct Census {
    pub(super) at: Timestamp,
    pub(super) states: StateCounts,
    /// In each, the host that has been in its state longest comes first.
    pub(super) groups: BTreeMap<AttentionGroup, Vec<TroubledHost>>,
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
}

/// The last census, and until when it is used.
#[derive(Default)]
pub(super) struct CensusCache(Mutex<Option<(Arc<Census>, Instant)>>);

impl CensusCache {
    pub(super) async fn get(&self, site: &SiteService) -> Result<Arc<Census>, Status> {
        let mut last = self.0.lock().await;
        let began = Instant::now();
        if let Some((census, _)) = last.as_ref().filter(|(_, until)| began < *until) {
            return Ok(Arc::clone(census));
        }
        let census = Arc::new(Census::take(site).await?);
        *last = Some((Arc::clone(&census), began + pause_after(began.elapsed())));
        Ok(census)
    }
}

impl Census {
    async fn take(site: &SiteService) -> Result<Self, Status> {
        let cache = site.ops().cached().await.map_err(|error| Status::unavailable(error.to_string()))?;
        let (mut census, mut page_token) = (Census { at: Timestamp::now(), ..Census::default() }, String::new());
        loop {
            let request = ListHostsRequest { page_size: PAGE_SIZE, page_token, ..Default::default() };
            let page = site.list_hosts(Request::new(request)).await?.into_inner();
            for host in page.hosts {
                let Some(record) = host.machine_id.parse().ok().and_then(|id| cache.host(&id)) else { continue };
                census.add(host, &record);
            }
            page_token = page.next_page_token;
            if page_token.is_empty() {
                break;
            }
        }
        for hosts in census.groups.values_mut() {
            hosts.sort_by(|one, other| one.state_since.cmp(&other.state_since));
        }
        Ok(census)
    }

    fn add(&mut self, host: HostSummary, record: &HostRecord) {
        let group = AttentionGroup::of(&host);
        self.states.add_host(&host);
        let troubles = Trouble::all_of(&host).collect();
        let Some(AttentionGroup { trouble, reason: gist }) = group else { return };
        let reason = match (trouble, &record.life.failure) {
            (Trouble::NeedsOperator, Some(failure)) => format!("{}; {}", failure.cause, host.reason),
            (Trouble::Withheld, _) => host.withheld,
            (Trouble::Quarantined, _) => record.host.quarantine.iter().filter_map(|it| it.reason.as_deref()).collect(),
            (Trouble::Alerting, _) => String::new(),
            _ => host.reason,
        };
        self.groups.entry(AttentionGroup { trouble, reason: clipped(&gist, 160) }).or_default().push(TroubledHost {
            name: host.name,
            state: host.state,
            state_since: host.state_since,
            rack: host.rack,
            tenant: host.tenant,
            reason: clipped(&reason, 600),
            troubles,
            alerts: host.alerts.iter().take(MAX_PROBES).map(|probe| clipped(probe, 64)).collect(),
        });
    }
}
