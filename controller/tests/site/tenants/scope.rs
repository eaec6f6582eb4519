//! One tenant finds and changes nothing of another: shown for every rpc of the descriptors, which all routes call.

use std::collections::BTreeSet;

use prost::Message as _;
use prost_reflect::{DescriptorPool, DynamicMessage, Kind, MessageDescriptor};
use serde_json::{Map, Value, json};
use tonic::Code;

use super::{Client, KEY, Market, each};
use crate::{
    access::tokens::{authorized, browser},
    support::{Database, host, raw_call},
};

/// All that a tenant may call. Whoever adds one has to make it keep to `Caller::sees`, and give the walk its values.
const OF_TENANTS: &str = "AttachPublicAddress CreatePublicAddress DeletePublicAddress DetachPublicAddress \
    GetPublicAddress ListPublicAddresses \
    AllocateInstance AllocateInstances AttachSecurityGroup CheckRequest CreateIBPartition CreateServers CreateVpc \
    DeleteIBPartition DeleteImage DeleteSecurityGroup DeleteServer DeleteSshKey DeleteVpc FindIBPartitionIds \
    FindIBPartitionsByIds FindInstanceIds FindInstancesByIds GetCaller GetInstanceHistory GetSecurityGroup GetServer GetTenant \
    GetVpc InvokeInstancePower ListActs ListImages ListInstanceTypes ListInstances ListSecurityGroups ListServers ListSshKeys \
    ListTenants ListUsage ListVpcs ListWipes OpenInstanceConsole PeerVpcs PutImage PutSecurityGroup PutSshKey \
    ReadInstanceConsoleLog ReleaseInstance StartServer StopServer UpdateIBPartition UpdateInstanceConfig UpdateSecurityGroup \
    UpdateServer Version WriteConsole \
    ReinstallServer RestartServer ReturnBrokenServer ShutDownServer \
    CreateSegment DeleteSegment UpdateVpc GetReservation ListPartitions ListReservations \
    CreateApiToken GetImage GetSshKey ListApiTokens RevokeApiToken";

/// What a request names.
struct Names {
    tenant: String,
    name: String,
    instance: String,
    vpc: String,
    prefix: String,
    partition: String,
    host: String,
}

impl Names {
    /// Gives acme one of everything, named `mine`.
    async fn of_acme(acme: &Client) -> Self {
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        let vpc = acme.must("POST vpcs", json!({ "name": "mine" })).await;
        acme.must("PUT security-groups/mine", json!({})).await;
        acme.must("POST tokens", json!({ "name": "mine", "role": "tenant" })).await;
        acme.must("PUT ssh-keys/mine", json!({ "public_key": KEY })).await;
        acme.must("PUT images/mine", json!({ "url": "https://acme.example/os", "sha256": "ab".repeat(32) })).await;
        let partition = acme.must("POST ib-partitions", json!({ "config": { "name": "mine" } })).await;
        let request =
            json!({ "name": "mine", "type": "cpu", "vpc": "mine", "security_group": "mine", "image": "mine" });
        Self {
            tenant: "acme".into(),
            name: "mine".into(),
            instance: text(&acme.must("POST servers", request).await["servers"][0]["id"]),
            vpc: text(&vpc["id"]),
            prefix: text(&vpc["prefixes"][0]["id"]),
            partition: text(&partition["id"]["value"]),
            host: host(8).to_string(),
        }
    }

    /// The same of nobody.
    fn unknown() -> Self {
        let id = |n: u8| format!("00000000-0000-4000-8000-00000000000{n}");
        Self {
            tenant: "nemo".into(),
            name: "void".into(),
            instance: id(1),
            vpc: id(2),
            prefix: id(3),
            partition: id(4),
            host: host(99).to_string(),
        }
    }

    /// A text with what stands for each of these.
    fn hidden_in(&self, text: &str) -> String {
        let all = [&self.instance, &self.vpc, &self.prefix, &self.partition, &self.host, &self.tenant, &self.name];
        all.iter().enumerate().fold(text.to_owned(), |text, (place, one)| text.replace(*one, &format!("<{place}>")))
    }

    /// A request that names things in one of several styles: by name, by stored name, by id, with their tenant, and by
    /// their host.
    fn fill(&self, message: &MessageDescriptor, style: u8) -> Value {
        let name = if style == 1 { format!("{}@{}", self.name, self.tenant) } else { self.name.clone() };
        let or_name = |id: &String| Some(if style == 2 { id.clone() } else { name.clone() });
        let mut fields = Map::new();
        for field in message.fields() {
            let text = match field.name() {
                "tenant" | "tenant_organization_id" | "tenantOrganizationId" | "tenant_org_id" => {
                    (style == 3).then(|| self.tenant.clone())
                }
                "name" | "group" | "security_group" | "network_security_group_id" | "image" | "partition" => {
                    Some(name.clone())
                }
                "vpc" | "peer" => or_name(&self.vpc),
                "server" => or_name(&self.instance),
                "vpc_id" => Some(self.vpc.clone()),
                "instance_id" | "released" | "broken" => Some(self.instance.clone()),
                "author" => Some(format!("token:{}", self.tenant)),
                "host" => (style == 4).then(|| self.host.clone()),
                "type" => Some("gpu-8".to_owned()),
                _ => None,
            };
            let value = match field.kind() {
                Kind::String => text.map(Value::from),
                Kind::Message(inner) => match inner.name() {
                    "InstanceId" if message.name() == "InstanceAllocationRequest" || style == 4 => None,
                    "InstanceId" => Some(json!({ "value": self.instance })),
                    "IBPartitionId" => Some(json!({ "value": self.partition })),
                    "MachineId" if style == 4 => Some(json!({ "id": self.host })),
                    "MachineId" => (message.name() == "InstanceAllocationRequest").then(|| json!({ "id": "any" })),
                    "ServersCheck" | "CreateServersRequest" => Some(self.fill(&inner, style)),
                    "InstanceNetworkConfig" => {
                        Some(json!({ "interfaces": [{ "vpc_prefix_id": { "value": self.prefix } }] }))
                    }
                    "InstanceConfig" | "TenantConfig" | "IBPartitionConfig" | "InstanceAllocationRequest" => {
                        let mut filled = self.fill(&inner, style);
                        // Otherwise the network is never looked at.
                        filled
                            .as_object_mut()
                            .unwrap()
                            .retain(|key, _| style != 2 || key != "network_security_group_id");
                        Some(filled)
                    }
                    _ => None,
                },
                _ => None,
            };
            fields.extend(
                value.map(|value| (field.name().to_owned(), if field.is_list() { json!([value]) } else { value })),
            );
        }
        fields.into()
    }
}

async fn everything_of(acme: &Client) -> Vec<Value> {
    let mut all = Vec::new();
    for path in ["vpcs", "security-groups", "images", "ssh-keys", "tenants", "audit-events", "ib-partition-ids"] {
        all.push(acme.get(path).await);
    }
    let server = acme.get("servers/mine").await;
    all.extend([server["version"].clone(), json!(server["state"] == "terminating")]);
    all
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn to_a_tenant_all_of_another_is_as_if_it_did_not_exist() {
    let Market { site, acme, globex, operator, .. } =
        Market::with(&Database::sqlite(), "calls_per_second = 10000\nmax_tokens = 9").await;
    operator.must("PATCH tenants/globex", json!({ "add_blocks": ["10.66.0.0/16"] })).await;
    operator.must("POST reservations", json!({ "name": "mine", "tenant": "acme", "type": "cpu", "count": 1 })).await;
    let (theirs, unknown, channel) = (Names::of_acme(&acme).await, Names::unknown(), site.channel(None));
    let before = everything_of(&acme).await;
    let pool = DescriptorPool::decode(proto::DESCRIPTORS).unwrap();
    let mut rpcs = Vec::from_iter(pool.services().flat_map(|service| service.methods().collect::<Vec<_>>()));
    // What these create has the names of the request, which later lists would show.
    let creates = |name: &str| name.starts_with("Create") || name.starts_with("Put");
    rpcs.sort_by_key(|rpc| creates(rpc.name()));
    let mut permitted = BTreeSet::new();
    for (rpc, style) in rpcs.iter().flat_map(|rpc| (0..5).map(move |style| (rpc, style))) {
        let mut answers = Vec::new();
        for names in [&theirs, &unknown] {
            let request = DynamicMessage::deserialize(rpc.input(), names.fill(&rpc.input(), style)).unwrap();
            answers.push(match raw_call(&channel, rpc, authorized(&globex.token, request.encode_to_vec())).await {
                Ok(text) if creates(rpc.name()) => Ok(text.contains("acme").to_string()),
                Ok(text) => {
                    assert_eq!(theirs.hidden_in(&text), text, "{} shows something of acme", rpc.name());
                    // Each call changes when its token was last used, so the tokens are counted by their role.
                    Ok(if rpc.name() == "ListApiTokens" { text.matches("tenant").count().to_string() } else { text })
                }
                Err(status) => Err((status.code(), names.hidden_in(status.message()))),
            });
        }
        if !creates(rpc.name()) || answers[0].is_ok() || style != 0 {
            assert_eq!(answers[0], answers[1], "{}, in style {style}", rpc.name());
        }
        let is_barred = matches!(&answers[0], Err((Code::PermissionDenied | Code::Internal, text)) if text.contains("may not call"));
        permitted.extend((!is_barred).then(|| rpc.name()));
    }
    assert_eq!(permitted, OF_TENANTS.split_whitespace().collect());
    assert_eq!(everything_of(&acme).await, before);
    assert_eq!(globex.get("instances").await["instances"], json!([]));
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tenant_cannot_choose_what_is_the_operators() {
    let Market { site, acme, globex, operator, .. } = Market::start().await;
    let prefix = json!({ "value": acme.get("vpcs/blue").await["prefixes"][0]["id"] });
    let instance = |more: Value| {
        let mut request = json!({ "machine_id": { "id": "any" }, "config": { "network": { "interfaces": [{ "vpc_prefix_id": prefix }] } } });
        request.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        request
    };
    let profile = json!({ "vpc_prefix_id": prefix, "routing_profile": { "allowed_anycast_prefixes": [{ "prefix": "203.0.113.7/32" }] } });
    for (line, body) in [
        ("POST instances", instance(json!({ "machine_id": { "id": host(1).to_string() } }))),
        ("POST instances", instance(json!({ "allow_unhealthy_machine": true }))),
        ("POST instances", instance(json!({ "instance_id": { "value": Names::unknown().instance } }))),
        ("POST instances", instance(json!({ "config": { "network": { "interfaces": [profile] } } }))),
        ("POST vpcs", json!({ "name": "x", "no_source_check": true })),
        ("POST vpcs", json!({ "name": "x", "virtualization": "fnn", "routing_profile": "closed" })),
        ("POST ib-partitions", json!({ "config": { "name": "x", "pkey": "0x20" } })),
        ("POST tokens", json!({ "name": "x", "role": "tenant" })),
        ("GET audit-events?host=host-1", Value::Null),
        ("GET wipes?host=host-1", Value::Null),
    ] {
        let (status, answer) = acme.call(line, body.clone()).await;
        assert_eq!(status, 403, "{line} {body}: {answer}");
    }
    // An operator's peering does not tell either tenant the other's names.
    operator.must("POST vpcs/blue@acme/peerings", json!({ "peer": "blue@globex" })).await;
    assert_eq!(globex.get("vpcs/blue").await["peers"], json!([]));
    assert_eq!(globex.call("DELETE vpcs/blue", Value::Null).await.1["message"], "the VPC is peered with another");
    site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_certificate_can_be_bound_too_shares_its_tenants_rate_and_opens_no_page() {
    let Market { site, acme, globex, operator, .. } = Market::with(&Database::sqlite(), "calls_per_second = 1").await;
    let mut params = rcgen::CertificateParams::default();
    params.subject_alt_names.push(rcgen::SanType::URI("spiffe://site/tenant/acme".try_into().unwrap()));
    let certified = Client { http: browser(&site, Some(&site.ca.sign(&params))), ..operator.clone() };
    assert_eq!(each(&certified.get("vpcs").await["vpcs"], "tenant_organization_id"), "acme");
    let page = operator.must("POST page-logins", Value::Null).await["address"]
        .as_str()
        .unwrap()
        .replace("127.0.0.1", "localhost");
    for path in ["", "hosts", "instances.json", "vpcs"] {
        let status = certified.http.get(format!("https://{page}/{path}")).send().await.unwrap().status();
        assert!([401, 403].contains(&status.as_u16()), "{path}: {status}");
    }
    crate::support::eventually("the token to be over the rate that the certificate uses", async || {
        futures_util::future::join_all((0..20).map(|_| certified.call("GET caller", Value::Null))).await;
        acme.call("GET caller", Value::Null).await.0 == 429
    })
    .await;
    assert_eq!(globex.get("caller").await["tenant"], "globex");
    site.daemon.stop().await;
}
