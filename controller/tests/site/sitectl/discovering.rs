//! From a delivery sheet or a short entry of the site file to a host, as an operator does it.

use std::fs;

use testbed::BMC_PASSWORD;

use super::Desk;
use crate::{
    discover::{dpu_bmc, host_bmc},
    support::{config_of, eventually, host, site_text, start},
};

#[tokio::test(flavor = "multi_thread")]
async fn a_sheet_becomes_hosts() {
    let (site, files) = (Desk::start().await, tempfile::tempdir().unwrap());
    let bmcs = [host_bmc("dell", 1, &[1]).await, dpu_bmc(1).await, host_bmc("hpe", 2, &[2]).await, dpu_bmc(2).await];
    let [first, of_first, second, of_second] = bmcs.each_ref().map(|bmc| bmc.url());
    let sheet = files.path().join("delivery.csv");
    let rows = format!("gpu-1;SN1;{first};{of_first};{BMC_PASSWORD}\ngpu-2;SN2;;;{BMC_PASSWORD}\ngpu-3;SN3;;;\n");
    fs::write(&sheet, format!("Name;Serial;BMC IP;DPU BMC IP;Password\n{rows}")).unwrap();
    let add = format!("host add --file {} --rack r7", sheet.display());
    site.expect(&[
        (&format!("{add} --dry-run"), 0, "dry run: 3 to add, 0 to change, 0 unchanged"),
        ("host expected", 0, "no expected hosts"),
        (&add, 0, "3 added"),
        ("host show gpu-2", 3, "gpu-2 is expected, but not a host yet: its BMC has no known address"),
        ("host list", 0, "gpu-2, gpu-3; see `sitectl host expected`"),
    ])
    .await;
    eventually("the listed addresses to be explored", async || site.run("host show gpu-1").await.code == 0).await;
    site.expect(&[
        (&format!("host discover {second} {of_second}"), 0, "hosts: 1 added, 1 still expected"),
        ("host show gpu-2", 0, "SN2"),
        (&format!("{add} --dry-run"), 0, "dry run: 0 to add, 0 to change, 3 unchanged"),
        ("host add host-1 --serial SN4", 1, "host name `host-1` is already taken"),
        ("host add gpu-1 --bmc-url https://127.0.0.1:9", 1, "or use `sitectl host update gpu-1`"),
        (&format!("host add gpu-4 --serial SN4 --bmc-url {first}"), 1, "is that of gpu-1"),
        (&format!("host add host-1 --machine-id {} --bmc-url {first} --dry-run", host(9)), 1, "is that of gpu-1"),
        ("host expected --remove gpu-3", 0, "no longer expected: gpu-3"),
        ("host expected --remove gpu-3", 3, "no expected host `gpu-3`"),
    ])
    .await;
    let shown = &site.json("host show gpu-1").await["summary"];
    assert_eq!([&shown["serial"], &shown["rack"]], ["SN1", "r7"]);
    assert!(!fs::read_to_string(site.dir.path().join("site.db.logins")).unwrap().contains("expected/"));
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_short_entry_of_the_site_file_outlasts_restarts() {
    let (dir, bmc, dpu) = (testbed::test_dir(), host_bmc("dell", 1, &[1]).await, dpu_bmc(1).await);
    let network = site_text(0).split("hosts:").next().unwrap().to_owned();
    let text = format!("{network}hosts:\n- {{serial: SN1, bmc: {{username: root, password: {BMC_PASSWORD}}}}}\n");
    let discover = format!("host discover {} {}", bmc.url(), dpu.url());
    for (line, words) in [
        ("host expected", "SN1"),
        (&discover, "hosts: 1 added"),
        ("host show sn1", "sn1-dpu0"),
        ("host expected", "no expected"),
    ] {
        let config = config_of(dir.path(), 0, "");
        fs::write(dir.path().join("site.yaml"), &text).unwrap();
        let daemon = start(dir.path(), config).await;
        let output = super::sitectl(&daemon.url(), line).await;
        assert!(output.stdout.contains(words), "{line}: {output:?}");
        daemon.stop().await;
    }
}
