//! The packs of earlier releases, unedited, are not held on a tenant's ordinary ways. Nothing is left of the budget.

use proto::forge::{self, forge_server::Forge as _};
use tonic::Request;

use super::{reach, rent};
use crate::support::{Database, ManagedSite, settings};

#[tokio::test]
async fn a_tenant_restarts_reinstalls_changes_and_releases_an_instance() {
    for release in ["4a98ad9f", "561a43b1", "e88c0f99", "5360ecfc", "415d74cc"] {
        let pack = testbed::workspace().join("rules/released").join(release);
        let site = ManagedSite::of_pack(Database::sqlite(), pack, 1, "Ready", 0).await;
        let instance = rent(&site, 1).await.remove(0);
        let vpc = site.store.read().await.unwrap().vpcs().await.unwrap().remove(0);
        let restarts = || site.bmc(1).resets().len();
        if release != "4a98ad9f" {
            let restart = forge::InstancePowerRequest { instance_id: Some(instance.clone()), ..Default::default() };
            site.forge.invoke_instance_power(Request::new(restart)).await.unwrap();
            reach(&site, 1, "Assigned/Ready", settings).await;
            assert_eq!(restarts(), 2, "{release}");
        }
        let before = restarts();
        site.request("custom_ipxe", &[]).await.unwrap();
        reach(&site, 1, "Assigned/Ready", settings).await;
        assert!(restarts() > before, "{release}");
        site.change(&instance, &vpc, &[1]).await;
        reach(&site, 1, "Assigned/Ready", settings).await;
        site.release(&instance).await.unwrap();
        reach(&site, 1, "WaitingForCleanup/HostCleanup", settings).await;
    }
}
