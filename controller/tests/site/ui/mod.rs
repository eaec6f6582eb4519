//! The web page: what it says, who may see it, and how it does in a real browser. Also the same map in `sitectl`.

mod actions;
mod admission;
mod arrivals;
mod browser;
mod counts;
mod in_browser;
mod on_call;
mod pages;
mod search;
mod sign_in;

use std::fs;

use controller::Config;
use proto::{forge, health, site::PageLoginRequest};
use serde_json::Value;

use crate::{
    costs::large_site,
    support::{Desk, acknowledgement, alert, change_pack, config, copy_pack, dpu, eventually, start},
};

/// All pages that every site has.
const PAGES: [&str; 24] = [
    "fleet",
    "fleet?top=Assigned",
    "attention",
    "hosts",
    "rules",
    "rules/source?file=ready.rhai",
    "instances",
    "dpus",
    "racks",
    "vpcs",
    "security-groups",
    "work",
    "pools",
    "events",
    "certificates",
    "drivers",
    "rollout",
    "firmware",
    "infiniband",
    "arrivals",
    "held-hosts",
    "tenants",
    "wipes",
    "leases",
];

/// Text that would run as a script, end an attribute, and turn the text after it around.
const HOSTILE: &str = "<img/src=x/onerror=alert(1)>\"'\u{202e}$(reboot)";

const SETTINGS: &str = "\
ui_listen = '127.0.0.1:0'
site_name = 'oslo<1>'
instances.fulfilled_by_others = ['os.ipxe', 'os.image', 'os.user_data']";

/// An operator at a controller without certificates, who also reads its page and its metrics.
struct PageReader {
    desk: Desk,
    page: String,
    metrics: String,
    client: reqwest::Client,
}

fn client() -> reqwest::ClientBuilder {
    testbed::install_crypto_provider();
    reqwest::Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none())
}

impl PageReader {
    /// Hosts without BMCs, in racks of forty. Every fourth has failed, the others are Ready.
    async fn start(hosts: usize) -> Self {
        Self::start_with(hosts, |_| {}).await
    }

    async fn start_with(hosts: usize, adjust: fn(&mut Config)) -> Self {
        let dir = testbed::test_dir();
        let metrics = testbed::reserved_address().unwrap();
        let mut config = Config { metrics_listen: Some(metrics), ..config(dir.path(), SETTINGS) };
        adjust(&mut config);
        let (mut text, mut n) = (String::new(), 0_usize);
        for line in large_site(hosts).lines().filter(|line| !line.starts_with("  bmc:")) {
            if line == "  initial_state: Ready" {
                n += 1;
                let state = if n.is_multiple_of(4) { "Failed" } else { "Ready" };
                text += &format!("  initial_state: {state}\n  rack: r{}\n", n / 40);
            } else {
                text += &format!("{line}\n");
            }
        }
        fs::write(
            dir.path().join("site.yaml"),
            if hosts == 0 { text.replace("hosts:\n", "hosts: []\n") } else { text },
        )
        .unwrap();
        let daemon = start(dir.path(), config).await;
        let login = daemon.operators().await.login_to_page(PageLoginRequest {}).await.unwrap().into_inner();
        let (page, metrics) = (format!("http://{}", login.address), format!("http://{metrics}"));
        Self { desk: Desk::at(daemon, dir), page, metrics, client: client().build().unwrap() }
    }

    /// Four hosts: the first has a tenant, an uplink of the second is down, an operator has a report on the third, and
    /// the fourth has failed. Other rules are in a canary on the first two.
    async fn eventful() -> Self {
        let reader = Self::start(4).await;
        for (n, place) in (1..=4).flat_map(|n| [(n, 0), (n, 1)]) {
            reader.report(n, place, (n, place) != (2, 0)).await;
        }
        let pack = reader.desk.dir.path().join("pack");
        copy_pack(&pack);
        change_pack(&pack);
        for line in [
            "vpc create blue --tenant acme --prefix 10.20.0.0/24".to_owned(),
            "instance create --host host-1 --vpc blue --name web".to_owned(),
            format!(
                "health insert host-3 --source it's --probe BgpStats --classification PreventAllocations --message {HOSTILE} --reason {HOSTILE}"
            ),
            format!(
                "rules apply {} --canary --selector name=host-1|host-2 --for 1h --yes --force --reason wording",
                pack.display()
            ),
        ] {
            reader.desk.printed(&line).await;
        }
        eventually("the hosts to be counted", async || {
            let fleet = reader.json("fleet").await;
            fleet["total"]["troubles"]["withheld"] == 2
                && fleet["states"]["Assigned/WaitingForNetworkConfig"]["hosts"] == 1
        })
        .await;
        reader
    }

    /// A DPU runs what it should, with two uplinks. The certificate of a primary DPU expires in three days.
    async fn report(&self, n: usize, place: usize, is_p0_up: bool) {
        let (mut forge, id) = (self.desk.controller.forge().await, dpu(n, place));
        let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&id).into()) };
        let mut status = acknowledgement(&id, forge.get_managed_host_network_config(request).await.unwrap().get_ref());
        let up = |id: &str, target: Option<&str>| health::HealthProbeSuccess {
            id: id.into(),
            target: target.map(Into::into),
        };
        let report = status.dpu_health.as_mut().unwrap();
        report.successes = vec![up("BgpPeeringTor", Some("p1_if")), up("DhcpServer", None)];
        match is_p0_up {
            true => report.successes.push(up("BgpPeeringTor", Some("p0_if"))),
            false => report.alerts.push(alert("BgpPeeringTor", "p0_if", &["PreventAllocations"])),
        }
        let days_left = if place == 0 { 3 } else { 30 };
        status.client_certificate_expiry_unix_epoch_secs =
            Some(crate::support::now().as_secs().cast_signed() + days_left * 86_400);
        forge.record_dpu_network_status(status).await.unwrap();
    }

    async fn get(&self, page: &str) -> (u16, String) {
        let response = self.client.get(format!("{}/{page}", self.page)).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    /// Checks that a page has these words.
    async fn says(&self, page: &str, words: &str) {
        let (_, text) = self.get(page).await;
        assert!(text.contains(words), "{page} lacks {words}: {text}");
    }

    async fn json(&self, page: &str) -> Value {
        let (path, filters) = page.split_once('?').unwrap_or((page, ""));
        let (status, text) = self.get(&format!("{path}.json?{filters}")).await;
        assert_eq!(status, 200, "{page}: {text}");
        serde_json::from_str(&text).unwrap()
    }

    async fn metric(&self, name: &str) -> u64 {
        let text = self.client.get(format!("{}/metrics", self.metrics)).send().await.unwrap().text().await.unwrap();
        text.lines().find_map(|line| line.strip_prefix(&format!("site_controller_{name} "))).unwrap().parse().unwrap()
    }
}
