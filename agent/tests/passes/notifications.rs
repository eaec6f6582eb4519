//! The stream of notifications: when it is opened, which passes it causes, and what it cannot change.

use std::time::{Duration, Instant};

use agent::{Agent, Pass};
use serde_json::{Value, json};
use testbed::{Fault, Scenario, Step, real::ScriptedController};
use tokio::time::timeout;
use tonic::Code;

use crate::{
    answers::answer,
    sim::{Dpu, new_dpu},
};

/// A pass whose successor no test waits for.
const IDLE: Pass = Pass { next_in: Duration::from_secs(3_600), healthy: true };
const PATIENCE: Duration = Duration::from_secs(60);

/// An agent after its first pass, which is the only one unless something causes another.
async fn started(notifies: Option<Result<(), Code>>, settings: &Value) -> (ScriptedController, Dpu, Agent) {
    let (controller, mut dpu) = new_dpu();
    controller.script().notifies = notifies;
    dpu.configure(&json!({ "period": { "loop_secs": 3600, "longest_backoff_secs": 3600 } }));
    dpu.configure(settings);
    let mut agent = dpu.agent();
    agent.pass().await;
    (controller, dpu, agent)
}

/// The same with an open stream.
pub(crate) async fn subscribed(settings: &Value) -> (ScriptedController, Dpu, Agent) {
    let (controller, dpu, mut agent) = started(Some(Ok(())), settings).await;
    until_stream_is("open", &dpu, &mut agent).await;
    (controller, dpu, agent)
}

async fn until_stream_is(state: &str, dpu: &Dpu, agent: &mut Agent) {
    let reached = async {
        while dpu.status().stream.as_deref() != Some(state) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::select! {
        () = agent.wait(IDLE) => panic!("a pass is due before the stream is {state}"),
        reached = timeout(PATIENCE, reached) => assert!(reached.is_ok(), "{:?}", dpu.status()),
    }
}

pub(crate) async fn is_woken(agent: &mut Agent) -> bool {
    timeout(PATIENCE, agent.wait(IDLE)).await.is_ok()
}

pub(crate) async fn stays_idle(agent: &mut Agent) -> bool {
    timeout(Duration::from_millis(300), agent.wait(IDLE)).await.is_err()
}

#[tokio::test(flavor = "current_thread")]
async fn a_notification_causes_a_pass_also_if_it_arrives_during_one() {
    let (controller, _dpu, mut agent) = subscribed(&json!({})).await;
    assert!(stays_idle(&mut agent).await);
    controller.wants(answer(2));
    controller.notify();
    assert!(is_woken(&mut agent).await);
    // The pass has discarded earlier notifications when it first waits.
    tokio::join!(biased; agent.pass(), async { controller.notify() });
    assert_eq!(controller.last_report().network_config_version, Some(answer(2).managed_host_config_version));
    assert!(is_woken(&mut agent).await);
    agent.pass().await;
    assert!(stays_idle(&mut agent).await);
    assert_eq!(controller.script().watches, ["1"], "one stream, opened with the tag of the poll before it");
}

#[tokio::test(flavor = "current_thread")]
async fn a_flood_of_notifications_neither_spins_the_loop_nor_shortens_a_backoff() {
    let (controller, dpu, mut agent) = subscribed(&json!({})).await;
    dpu.fails(Scenario { faults: vec![Fault::on(Step::Apply)], ..Scenario::default() });
    controller.wants(answer(2));
    agent.pass().await;
    assert!(dpu.status().error.is_some());
    dpu.commands();
    let mut idle = Duration::ZERO;
    for _ in 0..7 {
        (0..100).for_each(|_| controller.notify());
        let began = Instant::now();
        assert!(is_woken(&mut agent).await);
        idle += began.elapsed();
        agent.pass().await;
    }
    assert!(idle >= Duration::from_secs(2), "only five passes follow without a pause: {idle:?}");
    assert!(!dpu.commands().iter().any(|command| command.contains("apply")));
}

#[tokio::test(flavor = "current_thread")]
async fn notifications_do_not_shorten_the_wait_after_a_change() {
    let (controller, _dpu, mut agent) = subscribed(&json!({ "period": { "post_config_check_secs": 1800 } })).await;
    controller.notify();
    assert!(is_woken(&mut agent).await);
    let pass = agent.pass().await;
    let alerts = controller.last_report().dpu_health.unwrap().alerts;
    assert!(alerts.iter().any(|alert| alert.id == "PostConfigCheckWait"), "{alerts:?}");
    assert!(pass.next_in <= Duration::from_secs(1800), "the end of the wait is reported at once");
}

#[tokio::test(flavor = "current_thread")]
async fn notifications_do_not_shorten_the_grace_period_before_an_isolation() {
    let (controller, dpu, mut agent) = subscribed(&json!({ "period": { "isolate_after": 2 } })).await;
    controller.forgets();
    agent.pass().await;
    controller.notify();
    assert!(stays_idle(&mut agent).await && !dpu.is_isolated());
}

#[tokio::test(flavor = "current_thread")]
async fn an_ended_stream_causes_no_pass_and_is_opened_again_after_the_next_poll() {
    let (controller, dpu, mut agent) = subscribed(&json!({ "period": { "loop_secs": 1 } })).await;
    controller.script().stream = None;
    assert!(timeout(Duration::from_secs(2), agent.wait(IDLE)).await.is_err(), "a fleet would reconnect in a burst");
    until_stream_is("closed: the controller has ended it", &dpu, &mut agent).await;
    assert_eq!(controller.script().watches, ["1"]);
    agent.pass().await;
    until_stream_is("open", &dpu, &mut agent).await;
    assert_eq!(controller.script().watches, ["1", "2"]);
}

#[tokio::test(flavor = "current_thread")]
async fn a_controller_that_refuses_the_stream_is_not_asked_after_each_poll() {
    for code in [Code::Unimplemented, Code::PermissionDenied] {
        let (controller, dpu, mut agent) = started(Some(Err(code)), &json!({})).await;
        until_stream_is("not offered by the controller", &dpu, &mut agent).await;
        assert!(agent.pass().await.healthy && stays_idle(&mut agent).await);
        assert_eq!(controller.script().watches.len(), 1);
    }
}

#[tokio::test(flavor = "current_thread")]
async fn no_stream_is_requested_without_an_offer_or_against_the_setting() {
    for (notifies, enabled, state) in [(None, true, "not offered by the controller"), (Some(Ok(())), false, "off")] {
        let (controller, dpu, mut agent) = started(notifies, &json!({ "rpc": { "notifications": enabled } })).await;
        assert!(stays_idle(&mut agent).await);
        assert_eq!((dpu.status().stream.as_deref(), controller.script().watches.len()), (Some(state), 0));
    }
}
