//! Templates that would hang, fill or end the agent: what runs stays, and a host is cut off all the same.

use std::{fs, path::Path, process::Command, time::Duration};

use serde_json::json;
use testbed::{Tree, real::ScriptedController};

use crate::{
    process::{program, until},
    sim::{Dpu, new_dpu},
};

const TEMPLATE: &str = "nvue/isolated.nv.j2";

/// A DPU that runs V1, with a template of the operator's, and what it runs.
async fn with_template(write: impl FnOnce(&Path)) -> (ScriptedController, Dpu, Tree) {
    let (controller, mut dpu) = new_dpu();
    assert!(dpu.agent().pass().await.healthy);
    let path = dpu.path().join("templates").join(TEMPLATE);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    write(&path);
    dpu.configure(&json!({ "templates": { "dir": "{dpu}/templates" } }));
    let runs = dpu.running();
    (controller, dpu, runs)
}

/// An agent with these templates keeps what runs, and cuts the host off all the same. The error that it then writes.
async fn error_of(write: impl FnOnce(&Path)) -> String {
    let (controller, dpu, runs) = with_template(write).await;
    let mut agent = dpu.agent();
    agent.pass().await;
    assert_eq!(dpu.running(), runs);
    controller.forgets();
    agent.pass().await;
    assert!(dpu.is_isolated());
    dpu.status().error.unwrap()
}

#[tokio::test(flavor = "current_thread")]
async fn hostile_templates_never_keep_a_host_connected() {
    let nested = |tag: &str, times: usize| format!("{}x", tag.repeat(times));
    let cases: [(&str, String, &str); 8] = [
        (
            "loops over ranges",
            "{% for a in range(9999) %}{% for b in range(9999) %}{% endfor %}{% endfor %}".into(),
            "fuel",
        ),
        (
            "a loop that prints",
            "{% for a in range(9999) %}{% for b in range(9999) %}evpn enable = on\n{% endfor %}{% endfor %}".into(),
            "",
        ),
        ("brackets", format!("{{{{ {}1{} }}}}", "(".repeat(900), ")".repeat(900)), ""),
        ("a long sum", format!("{{{{ 1{} }}}}", "+1".repeat(20_000)), "a tag is longer than 2000 bytes"),
        ("a tag without an end", format!("{{{{ 1{}", "+1".repeat(20_000)), "a tag is longer than 2000 bytes"),
        ("nested blocks", nested("{% if true %}", 20_000), ""),
        ("a recursive macro", "{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}".into(), ""),
        ("a large file", "x".repeat(2 << 20), "more than 1048576 bytes"),
    ];
    for (case, text, words) in cases {
        let error = error_of(|path| fs::write(path, &text).unwrap()).await;
        assert!(error.contains(TEMPLATE) && error.contains(words), "{case}: {error}");
    }
}

#[tokio::test(flavor = "current_thread")]
async fn a_fifo_is_no_template() {
    let fifo = |path: &Path| assert!(Command::new("mkfifo").arg(path).status().unwrap().success());
    let error = error_of(fifo).await;
    assert!(error.contains("isolated.nv.j2: cannot be read: it is not a regular file"), "{error}");
}

/// What takes all memory ends the agent, as nothing in it could keep that from happening: once.
#[tokio::test(flavor = "current_thread")]
async fn templates_that_end_the_agent_end_it_once() {
    let doubled = format!("{{% set s0 = 'xxxxxxxx' %}}{}", {
        let double = |n: usize| format!("{{% set s{n} = s{0} ~ s{0} %}}", n - 1);
        (1..50).map(double).collect::<String>()
    });
    let (controller, dpu, _) = with_template(|path| fs::write(path, &doubled).unwrap()).await;
    controller.forgets();
    let mut ended = 0;
    for _ in 0..4 {
        let mut child = program(&dpu, &["run"]).stderr(std::process::Stdio::null()).spawn().unwrap();
        let does_without = || dpu.is_isolated() && dpu.status().error.is_some();
        until("the agent's end or its error", || child.try_wait().unwrap().is_some() || does_without()).await;
        // As a service manager would start it again.
        match tokio::time::timeout(Duration::from_secs(3), child.wait()).await {
            Ok(status) => {
                assert!(!status.unwrap().success());
                ended += 1;
            }
            Err(_) => break,
        }
    }
    assert_eq!(ended, 1, "the second agent does without those templates");
    assert!(dpu.is_isolated());
    let error = dpu.status().error.unwrap();
    assert!(error.contains("the agent ended while it rendered these"), "{error}");
}
