//! A plan says what changes for whom, and an opening needs consent.

use app::rollout::plan_lines;
use proto::site::{self, site_server::Site as _};
use tonic::{Code, Request};

use super::{LINKS, Rolling, TYPO, request, vpc};
use crate::support::{Database, config, new_hosts, site_text, start};

const SERVERS: &str = "route_servers: [10.180.61.5]";

async fn plan(site: &Rolling, edit: (&str, &str)) -> site::RolloutPlan {
    site.operators.plan_rollout(Request::new(request(edit))).await.unwrap().into_inner()
}

#[tokio::test]
async fn a_plan_says_what_changes_and_who_gains_or_loses_a_way() {
    let site = Rolling::start(3).await;
    let more = |line: &str| format!("{SERVERS}\n  {line}");
    let fabric = "site_fabric_prefixes: [10.0.0.0/8, 192.0.2.0/24, 198.51.100.0/24, 203.0.113.0/24]";
    for (edit, opens, said) in [
        ((SERVERS, SERVERS), false, "nothing changes"),
        (LINKS, false, "this changes 6 DPUs, with 2 instances of 1 tenant"),
        (TYPO, true, "→ each other: all traffic"),
        ((fabric, ""), true, "no longer isolated from other VPCs"),
        ((SERVERS, &more("vpc_isolation: open")), true, "no longer isolated from other VPCs"),
        ((SERVERS, "route_servers: [10.180.61.55]"), false, "10.180.61.55"),
        (("asn: 65001", "asn: 65010"), false, "65001 → 65010"),
        (
            (SERVERS, &more("policy_overrides: [{direction: egress, action: deny, protocol: tcp}]")),
            false,
            "loses: VPC `blue`",
        ),
        ((SERVERS, &more("deny_prefixes: [8.0.0.0/8]")), false, "addresses such as 8.0.0.0: all traffic"),
        (
            (SERVERS, &more("anycast_site_prefixes: [192.0.2.0/25]")),
            false,
            "fault: network.anycast_site_prefixes: 192.0.2.0/25",
        ),
        (
            ("anycast_prefixes: [203.0.113.0/24]", "anycast_prefixes: [192.0.2.0/25]"),
            true,
            "send from, the addresses of VPC `blue`",
        ),
        (
            (SERVERS, &more("policy_overrides: [{direction: ingress, action: permit, protocol: any}]")),
            false,
            "whatever tenants' groups say",
        ),
        (("canary-Zq7-leaf", "canary-Zq7-other"), false, "leaf_session_password"),
        (("10.180.62.0/24", "10.180.72.0/24"), false, "fault: "),
        ((SERVERS, "route_servers: [192.0.2.5]"), false, "fault: network.route_servers: 192.0.2.5 is in"),
    ] {
        let plan = plan(&site, edit).await;
        let text = plan_lines(&plan).join("\n");
        assert!(text.contains(said) && plan.openings.is_empty() != opens && !text.contains("Zq7"), "{edit:?}:\n{text}");
    }
    assert_eq!(site.status().await.state, "", "a plan changes nothing");
}

#[tokio::test]
async fn an_opening_needs_consent_which_is_audited() {
    let dir = tempfile::tempdir().unwrap();
    let daemon = start(dir.path(), config(dir.path(), "")).await;
    let mut operators = daemon.operators().await;
    operators.create_vpc(vpc("blue", "192.0.2.0/24")).await.unwrap();
    let refusal = operators.start_rollout(request(TYPO)).await.unwrap_err();
    assert!(refusal.code() == Code::FailedPrecondition && refusal.message().contains("--allow-openings"), "{refusal}");
    let agreed = |edit| site::RolloutRequest { allow_openings: true, ..request(edit) };
    let refusal = operators.start_rollout(agreed(("asn: 65001", "asn: 23456"))).await.unwrap_err();
    assert!(refusal.message().contains("reserved AS number"), "{refusal}");

    operators.start_rollout(agreed(TYPO)).await.unwrap();
    let acts = operators.list_acts(site::ListActsRequest::default()).await.unwrap().into_inner().acts;
    let begun: Vec<_> = acts.iter().filter(|act| act.what.starts_with("began rollout")).collect();
    assert!(begun.len() == 1 && begun[0].what.contains("to 2 DPUs, with consent to its openings"), "{acts:?}");
    daemon.stop().await;
}

#[tokio::test]
async fn a_site_without_tenants_is_not_opened_to_the_next_one() {
    let (site, _) = Rolling::open(Database::sqlite(), 3, &site_text(0), 240.0).await;
    site.add(&new_hosts(3)).await;
    site.acknowledge_fleet().await;
    for (edit, opening) in [
        (TYPO, "the isolation policy no longer blocks 192.0.2.0/24, 198.51.100.0/24"),
        (("domain:", "vpc_isolation: open\n  domain:"), "the isolation policy no longer blocks 10."),
        (("domain:", "services: [{name: bmcs, address: 10.9.0.0/16}]\n  domain:"), "tenants reach the service `bmcs`"),
    ] {
        let openings = plan(&site, edit).await.openings;
        assert!(openings.first().is_some_and(|first| first.starts_with(opening)), "{openings:?}");
    }
    site.apply(site::RolloutRequest { allow_openings: true, ..request(TYPO) }).await.unwrap();
    let refusal = site.operators.create_vpc(Request::new(vpc("late", "192.0.2.0/24"))).await.unwrap_err();
    assert!(refusal.message().contains("does not fit rollout 2"), "{refusal}");
}
