//! What tenants can do to the database's disk, and what still works when that is full.

use std::{env, fs, process::Command};

use proto::forge::{self, forge_client::ForgeClient};
use serde_json::{Value, json};
use testbed::real::SmallDisk;

use super::{KEY, Market, each};
use crate::support::{Database, acknowledgement, dpu, host};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeated_call_adds_no_audit_event() {
    let Market { site, operator, acme, .. } = Market::start().await;
    acme.must("POST servers", json!({ "name": "db", "type": "cpu" })).await;
    let events = async || each(&operator.get("audit-events").await["acts"], "request_id");
    for (client, line, body) in [
        (&acme, "PUT images/a", json!({ "url": "https://images.example/a.qcow2", "sha256": "a".repeat(64) })),
        (&acme, "PUT ssh-keys/a", json!({ "public_key": KEY })),
        (&acme, "PUT security-groups/a", json!({})),
        (&acme, "PATCH servers/db", json!({ "labels": { "job": "7" } })),
        (&operator, "PATCH tenants/acme", json!({ "quota": { "cpu": 3 } })),
        (&operator, "PATCH retention", json!({ "audit_event_days": 90 })),
    ] {
        let before = events().await;
        client.must(line, body.clone()).await;
        let after = events().await;
        assert_ne!(after, before, "{line}");
        client.must(line, body).await;
        assert_eq!(events().await, after, "{line}");
    }
    let retention = operator.get("retention").await;
    assert_eq!([&retention["audit_event_days"], &retention["rule_pack_days"]], [90, 400]);
    assert_eq!(operator.call("PATCH retention", json!({ "rule_pack_days": 36_501 })).await.0, 400);
    site.daemon.stop().await;
}

/// This variable is set in the copy of a test that runs in a mount namespace of its own.
const IN_NAMESPACE: &str = "TEST_IN_MOUNT_NAMESPACE";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root"]
async fn needs_root_tenants_are_refused_first_and_a_quarantine_works_on_a_full_disk() {
    if env::var_os(IN_NAMESPACE).is_some() {
        return Box::pin(fill_the_disk()).await;
    }
    let mut copy = Command::new("unshare");
    copy.arg("--mount").arg(env::current_exe().unwrap()).env(IN_NAMESPACE, "1");
    let output = copy.args(["--ignored", "a_quarantine_works_on_a_full_disk"]).output().unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.contains("ok. 1 passed"), "{printed}{}", String::from_utf8_lossy(&output.stderr));
}

async fn fill_the_disk() {
    const LOW_BYTES: u64 = 6 << 20;
    let dir = testbed::test_dir();
    let disk = SmallDisk::mount(&dir.path().join("disk"), "96m");
    let url = format!("sqlite:{}", disk.path().join("site.db").display());
    let Market { site, operator, acme, .. } = Market::with(&Database::at(url), "").await;
    acme.must("POST servers", json!({ "name": "db", "type": "cpu" })).await;
    let key = json!({ "public_key": KEY, "tenant": "acme" });

    let space = rustix::fs::statvfs(disk.path()).unwrap();
    let ballast = disk.path().join("ballast");
    fs::write(&ballast, vec![0; (space.f_bavail * space.f_frsize - LOW_BYTES) as usize]).unwrap();
    assert_eq!(acme.refusal("PUT ssh-keys/a", key.clone()).await, "503 try_again");
    operator.must("PUT ssh-keys/a", key.clone()).await;

    // The filler also takes each block that is freed later.
    let filler = disk.fill();
    let (status, refusal) = operator.call("PUT ssh-keys/b", key.clone()).await;
    assert_eq!(status, 503, "{refusal}");
    let mut forge = ForgeClient::new(site.channel(Some(&site.ca.unit("operators"))));
    for number in 1..=7 {
        let id = dpu(number, 0);
        let poll = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&id).into()) };
        let before = forge.get_managed_host_network_config(poll.clone()).await.unwrap();
        let config_tag = before.metadata().get(proto::CONFIG_TAG).unwrap().to_str().unwrap().to_owned();
        let watch = forge::NetworkConfigWatchRequest { dpu_machine_id: Some((&id).into()), config_tag };
        let mut notifications = forge.watch_network_config(watch).await.unwrap().into_inner();
        let request = forge::SetManagedHostQuarantineStateRequest {
            machine_id: Some((&host(number)).into()),
            quarantine_state: Some(Default::default()),
        };
        forge.set_managed_host_quarantine_state(request).await.unwrap();
        assert!(notifications.message().await.unwrap().is_some());
        let config = forge.get_managed_host_network_config(poll).await.unwrap().into_inner();
        assert!(config.managed_host_config.as_ref().unwrap().quarantine_state.is_some());
        forge.record_dpu_network_status(acknowledgement(&id, &config)).await.unwrap();
    }
    acme.must("DELETE servers/db", Value::Null).await;
    assert_ne!(acme.get("usage").await["records"][0]["released_at"].as_str().unwrap(), "");
    operator.must("DELETE tokens/globex", Value::Null).await;

    drop(filler);
    fs::remove_file(ballast).unwrap();
    acme.must("PUT ssh-keys/a", key).await;
    site.daemon.stop().await;
}
