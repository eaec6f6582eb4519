//! Traffic interception, from the site file to the DPUs.

use std::sync::Arc;

use controller::{ActiveRules, ForgeService, Judge, SiteFile, Timestamp, network::give_dpu_addresses};

use crate::support::{Database, TestSite, bare_site, dpu, shipped_pack, site_text};

fn text() -> String {
    let settings = "  traffic_intercept: {vtep_prefix: 10.180.64.0/24, bridge_prefix: 10.255.0.0/29, \
                    host_bridge: br-host, host_bridge_port: p-host, vf_bridge: br-dpu, vf_bridge_port: p-dpu, \
                    vf_bridge_sf: pf0dpu5}\n  fnn:";
    site_text(0).replace("  fnn:", settings)
}

#[tokio::test]
async fn each_dpu_gets_a_tunnel_endpoint_for_its_gateway() {
    let database = Database::sqlite();
    let mut site = TestSite::start(&database.url).await;
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap().traffic_intercept_config, None);
    let network = Arc::new(SiteFile::parse("site.yaml", &text()).unwrap().network.unwrap());
    let judge = Judge::new(Arc::new(ActiveRules::new(rules::load_pack(&shipped_pack()).unwrap())), bare_site());
    site.forge = ForgeService::new(site.store.clone(), Some(network.clone()), judge, site.dirty.clone());
    assert_eq!(site.config(&dpu(1, 0)).await.unwrap_err().code(), tonic::Code::FailedPrecondition);
    let dpus = [dpu(1, 0), dpu(1, 1)];
    site.write(async |tx| give_dpu_addresses(tx, &network, &dpus, Timestamp::now()).await.unwrap()).await;
    for (dpu, vtep) in dpus.iter().zip(["10.180.64.1", "10.180.64.2"]) {
        let told = site.config(dpu).await.unwrap().traffic_intercept_config.unwrap();
        assert_eq!(told.additional_overlay_vtep_ip(), vtep);
        let bridging = told.bridging.unwrap();
        assert_eq!(
            [bridging.internal_bridge_routing_prefix, bridging.vf_intercept_bridge_sf],
            ["10.255.0.0/29", "pf0dpu5"]
        );
    }
}

#[test]
fn settings_that_no_dpu_could_apply_are_refused() {
    for (right, wrong, fault) in [
        ("10.180.64.0/24", "10.180.62.0/25", "vtep_prefix: overlaps with 10.180.62.0/24"),
        ("10.255.0.0/29", "10.255.0.0/30", "bridge_prefix: is too small"),
        ("br-dpu", "br;reboot", "vf_bridge: must have 1 to 15 letters"),
        (", vf_bridge_sf: pf0dpu5", "", "vf_bridge_sf: is missing"),
    ] {
        let error = SiteFile::parse("site.yaml", &text().replace(right, wrong)).unwrap_err().to_string();
        assert!(error.contains(fault), "{error}");
    }
}
