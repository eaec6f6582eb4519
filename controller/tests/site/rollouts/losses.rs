//! A plan names the permitted ways that a rollout would lose, and these need consent.

use agent::render::Templates;
use fleet::Virtualization;
use proto::{
    forge::{TemplateFile, TemplateSet},
    site::{self, site_server::Site as _},
};
use tonic::Request;

use super::{LINKS, Rolling, request};
use crate::support::{Database, config, new_hosts, site_text, start};

#[tokio::test]
async fn ways_that_are_lost_only_between_the_stages_need_consent() {
    let (site, _) = Rolling::open(Database::sqlite(), 3, &site_text(0), 240.0).await;
    site.add(&new_hosts(3)).await;
    site.acknowledge_fleet().await;
    let blue = site.vpc_of(Virtualization::Fnn, "blue", &["192.0.2.0/24"]).await;
    let red = site.vpc_of(Virtualization::Fnn, "red", &["198.51.100.0/24"]).await;
    for (host, vpc) in [(1, &blue), (2, &blue), (3, &red)] {
        site.rent(host, vpc).await;
    }
    let plan = async |edit| site.operators.plan_rollout(Request::new(request(edit))).await.unwrap().into_inner();
    let lost = async |edit| plan(edit).await.unasked_losses.join("\n");
    let other_asn = ("domain:", "datacenter_asn: 64513\n  domain:");
    assert_eq!(lost(other_asn).await, "", "a VPC imports its own routes with any AS number");
    assert_eq!(lost(("10.180.61.5", "10.180.61.5, 10.180.61.6")).await, "");
    assert!(lost(("10.180.61.5", "10.180.61.6")).await.contains("VPC `blue` → its own hosts"));

    site.peer("blue", "red", true).await.unwrap();
    let asked =
        plan(("domain:", "policy_overrides: [{direction: egress, action: deny, protocol: tcp}]\n  domain:")).await;
    assert!(asked.unasked_losses.is_empty() && asked.losses.iter().any(|way| way.contains("→ peers")), "{asked:?}");
    assert!(lost(other_asn).await.contains("between the stages, VPC `blue` → VPC `red`"));
    let refusal = site.apply(request(other_asn)).await.unwrap_err();
    assert!(refusal.message().contains("--allow-losses"), "{refusal}");
    site.apply(site::RolloutRequest { allow_losses: true, ..request(other_asn) }).await.unwrap();
}

#[tokio::test]
async fn a_template_that_loses_ways_needs_consent_once() {
    let dir = tempfile::tempdir().unwrap();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let mut operators = daemon.operators().await;
    let with_edit = |old: &str, new: &str| {
        let file = |(name, text): (&str, &str)| TemplateFile { name: name.into(), text: text.replace(old, new) };
        let files = Templates::shipped().filter(|(_, text)| text.contains(old)).map(file).collect();
        site::RolloutRequest { templates: Some(TemplateSet { files }), ..Default::default() }
    };
    let plan = operators.plan_rollout(with_edit("{# ", "{# Ours. ")).await.unwrap().into_inner();
    assert!(plan.faults.is_empty() && plan.unasked_losses.is_empty() && !plan.samples.is_empty(), "{plan:?}");

    let lossy = with_edit("action {{ rule.action }}", "action deny");
    let refusal = operators.start_rollout(lossy.clone()).await.unwrap_err();
    assert!(refusal.message().contains("an example of a bridged VPC: permitted traffic from"), "{refusal}");
    let agreed = site::RolloutRequest { allow_losses: true, at_once: true, ..lossy };
    assert_eq!(operators.start_rollout(agreed).await.unwrap().into_inner().state, "done");

    let plan = operators.plan_rollout(request(LINKS)).await.unwrap().into_inner();
    assert!(plan.unasked_losses.is_empty() && !plan.standing_losses.is_empty(), "{plan:?}");
    daemon.stop().await;
}
