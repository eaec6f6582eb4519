//! A viewer reads what operators read, changes nothing, and sees no secrets: shown for every rpc of the descriptors.

use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, MethodDescriptor};
use proto::{
    forge::{self, forge_client::ForgeClient, instance_operating_system_config::Variant},
    site::{self, site_client::SiteClient},
};
use serde_json::{Value, json};
use tonic::{Code, Request, Status, transport::Channel};

use super::tokens::{authorized, browser, create, page_session, site_with};
use crate::support::{
    DPUS, Guarded, SITE_FILE_PASSWORD, TENANT, acknowledgement, allocation, dpu, eventually, host, instance_config,
    raw_call,
};

/// Each secret of the tenant contains this.
const SECRET: &str = "tenant-secret";
const SECRETS: [&str; 3] = [SECRET, SITE_FILE_PASSWORD, "canary-Zq7-leaf"];

/// Whether the HTTP API has it as GET, which must change nothing.
fn is_get(rpc: &MethodDescriptor) -> bool {
    let binding = rpc.parent_pool().get_extension_by_name("google.api.http").unwrap();
    let options = rpc.options();
    let rule = options.get_extension(&binding);
    let rule = rule.as_message().unwrap();
    let more = rule.get_field_by_name("additional_bindings").unwrap();
    let more = more.as_list().unwrap().iter().map(|other| other.as_message().unwrap());
    std::iter::once(rule).chain(more).any(|rule| rule.has_field_by_name("get"))
}

/// A request with those of the values that it has fields for.
fn request_of(rpc: &MethodDescriptor, values: &Value) -> Vec<u8> {
    let mut values = values.as_object().unwrap().clone();
    values.retain(|name, _| rpc.input().get_field_by_name(name).is_some());
    DynamicMessage::deserialize(rpc.input(), Value::Object(values)).unwrap().encode_to_vec()
}

/// Gives both hosts instances with all kinds of secrets, and returns their ids.
async fn rent_hosts(operator: &Channel) -> Vec<String> {
    let (mut site, mut forge) = (SiteClient::new(operator.clone()), ForgeClient::new(operator.clone()));
    let vpc = json!({ "name": "blue", "tenant_organization_id": TENANT, "prefixes": ["192.0.2.0/24"] });
    let vpc = site.create_vpc(serde_json::from_value::<site::CreateVpcRequest>(vpc).unwrap()).await.unwrap();
    let interface = json!({ "vpc_prefix_id": { "value": vpc.get_ref().prefixes[0].id } });
    let service = site::PutExtensionServiceRequest {
        name: "vpn".into(),
        tenant_organization_id: TENANT.into(),
        data: format!("{SECRET}-manifest"),
    };
    site.put_extension_service(service).await.unwrap();
    let group = site::SecurityGroup { name: "web".into(), tenant_organization_id: TENANT.into(), ..Default::default() };
    site.put_security_group(group).await.unwrap();
    let image = forge::DiskImage {
        url: format!("https://user:{SECRET}@images.example/{SECRET}/os.raw?signature={SECRET}"),
        sha256: "ab".repeat(32),
        ..forge::DiskImage::default()
    };
    let script = forge::InlineIpxe { ipxe_script: format!("#!ipxe\necho {SECRET}") };
    let (url, sha256) = (image.url.clone(), image.sha256.clone());
    site.put_image(proto::tenants::Image { name: "os".into(), url, sha256, ..Default::default() }).await.unwrap();
    let public_key = crate::tenants::KEY.to_owned();
    site.put_ssh_key(proto::tenants::SshKey { name: "ada".into(), tenant: TENANT.into(), public_key }).await.unwrap();
    let mut ids = Vec::new();
    for (n, variant) in [(1, Variant::Ipxe(script)), (2, Variant::Image(image))] {
        let mut config = instance_config(vec![serde_json::from_value(interface.clone()).unwrap()]);
        config.os = Some(forge::InstanceOperatingSystemConfig {
            variant: Some(variant),
            user_data: Some(format!("#cloud-config\npassword: {SECRET}")),
            ..Default::default()
        });
        for id in (0..DPUS).map(|place| dpu(n, place)) {
            let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&id).into()) };
            let wanted = forge.get_managed_host_network_config(request).await.unwrap();
            forge.record_dpu_network_status(acknowledgement(&id, wanted.get_ref())).await.unwrap();
        }
        let request = forge::InstanceAllocationRequest { config: Some(config), ..allocation(n, Vec::new()) };
        ids.push(forge.allocate_instance(request).await.unwrap().into_inner().id.unwrap().value);
    }
    ids
}

async fn rented_site() -> (Guarded, Channel, Vec<String>) {
    let site = site_with("[instances]\nfulfilled_by_others = ['os.ipxe', 'os.user_data', 'os.image']").await;
    let operator = site.channel(Some(&site.ca.unit("operators")));
    let instances = rent_hosts(&operator).await;
    (site, operator, instances)
}

fn assert_no_secret(what: &str, text: &str) {
    assert!(!SECRETS.iter().any(|secret| text.contains(secret)), "{what} shows a secret to a viewer");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_viewer_may_call_exactly_the_rpcs_that_read_and_gets_no_secret() {
    let (site, operator, instances) = rented_site().await;
    let token = create(&site, "dashboard", "viewer").await;
    let (certified, anonymous) = (site.channel(Some(&site.ca.unit("viewers"))), site.channel(None));
    let mut auditor = SiteClient::new(operator.clone());
    let events = auditor.list_acts(site::ListActsRequest::default()).await.unwrap().into_inner();
    let pool = DescriptorPool::decode(proto::DESCRIPTORS).unwrap();
    let rpcs: Vec<_> = pool.services().flat_map(|service| service.methods().collect::<Vec<_>>()).collect();
    let (mut read, mut with_secrets) = (0, Vec::new());
    for rpc in &rpcs {
        let name = rpc.name();
        let as_viewers = async |message: &Vec<u8>| {
            let by_token = raw_call(&anonymous, rpc, authorized(&token, message.clone())).await;
            [by_token, raw_call(&certified, rpc, Request::new(message.clone())).await]
        };
        // A login is kept in memory only.
        if !is_get(rpc) && name != "LoginToPage" {
            // NICo's agent reinstalls itself after any other code.
            let code = if name == "DpuAgentUpgradeCheck" { Code::Internal } else { Code::PermissionDenied };
            for answer in as_viewers(&Vec::new()).await {
                let refusal = answer.expect_err(name);
                assert!(
                    refusal.code() == code && refusal.message().starts_with("a viewer may not call"),
                    "{name}: {refusal}"
                );
            }
            continue;
        }
        read += 1;
        for (n, instance) in (1..).zip(&instances) {
            let (host_name, id) = (format!("host-{n}"), host(n).to_string());
            let resource = match name {
                "GetSecurityGroup" => "web",
                "GetImage" => "os",
                "GetSshKey" => "ada",
                _ => "",
            };
            let values = json!({
                "host": host_name, "subject": host_name, "query": host_name, "id": id, "machine_id": { "id": id },
                "rack": "r1", "order": if name == "GetWork" { "3fa2b1c0" } else { "name" }, "with_snapshots": true, "display_config": true,
                "instance_id": instance, "instance_ids": [{ "value": instance }],
                "dpu": dpu(n, 0).to_string(), "vpc": "blue", "service": "vpn", "name": resource,
                "server": instance, "tenant": TENANT, "destination": "192.0.2.200", "protocol": "tcp", "port": 22,
            });
            let message = request_of(rpc, &values);
            let of_operator = raw_call(&operator, rpc, Request::new(message.clone())).await;
            // The site has no work order, no canary, no management DHCP, no BMCs, no catalogue, no fabric, no measured boot,
            // no public addresses and no reservations.
            let is_absent = [
                "GetWork",
                "GetCanary",
                "ListLeases",
                "GetHostSensors",
                "GetHostBmcLog",
                "ListFirmware",
                "GetFabric",
                "GetHostAttestation",
                "GetPublicAddress",
                "GetReservation",
            ]
            .contains(&name);
            assert!(of_operator.is_ok() || is_absent, "add the values that {name} needs: {of_operator:?}");
            if of_operator.as_ref().is_ok_and(|text| text.contains(SECRET)) {
                with_secrets.push(name);
            }
            for answer in as_viewers(&message).await {
                assert_eq!(
                    answer.as_ref().err().map(Status::code),
                    of_operator.as_ref().err().map(Status::code),
                    "{name}"
                );
                assert_no_secret(name, &answer.unwrap_or_else(|status| status.message().to_owned()));
            }
        }
    }
    assert!(read > 35 && rpcs.len() > read + 60, "{read} of {}", rpcs.len());
    assert_eq!(
        with_secrets,
        [["FindInstancesByIds"; 2], ["ListImages"; 2], ["GetImage"; 2], ["ListInstances"; 2]].concat(),
        "what operators get secrets from"
    );
    assert_eq!(auditor.list_acts(site::ListActsRequest::default()).await.unwrap().into_inner(), events);
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_viewer_sees_the_page_without_secrets() {
    let (site, operator, instances) = rented_site().await;
    let of_image = ["", ".json"].map(|ending| format!("instances/{}{ending}", instances[1]));
    let request = site::ListHostsRequest { state_prefix: "Assigned".into(), ..Default::default() };
    let mut hosts = SiteClient::new(operator);
    eventually("both tenants", async || hosts.list_hosts(request.clone()).await.unwrap().get_ref().hosts.len() == 2)
        .await;
    let (page, cookie) = page_session(&site, &create(&site, "dashboard", "viewer").await).await;
    let viewer = site.ca.unit("viewers");
    for (pair, cookie) in [(Some(&viewer), ""), (None, cookie.as_str())] {
        let paths = ["hosts/host-1", "hosts/host-2", "hosts/host-1.json", "instances", "instances.json", "events"];
        for path in paths.into_iter().chain(of_image.iter().map(String::as_str)) {
            let response = browser(&site, pair).get(format!("{page}/{path}")).header("cookie", cookie).send().await;
            let text = response.unwrap().error_for_status().unwrap().text().await.unwrap();
            assert!(text.contains("host-"), "{path}: {text}");
            assert_no_secret(path, &text);
        }
    }
    site.daemon.stop().await;
}
