//! A DPU takes templates that lose permitted ways only with consent, or if it runs them already.

use std::fs;

use proto::forge::{DpuSoftware, ManagedHostQuarantineState};
use serde_json::json;

use crate::{
    answers::answer,
    sim::new_dpu,
    updating::{templates, with},
};

const PORT_DOWN: &str = "interface pf0hpf_if link state down";

#[tokio::test]
async fn the_controllers_templates_need_consent_which_a_quarantine_does_not_give() {
    let (controller, dpu) = new_dpu();
    let mut agent = dpu.agent();
    let error = || controller.last_report().network_config_error().to_owned();
    agent.pass().await;
    controller.wants(with(2, templates(PORT_DOWN)));
    agent.pass().await;
    assert!(error().contains("all traffic of pf0hpf_if") && dpu.runs(1), "{}", error());

    let mut quarantine = with(3, templates(PORT_DOWN));
    quarantine.managed_host_config.as_mut().unwrap().quarantine_state = Some(ManagedHostQuarantineState::default());
    controller.wants(quarantine);
    agent.pass().await;
    assert_eq!(error(), "");
    controller.wants(with(4, templates(PORT_DOWN)));
    agent = dpu.agent();
    agent.pass().await;
    assert!(error().contains("--allow-losses"), "{}", error());

    controller.wants(with(5, DpuSoftware { allow_losses: true, ..templates(PORT_DOWN) }));
    agent.pass().await;
    assert!(error().is_empty() && dpu.runs(5), "{}", error());
}

#[tokio::test]
async fn own_templates_that_run_already_get_a_notice_also_after_an_upgrade() {
    let (controller, mut dpu) = new_dpu();
    let dir = dpu.path().join("templates");
    let file = templates(PORT_DOWN).templates.unwrap().files.remove(0);
    fs::create_dir_all(dir.join("nvue")).unwrap();
    fs::write(dir.join(file.name), file.text).unwrap();
    dpu.configure(&json!({ "templates": { "dir": dir } }));
    dpu.agent().pass().await;
    assert!(controller.last_report().network_config_error().contains("the file `allow-losses`"));

    fs::write(dir.join("allow-losses"), "").unwrap();
    dpu.agent().pass().await;
    // An agent of 0.4.0 has left neither file.
    for (version, removed) in [(2, dir.join("allow-losses")), (3, dpu.path().join("state/applied/templates"))] {
        fs::remove_file(removed).unwrap();
        controller.wants(answer(version));
        dpu.agent().pass().await;
        let alerts = controller.last_report().dpu_health.unwrap().alerts;
        let alert = alerts.iter().find(|alert| alert.id == "NetworkConfig").unwrap();
        assert!(dpu.runs(version) && alert.classifications.is_empty() && alert.target() == "templates", "{alerts:?}");
    }
}
