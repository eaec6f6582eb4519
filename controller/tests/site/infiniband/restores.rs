//! Keys that a lost database may have given out.

use app::ops::{Caller, ConfigPoll, Role};
use controller::Timestamp;
use fleet::{DatabaseTrust, infiniband::HostPorts};
use proto::{
    fabric::{ConfiguredPartition, FabricStatus},
    forge::TenantState,
    site::{ResumeSiteRequest, site_server::Site as _},
};
use tonic::{Code, Request};

use super::{
    Fabric, POOL, absent, active, all_ports,
    cables::{NO_KEY, RED},
    guid,
};
use crate::support::{Database, TENANT, dpu, host};

impl Fabric {
    pub(super) async fn set_trust(&self, n: usize, trust: DatabaseTrust) {
        let finding = DatabaseTrust::FINDING.finding(&trust, Timestamp::now());
        self.write(async |tx| {
            tx.put_finding(&host(n), &finding).await.unwrap();
        })
        .await;
    }

    /// Stores that the BMC of host `n` has shown these serial numbers of its two adapters.
    pub(super) async fn show_serials(&self, n: usize, serials: [&str; 2]) {
        let mut ports = HostPorts::of(&self.store.read().await.unwrap().host_record(&host(n)).await.unwrap());
        ports.take_serials(&serials.map(|serial| Some(serial.to_owned())));
        self.write(async |tx| tx.put_finding(&host(n), &ports.finding(Timestamp::now())).await.unwrap()).await;
    }

    /// Pauses the site as a restore would.
    async fn pause(&self) {
        let now = Timestamp::now().micros().to_string();
        self.write(async |tx| tx.put_site_note("restored_at", &now).await.unwrap()).await;
        self.store.load_pause().await.unwrap();
    }

    /// Pauses the site, and resumes it by force.
    async fn resume_after_restore(&mut self) -> Vec<String> {
        self.pause().await;
        self.round().await;
        let request = ResumeSiteRequest { force: true, ..Default::default() };
        let resumed = self.operators.resume_site(Request::new(request)).await.unwrap().into_inner();
        for n in 1..=3 {
            self.set_trust(n, DatabaseTrust::Vouched).await;
        }
        resumed.next_steps
    }
}

#[tokio::test]
async fn no_port_gets_a_key_that_a_host_in_doubt_keeps() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let partition = site.partition("a").await;
    let instance = site.member(1, &partition).await;
    // Since the backup, the key has gone from one port of host 1 to one of host 2, whose link is down now.
    site.set_trust(2, DatabaseTrust::InDoubt).await;
    site.odd = [(guid(1, 2), active(&[0x7fff])), (guid(2, 1), absent())].into();
    site.status.partitions = vec![ConfiguredPartition { pkey: 0x1a, guids: vec![guid(2, 1)] }];
    site.round().await;
    assert_eq!(site.keys(1).await, [0x1a, 0]);
    assert_eq!(site.state(&instance).await, TenantState::Configuring);
    assert!(site.overview("").await.warnings[0].contains("0x1a, as host-2"));
    let refusal = site.allocate(site.request(3, all_ports(&partition))).await.unwrap_err();
    assert!(refusal.message().contains("may be in use outside it"), "{refusal}");
    site.member(3, &site.partition("b").await).await;

    site.set_trust(2, DatabaseTrust::Vouched).await;
    assert_eq!(site.keys(1).await, [0x1a; 2]);
}

#[tokio::test]
async fn no_key_is_given_out_before_the_whole_fabric_has_been_read() {
    let database = Database::sqlite();
    let incomplete = FabricStatus { is_read: true, ..Default::default() };
    let mut site = Fabric::reporting(&database, POOL, |text| text, incomplete).await;
    site.member(1, &site.partition("a").await).await;
    site.set_trust(2, DatabaseTrust::InDoubt).await;
    site.store.remember_unknown_tenant(Timestamp::now());
    let keys: Vec<_> = site.wanted().await.ports.iter().map(|port| port.pkey).collect();
    assert_eq!(keys, [None, None, None, None, Some(0), Some(0)]);
    assert_eq!(site.create("b", TENANT, None).await.unwrap_err().code(), Code::FailedPrecondition);

    site.status.is_complete = true;
    site.round().await;
    assert_eq!(site.keys(1).await, [0x1a; 2]);
    site.partition("b").await;
}

#[tokio::test]
async fn a_restore_from_before_a_mix_up_gives_no_key_back() {
    let database = Database::sqlite();
    let (mut site, _) = Fabric::cabled(&database).await;
    site.odd = [(guid(1, 1), active(&[0x7fff])), (guid(1, 2), active(&[0x801a, 0x7fff]))].into();
    let steps = site.resume_after_restore().await;
    assert!(steps.concat().contains("0x0002c90300000101 in 0000:01:00.0/1 of host-1"), "{steps:?}");
    site.odd.clear();
    site.round().await;
    assert_eq!(site.keys(1).await, [NO_KEY, RED]);
    assert!(site.alerts(3).await.concat().contains("may be in host-1"), "the free host may be the other half");
    site.accept(1, "cables", false).await.unwrap();
    site.round().await;
    assert_eq!(site.keys(1).await, [RED; 2]);
    assert_eq!(site.alerts(3).await, [""; 0]);
}

#[tokio::test]
async fn after_a_restore_a_host_without_its_key_gets_it_back_only_once_its_bmc_shows_the_same_serials() {
    for (shown, key) in [(["MT1", "MT2"], RED), (["MT1", "MT9"], NO_KEY)] {
        let database = Database::sqlite();
        let mut site = Fabric::with_sensors(&database).await;
        site.member(1, &site.partition("red").await).await;
        site.plug_as_built().await;
        site.show_serials(1, ["MT1", "MT2"]).await;
        site.odd = [1, 2].map(|port| (guid(1, port), active(&[0x7fff]))).into();
        site.resume_after_restore().await;
        site.odd.clear();
        site.round().await;
        assert_eq!(site.keys(1).await, [NO_KEY; 2]);

        site.show_serials(1, shown).await;
        site.round().await;
        assert_eq!(site.keys(1).await, [key; 2], "{shown:?}");
    }
}

#[tokio::test]
async fn a_quarantine_that_only_the_backup_has_takes_no_key_until_it_is_repeated() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    site.member(1, &site.partition("red").await).await;
    let operator = Caller::new(Role::Operator, None);
    site.app.operations().set_quarantine(&operator, &host(1), None).await.unwrap();
    site.round().await;
    site.pause().await;
    let first_key = async |site: &mut Fabric| site.wanted().await.ports[0].pkey;
    assert_eq!(first_key(&mut site).await, None, "no DPU has been heard");

    let mut poll = ConfigPoll::default();
    poll.running.network = Some("V99-T1".parse().unwrap());
    site.app.operations().dpu_config(&operator, &dpu(1, 0), poll).await.unwrap_err();
    assert_eq!(first_key(&mut site).await, None, "its DPU is fenced without it");
    assert!(site.detail(1).await.summary.unwrap().headline.contains("the backup's quarantine is not in effect"));

    site.app.operations().set_quarantine(&operator, &host(1), None).await.unwrap();
    assert_eq!(first_key(&mut site).await, Some(NO_KEY));
}

#[tokio::test]
async fn the_dry_run_says_that_a_quarantine_hides_the_partition_of_an_instance() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    site.member(1, &site.partition("red").await).await;
    site.app.operations().set_quarantine(&Caller::new(Role::Operator, None), &host(1), None).await.unwrap();
    let steps = site.resume_after_restore().await;
    let is_warning = |step: &&String| step.contains("has changed since the backup. The site has `red` for it.");
    assert_eq!(steps.iter().filter(is_warning).count(), 1, "{steps:?}");
}

#[tokio::test]
async fn ports_that_have_a_contested_key_can_be_given_its_partition() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let partition = site.partition("a").await;
    site.set_trust(2, DatabaseTrust::InDoubt).await;
    site.status.partitions = vec![ConfiguredPartition { pkey: 0x1a, guids: vec![guid(2, 1), guid(3, 1), guid(3, 2)] }];
    site.round().await;
    let refusal = site.allocate(site.request(1, all_ports(&partition))).await.unwrap_err();
    assert!(refusal.message().contains("may be in use outside it"), "{refusal}");
    site.allocate(site.request(3, all_ports(&partition))).await.unwrap();
}
