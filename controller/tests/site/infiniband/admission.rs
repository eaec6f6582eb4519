//! Who gets InfiniBand.

use proto::forge::forge_server::Forge as _;
use serde_json::json;
use tonic::{Code, Request};

use super::{Fabric, POOL, absent, active, all_ports, guid};
use crate::support::Database;

#[tokio::test]
async fn a_request_that_cannot_be_served_is_refused_with_its_field_and_allocates_nothing() {
    let database = Database::sqlite();
    let mut site = Fabric::start(&database).await;
    let (own, foreign) = (site.partition("a").await, site.create("a", "another", None).await.unwrap().id);
    site.odd.insert(guid(1, 2), absent());
    site.round().await;
    for (interfaces, field) in [
        (json!([{ "ib_partition_id": foreign }]), "[0].ib_partition_id"),
        (json!([{}]), "[0].ib_partition_id"),
        (json!([{ "ib_partition_id": own, "function_type": 1 }]), "[0].function_type"),
        (json!([{ "ib_partition_id": own, "virtual_function_id": 0 }]), "[0].virtual_function_id"),
        (json!([{ "ib_partition_id": own }, { "ib_partition_id": own, "device": "cx-7" }]), "[1].device_instance"),
        (json!([{ "ib_partition_id": own, "device_instance": 2 }]), "[0].device_instance"),
        (json!([{ "ib_partition_id": own, "device": "CX-8" }]), "[0].device"),
        (json!([{ "ib_partition_id": own, "device_instance": 1 }]), "[0]"),
    ] {
        let refusal = site.allocate(site.request(1, json!({ "ib_interfaces": interfaces }))).await.unwrap_err();
        assert!(
            refusal.message().starts_with(&format!("config.infiniband.ib_interfaces{field}: ")),
            "{field}: {refusal}"
        );
    }
    assert!(site.instance_addresses().await.is_empty());

    let mut any = site.request(1, all_ports(&own));
    any.machine_id.as_mut().unwrap().id = proto::ANY_HOST.into();
    let instance = site.forge.allocate_instance(Request::new(any)).await.unwrap().into_inner();
    let guids = instance.status.unwrap().infiniband.unwrap().ib_interfaces.into_iter().map(|port| port.guid.unwrap());
    assert_eq!(Vec::from_iter(guids), ["0002c90300000201", "0002c90300000202"], "the first host whose ports are up");
}

#[tokio::test]
async fn an_open_fabric_gives_nobody_infiniband_unless_the_site_waives_that() {
    for (waived, opening) in
        [("", "default_partition"), ("", "management_keys"), ("management_keys", "management_keys")]
    {
        let database = Database::sqlite();
        let mut site =
            Fabric::with(&database, &POOL.replace("}}", &format!("}}, waive: [{waived}]}}")), |text| text).await;
        match opening {
            "default_partition" => drop(site.odd.insert(guid(3, 1), active(&[0xffff]))),
            _ => site.status.openings = vec![opening.to_owned()],
        }
        site.round().await;
        let allocated = site.allocate(site.request(1, all_ports(&site.partition("a").await))).await;
        if waived.is_empty() {
            let refusal = allocated.unwrap_err();
            assert!(refusal.code() == Code::FailedPrecondition && refusal.message().contains(opening), "{refusal}");
            // What cannot be read is not closed.
            site.status.is_read = false;
            site.round().await;
            assert!(
                matches!(&site.alerts(2).await[..], [alert] if alert.starts_with("IbFabricOpen") && alert.contains(opening))
            );
        } else {
            assert!(allocated.is_ok() && site.alerts(2).await.is_empty() && site.overview("").await.waived.len() == 1);
        }
    }
}

#[tokio::test]
async fn no_rule_gives_away_an_unread_host_or_takes_a_running_tenant_out() {
    let wrong = |text: String| {
        let text = text.replace(
            "infiniband_member(|h| ",
            "infiniband_member(|h| !h.host.quarantined && h.state.path != \"Assigned/Failed\" && ",
        );
        text.replace("\"IbCleanupPending\", [\"PreventAllocations\"]", "\"IbCleanupPending\", []")
    };
    let database = Database::sqlite();
    let mut site = Fabric::with(&database, POOL, wrong).await;
    let partition = site.partition("a").await;
    let instance = site.member(1, &partition).await;
    site.write(async |tx| {
        let tenancy =
            json!({ "instance": instance.value, "state": "Assigned/Ready", "consent": "nothing" }).to_string();
        tx.put_finding(
            &crate::support::host(1),
            &fleet::Finding::new(fleet::FindingId::TENANCY, tenancy, controller::Timestamp::now()),
        )
        .await
        .unwrap();
    })
    .await;
    site.put_in_state(&crate::support::host(1), "Assigned/Failed").await;
    assert_eq!(site.keys(1).await, [0x1a; 2]);

    site.take_back(1, &instance).await;
    assert_eq!(site.keys(1).await, [0; 2]);
    assert!(site.allocate(site.request(1, json!(null))).await.unwrap_err().message().contains("IbCleanupPending"));
    site.round().await;
    site.allocate(site.request(1, json!(null))).await.unwrap();
}

#[tokio::test]
async fn rules_that_do_not_know_infiniband_refuse_it() {
    let database = Database::sqlite();
    let site = Fabric::with(&database, POOL, |text| text.replace("infiniband_member(", "// ")).await;
    let refusal = site.allocate(site.request(1, all_ports(&site.partition("a").await))).await.unwrap_err();
    assert!(refusal.message().contains("sitectl rules upgrade"), "{refusal}");
}
