//! No DPU joins a host whose decommissioning has begun: it would miss steps.

use controller::{SiteFile, store::Store};
use proto::site::{AddHostsRequest, site_server::Site as _};
use tonic::{Code, Request};

use crate::support::{ManagedSite, TestSite, config, dpu, host, site_text, start};

#[tokio::test]
async fn no_dpu_is_added_to_a_host_that_leaves() {
    let site = ManagedSite::start(1, "Ready").await;
    site.forget_dpu(&dpu(1, 1)).await;
    let add = async || {
        let hosts = SiteFile::parse("site.yaml", &site_text(1)).unwrap().hosts;
        site.operators.add_hosts(Request::new(AddHostsRequest { hosts })).await
    };
    for step in ["SuppressingSiteExplorer", "DeconfiguringDpus", "FactoryResettingBmcs", "DeletingManagedCredentials"] {
        site.put_in_state(&host(1), &format!("Decommissioning/{step}")).await;
        let refusal = add().await.unwrap_err();
        assert_eq!(refusal.code(), Code::FailedPrecondition, "{step}");
        assert!(refusal.message().starts_with("DPU host-1-dpu1 cannot be added: host host-1 is in"), "{refusal}");
    }
    for state in ["Ready", "Failed", "Assigned/Ready", "Assigned/Failed", "HostInit/Init"] {
        site.put_in_state(&host(1), state).await;
        add().await.unwrap();
        site.forget_dpu(&dpu(1, 1)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_site_file_adds_no_dpu_to_a_host_that_leaves() {
    let dir = testbed::test_dir();
    let url = format!("sqlite:{}", dir.path().join("site.db").display());
    let site = TestSite::with_hosts(&url, 1).await;
    site.forget_dpu(&dpu(1, 1)).await;
    site.put_in_state(&host(1), "Decommissioning/Decommissioned").await;
    site.store.close().await;
    start(dir.path(), config(dir.path(), "")).await.stop().await;
    assert_eq!(Store::open(&url).await.unwrap().read().await.unwrap().dpus_of(&host(1)).await.unwrap().len(), 1);
}
