//! A quarantine or an isolation takes effect whatever the DPU is doing, or refuses.

use std::time::Duration;

use serde_json::json;
use testbed::{Fault, HostSide, Refusal, Scenario, Step, real::ScriptedController};

use crate::{
    answers::answer,
    notifications::subscribed,
    process::until,
    sim::{Dpu, new_dpu},
    tenants::{quarantined, rented},
};

/// Much less than what is interrupted would take.
const PATIENCE: Duration = Duration::from_secs(60);

/// An `ip` whose links are the files in `links/`, each with its flags.
const IP: &str = r#"
cd "$(dirname "$0")/links"
if [ "$1" = -j ]; then
    printf '[{}'
    for link in *; do printf ', {"ifname": "%s", "flags": ["%s"]}' "$link" "$(cat "$link")"; done
    echo ']'
else
    printf %s "$4" | tr a-z A-Z >"$3"
fi"#;

fn with_representors(dpu: &mut Dpu, names: &[&str]) {
    dpu.write("ip", IP);
    names.iter().for_each(|name| dpu.write(&format!("links/{name}"), "UP"));
    dpu.configure(&json!({ "hbn": { "representor_ip": ["sh", "{dpu}/ip"] } }));
}

fn is_up(dpu: &Dpu, name: &str) -> bool {
    dpu.read(&format!("links/{name}")).unwrap() == "UP"
}

fn reported(controller: &ScriptedController) -> String {
    controller.last_report().network_config_version.unwrap_or_default()
}

#[tokio::test]
async fn a_cut_off_ends_a_trial_and_a_command_that_hangs() {
    let hanging = |step| Fault { hangs_secs: 600.0, times: Some(1), ..Fault::on(step) };
    for (fault, isolates) in [(None, false), (None, true), (Some(Step::Apply), false), (Some(Step::Replace), true)] {
        let (controller, mut dpu, _) = subscribed(&json!({})).await;
        dpu.configure(&json!({ "hbn": { "confirm_secs": 1200, "steady_secs": 300, "command_timeout_secs": 600 } }));
        let mut agent = dpu.agent();
        agent.pass().await;
        dpu.fails(Scenario { faults: fault.map(hanging).into_iter().collect(), ..Scenario::default() });
        dpu.commands();
        controller.wants(answer(2));
        let cut_off = async {
            until("the change", || if fault.is_some() { dpu.hangs() } else { dpu.runs(2) }).await;
            if isolates {
                controller.forgets()
            } else {
                let mut taken_back = quarantined(answer(1));
                "V3-T3".clone_into(&mut taken_back.managed_host_config_version);
                controller.wants(taken_back)
            }
            controller.notify();
        };
        let both = tokio::time::timeout(PATIENCE, async { tokio::join!(agent.pass(), cut_off) }).await;
        assert!(both.is_ok(), "{fault:?} {isolates}: {:?}", dpu.commands());
        assert!(HostSide::of(&dpu.running()).open_ports.is_empty(), "{fault:?} {isolates}: {:?}", dpu.status());
        assert!(if isolates { dpu.is_isolated() } else { reported(&controller) == "V3-T3" }, "{:?}", dpu.status());
    }
}

#[tokio::test]
async fn without_link_down_lists_or_a_missing_port_cut_the_host_off() {
    let (controller, mut dpu) = new_dpu();
    dpu.refuses(&[Refusal::LinkDown]);
    let mut agent = dpu.agent();
    controller.wants(quarantined(rented(1, &json!({}))));
    agent.pass().await;
    let running = dpu.running();
    assert_eq!(reported(&controller), "V1-T1", "{:?}", dpu.status());
    for direction in ["inbound", "outbound"] {
        let lists = running.entries(&["interface", "pf0hpf_if", "acl"]).filter(|(_, it)| it.at(&[direction]).is_some());
        let lists = lists.filter_map(|(list, _)| running.at(&["acl", list]));
        let rules: Vec<_> = lists.flat_map(|list| list.entries(&["rule"])).collect();
        assert!(!rules.is_empty() && rules.iter().all(|(_, rule)| rule.at(&["action", "deny"]).is_some()), "{rules:?}");
    }

    // Nor does it take the port in any other form.
    let no_port =
        Fault { given: Some("pf0hpf_if".into()), says: Some("Invalid config".into()), ..Fault::on(Step::Apply) };
    dpu.fails(Scenario { faults: vec![no_port], ..Scenario::default() });
    controller.wants(quarantined(rented(2, &json!({}))));
    agent.pass().await;
    assert!(dpu.runs(2) && dpu.running().at(&["interface", "pf0hpf_if"]).is_none(), "{:?}", dpu.status());
    assert_eq!(reported(&controller), "V2-T2");

    dpu.fails(Scenario::default());
    controller.wants(rented(3, &json!({})));
    agent.pass().await;
    assert_eq!(HostSide::of(&dpu.running()).open_ports, ["pf0hpf_if"]);
    controller.forgets();
    agent.pass().await;
    assert!(dpu.is_isolated(), "{:?}", dpu.status());
}

#[tokio::test]
async fn representors_cut_the_host_off_if_nvue_does_nothing() {
    let (controller, mut dpu) = new_dpu();
    with_representors(&mut dpu, &["p0", "pf0hpf", "pf0vf3"]);
    let mut agent = dpu.agent();
    agent.pass().await;
    dpu.fails(Scenario { faults: vec![Fault::on(Step::Replace)], ..Scenario::default() });
    controller.wants(quarantined(answer(2)));
    agent.pass().await;
    assert_eq!(["p0", "pf0hpf", "pf0vf3"].map(|name| is_up(&dpu, name)), [true, false, false]);
    let error = dpu.status().error.unwrap();
    assert!(error.contains("representors are down") && reported(&controller) != "V2-T2", "{error}");

    // A port that comes late goes down, too.
    dpu.write("links/pf0vf4", "UP");
    agent.pass().await;
    assert!(!is_up(&dpu, "pf0vf4"));

    dpu.fails(Scenario::default());
    controller.wants(answer(3));
    agent.pass().await;
    assert!(is_up(&dpu, "pf0hpf") && !is_up(&dpu, "pf0vf3"));
}

#[tokio::test]
async fn representors_keep_the_host_cut_off_for_a_trial_if_no_isolation_does() {
    for has_lost_state in [false, true] {
        let (controller, mut dpu) = new_dpu();
        with_representors(&mut dpu, &["pf0hpf"]);
        dpu.agent().pass().await;
        let bgp = json!({ "bgp": { "cut_while": ["interface", "lo", "ip", "address", "192.0.2.12/32"] } });
        let mut scenario: Scenario = serde_json::from_value(bgp).unwrap();
        if has_lost_state {
            dpu.remove("state");
        } else {
            scenario.faults.push(Fault { given: Some("192.0.2.11".into()), times: Some(2), ..Fault::on(Step::Apply) });
        }
        dpu.fails(scenario);
        controller.wants(quarantined(answer(2)));
        dpu.agent().pass().await;
        let error = dpu.status().error.unwrap_or_default();
        assert!(error.contains("rolled back") && error.contains("representors are down"), "{has_lost_state}: {error}");
        assert!(!is_up(&dpu, "pf0hpf") && !dpu.runs(2), "{has_lost_state}");

        // The DPU restarts, which sets its representors up.
        dpu.write("links/pf0hpf", "UP");
        dpu.agent().pass().await;
        assert!(!is_up(&dpu, "pf0hpf") && reported(&controller) != "V2-T2", "{has_lost_state}");
    }
}

#[tokio::test]
async fn a_virtual_function_is_up_while_the_instance_has_it() {
    let (controller, mut dpu) = new_dpu();
    with_representors(&mut dpu, &["pf0hpf", "pf0vf5"]);
    let mut agent = dpu.agent();
    let function = json!({
        "function_type": 1, "virtual_function_id": 0, "vlan_id": 101, "vni": 10_002, "gateway": "10.20.1.1/24",
        "ip": "10.20.1.3",
    });
    let mut with_function = rented(1, &json!({}));
    with_function.tenant_interfaces.append(&mut rented(1, &function).tenant_interfaces);
    controller.wants(with_function);
    agent.pass().await;
    dpu.write("links/pf0vf0", "DOWN");
    agent.pass().await;
    assert!(is_up(&dpu, "pf0vf0"), "it has come late: {:?}", dpu.status());

    controller.wants(rented(2, &json!({})));
    agent.pass().await;
    assert_eq!(["pf0hpf", "pf0vf0", "pf0vf5"].map(|name| is_up(&dpu, name)), [true, false, true]);
    dpu.write("links/pf0vf0", "UP");
    dpu.agent().pass().await;
    assert!(!is_up(&dpu, "pf0vf0"), "it was made anew, and the agent restarted");
}

#[tokio::test]
async fn a_cut_off_includes_the_second_port_and_each_agent_mends_the_first() {
    let (controller, mut dpu) = new_dpu();
    with_representors(&mut dpu, &["pf0hpf", "pf1hpf", "pf1vf0", "p1"]);
    let mut agent = dpu.agent();
    agent.pass().await;
    for is_new_agent in [false, true] {
        dpu.write("links/pf0hpf", "DOWN");
        if is_new_agent {
            agent = dpu.agent();
        }
        agent.pass().await;
        assert!(is_up(&dpu, "pf0hpf"));
    }
    controller.wants(quarantined(answer(2)));
    agent.pass().await;
    assert_eq!(["pf0hpf", "pf1hpf", "pf1vf0", "p1"].map(|name| is_up(&dpu, name)), [false, false, false, true]);
}
