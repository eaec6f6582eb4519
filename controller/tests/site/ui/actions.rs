//! The forms by which an operator changes a host, on a site that asks for certificates.

use std::{fs, net::SocketAddr};

use controller::Config;
use proto::forge::{self, forge_client::ForgeClient};
use reqwest::Client;
use serde_json::Value;
use testbed::{BMC_PASSWORD, BMC_USER, BmcFaults, SimBmc};

use crate::{
    access::tokens::{browser, sitectl},
    support::{DPUS, Guarded, Signer, acknowledgement, config, dpu, eventually, refused, site_text, start, write_tls},
};

/// A site of one host with a BMC, whose page has a login.
pub(super) struct OnCallSite {
    pub(super) site: Guarded,
    pub(super) bmc: SimBmc,
    pub(super) page: String,
    operator: Client,
}

/// Returns the address at which browsers reach a page that listens here.
pub(super) fn page_url(address: SocketAddr) -> String {
    format!("https://localhost:{}", address.port())
}

impl OnCallSite {
    async fn with_actions() -> Self {
        Self::start(testbed::reserved_address().unwrap(), "ui_actions = true", |_| {}).await
    }

    pub(super) async fn start(address: SocketAddr, settings: &str, adjust: impl FnOnce(&mut Config)) -> Self {
        let dir = testbed::test_dir();
        let ca = Signer::new("site-ca");
        let tls = write_tls(dir.path(), &ca);
        let pair = ca.unit("operators");
        fs::write(dir.path().join("operator.pem"), &pair.0).unwrap();
        fs::write(dir.path().join("operator.key"), &pair.1).unwrap();
        fs::write(dir.path().join("client-secret"), "\u{feff}a secret: 100% +\r\n").unwrap();
        let mut config = config(dir.path(), &format!("ui_listen = '{address}'\n{settings}\n{tls}"));
        adjust(&mut config);

        let bmc = SimBmc::start(BmcFaults { terse: true, ..BmcFaults::default() }).await.unwrap();
        let url = bmc.url();
        let own_bmc =
            format!("  bmc: {{url: '{url}', vendor: generic, username: {BMC_USER}, password: '{BMC_PASSWORD}'}}");
        let text = site_text(1);
        let lines = text.lines().map(|line| if line.starts_with("  bmc:") { &own_bmc } else { line });
        fs::write(dir.path().join("site.yaml"), Vec::from_iter(lines).join("\n")).unwrap();

        let site = Guarded { ca, daemon: start(dir.path(), config).await, _dir: dir };
        let mut forge = ForgeClient::new(site.channel(Some(&pair)));
        for id in (0..DPUS).map(|place| dpu(1, place)) {
            let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&id).into()) };
            let wanted = forge.get_managed_host_network_config(request).await.unwrap();
            forge.record_dpu_network_status(acknowledgement(&id, wanted.get_ref())).await.unwrap();
        }
        Self { operator: browser(&site, Some(&pair)), site, bmc, page: page_url(address) }
    }

    /// Returns the site after a restore of its database, which has paused it.
    async fn after_restore(mut self) -> Self {
        let dir = self.site._dir.path();
        self.site.daemon.stop().await;
        let config = Config::read(&dir.join("config.toml")).unwrap();
        ::store::restore_external(&config, None, "ada", "").await.unwrap();
        self.site.daemon = start(dir, config).await;
        self
    }

    /// Runs `sitectl` as an operator, and returns what it has printed.
    pub(super) async fn must(&self, line: &str) -> String {
        let url = format!("https://{}", self.site.daemon.address.replace("127.0.0.1", "localhost"));
        let variables = [
            ("SITECTL_CONTROLLER", url.as_str()),
            ("SITECTL_CA", "ca.pem"),
            ("SITECTL_CERT", "operator.pem"),
            ("SITECTL_KEY", "operator.key"),
        ];
        let (code, printed, complaint) = sitectl(self.site._dir.path(), &variables, line).await;
        assert_eq!(code, 0, "{line}: {complaint}");
        printed
    }

    pub(super) async fn rent(&self) {
        self.must("vpc create blue --tenant acme --prefix 10.20.0.0/24").await;
        self.must("instance create --host host-1 --vpc blue --name db").await;
    }

    /// Returns the audit events of the host that have this reason.
    pub(super) async fn acts(&self, reason: &str) -> Vec<Value> {
        let detail: Value = serde_json::from_str(&self.must("host show host-1 -o json").await).unwrap();
        let acts = detail["acts"].as_array().unwrap().iter();
        acts.filter(|act| act["reason"] == reason).cloned().collect()
    }

    async fn get(&self, visitor: &Client, path: &str) -> (u16, String) {
        let response = visitor.get(format!("{}/{path}", self.page)).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    /// Opens a form as the operator, and returns the field with its secret.
    async fn open(&self, action: &str) -> String {
        let (status, page) = self.get(&self.operator, &format!("act?host=host-1&do={action}")).await;
        assert_eq!(status, 200, "{page}");
        format!("form={}", &page.split_once(r#"name="form" value=""#).unwrap().1[..64])
    }

    async fn send_as(&self, visitor: &Client, from: &str, fields: String) -> (u16, String) {
        let request = visitor.post(format!("{}/act", self.page)).header("sec-fetch-site", from);
        let response = request.body(fields).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    /// Sends a form as the operator, and checks the answer.
    async fn send(&self, fields: String, status: u16, words: &str) {
        let (seen, page) = self.send_as(&self.operator, "same-origin", fields).await;
        assert!(seen == status && page.contains(words), "{seen} without {words}: {page}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_power_off_names_its_tenant_needs_a_second_step_and_acts_once() {
    let site = OnCallSite::with_actions().await;
    site.rent().await;
    assert!(site.get(&site.operator, "hosts/host-1").await.1.contains("/act?host=host-1&amp;do=power_off"));
    let form = site.open("power_off").await;
    site.send(format!("{form}&reason=+&agreed=true"), 400, "Give a reason").await;
    site.send(format!("{form}&reason=%3Cb%3E&agreed=true"), 200, "Your reason: &lt;b&gt;").await;
    site.send(format!("{form}&reason=wet"), 200, "of the tenant acme at once").await;
    assert_eq!((site.acts("wet").await.len(), site.bmc.is_off()), (0, false));

    let agree = async || site.send(format!("{form}&reason=wet&agreed=true"), 200, "is requested for host-1").await;
    tokio::join!(agree(), agree());
    eventually("the host to be off", async || site.bmc.is_off()).await;
    site.must("host power host-1 on --force --reason dry").await;
    site.send(format!("{form}&reason=wet&agreed=true"), 200, "has done nothing now").await;
    let acts = site.acts("wet").await;
    assert_eq!((acts.len(), site.bmc.is_off()), (1, false), "{acts:?}");
    assert_eq!(acts[0]["author"], site.acts("dry").await[0]["author"]);
    site.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_site_names_a_possible_tenant_and_turns_its_host_off() {
    let site = OnCallSite::with_actions().await.after_restore().await;
    let form = site.open("power_off").await;
    site.send(format!("{form}&reason=wet"), 200, "may have a tenant").await;
    assert!(!site.bmc.is_off());
    site.send(format!("{form}&reason=wet&agreed=true"), 200, "is requested for host-1").await;
    eventually("the host to be off", async || site.bmc.is_off()).await;
    site.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_form_that_is_out_of_date_does_nothing() {
    let site = OnCallSite::with_actions().await;
    let for_free_host = site.open("power_off").await;
    site.rent().await;
    site.send(format!("{for_free_host}&reason=late"), 409, "has changed since").await;

    site.send(format!("{}&reason=fan", site.open("cordon").await), 200, "host-1 is out of service").await;
    assert!(site.get(&site.operator, "hosts?alert=maintenance").await.1.contains("host-1"));
    assert!(!site.get(&site.operator, "hosts?alert=Leak").await.1.contains("/hosts/host-1"));
    let for_first_cordon = site.open("uncordon").await;
    site.must("host cordon host-1 --reason open-chassis").await;
    site.send(format!("{for_first_cordon}&reason=late"), 409, "has changed since").await;

    let before_power_off = site.open("power_on").await;
    site.send(format!("{before_power_off}&reason=late"), 200, "This can start").await;
    site.must("host power host-1 off --force --reason open-chassis").await;
    site.send(format!("{before_power_off}&reason=late&agreed=true"), 409, "has changed since").await;
    assert_eq!((site.acts("late").await.len(), site.bmc.is_off()), (0, true));

    site.send(format!("{}&reason=done", site.open("uncordon").await), 200, "host-1").await;
    assert_eq!(site.acts("done").await.len(), 1);
    assert!(!site.get(&site.operator, "hosts/host-1").await.1.contains("do=retry"));
    let retry = site.open("retry").await;
    site.send(format!("{retry}&reason=again"), 200, "can restart").await;
    site.send(format!("{retry}&reason=again&agreed=true"), 409, "no recorded failure").await;

    let before_deletion = site.open("power_on").await;
    site.send(format!("{before_deletion}&reason=late"), 200, "This can start").await;
    site.must("instance delete db --yes").await;
    site.send(format!("{before_deletion}&reason=late&agreed=true"), 409, "has changed since").await;
    site.send(format!("{}&reason=now", site.open("power_on").await), 200, "acme has deleted its instance").await;
    site.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_operator_passes_the_step_at_which_a_host_waits() {
    let rules = testbed::workspace().join("rules/examples/approval");
    let address = testbed::reserved_address().unwrap();
    let site = OnCallSite::start(address, "ui_actions = true", |config| config.rules = Some(rules)).await;
    assert_eq!(site.get(&site.operator, "act?host=host-1&do=pass_step&step=approval").await.0, 404);
    site.rent().await;
    let is_offered = async || site.get(&site.operator, "hosts/host-1").await.1.contains("Pass the step approval");
    eventually("the host to wait at the step", is_offered).await;
    let form = site.open("pass_step&step=approval").await;
    site.send(format!("{form}&reason=paid"), 200, "host-1 has passed").await;
    assert_eq!(site.acts("paid").await.len(), 1);
    // The evaluation that ends the step writes its journal line before its counter, and in between the step still waits.
    eventually("the host to leave the step", async || !is_offered().await).await;
    site.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_operator_who_has_opened_a_form_can_send_it_and_only_from_its_page() {
    let site = OnCallSite::with_actions().await;
    let fields = format!("{}&reason=forged", site.open("cordon").await);
    let with = |unit| browser(&site.site, Some(&site.site.ca.unit(unit)));
    let mut colleague = rcgen::CertificateParams::default();
    colleague.distinguished_name.push(rcgen::DnType::OrganizationalUnitName, "operators");
    colleague.distinguished_name.push(rcgen::DnType::CommonName, "colleague");
    let colleague = browser(&site.site, Some(&site.site.ca.sign(&colleague)));
    for (visitor, from, fields, words) in [
        (&site.operator, "cross-site", fields.clone(), "another site"),
        (&site.operator, "same-site", fields.clone(), "another site"),
        (&site.operator, "same-origin", format!("form={}&reason=forged", "0".repeat(64)), "is not yours"),
        (&site.operator, "same-origin", "do=cordon&host=host-1&reason=forged".to_owned(), "is not yours"),
        (&colleague, "same-origin", fields.clone(), "is not yours"),
        (&with("viewers"), "same-origin", fields.clone(), "Only an operator"),
        (&with("tenants"), "same-origin", fields.clone(), "or a login"),
        (&browser(&site.site, None), "same-origin", fields.clone(), "or a login"),
    ] {
        let (status, page) = site.send_as(visitor, from, fields).await;
        assert!(status == 403 && page.contains(words), "{status} without {words}: {page}");
    }
    site.send(format!("{fields}{}", "x".repeat(20_000)), 400, "too long").await;
    assert_eq!(site.acts("forged").await.len(), 0);
    let (status, page) = site.get(&with("viewers"), "hosts/host-1").await;
    assert!(status == 200 && !page.contains("/act?"), "{page}");
    assert_eq!(site.get(&with("viewers"), "act?host=host-1&do=cordon").await.0, 403);
    site.site.daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn actions_need_their_setting_and_a_login() {
    let site = OnCallSite::start(testbed::reserved_address().unwrap(), "", |_| {}).await;
    assert!(!site.get(&site.operator, "hosts/host-1").await.1.contains("/act?"));
    let (status, page) = site.get(&site.operator, "act?host=host-1&do=cordon").await;
    assert!(status == 403 && page.contains("ui_actions"), "{page}");
    site.site.daemon.stop().await;

    let dir = testbed::test_dir();
    let refusal = refused(config(dir.path(), "ui_listen = '127.0.0.1:0'\nui_actions = true")).await;
    assert!(refusal.starts_with("ui_actions: needs ui_listen and tls.client_ca"), "{refusal}");
}
