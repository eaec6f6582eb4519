//! Every entrance asks the table of claims, and walls round the site's machines come by rollouts.

use app::{
    network::{check_configured_claims, note_configured_claims},
    ops::{Caller, Role},
    rollout::Started,
};
use controller::{SiteFile, Timestamp, store::Virtualization};
use fleet::network::{Claim, Holder};
use ipnet::IpNet;
use proto::{
    site::{self, site_server::Site as _},
    tenants::CreateTenantRequest,
};
use tonic::{Request, Status};

use super::{LINKS, Rolling, edited, network_of, request, vpc};
use crate::support::{Database, TENANT, allocation, for_virtual, interface, site_text};

const DNS: &str = "services: [{name: dns, address: 10.180.61.53, ports: 53}]";
const ANYCAST: &str = "anycast_site_prefixes: [10.50.0.0/16]";
const GLOBAL_VNI: (&str, &str) = ("asn: 65100", "asn: 65100\n    site_global_vpc_vni: 20000");

/// Returns the site file with more keys of `network`.
fn file_with(lines: &[&str]) -> String {
    edited(("domain:", &format!("{}\n  domain:", lines.join("\n  "))))
}

fn rollout_of(file: String) -> site::RolloutRequest {
    site::RolloutRequest { site_file: Some(file), allow_openings: true, ..Default::default() }
}

impl Rolling {
    /// Lists an expected host, and returns the warnings. No discovery runs, so nothing calls its BMC.
    async fn expect_bmc(&self, name: &str, address: &str) -> Result<String, Status> {
        let text = format!("hosts: [{{name: {name}, serial: S{name}, bmc: {{url: 'https://{address}'}}}}]");
        let hosts = SiteFile::parse("hosts.yaml", &text).unwrap().hosts;
        let added = self.operators.add_hosts(Request::new(site::AddHostsRequest { hosts })).await?;
        Ok(added.into_inner().warnings.join("\n"))
    }

    async fn findings(&self) -> Vec<String> {
        let found = self.operators.check_claims(Request::new(site::CheckClaimsRequest {})).await.unwrap().into_inner();
        found.findings.iter().map(|finding| format!("{}: {}", finding.message, finding.remedy)).collect()
    }

    async fn holders_of(&self, resource: &str) -> Vec<String> {
        let request = site::ListClaimsRequest { resource: resource.to_owned(), ..Default::default() };
        let listed = self.operators.list_claims(Request::new(request)).await.unwrap().into_inner();
        listed.claims.into_iter().map(|claim| claim.holder).collect()
    }

    async fn refusal_of_vpc(&self, prefix: &str) -> String {
        self.operators.create_vpc(Request::new(vpc("new", prefix))).await.unwrap_err().message().to_owned()
    }

    async fn give_block(&self, block: &str) -> Result<(), String> {
        let request = CreateTenantRequest { name: "globex".into(), blocks: vec![block.into()], ..Default::default() };
        let created = self.app.operations().create_tenant_detailed(&Caller::new(Role::Operator, None), request).await;
        created.map(drop).map_err(|error| error.to_string())
    }

    fn denied(&self) -> Vec<String> {
        self.app.rollouts().network().unwrap().deny_prefixes.iter().map(ToString::to_string).collect()
    }

    /// Runs one pass of the driver `claims`.
    async fn watch_claims(&self) {
        use app::drivers::Driver as _;
        app::ClaimWatch::new(self.app.operations()).pass().await.unwrap();
    }
}

#[tokio::test]
async fn settings_cannot_take_what_has_a_holder() {
    let site = Rolling::start(2).await;
    let green = site.vpc_of(Virtualization::Fnn, "green", &["10.21.0.0/24"]).await.vni;
    site.expect_bmc("spare", "10.30.0.9").await.unwrap();
    site.give_block("10.40.0.0/16").await.unwrap();
    let management: IpNet = "10.60.0.0/22".parse().unwrap();
    site.app.rollouts().set_configured_claims(vec![Claim::new(management, Holder::Management)]);
    let anycast = |prefix: &str| file_with(&[DNS, &format!("anycast_site_prefixes: [{prefix}]")]);
    let profile = |key: &str| file_with(&[DNS]).replace("route_target_imports: ['65001:7']", key);
    for (file, fault) in [
        (anycast("10.180.61.48/28"), "would let hosts announce 10.180.61.53 of service `dns`"),
        (anycast("192.0.2.7/32"), "192.0.2.0/24 of VPC `blue`"),
        (anycast("10.30.0.0/24"), "10.30.0.9 of the BMC of spare"),
        (anycast("10.40.1.0/24"), "the block 10.40.0.0/16 of tenant `globex`"),
        (anycast("10.60.0.0/16"), "the management network 10.60.0.0/22"),
        (anycast("10.180.63.0/28"), "fnn.vrf_loopback_prefix 10.180.63.0/24"),
        (profile("allowed_anycast_prefixes: [10.180.61.53/32]"), "of service `dns`"),
        (profile("allowed_anycast_prefixes: [10.21.0.0/16]"), "of VPC `green`"),
        (profile(&format!("route_targets_on_exports: ['7:{green}']")), "is the VNI of VPC `green`"),
        (profile(&format!("route_target_imports: ['0:{green}']")), "is that of VPC `green`"),
        (edited(("10.180.63.0/24", "10.30.0.0/24")), "of the BMC of spare"),
    ] {
        let refusal = site.apply(rollout_of(file)).await.expect_err(fault);
        assert!(refusal.message().contains(fault), "{fault}: {refusal}");
    }
    assert_eq!(site.holders_of("10.30.0.0/16").await, ["the BMC of spare"]);
    assert_eq!(site.holders_of(&green.to_string()).await, ["VPC `green`"]);
    assert!(site.refusal_of_vpc("10.30.0.0/24").await.ends_with("the BMC of spare"));
    for address in ["192.0.2.200", "10.40.0.9"] {
        assert!(site.expect_bmc("other", address).await.unwrap_err().message().contains("a tenant's host"));
    }
}

#[tokio::test]
async fn nothing_enters_the_anycast_prefixes_during_their_rollout_or_after_it() {
    let site = Rolling::start(2).await;
    site.apply(rollout_of(file_with(&[ANYCAST]))).await.unwrap();
    for state in ["running", "done"] {
        assert_eq!(site.status().await.state, state);
        let of_vpc = site.refusal_of_vpc("10.50.1.0/24").await;
        let of_block = site.give_block("10.48.0.0/12").await.unwrap_err();
        let of_sheet = site.expect_bmc("spare", "10.50.0.9").await.unwrap_err().to_string();
        for refusal in [of_vpc, of_block, of_sheet] {
            assert!(refusal.contains("anycast_site_prefixes"), "{state}: {refusal}");
        }
        site.finish().await;
    }
}

#[tokio::test]
async fn a_stored_overlap_is_a_finding_that_holds_nothing_back() {
    let file = file_with(&[ANYCAST]);
    let (site, _) = Rolling::open(Database::sqlite(), 0, &file, 240.0).await;
    // An earlier release did not compare a VPC with the anycast prefixes.
    let unaware = network_of(&site_text(0));
    let prefixes = ["10.50.1.0/24".parse().unwrap()];
    site.write(async |tx| {
        app::network::create_vpc(tx, &unaware, "old", TENANT, Virtualization::Etv, &prefixes, Timestamp::now())
            .await
            .unwrap();
    })
    .await;
    let (site, _) = site.restart(&file).await;
    for (anycast, findings) in [("10.50.0.0/16", 1), ("10.50.1.0/25", 1), ("10.50.2.0/24", 0)] {
        site.apply(rollout_of(file.replace("10.50.0.0/16", anycast).replace(LINKS.0, LINKS.1))).await.unwrap();
        site.finish().await;
        let found = site.findings().await;
        assert!(found.len() == findings && found.iter().all(|line| line.contains("VPC `old`")), "{found:?}");
    }

    let network = network_of(&file);
    let server = |address: &str| Vec::from_iter(Claim::of_server("boot.url", address.parse().unwrap(), None));
    for _ in ["the upgrade", "a later start"] {
        check_configured_claims(&site.store, &network, &server("10.50.9.1")).await.unwrap();
        note_configured_claims(&site.store, &server("10.50.9.1")).await.unwrap();
    }
    let refusal = check_configured_claims(&site.store, &network, &server("10.50.9.2")).await.unwrap_err().to_string();
    assert!(refusal.ends_with("would let hosts announce 10.50.9.2 of boot.url"), "{refusal}");
}

#[tokio::test]
async fn two_vrfs_of_a_dpu_never_get_the_global_vni() {
    let site = Rolling::start(3).await;
    let green = site.vpc_of(Virtualization::Fnn, "green", &["10.21.0.0/24"]).await;
    let teal = site.vpc_of(Virtualization::Fnn, "teal", &["10.22.0.0/24"]).await;
    let in_both = || allocation(3, vec![interface(&green.prefixes[0]), for_virtual(0, interface(&teal.prefixes[0]))]);
    site.apply(request(GLOBAL_VNI)).await.unwrap();
    site.finish().await;
    let refusal = site.allocate(in_both()).await.unwrap_err();
    assert!(refusal.message().contains("both would get `site_global_vpc_vni`"), "{refusal}");

    site.apply(rollout_of(site_text(0))).await.unwrap();
    site.finish().await;
    site.allocate(in_both()).await.unwrap();
    let refusal = site.apply(request(GLOBAL_VNI)).await.unwrap_err();
    assert!(refusal.message().contains("VPCs `green` and `teal` both get 20000"), "{refusal}");
}

#[tokio::test]
async fn an_open_bmc_is_a_finding_until_its_wall_is_rolled_out() {
    let site = Rolling::start(2).await;
    let finding = "tenants can reach the BMC at 172.16.5.9: `sitectl rollout apply --walls` closes 172.16.5.0/24";
    assert_eq!(site.expect_bmc("spare", "172.16.5.9").await.unwrap(), finding);
    site.watch_claims().await;
    assert_eq!(site.findings().await, [finding]);
    site.apply(site::RolloutRequest { renew_walls: true, ..Default::default() }).await.unwrap();
    site.finish().await;

    let (site, started) = site.restart(&site_text(0)).await;
    assert!(matches!(started, Started::AsBefore), "{started:?}");
    site.apply(request(LINKS)).await.unwrap();
    site.finish().await;
    assert_eq!(site.denied(), ["172.16.5.0/24"]);
    assert_eq!(site.expect_bmc("next", "172.16.5.10").await.unwrap(), "");
    assert_eq!(site.findings().await, [""; 0]);
    assert!(site.refusal_of_vpc("172.16.5.128/25").await.contains("the wall"));

    let mut hosts = crate::support::new_hosts(2);
    hosts[1].bmc.url = "https://172.16.9.9:8443".into();
    site.add(&hosts).await;
    assert_eq!(site.findings().await, [finding.replace("172.16.5", "172.16.9")]);
    let refusal = site.apply(rollout_of(file_with(&["anycast_site_prefixes: [172.16.9.0/24]"]))).await.unwrap_err();
    assert!(refusal.message().ends_with("172.16.9.9 of the BMC of host-2"), "{refusal}");
}

#[tokio::test]
async fn a_new_site_tries_each_wall_once_by_itself() {
    let site = Rolling::start(2).await;
    site.apply(rollout_of(file_with(&[DNS]))).await.unwrap();
    site.finish().await;
    site.expect_bmc("mistyped", "172.61.5.9").await.unwrap();
    site.watch_claims().await;
    assert_eq!(site.status().await.state, "running");
    let back_to = |to| Request::new(site::RevertRolloutRequest { to, ..Default::default() });
    let refusal = site.operators.revert_rollout(back_to(None)).await.unwrap_err();
    assert!(refusal.message().contains("`--to 1` undoes rollout 2"), "{refusal}");
    assert!(refusal.message().ends_with("`--to 2` undoes only the wall"), "{refusal}");
    site.operators.revert_rollout(back_to(Some(2))).await.unwrap();
    site.prove_stage().await;
    site.watch_claims().await;
    assert_eq!(site.status().await.state, "rolled_back");

    site.expect_bmc("spare", "172.16.5.9").await.unwrap();
    site.watch_claims().await;
    site.finish().await;
    assert_eq!(site.denied(), ["172.16.5.0/24"]);
    assert_eq!(site.findings().await.len(), 1);
}

#[test]
fn a_wall_spares_what_tenants_hold_or_need() {
    let dns = "services: [{name: dns, address: 172.16.0.53, ports: 53}]";
    for (setting, bmcs, walls, findings) in [
        (DNS, "10.1.1.1 127.0.0.1", "", 0),
        (DNS, "172.16.0.1 172.16.0.2 172.16.1.1 fd00::9", "172.16.0.0/23 fd00::/64", 3),
        ("vpc_isolation: open", "10.1.1.1", "10.1.1.0/24", 1),
        ("anycast_site_prefixes: [172.16.0.128/28]", "172.16.0.1", "172.16.0.0/25", 1),
        ("boot_url: http://172.16.0.80/boot.efi", "172.16.0.1", "172.16.0.0/26", 2),
        (dns, "", "172.16.0.53/32", 1),
        ("services: [{name: mirror, address: 172.16.0.53}]", "", "", 0),
        ("services: [{name: lab, address: 10.1.0.0/16}]", "10.1.1.1", "", 1),
    ] {
        let network = network_of(&file_with(&[setting]));
        let bmcs = bmcs.split_whitespace().map(|address| address.parse().unwrap()).collect();
        let exposures = network.exposures(&network.claims(), bmcs);
        let found = Vec::from_iter(fleet::network::walls_for(&exposures).iter().map(ToString::to_string));
        assert_eq!(found.join(" "), walls, "{setting}");
        assert_eq!(exposures.len(), findings, "{setting}: {exposures:?}");
    }
}
