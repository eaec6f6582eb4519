//! Keys that a lost database may have given out.

use controller::Timestamp;
use fleet::DatabaseTrust;
use proto::{
    fabric::{ConfiguredPartition, FabricStatus},
    forge::TenantState,
};
use tonic::Code;

use super::{Fabric, POOL, absent, active, all_ports, guid};
use crate::support::{Database, TENANT, host};

impl Fabric {
    pub(super) async fn set_trust(&self, n: usize, trust: DatabaseTrust) {
        let finding = DatabaseTrust::FINDING.finding(&trust, Timestamp::now());
        self.write(async |tx| {
            tx.put_finding(&host(n), &finding).await.unwrap();
        })
        .await;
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
