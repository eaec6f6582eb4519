//! A finding that cannot be read holds its host, and no form that a release has stored is unreadable.

use ::store::Author;
use app::ops::{Caller, Role};
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use serde_json::{Value, json};
use sqlx::Connection as _;
use tonic::{Code, Request};

use super::{hold, pass, reach, rent, settle};
use crate::support::{DAMAGED, Database, ManagedSite, allocation, dpu, host, interface, settings};

on_each_database!(a_row_that_is_not_json_holds_only_its_host);

const HELD: Option<&str> = Some("database: decisions");
const TENANCY: &str = "interlock.tenancy";

#[tokio::test]
async fn an_unreadable_tenancy_is_kept_and_its_repair_keeps_the_tenant() {
    let site = ManagedSite::start(1, "Ready").await;
    let instance = rent(&site, 1).await.remove(0);
    let stored_form = format!(r#"{{"instance":"{}","state":"Assigned/Ready","consent":"nothing"}}"#, instance.value);
    assert_eq!(site.raw_finding(&host(1), TENANCY).await, stored_form);
    let config = site.config(&dpu(1, 0)).await.unwrap();
    site.put_raw_finding(&host(1), TENANCY, DAMAGED).await;
    settle(&site, 1).await;
    assert_eq!(site.raw_finding(&host(1), TENANCY).await, DAMAGED);
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap(), config);
    let reason = site.explain(1).await.reason;
    assert!(
        reason.contains("`interlock.tenancy` of host-1 cannot be read. `sitectl interlock pass host-1 database`"),
        "{reason}"
    );
    assert_eq!(site.explain(1).await.arms, []);
    let restart = forge::InstancePowerRequest { instance_id: Some(instance), ..Default::default() };
    let refusal = site.forge.invoke_instance_power(Request::new(restart)).await.unwrap_err();
    assert!(refusal.message().ends_with("have repaired the records of its host"), "{refusal}");

    // From here on, only the tenancy shows that the disks have a tenant's data.
    site.use_admin_network(&host(1), true).await;
    site.put_in_state(&host(1), "WaitingForCleanup/HostCleanup").await;
    settle(&site, 1).await;
    assert_eq!(site.record(1).await.work, []);

    let request =
        site::PassInterlockRequest { host: "host-1".into(), interlock: "database".into(), action: String::new() };
    let operator = Caller::new(Role::Operator, Some(Author { name: "ada".into(), ..Author::controller("a bad disk") }));
    site.app.operations().pass_interlock(&operator, &request).await.unwrap();
    let audit = site.operators.list_acts(Request::new(Default::default())).await.unwrap().into_inner().acts;
    assert_eq!(audit[0].what, "set aside the unreadable record `interlock.tenancy` of host-1");
    assert_eq!(site.raw_finding(&host(1), "unreadable.interlock.tenancy").await, json!(DAMAGED).to_string());
    assert_eq!(
        pass(&site, 1, "database").await.unwrap_err().code(),
        Code::FailedPrecondition,
        "it vouches for nothing"
    );
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), Some("tenant: scout.clean"));
}

#[tokio::test]
async fn a_release_waits_for_the_repair_while_other_hosts_go_on() {
    let site = ManagedSite::start(2, "Ready").await;
    let instances = rent(&site, 2).await;
    site.put_raw_finding(&host(1), TENANCY, DAMAGED).await;
    site.release(&instances[1]).await.unwrap();
    reach(&site, 2, "WaitingForCleanup/HostCleanup", settings).await;
    let addresses = site.list_addresses().await;
    site.release(&instances[0]).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(site.state(1).await, "Assigned/Ready");
    assert_eq!(site.list_addresses().await.len(), addresses.len());
    pass(&site, 1, "database").await.unwrap();
    reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
}

#[tokio::test]
async fn a_held_host_can_be_quarantined_and_deleted_by_force() {
    let site = ManagedSite::start(1, "Ready").await;
    site.put_raw_finding(&host(1), "interlock.vouched", "maybe").await;
    settle(&site, 1).await;
    assert_eq!(hold(&site, 1).await.as_deref(), HELD);
    site.app.operations().set_quarantine(&Caller::new(Role::Operator, None), &host(1), None).await.unwrap();
    assert!(site.config(&dpu(1, 0)).await.unwrap().managed_host_config.unwrap().quarantine_state.is_some());
    site.request("force_delete", &[]).await.unwrap();
    settle(&site, 1).await;
    assert_eq!(site.list_hosts().await, []);
}

#[tokio::test]
async fn each_structured_finding_keeps_its_host_from_tenants_until_it_is_repaired() {
    let site = ManagedSite::start(1, "Ready").await;
    let vpc = site.create_vpc().await;
    site.acknowledge_all(1).await;
    let mut request = allocation(1, vec![interface(&vpc.prefixes[0])]);
    request.allow_unhealthy_machine = true;
    let of_host = [
        "acknowledged.dhcp",
        "boot.challenged",
        "boot.evidence",
        "boot.offered",
        "boot.pinned_tpm",
        "boot.running",
        "boot.system_disk",
        "catalogue.excused",
        "catalogue.standing",
        "fabric.ports",
        "hardware_health.faults",
        "identity.doubt",
        "identity.known",
        "interlock.pass",
        "interlock.tenancy",
        "interlock.vouched",
        "inventory.summary",
        "requested.factory_reset",
        "requested.firmware_sent",
        "requested.firmware_step",
        "requested.os_installation",
        "rollout.reached",
        "supernics.locks",
        "tests.requested",
        "tests.run",
        "tests.waivers",
    ];
    let of_dpu = ["identity.doubt", "identity.known", "requested.firmware_step"];
    for (machine, names) in [(host(1), &of_host[..]), (dpu(1, 1), &of_dpu[..])] {
        for name in names {
            site.put_raw_finding(&machine, name, DAMAGED).await;
            let refusal = site.allocate(request.clone()).await.unwrap_err();
            assert!(refusal.message().contains(name), "{name}: {refusal}");
            settle(&site, 1).await;
            assert_eq!(hold(&site, 1).await.as_deref(), HELD, "{name}");
            pass(&site, 1, "database").await.unwrap();
        }
    }
    site.acknowledge_all(1).await;
    site.allocate(request).await.unwrap();
    reach(&site, 1, "Assigned/Ready", settings).await;
}

async fn a_row_that_is_not_json_holds_only_its_host(database: &Database) {
    let site = ManagedSite::of_pack(database.shared(), crate::support::shipped_pack(), 2, "Ready", 0).await;
    let repaired =
        [("bmc.power", Value::Null), ("host.cleaning_due", json!(true)), ("interlock.vouched", json!(false))];
    for (name, _) in &repaired {
        site.put_raw_finding(&host(1), name, 7).await;
    }
    site.store.close().await;
    let mut connection = sqlx::AnyConnection::connect(&database.url).await.unwrap();
    sqlx::raw_sql("UPDATE findings SET value = 'tru' WHERE value = '7'").execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();

    let site = site.reopen().await;
    site.create_instance(2, &site.create_vpc().await).await;
    // The next state needs the BMC, whose login a PostgreSQL store without a login file has lost by reopening.
    reach(&site, 2, "Assigned/WaitingForNetworkConfig", settings).await;
    for (name, value) in repaired {
        settle(&site, 1).await;
        assert!(site.explain(1).await.reason.contains(name), "{name}");
        pass(&site, 1, "database").await.unwrap();
        assert_eq!(site.raw_finding(&host(1), name).await, value, "{name}");
        assert!(pass(&site, 1, "database").await.is_err(), "nobody has seen the next hold yet");
    }
}

#[tokio::test]
async fn the_forms_that_releases_have_stored_hold_no_host() {
    let text = |value: Value| Value::from(value.to_string());
    let id = "6f1c1f0e-3a0b-4c57-9f5e-0d2a7b1c9e44";
    let mac = "02:00:00:00:00:01";
    let installation = |stage: Value| json!({ "attempt": 1, "source": "image", "requested": true, "stage": stage });
    let port = json!({
        "guid": "0x0002c90300000001",
        "slot": "0000:3b:00.0/1",
        "vendor": "",
        "device": "ConnectX-7",
        "wanted": {"partition": "387ff0b3-9bc2-46ac-8f89-644ca28555fb", "pkey": "0x101"},
        "version": 1_798_721_119_776_780_u64,
        "link": {"active": 0},
        "is_confirmed": true,
    });
    let of_host = vec![
        // The first release stored a list, and the later ones a map.
        ("acknowledged.dhcp", json!([mac])),
        ("acknowledged.dhcp", json!({ mac: 17 })),
        ("acknowledged.dhcp", json!({ mac: { "reason": "static", "by": "ada" } })),
        ("requested.factory_reset", json!([host(1).as_str()])),
        (
            "requested.firmware_step",
            json!({ "vendor": "dell", "model": "R760", "component": "bmc", "file": 0, "began": 0 }),
        ),
        ("requested.os_installation", installation(json!("done"))),
        ("requested.os_installation", installation(json!({ "failed": { "cause": "disk", "detail": "" } }))),
        (
            "inventory.summary",
            text(
                json!({ "bill": null, "cores": 8, "serials": [], "missing_disks": 0, "new_disks": 0, "matched_sku": null }),
            ),
        ),
        (
            "interlock.tenancy",
            text(json!({ "instance": id, "state": "Assigned/Ready", "consent": "dpu_installation" })),
        ),
        ("interlock.pass", json!({ "instance": id, "action": "delete" })),
        ("interlock.vouched", json!(false)),
        ("interlock.vouched", json!(true)),
        ("rollout.reached", text(json!({ "config": 2, "stage": null, "version": 3 }))),
        ("fabric.ports", text(json!({ "ports": [port], "fabric": { "openings": [], "fault": "" } }))),
        (
            "hardware_health.faults",
            text(json!([{ "class": "leak", "part": "a", "path": "/a", "message": "", "since": 1 }])),
        ),
        (
            "catalogue.standing",
            text(json!({ "read_in": 1, "installed": [{ "component": "bmc" }], "offered": ["host_reprovision"] })),
        ),
        ("catalogue.excused", json!(["dell R760 bmc 7.10"])),
        ("boot.system_disk", text(json!({ "serial": "S1", "model": "M", "bytes": 512 }))),
        (
            "identity.known",
            text(json!({ "address": "", "marks": { "serials": ["S1"], "macs": [] }, "source": "bmc", "tries": 0 })),
        ),
        ("identity.doubt", text(json!({ "address": "", "shown": null, "fault": "no answer", "tries": 1 }))),
        ("tests.requested", text(Value::Null)),
        ("tests.waivers", text(json!({ "memory": "by ada" }))),
        (
            "supernics.locks",
            text(json!({ "cards": { "S2": { "address": "0000:3b:00.0", "versions": [1] } }, "all_locked": true })),
        ),
    ];
    let update =
        json!({ "model": "bf3", "component": "bmc", "version": "1", "phase": "due", "began": 0, "task": null });
    let of_dpu = vec![("requested.firmware_step", update), ("requested.firmware_step", Value::Null)];
    let site = ManagedSite::start(1, "Ready").await;
    for (machine, forms) in [(host(1), of_host), (dpu(1, 0), of_dpu)] {
        for (name, value) in forms {
            site.put_raw_finding(&machine, name, value.clone()).await;
            settle(&site, 1).await;
            assert_ne!(hold(&site, 1).await.as_deref(), HELD, "{name}: {value}");
        }
    }
}
