//! A whole controller, its hosts' images, and an operator with `sitectl` and the web UI.

use std::{fs, path::Path, process::Command};

use proto::{
    forge::{self, forge_agent_control_response::LegacyAction, forge_client::ForgeClient},
    site::{HostRef, PageLoginRequest},
};
use tonic::Code;

use super::{asking, cleaning, inventory, wiped};
use crate::support::{Daemon, Guarded, config, dpu, eventually, host, site_text, start};

const UPDATING: &str = "BomValidating/UpdatingInventory";

/// A site that validates bills of materials. Its hosts have no BMCs, and start in `state`.
async fn site(dir: &Path, hosts: usize, state: &str, more: &str) -> Daemon {
    let mut config = config(dir, "ui_listen = '127.0.0.1:0'");
    config.site.bom_validation = true.into();
    let entry = |n| format!("- {{name: host-{n}, machine_id: {}, initial_state: {state}, serial: L{n}}}\n", host(n));
    let entries: String = (1..=hosts).map(entry).collect();
    fs::write(dir.join("site.yaml"), format!("{}{entries}{more}", site_text(0))).unwrap();
    start(dir, config).await
}

async fn sitectl(daemon: &Daemon, line: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
    command.args(line.split(' ')).env("SITECTL_CONTROLLER", daemon.url());
    let output = tokio::task::spawn_blocking(move || command.output().unwrap()).await.unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// What it prints, with single spaces.
async fn says(daemon: &Daemon, line: &str, expected: &[&str]) {
    let text = sitectl(daemon, line).await.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(expected.iter().all(|words| text.contains(words)), "{line}: {expected:?} in {text}");
}

async fn until_told(daemon: &Daemon, n: usize, task: LegacyAction) {
    let mut forge = daemon.forge().await;
    let is_told = async || forge.forge_agent_control(asking(n)).await.unwrap().get_ref().legacy_action() == task;
    eventually("a task for the image", is_told).await;
}

async fn discover(daemon: &Daemon, n: usize, gpus: usize) {
    until_told(daemon, n, LegacyAction::Discovery).await;
    let mut forge = daemon.forge().await;
    forge.discover_machine(inventory(n, &["A"], gpus)).await.unwrap();
    let done = forge::MachineDiscoveryCompletedRequest { machine_id: Some((&host(n)).into()) };
    forge.discovery_completed(done).await.unwrap();
}

/// Waits until the state and the reason of host `n`, as one line, pass a test.
async fn until(daemon: &Daemon, n: usize, holds: impl Fn(&str) -> bool) {
    let mut operators = daemon.operators().await;
    eventually("a state and reason", async || {
        let shown = operators.get_host(HostRef { host: format!("host-{n}") }).await.unwrap().into_inner();
        let summary = shown.summary.unwrap();
        holds(&format!("{}: {}", summary.state, summary.reason))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_sku_that_is_written_from_a_good_host_validates_the_others() {
    let dir = testbed::test_dir();
    let daemon = site(dir.path(), 2, UPDATING, "").await;
    discover(&daemon, 1, 8).await;
    discover(&daemon, 2, 7).await;
    for fact in ["sku_assigned", "sku_match_found"] {
        sitectl(&daemon, &format!("host event host-2 validation.{fact} --argument value=false")).await;
    }
    let is_offered = async || sitectl(&daemon, "work list host-2").await.contains("sku.find_match");
    eventually("a site without SKUs to ask a service", is_offered).await;
    let skus = sitectl(&daemon, "host sku host-1").await;
    daemon.stop().await;

    let daemon = site(dir.path(), 2, UPDATING, &skus).await;
    until(&daemon, 1, |line| !line.starts_with("BomValidating")).await;
    let fault = "no SKU matches, the nearest is poweredge-xe9680: expected 8 GPUs, found 7 (NVIDIA H100)";
    until(&daemon, 2, |line| line.ends_with(fault)).await;
    says(&daemon, "host show host-1", &["SKU poweredge-xe9680", "memory 2048 GiB", "GPUs 8 x NVIDIA H100"]).await;
    says(&daemon, "host show host-2", &["serial mismatch listed with the serial L2, but reports SN2"]).await;

    sitectl(&daemon, "host label host-2 sku=poweredge-xe9680").await;
    discover(&daemon, 2, 7).await;
    until(&daemon, 2, |line| line.starts_with("BomValidating/SkuVerificationFailed: The host")).await;
    says(&daemon, "host explain host-2", &["expected 8 GPUs, found 7"]).await;
    says(&daemon, "health list host-2", &["SkuValidation"]).await;
    // The image of the repaired host reports when it has booted.
    daemon.forge().await.discover_machine(inventory(2, &["A"], 8)).await.unwrap();
    discover(&daemon, 2, 8).await;
    until(&daemon, 2, |line| !line.starts_with("BomValidating")).await;
    assert!(!sitectl(&daemon, "work list").await.contains("sku."));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_host_that_loses_a_gpu_does_not_match_a_smaller_sku() {
    let dir = testbed::test_dir();
    let daemon = site(dir.path(), 1, UPDATING, "skus: [{name: seven, gpus: 7}, {name: eight, gpus: 8}]").await;
    daemon.forge().await.discover_machine(inventory(1, &["A"], 8)).await.unwrap();
    discover(&daemon, 1, 7).await;
    until(&daemon, 1, |line| line.ends_with("is needed; SKU eight: expected 8 GPUs, found 7")).await;
    let snapshot = daemon.operators().await.get_host_snapshot(HostRef { host: "host-1".into() }).await.unwrap();
    let seen = serde_json::from_str::<rules::Snapshot>(&snapshot.get_ref().snapshot).unwrap().hardware;
    assert_eq!((seen.gpus, seen.cores, seen.memory_gib, seen.disks, seen.sku.as_str()), (7, 112, 2048, 1, "eight"));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operators_see_disks_and_wipes_as_text() {
    const HOSTILE: &str = "=<img/src=x>\u{1b}[2J";
    let dir = testbed::test_dir();
    let daemon = site(dir.path(), 1, "WaitingForCleanup/HostCleanup", "").await;
    let mut forge = daemon.forge().await;
    forge.discover_machine(inventory(1, &[HOSTILE, "GONE"], 0)).await.unwrap();
    until_told(&daemon, 1, LegacyAction::Reset).await;
    forge.cleanup_machine_completed(cleaning(Some(vec![wiped(HOSTILE)]))).await.unwrap();

    says(&daemon, "host show host-1", &["GONE PM9A3 3841 GB nvme missing", "2 x Xeon 8480+ (112 cores)"]).await;
    says(&daemon, "host show host-1 -o json", &[r#""missing_disks": [ { "serial": "GONE""#]).await;
    says(&daemon, "host wipes host-1", &["=<img/src=x>\\u001b[2J wiped nvme-sanitize-crypto 64", "GONE missing"]).await;
    says(&daemon, "host wipes -o csv --limit 1", &["at,host,machine_id,serial,", ",'=<img"]).await;
    sitectl(&daemon, "host forget-disk host-1 GONE --reason shredded").await;
    says(&daemon, "host wipes --serial gone", &["GONE removed ", " GB by ", ": shredded"]).await;
    assert!(!sitectl(&daemon, "host show host-1").await.contains("\nGONE"));
    says(&daemon, "events --host host-1", &["forgot disk GONE shredded"]).await;

    let login = daemon.operators().await.login_to_page(PageLoginRequest {}).await.unwrap().into_inner();
    testbed::install_crypto_provider();
    let client = reqwest::Client::builder().no_proxy().build().unwrap();
    let page = client.get(format!("http://{}/hosts/host-1", login.address)).send().await.unwrap().text().await.unwrap();
    for words in ["PowerEdge XE9680", "=&lt;img/src=x&gt;", "nvme-sanitize-crypto", ": shredded"] {
        assert!(page.contains(words), "{words}: {page}");
    }
    assert!(!page.contains("<img/src") && !page.contains('\u{1b}'), "{page}");
    let get = async |path: &str| {
        client.get(format!("http://{}/{path}", login.address)).send().await.unwrap().text().await.unwrap()
    };
    let wipes = get("wipes").await;
    assert!(wipes.contains("=&lt;img/src=x&gt;") && !wipes.contains("<img/src"), "{wipes}");
    let of_one_disk = get("wipes?serial=gone").await;
    assert!(of_one_disk.contains(": shredded") && !of_one_disk.contains("nvme-sanitize-crypto"), "{of_one_disk}");
    assert!(get("hosts.json").await.contains(r#""gpus":0"#));
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_host_itself_reports_its_inventory_and_gets_no_certificate_for_it() {
    let site = Guarded::renewing().await;
    let unnamed = forge::MachineDiscoveryInfo { machine_id: None, ..inventory(1, &["A"], 0) };
    let own = site.ca.machine(&host(1));
    let answer = ForgeClient::new(site.channel(Some(&own))).discover_machine(unnamed).await.unwrap().into_inner();
    assert_eq!((answer.machine_id, answer.machine_certificate), (Some((&host(1)).into()), None));
    for other in [Some(site.ca.machine(&host(2))), Some(site.ca.machine(&dpu(1, 0))), None] {
        let refused = ForgeClient::new(site.channel(other.as_ref())).discover_machine(inventory(1, &[], 0)).await;
        assert_eq!(refused.unwrap_err().code(), Code::PermissionDenied);
    }
}
