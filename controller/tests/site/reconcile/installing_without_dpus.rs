//! A host without DPUs that boots from the boot service, which knows it by its lease.

use std::{net::IpAddr, sync::Arc, time::Duration};

use app::ops::{OpError, Operations};
use controller::{ReconcileSettings, Timestamp};
use fleet::{ClientKind, Lease};
use proto::{common::StringList, forge::TenantState};
use types::installer::{Order, Report, Task};

use super::installing::{KEY, good_image};
use crate::support::{ManagedSite, allocation_without_dpus, bare_site, bmc_at, eventually, new_hosts, settings};

const OWN: [u8; 4] = [127, 77, 0, 11];
const STRANGER: [u8; 4] = [127, 77, 0, 12];

async fn leased_site(boot_without_dpus: bool) -> (ManagedSite, Operations, ReconcileSettings) {
    let switches = rules::Site { boot_service: true, boot_without_dpus, ..bare_site() };
    let (mut hosts, bmc) = (new_hosts(1), testbed::VendorBmc::start("generic").await.unwrap());
    (hosts[0].bmc, hosts[0].mac) = (bmc_at(bmc.url()), "9c:63:c0:a1:b2:c3".into());
    (hosts[0].bmc.mac, hosts[0].state, hosts[0].dpus) = ("02:00:00:01:00:01".into(), "Ready".into(), Vec::new());
    let site = ManagedSite::of_hosts(&hosts, vec![bmc]).await.with_boot_switches(switches.clone());
    let (renewed_at, own_mac) = (Timestamp::now(), site.record(1).await.host.mac);
    let lease = |(address, mac): ([u8; 4], &str)| Lease {
        address: address.into(),
        mac: mac.parse().unwrap(),
        kind: ClientKind::Other,
        renewed_at,
        expires_at: renewed_at.after(Duration::from_secs(600)),
    };
    // The second is the host's BMC.
    let leases = [(OWN, own_mac.as_str()), (STRANGER, "02:00:00:01:00:01")].map(lease);
    site.app.management().publish(Arc::new(leases.into_iter().collect()));
    let ops = site.app.operations();
    (site, ops, ReconcileSettings { site: switches, ..settings() })
}

async fn script(ops: &Operations, from: [u8; 4]) -> String {
    ops.boot_script_by_address(from.into()).await.unwrap().text
}

fn with_image() -> proto::forge::InstanceAllocationRequest {
    let (mut request, mut os) = (allocation_without_dpus(1), good_image());
    (os.user_data, os.ssh_keys) = (Some("#cloud-config".into()), Some(StringList { items: vec![KEY.into()] }));
    request.config.as_mut().unwrap().os = Some(os);
    request
}

#[tokio::test]
async fn without_the_setting_such_a_host_gets_nothing() {
    let (site, ops, _) = leased_site(false).await;
    assert!(!script(&ops, OWN).await.contains("kernel"));
    assert!(site.allocate(with_image()).await.unwrap_err().message().contains("nobody on this site does that"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_is_installed_and_released_and_no_other_address_speaks_for_it() {
    let (site, ops, settings) = leased_site(true).await;
    let new = site.record(1).await;
    assert!(script(&ops, OWN).await.contains(&format!("rackgate.machine_id={}", new.host.id)));
    assert!(!script(&ops, STRANGER).await.contains("kernel"));
    assert!(script(&ops, [127, 77, 0, 13]).await.contains("no lease of this address is known yet"));

    let mut keys_alone = with_image();
    keys_alone.config.as_mut().unwrap().os.as_mut().unwrap().variant = None;
    assert!(site.allocate(keys_alone).await.unwrap_err().message().contains("os.ssh_keys: nobody on this site"));
    let id = site.allocate(with_image()).await.unwrap().id.unwrap();
    site.event("host.bios_password_set", &[("value", "true")]).await.unwrap();
    let running = site.reconcile(settings);
    site.until_state(1, "Assigned/Ready").await;
    let text = script(&ops, OWN).await;
    assert!(text.contains("rackgate.metadata=http://100.64.0.1:8080") && !text.contains("machine_id"), "{text}");

    let (own, stranger) = (IpAddr::from(OWN), IpAddr::from(STRANGER));
    let task =
        async || serde_json::from_str::<Order<Task>>(&ops.installer_task_by_address(own).await.unwrap()).unwrap();
    let report =
        async |from, report| ops.installer_report_by_address(from, &serde_json::to_vec(&report).unwrap()).await;
    let Order { task: Task::Install(install), setup: Some(setup), .. } = task().await else { panic!() };
    assert_eq!((setup.seed.ssh_keys, setup.seed.hostname.as_str()), (vec![KEY.to_owned()], "host-1"));
    let installed = Report::Installed { attempt: install.attempt };
    assert!(matches!(ops.installer_task_by_address(stranger).await, Err(OpError::NotFound(_))));
    assert!(matches!(report(stranger, installed.clone()).await, Err(OpError::NotFound(_))));
    report(own, installed).await.unwrap();
    assert_eq!(task().await.task, Task::Reboot);
    assert!(script(&ops, OWN).await.contains("boots from its disk"));
    let state = async || site.instance(&id).await.status.unwrap().tenant.unwrap().state();
    assert!(ops.phone_home_by_address(stranger).await.is_err());
    assert_eq!(state().await, TenantState::Provisioning);
    ops.phone_home_by_address(own).await.unwrap();
    assert_eq!(state().await, TenantState::Ready);

    site.release(&id).await.unwrap();
    site.until_state(1, "Assigned/WaitingForDpusToUp").await;
    eventually("the boot after the power cycle", async || {
        assert!(!script(&ops, OWN).await.contains("machine_id"));
        task().await.task == Task::ReportBoot
    })
    .await;
    report(own, Report::Booted).await.unwrap();
    site.until_state(1, "WaitingForCleanup/HostCleanup").await;
    assert!(site.record(1).await.instance.is_none() && script(&ops, OWN).await.contains("rackgate.machine_id="));
    running.stop().await;
}
