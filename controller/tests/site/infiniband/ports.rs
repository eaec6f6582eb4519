//! What readings and inventories make of ports.

use app::drivers::Infiniband;
use proto::{
    fabric::PortReading,
    forge::{self, TenantState, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use serde_json::json;
use tonic::Request;

use super::{Fabric, POOL, absent, active, all_ports, guid, reported};
use crate::support::{DAMAGED, Database, host, repair_finding};

#[tokio::test]
async fn a_moved_instance_is_ready_only_by_a_reading_of_its_version_on_both_sides() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let (first, second) = (site.partition("a").await, site.partition("b").await);
    let id = site.member(1, &first).await;
    let (old, before) = (site.wanted().await, site.instance(&id).await);
    for (partition, key) in [(&second, 0x1b), (&first, 0x1a)] {
        let infiniband = serde_json::from_value(all_ports(partition)).unwrap();
        let moved =
            site.update(&id, forge::InstanceConfig { infiniband, ..before.config.clone().unwrap() }).await.unwrap();
        assert_eq!(moved.network_config_version, before.network_config_version, "its DPUs have nothing to do");
        assert_eq!(site.keys(1).await, [key; 2]);
    }
    site.confirm(&old).await;
    assert_eq!(site.state(&id).await, TenantState::Configuring, "the same key under an older version");
    for reading in [
        PortReading { switch_table: vec![0x801b, 0x801a], ..active(&[0x801a]) },
        active(&[0x1a]),
        active(&[0x7fff]),
        absent(),
    ] {
        site.odd.insert(guid(1, 1), reading.clone());
        site.round().await;
        assert_eq!(site.state(&id).await, TenantState::Configuring, "{reading:x?}");
    }
    site.odd.clear();
    site.round().await;
    // A restart of the controller changes nothing.
    let told = site.wanted().await;
    site.driver = Infiniband::of(&site.app).unwrap();
    assert_eq!((site.wanted().await, site.state(&id).await), (told, TenantState::Ready));
}

#[tokio::test]
async fn a_released_host_is_withheld_until_its_ports_read_clean() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let id = site.member(1, &site.partition("a").await).await;
    site.take_back(1, &id).await;
    (site.status.is_read, site.status.fault) = (false, "the subnet manager does not answer".into());
    site.round().await;
    let probes =
        |alerts: Vec<String>| Vec::from_iter(alerts.iter().map(|alert| alert.split(':').next().unwrap().to_owned()));
    assert_eq!(probes(site.alerts(1).await), ["IbFabricUnread", "IbCleanupPending"]);
    assert_eq!(probes(site.alerts(2).await), ["IbFabricUnread"]);
    (site.status.is_read, site.status.fault) = (true, String::new());
    site.odd.insert(guid(1, 2), absent());
    site.round().await;
    let port = "0x0002c90300000102 in 0000:02:00.0/1";
    assert_eq!(
        site.alerts(1).await,
        [format!("IbCleanupPending: May still have a tenant's key: {port}"), format!("IbPortDown: Down: {port}")]
    );
    site.odd.clear();
    site.round().await;
    assert_eq!((site.alerts(1).await, site.detail(1).await.summary.unwrap().withheld), (vec![], String::new()));
}

#[tokio::test]
async fn a_quarantine_is_in_effect_once_the_ports_are_out() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let partition = site.partition("a").await;
    let ids = [site.member(1, &partition).await, site.member(2, &partition).await];
    let reach = async |site: &Fabric| {
        let [instance_id, destination] = ids.clone().map(|id| id.value);
        let request =
            site::ReachRequest { instance_id, destination, protocol: "infiniband".into(), ..Default::default() };
        let reach = site.operators.explain_reach(Request::new(request)).await.unwrap().into_inner();
        (reach.permitted, reach.reason)
    };
    assert_eq!(reach(&site).await, (true, "both are in the partition `a` (0x1a)".into()));
    let quarantine_state = Some(forge::ManagedHostQuarantineState::default());
    let order = forge::SetManagedHostQuarantineStateRequest { machine_id: Some((&host(2)).into()), quarantine_state };
    site.forge.set_managed_host_quarantine_state(Request::new(order)).await.unwrap();
    assert_eq!((site.keys(1).await, site.keys(2).await), (vec![0x1a; 2], vec![0; 2]));
    assert!(site.detail(2).await.summary.unwrap().quarantine_waits_for.contains("2 InfiniBand ports"));
    site.round().await;
    assert_eq!(site.detail(2).await.summary.unwrap().quarantine_waits_for, "host-2-dpu0 to confirm its configuration");
    site.acknowledge_all(2).await;
    assert_eq!(
        (site.detail(2).await.summary.unwrap().quarantine_waits_for, reach(&site).await.0),
        (String::new(), false)
    );

    // Keys outside the pool are left alone, and shown.
    site.odd = [(guid(1, 1), active(&[0x801a, 0xf000])), (guid(2, 1), active(&[0x7000]))].into();
    site.round().await;
    assert_eq!(
        (site.state(&ids[0]).await, &site.overview("host-1").await.ports[0].other_pkeys[..]),
        (TenantState::Ready, &["0x7000 full".to_owned()][..])
    );
    assert!(matches!(reach(&site).await, (true, why) if why.contains("0x7000")));
    assert_eq!(
        site.detail(2).await.summary.unwrap().quarantine_leaves_open,
        "InfiniBand to the site's partition 0x7000"
    );
}

#[tokio::test]
async fn a_free_host_whose_port_no_longer_answers_is_withheld() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    site.odd.insert(guid(1, 1), PortReading { fault: "no answer".into(), ..Default::default() });
    site.round().await;
    assert!(matches!(&site.alerts(1).await[..], [alert] if alert.starts_with("IbPortUnread")));
}

#[tokio::test]
async fn a_new_port_without_a_link_is_named_unless_its_sku_has_no_cable_there() {
    for (unused, is_down, alert) in [
        ("[]", true, "IbPortDown: Down"),
        ("[]", false, "IbPortUnseen: Not seen on the fabric"),
        ("['09:00.0']", true, ""),
    ] {
        let (database, file) =
            (Database::sqlite(), format!("{POOL}skus: [{{name: a, gpus: 8, unused_ib_ports: {unused}}}]"));
        let mut site = Fabric::with(&database, &file, |text| text).await;
        let mut ninth = reported(guid(1, 9));
        ninth["is_down"] = json!(is_down);
        site.inventory(1, vec![reported(guid(1, 1)), reported(guid(1, 2)), ninth]).await.unwrap();
        site.odd.insert(guid(1, 9), absent());
        site.round().await;
        let expected = (!alert.is_empty()).then(|| format!("{alert}: 0x0002c90300000109 in 0000:09:00.0/1"));
        assert_eq!(site.alerts(1).await, Vec::from_iter(expected));
    }
}

#[tokio::test]
async fn a_guid_has_one_host() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let id = site.member(1, &site.partition("a").await).await;
    let copied = || vec![reported(guid(1, 1)), reported(guid(2, 2))];
    site.inventory(2, copied()).await.unwrap();
    site.round().await;
    assert_eq!((site.keys(1).await, site.keys(2).await), (vec![0x1a; 2], vec![0]));
    assert!(matches!(&site.alerts(2).await[..], [alert] if alert.contains("was host-1's when")));
    assert!(site.allocate(site.request(2, json!(null))).await.is_err());

    // The adapter has moved.
    site.take_back(1, &id).await;
    site.round().await;
    site.inventory(1, vec![reported(guid(1, 2))]).await.unwrap();
    site.inventory(2, copied()).await.unwrap();
    site.round().await;
    site.allocate(site.request(2, json!(null))).await.unwrap();
    for wrong in [vec![reported(0)], vec![reported(guid(3, 1)); 2]] {
        assert!(site.inventory(3, wrong).await.unwrap_err().message().contains("].guid: "));
    }
}

#[tokio::test]
async fn unreadable_ports_keep_their_keys_until_a_quarantine() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let partition = site.partition("a").await;
    site.member(1, &partition).await;
    site.put_raw_finding(&host(1), "fabric.ports", 7).await;
    site.member(2, &partition).await;
    let keys: Vec<_> = site.wanted().await.ports.iter().map(|port| port.pkey).collect();
    assert_eq!(keys, [None, None, Some(0x1a), Some(0x1a), Some(0), Some(0)]);
    assert!(repair_finding(&site.app, 1).await.unwrap_err().message().ends_with("release it first"));

    let quarantine_state = Some(forge::ManagedHostQuarantineState::default());
    let order = forge::SetManagedHostQuarantineStateRequest { machine_id: Some((&host(1)).into()), quarantine_state };
    site.forge.set_managed_host_quarantine_state(Request::new(order)).await.unwrap();
    assert!(site.wanted().await.ports[..2].iter().all(|port| port.pkey == Some(0)));
    assert!(site.detail(1).await.summary.unwrap().quarantine_waits_for.contains("repair"));
    assert_eq!(site.raw_finding(&host(1), "fabric.ports").await, 7);
}

#[tokio::test]
async fn no_key_is_freed_until_unreadable_ports_are_repaired_and_read() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let partition = site.partition("a").await;
    let instance = site.member(1, &partition).await;
    site.put_raw_finding(&host(1), "fabric.ports", DAMAGED).await;
    site.take_back(1, &instance).await;
    site.delete(&partition).await.unwrap();
    site.round().await;
    assert_eq!(site.overview("").await.partitions.len(), 1);
    assert!(site.inventory(1, vec![reported(guid(1, 1))]).await.unwrap_err().message().contains("`fabric.ports`"));

    repair_finding(&site.app, 1).await.unwrap();
    let refusal = site.allocate(site.request(1, json!(null))).await.unwrap_err();
    assert!(refusal.message().contains("IbCleanupPending"), "{refusal}");
    site.round().await;
    assert_eq!(site.overview("").await.partitions, []);
    site.member(1, &site.partition("b").await).await;
}
