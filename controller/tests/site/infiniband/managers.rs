//! Several subnet managers, with and without agents.

use app::drivers::Infiniband;
use proto::{
    fabric::{ConfiguredPartition, FabricStatus, SeenManager},
    forge::forge_server::Forge as _,
    site::{SubnetManagerRef, site_server::Site as _},
};
use serde_json::json;
use tonic::{Code, Request};

use super::{Fabric, all_ports, guid};
use crate::support::Database;

const MASTER: u64 = 0xa1;
const STANDBY: u64 = 0xa2;

fn report(own: u64, managers: &[u64]) -> FabricStatus {
    let managers = managers
        .iter()
        .map(|&guid| SeenManager { guid, lid: 1, is_master: guid == MASTER, is_of_ufm: false })
        .collect();
    FabricStatus {
        own_ports: vec![own],
        managers,
        is_read: true,
        is_complete: true,
        is_configured: true,
        ..Default::default()
    }
}

impl Fabric {
    async fn with_standby(database: &Database) -> Self {
        Self::reporting(database, super::POOL, |text| text, report(MASTER, &[MASTER, STANDBY])).await
    }

    async fn hear(&mut self, status: FabricStatus) {
        self.forge.record_fabric_status(Request::new(status)).await.unwrap();
        self.round().await;
    }

    async fn delete_manager(&self, guid: &str) -> Code {
        let answer = self.operators.delete_subnet_manager(Request::new(SubnetManagerRef { guid: guid.into() })).await;
        answer.map_or_else(|refusal| refusal.code(), |_| Code::Ok)
    }
}

#[tokio::test]
async fn what_a_standby_would_open_counts_before_it_takes_over() {
    let database = Database::sqlite();
    let mut site = Fabric::with_standby(&database).await;
    let request = site.request(1, all_ports(&site.partition("a").await));
    assert!(site.allocate(request.clone()).await.unwrap_err().message().contains("subnet_manager"));
    assert!(site.overview("").await.openings[0].ends_with("0x00000000000000a2 has none"));

    let standby = report(STANDBY, &[MASTER, STANDBY]);
    for name in ["enforcement", "of_a_later_release"] {
        site.hear(FabricStatus { openings: vec![name.into()], ..standby.clone() }).await;
        assert!(matches!(&site.overview("").await.openings[..], [opening] if opening.contains(name)));
        assert_eq!(site.allocate(request.clone()).await.unwrap_err().code(), Code::FailedPrecondition);
    }
    site.hear(standby).await;
    site.allocate(request).await.unwrap();
}

#[tokio::test]
async fn a_host_that_an_absent_manager_still_lists_waits_for_its_deletion() {
    let database = Database::sqlite();
    let mut site = Fabric::with_standby(&database).await;
    let partitions = vec![ConfiguredPartition { pkey: 0x1a, guids: vec![guid(1, 1)] }];
    site.hear(FabricStatus { partitions, ..report(STANDBY, &[MASTER, STANDBY]) }).await;
    let instance = site.member(1, &site.partition("a").await).await;
    assert_eq!(site.delete_manager("0xa2").await, Code::FailedPrecondition);

    site.status = report(MASTER, &[MASTER]);
    site.take_back(1, &instance).await;
    site.round().await;
    site.driver = Infiniband::of(&site.app).unwrap();
    site.round().await;
    let refusal = site.allocate(site.request(1, json!(null))).await.unwrap_err();
    assert!(refusal.message().contains("subnet manager 0x00000000000000a2"), "{refusal}");
    assert_eq!(site.alerts(2).await, [""; 0], "it has never been a member");

    for (guid, code) in [("a2", Code::InvalidArgument), ("0xa2", Code::Ok), ("0xa2", Code::NotFound)] {
        assert_eq!(site.delete_manager(guid).await, code);
    }
    site.round().await;
    site.allocate(site.request(1, json!(null))).await.unwrap();
}
