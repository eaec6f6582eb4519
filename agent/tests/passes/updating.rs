//! Templates and builds of the agent that the controller sends.

use std::{fs, process::Stdio};

use agent::render::Templates;
use data_encoding::HEXLOWER;
use prost::Message as _;
use proto::forge::{DpuSoftware, ManagedHostNetworkConfigResponse, RunningSoftware, TemplateFile, TemplateSet};
use rustix::process::Signal;
use serde_json::json;
use sha2::{Digest as _, Sha256};
use testbed::real::ScriptedController;
use tokio::process::Child;
use tonic::Code;

use crate::{
    answers::answer,
    process::{output, program, signal, until},
    sim::{Dpu, new_dpu},
};

fn sha256(bytes: &[u8]) -> String {
    HEXLOWER.encode(&Sha256::digest(bytes))
}

pub(crate) fn with(number: u8, software: DpuSoftware) -> ManagedHostNetworkConfigResponse {
    ManagedHostNetworkConfigResponse {
        software: Some(DpuSoftware { number: number.into(), ..software }),
        ..answer(number)
    }
}

/// The shipped template of bridged networks, with a line at its end.
pub(crate) fn templates(line: &str) -> DpuSoftware {
    let (name, text) = Templates::shipped().find(|(name, _)| *name == "nvue/etv.nv.j2").unwrap();
    let set = TemplateSet { files: vec![TemplateFile { name: name.into(), text: format!("{text}\n[]\n{line}\n") }] };
    DpuSoftware { templates_sha256: sha256(&set.encode_to_vec()), templates: Some(set), ..DpuSoftware::default() }
}

/// Serves a build that runs these lines, and then the real agent.
fn build(controller: &ScriptedController, lines: &str) -> DpuSoftware {
    let text = format!("#!/bin/sh\n{lines}\nexec {} \"$@\"\n", env!("CARGO_BIN_EXE_dpu-agent"));
    let (agent_sha256, (first, second)) = (sha256(text.as_bytes()), text.split_at(12));
    controller.script().builds.insert(agent_sha256.clone(), vec![first.into(), second.into()]);
    DpuSoftware { agent_sha256, agent_parts: 2, ..DpuSoftware::default() }
}

fn start(dpu: &Dpu) -> Child {
    program(dpu, &["run"]).stderr(Stdio::null()).spawn().unwrap()
}

/// Waits for several reports in a row of which something holds, as a build on trial makes only one.
async fn steadily(controller: &ScriptedController, what: &str, holds: impl Fn(&RunningSoftware) -> bool) {
    let before = controller.script().reports.len();
    until(what, || {
        let script = controller.script();
        let last = script.reports[before..].last_chunk::<3>();
        last.is_some_and(|last| last.iter().all(|report| report.software.as_ref().is_some_and(&holds)))
    })
    .await;
}

#[tokio::test]
async fn templates_count_once_they_run_and_only_with_their_digest() {
    let (controller, dpu) = new_dpu();
    let mut agent = dpu.agent();
    let good = templates("interface p0_if description = left");
    let is_used = || dpu.running().text(&["interface", "p0_if", "description"]) == Some("left");
    let reported = || controller.last_report().software.unwrap().templates_sha256;
    controller.wants(with(1, good.clone()));
    agent.pass().await;
    assert!(is_used() && reported() == good.templates_sha256, "{:?}", dpu.status());

    let damaged = DpuSoftware { templates_sha256: sha256(b"other"), ..templates("") };
    for (bad, why) in [(damaged, "do not have their digest"), (templates("{% if %}"), "nvue/etv.nv.j2")] {
        controller.wants(with(2, bad));
        agent.pass().await;
        assert!(controller.last_report().network_config_error().contains(why), "{:?}", dpu.status());
        assert!(dpu.runs(1) && reported() == good.templates_sha256);
    }
    controller.wants(answer(3));
    agent.pass().await;
    assert!(!is_used() && reported().is_empty());
}

#[tokio::test]
async fn a_dpu_that_manages_its_own_files_keeps_them() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "updates": { "agent": false, "templates": false } }));
    let (agent, templates) = (build(&controller, "exit 1"), templates("interface p0_if description = left"));
    controller.wants(with(1, DpuSoftware { agent_sha256: agent.agent_sha256, agent_parts: 2, ..templates }));
    let _agent = start(&dpu);
    let keeps =
        |runs: &RunningSoftware| runs.is_installed && runs.agent_error.is_empty() && runs.templates_sha256.is_empty();
    steadily(&controller, "its own", |runs| keeps(runs) && !runs.takes_agent && !runs.takes_templates).await;
    assert!(dpu.runs(1) && dpu.running().at(&["interface", "p0_if", "description"]).is_none());
}

#[tokio::test]
async fn a_new_build_takes_over_without_a_change_and_outlasts_a_restart() {
    let (controller, dpu) = new_dpu();
    let mut agent = start(&dpu);
    steadily(&controller, "the installed agent", |runs| runs.is_installed).await;
    dpu.commands();
    let new = build(&controller, "");
    let is_new = |runs: &RunningSoftware| runs.agent_sha256 == new.agent_sha256 && !runs.is_installed;
    controller.wants(with(1, new.clone()));
    steadily(&controller, "the new build", is_new).await;

    agent.kill().await.unwrap();
    controller.script().builds.clear();
    let mut agent = start(&dpu);
    steadily(&controller, "the new build after a restart", is_new).await;
    controller.wants(answer(1));
    steadily(&controller, "the installed agent again", |runs| runs.is_installed).await;
    assert!(agent.try_wait().unwrap().is_none());
    let changes =
        |command: &String| command.starts_with("nv config apply") || command.starts_with("supervisorctl restart");
    assert_eq!(dpu.commands().into_iter().filter(changes).collect::<Vec<_>>(), [""; 0]);
}

#[tokio::test]
async fn a_build_that_does_not_report_gives_way_to_its_predecessor() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "updates": { "trial_secs": 5 } }));
    let mut agent = start(&dpu);
    let altered = build(&controller, "# altered");
    controller.script().builds.get_mut(&altered.agent_sha256).unwrap().reverse();
    for (bad, why) in [
        (build(&controller, "kill -SEGV $$"), "ended without a report"),
        (build(&controller, "exit 0"), "ended without a report"),
        (build(&controller, "exec sleep 600"), "has not reported within 5 s"),
        (altered, "another digest"),
    ] {
        let said = format!("build {:.12}", bad.agent_sha256);
        controller.wants(with(1, bad));
        let has_failed = |error: &str| error.contains(&said) && error.contains(why);
        steadily(&controller, why, |runs| runs.is_installed && has_failed(&runs.agent_error)).await;
    }
    assert!(agent.try_wait().unwrap().is_none() && dpu.runs(1));
}

#[tokio::test]
async fn a_build_without_a_dhcp_server_is_refused_where_the_built_in_one_serves() {
    let (controller, mut dpu) = new_dpu();
    dpu.config["dhcp"] = json!({ "server": "builtin" });
    let hbn = json!({
        "root_dir": "{dpu}", "nvue_file": "/nvue.yaml", "policy_dir": "/etc/cumulus/acl/policy.d", "supervisorctl": ["false"],
    });
    dpu.configure(&json!({ "hbn": hbn }));
    controller.wants(with(1, build(&controller, "[ \"$1\" != dhcp-server ] || exit 2")));
    let _agent = start(&dpu);
    steadily(&controller, "a refusal", |runs| runs.is_installed && runs.agent_error.contains("no DHCP server")).await;
    let new = build(&controller, "");
    controller.wants(with(1, new.clone()));
    steadily(&controller, "a build with a server", |runs| runs.agent_sha256 == new.agent_sha256).await;
}

#[tokio::test]
async fn a_build_that_fails_at_later_starts_is_given_up_without_the_controller() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "updates": { "probation_secs": 0 } }));
    let new = build(&controller, &dpu.placed("[ ! -e {dpu}/broken ] || exit 1"));
    controller.wants(with(1, new.clone()));
    let mut agent = start(&dpu);
    steadily(&controller, "the new build", |runs| runs.agent_sha256 == new.agent_sha256).await;
    agent.kill().await.unwrap();

    fs::write(dpu.path().join("broken"), "").unwrap();
    // As the service manager would.
    for _ in 0..3 {
        assert_eq!(start(&dpu).wait().await.unwrap().code(), Some(1));
    }
    let _agent = start(&dpu);
    steadily(&controller, "the installed agent", |runs| runs.is_installed && runs.agent_error.contains("3 times"))
        .await;
}

/// Serves a build that calls `url` after its trial, and bears hardly any silence.
fn impatient_build(controller: &ScriptedController, dpu: &Dpu, url: &str) -> DpuSoftware {
    let mut config = dpu.config.clone();
    config["controller"] = url.into();
    config["updates"] = json!({ "trial_secs": 0.2, "probation_secs": 3600 });
    dpu.write("later.toml", &toml::to_string(&config).unwrap());
    build(controller, &dpu.placed(r#"[ -n "$DPU_AGENT_ON_TRIAL" ] || set -- --config {dpu}/later.toml run"#))
}

#[tokio::test]
async fn a_build_that_falls_silent_after_its_trial_gives_way_to_the_last_proven_one() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "updates": { "probation_secs": 0 } }));
    let proven = build(&controller, "");
    controller.wants(with(1, proven.clone()));
    let _agent = start(&dpu);
    steadily(&controller, "the first build", |runs| runs.agent_sha256 == proven.agent_sha256).await;

    let unreachable = ScriptedController::start();
    unreachable.fails(Code::Unavailable);
    controller.wants(with(1, impatient_build(&controller, &dpu, &unreachable.url())));
    let is_back = |runs: &RunningSoftware| {
        runs.agent_sha256 == proven.agent_sha256 && runs.agent_error.contains("of its probation")
    };
    steadily(&controller, "the first build again", is_back).await;
}

#[tokio::test]
async fn an_outage_of_the_controller_condemns_no_build() {
    let (controller, dpu) = new_dpu();
    let new = impatient_build(&controller, &dpu, &controller.url());
    let is_new = |runs: &RunningSoftware| runs.agent_sha256 == new.agent_sha256;
    controller.wants(with(1, new.clone()));
    let _agent = start(&dpu);
    steadily(&controller, "the new build", is_new).await;

    controller.fails(Code::Unavailable);
    until("the build to be forgotten", || !dpu.read("state/builds.json").unwrap().contains(&new.agent_sha256)).await;
    controller.wants(with(1, new.clone()));
    steadily(&controller, "its second chance", is_new).await;
}

#[tokio::test]
async fn crashes_on_probation_count_in_spite_of_reports_and_an_orderly_stop_does_not() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "updates": { "probation_secs": 3600 } }));
    let new = build(&controller, "");
    controller.wants(with(1, new.clone()));
    for (has_crashed, end) in [(false, Signal::KILL), (true, Signal::TERM), (true, Signal::KILL), (true, Signal::KILL)]
    {
        let mut agent = start(&dpu);
        let is_new = |runs: &RunningSoftware| {
            runs.agent_sha256 == new.agent_sha256 && runs.has_crashed_on_probation == has_crashed
        };
        steadily(&controller, "the new build", is_new).await;
        signal(&agent, end);
        agent.wait().await.unwrap();
    }
    let (_, status, _) = output(&dpu, &["status"]).await;
    let build = format!("{:.12} of a rollout runs in place of the installed agent, on probation", new.agent_sha256);
    assert!(status.contains(&build) && status.contains(concat!("installed   ", env!("CARGO_PKG_VERSION"))), "{status}");

    let _agent = start(&dpu);
    let is_back = |runs: &RunningSoftware| runs.is_installed && runs.agent_error.contains("ending its probation");
    steadily(&controller, "the installed agent", is_back).await;
}

#[tokio::test]
async fn neither_a_change_nor_a_rollback_waits_for_a_trial_that_hangs() {
    let (controller, mut dpu) = new_dpu();
    dpu.configure(&json!({ "updates": { "trial_secs": 3600 } }));
    let hanging = build(&controller, &dpu.placed("echo >> {dpu}/trials; exec sleep 600"));
    let trials = || dpu.read("trials").unwrap_or_default().lines().count();
    controller.wants(with(1, hanging.clone()));
    let _agent = start(&dpu);
    until("the trial", || trials() == 1).await;

    controller.wants(with(2, hanging));
    until("the next trial", || trials() == 2).await;
    assert!(dpu.runs(2));

    controller.wants(answer(2));
    steadily(&controller, "the installed agent", |runs| runs.is_installed && runs.agent_error.is_empty()).await;
}
