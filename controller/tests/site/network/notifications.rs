//! Notifications: a change wakes the DPUs whose configuration it changes, and no others.

use std::{
    num::NonZeroU32,
    pin::pin,
    sync::Arc,
    task::{Context, Poll, Waker},
    time::Duration,
};

use controller::{ForgeService, Notifier, Site};
use proto::{
    MachineId,
    forge::{self, forge_server::Forge as _},
};
use tokio_stream::StreamExt as _;
use tonic::{Code, Request, codegen::BoxStream};

use super::security_groups::{group, put};
use crate::support::{
    Database, TestSite, config, dpu, host, new_hosts, ready_site, rule_settings, shipped_pack, start,
};

type Stream = BoxStream<forge::NetworkConfigNotification>;

const NOBODY: [&str; 0] = [];

/// A site whose DPUs all have streams.
struct Watched {
    notifier: Notifier,
    forge: ForgeService,
    streams: Vec<(String, Stream)>,
}

impl Watched {
    async fn new(site: &TestSite, hosts: usize, per_second: u32) -> Self {
        let rules = Arc::new(rules::load_pack(&shipped_pack()).unwrap());
        let same = Site::resume(site.store.clone(), Some(site.network.clone()), rule_settings(), rules);
        let notifier = Notifier::new(&same, NonZeroU32::new(per_second).unwrap());
        let forge = site.forge.clone().notifying(Some(notifier.clone()));
        let mut watched = Self { notifier, forge, streams: Vec::new() };
        for (host, place) in (1..=hosts).flat_map(|host| [(host, 0), (host, 1)]) {
            let tag = watched.poll(&dpu(host, place), "").await;
            let stream = watched.open(&dpu(host, place), &tag).await;
            watched.streams.push((format!("{host}.{place}"), stream));
        }
        assert_eq!(watched.woken(), NOBODY);
        watched
    }

    /// Polls as the agent does, and returns the new tag.
    async fn poll(&self, dpu: &MachineId, tag: &str) -> String {
        let response = self.forge.get_managed_host_network_config(poll(dpu, tag)).await.unwrap();
        response.metadata().get(proto::CONFIG_TAG).unwrap().to_str().unwrap().into()
    }

    async fn open(&self, dpu: &MachineId, tag: &str) -> Stream {
        self.forge.watch_network_config(Request::new(watch(dpu, tag))).await.unwrap().into_inner()
    }

    /// The DPUs that are notified in a turn after a second.
    fn woken(&mut self) -> Vec<String> {
        self.notifier.turn(Duration::from_secs(1));
        self.streams
            .iter_mut()
            .filter_map(|(name, stream)| (next(stream) == Some(Code::Ok)).then(|| name.clone()))
            .collect()
    }
}

fn poll(dpu: &MachineId, tag: &str) -> Request<forge::ManagedHostNetworkConfigRequest> {
    let mut request = Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some(dpu.into()) });
    request.metadata_mut().insert(proto::READS_WALLS, "1".parse().unwrap());
    request.metadata_mut().insert(proto::CONFIG_TAG, tag.parse().unwrap());
    request
}

fn watch(dpu: &MachineId, tag: &str) -> forge::NetworkConfigWatchRequest {
    forge::NetworkConfigWatchRequest { dpu_machine_id: Some(dpu.into()), config_tag: tag.into() }
}

/// What a stream has now: `Ok` for a notification, or the code of its end.
fn next(stream: &mut Stream) -> Option<Code> {
    let polled = pin!(stream.next()).poll(&mut Context::from_waker(Waker::noop()));
    match polled {
        Poll::Ready(message) => Some(message?.map_or_else(|status| status.code(), |_| Code::Ok)),
        Poll::Pending => None,
    }
}

async fn quarantine(site: &TestSite, n: usize) {
    let request = forge::SetManagedHostQuarantineStateRequest {
        machine_id: Some((&host(n)).into()),
        quarantine_state: Some(forge::ManagedHostQuarantineState::default()),
    };
    site.forge.set_managed_host_quarantine_state(Request::new(request)).await.unwrap();
}

#[tokio::test]
async fn a_change_of_a_host_notifies_its_dpus_if_it_changes_their_configuration() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    let mut watched = Watched::new(&site, 2, 2_000).await;
    site.rent(1, &vpc).await;
    site.put_in_state(&host(1), "Assigned/Ready").await;
    assert_eq!(watched.woken(), NOBODY, "the host is still on the admin network");
    site.use_admin_network(&host(1), false).await;
    assert_eq!(watched.woken(), ["1.0", "1.1"]);
    site.acknowledge_all(1).await;
    assert_eq!(watched.woken(), NOBODY, "a report changes no configuration");
    quarantine(&site, 2).await;
    assert_eq!(watched.woken(), ["2.0", "2.1"]);
    site.forget_host(2).await;
    assert_eq!(watched.woken(), ["2.0", "2.1"]);
    site.add(&new_hosts(2)[1..]).await;
    assert_eq!(watched.woken(), ["2.0", "2.1"]);
    assert_eq!(watched.woken(), NOBODY);
}

#[tokio::test]
async fn a_change_of_a_network_notifies_the_dpus_that_use_it() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    site.rent(1, &vpc).await;
    site.put_in_use().await;
    let mut watched = Watched::new(&site, 2, 2_000).await;
    put(&site, group("web", 443)).await;
    site.vpc("red", &["10.99.0.0/24"]).await;
    assert_eq!(watched.woken(), NOBODY);
    // Without new versions, as in a change of more instances than get theirs at once.
    site.write(async |tx| tx.set_vpc_security_group(vpc.id, Some("web")).await.unwrap()).await;
    assert_eq!(watched.woken(), ["1.0"], "the other DPU has no interface");
    put(&site, group("web", 8443)).await;
    assert_eq!(watched.woken(), ["1.0"]);
    for peered in [true, false] {
        site.peer("blue", "red", peered).await.unwrap();
        assert_eq!(watched.woken(), ["1.0"]);
    }
}

#[tokio::test]
async fn a_change_between_a_poll_and_the_opening_of_the_stream_is_not_missed() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let mut watched = Watched::new(&site, 0, 2_000).await;
    let tag = watched.poll(&dpu(1, 0), "").await;
    quarantine(&site, 1).await;
    watched.woken();
    let mut first = watched.open(&dpu(1, 0), &tag).await;
    assert_eq!([next(&mut first), next(&mut first)], [Some(Code::Ok), None]);
    let tag = watched.poll(&dpu(1, 0), &tag).await;
    let mut second = watched.open(&dpu(1, 0), &tag).await;
    assert_eq!([next(&mut first), next(&mut second)], [Some(Code::Aborted), None], "a DPU has one stream");
    drop(first);
    site.forget_host(1).await;
    watched.woken();
    assert_eq!(next(&mut second), Some(Code::Ok));
}

#[tokio::test]
async fn quarantines_and_deletions_pass_the_rate_limit() {
    let database = Database::sqlite();
    let site = TestSite::with_hosts(&database.url, 4).await;
    let mut watched = Watched::new(&site, 4, 1).await;
    for n in [1, 2] {
        site.use_admin_network(&host(n), false).await;
    }
    let mut woken = watched.woken();
    assert_eq!(woken.len(), 1);
    quarantine(&site, 3).await;
    site.forget_host(4).await;
    let (urgent, paced): (Vec<_>, Vec<_>) = watched.woken().into_iter().partition(|name| name.as_str() > "3");
    assert_eq!(urgent, ["3.0", "3.1", "4.0", "4.1"]);
    assert_eq!(paced.len(), 1);
    woken.extend(paced.into_iter().chain(watched.woken()).chain(watched.woken()));
    woken.sort();
    assert_eq!(woken, ["1.0", "1.1", "2.0", "2.1"]);
}

#[tokio::test]
async fn a_dpu_that_has_polled_meanwhile_is_not_notified() {
    let database = Database::sqlite();
    let site = TestSite::start(&database.url).await;
    let mut watched = Watched::new(&site, 1, 2_000).await;
    site.use_admin_network(&host(1), false).await;
    watched.poll(&dpu(1, 0), "an older one").await;
    assert_eq!(watched.woken(), ["1.1"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_shutdown_ends_the_streams() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "[timing]\ndrain_secs = 3600")).await;
    let mut client = daemon.forge().await;
    let response = client.get_managed_host_network_config(poll(&dpu(1, 0), "")).await.unwrap();
    assert!(response.metadata().contains_key(proto::NOTIFIES));
    let mut stream = client.watch_network_config(watch(&dpu(1, 0), "out of date")).await.unwrap().into_inner();
    assert!(stream.message().await.unwrap().is_some());
    tokio::time::timeout(Duration::from_secs(120), daemon.stop()).await.unwrap();
    let end = loop {
        if let Err(status) = stream.message().await.map(Option::unwrap) {
            break status;
        }
    };
    assert_eq!((end.code(), end.message()), (Code::Unavailable, "the controller is stopping"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rate_of_zero_turns_notifications_off() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config(dir.path(), "[notifications]\nper_second = 0")).await;
    let mut client = daemon.forge().await;
    let response = client.get_managed_host_network_config(poll(&dpu(1, 0), "")).await.unwrap();
    assert!(!response.metadata().contains_key(proto::NOTIFIES));
    assert_eq!(client.watch_network_config(watch(&dpu(1, 0), "")).await.unwrap_err().code(), Code::Unimplemented);
    daemon.stop().await;
}
