//! Passwords are where they belong and nowhere else: a whole life of hosts with words that can be found again, and then a
//! look at everything that was printed, stored and answered.

use std::{
    fs,
    path::Path,
    process::{Child, Command, Stdio},
};

use proto::{
    forge,
    site::{self, site_client::SiteClient},
};
use testbed::{BMC_USER, VendorBmc};
use tonic::transport::{Channel, Endpoint};

use crate::support::{acknowledgement, dpu, eventually, host, shipped_pack, site_text};

const LOGIN: &str = "canary-Zq7-login";
const UEFI: &str = "canary-Zq7-uefi";
const DATABASE: &str = "canary-Zq7-database";

/// What a Dell host boots over.
const NIC: &str =
    "/redfish/v1/Chassis/System.Embedded.1/NetworkAdapters/NIC.Slot.5/NetworkDeviceFunctions/NIC.Slot.5-1";

/// The real program, all of whose words are in a file.
struct Program {
    child: Child,
    operators: SiteClient<Channel>,
    agents: forge::forge_client::ForgeClient<Channel>,
    url: String,
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn controller(dir: &Path, log: &str) -> Command {
    let log = fs::File::create(dir.join(log)).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_site-controller"));
    command.current_dir(dir).args(["--config", "config.toml", "--new-site"]);
    command.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
    command
}

/// Two hosts with BMCs, the first with a DPU, whose passwords stand elsewhere.
fn write_site(dir: &Path, bmcs: &[VendorBmc]) {
    let network = site_text(0);
    let host = |n: usize, dpus: &str| {
        format!(
            "- name: host-{n}\n  machine_id: {}\n  mac: '9c:63:c0:a1:b2:c{}'\n  oob_macs: []\n  initial_state: \
             HostInit/EnableIpmiOverLan\n  bmc: {{url: '{}', mac: '02:00:00:00:0{n}:01'}}\n  dpus: {dpus}\n",
            host(n),
            n + 2,
            bmcs[n - 1].url()
        )
    };
    let with_dpu = format!("[{{machine_id: {}}}]", dpu(2, 0));
    let login =
        format!("bmc: {{username: {BMC_USER}, password_command: [sh, -c, 'echo {LOGIN}; echo {LOGIN} >&2']}}\n");
    let text = [login, network, host(1, "[]"), host(2, &with_dpu)].concat();
    fs::write(dir.join("site.yaml"), text).unwrap();
    fs::write(dir.join("uefi-password"), UEFI).unwrap();
    let config = format!(
        "listen = '127.0.0.1:0'\nmetrics_listen = '127.0.0.1:0'\ndatabase = 'sqlite:site.db'\nrules = '{}'\n\
         site_file = 'site.yaml'\naddress_file = 'address'\n[timing]\nsweep_secs = 0.2\n[log]\nfilter = 'trace'\n[bmc]\n\
         uefi_password_file = 'uefi-password'\n[rule_timeouts]\npower_down_wait = 0\nuefi_boot_wait = 0\ndpu_wait_time = 0\n\
         [site]\nattestation = false\nbom_validation = false\ndpf = false\ninfiniband = false\nnvlink = false\nspdm = false\n\
         supernics = false\nhardware_health = 'disabled'\n",
        shipped_pack().display()
    );
    fs::write(dir.join("config.toml"), config).unwrap();
}

impl Program {
    async fn start(dir: &Path) -> Self {
        let child = controller(dir, "log").spawn().unwrap();
        eventually("the controller to say its address", async || dir.join("address").exists()).await;
        let url = format!("http://{}", fs::read_to_string(dir.join("address")).unwrap().trim());
        let channel = Endpoint::from_shared(url.clone()).unwrap().connect().await.unwrap();
        let (operators, agents) = (SiteClient::new(channel.clone()), forge::forge_client::ForgeClient::new(channel));
        Self { child, operators, agents, url }
    }

    async fn state(&mut self, host: &str) -> String {
        let detail = self.operators.get_host(site::HostRef { host: host.into() }).await.unwrap().into_inner();
        detail.summary.unwrap().state
    }

    async fn event(&mut self, host: &str, kind: &str, arguments: &[(&str, &str)]) {
        let arguments = arguments.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let event = site::HostEvent { host: host.into(), kind: kind.into(), arguments };
        self.operators.report_host_event(event).await.unwrap();
    }

    /// Plays discovery image, DPU and services until a host is in a state.
    async fn until(&mut self, host: &str, wanted: &str) {
        let mut last = String::new();
        for _ in 0..600 {
            last = self.state(host).await;
            match last.as_str() {
                state if state == wanted => return,
                "HostInit/WaitingForDiscovery" | "BomValidating/UpdatingInventory" => {
                    self.event(host, "discovered", &[]).await
                }
                "HostInit/Discovered" | "Assigned/BootingWithDiscoveryImage" => self.event(host, "rebooted", &[]).await,
                "WaitingForCleanup/HostCleanup" => {
                    // It is refused if the host has not moved on since the last one.
                    let cleaned = site::HostEvent { host: host.into(), kind: "cleaned".into(), ..Default::default() };
                    let _ = self.operators.report_host_event(cleaned).await;
                }
                "Decommissioning/WaitingForBmcDhcpAcknowledgement" => {
                    self.event(host, "dhcp_suppressed", &[("mac", "02:00:00:00:01:01")]).await;
                }
                _ => {}
            }
            for order in self.operators.list_work(site::ListWorkRequest::default()).await.unwrap().into_inner().orders {
                if !order.action.starts_with("scout.") {
                    self.event(&order.host, "work_done", &[("action", &order.action)]).await;
                }
            }
            if host == "host-2" {
                self.acknowledge().await;
            }
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
        panic!("{host} is in {last}, not in {wanted}");
    }

    async fn acknowledge(&mut self) {
        let id = dpu(2, 0);
        let request = forge::ManagedHostNetworkConfigRequest { dpu_machine_id: Some((&id).into()) };
        let config = self.agents.get_managed_host_network_config(request).await.unwrap().into_inner();
        self.agents.record_dpu_network_status(acknowledgement(&id, &config)).await.unwrap();
    }

    /// What `sitectl` answers to this.
    fn sitectl(&self, line: &str) -> Vec<u8> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        let output = command.env("SITECTL_CONTROLLER", &self.url).args(line.split(' ')).output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    }
}

/// A login as it goes over the wire.
fn as_header(password: &str) -> String {
    let request = reqwest::Client::new().get("http://127.0.0.1").basic_auth(BMC_USER, Some(password));
    let header = request.build().unwrap().headers()["authorization"].to_str().unwrap().to_owned();
    header.trim_start_matches("Basic ").to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_password_is_printed_stored_or_answered() {
    // The program has its own; this is for the client here.
    testbed::install_crypto_provider();
    let dir = testbed::test_dir();
    let dir = dir.path();
    let bmcs = [VendorBmc::start("dell").await.unwrap(), VendorBmc::start("dell").await.unwrap()];
    bmcs.iter().for_each(|bmc| bmc.set_login(BMC_USER, LOGIN));
    bmcs[1].set_property(NIC, "/Ethernet/MACAddress", "9C:63:C0:A1:B2:C4");
    write_site(dir, &bmcs);
    let mut site = Program::start(dir).await;

    // The second host is lent, comes back, and its BMC gets another password.
    site.until("host-2", "Ready").await;
    site.sitectl("vpc create blue --tenant acme --prefix 10.20.0.0/24");
    site.sitectl("instance create --host host-2 --vpc blue --name web");
    site.until("host-2", "Assigned/Ready").await;
    assert_eq!(bmcs[1].uefi_password(), UEFI);
    site.sitectl("instance delete web");
    site.until("host-2", "Ready").await;
    site.event("host-2", "credentials.bmc", &[("value", "due")]).await;
    eventually("a new password", async || bmcs[1].password() != LOGIN).await;
    site.until("host-2", "Ready").await;
    site.event("host-2", "credentials.host_uefi", &[("value", "due")]).await;
    eventually("a new UEFI password", async || bmcs[1].uefi_password() != UEFI).await;
    site.until("host-2", "Ready").await;
    // The first one leaves for good.
    site.until("host-1", "Ready").await;
    site.sitectl("host request host-1 decommission --yes");
    site.until("host-1", "Decommissioning/Decommissioned").await;

    let mut seen: Vec<(String, Vec<u8>)> = Vec::new();
    for line in [
        "host list",
        "host show host-1",
        "host show host-2",
        "host show host-2 --bmc",
        "host show host-2 --bmc --ask",
        "host explain host-2",
        "host history host-1 --snapshots",
        "host history host-2 --snapshots",
        "dpu status",
        "work list",
        "instance list",
        "rules history",
    ] {
        seen.push((line.to_owned(), site.sitectl(&format!("{line} --output json"))));
    }
    let log = fs::read_to_string(dir.join("log")).unwrap();
    let metrics = log.lines().find(|line| line.contains("metrics are served")).unwrap();
    let metrics = metrics.split("address=").nth(1).unwrap().split_whitespace().next().unwrap();
    let page = reqwest::get(format!("http://{metrics}/metrics")).await.unwrap().text().await.unwrap();
    seen.push(("metrics".to_owned(), page.into_bytes()));
    drop(site);

    // One whose database cannot be reached says so.
    let url = format!("postgres://site:{DATABASE}@127.0.0.1:1/site");
    let ended = controller(dir, "log-of-database").env("SITE_CONTROLLER_DATABASE", url).status().unwrap();
    let words = fs::read_to_string(dir.join("log-of-database")).unwrap();
    assert!(!ended.success() && words.contains("`postgres://***@127.0.0.1:1/site`"), "{words}");

    let belongs = ["uefi-password", "site.yaml", "site.db.logins"];
    for entry in fs::read_dir(dir).unwrap().map(Result::unwrap) {
        let name = entry.file_name().into_string().unwrap();
        if !belongs.contains(&name.as_str()) {
            seen.push((name, fs::read(entry.path()).unwrap()));
        }
    }
    assert!(seen.iter().any(|(name, text)| name == "log" && text.len() > 100_000), "it logs at the finest level");
    let (new, new_uefi) = (bmcs[1].password(), bmcs[1].uefi_password());
    let encoded = [LOGIN, &new].map(as_header);
    for secret in [LOGIN, UEFI, DATABASE, &new, &new_uefi, &encoded[0], &encoded[1]] {
        for (name, text) in &seen {
            let found = text.windows(secret.len()).position(|part| part == secret.as_bytes());
            let around = found.map(|at| String::from_utf8_lossy(&text[at.saturating_sub(200)..at]).into_owned());
            assert_eq!(around, None, "`{secret}` is in {name}");
        }
    }
    // What has left has no login any more.
    let logins = fs::read_to_string(dir.join("site.db.logins")).unwrap();
    assert!(
        logins.contains(&new) && logins.contains(&new_uefi) && !logins.contains(host(1).as_str()),
        "the first host's login is gone"
    );
}
