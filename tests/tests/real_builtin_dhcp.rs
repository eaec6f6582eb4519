//! The built-in DHCP server under the real supervisord, with real clients, as the real agent keeps it.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests, which end by panicking")]

use std::{fs, os::unix::fs::PermissionsExt as _, path::PathBuf, process::Command, time::Duration};

use proto::forge::{FlatInterfaceConfig, ManagedHostNetworkConfigResponse};
use testbed::{
    Binaries, Process, block_until,
    real::{AgentProcess, AgentSetup, HostClient, Lab, Part, ScriptedController, Supervisor, require},
};

use crate::real_dhcp::{BOOT_URL, HTTP_BOOT_X86, PHYSICAL, VIRTUAL, admin, port, tenant, told};

const WITHIN: Duration = Duration::from_secs(90);
const SERVICE: &str = "dpu-agent-dhcpd";
const SETTINGS: &str = "server = 'builtin'\nipv6 = true\nnameservers = ['192.168.126.2']\nntp_servers = ['192.168.126.9']\n\
    ipv6_nameservers = ['2001:db8:53::53']\nprovisioning_server = '192.168.126.20'";

/// The host's `eth0` and `eth1` are two ports of one bridged network. The `neighbor` is on it too, behind the overlay.
struct Site {
    agent: AgentProcess,
    controller: ScriptedController,
    supervisor: Supervisor,
    lab: Lab,
}

impl Site {
    fn up() -> Self {
        require(&[Part::Namespaces, Part::Supervisor, Part::DhcpClient]);
        let lab = Lab::new(&["dpu", "host", "neighbor"]);
        lab.ip("dpu", "link add vlan16 up type bridge");
        lab.ip("dpu", "addr add 192.168.98.1/26 dev vlan16");
        for (port, end) in
            [("pf0hpf_if", ("host", "eth0")), ("pf0vf0_if", ("host", "eth1")), ("vxlan", ("neighbor", "eth0"))]
        {
            connect(&lab, port, end);
        }
        let supervisor = Supervisor::start(&lab, "dpu", &AgentProcess::hbn_root(&lab));
        let controller = ScriptedController::start();
        controller.wants(rented(1, 11));
        let setup = AgentSetup {
            controller: controller.url(),
            supervisorctl: supervisor.control(),
            dhcp: SETTINGS.to_owned(),
            ..AgentSetup::default()
        };
        let mut agent = AgentProcess::new(&lab, &Binaries::ready(false).unwrap(), &setup);
        agent.start();
        let site = Self { agent, controller, supervisor, lab };
        site.run(rented(1, 11));
        site
    }

    fn run(&self, response: ManagedHostNetworkConfigResponse) {
        let version = response.managed_host_config_version.clone();
        self.controller.wants(response);
        self.controller.wait_for_report(&version, WITHIN, |report| {
            let runs = report.is_some_and(|report| report.network_config_version.as_ref() == Some(&version));
            if runs { Ok(()) } else { Err(format!("{report:?}\n{}", self.logs())) }
        });
    }

    fn file(&self, name: &str) -> PathBuf {
        AgentProcess::hbn_root(&self.lab).join(name)
    }

    fn server_log(&self) -> String {
        fs::read_to_string(self.file("var/support/dpu-agent/dhcp-server.log")).unwrap_or_default()
    }

    fn logs(&self) -> String {
        format!("the agent says:\n{}\nthe server says:\n{}", self.agent.log(), self.server_log())
    }

    fn client<'a>(&'a self, interface: &'a str) -> HostClient<'a> {
        HostClient::new(&self.lab, "host", interface)
    }

    fn supervisorctl(&self, verb: &str) -> String {
        let control = self.supervisor.control();
        let done = Command::new(&control[0]).args(&control[1..]).args([verb, SERVICE]).output().unwrap();
        String::from_utf8(done.stdout).unwrap()
    }

    /// Starts a client on the host that keeps no file. Its log has the environment of each of its events.
    fn start_client(&self, name: &str, line: &str) -> Process {
        let mut command = self.lab.command("host", "sh");
        let own_mounts =
            "mount -t tmpfs none /run && mount -t tmpfs none /var/lib && mkdir /var/lib/dhcp /var/lib/dhcpcd";
        command.args(["-c", &format!("{own_mounts} && exec {line}")]);
        self.lab.start("host", name, command)
    }

    fn until_told(&self, client: &Process, texts: &[&str]) {
        block_until(&texts.join(", "), WITHIN, || {
            let log = client.log();
            if texts.iter().all(|text| log.contains(text)) { Ok(()) } else { Err(format!("{log}\n{}", self.logs())) }
        });
    }
}

fn connect(lab: &Lab, port: &str, end: (&str, &str)) {
    lab.link(("dpu", port), end);
    lab.ip("dpu", &format!("link set {port} master vlan16"));
}

/// The physical function gets the addresses that end with `number`.
fn rented(version: u64, number: u8) -> ManagedHostNetworkConfigResponse {
    let mut physical = FlatInterfaceConfig {
        mtu: Some(1450),
        booturl: Some(BOOT_URL.into()),
        boot_service_url: "http://192.168.126.30:8090".into(),
        ..port(PHYSICAL, 16, "192.168.98", 26, number)
    };
    let ipv6 = physical.ipv6_interface_config.get_or_insert_default();
    ipv6.ip = format!("2001:db8::{number}");
    ipv6.interface_prefix = "2001:db8::1/64".into();
    let function = FlatInterfaceConfig { virtual_function_id: Some(0), ..port(VIRTUAL, 16, "192.168.98", 26, 12) };
    tenant(version, vec![physical, function])
}

#[test]
#[ignore = "needs root and supervisord"]
fn needs_supervisor_each_port_gets_its_own_address_and_nobody_else_any() {
    let site = Site::up();
    told(&site.client("eth1").ask().unwrap(), &[("ip", "192.168.98.12"), ("mtu", "1500")]);
    for card in ["02:00:5e:10:00:01", "02:00:5e:10:00:02"] {
        site.lab.ip("host", &format!("link set eth0 address {card}"));
        let options = [
            ("ip", "192.168.98.11"),
            ("subnet", "255.255.255.192"),
            ("broadcast", "192.168.98.63"),
            ("router", "192.168.98.1"),
            ("dns", "192.168.126.2"),
            ("ntpsrv", "192.168.126.9"),
            ("mtu", "1450"),
            ("hostname", "host-11.tenant.example.com"),
            ("domain", "tenant.example.com"),
            ("lease", "604800"),
            ("siaddr", "192.168.126.20"),
            ("bootfile", ""),
        ];
        told(&site.client("eth0").ask().unwrap(), &options);
    }
    told(&site.client("eth0").with_vendor_class(HTTP_BOOT_X86).ask().unwrap(), &[("bootfile", BOOT_URL)]);
    let ipxe = site.client("eth0").with_vendor_class("PXEClient:Arch:00007:UNDI:003010").with_user_class("iPXE");
    told(&ipxe.ask().unwrap(), &[("bootfile", "http://192.168.126.30:8090/boot")]);
    // The bridge floods this request out of the host's ports.
    assert!(HostClient::new(&site.lab, "neighbor", "eth0").gets_no_answer());

    let process = site.supervisorctl("pid");
    let status = fs::read_to_string(format!("/proc/{}/status", process.trim())).unwrap();
    for line in ["Uid:\t65534\t65534\t65534", "CapPrm:\t0000000000000000", "NoNewPrivs:\t1"] {
        assert!(status.contains(line), "{status}");
    }
    // NVUE makes a port anew, and the address changes.
    site.lab.ip("dpu", "link del pf0hpf_if");
    connect(&site.lab, "pf0hpf_if", ("host", "eth0"));
    site.run(rented(2, 13));
    told(&site.client("eth0").ask().unwrap(), &[("ip", "192.168.98.13")]);
    site.run(ManagedHostNetworkConfigResponse { is_primary_dpu: false, ..admin(3) });
    assert!(site.client("eth0").gets_no_answer(), "a secondary DPU has answered");
    assert_eq!(site.supervisorctl("pid"), process);
}

#[test]
#[ignore = "needs root and supervisord"]
fn needs_supervisor_a_flood_on_one_port_leaves_the_others_their_answers() {
    let site = Site::up();
    site.lab.ip("host", "addr add 192.168.98.12/26 dev eth1");
    let mut flood = site.lab.command("host", "bash");
    flood.args(["-c", "while true; do head -c 100M /dev/zero | dd bs=300 status=none >/dev/udp/192.168.98.1/67; done"]);
    // The gateway must not end the flood by saying that its port is closed.
    site.lab.ip("dpu", "route add blackhole 192.168.98.12/32");
    let gateway = site.lab.run("dpu", "cat", ["/sys/class/net/vlan16/address"]);
    site.lab.ip("host", &format!("neigh add 192.168.98.1 lladdr {} dev eth1", gateway.trim()));
    let mut flood = site.lab.start("host", "flood", flood);
    block_until("the flood's notice", WITHIN, || {
        if site.server_log().contains("pf0vf0_if: the host floods") { Ok(()) } else { Err(site.logs()) }
    });
    told(&site.client("eth0").ask().unwrap(), &[("ip", "192.168.98.11")]);

    flood.block_stop();
    block_until("a lease after the flood", WITHIN, || site.client("eth1").ask().ok_or_else(|| site.logs()));
}

#[test]
#[ignore = "needs root and supervisord"]
fn needs_supervisor_dhcpcd_and_dhclient_get_both_addresses_and_renew_them() {
    let mut site = Site::up();
    // The agent has no setting for short leases.
    site.agent.stop();
    let file = site.file("var/support/dpu-agent/dhcp-server.yaml");
    let rendered = fs::read_to_string(&file).unwrap();
    fs::write(site.lab.path().join("short"), rendered.replace("renew_secs: 3600", "renew_secs: 3")).unwrap();
    fs::rename(site.lab.path().join("short"), &file).unwrap();

    let of_ipv4 = ["new_ip_address=192.168.98.11", "new_routers=192.168.98.1", "reason=RENEW\n"];
    let of_ipv6 = ["=2001:db8::11\n", "name_servers=2001:db8:53::53", "reason=RENEW6"];
    let config = site.lab.path().join("dhcpcd.conf");
    fs::write(&config, "nodelay\nnoarp\nnoipv6rs\nia_na\noption dhcp6_name_servers\n").unwrap();
    let mut dhcpcd = site.start_client("dhcpcd", &format!("dhcpcd -B -f {} -c /usr/bin/env eth0", config.display()));
    site.until_told(&dhcpcd, &[of_ipv4, of_ipv6].concat());
    dhcpcd.block_stop();
    // A helper process of dhcpcd can outlive it, and would keep the DHCP ports from dhclient.
    site.lab.kill_all("host");

    // dhclient leaves the interface to its script. A renewal goes to the gateway, which takes an address.
    site.lab.ip("host", "addr flush dev eth0 scope global");
    site.lab.ip("host", "addr add 192.168.98.11/26 dev eth0");
    let dhclient = |family| format!("dhclient {family} -d -cf /dev/null -sf /usr/bin/env eth0");
    let of_both = ["-4", "-6"].map(|family| site.start_client(&format!("dhclient{family}"), &dhclient(family)));
    site.until_told(&of_both[0], &[&of_ipv4[..], &["on eth0 to 192.168.98.1 port 67"]].concat());
    site.until_told(&of_both[1], &of_ipv6);
}

#[test]
#[ignore = "needs root and supervisord"]
fn needs_supervisor_the_server_is_mended_whether_or_not_the_agent_has_seen_it_break() {
    const ENTRY: &str = "etc/supervisor/conf.d/dpu-agent-dhcpd.conf";
    let mut site = Site::up();
    let breaks: [fn(&Site); 6] = [
        |site| {
            assert!(Command::new("kill").args(["-STOP", site.supervisorctl("pid").trim()]).status().unwrap().success())
        },
        |site| {
            let file = site.file("var/support/dpu-agent/dhcp-server.yaml");
            fs::set_permissions(file, fs::Permissions::from_mode(0o600)).unwrap();
        },
        |site| drop(site.supervisorctl("stop")),
        |site| fs::remove_dir_all(site.file("var/support/dpu-agent")).unwrap(),
        |site| fs::write(site.file("var/support/dpu-agent/dhcp-server.yaml"), "damaged").unwrap(),
        // Another server has the entry, as dhcpd does before its settings are changed.
        |site| {
            fs::write(site.file(ENTRY), format!("[program:{SERVICE}]\ncommand = sleep 600\n")).unwrap();
            site.supervisorctl("update");
        },
    ];
    for (number, break_it) in breaks.into_iter().enumerate() {
        for is_seen in [true, false] {
            if !is_seen {
                site.agent.stop();
            }
            break_it(&site);
            if !is_seen {
                site.agent.start();
            }
            block_until(&format!("a lease after break {number}"), WITHIN, || {
                site.client("eth0").ask().ok_or_else(|| site.logs())
            });
            // The next break waits until the agent has ended its repair.
            site.controller.script().reports.clear();
            site.run(rented(1, 11));
        }
    }
    // NICo's server is left from a migration.
    let of_nico = site.file("etc/supervisor/conf.d/default-forge-dhcp-server.conf");
    let control = |line: &str| {
        let words = site.supervisor.control().into_iter().chain(line.split(' ').map(str::to_owned));
        String::from_utf8(Command::new("env").args(words).output().unwrap().stdout).unwrap()
    };
    site.agent.stop();
    fs::write(&of_nico, "[program: forge-dhcp-server-default]\ncommand = sleep 600\n").unwrap();
    control("update");
    site.agent.start();
    block_until("the end of NICo's server", WITHIN, || if of_nico.exists() { Err(site.logs()) } else { Ok(()) });
    assert!(control("status forge-dhcp-server-default").contains("STOPPED"));

    // A new container of HBN needs no agent for that.
    site.agent.stop();
    site.supervisor.stop();
    site.supervisor = Supervisor::start(&site.lab, "dpu", &AgentProcess::hbn_root(&site.lab));
    told(&site.client("eth0").ask().unwrap(), &[("ip", "192.168.98.11")]);
}
