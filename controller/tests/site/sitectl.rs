//! `sitectl` as programs use it: exit codes, JSON, and what it says when there is no controller.

mod ansible;
mod as_typed;
mod bmc_check;
mod discovering;
mod finding;
mod nouns;
mod requesting;
mod searching;
mod top;

use std::{fs, process::Command};

use serde_json::Value;

use crate::support::{Desk, Ended, SITE_FILE_PASSWORD, alert, change_pack, copy_pack, eventually, healthy, sitectl};

fn error(ended: &Ended) -> (i32, String) {
    (ended.code, ended.stderr.clone())
}

#[tokio::test(flavor = "multi_thread")]
async fn exit_codes_tell_failures_apart() {
    let site = Desk::start().await;
    for (line, code, words) in [
        ("host list", 0, ""),
        ("host show nobody", 3, "there is no host `nobody`"),
        ("host request host-1 decomission", 1, "did you mean `decommission`?"),
        ("host frobnicate", 2, "unrecognized subcommand"),
        ("instance create --host any", 2, "with --vpc or --tenant"),
        ("instance show nobody", 3, "no instance has the id or name `nobody`"),
        ("vpc delete nobody", 3, "there is no VPC `nobody`"),
        ("vpc create blue --tenant acme --prefix 10.0.0.0/33", 1, "prefixes"),
        ("instance create --host any --vpc nobody", 3, "no VPC `nobody`"),
        ("health list nobody", 3, "no host or DPU is named `nobody`"),
        ("dpu forget nobody", 3, "there is no DPU `nobody`"),
        ("rules rollback 0000", 3, "no pack of the site has the hash 0000"),
    ] {
        let (found, text) = error(&site.run(line).await);
        assert_eq!(found, code, "{line}: {text}");
        assert!(text.contains(words), "{line}: {text}");
    }
    let (code, text) = error(&sitectl("http://127.0.0.1:1", "host list").await);
    assert!(code == 4 && text.contains("cannot reach the controller at http://127.0.0.1:1"), "{code}: {text}");
    let (code, text) = error(&sitectl("https://127.0.0.1:1", "host list").await);
    assert!(code == 2 && text.contains("needs --ca"), "{code}: {text}");
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn programs_get_the_same_answers_as_json() {
    let site = Desk::start().await;
    let hosts = site.json("host list").await;
    assert_eq!(hosts["hosts"][0]["name"], "host-1");
    assert_eq!(hosts["hosts"][1]["machine_id"], "fm100hs0000000000000000000000000000000000000000000000000002");
    let vpc = site.json("vpc create blue --tenant acme --prefix 10.20.0.0/24 --prefix 10.20.1.0/24").await;
    assert_eq!(site.json("vpc list").await["vpcs"][0], vpc);

    // Nobody has reported for the DPUs, so only somebody who insists gets the host.
    let (code, text) = error(&site.run("instance create --host any --vpc blue").await);
    assert!(code == 1 && text.contains("none of 2 Ready hosts can be allocated: 2 × HeartbeatTimeout"), "{text}");
    let line = "instance create --host host-2 --vpc blue --vf 1 --hostname web --name web --allow-unhealthy";
    let instance = site.json(line).await;
    assert_eq!(
        (&instance["host"], &instance["tenant"], &instance["state"]),
        (&"host-2".into(), &"acme".into(), &"provisioning".into())
    );
    // Held, but not shown as the instance's before its DPU has said so.
    assert_eq!(instance["interfaces"][0]["addresses"], Value::Array(vec![]));
    let addresses = site.json("address list").await;
    let held = addresses["addresses"].as_array().unwrap().iter().filter(|held| held["owner"] == "web");
    assert_eq!(held.map(|held| held["address"].as_str().unwrap()).collect::<Vec<_>>(), ["10.20.0.2", "10.20.1.2"]);
    assert_eq!(instance["interfaces"][1]["function"], "vf1");
    assert_eq!(site.json("instance show web").await["id"], instance["id"]);
    assert_eq!(site.json("instance show host-2").await["id"], instance["id"]);
    assert_eq!(site.json("instance list").await[0]["name"], "web");
    let (code, text) = error(&site.run("instance show web --wait-for ready --timeout 1").await);
    assert!(code == 1 && text.contains("is not ready after 1 s"), "{text}");

    site.json(
        "health insert host-1 --probe SkuValidation --target rack-7 --message burning --classification PreventAllocations",
    )
    .await;
    site.json("health insert host-1-dpu0 --probe BgpStats --source technician --mode replace").await;
    let reports = site.json("health list host-1").await;
    let me = site.json("events --kind health").await["acts"][0]["author"].as_str().unwrap().to_owned();
    assert_eq!((&reports[0]["probe"], &reports[0]["source"]), (&"SkuValidation".into(), &me.into()));
    let detail = site.json("host show host-1").await;
    assert_eq!(detail["alerts"][0]["probe"], "SkuValidation");
    assert_eq!(detail["alerts"][1]["dpu"], "host-1-dpu0");
    assert!(!detail.to_string().contains(SITE_FILE_PASSWORD));
    site.json("health remove host-1").await;
    assert_eq!(site.json("health list host-1").await, Value::Array(vec![]));

    let explained = site.json("host explain host-2").await;
    assert_eq!(explained["outcome"], "wait");
    assert!(explained["arms"][0]["at"].as_str().unwrap().contains(".rhai:"));
    assert_eq!(site.json("rules history").await["packs"][0]["in_force"], true);
}

#[tokio::test(flavor = "multi_thread")]
async fn names_that_count_for_nothing_are_marked() {
    let site = Desk::start().await;
    let dpu: proto::MachineId =
        site.json("dpu status host-1").await["dpus"][0]["machine_id"].as_str().unwrap().parse().unwrap();
    let alerts = vec![alert("BgpStats", "", &["PreventAllocations"]), alert("BgpStat", "", &["PreventAllocation"])];
    let mut status = healthy(&dpu);
    status.dpu_health.as_mut().unwrap().alerts = alerts;
    site.controller.forge().await.record_dpu_network_status(status).await.unwrap();
    for machine in ["host-1-dpu0", dpu.as_str()] {
        let lines = site.json(&format!("health list {machine}")).await;
        let marks: Vec<&Value> = lines.as_array().unwrap().iter().map(|line| &line["undeclared"]).collect();
        assert_eq!(marks, [&serde_json::json!([]), &serde_json::json!(["BgpStat", "PreventAllocation"])]);
        let shown = site.run(&format!("health list {machine}")).await.stdout;
        assert!(
            shown.contains("BgpStat (not declared)") && shown.contains("PreventAllocation (not declared)"),
            "{shown}"
        );
        assert!(!shown.contains("BgpStats (not") && !shown.contains("PreventAllocations (not"), "{shown}");
    }
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pack_is_tried_first_and_activated_by_consent() {
    let site = Desk::start().await;
    let pack = site.dir.path().join("pack");
    copy_pack(&pack);
    let ready = pack.join("ready.rhai");
    let shipped = fs::read_to_string(&ready).unwrap();
    change_pack(&pack);
    let dir = pack.display();
    let tried = site.json(&format!("rules apply {dir} --dry-run")).await;
    assert_eq!(tried["changes"].as_array().unwrap().len(), 2, "{tried}");
    assert_eq!(tried["changes"][0]["after"], "wait: Nobody wants it");
    let (code, text) = error(&site.run(&format!("rules apply {dir}")).await);
    assert!(code == 1 && text.contains("agree with --yes"), "{text}");
    let (code, text) = error(&site.run(&format!("rules apply {dir} --yes")).await);
    assert!(code == 1 && text.contains("insist with force"), "{text}");
    let applied = site.json(&format!("rules apply {dir} --yes --force")).await;
    assert_eq!(applied["applied"], true);
    let packs = site.json("rules history").await;
    let (new, old) = (packs["packs"][0]["hash"].as_str().unwrap(), packs["packs"][1]["hash"].as_str().unwrap());
    assert_eq!(new, applied["hash"].as_str().unwrap());
    let back = site.json(&format!("rules rollback {} --yes --force", &old[..12])).await;
    assert_eq!((back["applied"].as_bool(), back["hash"].as_str()), (Some(true), Some(old)));

    fs::write(&ready, shipped.replace("instance.present", "instance.presnt")).unwrap();
    let (code, text) = error(&site.run(&format!("rules apply {dir} --yes")).await);
    assert!(code == 1 && text.contains("did you mean `present`?") && text.contains("h.instance.presnt"), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn no_text_of_others_reaches_a_terminal_raw() {
    let site = Desk::start().await;
    let hostile = "x\u{1b}[2J\u{1b}]0;title\u{7}\u{9b}31m\u{202e}y\u{2066}\u{200f}\u{2028}\u{7f}\r\nhost-9  Ready";
    let insert = |url: String| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        command.env("SITECTL_CONTROLLER", url).env("NO_COLOR", "1");
        command.args("health insert host-1 --probe SkuValidation --classification PreventAllocations".split(' '));
        command.args(["--target", "a\u{1b}b\nhost-9  Ready", "--message", hostile, "--tenant-message", hostile]);
        command
    };
    let url = site.url.clone();
    let output = tokio::task::spawn_blocking(move || insert(url).output().unwrap()).await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let acts = |letter: char| {
        letter != '\n' && letter.is_control()
            || matches!(letter, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    for line in ["host list", "host show host-1", "host explain host-1", "health list host-1", "dpu status"] {
        for format in ["table", "json"] {
            let text = site.run(&format!("{line} --output {format}")).await.stdout;
            assert!(!text.chars().any(acts), "{line} {format}: {text:?}");
            assert!(
                !text.lines().any(|line| line.starts_with("host-9")),
                "{line} {format}: no line of its own:\n{text}"
            );
            if format == "json" {
                serde_json::from_str::<Value>(&text).unwrap();
            }
        }
    }
    let shown = site.run("health list host-1").await.stdout;
    assert!(shown.contains("x\\u001b[2J") && shown.contains("\\u202ey"), "{shown}");
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_change_has_an_author_and_a_reason() {
    let site = Desk::start().await;
    let hash = site.json("rules history").await["packs"][0]["hash"].as_str().unwrap()[..12].to_owned();
    let group = site.dir.path().join("web.yaml").display().to_string();
    fs::write(&group, "rules: [{direction: ingress, action: permit, protocol: any}]").unwrap();
    let without_tests = site.dir.path().join("without-tests");
    crate::support::copy_pack(&without_tests);
    let (mut made, report) = (Vec::new(), "the report of `ada` by WHO");
    for (line, host, what) in [
        ("vpc create blue --tenant acme --prefix 10.20.0.0/24", "", "created VPC blue"),
        ("vpc create red --tenant acme --prefix 10.21.0.0/24", "", "created VPC red"),
        ("vpc peer blue red", "", "peered VPCs blue and red"),
        ("vpc peer blue red --end", "", "ended the peering of VPCs blue and red"),
        ("vpc delete red", "", "deleted VPC red"),
        (&format!("security-group put web --tenant acme --file {group}"), "", "set security group web (V1)"),
        ("security-group attach web --vpc blue", "", "attached security group web to VPC blue"),
        (
            "health insert host-1 --source ada --probe BgpStats --message x",
            "host-1",
            &format!("health: put {report} (BgpStats: x)"),
        ),
        (
            "health insert host-1 --source ada --probe Maintenance --classification PreventAllocations --replace",
            "host-1",
            &format!("health: put {report} (Maintenance), PreventAllocations; was {report} (BgpStats: x)"),
        ),
        ("health remove host-1 --source ada", "host-1", &format!("health: removed {report} (Maintenance)")),
        ("dpu quarantine host-2", "host-2", "quarantined the host"),
        ("dpu quarantine host-2 --clear", "host-2", "ended the quarantine"),
        ("host request host-1 host_reprovision", "host-1", "requested host_reprovision"),
        ("host request host-1 host_reprovision --withdraw", "host-1", "withdrew the request host_reprovision"),
        ("host event host-1 rebooted", "host-1", "reported rebooted"),
        ("host label host-1 pool=a", "host-1", "label pool: none → a"),
        ("host label host-1 pool=b", "host-1", "label pool: a → b"),
        ("dpu forget host-2-dpu0", "host-2", "forgot DPU host-2-dpu0"),
        (&format!("rules apply {} --yes", without_tests.display()), "", &format!("activated rules {hash}")),
    ] {
        site.json(&format!("{line} --reason ticket-7")).await;
        made.push([host.to_owned(), what.to_owned(), "ticket-7".to_owned()]);
    }
    // These ask for what is so already.
    for line in [
        &format!("rules rollback {hash} --yes"),
        "host label host-1 pool=b",
        "host request host-1 host_reprovision --withdraw",
        "security-group attach web --vpc blue",
    ] {
        site.json(&format!("{line} --reason ticket-7")).await;
    }
    made.reverse();
    let events = async |line: &str| {
        let answer = site.json(line).await;
        let text =
            |act: &Value, field: &str| act[field].as_str().unwrap().replace(act["author"].as_str().unwrap(), "WHO");
        let row = |act: &Value| ["host", "what", "reason"].map(|field| text(act, field));
        answer["acts"].as_array().unwrap().iter().map(row).collect::<Vec<_>>()
    };
    assert_eq!(events("events").await, made);
    assert_eq!(site.json("events").await["acts"][0]["request_id"].as_str().unwrap().len(), 36);
    made.retain(|[host, ..]| host == "host-2");
    assert_eq!(events("events --host host-2 --since 1h").await, made);
    assert_eq!(events("host history host-2").await, made);
    assert_eq!(events("events --who nobody").await.len(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn types_racks_segments_and_services_have_their_commands() {
    let site = Desk::start().await;
    let (host, dpu) = (crate::support::host(3), crate::support::dpu(3, 0));
    let machines = format!("--machine-id {host} --dpu dpu-3={dpu} --bmc-url http://127.0.0.1:3");
    site.json(&format!("host add host-3 {machines} --state Ready --type gpu --rack r7")).await;
    let mut status = healthy(&dpu);
    status.dpu_agent_version = Some("v2026.04.1".into());
    site.controller.forge().await.record_dpu_network_status(status).await.unwrap();
    let pod = site.dir.path().join("pod.yaml");
    fs::write(&pod, "kind: Pod").unwrap();
    let vpc = "vpc create blue --tenant acme --prefix fd00::/64 --prefix 10.20.0.0/24 --virtualization fnn";
    let create = "instance create --host any --vpc blue --name web --segment back --service dns";
    for (line, code, words) in [
        (format!("{vpc} --routing-profile closed").as_str(), 0, "closed"),
        ("segment create back --vpc blue --prefix 10.21.0.0/24", 0, "ready"),
        ("segment create spare --vpc blue --prefix fd01::/64", 0, "ready"),
        (&format!("extension-service put dns --tenant acme --file {}", pod.display()), 0, "V1-T"),
        ("health insert rack/r7 --probe Maintenance --classification PreventAllocations", 0, "is on rack/r7"),
        ("health list rack/r7", 0, "Maintenance"),
        (&format!("{create} --type gpu"), 1, "none of 1 Ready hosts of that type can be allocated: 1 × Maintenance"),
        ("health remove rack/r7", 0, "is off rack/r7"),
        (&format!("{create} --type cpu"), 1, "there is no type `cpu`"),
        (&format!("{create} --type gpu"), 0, "pending"),
        ("instance history web", 0, "10.21.0.3"),
        ("instance update web --vpc blue --ipv6-prefix fd00::/64", 0, "host-3"),
        ("instance show web", 0, "changing"),
        ("address list", 0, "fd00::1"),
        ("segment delete back --vpc blue", 1, "the segment is in use"),
        ("segment delete spare --vpc blue", 1, "DPU dpu-3 has not confirmed that it is deleted"),
        ("segment list", 0, "deleted, held"),
        ("extension-service delete dns", 1, "is used by instance"),
        ("instance services web none", 0, "host-3"),
        ("extension-service delete dns", 0, "dns is deleted"),
        ("extension-service list", 0, "no extension services"),
    ] {
        site.expect(&[(line, code, words)]).await;
    }
    site.controller.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_does_the_work_of_a_service() {
    let site = Desk::start().await;
    site.json("host event host-1 credentials.nic_lockdown --argument value=due").await;
    let next_order = async || {
        eventually("an order", async || site.json("work list").await["orders"][0].is_object()).await;
        site.json("work list").await["orders"][0]["id"].as_str().unwrap()[..8].to_owned()
    };
    let first = next_order().await;
    let shown = site.run(&format!("work show {first}")).await.stdout;
    assert!(shown.contains("credentials.rotate_nic_lockdown") && shown.contains("nobody has taken it"), "{shown}");
    let failed = site.json(&format!("work fail {first} jammed")).await;
    assert_eq!((&failed["status"], &failed["reason"]), (&"failed".into(), &"jammed".into()));

    let done = format!("work done {} --fact credentials.nic_lockdown=converged", next_order().await);
    assert_eq!(site.json(&done).await["status"], "done");
    eventually("the end of the rotation", async || site.json("host list").await["hosts"][0]["state"] == "Ready").await;
    let (code, text) = error(&site.run(&done).await);
    assert!(code == 1 && text.contains("doubled report"), "{code}: {text}");
    site.controller.stop().await;
}
