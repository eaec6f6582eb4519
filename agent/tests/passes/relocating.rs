//! The site names other addresses for its controller.

use proto::forge::{ManagedHostNetworkConfigResponse, SiteServers};
use serde_json::json;
use testbed::real::ScriptedController;
use tonic::Code;

use crate::{answers::answer, sim::new_dpu};

fn naming(url: &str) -> ManagedHostNetworkConfigResponse {
    let servers = SiteServers { controllers: vec![url.to_owned()], ..SiteServers::default() };
    ManagedHostNetworkConfigResponse { servers: Some(servers), ..answer(1) }
}

/// Takes the one report that a controller must have got, and returns why the DPU is not where it should be.
fn reported_error(controller: &ScriptedController) -> String {
    let mut reports = std::mem::take(&mut controller.script().reports);
    assert_eq!(reports.len(), 1);
    reports.remove(0).software.unwrap().controller_error
}

#[tokio::test]
async fn a_dpu_moves_for_good_and_uses_the_former_address_only_while_the_new_one_fails() {
    let (old, dpu) = new_dpu();
    let new = ScriptedController::start();
    old.wants(naming(&new.url()));
    new.wants(naming(&new.url()));
    dpu.agent().pass().await;
    assert_eq!(reported_error(&new), "");

    let asked = old.script().asked;
    let mut restarted = dpu.agent();
    restarted.pass().await;
    assert_eq!(reported_error(&new), "");
    assert_eq!(old.script().asked, asked);

    new.fails(Code::Unavailable);
    restarted.pass().await;
    assert!(reported_error(&old).contains(&format!("at {} instead of {}", old.url(), new.url())));

    new.wants(naming(&new.url()));
    restarted.retry_now();
    restarted.pass().await;
    assert_eq!(reported_error(&new), "");

    // A rollback names no address, which stands for the DPU's own.
    old.wants(answer(1));
    new.wants(answer(1));
    restarted.pass().await;
    assert_eq!(reported_error(&old), "");
}

#[tokio::test]
async fn a_dpu_stays_unless_its_own_site_answers_at_the_new_address() {
    let (old, dpu) = new_dpu();
    let other = ScriptedController::start();
    let mut agent = dpu.agent();
    old.wants(naming(&other.url()));
    for (said, why) in [
        (Err(Code::Unavailable), "Unavailable"),
        (Err(Code::PermissionDenied), "PermissionDenied"),
        (Err(Code::NotFound), "does not know this DPU"),
        (Ok(Box::new(answer(2))), "names other addresses"),
    ] {
        other.script().answer = said;
        agent.retry_now();
        agent.pass().await;
        assert!(reported_error(&old).contains(why), "{why}");
        assert!(dpu.runs(1) && !dpu.is_isolated() && dpu.read("state/controllers.json").is_none());
    }
    old.wants(naming(&other.url().replace("http:", "https:")));
    agent.pass().await;
    assert!(reported_error(&old).contains("turn TLS on or off"));

    old.wants(answer(1));
    agent.pass().await;
    assert_eq!(reported_error(&old), "");
}

#[tokio::test]
async fn a_dpu_can_keep_the_address_of_its_own_file() {
    let (own, mut dpu) = new_dpu();
    dpu.configure(&json!({ "updates": { "controllers": false } }));
    let named = ScriptedController::start();
    own.wants(naming(&named.url()));
    dpu.agent().pass().await;
    assert!(!own.last_report().software.unwrap().takes_controllers);
    assert_eq!(reported_error(&own), "");
    assert_eq!(named.script().asked, 0);
}
