//! DHCP for BMCs and DPUs, with the real Kea and a real client in network namespaces. The leased addresses are in
//! 127.0.0.0/8, so that a controller that calls one stays on this machine.

use std::{fs, path::PathBuf, process::Command};

use app::management_dhcp::{DhcpManager, KeaTemplate};
use fleet::{ActionStatus, ClientKind, Config};
use proto::site;
use testbed::{
    BMC_PASSWORD, BMC_USER, DpuCard, Process, TlsFront, VendorBmc,
    real::{HostClient, Lab, Part, require},
};
use tokio::net::{TcpListener, TcpStream};

use crate::support::{ManagedSite, config, eventually, new_hosts, refused, settings, start};

const STRANGER: &str = "02:00:00:77:00:01";
const OTHER_STRANGER: &str = "02:00:00:77:00:02";
/// Of the first host of a [`ManagedSite`].
const OOB_MACS: [&str; 2] = ["02:00:00:00:01:02", "02:00:00:00:01:03"];

/// Kea with nothing but its control socket, and a link to a client.
struct Network {
    kea: Process,
    lab: Lab,
}

impl Network {
    async fn up() -> Self {
        require(&[Part::Namespaces, Part::Kea, Part::DhcpClient]);
        let lab = Lab::new(&["server", "client"]);
        lab.link(("server", "mgmt0"), ("client", "eth0"));
        lab.ip("server", "addr add 127.77.0.2/24 dev mgmt0 scope global");
        let own = serde_json::json!({"Dhcp4": {
            "control-socket": {"socket-type": "unix", "socket-name": lab.path().join("socket")},
            "lease-database": {"type": "memfile", "persist": false},
        }});
        fs::write(lab.path().join("kea.json"), own.to_string()).unwrap();
        let mut command = lab.command("server", "kea-dhcp4");
        command.env("KEA_PIDFILE_DIR", lab.path()).env("KEA_LOCKFILE_DIR", lab.path());
        command.arg("-c").arg(lab.path().join("kea.json"));
        let network = Self { kea: lab.start("server", "kea", command), lab };
        network.until_kea_listens().await;
        network
    }

    fn file(&self, name: &str) -> PathBuf {
        self.lab.path().join(name)
    }

    async fn until_kea_listens(&self) {
        eventually("Kea to listen", async || self.file("socket").exists()).await;
    }

    async fn restart_kea_without_its_leases(&mut self) {
        assert!(self.kea.stop().await);
        fs::remove_file(self.file("leases.csv")).unwrap();
        self.kea.start().unwrap();
        self.until_kea_listens().await;
    }

    /// The table of the controller's configuration, with more keys.
    fn section(&self, more: &str) -> String {
        format!(
            "[management_dhcp]\ninterfaces = ['mgmt0/127.77.0.2']\npoll_secs = 0.01\ndns_servers = ['127.77.0.3']\n\
             ntp_servers = ['127.77.0.4']\ncontrol_socket = {:?}\nlease_file = {:?}\nlog_file = {:?}\n{more}\n\
             [[management_dhcp.subnets]]\nprefix = '127.77.0.0/24'\ngateway = '127.77.0.1'\n\
             [[management_dhcp.subnets]]\nprefix = '127.78.0.0/24'\nrelays = ['127.79.0.1']\n",
            self.file("socket"),
            self.file("leases.csv"),
            self.file("requests.log"),
        )
    }

    /// A manager that has configured Kea.
    async fn manager(&self, site: &ManagedSite, more: &str) -> DhcpManager {
        let settings = Config::parse("c", &self.section(more)).unwrap().management_dhcp.unwrap();
        let mut manager = DhcpManager::open(&site.app, KeaTemplate::open(&settings).unwrap()).await.unwrap();
        manager.poll().await;
        manager
    }

    fn client(&self, mac: &str) -> HostClient<'_> {
        self.lab.ip("client", &format!("link set eth0 address {mac}"));
        HostClient::new(&self.lab, "client", "eth0")
    }

    fn address_of(&self, mac: &str) -> String {
        let lease = self.client(mac).ask();
        lease.unwrap_or_else(|| panic!("{mac} gets no address:\n{}", self.kea.tail(20))).get("ip").to_owned()
    }
}

/// A site of one host in this state, with the lock on its database.
async fn leader(state: &str) -> (ManagedSite, ::store::LeaderLock) {
    ManagedSite::start(1, state).await.reopen_to_lead().await
}

fn fault(site: &ManagedSite) -> Option<String> {
    site.app.management().status().fault
}

/// Polls until the site knows a lease of the MAC.
async fn known_lease(site: &ManagedSite, manager: &mut DhcpManager, mac: &str) -> fleet::Lease {
    let lease = || site.app.management().leases().of_mac(mac.parse().unwrap()).copied();
    eventually("the lease to be read", async || {
        manager.poll().await;
        lease().is_some()
    })
    .await;
    lease().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and Kea"]
async fn needs_kea_leases_become_known_with_the_kind_of_their_client() {
    let (network, (site, _lock)) = (Network::up().await, leader("Ready").await);
    let mut manager = network
        .manager(&site, "boot_url = 'http://boot.example/a,b.efi'\nipxe_script_url = 'http://boot.example/script'")
        .await;
    assert_eq!(fault(&site), None);
    for (n, class, kind, boot_file) in [
        (1, "iDRAC", ClientKind::HostBmc, ""),
        (2, "NVIDIA/BF/BMC", ClientKind::DpuBmc, ""),
        (3, "NVIDIA/BF/OOB", ClientKind::DpuOs, ""),
        (4, "HTTPClient:Arch:00019:UNDI:003001", ClientKind::NetworkBoot, "http://boot.example/a,b.efi"),
        (5, "udhcp", ClientKind::Other, ""),
    ] {
        let mac = format!("02:00:00:77:00:0{n}");
        let told = network.client(&mac).with_vendor_class(class).ask().unwrap();
        let options = ["router", "dns", "ntpsrv", "bootfile"].map(|name| told.get(name));
        assert_eq!(options, ["127.77.0.1", "127.77.0.3", "127.77.0.4", boot_file]);
        assert_eq!(told.get("ip"), format!("127.77.0.{}", 4 + n), "the first four are the infrastructure's");
        let lease = known_lease(&site, &mut manager, &mac).await;
        assert_eq!((lease.address.to_string().as_str(), lease.kind), (told.get("ip"), kind));
        assert_eq!(site.app.management().mac_at(lease.address.into()), Some(lease.mac));
    }
    let ipxe = network.client(STRANGER).with_vendor_class("PXEClient:Arch:00011:UNDI:003010").with_user_class("iPXE");
    assert_eq!(ipxe.ask().unwrap().get("bootfile"), "http://boot.example/script");
    assert_eq!(site.app.management().status().loads, 1, "new leases need no new configuration");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and Kea"]
async fn needs_kea_only_the_boot_port_of_a_host_without_dpus_is_sent_to_the_boot_service() {
    let network = Network::up().await;
    let (site, _lock) = ManagedSite::of_vendor("generic", false, "Ready").await.reopen_to_lead().await;
    let own = site.record(1).await.host.mac;
    let boot_file = |mac: &str, class: &str| {
        let client = network.client(mac).with_vendor_class(class);
        let told = if class.starts_with("PXE") { client.with_user_class("iPXE").ask() } else { client.ask() };
        told.unwrap().get("bootfile").to_owned()
    };
    let (x86, arm, ipxe) = ("HTTPClient:Arch:00016:UNDI:003001", "HTTPClient:Arch:00019", "PXEClient:Arch:00011");
    let of_dpus = "boot_url = 'http://dpus.example/efi'\nipxe_script_url = 'http://dpus.example/script'";
    let settings = Config::parse("c", &network.section(of_dpus)).unwrap().management_dhcp.unwrap();
    let template = KeaTemplate::open(&settings).unwrap().booting_hosts_from("http://boot.example/").unwrap();
    let mut manager = DhcpManager::open(&site.app, template).await.unwrap();
    manager.poll().await;
    // Its first lease becomes a reservation in the subnet.
    for loads in [1, 2] {
        eventually("Kea to have the plan", async || {
            manager.poll().await;
            site.app.management().status().loads >= loads
        })
        .await;
        assert_eq!(boot_file(&own, x86), "http://boot.example/public/blobs/internal/x86_64/ipxe.efi");
        assert_eq!(boot_file(&own, arm), "http://boot.example/public/blobs/internal/aarch64/ipxe.efi");
        assert_eq!(boot_file(&own, ipxe), "http://boot.example/boot");
    }
    let strangers = [x86, arm, ipxe].map(|class| boot_file(STRANGER, class));
    assert_eq!(strangers, ["", "http://dpus.example/efi", "http://dpus.example/script"]);

    drop(manager);
    network.manager(&site, of_dpus).await;
    assert_eq!(boot_file(&own, x86), "", "the setting is off again");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and Kea"]
async fn needs_kea_no_address_gets_a_second_holder_when_kea_loses_its_leases() {
    let (mut network, (site, lock)) = (Network::up().await, leader("Ready").await);
    let mut second = new_hosts(2).split_off(1);
    second[0].bmc.url = "https://127.77.0.5".into();
    second[0].dpus[0].bmc.url = "https://127.77.0.6".into();
    second[0].dpus[0].bmc.mac = "02:00:00:77:01:06".into();
    site.add(&second).await;
    let mut manager = network.manager(&site, "").await;
    assert_eq!([OOB_MACS[0], STRANGER].map(|mac| network.address_of(mac)), ["127.77.0.7", "127.77.0.8"]);
    known_lease(&site, &mut manager, STRANGER).await;

    // The controller restarts, too.
    drop((manager, lock));
    network.restart_kea_without_its_leases().await;
    assert!(network.client(OTHER_STRANGER).gets_no_answer());
    let (site, _lock) = site.reopen_to_lead().await;
    let _manager = network.manager(&site, "").await;
    let addresses = [OTHER_STRANGER, STRANGER, OOB_MACS[0], "02:00:00:77:01:06"].map(|mac| network.address_of(mac));
    assert_eq!(addresses, ["127.77.0.9", "127.77.0.8", "127.77.0.7", "127.77.0.6"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and Kea"]
async fn needs_kea_a_refused_configuration_leaves_the_former_one() {
    let (network, (site, _lock)) = (Network::up().await, leader("Ready").await);
    drop(network.manager(&site, "").await);
    let built_in = fs::read_to_string(testbed::workspace().join("templates/management/kea-dhcp4.json.j2")).unwrap();
    for (from, to, cause) in [
        ("\"authoritative\"", "\"authorative\"", "Kea refuses `config-test`: unsupported global configuration"),
        // Kea notices this one only after it has closed its sockets.
        ("{{ lease_file }}", "{{ lease_file ~ '/none' }}", "Kea refuses `config-set`: Unable to open database"),
    ] {
        fs::write(network.file("own.j2"), built_in.replace(from, to)).unwrap();
        drop(network.manager(&site, &format!("template = {:?}", network.file("own.j2"))).await);
        assert!(fault(&site).is_some_and(|fault| fault.starts_with(cause)), "{:?}", fault(&site));
        assert_eq!(network.address_of(STRANGER), "127.77.0.5");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and Kea"]
async fn needs_kea_decommissioning_goes_on_only_when_each_mac_was_refused() {
    let network = Network::up().await;
    let (site, _lock) = leader("Decommissioning/SuppressingOobDhcp").await;
    let mut manager = network.manager(&site, "").await;
    let address = network.address_of(OOB_MACS[0]);
    known_lease(&site, &mut manager, OOB_MACS[0]).await;
    let running = site.reconcile(settings());
    site.until(1, "the wait for Kea", |record| record.life.outcome.reason.contains("Waiting for Kea")).await;
    assert!(site.record(1).await.work.is_empty(), "no service is asked");

    let mut poll_until = async |state: &str| {
        eventually(state, async || {
            manager.poll().await;
            site.state(1).await == state
        })
        .await;
        manager.poll().await;
        site.list_hosts().await.remove(0).reason
    };
    let waiting = "Decommissioning/WaitingForOobDhcpAcknowledgement";
    poll_until(waiting).await;
    site.until(1, "the wait for the MACs", |record| record.life.outcome.reason.contains("out-of-band MACs")).await;
    assert!(network.client(OOB_MACS[0]).gets_no_answer());
    assert_ne!(network.address_of(STRANGER), address);
    let reason = poll_until(waiting).await;
    assert!(reason.contains(OOB_MACS[1]) && !reason.contains(OOB_MACS[0]), "{reason}");
    assert!(network.client(OOB_MACS[1]).gets_no_answer());

    // The host's BMC has a static address outside the prefixes. The site has no addresses of the DPUs' BMCs.
    let waiting = "Decommissioning/WaitingForBmcDhcpAcknowledgement";
    poll_until(waiting).await;
    for mac in ["02:00:00:01:01:02", "02:00:00:01:01:03"] {
        assert_eq!(site.state(1).await, waiting);
        assert!(network.client(mac).gets_no_answer());
    }
    poll_until("Decommissioning/Decommissioned").await;
    running.stop().await;
    let record = site.record(1).await;
    let unused: Vec<_> = record.actions.iter().filter(|line| line.name == "dhcp_unused").collect();
    assert_eq!(unused.iter().map(|line| line.target.as_str()).collect::<Vec<_>>(), ["02:00:00:01:01:01"]);

    assert!(network.client(OOB_MACS[0]).gets_no_answer());
    site.forget_host(1).await;
    manager.poll().await;
    assert_eq!(network.address_of(OOB_MACS[0]), address);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and Kea"]
async fn needs_kea_operators_see_leases_and_an_outage_that_heals() {
    let (mut network, dir) = (Network::up().await, testbed::test_dir());
    let metrics = testbed::reserved_address().unwrap();
    let ui = testbed::reserved_address().unwrap();
    let config =
        Config { metrics_listen: Some(metrics), ui_listen: Some(ui), ..config(dir.path(), &network.section("")) };
    let checked = controller::check_config(&config).await.into_iter().find(|(part, _)| *part == "management_dhcp");
    assert!(matches!(checked, Some((_, controller::Checked::Fine(_)))), "{checked:?}");
    let daemon = start(dir.path(), config).await;
    testbed::install_crypto_provider();
    let until_metric = async |line: &str| {
        eventually(line, async || {
            let text = reqwest::get(format!("http://{metrics}/metrics")).await.unwrap().text().await.unwrap();
            text.contains(&format!("\nsite_controller_management_dhcp_{line}\n"))
        })
        .await;
    };
    let list = || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        let done = command.args(["lease", "list", STRANGER, "--controller", &daemon.url()]).output().unwrap();
        String::from_utf8([done.stdout, done.stderr].concat()).unwrap()
    };
    until_metric("up 1").await;
    let address = network.address_of(STRANGER);
    until_metric("leases 1").await;
    assert!(list().contains(&address), "{}", list());
    let page = async || reqwest::get(format!("http://{ui}/leases")).await.unwrap().text().await.unwrap();
    assert!(page().await.contains(&format!("<code>{address}</code>")));

    network.kea.signal("HUP").unwrap();
    until_metric("loads_total 2").await;
    assert!(network.kea.stop().await);
    until_metric("up 0").await;
    eventually("the outage to be named", async || list().contains("Kea does not answer at")).await;
    eventually("the page to name it", async || page().await.contains("Kea does not answer at")).await;
    network.kea.start().unwrap();
    until_metric("up 1").await;
    until_metric("restarts_total 2").await;
    assert_eq!(network.address_of(STRANGER), address);
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and Kea"]
async fn needs_kea_only_the_leader_configures_kea() {
    let (network, site) = (Network::up().await, ManagedSite::start(1, "Ready").await);
    drop(network.manager(&site, "").await);
    assert_eq!(fault(&site).as_deref(), Some("this controller has lost its lock on the database"));
    assert!(network.client(STRANGER).gets_no_answer());
}

/// Serves a BMC by HTTPS at the address that it has leased.
async fn serve_at(address: &str, bmc: &VendorBmc) {
    let front = TlsFront::start(bmc.url(), false).await.unwrap().url().trim_start_matches("https://").to_owned();
    let listener = TcpListener::bind((address, 443)).await.unwrap();
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let mut server = TcpStream::connect(front.as_str()).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
        }
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs root and Kea"]
async fn needs_kea_a_sheet_with_macs_alone_is_enough() {
    let (network, dir) = (Network::up().await, testbed::test_dir());
    let daemon = start(dir.path(), config(dir.path(), &network.section(""))).await;
    let sitectl = |arguments: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_sitectl"));
        let done =
            command.current_dir(dir.path()).args(arguments).args(["--controller", &daemon.url()]).output().unwrap();
        String::from_utf8([done.stdout, done.stderr].concat()).unwrap()
    };
    let sheet = format!(
        "Name,Serial,BMC MAC,BMC IP,BMC User,BMC Password,DPU Password\n\
         new-1,SN1,{STRANGER},,{BMC_USER},{BMC_PASSWORD},{BMC_PASSWORD}\n\
         new-2,SN2,,127.77.0.5,{BMC_USER},{BMC_PASSWORD},\n"
    );
    fs::write(dir.path().join("sheet.csv"), sheet).unwrap();
    eventually("Kea to be configured", async || sitectl(&["lease", "list"]).trim() == "no leases").await;
    let loads = || network.kea.log().matches("DHCP4_CONFIG_COMPLETE").count();
    let before = loads();
    let added = sitectl(&["host", "add", "--file", "sheet.csv"]);
    fs::remove_file(dir.path().join("sheet.csv")).unwrap();
    eventually(&format!("the sheet's address to be set aside: {added}"), async || loads() > before).await;

    let (card, host, dpu) =
        (DpuCard::numbered(1), VendorBmc::start("hpe").await.unwrap(), VendorBmc::start("bluefield").await.unwrap());
    host.describe_host("SN1", STRANGER, std::slice::from_ref(&card));
    dpu.describe_dpu(&card);
    dpu.set_login("root", BMC_PASSWORD);
    for (mac, address, bmc) in [(STRANGER, "127.77.0.6", &host), (card.bmc_mac.as_str(), "127.77.0.7", &dpu)] {
        serve_at(address, bmc).await;
        assert_eq!(network.address_of(mac), address);
    }
    let is_added = async || Ok(sitectl(&["lease", "list"]).contains("new-1-dpu0 (bmc.mac)").then_some(()));
    let found = testbed::until("the host to be added", crate::support::PATIENCE, is_added).await;
    assert!(found.is_ok(), "{}", sitectl(&["host", "expected"]));
    let shown = sitectl(&["lease", "list", "new-1"]);
    assert!(shown.contains("127.77.0.6") && shown.contains("new-1 (bmc.mac)"), "{shown}");
    daemon.stop().await;
}

/// The table for one prefix, with a Kea that does not run.
fn without_kea(prefix: &str, more: &str) -> String {
    format!(
        "[management_dhcp]\ninterfaces = ['mgmt0']\ncontrol_socket = 'socket'\nlog_file = 'log'\n{more}\n\
         [[management_dhcp.subnets]]\nprefix = '{prefix}'\n"
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_management_prefix_overlaps_no_pool_and_no_vpc() {
    let dir = testbed::test_dir();
    let refusal = refused(config(dir.path(), &without_kea("10.180.60.128/25", ""))).await;
    assert!(refusal.contains("10.180.60.128/25 overlaps network.admin.prefix"), "{refusal}");
    assert!(!dir.path().join("site.db").exists());

    let daemon = start(dir.path(), config(dir.path(), &without_kea("192.0.2.0/25", ""))).await;
    let vpc = |prefix: &str| site::CreateVpcRequest {
        name: "blue".into(),
        tenant_organization_id: "tenant-a".into(),
        prefixes: vec![prefix.into()],
        ..Default::default()
    };
    let refusal = daemon.operators().await.create_vpc(vpc("192.0.2.0/24")).await.unwrap_err();
    assert_eq!(refusal.message(), "prefix 192.0.2.0/24 overlaps with the management network 192.0.2.0/25");
    daemon.operators().await.create_vpc(vpc("192.0.2.128/25")).await.unwrap();
    daemon.stop().await;
    let refusal = refused(config(dir.path(), &without_kea("192.0.2.0/24", ""))).await;
    assert!(refusal.contains("192.0.2.0/24 overlaps a prefix of VPC `blue`"), "{refusal}");
}

#[tokio::test]
async fn a_template_that_would_cut_kea_off_is_refused() {
    let dir = testbed::test_dir();
    for (template, cause) in [
        ("{{ sever_tag }}", "undefined value"),
        ("{\"Dhcp4\": {\"server-tag\": {{ server_tag }}}}", "missing field `control-socket`"),
        ("{\"Dhcp4\": {\"server-tag\": {{ server_tag }}, \"control-socket\": {}}}", "`socket-name` have to be"),
    ] {
        fs::write(dir.path().join("own.j2"), template).unwrap();
        let refusal = refused(config(dir.path(), &without_kea("192.0.2.0/25", "template = 'own.j2'"))).await;
        assert!(refusal.starts_with("management_dhcp.template: ") && refusal.contains(cause), "{refusal}");
    }
}

#[tokio::test]
async fn decommissioning_waits_for_a_running_exploration_and_allows_no_new_one() {
    let state = "Decommissioning/SuppressingSiteExplorer";
    let site = ManagedSite::start(1, state).await;
    let (cache, bmc) = (site.store.cached().await.unwrap(), site.record(1).await.host.bmc);
    let exploration = site.app.management().explore(&cache, &bmc).unwrap();
    let running = site.reconcile(settings());
    site.until_intended(1, "suppress.site_explorer").await;
    let refusal = site.app.management().explore(&cache, &bmc).unwrap_err();
    assert_eq!(refusal.to_string(), "it belongs to host-1, which is being decommissioned");
    let record = site.record(1).await;
    assert_eq!((record.life.state.as_str(), record.actions[0].status), (state, ActionStatus::Intended));
    drop(exploration);
    site.until(1, "the next state", |record| record.life.state.as_str() != state).await;
    running.stop().await;
}
