//! Name servers, time servers and the controller's addresses reach the DPUs like other settings.

use app::rollout::Started;
use controller::SiteFile;
use proto::{
    forge::{self, forge_server::Forge as _},
    site::{self, site_server::Site as _},
};
use tonic::Request;

use super::{Rolling, edited};
use crate::support::{acknowledgement, dpu};

const MOVED: &str = "controllers: HTTPS://Controller.site.example:1079/";

fn file_with(line: &str) -> String {
    edited(("domain: site.example", &format!("domain: site.example\n  {line}")))
}

fn request_with(line: &str) -> site::RolloutRequest {
    site::RolloutRequest { site_file: Some(file_with(line)), ..Default::default() }
}

async fn told(site: &Rolling, host: usize) -> Vec<String> {
    let mut poll =
        Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&dpu(host, 0)).into()) });
    poll.metadata_mut().insert(proto::READS_WALLS, "1".parse().unwrap());
    let config = site.forge.get_managed_host_network_config(poll).await.unwrap().into_inner();
    config.servers.unwrap_or_default().controllers
}

#[tokio::test]
async fn a_new_address_goes_in_stages_and_back_if_a_dpu_cannot_reach_it() {
    let (site, started) = Rolling::start(4).await.restart(&file_with(MOVED)).await;
    assert!(matches!(started, Started::RollingOut(_)), "{started:?}");
    let (site, started) = site.restart(&file_with(MOVED)).await;
    assert!(matches!(started, Started::AsBefore), "{started:?}");
    assert_eq!(told(&site, 3).await, ["https://controller.site.example:1079"]);
    assert!(told(&site, 1).await.is_empty());

    let software = forge::RunningSoftware { controller_error: "calls the former one".into(), ..Default::default() };
    let status = acknowledgement(&dpu(3, 0), &site.config(&dpu(3, 0)).await.unwrap());
    site.report(forge::DpuNetworkStatus { software: Some(software), ..status }).await.unwrap();
    assert!(site.advance().await.reason.contains("calls the former one"));
    assert!(told(&site, 3).await.is_empty());
}

#[tokio::test]
#[allow(deprecated, reason = "it tests the released form")]
async fn a_start_in_the_form_of_an_earlier_release_keeps_the_servers() {
    let site = Rolling::start(2).await;
    site.apply(site::RolloutRequest { at_once: true, ..request_with(MOVED) }).await.unwrap();
    site.acknowledge_fleet().await;
    let (site, _) = site.restart(&file_with(MOVED)).await;

    let started = site.app.rollouts().start_with(&site.network).await.unwrap();
    assert!(matches!(started, Started::AsBefore), "{started:?}");
    assert_eq!(told(&site, 1).await, ["https://controller.site.example:1079"]);
}

#[tokio::test]
async fn a_plan_names_the_dpus_that_keep_their_servers_and_refuses_a_tenants_address() {
    let site = Rolling::start(2).await;
    let plan = async |line| site.operators.plan_rollout(Request::new(request_with(line))).await.unwrap().into_inner();
    let fine = plan("nameservers: [100.100.0.53]").await;
    assert!(fine.changes.contains(&"network.nameservers: none → 100.100.0.53".to_owned()), "{fine:?}");
    assert!(fine.faults.is_empty() && fine.warnings.concat().contains("does not reach DPUs"), "{fine:?}");
    for line in ["nameservers: [192.0.2.53]", "ntp_servers: [192.0.2.53]", "controllers: ['http://192.0.2.53:1079']"] {
        assert!(plan(line).await.faults.concat().contains("`blue`"), "{line}");
    }
}

#[test]
fn servers_become_services_and_unusable_ones_are_refused() {
    let parse = |line: &str| {
        let text = format!(
            "network: {{asn: 65001, loopback_prefix: 10.0.0.0/24, admin: {{prefix: 10.0.1.0/24, vlan: 16}}, \
             vni_pool: {{first: 100, last: 200}}, vlan_pool: {{first: 100, last: 200}}, {line}}}"
        );
        SiteFile::parse_network_and_servers("site.yaml", &text).map(|(network, _)| network.unwrap().services)
    };
    assert_eq!(parse("nameservers: [10.1.0.53]").unwrap(), None);
    let both =
        "nameservers: [10.1.0.53], ntp_servers: 10.1.0.1, services: [{name: dns, address: 10.1.0.53, ports: 53}]";
    let names: Vec<String> = parse(both).unwrap().unwrap().into_iter().map(|rule| rule.id).collect();
    assert_eq!(names, ["dns", "dns", "ntp_servers"]);
    for (line, fault) in [
        ("nameservers: [127.0.0.53]", "loopback range"),
        ("nameservers: [10.0.1.9]", "is in admin.prefix"),
        ("ntp_servers: [ntp.site.example]", "DHCP hands out no names"),
        ("controllers: ['controller:1079']", "expected a URL"),
        ("controllers: ['https://me:secret@controller:1079']", "expected a URL"),
        ("controllers: ['https://controller:1079/api']", "expected a URL"),
        ("controllers: ['https://0.0.0.0:1079']", "not an address that DPUs can call"),
        ("controllers: ['https://a:1079', 'http://b:1079']", "has both"),
    ] {
        let error = parse(line).unwrap_err().to_string();
        assert!(error.contains(fault) && !error.contains("secret"), "{line}: {error}");
    }
}
