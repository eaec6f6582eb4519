//! Public addresses: who gets them, what DPUs are told, and what waits for a DPU.

use agent::render::Templates;
use controller::SiteFile;
use proto::{
    MachineId,
    forge::{self, forge_client::ForgeClient},
    health::HealthProbeAlert,
};
use serde_json::{Value, json};
use tonic::transport::Channel;

use super::{Client, Market, each};
use crate::support::{DPUS, Database, acknowledgement, alert, dpu, eventually, site_text};

on_each_database! {
    an_address_goes_to_another_tenant_only_after_its_end_is_confirmed,
}

const ADDRESS: &str = "198.18.0.7";
const POOL: &str = "  public_pools: {internet: 198.18.0.7/32}\n";
/// The servers `web-1` and `web-2` get the hosts with these numbers.
const FIRST: usize = 5;
const SECOND: usize = 6;

/// A site with one public address, which acme has taken as `front`. Its two servers have the group `ssh`.
struct PublicSite {
    market: Market,
    forge: ForgeClient<Channel>,
}

impl PublicSite {
    async fn start(database: &Database, vpc: &str) -> Self {
        let market = Market::with_pools(database, "calls_per_second = 10000", POOL).await;
        let Market { acme, operator, .. } = &market;
        assert_eq!(acme.refusal("POST public-addresses", json!({ "name": "front" })).await, "429 quota_exceeded");
        for tenant in ["acme", "globex"] {
            operator.must(&format!("PATCH tenants/{tenant}"), json!({ "public_address_quota": 1 })).await;
        }
        assert_eq!(acme.must("POST public-addresses", json!({ "name": "front" })).await["address"], ADDRESS);
        acme.must("POST vpcs", json!({ "name": "routed", "virtualization": "fnn" })).await;
        acme.must("PUT security-groups/ssh", json!({})).await;
        let servers =
            json!({ "name": "web", "count": 2, "type": "gpu-8", "same": "rack", "vpc": vpc, "security_group": "ssh" });
        acme.must("POST servers", servers).await;
        let forge = ForgeClient::new(market.site.channel(Some(&market.site.ca.unit("operators"))));
        let site = Self { market, forge };
        for host in [FIRST, SECOND] {
            eventually("the tenant's network", async || !site.config(&dpu(host, 0)).await.use_admin_network).await;
            site.confirm(host).await;
        }
        site
    }

    async fn config(&self, dpu: &MachineId) -> forge::ManagedHostNetworkConfigResponse {
        let mut request =
            tonic::Request::new(forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some(dpu.into()) });
        request.metadata_mut().insert(proto::READS_WALLS, "1".parse().unwrap());
        self.forge.clone().get_managed_host_network_config(request).await.unwrap().into_inner()
    }

    async fn routed_to(&self, host: usize) -> Vec<String> {
        let ports = self.config(&dpu(host, 0)).await.tenant_interfaces;
        ports.into_iter().flat_map(|port| port.public_addresses).collect()
    }

    fn status(
        dpu: &MachineId,
        config: &forge::ManagedHostNetworkConfigResponse,
        is_able: bool,
    ) -> forge::DpuNetworkStatus {
        let mut status = acknowledgement(dpu, config);
        status.software = Some(forge::RunningSoftware {
            routes_public_bridged: is_able,
            routes_public_routed: is_able,
            takes_templates: true,
            templates_sha256: config.software.clone().unwrap_or_default().templates_sha256,
            ..Default::default()
        });
        status
    }

    async fn report(&self, dpu: &MachineId, config: &forge::ManagedHostNetworkConfigResponse, is_able: bool) {
        self.forge.clone().record_dpu_network_status(Self::status(dpu, config, is_able)).await.unwrap();
    }

    async fn confirm(&self, host: usize) {
        for position in 0..DPUS {
            let dpu = dpu(host, position);
            self.report(&dpu, &self.config(&dpu).await, true).await;
        }
    }

    async fn attach(&self, server: &str) -> String {
        self.market.acme.refusal("POST public-addresses/front/attach", json!({ "server": server })).await
    }

    async fn state(&self) -> Value {
        self.market.acme.get("public-addresses/front").await["state"].clone()
    }

    /// Gives the address back, and checks that globex does not get it.
    async fn give_back_in_vain(&self) {
        self.market.acme.must("DELETE public-addresses/front", Value::Null).await;
        assert_eq!(self.take_as_globex().await, "429 limit_reached pool");
    }

    /// Deletes the host to which the address is attached.
    async fn delete_by_force(&self, host: usize) {
        let Market { acme, operator, .. } = &self.market;
        operator.must(&format!("POST hosts/host-{host}/requests"), json!({ "kind": "force_delete" })).await;
        eventually("the host's deletion", async || {
            let front = acme.get("public-addresses/front").await;
            front["details"].to_string().contains("an operator has yet to confirm")
        })
        .await;
    }

    async fn take_as_globex(&self) -> String {
        self.market.globex.refusal("POST public-addresses", json!({ "name": "next" })).await
    }
}

async fn an_address_goes_to_another_tenant_only_after_its_end_is_confirmed(database: &Database) {
    let site = PublicSite::start(database, "blue").await;
    let acme = &site.market.acme;
    let before = site.config(&dpu(FIRST, 0)).await;
    assert_eq!(site.attach("web-1").await, "200");
    assert_eq!(site.routed_to(FIRST).await, [ADDRESS]);
    assert_eq!(site.state().await, "pending");
    site.confirm(FIRST).await;
    assert_eq!(site.attach("web-1").await, "200");
    assert_eq!(site.state().await, "attached");
    assert_eq!(acme.get("servers/web-1").await["public_addresses"], json!([ADDRESS]));
    let critical = ["PreventAllocations", "PreventHostStateChanges"];
    let long_ago = Some(types::Timestamp::from_micros(1_000_000).into());
    for (fault, state, words) in [
        (alert("BgpPeeringTor", "p0_if", &["PreventAllocations"]), "attached", ""),
        (alert("BgpPeeringTor", "p1_if", &critical), "pending", "may stop its traffic"),
        (
            HealthProbeAlert { in_alert_since: long_ago, ..alert("HostPort", "pf0", &critical) },
            "failed",
            "for some time: ask an operator",
        ),
    ] {
        let mut status = PublicSite::status(&dpu(FIRST, 0), &site.config(&dpu(FIRST, 0)).await, true);
        status.dpu_health.as_mut().unwrap().alerts = vec![fault];
        site.forge.clone().record_dpu_network_status(status).await.unwrap();
        let front = acme.get("public-addresses/front").await;
        let details = front["details"].as_str().unwrap_or_default();
        assert_eq!(front["state"], state);
        assert!(details.ends_with(words) && details.is_empty() == words.is_empty(), "{front}");
    }
    site.confirm(FIRST).await;

    assert_eq!(site.attach("web-2").await, "200");
    assert!(site.routed_to(FIRST).await.is_empty());
    assert_eq!(site.routed_to(SECOND).await, [ADDRESS]);
    site.confirm(SECOND).await;
    // A late report from before the address proves nothing.
    site.report(&dpu(FIRST, 0), &before, true).await;
    assert_eq!(site.state().await, "pending");
    site.confirm(FIRST).await;
    assert_eq!(site.state().await, "attached");

    acme.must("DELETE servers/web-2", Value::Null).await;
    assert!(site.routed_to(SECOND).await.is_empty());
    site.give_back_in_vain().await;
    assert_eq!(site.market.operator.call(&format!("DELETE addresses/{ADDRESS}"), Value::Null).await.0, 409);
    assert_eq!(acme.must("POST public-addresses", json!({ "name": "front" })).await["state"], "pending");
    site.give_back_in_vain().await;
    eventually("the address to be free", async || {
        site.confirm(SECOND).await;
        site.take_as_globex().await == "201"
    })
    .await;
    let events = acme.get("audit-events").await.to_string();
    assert!(events.contains("moved public address 198.18.0.7 (front)"), "{events}");
    site.market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_address_of_a_deleted_host_waits_for_an_operator() {
    let site = PublicSite::start(&Database::sqlite(), "blue").await;
    let Market { acme, operator, .. } = &site.market;
    let token = operator.must("POST tokens", json!({ "name": "ada", "role": "operator" })).await;
    let ada = Client { token: token["secret"].as_str().unwrap().to_owned(), ..acme.clone() };
    let release = async || site.market.sitectl(&ada, &format!("address release {ADDRESS}")).await.1;
    assert_eq!(site.attach("web-1").await, "200");
    site.delete_by_force(FIRST).await;
    let printed = release().await;
    assert!(printed.contains("it still belongs to tenant acme"), "{printed}");
    assert_eq!(site.state().await, "detached");

    assert_eq!(site.attach("web-2").await, "200");
    site.delete_by_force(SECOND).await;
    assert_eq!(site.state().await, "pending");
    site.give_back_in_vain().await;
    assert_eq!(release().await.trim(), format!("{ADDRESS} is free"));
    assert_eq!(site.take_as_globex().await, "201");
    site.market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_an_address_needs_is_demanded_and_cannot_be_taken_away() {
    let site = PublicSite::start(&Database::sqlite(), "routed").await;
    let Market { acme, globex, operator, .. } = &site.market;
    let no_group = json!({ "security_group": "" });
    acme.must("PATCH servers/web-2", no_group.clone()).await;
    assert_eq!(site.attach("web-2").await, "409 refused server");
    let primary = dpu(FIRST, 0);
    site.report(&primary, &site.config(&primary).await, false).await;
    assert_eq!(site.attach("web-1").await, "409 refused server");
    site.confirm(FIRST).await;
    assert_eq!(site.attach("web-1").await, "200");

    assert_eq!(acme.refusal("PATCH servers/web-1", no_group.clone()).await, "409 in_use security_group");
    acme.must("PUT vpcs/routed/security-group", json!({ "group": "ssh" })).await;
    acme.must("PATCH servers/web-1", no_group).await;
    for (line, body) in [
        ("PUT vpcs/routed@acme/security-group", json!({ "group": "" })),
        ("PUT vpcs/routed@acme/source-check", json!({ "source_check": false })),
        ("DELETE public-addresses/front", Value::Null),
    ] {
        let answer = operator.send(line, body, &[]).await.text().await.unwrap();
        assert!(answer.contains("in_use") && answer.contains("detach"), "{line}: {answer}");
    }
    let file = std::fs::read_to_string(site.market.site._dir.path().join("site.yaml")).unwrap();
    for (removed, fault) in
        [(POOL, "would be in no pool"), ("leak_default_route_from_underlay: true, ", "is attached in VPC")]
    {
        let plan = operator.must("POST rollout/plan", json!({ "site_file": file.replace(removed, "") })).await;
        assert!(plan["faults"].to_string().contains(fault), "{plan}");
    }

    assert_eq!(each(&globex.get("public-addresses?tenant=acme").await["public_addresses"], "name"), "");
    assert_eq!(globex.refusal(&format!("POST public-addresses/{ADDRESS}/detach"), json!({})).await, "404 not_found");
    let foreign = globex.must("POST servers", json!({ "name": "db", "type": "cpu" })).await;
    let request = json!({ "server": foreign["servers"][0]["id"] });
    assert_eq!(operator.refusal("POST public-addresses/front/attach", request).await, "400 unknown_name server");

    site.report(&primary, &site.config(&primary).await, false).await;
    assert_eq!(site.state().await, "failed");
    site.market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_template_that_loses_an_address_needs_consent_and_is_then_rolled_back() {
    const ANNOUNCEMENT: &str = "bgp address-family ipv4-unicast network {{ route.prefix }}\n";
    let site = PublicSite::start(&Database::sqlite(), "blue").await;
    let operator = &site.market.operator;
    assert_eq!(site.attach("web-1").await, "200");
    site.confirm(FIRST).await;
    let (name, text) = Templates::shipped().find(|(name, _)| *name == "nvue/base.nv.j2").unwrap();
    let file = json!({ "name": name, "text": text.replace(ANNOUNCEMENT, "") });
    let mut rollout = json!({ "templates": { "files": [file] }, "racks": ["r2"] });
    let plan = operator.must("POST rollout/plan", rollout.clone()).await;
    assert!(plan["unasked_losses"].to_string().contains("to the public address"), "{plan}");
    let (_, refusal) = operator.call("POST rollout", rollout.clone()).await;
    assert!(refusal["message"].to_string().contains("--allow-losses"), "{refusal}");

    rollout["allow_losses"] = json!(true);
    operator.must("POST rollout", rollout).await;
    let primary = dpu(FIRST, 0);
    eventually("the rollback", async || {
        site.report(&primary, &site.config(&primary).await, false).await;
        let status = operator.get("rollout").await.to_string();
        status.contains("got worse") && status.contains("would not route its tenant's public addresses")
    })
    .await;
    eventually("the address to work again", async || {
        site.confirm(FIRST).await;
        site.state().await == "attached"
    })
    .await;
    site.market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reach_and_the_plan_know_the_clients_outside() {
    let site = PublicSite::start(&Database::sqlite(), "blue").await;
    let Market { acme, operator, .. } = &site.market;
    let ssh = json!({ "direction": "ingress", "action": "permit", "protocol": "tcp", "destination_ports": "22",
        "source": "198.19.100.0/24" });
    let out = json!({ "direction": "egress", "action": "permit", "protocol": "any" });
    acme.must("PATCH security-groups/ssh", json!({ "add_rules": [ssh, out], "stateful_egress": true })).await;
    assert_eq!(site.attach("web-1").await, "200");
    let token = operator.must("POST tokens", json!({ "name": "ada", "role": "operator" })).await;
    let ada = Client { token: token["secret"].as_str().unwrap().to_owned(), ..acme.clone() };
    let shown = site.market.sitectl(&ada, &format!("host show {ADDRESS}")).await.1;
    assert!(shown.contains(&format!("host-{FIRST} ")), "{shown}");
    for (question, answer) in [
        ("198.19.100.7 web-1 --port tcp/22", "permitted: tcp from 198.19.100.7 port 49152 to 198.18.0.7 port 22"),
        ("198.19.100.7 198.18.0.7 --port tcp/80", "because no rule of security group `ssh"),
        ("192.0.2.7 web-1 --port tcp/22", "denied"),
        ("198.19.100.7 web-2 --port tcp/22", "is not the public address of an instance"),
        ("198.18.0.7 198.19.100.7 --port tcp/443", "permitted: tcp from 198.18.0.7"),
        ("10.64.0.200 web-1", "is neither the address of an instance, nor that of a client outside"),
    ] {
        let printed = site.market.sitectl(&ada, &format!("instance reach {question}")).await.1;
        assert!(printed.contains(answer) && !printed.contains("replies are denied"), "{question}: {printed}");
    }

    let file = std::fs::read_to_string(site.market.site._dir.path().join("site.yaml")).unwrap();
    for (rule, list, line) in [
        ("ingress, action: deny, protocol: tcp, destination_ports: 22", "outside_losses", "tcp/22 from 198.19.100.0"),
        ("ingress, action: deny, protocol: any, source: 128.0.0.0/1", "outside_losses", "outside → public address"),
        ("egress, action: deny, protocol: any, source: 198.18.0.0/24", "outside_losses", "of tenant `acme` → outside"),
        ("ingress, action: permit, protocol: udp, destination_ports: 161", "outside_openings", "udp/161 from"),
        ("ingress, action: deny, protocol: tcp, destination_ports: 23", "outside_losses", "[]"),
    ] {
        let file = file.replace(POOL, &format!("{POOL}  policy_overrides: [{{direction: {rule}}}]\n"));
        let plan = operator.must("POST rollout/plan", json!({ "site_file": file })).await;
        assert!(plan[list].to_string().contains(line), "{rule}: {plan}");
        let other = if list == "outside_losses" { "outside_openings" } else { "outside_losses" };
        assert_eq!(plan[other], json!([]), "{rule}: {plan}");
    }

    acme.must("POST public-addresses/front/detach", json!({})).await;
    let shown = site.market.sitectl(&ada, &format!("host show {ADDRESS}")).await.1;
    assert!(shown.contains("is the public address `front` of tenant `acme`, and is not attached"), "{shown}");
    site.market.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_address_that_was_given_back_is_given_out_last() {
    let pool = "  public_pools: {internet: [198.18.0.0/31, 198.18.0.9/32]}\n";
    let Market { site, acme, operator, .. } = Market::with_pools(&Database::sqlite(), "", pool).await;
    operator.must("PATCH tenants/acme", json!({ "public_address_quota": 3 })).await;
    let take = async |name: &str| acme.must("POST public-addresses", json!({ "name": name })).await["address"].clone();
    assert_eq!([take("a").await, take("b").await], ["198.18.0.0", "198.18.0.1"]);
    for name in ["b", "a"] {
        acme.must(&format!("DELETE public-addresses/{name}"), Value::Null).await;
    }
    assert_eq!([take("c").await, take("d").await, take("e").await], ["198.18.0.9", "198.18.0.1", "198.18.0.0"]);
    site.daemon.stop().await;
}

#[test]
fn a_pool_that_cannot_work_is_refused() {
    for (pools, fault) in [
        ("{a: 198.18.0.0/24, b: [198.18.0.128/25]}", "198.18.0.0/24 of pool `a`"),
        ("{a: 10.180.60.0/28}", "the admin segment"),
        ("{a: 10.7.0.0/24}", "site_fabric_prefixes"),
        ("{a: 203.0.113.0/28}", "may announce"),
        ("{a: 224.0.0.0/24}", "multicast"),
        ("{a: 198.18.0.1/24}", "bits beyond"),
        ("{a: '2001:db8::/64'}", "not IPv4"),
        ("{a: }", "needs a prefix"),
        ("{a b: 198.18.0.0/24}", "a pool's name"),
    ] {
        let text = site_text(1).replace("  domain:", &format!("  public_pools: {pools}\n  domain:"));
        let error = SiteFile::parse_network_and_servers("site.yaml", &text).unwrap_err().to_string();
        assert!(error.contains(fault), "{pools}: {error}");
    }
}
