//! The agent with the configuration for a BlueField, on a model of one with real VRFs: the site is reached in the VRF
//! `mgmt`, HBN has a network namespace of its own, and the host's port is in the VRF of its VPC.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "helpers of tests, which end by panicking")]

use std::{
    fs::{self, Permissions},
    net::UdpSocket,
    os::unix::fs::{PermissionsExt as _, symlink},
    process::Command,
    thread,
    time::Duration,
};

use proto::forge::{DpuNetworkStatus, FlatInterfaceConfig, ManagedHostNetworkConfigResponse};
use testbed::{
    Binaries, POLICY_DIR, Process,
    real::{
        DhcpService, HostClient, Lab, Listener, Part, ScriptedController, ServerKind, Supervisor, admin_answer,
        in_guest, require,
    },
};

const CONFIG: &str = include_str!("../../agent/bluefield/config.toml");
const DHCPD_PROGRAM: &str = include_str!("../../agent/bluefield/dpu-agent-dhcpd.conf");
/// These are the settings that the releases up to 0.6.0 have shipped.
const FOR_DHCPD: &str = include_str!("../../agent/bluefield/dhcpd.toml");
const SITE: &str = "198.51.100.1";
const HBN: &str = "/var/lib/hbn";
const WITHIN: Duration = Duration::from_secs(120);

/// The guest's own namespace is the site; `arm` is the BlueField's system.
struct BlueField {
    controller: ScriptedController,
    _listener: Listener,
    programs: Binaries,
    _supervisor: Supervisor,
    lab: Lab,
}

fn shell(script: &str) {
    let done = Command::new("sh").args(["-ec", script]).output().unwrap();
    assert!(done.status.success(), "{script}: {}", String::from_utf8_lossy(&done.stderr));
}

/// A name server that knows the IPv4 address of `controller.example.net`.
fn serve_names() {
    let socket = UdpSocket::bind((SITE, 53)).unwrap();
    thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((length, client)) = socket.recv_from(&mut query) {
            let mut response = query[..length].to_vec();
            response[2] |= 0x80;
            if response[12..] == *b"\x0acontroller\x07example\x03net\0\0\x01\0\x01" {
                response[7] = 1;
                response.extend(b"\xc0\x0c\0\x01\0\x01\0\0\0\x3c\0\x04\xc6\x33\x64\x01");
            }
            socket.send_to(&response, client).unwrap();
        }
    });
}

/// A routed port with a /31.
fn routed() -> ManagedHostNetworkConfigResponse {
    let port = FlatInterfaceConfig {
        vlan_id: 120,
        vni: 20120,
        vpc_vni: 30001,
        gateway: "192.0.2.0/31".into(),
        ip: "192.0.2.1".into(),
        interface_prefix: "192.0.2.1/32".into(),
        prefix: "192.0.2.0/31".into(),
        fqdn: "db.site.example".into(),
        ..FlatInterfaceConfig::default()
    };
    ManagedHostNetworkConfigResponse {
        network_virtualization_type: Some(5),
        datacenter_asn: 64900,
        routing_profile: Some(proto::forge::RoutingProfile::default()),
        ..admin_answer(1, port)
    }
}

impl BlueField {
    fn new() -> Self {
        let (lab, programs) = (Lab::new(&["arm", "hbn", "host"]), Binaries::ready(false).unwrap());
        let (arm, hbn) = (lab.namespace("arm"), lab.namespace("hbn"));
        // What NVUE would make of the configuration is there from the start.
        lab.link(("hbn", "pf0hpf_if"), ("host", "eth0"));
        shell(&format!(
            "ip link add site type veth peer name oob_net0 netns {arm}
             ip address add {SITE}/24 dev site; ip link set site up
             ip -n {arm} link add mgmt up type vrf table 1001
             ip -n {arm} link set oob_net0 master mgmt up; ip -n {arm} address add 198.51.100.2/24 dev oob_net0
             ip -n {arm} link add pf0hpf type veth peer name pf0vf0
             ip -n {hbn} link add vpc_30001 up type vrf table 1002
             ip -n {hbn} link set pf0hpf_if master vpc_30001; ip -n {hbn} address add 192.0.2.0/31 dev pf0hpf_if
             mkdir -p {HBN}/{POLICY_DIR} {HBN}/var/support/dpu-agent {HBN}/etc/frr {HBN}/etc/network /var/bin
             for file in frr/frr.conf network/interfaces; do seq 100 >{HBN}/etc/$file; done
             echo bgpd=yes >{HBN}/etc/frr/daemons
             echo 'nameserver {SITE}' >/var/resolv.conf
             resolver=$(readlink -m /etc/resolv.conf)
             [ -e $resolver ] || install -D /dev/null $resolver
             mount --bind /var/resolv.conf $resolver"
        ));
        symlink(format!("{HBN}/var/support"), "/var/support").unwrap();
        let stand_ins = programs.path("").display().to_string();
        let supervisor = Supervisor::start(&lab, "hbn", HBN.as_ref());
        let control = supervisor.control().join(" ");
        for (name, script) in [
            (
                "crictl",
                format!(
                    "export DPU_DIR={HBN} PATH=$PATH:{stand_ins}
                     [ $1 = exec ] || exec {stand_ins}/crictl \"$@\"
                     shift 2; exec ip netns exec {hbn} \"$@\""
                ),
            ),
            (
                "supervisorctl",
                format!(
                    "[ \"$2\" = dpu-agent-dhcpd ] || [ $1 = update ] || exec {stand_ins}/supervisorctl \"$@\"
                     exec {control} \"$@\""
                ),
            ),
            ("vtysh", format!("exec {stand_ins}/vtysh \"$@\"")),
            ("ifreload", String::new()),
        ] {
            let path = format!("/var/bin/{name}");
            fs::write(&path, format!("#!/bin/bash\n{script}\n")).unwrap();
            fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
        }
        serve_names();
        let controller = ScriptedController::start();
        controller.wants(routed());
        Self {
            _listener: controller.listen(&format!("{SITE}:1079"), None),
            controller,
            programs,
            _supervisor: supervisor,
            lab,
        }
    }

    /// Writes the shipped configuration, without TLS and pauses, with a change.
    fn configure(&self, change: impl FnOnce(&mut toml::Table)) {
        let mut config: toml::Table = CONFIG.replace("https://", "http://").parse().unwrap();
        config.remove("tls");
        config.extend("[period]\nloop_secs = 1\npost_config_check_secs = 0".parse::<toml::Table>().unwrap());
        config["hbn"].as_table_mut().unwrap().insert("steady_secs".into(), 0.into());
        // The guest's root is this machine's disk.
        config["health"].as_table_mut().unwrap().remove("df");
        change(&mut config);
        fs::write(self.lab.path().join("config.toml"), config.to_string()).unwrap();
    }

    fn agent(&self, verb: &str) -> Command {
        let mut command = self.lab.command("arm", self.programs.path("dpu-agent"));
        command.env("PATH", "/var/bin:/usr/sbin:/usr/bin:/sbin:/bin");
        command.arg("--config").arg(self.lab.path().join("config.toml")).arg(verb);
        command
    }

    fn check(&self) -> String {
        String::from_utf8(self.agent("check").output().unwrap().stdout).unwrap()
    }

    /// Starts the agent, and waits until it reports its version with exactly these alerts.
    fn run_until(&self, alerts: &[&str]) -> Process {
        self.controller.script().reports.clear();
        let agent = self.lab.start("arm", "dpu-agent", self.agent("run"));
        let is_there = |report: &DpuNetworkStatus| {
            let found = report.dpu_health.iter().flat_map(|health| &health.alerts);
            let found: Vec<String> = found.map(|alert| format!("{} {}", alert.id, alert.target())).collect();
            report.network_config_version.is_some() && found == alerts
        };
        testbed::block_until("the agent's report", WITHIN, || {
            let last = self.controller.script().reports.last().cloned();
            last.as_ref().filter(|it| is_there(it)).map(drop).ok_or_else(|| format!("{last:?}\n{}", agent.log()))
        });
        agent
    }

    fn host(&self) -> HostClient<'_> {
        HostClient::new(&self.lab, "host", "eth0")
    }
}

#[test]
#[ignore = "needs uml"]
fn needs_uml_the_configuration_for_a_bluefield_works_as_shipped() {
    require(&[Part::Supervisor, Part::Dhcpd, Part::DhcpClient]);
    in_guest(|| {
        let dpu = BlueField::new();
        dpu.configure(|_| ());
        let found = dpu.check();
        assert!(found.contains("accepted     built-in DHCP server"), "{found}");
        let agent = dpu.run_until(&[]);
        let lease = dpu.host().renews(Duration::from_secs(1));
        let told = ["ip", "router", "hostname", "domain", "broadcast"].map(|name| lease.get(name));
        assert_eq!(told, ["192.0.2.1", "192.0.2.0", "db.site.example", "site.example", ""]);
        let found = dpu.check();
        assert!(!found.contains("FAULT") && found.contains("ok        DhcpServer"), "{found}");
        assert!(fs::read_to_string(format!("{HBN}/acl/installed.rules")).unwrap().contains("-i vpc_+ -j DROP"));
        let is_up = |link: &str| !dpu.lab.ip("arm", &format!("link show {link} up")).is_empty();
        assert_eq!([is_up("pf0hpf"), is_up("pf0vf0")], [true, false]);

        // Beside a running agent, a check gives NVUE no samples, whose many processes are slow in a guest.
        dpu.configure(|config| drop(config.remove("rpc")));
        let found = dpu.check();
        let is_fault = |line: &str| line.starts_with("FAULT     controller") && line.ends_with("set `rpc.vrf`");
        assert!(found.lines().any(is_fault), "{found}");

        // dhcpd takes the built-in server's place.
        drop(agent);
        fs::write(format!("{HBN}/etc/supervisor/conf.d/dpu-agent-dhcpd.conf"), DHCPD_PROGRAM).unwrap();
        dpu.configure(|config| config.extend(FOR_DHCPD.parse::<toml::Table>().unwrap()));
        let _agent = dpu.run_until(&[]);
        assert_eq!(dpu.host().ask().expect("a lease").get("ip"), "192.0.2.1");
        assert!(dpu.check().contains("ok        DhcpServer pf0hpf_if"));
    });
}

#[test]
#[ignore = "needs uml"]
fn needs_uml_kea_serves_a_port_in_a_vrf_if_it_runs_in_hbn() {
    require(&[Part::Supervisor, Part::Kea, Part::DhcpClient]);
    in_guest(|| {
        let dpu = BlueField::new();
        let with_kea_on = |node| {
            let section = DhcpService::install(&dpu.lab, node, ServerKind::Kea).section(&[], &[], "192.0.2.69");
            dpu.configure(|config| config["dhcp"] = section.parse::<toml::Table>().unwrap().into());
        };
        with_kea_on("arm");
        let agent = dpu.run_until(&["DhcpServer pf0hpf_if"]);
        let found = dpu.check();
        assert!(found.contains("DhcpServer pf0hpf_if: The DHCP server has no socket"), "{found}");
        assert!(dpu.host().gets_no_answer());
        drop(agent);

        with_kea_on("hbn");
        let _agent = dpu.run_until(&[]);
        let lease = dpu.host().renews(Duration::from_secs(2));
        assert_eq!(["ip", "domain", "broadcast"].map(|name| lease.get(name)), ["192.0.2.1", "site.example", ""]);
    });
}
