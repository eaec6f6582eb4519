//! Hosts that wait for the site's services go on with their answer to this request, not to an earlier one.

use controller::ReconcileSettings;

use super::firmware::until_reason;
use crate::support::{ManagedSite, bare_site, host, settings};

const MEASURED: [(&str, &str); 4] = [
    ("attestation.measurement", "measured"),
    ("attestation.ek_cert_verified", "true"),
    ("attestation.redo", "false"),
    ("attestation.signature_bad", "false"),
];

fn with_attestation() -> ReconcileSettings {
    ReconcileSettings { site: rules::Site { attestation: true.into(), ..bare_site() }, ..settings() }
}

#[tokio::test]
async fn a_host_that_is_measured_again_needs_new_measurements() {
    let site = ManagedSite::start(1, "Ready").await;
    for (fact, value) in MEASURED.into_iter().chain([("attestation.redo", "true")]) {
        site.event(fact, &[("value", value)]).await.unwrap();
    }
    let running = site.reconcile(with_attestation());
    until_reason(&site, "Waiting for the host's measurements").await;
    assert_eq!(site.state(1).await, "Measuring/WaitingForMeasurements");
    running.stop().await;
}

#[tokio::test]
async fn the_last_update_of_a_rack_does_not_end_the_next() {
    let site = ManagedSite::start(1, "Ready").await;
    let running = site.reconcile(settings());
    for _ in 0..2 {
        // A late or doubled report.
        site.event("firmware.rack_upgrade", &[("value", "ok")]).await.unwrap();
        site.request("host_reprovision", &[("rack", "true")]).await.unwrap();
        until_reason(&site, "Waiting for `firmware.rack_upgrade`").await;
        site.event("firmware.rack_upgrade", &[("value", "ok")]).await.unwrap();
        site.until_state(1, "Ready").await;
    }
    running.stop().await;
}

#[tokio::test]
async fn measured_boot_is_work_for_a_service() {
    let site = ManagedSite::start(1, "Measuring/WaitingForMeasurements").await;
    let running = site.reconcile(with_attestation());
    site.serve("attestation.measure", &MEASURED).await;
    until_reason(&site, "Nothing is requested").await;
    running.stop().await;
}

#[tokio::test]
async fn managers_of_fabrics_attach_and_detach_a_tenants_host() {
    let site = ManagedSite::start(1, "Ready").await;
    let switches = rules::Site { infiniband: true.into(), nvlink: true.into(), ..bare_site() };
    let with_fabrics = || ReconcileSettings { site: switches.clone(), ..settings() };
    let running = site.reconcile(with_fabrics());
    site.event("instance.nvlink_synced", &[("value", "true")]).await.unwrap();
    let instance = site.create_instance(1, &site.create_vpc().await).await;
    site.serve("infiniband.attach", &[("instance.infiniband_synced", "true")]).await;
    site.serve("nvlink.attach", &[]).await;
    site.until_state(1, "Assigned/WaitingForNetworkConfig").await;
    site.acknowledge_all(1).await;
    // What was said before the order does not count.
    until_reason(&site, "`instance.nvlink_synced`").await;
    site.event("instance.nvlink_synced", &[("value", "true")]).await.unwrap();
    site.until_state(1, "Assigned/Ready").await;

    running.stop().await;
    site.release(&instance).await.unwrap();
    // The steps that are skipped here would have ended the tenant's system.
    site.write(async |tx| tx.remove_finding(&host(1), fleet::FindingId::TENANT_SYSTEM).await.unwrap()).await;
    site.put_in_state(&host(1), "Assigned/SwitchToAdminNetwork").await;
    let running = site.reconcile(with_fabrics());
    site.until_state(1, "Assigned/WaitingForNetworkReconfig").await;
    site.acknowledge_all(1).await;
    site.serve("nvlink.detach", &[]).await;
    site.serve("infiniband.detach", &[("instance.infiniband_detached", "yes")]).await;
    site.until_state(1, "WaitingForCleanup/HostCleanup").await;
    running.stop().await;
}

#[tokio::test]
async fn a_signature_that_nobody_has_checked_is_not_good() {
    let site = ManagedSite::start(1, "Measuring/WaitingForMeasurements").await;
    let running = site.reconcile(with_attestation());
    site.serve("attestation.measure", &MEASURED[..3]).await;
    until_reason(&site, "the service's report lacks facts").await;
    running.stop().await;
}

#[tokio::test]
async fn a_new_inventory_is_compared_with_the_sku_again() {
    let site = ManagedSite::start(1, "BomValidating/UpdatingInventory").await;
    for (fact, value) in [("sku_assigned", "true"), ("sku_exists", "true"), ("sku_differences", "0")] {
        site.event(&format!("validation.{fact}"), &[("value", value)]).await.unwrap();
    }
    site.event("discovered", &[]).await.unwrap();
    let running = site.reconcile(ReconcileSettings {
        site: rules::Site { bom_validation: true.into(), ..bare_site() },
        ..settings()
    });
    until_reason(&site, "Waiting for `validation.sku_differences`").await;
    site.event("validation.sku_differences", &[("value", "2")]).await.unwrap();
    site.until_state(1, "BomValidating/SkuVerificationFailed").await;
    running.stop().await;
}
