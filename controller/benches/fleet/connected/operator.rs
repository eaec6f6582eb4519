//! An operator who watches the site while DPUs reconnect. It has a thread of its own, so that no agent delays it here.

use std::{
    collections::HashSet,
    time::{Duration, Instant},
};

use anyhow::Result;
use proto::site::{HostRef, ListHostsRequest, site_client::SiteClient};
use tokio::{sync::oneshot, task::JoinHandle};
use tonic::transport::Endpoint;

use crate::agents::Latencies;

const CALL_INTERVAL: Duration = Duration::from_millis(200);
/// Lists read all hosts, so only every so many calls are followed by them.
const CALLS_PER_LIST: usize = 10;

#[derive(Default)]
pub(super) struct Observed {
    /// Of `host show`, each with a new connection as in `sitectl`.
    pub(super) latencies: Latencies,
    /// Hosts that had a `HeartbeatTimeout` in any list.
    pub(super) timed_out: HashSet<String>,
    /// Free hosts that could not be allocated in any list.
    pub(super) unallocatable: HashSet<String>,
}

pub(super) struct Operator {
    stop: oneshot::Sender<()>,
    thread: JoinHandle<Result<Observed>>,
}

impl Operator {
    pub(super) fn start(endpoint: Endpoint) -> Self {
        let (stop, stopped) = oneshot::channel();
        let thread = tokio::task::spawn_blocking(move || {
            tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(watch(endpoint, stopped))
        });
        Self { stop, thread }
    }

    pub(super) async fn stop(self) -> Result<Observed> {
        drop(self.stop);
        self.thread.await?
    }
}

async fn watch(endpoint: Endpoint, mut stopped: oneshot::Receiver<()>) -> Result<Observed> {
    let (endpoint, mut observed) = (endpoint.timeout(Duration::from_secs(60)), Observed::default());
    for call in (0..CALLS_PER_LIST).cycle() {
        let is_last = tokio::time::timeout(CALL_INTERVAL, &mut stopped).await.is_ok();
        let began = Instant::now();
        let mut client = SiteClient::new(endpoint.connect_lazy()).max_decoding_message_size(usize::MAX);
        let answer = client.get_host(HostRef { host: testbed::host_name(1) }).await.map(drop);
        let is_answered = answer.is_ok();
        observed.latencies.note(began, answer);
        if is_last || (call == 0 && is_answered) {
            let timed_out = ListHostsRequest { alert: "HeartbeatTimeout".into(), ..ListHostsRequest::default() };
            let unallocatable = ListHostsRequest { not_allocatable: true, ..ListHostsRequest::default() };
            for (request, names) in [(timed_out, &mut observed.timed_out), (unallocatable, &mut observed.unallocatable)]
            {
                names.extend(client.list_hosts(request).await?.into_inner().hosts.into_iter().map(|host| host.name));
            }
        }
        if is_last {
            break;
        }
    }
    observed.latencies = Latencies::new(vec![observed.latencies]);
    Ok(observed)
}
