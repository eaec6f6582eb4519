//! The lock of SuperNICs. The image's steps, the controller and the shipped rules are real; `mstflint` is a stand-in.

use std::{collections::BTreeSet, fs};

use controller::{
    ReconcileSettings,
    store::{Store, Transition},
};
use host_agent::{
    Call,
    simulated::{FakeMachine, Image, Request as Asked},
};
use proto::forge::{
    self,
    forge_client::ForgeClient,
    forge_server::{Forge as _, ForgeServer},
};
use testbed::TestDir;
use tonic::{Code, Request};
use types::Timestamp;

use super::{has, settle, switches};
use crate::support::{ManagedSite, host, settings};

struct Rig {
    site: ManagedSite,
    machine: FakeMachine,
    _files: TestDir,
}

impl Rig {
    async fn new(site: ManagedSite) -> Self {
        let (site, files) =
            (site.with_boot_switches(rules::Site { supernic_lock: true, ..switches("{}") }), testbed::test_dir());
        let machine = FakeMachine::new(files.path().to_owned(), host(1).as_str(), "", "02:00:00:00:00:01");
        Self { site, machine: machine.with_supernics(&["MT1", "MT2", "MT3", "MT4"]), _files: files }
    }

    /// Boots the image, which does one order for the cards, and returns where the host is then.
    async fn work(&self, crashes_before_report: bool) -> String {
        let forge = ForgeClient::new(ForgeServer::new(self.site.forge.clone()));
        let mut image = Image::discovery(&self.machine, host(1), false).unwrap();
        while let Asked::Controller(call, answer) = image.go_on() {
            let is_result = matches!(&call, Call::SuperNics(report) if report.is_result);
            if matches!(call, Call::Task) {
                settle(&self.site).await;
            } else if is_result && crashes_before_report {
                break;
            }
            answer.send(call.send(forge.clone(), &host(1)).await).unwrap();
        }
        settle(&self.site).await
    }

    fn keys(&self) -> BTreeSet<String> {
        self.machine.supernics(|cards| cards.iter().filter_map(|card| card.key.clone()).collect())
    }

    async fn go(&self, state: &str) {
        self.site.go(&host(1), Transition { to: state.into(), ..Default::default() }, Timestamp::now()).await;
    }
}

#[tokio::test]
async fn cards_are_locked_at_rest_get_new_keys_and_are_opened_for_a_cleaning() {
    let rig = Rig::new(ManagedSite::start(1, "Ready").await).await;
    has(&rig.work(false).await, &["Ready"]);
    let first = rig.keys();
    assert_eq!(first.len(), 4);

    rig.site.event("credentials.nic_lockdown", &[("value", "due")]).await.unwrap();
    has(&rig.work(false).await, &["Ready"]);
    assert_eq!((rig.keys().len(), rig.keys().is_disjoint(&first)), (4, true));
    let record = format!("{:?}", rig.site.record(1).await);
    assert!(rig.keys().iter().all(|key| !record.contains(key)));

    rig.go("WaitingForCleanup/Init").await;
    has(&rig.work(false).await, &["WaitingForCleanup/"]);
    assert_eq!((rig.keys().len(), rig.site.state(1).await.contains("Unlock")), (0, false));
}

#[tokio::test]
async fn a_card_that_stays_open_or_has_a_strangers_key_is_named_and_keeps_tenants_off() {
    for (key, fault) in
        [(None, "Secure host mode is not enabled"), (Some("1234".to_owned()), "no key of the site opens it")]
    {
        let rig = Rig::new(ManagedSite::start(1, "Ready").await).await;
        rig.machine.supernics(|mut cards| (cards[2].lacks_lock, cards[2].key) = (key.is_none(), key));
        has(&rig.work(false).await, &["LockingSuperNics"]);
        has(&format!("{:?}", rig.site.explain(1).await), &["SuperNIC MT3 at 0000:62:00.0", fault]);
    }
}

#[tokio::test]
async fn a_crash_before_the_report_and_a_rotation_lose_no_key() {
    let rig = Rig::new(ManagedSite::start(1, "Ready").await).await;
    has(&rig.work(true).await, &["LockingSuperNics"]);
    assert_eq!(rig.keys().len(), 4);
    rig.site.event("credentials.nic_lockdown", &[("value", "due")]).await.unwrap();
    rig.go("RotatingNicLockdown").await;
    has(&rig.work(true).await, &["RotatingNicLockdown"]);
    rig.go("Decommissioning/DeconfiguringHost/ClearSuperNicLockdown").await;
    rig.work(false).await;
    assert_eq!(rig.keys().len(), 0);
}

#[tokio::test]
async fn no_key_goes_to_another_host_or_without_an_order() {
    let rig = Rig::new(ManagedSite::start(2, "Ready").await).await;
    rig.work(false).await;
    let running = rig.site.reconcile(ReconcileSettings { site: rig.site.app.switches().clone(), ..settings() });
    rig.site.acknowledge_all(2).await;
    let order = rig.site.offered("nics.lock", "host-2").await;
    let cards = vec![proto::hardware::SuperNic {
        address: "a".into(),
        serial: "MT2".into(),
        is_locked: true,
        ..Default::default()
    }];
    for (n, fault) in [(1, "has ended"), (2, "MT2 belongs to host-1")] {
        let report = forge::SuperNicReport {
            machine_id: Some((&host(n)).into()),
            order: order.id.clone(),
            cards: cards.clone(),
            is_result: false,
        };
        let refusal = rig.site.forge.report_super_nics(Request::new(report)).await.unwrap_err();
        assert_eq!(refusal.code(), Code::FailedPrecondition);
        has(refusal.message(), &[fault]);
    }
    running.stop().await;
}

#[tokio::test]
async fn a_site_whose_secret_is_gone_does_not_start() {
    let files = testbed::test_dir();
    let url = format!("sqlite:{}", files.path().join("site.db").display());
    let store = Store::open(&url).await.unwrap();
    let mut tx = store.write().await.unwrap();
    tx.add_lock_secret(7, "secret".to_owned());
    tx.commit().await.unwrap();
    store.close().await;
    let file = files.path().join("site.db.logins");
    assert!(fs::read_to_string(&file).unwrap().contains("supernic-secret-7"));
    let noted = Store::inspect(&url).await.unwrap().unwrap().login_generation;
    fs::remove_file(&file).unwrap();
    has(&::store::check_login_file(Some(&file), noted).unwrap_err(), &["the login file is missing"]);
}
