//! A controller that stops while a change is on trial.

use std::time::Duration;

use agent::Agent;
use serde_json::{Value, json};
use testbed::real::ScriptedController;

use crate::{answers::answer, sim::Dpu};

/// A DPU that ran V1, after the pass in which it was told V2 and its controller stopped.
async fn after_the_loss(settings: Value) -> (Dpu, Agent) {
    let controller = ScriptedController::default();
    let listener = controller.listen("127.0.0.1:0", None);
    let mut dpu = Dpu::new(&format!("http://{}", listener.address()));
    dpu.configure(&settings);
    let mut agent = dpu.agent();
    controller.wants(answer(1));
    assert!(agent.pass().await.healthy, "{:?}", dpu.status());
    dpu.commands();

    controller.wants(answer(2));
    let stop = async {
        while !dpu.commands().iter().any(|command| command.starts_with("nv config replace")) {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        drop(listener);
    };
    tokio::join!(agent.pass(), stop);
    (dpu, agent)
}

#[tokio::test]
async fn a_change_is_blamed_only_if_the_controller_was_there_before() {
    let (dpu, mut agent) = after_the_loss(json!({})).await;
    let error = dpu.status().error.unwrap();
    assert!(error.contains("the controller does not answer") && dpu.runs(1) && !dpu.runs(2), "{error}");

    agent.retry_now();
    agent.pass().await;
    assert_eq!(dpu.status().error, None);
    assert!(dpu.runs(2));
}

#[tokio::test]
async fn a_change_is_not_blamed_for_a_controller_that_is_reached_out_of_band() {
    // Sockets are bound to a VRF as to any other device.
    let (dpu, _) = after_the_loss(json!({ "rpc": { "vrf": "lo" } })).await;
    assert_eq!(dpu.status().error, None);
    assert!(dpu.runs(2) && !dpu.runs(1));
}
