//! Runs the frozen program of 0.4.0 with today's crates, against today's controller.

#[path = "../../releases/e88c0f99/program.rs"]
mod program;

use serde_json::Value;
use testbed::DevSite;
use tonic::transport::Channel;

#[test]
fn it_loads_its_pack_and_decides_a_host() {
    let pack = testbed::workspace().join("rules/released/e88c0f99");
    assert_eq!(program::decide(&pack).unwrap(), "go to WaitingForCleanup/Init");
}

#[tokio::test]
async fn it_calls_both_services_and_renders_the_files_of_a_dpu() {
    let dev = DevSite::start(&["--hosts", "1"]).await.unwrap();
    let channel = Channel::from_shared(dev.url()).unwrap().connect().await.unwrap();
    assert_eq!(program::host_names(channel.clone()).await.unwrap(), ["host-1"]);

    let status: Value = serde_json::from_str(&dev.must("dpu status -o json").unwrap()).unwrap();
    let response = program::fetch(channel, status["dpus"][0]["machine_id"].as_str().unwrap()).await.unwrap();
    let [nvue, dhcp] = program::render(&response).unwrap();
    assert!(nvue.contains(&response.managed_host_config.unwrap().loopback_ip), "{nvue}");
    assert!(dhcp.contains(&response.tenant_interfaces[0].ip), "{dhcp}");
}
