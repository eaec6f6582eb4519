//! What keeps operators from doing harm with `sitectl`: questions, plans, reasons, and each other's reports.

use std::process::Command;

use super::Desk;
use crate::support::{change_pack, config_of, copy_pack, eventually, start};

#[tokio::test(flavor = "multi_thread")]
async fn a_destructive_request_on_a_terminal_needs_the_name() {
    let site = Desk::start().await;
    site.expect(&[
        ("host request host-1 decommission", 1, "cannot be decommissioned"),
        ("host request host-1 force_delete --dry-run --yes", 0, "would be requested"),
        ("host request host-1 force_delete --withdraw", 0, "nothing withdrawn: host-1 has no open request"),
    ])
    .await;
    let shown = site.on_terminal("host request host-1 force_delete", "host-2").await;
    assert!(shown.contains("host-1 is in Ready: `force_delete` deletes all records"), "{shown}");
    assert!(shown.contains("Type host-1 to go on") && shown.contains("nothing was done"), "{shown}");
    for (line, word) in [("host request host-1 reset", "host-1"), ("dpu forget host-1-dpu0", "host-1-dpu0")] {
        let shown = site.on_terminal(line, "no").await;
        assert!(shown.contains(&format!("Type {word} to go on")) && shown.contains("nothing was done"), "{shown}");
    }
    site.expect(&[("events --kind requested", 0, "no change matches")]).await;
    assert!(!shown.contains("DPF"), "{shown}");
    site.expect(&[("host event host-1 dpu.dpf_phase --argument value=ready --argument dpu=host-1-dpu0", 0, "")]).await;
    let shown = site.on_terminal("host request host-1 force_delete --reason scrapped", "host-1").await;
    assert!(shown.contains("kubectl delete dpunode/node-") && shown.contains(" dpudevice/device-"), "{shown}");
    assert!(shown.contains("force_delete requested for host-1"), "{shown}");
    eventually("the deletion", async || site.json("host list --deleted").await["hosts"][0]["reason"] == "scrapped")
        .await;
    site.expect(&[
        ("host history host-1", 0, "requested force_delete: scrapped"),
        ("host list --deleted", 0, "host-1"),
        ("host show host-1", 3, "it was deleted at"),
    ])
    .await;

    let pack = site.dir.path().join("pack");
    copy_pack(&pack);
    change_pack(&pack);
    let apply = format!("rules apply {}", pack.display());
    site.expect(&[(&format!("{apply} --force"), 2, "agree with --yes")]).await;
    let hash = site.json(&format!("{apply} --dry-run")).await["hash"].as_str().unwrap().to_owned();
    let shown = site.on_terminal(&format!("{apply} --force"), &hash[..12]).await;
    assert!(shown.contains(&format!("active: {hash}")), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_act_on_many_hosts_is_listed_once_and_with_each() {
    let site = Desk::start().await;
    let file = site.dir.path().join("site.yaml");
    std::fs::write(&file, crate::costs::large_site(122)).unwrap();
    site.json(&format!("host add --file {}", file.display())).await;
    let acts = site.json("events").await["acts"].clone();
    assert_eq!((acts.as_array().unwrap().len(), &acts[0]["call"]), (1, &"AddHosts".into()), "{acts}");
    site.expect(&[
        ("events", 0, "host-1+121  added hosts: 120 new, 2 known"),
        ("events --host host-77", 0, "added hosts"),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_spares_hosts_that_have_changed_since() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config_of(dir.path(), 3, "")).await;
    let plan = dir.path().join("plan.json").display().to_string();
    let site = Desk::at(daemon, dir);
    site.expect(&[
        ("host label host-1 pool=old", 0, ""),
        ("host label host-2 pool=old", 0, ""),
        ("host request --selector pool=new retry", 3, "no host matches"),
        ("host request --selector pool=old retyr", 1, "did you mean `retry`?"),
        ("host request --selector pool=old retry", 1, "retry requested for 0 of 2 hosts, 2 refused"),
        (
            "host request --selector pool=old manual_upgrade_done --withdraw",
            0,
            "withdrawn for 0 of 2 hosts, 0 refused, 2 with nothing open",
        ),
        ("host request --selector pool=old retyr --withdraw", 1, "did you mean `retry`?"),
        ("host request --selector pool=old force_delete --yes", 2, "needs a saved selection"),
        (&format!("host request --selector pool=old force_delete --plan {plan}"), 2, "with --dry-run"),
        (
            &format!("host request --selector pool=old force_delete --dry-run --plan {plan}"),
            0,
            "would be requested for 2 of 2",
        ),
        ("host label host-3 pool=old", 0, ""),
        ("vpc create blue --tenant acme --prefix 10.20.0.0/24", 0, ""),
        ("instance create --host host-2 --vpc blue --allow-unhealthy", 0, ""),
        (&format!("host request --plan {plan}"), 2, "2 hosts of `pool=old`"),
        (
            &format!("host request --plan {plan} --yes"),
            1,
            "since the plan was made\n\nforce_delete requested for 1 of 2 hosts",
        ),
    ])
    .await;
    eventually("the deletion", async || site.run("host list -o name").await.stdout == "host-2\nhost-3\n").await;
    // No tenant has approved it, so it stays pending.
    site.json("host request host-2 host_reprovision --reason CVE").await;
    let detail = site.json("host show host-2").await;
    let (request, act) = (&detail["summary"]["requests"][0], &detail["acts"][0]);
    assert_eq!(
        (&request["kind"], &request["author"], &act["reason"]),
        (&"host_reprovision".into(), &act["author"], &"CVE".into())
    );
    site.expect(&[("host list", 0, &format!("host_reprovision ({}, ", act["author"].as_str().unwrap()))]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_report_of_somebody_else_is_not_replaced_unasked() {
    let site = Desk::start().await;
    for (user, options, code, words) in [
        ("ada", "--probe Maintenance --message fan", 0, "report of ada@"),
        ("bob", "--probe Maintenance", 0, "report of bob@"),
        ("ada", "--probe BgpStats --replace", 0, "(Maintenance: fan)"),
        ("ada", "--probe Maintenance --source desk --message psu", 0, "report of desk is on host-1"),
        ("ada", "--probe Maintenance --source desk --message psu", 0, "it replaces"),
        ("bob", "--healthy --source desk", 1, "this would replace the report of `desk` by ada@"),
        ("bob", "--healthy --source desk --replace --mode replace", 0, "(Maintenance: psu)"),
        ("ada", "--healthy --mode replace", 1, "(no alerts); agree with --replace"),
        ("ada", "--probe Maintenanse", 1, "did you mean `Maintenance`?"),
        ("ada", "--probe Maintenance --classification PreventAllocation", 1, "did you mean `PreventAllocations`?"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        command.args(["health", "insert", "host-1"]).args(options.split(' '));
        command.env("USER", user).env("SITECTL_CONTROLLER", &site.url);
        let output = tokio::task::block_in_place(|| command.output()).unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.code() == Some(code) && text.contains(words), "{user} {options}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_expire_without_a_sweep() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config_of(dir.path(), 1, "timing.sweep_secs = 3600")).await;
    let site = Desk::at(daemon, dir);
    let host = crate::support::host(2);
    site.json(&format!("host add host-2 --machine-id {host} --bmc-url http://127.0.0.1:2 --state Ready --rack r7"))
        .await;
    let subjects = ["host-1", "host-1-dpu0", "rack/r7"];
    let mut ends = Vec::new();
    for subject in subjects {
        ends.push(site.json(&format!("health insert {subject} --probe Maintenance --source long --for 4h")).await);
        site.json(&format!("health insert {subject} --probe Maintenance --source short --for 1s")).await;
    }
    let removals =
        async || site.json("events --who site-controller --kind `short`").await["acts"].as_array().unwrap().len();
    for (subject, end) in subjects.into_iter().zip(ends) {
        let list = async || site.json(&format!("health list {subject}")).await;
        eventually("the expiry", async || list().await.as_array().unwrap().len() == 1).await;
        assert_eq!(list().await[0]["until"], end["expires_at"], "{subject}");
    }
    assert!(removals().await >= 2, "one for each host at least");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_site_can_require_reasons() {
    let dir = testbed::test_dir();
    let daemon = start(dir.path(), config_of(dir.path(), 1, "require_reason = true")).await;
    let pack = dir.path().join("pack");
    copy_pack(&pack);
    change_pack(&pack);
    let site = Desk::at(daemon, dir);
    let apply = format!("rules apply {} --yes --force", pack.display());
    site.expect(&[
        ("host label host-1 pool=a", 1, "add --reason"),
        ("host list --label pool", 0, "no hosts"),
        ("health insert host-1 --probe Maintenance", 1, "add --reason"),
        (&apply, 1, "add --reason"),
        ("host explain host-1", 0, "Nothing is requested"),
        ("host label host-1 pool=a --reason trial", 0, "has pool=a"),
        (&format!("{apply} --reason wording"), 0, "active: "),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn scripts_for_the_first_release_work() {
    let site = Desk::start().await;
    let pack = crate::support::shipped_pack();
    assert_eq!(site.json(&format!("rules check {}", pack.display())).await["interpreted"], serde_json::json!([]));
    site.expect(&[
        (&format!("rules graph {} --draw svg", pack.display()), 0, "<svg"),
        ("health insert host-1 --probe SkuValidation --source operator", 0, "report of operator is on host-1"),
        ("health remove host-1", 0, "report of operator is off host-1"),
        ("health remove host-1", 3, "has no health report"),
        ("dpu forget host-1-dpu1", 0, "is forgotten"),
        ("host request host-1 force_delete", 0, "force_delete requested for host-1"),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_of_an_operators_alerts_is_removed_alone() {
    let site = Desk::start().await;
    site.expect(&[
        ("health insert host-1 --probe Maintenance --classification PreventAllocations", 0, "is on host-1"),
        ("health insert host-1 --probe FanSpeed", 0, "is on host-1"),
        ("health remove host-1", 1, "name one with --probe"),
        ("health remove host-1 --probe Thermal", 3, "has no alert `Thermal`"),
        ("health remove host-1 --probe FanSpeed", 0, "alert FanSpeed of"),
        ("health list host-1", 0, "PreventAllocations"),
        ("health remove host-1", 0, "is off host-1"),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_waits_for_a_deletion_and_adds_the_host_again() {
    let site = Desk::start().await;
    let add = format!("host add --file {}", site.dir.path().join("site.yaml").display());
    site.expect(&[
        ("host request host-1 force_delete --wait --dry-run", 2, "cannot be used with"),
        ("host request host-1 force_delete --wait", 0, "host-1 is deleted"),
        ("host restore host-1", 0, "can be added again"),
        (&add, 0, "1 added, 0 changed"),
        ("events", 0, "added hosts: 1 new, 0 known"),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn refusals_name_what_was_probably_meant() {
    let site = Desk::start().await;
    let add = format!("host add new --machine-id {} --bmc-url http://127.0.0.1:9", crate::support::host(9));
    let group = site.dir.path().join("group.yaml");
    let put = format!("security-group put web --tenant acme --file {}", group.display());
    let rule = |ports: &str| {
        format!("rules:\n- {{direction: ingress, action: permit, protocol: tcp, destination_ports: {ports}}}")
    };
    std::fs::write(&group, rule("80,443")).unwrap();
    site.expect(&[
        (&format!("{add} --state ready"), 1, "did you mean `Ready`?"),
        (&format!("{add} --state Ready --rack r7"), 0, "1 added"),
        ("health insert rack/r7 --probe Maintenance", 0, "is on rack/r7"),
        ("health remove new", 3, "new has no health report"),
        ("health remove new", 3, "remove it from `rack/r7`"),
        (&put, 2, "destination_ports: a comma ends the value here: put the list in quotes"),
    ])
    .await;
    std::fs::write(&group, rule("'80,443'")).unwrap();
    site.json(&put).await;
}
