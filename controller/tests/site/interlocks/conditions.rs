//! A tenant is told when its host is held, or a DPU of it is fenced or silent.

use std::time::Duration;

use app::ops::{Caller, Role};
use proto::tenants::{Server, ServerRef};

use super::{RENTED, activate, database::serving, rent, settle};
use crate::support::{ManagedSite, dpu};

async fn rented_site() -> ManagedSite {
    let site = ManagedSite::start(1, "Ready").await;
    rent(&site, 1).await;
    let server = shown_to_tenant(&site).await;
    assert!(server.state == "ready" && server.conditions.is_empty(), "{server:?}");
    site
}

async fn shown_to_tenant(site: &ManagedSite) -> Server {
    let instance = site.record(1).await.instance.unwrap();
    let tenant = Caller::new(Role::OfTenant(instance.tenant.as_str().into()), None);
    let request = ServerRef { server: instance.id.to_string(), ..Default::default() };
    let server = site.app.operations().server_detailed(&tenant, &request).await.unwrap();
    assert!(!server.details.contains("host-1"), "{server:?}");
    server
}

#[tokio::test]
async fn the_instance_of_a_held_host_stays_ready_and_says_that_requests_may_wait() {
    let site = rented_site().await;
    let rule =
        format!(r#"any_state("wipe_all").within("Assigned/Ready").go("WaitingForCleanup/Init").when({RENTED});"#);
    activate(&site, &rule).await;
    settle(&site, 1).await;
    let server = shown_to_tenant(&site).await;
    assert_eq!(server.conditions, ["held"]);
    assert!(server.state == "ready" && server.details.contains("may have to wait"), "{server:?}");

    activate(&site, "").await;
    settle(&site, 1).await;
    assert!(shown_to_tenant(&site).await.conditions.is_empty());
}

#[tokio::test]
async fn a_new_instance_says_that_it_is_held_while_the_bmc_of_its_host_is_dead() {
    let site = ManagedSite::start(1, "Ready").await;
    site.create_instance(1, &site.create_vpc().await).await;
    site.bmc(1).set_faults(|faults| faults.down = true);
    settle(&site, 1).await;
    assert!(shown_to_tenant(&site).await.conditions.is_empty(), "it waits only for its DPUs");

    site.acknowledge_all(1).await;
    settle(&site, 1).await;
    let server = shown_to_tenant(&site).await;
    assert_eq!(server.conditions, ["held"], "{:?}", site.record(1).await.life);
    assert!(server.state == "provisioning" && server.details.contains("cannot act on the host"), "{server:?}");
}

#[tokio::test]
async fn an_instance_with_a_fenced_dpu_is_not_ready() {
    let site = rented_site().await;
    site.report(serving(1, 70)).await.unwrap();
    let server = shown_to_tenant(&site).await;
    assert_eq!(server.conditions, ["fenced"]);
    assert!(server.state != "ready" && server.details.contains("takes no changes"), "{server:?}");
}

#[tokio::test]
async fn an_instance_with_a_silent_dpu_is_not_ready_until_that_reports() {
    let site = rented_site().await;
    let mut report = site.record(1).await.observations.remove(&dpu(1, 0)).unwrap();
    report.observed_at = report.observed_at.before(Duration::from_secs(3_600));
    site.write(async |tx| tx.put_observation(&report).await.unwrap()).await;
    // A running controller remembers the time of the newer report.
    site.store.close().await;
    let site = site.reopen().await;
    let server = shown_to_tenant(&site).await;
    assert_eq!(server.conditions, ["silent"]);
    assert!(server.state != "ready" && server.details.contains("does not report"), "{server:?}");

    site.acknowledge_all(1).await;
    assert!(shown_to_tenant(&site).await.conditions.is_empty());
}
