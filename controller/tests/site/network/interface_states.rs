//! A tenant sees the state of each interface, and `Applied` only on the word of that interface's DPU.

use controller::Timestamp;
use proto::{common::InstanceId, forge::InstanceInterfaceStatus};

use crate::support::{
    Database, TestSite, allocation, dpu, for_virtual, host, instance_config, interface_at, ready_site,
};

/// Each interface as `DEVICE/FUNCTION STATE ADDRESSES`; `+` marks those beside the deployed protocol's list.
async fn seen(site: &TestSite, id: &InstanceId) -> Vec<String> {
    let network = site.instance(id).await.status.unwrap().network.unwrap();
    let line = |mark: &str, one: &InstanceInterfaceStatus| {
        let function = one.virtual_function_id.map_or("pf".to_owned(), |id| format!("vf{id}"));
        let line = format!("{mark}{}/{function} {:?} {}", one.device_instance, one.state(), one.addresses.join(" "));
        line.trim_end().to_owned()
    };
    let others = network.other_interfaces.iter().map(|one| line("+", one));
    network.interfaces.iter().map(|one| line("", one)).chain(others).collect()
}

#[tokio::test]
async fn each_interface_waits_for_its_own_dpu() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    let wanted = vec![interface_at(&vpc.prefixes[0], 0), interface_at(&vpc.prefixes[0], 1)];
    let id = site.allocate(allocation(1, wanted)).await.unwrap().id.unwrap();
    site.use_admin_network(&host(1), false).await;
    assert_eq!(seen(&site, &id).await, ["0/pf Pending", "1/pf Pending"]);
    site.acknowledge(&dpu(1, 1)).await;
    assert_eq!(seen(&site, &id).await, ["0/pf Pending", "1/pf Applied 192.0.2.3"]);
    site.acknowledge(&dpu(1, 0)).await;
    assert_eq!(seen(&site, &id).await, ["0/pf Applied 192.0.2.2", "1/pf Applied 192.0.2.3"]);
    site.release(&id).await.unwrap();
    assert_eq!(seen(&site, &id).await, ["0/pf Removing 192.0.2.2", "1/pf Removing 192.0.2.3"]);
}

#[tokio::test]
async fn an_update_shows_what_stays_changes_comes_and_goes() {
    let database = Database::sqlite();
    let (site, vpc) = ready_site(&database).await;
    let at = |prefix: usize, place| interface_at(&vpc.prefixes[prefix], place);
    let before = vec![at(0, 0), at(0, 1), for_virtual(0, at(1, 0))];
    let id = site.allocate(allocation(1, before)).await.unwrap().id.unwrap();
    let key = id.value.parse().unwrap();
    site.put_in_use().await;

    site.update(&id, instance_config(vec![at(0, 0), at(1, 1), for_virtual(1, at(1, 0))])).await.unwrap();
    assert_eq!(
        seen(&site, &id).await,
        ["0/pf Applied 192.0.2.2", "1/pf Changing 192.0.2.3", "0/vf0 Removing 198.51.100.2", "+0/vf1 Pending"]
    );
    site.write(async |tx| tx.promote_network_update(key, Timestamp::now()).await.unwrap()).await;
    assert_eq!(seen(&site, &id).await, ["0/pf Pending", "1/pf Changing", "0/vf1 Pending", "+0/vf0 Removing"]);
    site.acknowledge_all(1).await;
    let applied = ["0/pf Applied 192.0.2.2", "1/pf Applied 198.51.100.3", "0/vf1 Applied 198.51.100.4"];
    assert_eq!(seen(&site, &id).await, [&applied[..], &["+0/vf0 Removing"]].concat());
    site.write(async |tx| tx.release_after_network_update(key).await.unwrap()).await;
    assert_eq!(seen(&site, &id).await, applied);
}
