//! A name that fits two things is refused with both, and each can be named as the refusal shows.

use std::collections::BTreeMap;

use controller::{
    Timestamp,
    store::{Finding, FindingId},
};

use super::has_line;
use crate::support::{Desk, ManagedSite, dpu, eventually, host, settings};

impl Desk<ManagedSite> {
    /// The command is refused with a line for each candidate, which has these words.
    async fn refuses(&self, line: &str, candidates: &[&[&str]]) {
        let ended = self.run(line).await;
        let lists_all = candidates.iter().all(|words| has_line(&ended.stderr, words));
        assert!(ended.code == 1 && ended.stdout.is_empty() && lists_all, "{line}: {ended:?}");
    }

    async fn add_host(&self, name: &str, n: usize) {
        self.succeed(&format!("host add {name} --machine-id {} --bmc-url http://127.0.0.1:{n} --state Ready", host(n)))
            .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_with_the_name_of_another_tenants_host_is_refused_in_every_command() {
    let desk = Desk::with_tenants(3).await;
    let (db, other) = (desk.rent(1, "acme", "db").await, desk.rent(2, "globex", "host-1").await);
    for line in [
        "delete host-1",
        "delete HOST-1 --yes",
        "reboot host-1",
        "reboot host-1 --reinstall",
        "update host-1 --security-group none",
        "services host-1 none",
        "show host-1",
        "wait host-1",
        "history host-1",
        "reach host-1 192.0.2.1",
        "reach db host-1",
    ] {
        let candidates: [&[&str]; 2] = [&[&db, "`db` of acme on host-1"], &[&other, "`host-1` of globex on host-2"]];
        desk.refuses(&format!("instance {line}"), &candidates).await;
    }
    assert!(!desk.is_released(1).await && !desk.is_released(2).await && desk.requests(1).await.is_empty());
    let shown = desk.succeed("host show host-1").await;
    assert!(shown.stdout.contains(&db) && shown.stderr.contains("also fits host-2, by instance name"), "{shown:?}");

    // Both ways lead to the same instance.
    let own = desk.rent(3, "acme", "host-3").await;
    assert!(desk.succeed("instance show host-3").await.stdout.contains(&own));
    desk.succeed(&format!("instance delete {other}")).await;
    assert!(!desk.is_released(1).await && desk.is_released(2).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn instances_of_one_name_are_told_apart_by_their_ids() {
    let desk = Desk::with_tenants(6).await;
    let (web, upper) = (desk.rent(1, "acme", "web").await, desk.rent(2, "globex", "Web").await);
    desk.refuses("instance delete web", &[&[&web, "of acme on host-1"], &[&upper, "of globex on host-2"]]).await;
    let as_machine = desk.rent(3, "globex", host(1).as_str()).await;
    desk.refuses(&format!("instance delete {}", host(1)), &[&[&web], &[&as_machine]]).await;

    desk.rent(4, "globex", &web).await;
    assert!(has_line(&desk.succeed(&format!("instance show {web}")).await.stdout, &["host", "host-1"]));
    desk.rent(5, "acme", "").await;
    desk.rent(6, "acme", "Db").await;
    for line in ["instance delete ''", "instance delete db"] {
        assert_eq!(desk.run(line).await.code, 3, "{line}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_of_a_host_and_of_a_dpu_is_refused_where_either_can_be_meant() {
    let desk = Desk::with_tenants(1).await;
    desk.add_host("host-1-dpu0", 9).await;
    let (host, dpu) = (host(9).to_string(), dpu(1, 0).to_string());
    for line in [
        "health insert host-1-dpu0 --probe Maintenance --source desk",
        "health remove host-1-dpu0 --source desk",
        "health list HOST-1-dpu0",
        "bmc accept-key host-1-dpu0",
        "dpu token host-1-dpu0 --revoke",
        "dpu status host-1-dpu0",
    ] {
        desk.refuses(line, &[&[&host, "the host"], &[&dpu, "a DPU of host-1"]]).await;
    }
    for id in [&host, &dpu] {
        desk.succeed(&format!("health insert {id} --probe Maintenance --source desk")).await;
    }
    desk.succeed("host label host-1-dpu0 pool=a").await;
    desk.controller.forget_host(9).await;
    assert!(desk.succeed("health list host-1-dpu0").await.stdout.contains("Maintenance"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_that_two_deleted_hosts_had_is_refused() {
    let desk = Desk::with_tenants(1).await;
    desk.controller.forget_host(1).await;
    desk.add_host("host-1", 9).await;
    desk.controller.forget_host(9).await;
    let (first, second) = (host(1).to_string(), host(9).to_string());
    for verb in ["restore", "history", "wipes"] {
        desk.refuses(&format!("host {verb} host-1"), &[&[&first, "deleted at"], &[&second, "deleted at"]]).await;
    }
    let shown = desk.run("host show host-1").await;
    assert!(shown.code == 3 && shown.stderr.contains(&first) && shown.stderr.contains(&second), "{shown:?}");
    desk.succeed(&format!("host restore {second}")).await;
    let deleted = desk.controller.store.read().await.unwrap().deleted_hosts().await.unwrap();
    assert_eq!(Vec::from_iter(deleted.into_iter().map(|host| host.id)), [host(1)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_name_of_an_expected_host_that_is_the_serial_of_another_is_refused() {
    let desk = Desk::with_tenants(1).await;
    desk.succeed("host add sn2 --serial SN1").await;
    desk.succeed("host add gpu-2 --serial SN2").await;
    desk.refuses("host expected --remove SN2", &[&["name=sn2", "SN1"], &["name=gpu-2", "SN2"]]).await;
    desk.succeed("host expected --remove name=sn2").await;
    let left = desk.succeed("host expected").await.stdout;
    assert!(left.contains("gpu-2") && !left.contains("SN1"), "{left}");
    desk.succeed("host expected --remove serial=sn2").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_beginning_of_two_work_orders_is_refused() {
    // Two of 17 ids begin with the same hex digit.
    const HOSTS: usize = 17;
    let desk = Desk::with_tenants(HOSTS).await;
    for n in 1..=HOSTS {
        desk.controller.event_of(n, "credentials.nic_lockdown", &[("value", "due")]).await.unwrap();
    }
    let running = desk.controller.reconcile(settings());
    let mut by_digit: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for n in 1..=HOSTS {
        eventually("an order", async || !desk.controller.record(n).await.work.is_empty()).await;
        let id = desk.controller.record(n).await.work[0].id.to_string();
        by_digit.entry(id[..1].to_owned()).or_default().push(id);
    }
    running.stop().await;
    let (digit, ids) = by_digit.iter().find(|(_, ids)| ids.len() > 1).unwrap();
    desk.refuses(&format!("work fail {digit} jammed"), &[&[&ids[0]], &[&ids[1]]]).await;
    desk.succeed(&format!("work show {}", ids[0])).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dpu_that_is_named_for_a_host_leads_to_its_host() {
    let desk = Desk::with_tenants(1).await;
    for command in [
        "host entry DPU",
        "bmc rotate DPU",
        "bmc retry DPU",
        "host image-log DPU",
        "host label DPU a=b",
        "host reset-counter DPU failures",
        "host waive-fault DPU fan --reason false",
        "host waive-test DPU pcie --reason riser",
        "host accept-parts DPU",
        "host forget-disk DPU S6CK --reason shredded",
    ] {
        let ended = desk.run(&command.replace("DPU", "host-1-dpu1")).await;
        assert!(ended.code == 3 && ended.stderr.contains("that is a DPU of host-1"), "{command}: {ended:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_bmc_without_a_password_is_named() {
    let (desk, dir) = (Desk::with_tenants(1).await, tempfile::tempdir().unwrap());
    let (file, host, dpu) = (dir.path().join("hosts.yaml"), host(7), dpu(7, 0));
    let dpus = format!("[{{name: new-dpu, machine_id: {dpu}, bmc: {{url: 'https://127.0.7.2'}}}}]");
    let bmc = "{url: 'https://127.0.7.1', username: root, password: given}";
    std::fs::write(&file, format!("hosts: [{{name: new, machine_id: {host}, bmc: {bmc}, dpus: {dpus}}}]")).unwrap();
    for option in [" --dry-run", ""] {
        let said = desk.succeed(&format!("host add --file {}{option}", file.display())).await.stderr;
        assert!(said.contains("new: the site has no password for the BMC of new-dpu:"), "{said}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_host_that_has_left_is_not_asked_for_a_password() {
    let (desk, dir) = (Desk::with_tenants(1).await, tempfile::tempdir().unwrap());
    let (file, host, dpu) = (dir.path().join("hosts.yaml"), host(7), dpu(7, 0));
    let dpus = format!("[{{name: new-dpu, machine_id: {dpu}, bmc: {{url: 'https://127.0.7.2'}}}}]");
    std::fs::write(&file, format!("hosts: [{{name: new, machine_id: {host}, dpus: {dpus}}}]")).unwrap();
    let is_asked = async |option: &str| {
        desk.succeed(&format!("host add --file {}{option}", file.display())).await.stderr.contains("has no password")
    };
    assert!(is_asked("").await);
    let left = Finding::new(FindingId::LOGINS_DELETED, true, Timestamp::now());
    desk.controller.write(async |tx| tx.put_finding(&host, &left).await.unwrap()).await;
    assert!(!is_asked(" --dry-run").await && !is_asked("").await);
}
