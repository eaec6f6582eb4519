//! What people are shown of a DPU, and the pause after a change as a restarted agent sees it.

use std::{collections::BTreeSet, fs, time::Duration};

use agent::{Agent, Settings};
use serde_json::json;
use testbed::{Fault, Scenario, Step, real::ScriptedController};
use types::{HealthAlert, HealthReport};

use crate::{
    answers::answer,
    authority::Authority,
    sim::{Dpu, new_dpu},
};

const ROUTE_SERVER: &str = "192.0.2.250";

/// What somebody is told who looks at the DPU, by probe and target.
async fn looked_at(dpu: &Dpu) -> Vec<String> {
    let HealthReport { alerts, .. } = Agent::check_once(Settings::parse(&dpu.settings_text()).unwrap()).await;
    let name = |HealthAlert { id, target, .. }: HealthAlert| match target {
        Some(target) => format!("{id} {target}"),
        None => id,
    };
    alerts.into_iter().map(name).collect()
}

fn reported(controller: &ScriptedController) -> Vec<String> {
    let alerts = controller.last_report().dpu_health.unwrap().alerts;
    alerts.into_iter().map(|it| format!("{} {}", it.id, it.target()).trim_end().to_owned()).collect()
}

#[tokio::test(flavor = "current_thread")]
async fn what_runs_is_checked_by_its_own_measure() {
    let (controller, dpu) = new_dpu();
    let wants = |number| {
        let mut config = answer(number);
        config.route_servers = vec![ROUTE_SERVER.into()];
        controller.wants(config);
    };
    wants(1);
    assert!(dpu.agent().pass().await.healthy, "{:?}", reported(&controller));
    // Also by an agent that could not change it.
    wants(2);
    let refused = || vec![Fault { says: Some("Error: no".into()), ..Fault::on(Step::Replace) }];
    dpu.fails(Scenario { faults: refused(), ..Scenario::default() });
    let mut agent = dpu.agent();
    agent.pass().await;
    assert_eq!(reported(&controller), ["NetworkConfig"]);
    assert_eq!(looked_at(&dpu).await, ["NetworkConfig"], "people hear what the agent could not do");
    let mut scenario = Scenario { faults: refused(), ..Scenario::default() };
    scenario.bgp.peers.insert(ROUTE_SERVER.into(), "Active".into());
    dpu.fails(scenario);
    agent.pass().await;
    let both = [&format!("BgpPeeringRouteServer {ROUTE_SERVER}"), "NetworkConfig"];
    assert_eq!(reported(&controller), both);
    assert_eq!(looked_at(&dpu).await, both);
}

#[tokio::test(flavor = "current_thread")]
async fn looking_leaves_no_trace_and_sees_the_certificate() {
    let (controller, mut dpu) = new_dpu();
    dpu.agent().pass().await;
    drop(controller);
    dpu.remove("state");
    let (cert, key) = Authority::new().issue_until("dpu", 2020);
    dpu.write("cert.pem", &cert);
    dpu.write("key.pem", &key);
    // Nobody is asked.
    dpu.configure(&json!({ "controller": "https://127.0.0.1:1" }));
    dpu.configure(&json!({ "tls": { "cert": "{dpu}/cert.pem", "key": "{dpu}/key.pem" } }));
    let files = || BTreeSet::from_iter(fs::read_dir(dpu.path()).unwrap().map(|entry| entry.unwrap().file_name()));
    let before = files();
    assert_eq!(looked_at(&dpu).await, ["ClientCertificate"]);
    assert_eq!(files(), before);
}

#[tokio::test(flavor = "current_thread")]
async fn the_pause_after_a_change_outlasts_a_restart() {
    let (controller, mut dpu) = new_dpu();
    assert!(dpu.agent().pass().await.healthy);
    // The clock was set back meanwhile.
    let later = std::time::SystemTime::now() + Duration::from_secs(3600);
    let mut marker: serde_json::Value = serde_json::from_str(&dpu.read("state/applied/marker.json").unwrap()).unwrap();
    marker["since"] = prost_types::Timestamp::from(later).to_string().into();
    dpu.write("state/applied/marker.json", &marker.to_string());
    dpu.configure(&json!({ "period": { "post_config_check_secs": 30 } }));
    for (probes, alerts) in [
        (json!({}), &["PostConfigCheckWait"][..]),
        (json!({ "probes": ["bgp", "post_config_check"] }), &["PostConfigCheckWait"]),
        // Nobody wants it.
        (json!({ "probes": ["bgp"] }), &[]),
    ] {
        dpu.configure(&json!({ "health": probes }));
        dpu.agent().pass().await;
        assert_eq!(reported(&controller), alerts, "{probes}");
    }
}
