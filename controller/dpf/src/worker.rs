//! One loop does orders and reports facts, so that no report of an earlier state can follow an order's result.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use anyhow::Result;
use futures_util::StreamExt as _;
use proto::site::{
    HostEvent, ListWorkRequest, ReportedFact, TakeWorkRequest, WorkDone, WorkFailed, WorkOrder, WorkProgress,
    WorkReport, site_client::SiteClient, work_report::Report,
};
use tokio::time::{Instant, timeout, timeout_at};
use tonic::{Code, Status, transport::Channel};
use tracing::{info, warn};

use crate::{
    cluster::{Cluster, Fault},
    objects::node_name,
    orders::Job,
    settings::Settings,
};

/// The same after a restart, which so takes its orders up again at once.
const HOLDER: &str = "dpf-worker";
const POLL: Duration = Duration::from_secs(1);
/// All facts are reported again after this time: the controller forgets some with each order, whoever ends that.
const REPEAT: Duration = Duration::from_secs(300);
const LIMIT: Duration = Duration::from_secs(60);

pub(crate) struct Worker {
    pub(crate) site: SiteClient<Channel>,
    pub(crate) cluster: Cluster,
    pub(crate) settings: Settings,
    /// By node.
    pub(crate) reported: BTreeMap<String, Vec<ReportedFact>>,
    pub(crate) changed: BTreeSet<String>,
}

impl Worker {
    pub(crate) async fn run(mut self) {
        let (mut changes, mut repeated, mut last_error) = (self.cluster.changes(), Instant::now(), String::new());
        loop {
            let next = Instant::now() + POLL;
            while let Ok(Some(change)) = timeout_at(next, changes.next()).await {
                self.changed.extend(change.inspect_err(|error| warn!(%error, "a watch has broken")));
            }
            if repeated.elapsed() > REPEAT {
                self.changed.extend(std::mem::take(&mut self.reported).into_keys());
                repeated = Instant::now();
            }
            let error = self.pass().await.err().map(|error| error.to_string()).unwrap_or_default();
            if error != last_error {
                if error.is_empty() { info!("working again") } else { warn!(error, "trying again") }
            }
            last_error = error;
        }
    }

    async fn pass(&mut self) -> Result<()> {
        let orders = self.site.list_work(ListWorkRequest::default()).await?.into_inner().orders;
        for order in orders.iter().filter(|order| order.action.starts_with("dpf.")) {
            match self.work(order).await {
                // It has ended, is somebody else's, or is held back by an interlock.
                Err(status) if matches!(status.code(), Code::FailedPrecondition | Code::NotFound | Code::Aborted) => {}
                worked => worked?,
            }
        }
        while let Some(node) = self.changed.first().cloned() {
            self.report(&node).await?;
            self.changed.remove(&node);
        }
        Ok(())
    }

    async fn work(&mut self, order: &WorkOrder) -> Result<(), Status> {
        let take = TakeWorkRequest { order: order.id.clone(), holder: HOLDER.to_owned(), lease_seconds: 0 };
        let order = &self.site.take_work(take).await?.into_inner();
        let Some((host, dpus)) = order.machines.split_first() else { return Ok(()) };
        self.reported.remove(&node_name(host));
        self.changed.insert(node_name(host));
        let job = Job { cluster: &self.cluster, settings: &self.settings, order, host, dpus };
        let short = |text: String| format!("{:.1000}", types::one_line(&text));
        let report = match timeout(LIMIT, job.run()).await.unwrap_or_else(|_| Err(too_slow())) {
            Ok(facts) => Report::Done(WorkDone { facts }),
            Err(Fault::Refused(reason)) => Report::Failed(WorkFailed { reason: short(reason) }),
            Err(Fault::Pending(text)) if short(text.clone()) == order.progress => return Ok(()),
            Err(Fault::Pending(text)) => Report::Progress(WorkProgress { text: short(text), lease_seconds: 0 }),
        };
        let report = WorkReport { order: order.id.clone(), lease: order.lease, report: Some(report) };
        let WorkOrder { action, host, status, reason, progress, .. } =
            self.site.report_work(report).await?.into_inner();
        info!(action, host, status, reason, progress, "reported");
        Ok(())
    }

    /// Reports the facts that have changed. If the API server does not respond, nothing is reported.
    async fn report(&mut self, node: &str) -> Result<()> {
        let observed = timeout(LIMIT, self.cluster.observe(node)).await.map_err(|_| too_slow())??;
        let before = self.reported.remove(node).unwrap_or_default();
        let Some((host, facts)) = observed else { return Ok(()) };
        for ReportedFact { name, value, dpu } in facts.iter().filter(|fact| !before.contains(fact)).cloned() {
            let arguments = [("dpu".to_owned(), dpu), ("value".to_owned(), value)].into();
            match self.site.report_host_event(HostEvent { host: host.clone(), kind: name, arguments }).await {
                Err(status)
                    if matches!(status.code(), Code::NotFound | Code::InvalidArgument | Code::FailedPrecondition) =>
                {
                    warn!(node, error = status.message(), "the controller takes no facts of this node");
                    break;
                }
                sent => drop(sent?),
            }
        }
        self.reported.insert(node.to_owned(), facts);
        Ok(())
    }
}

fn too_slow() -> Fault {
    Fault::Pending(format!("the API server does not respond within {} s", LIMIT.as_secs()))
}
