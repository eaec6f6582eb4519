//! Each field of a tenant's requests is fulfilled, or refused by its name.

use std::collections::BTreeSet;

use controller::{
    Timestamp,
    store::{Virtualization, Vpc},
};
use prost::Message as _;
use prost_types::FileDescriptorSet;
use proto::forge::{self, HealthReportApplyMode, forge_server::Forge as _};
use serde_json::{Value, json};
use tonic::{Code, Request};

use crate::support::{Database, TestSite, alert, allocation, dpu, host, instance_config, interface, interface_at};

/// What becomes of a wish.
enum Answer {
    /// Refused by the name of its field, or of the field around it.
    Refused,
    /// What the host's DPUs are told contains this.
    Dpu(&'static str),
    /// What is shown of the instance, besides its config, contains this.
    Shown(&'static str),
    /// It is compared with what the site has: a wrong one is refused with one of these texts.
    Compared(&'static [&'static str]),
}

use Answer::{Compared, Dpu, Refused, Shown};

/// Fields that are set together, with their values, and what becomes of them.
fn wishes(blue: &Vpc, green: &Vpc) -> Vec<(Vec<(&'static str, Value)>, Answer)> {
    let id = |id: &str| json!({ "value": id });
    let uuid = "00000000-0000-0000-0000-00000000000a";
    let one = |field, value, answer| (vec![(field, value)], answer);
    let of_image = |field: &'static str, value| {
        let mut wish = vec![("config.os.image.url", json!("https://192.0.2.1/os"))];
        wish.extend((!field.ends_with("sha512")).then(|| ("config.os.image.sha256", json!("ab".repeat(32)))));
        wish.push((field, value));
        (wish, Refused)
    };
    vec![
        one("machine_id", json!({ "id": "no machine" }), Compared(&["machine_id: "])),
        one("instance_id", id(uuid), Shown(uuid)),
        one("instance_type_id", json!("gpu"), Refused),
        one("allow_unhealthy_machine", json!(true), Shown("\"machine_id\"")),
        one("metadata.name", json!("web"), Shown("web")),
        one("metadata.description", json!("the web"), Shown("the web")),
        (
            vec![("metadata.labels.key", json!("rack")), ("metadata.labels.value", json!("r7"))],
            Shown(r#"{"key":"rack","value":"r7"}"#),
        ),
        one(
            "config.tenant.tenant_organization_id",
            json!("other"),
            Compared(&["belongs to a VPC of another tenant", "must stay as it is"]),
        ),
        one("config.tenant.tenantKeysetIds", json!(["keys"]), Refused),
        one("config.tenant.hostname", json!("web-7"), Dpu("web-7.site.example")),
        one("config.os.ipxe.ipxe_script", json!("#!ipxe"), Refused),
        (
            vec![
                ("config.os.image.url", json!("http://192.0.2.1/os")),
                ("config.os.image.sha256", json!("ab".repeat(32))),
            ],
            Refused,
        ),
        one(
            "config.os.ssh_keys",
            json!({ "items": [format!("ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI{}", "A".repeat(43))] }),
            Refused,
        ),
        of_image("config.os.image.sha512", json!("ab".repeat(64))),
        of_image("config.os.image.disk", json!("serial=S1")),
        of_image("config.os.image.ca_pem", json!("no certificate")),
        one("config.os.os_image_id", id(uuid), Refused),
        one("config.os.operating_system_id", id(uuid), Refused),
        one("config.os.phone_home_enabled", json!(true), Refused),
        one("config.os.run_provisioning_instructions_on_every_boot", json!(true), Refused),
        one("config.os.user_data", json!("#cloud-config"), Refused),
        one("config.network.auto", json!(true), Refused),
        (
            vec![
                ("config.network.interfaces.function_type", json!(1)),
                ("config.network.interfaces.virtual_function_id", json!(3)),
            ],
            Dpu(r#""virtual_function_id":3"#),
        ),
        one("config.network.interfaces.network_segment_id", id(uuid), Refused),
        one("config.network.interfaces.segment_id", id(uuid), Refused),
        one("config.network.interfaces.vpc_prefix_id", id(&blue.prefixes[1].id.to_string()), Dpu("198.51.100.2/32")),
        (
            vec![
                ("config.network.interfaces.device", json!("BlueField-3")),
                ("config.network.interfaces.device_instance", json!(1)),
            ],
            Shown(r#""device":"BlueField-3","device_instance":1"#),
        ),
        one("config.network.interfaces.ip_address", json!("192.0.2.177"), Dpu("192.0.2.177")),
        (
            vec![
                ("config.network.interfaces.vpc_prefix_id", id(&blue.prefixes[1].id.to_string())),
                ("config.network.interfaces.ipv6_interface_config.vpc_prefix_id", id(&blue.prefixes[1].id.to_string())),
                ("config.network.interfaces.ipv6_interface_config.ip_address", json!("2001:db8::77")),
            ],
            Dpu("2001:db8::77"),
        ),
        (
            vec![
                ("config.network.interfaces.vpc_prefix_id", id(&green.prefixes[0].id.to_string())),
                ("config.network.interfaces.routing_profile.allowed_anycast_prefixes.prefix", json!("203.0.113.7/32")),
            ],
            Dpu("203.0.113.7/32"),
        ),
        one("config.network_security_group_id", json!("web"), Compared(&["has no security group `web`"])),
        one("config.infiniband.all_ports_partition_id", id(uuid), Refused),
        (
            vec![
                ("config.infiniband.ib_interfaces.device", json!("CX-7")),
                ("config.infiniband.ib_interfaces.vendor", json!("Mellanox")),
                ("config.infiniband.ib_interfaces.device_instance", json!(1)),
                ("config.infiniband.ib_interfaces.function_type", json!(1)),
                ("config.infiniband.ib_interfaces.virtual_function_id", json!(1)),
                ("config.infiniband.ib_interfaces.ib_partition_id", id(uuid)),
            ],
            Refused,
        ),
        one("config.dpu_extension_services.service_configs.service_id", json!("dns"), Refused),
        (
            vec![
                ("config.dpu_extension_services.service_configs.version", json!("V1-T1")),
                ("config.dpu_extension_services.service_configs.service_id", json!(uuid)),
            ],
            Refused,
        ),
        one("config.nvlink.gpu_configs", json!([{}]), Refused),
        one("config.spxconfig.spx_attachments", json!([{}]), Refused),
        one("config.power_profile", json!("low"), Refused),
    ]
}

/// Fields of a message and of the messages in it, as paths. Ids and messages without fields have none.
fn fields(message: &str) -> BTreeSet<String> {
    let set = FileDescriptorSet::decode(proto::DESCRIPTORS).unwrap();
    let messages: Vec<_> = set.file.iter().filter(|file| file.package() == "forge").collect();
    let messages: Vec<_> = messages.iter().flat_map(|file| &file.message_type).collect();
    let (mut open, mut found) = (vec![(String::new(), message.to_owned())], BTreeSet::new());
    while let Some((path, name)) = open.pop() {
        let known = messages.iter().find(|message| format!(".forge.{}", message.name()) == name);
        match known.filter(|message| !message.field.is_empty()) {
            Some(message) => open.extend(message.field.iter().map(|field| {
                (format!("{path}{}{}", if path.is_empty() { "" } else { "." }, field.name()), field.type_name().into())
            })),
            None => drop(found.insert(path)),
        }
    }
    found
}

/// Sets a field of a message; of a list, that of its first entry.
pub(super) fn set(message: &mut Value, path: &str, value: &Value) {
    let mut place = message;
    let names: Vec<&str> = path.split('.').collect();
    for (depth, name) in names.iter().enumerate() {
        // Only one of the two can be there.
        if *name == "segment_id" {
            place.as_object_mut().unwrap().remove("vpc_prefix_id");
        }
        // The one name that is not as Rust writes it.
        place = &mut place[name.replace("tenantKeysetIds", "tenant_keyset_ids")];
        let lists = ["labels", "interfaces", "ib_interfaces", "allowed_anycast_prefixes", "service_configs"];
        if lists.contains(name) && depth + 1 < names.len() {
            if place.as_array().is_none_or(Vec::is_empty) {
                *place = json!([{}]);
            }
            place = &mut place[0];
        }
    }
    *place = value.clone();
}

/// Whether a refusal names a field, or the one around it.
fn names(refusal: &str, path: &str) -> bool {
    let named = refusal.split(": ").next().unwrap().replace("[0]", "");
    path == named || path.strip_prefix(&named).is_some_and(|rest| rest.starts_with('.'))
}

/// The host's DPUs are on the tenant's network: what they are told of it, and what the tenant sees.
async fn outcome(site: &TestSite, n: usize, instance: &forge::Instance) -> (String, String) {
    let id = instance.id.clone().unwrap();
    site.write(async |tx| {
        let id = id.value.parse().unwrap();
        if tx.instance(id).await.unwrap().unwrap().network_update.is_some() {
            tx.promote_network_update(id, Timestamp::now()).await.unwrap();
        }
    })
    .await;
    site.use_admin_network(&host(n), false).await;
    let mut told = String::new();
    for place in 0..2 {
        let config = site.config(&dpu(n, place)).await.unwrap();
        told += &json!(forge::ManagedHostNetworkConfigResponse { instance: None, ..config }).to_string();
    }
    let shown = forge::Instance { config: None, ..site.instance(&id).await };
    (told, json!(shown).to_string())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_wish_is_lost() {
    let database = Database::sqlite();
    let site = TestSite::with_hosts(&database.url, 49).await;
    let blue = site.vpc("blue", &["192.0.2.0/24", "198.51.100.0/24", "2001:db8::/64"]).await;
    let green = site.vpc_of(Virtualization::Fnn, "green", &["10.20.0.0/24"]).await;
    for n in 1..=46 {
        site.acknowledge_all(n).await;
    }
    let forge = site.forge_with(|settings| settings.delegated.clear());
    let wishes = wishes(&blue, &green);
    let all: BTreeSet<String> =
        wishes.iter().flat_map(|(fields, _)| fields).map(|(field, _)| (*field).to_owned()).collect();
    assert_eq!(all, fields(".forge.InstanceAllocationRequest"), "each field needs a line above");
    let mut of_update: BTreeSet<_> = all.into_iter().filter(|field| field.contains('.')).collect();
    of_update.extend(["instance_id".to_owned(), "if_version_match".to_owned()]);
    assert_eq!(of_update, fields(".forge.InstanceConfigUpdateRequest"), "each field needs a line above");

    let mut n = 1;
    for (wish, answer) in &wishes {
        let (field, _) = &wish[wish.len() - 1];
        let make_wish = |request: &mut Value| {
            wish.iter().for_each(|(field, value)| set(request, field, value));
            // These move the interface, and a host still needs one to boot from.
            if field.ends_with(".virtual_function_id") || field.ends_with(".device_instance") {
                let interfaces = request["config"]["network"]["interfaces"].as_array_mut().unwrap();
                interfaces.push(json!(crate::support::interface_at(&blue.prefixes[1], 0)));
            }
        };
        // First in a new instance, then as a change of one.
        for update in [false, true] {
            if update && !field.contains('.') {
                continue;
            }
            let plain = allocation(n, vec![interface_at(&blue.prefixes[0], 0)]);
            let result = if update {
                let instance = forge.allocate_instance(Request::new(plain.clone())).await.unwrap().into_inner();
                let request = forge::InstanceConfigUpdateRequest {
                    instance_id: instance.id,
                    config: plain.config,
                    metadata: Some(forge::Metadata::default()),
                    if_version_match: None,
                };
                let mut request = json!(request);
                make_wish(&mut request);
                let request = serde_json::from_value(request).unwrap();
                n += 1;
                forge.update_instance_config(Request::new(request)).await
            } else {
                if *field == "allow_unhealthy_machine" {
                    let alerts = vec![alert("SkuValidation", "", &["PreventAllocations"])];
                    site.put_report(&host(n), "operator", HealthReportApplyMode::Merge, alerts).await.unwrap();
                }
                let mut request = json!(plain);
                make_wish(&mut request);
                forge.allocate_instance(Request::new(serde_json::from_value(request).unwrap())).await
            };
            match (answer, result.map(tonic::Response::into_inner)) {
                (Refused, Err(refusal)) => {
                    assert_eq!(refusal.code(), Code::InvalidArgument, "{refusal}");
                    assert!(names(refusal.message(), field), "{field} is not named: {refusal}");
                }
                (Compared(texts), Err(refusal)) => {
                    assert!(texts.iter().any(|text| refusal.message().contains(text)), "{field}: {refusal}");
                }
                (Dpu(text) | Shown(text), Ok(instance)) => {
                    let on = if update { n - 1 } else { n };
                    let (told, shown) = outcome(&site, on, &instance).await;
                    let place = if matches!(answer, Dpu(_)) { told } else { shown };
                    assert!(place.contains(text), "{field}: no {text} in {place}");
                    site.drop_instance(&instance.id.unwrap()).await;
                    n = on + 1;
                }
                (_, result) => panic!("{field}, in a change: {update}: {result:?}"),
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_others_fulfil_is_accepted_and_stays() {
    let database = Database::sqlite();
    let (site, vpc) = crate::support::ready_site(&database).await;
    let os = |user_data: &str| {
        let user_data = Some(user_data.to_owned());
        Some(forge::InstanceOperatingSystemConfig { user_data, ..Default::default() })
    };
    let mut request = allocation(1, vec![interface(&vpc.prefixes[0])]);
    request.config.as_mut().unwrap().os = os("#cloud-config");
    let instance = site.allocate(request).await.unwrap();
    assert_eq!(instance.config.unwrap().os, os("#cloud-config"));

    // The site no longer has anybody for it: what is there stays, and nothing new comes.
    let forge = site.forge_with(|settings| settings.delegated.clear());
    let change = async |user_data: &str| {
        let mut config = instance_config(vec![interface(&vpc.prefixes[0])]);
        config.os = os(user_data);
        let request = forge::InstanceConfigUpdateRequest {
            instance_id: instance.id.clone(),
            config: Some(config),
            ..Default::default()
        };
        forge.update_instance_config(Request::new(request)).await.map(drop)
    };
    change("#cloud-config").await.unwrap();
    let refusal = change("#!/bin/sh").await.unwrap_err();
    assert_eq!(refusal.message(), "config.os.user_data: nobody on this site does that");
}

#[tokio::test]
async fn an_instance_type_has_to_be_that_of_the_host() {
    let database = Database::sqlite();
    let (site, vpc) = crate::support::ready_site(&database).await;
    // A known host gets a type, and a new one comes with it.
    let mut hosts = crate::support::new_hosts(3);
    hosts[1..].iter_mut().for_each(|host| host.instance_type = Some("gpu".into()));
    site.add(&hosts).await;
    site.acknowledge_all(3).await;
    for (n, wanted, expected) in [
        (1, "gpu", Err("instance_type_id: the host has no type, not `gpu`")),
        (2, "cpu", Err("instance_type_id: the host has type `gpu`, not `cpu`")),
        (2, "gpu", Ok("gpu")),
        (3, "", Ok("gpu")),
    ] {
        let mut request = allocation(n, vec![interface(&vpc.prefixes[0])]);
        request.instance_type_id = Some(wanted.into());
        let answer = site.allocate(request).await;
        assert_eq!(answer.as_ref().map(forge::Instance::instance_type_id).map_err(tonic::Status::message), expected);
    }
}

#[tokio::test]
async fn a_release_that_should_end_a_repair_is_refused() {
    let database = Database::sqlite();
    let (site, vpc) = crate::support::ready_site(&database).await;
    let id = site.allocate(allocation(1, vec![interface(&vpc.prefixes[0])])).await.unwrap().id;
    let release = |repairs| {
        let request = forge::InstanceReleaseRequest { id: id.clone(), issue: None, is_repair_tenant: Some(repairs) };
        site.forge.release_instance(Request::new(request))
    };
    let refusal = release(true).await.unwrap_err();
    assert!(refusal.message().starts_with("is_repair_tenant: "), "{refusal:?}");
    release(false).await.unwrap();
}

#[tokio::test]
async fn user_data_is_refused_for_a_host_with_ipv6_only() {
    const REFUSAL: &str = "config.os.user_data: needs a physical interface with IPv4";
    let database = Database::sqlite();
    let (site, ipv4) = crate::support::ready_site(&database).await;
    let ipv6 = site.vpc("six", &["2001:db8:66::/64"]).await;
    let request = |vpc: &Vpc| {
        let mut request = allocation(1, vec![interface(&vpc.prefixes[0])]);
        request.config.as_mut().unwrap().os.get_or_insert_default().user_data = Some("#cloud-config".into());
        request
    };
    assert_eq!(site.allocate(request(&ipv6)).await.unwrap_err().message(), REFUSAL);

    let instance_id = site.allocate(request(&ipv4)).await.unwrap().id;
    let change =
        forge::InstanceConfigUpdateRequest { instance_id, config: request(&ipv6).config, ..Default::default() };
    assert_eq!(site.forge.update_instance_config(Request::new(change)).await.unwrap_err().message(), REFUSAL);
}
