//! The plan of a site, and the files in its directory that its programs read. Starts nothing.

use std::{
    collections::BTreeMap,
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use anyhow::{Context as _, Result};
use proto::{
    MachineId,
    site::{BmcSpec, DpuSpec, HostSpec},
};
use serde_json::json;

use super::{Binaries, binaries::workspace};
use crate::{
    BMC_PASSWORD, BMC_USER, DHCP_PROGRAM, SimHostConfig, SystemConfig, UEFI_PASSWORD, dpu_id, dpu_name, host_id,
    host_name,
};

/// Machines and timing of a site. All times are far shorter than on a real site.
#[derive(Debug, Clone)]
pub struct SitePlan {
    /// Hosts with their DPUs, in the order of the site file.
    pub hosts: Vec<HostPlan>,
    /// The rules that the controller starts with.
    pub rules: PathBuf,
    /// URL of its database; `None` for SQLite in the site's directory.
    pub database: Option<String>,
    /// Initial state of hosts; empty for the start of their lifecycle.
    pub initial_state: String,
    /// Seconds of an agent's loop.
    pub loop_secs: f64,
    /// Seconds that a changed configuration must run before it counts as healthy.
    pub post_config_check_secs: f64,
    /// Seconds after which NVUE rolls a change back unless the agent confirms it.
    pub confirm_secs: f64,
    /// Seconds between two sweeps of the controller over all hosts.
    pub sweep_secs: f64,
    /// Seconds that a host takes to boot.
    pub boot_secs: f64,
    /// Seconds after which a host that has not reported its boot is restarted again; `None` for the rules' time.
    pub recovery_secs: Option<u32>,
    /// Whether it uses mutual TLS. The simulated hosts have no certificates, so their reports are refused.
    pub tls: bool,
    /// Whether the DPUs' certificates expired yesterday.
    pub certificates_over: bool,
    /// URL of a collector of the controller's traces.
    pub otlp: Option<String>,
    /// Further tables of the controller's configuration, as TOML.
    pub more_config: String,
}

/// A host of the plan.
#[derive(Debug, Clone)]
pub struct HostPlan {
    /// Name in the site.
    pub name: String,
    /// Machine id.
    pub id: MachineId,
    /// MAC address of its first port.
    pub mac: String,
    /// Vendor of the machine. Hosts with a vendor start as new ones, others in the plan's initial state.
    pub vendor: Option<&'static str>,
    /// Its DPUs, the primary one first.
    pub dpus: Vec<DpuPlan>,
}

/// A DPU of the plan.
#[derive(Debug, Clone)]
pub struct DpuPlan {
    /// Name in the site.
    pub name: String,
    /// Machine id.
    pub id: MachineId,
    /// Where its agent serves metadata, if it does.
    pub metadata: Option<SocketAddr>,
}

/// Route server of the simulated fabric.
pub(super) const ROUTE_SERVER: Ipv4Addr = Ipv4Addr::new(10, 217, 0, 1);

impl SitePlan {
    /// A site of `hosts` hosts with `dpus` DPUs each, with short times for tests.
    #[must_use]
    pub fn new(hosts: usize, dpus: usize) -> Self {
        let dpu = |host, place| DpuPlan { name: dpu_name(host, place), id: dpu_id(host, place), metadata: None };
        let host = |host| HostPlan {
            name: host_name(host),
            id: host_id(host),
            mac: format!("02:00:5e:00:00:{host:02x}"),
            vendor: None,
            dpus: (0..dpus).map(|place| dpu(host, place)).collect(),
        };
        Self {
            hosts: (1..=hosts).map(host).collect(),
            rules: workspace().join("rules/managed_host"),
            database: None,
            initial_state: "Ready".into(),
            loop_secs: 0.3,
            post_config_check_secs: 1.0,
            confirm_secs: 5.0,
            sweep_secs: 1.0,
            boot_secs: 0.5,
            recovery_secs: None,
            tls: false,
            certificates_over: false,
            otlp: None,
            more_config: String::new(),
        }
    }

    /// All DPUs of the site.
    pub fn dpus(&self) -> impl Iterator<Item = &DpuPlan> {
        self.hosts.iter().flat_map(|host| &host.dpus)
    }
}

/// The directory of a site and the files that its programs read.
#[derive(Debug, Clone)]
pub(super) struct SiteDir(pub(super) PathBuf);

impl SiteDir {
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.0.join(name)
    }

    pub(super) fn logs(&self) -> PathBuf {
        self.path("logs")
    }

    /// Log file of a part of the site.
    pub(super) fn log(&self, name: &str) -> PathBuf {
        self.logs().join(format!("{name}.log"))
    }

    pub(super) fn dpu(&self, name: &str) -> PathBuf {
        self.0.join("dpus").join(name)
    }

    pub(super) fn write(&self, name: &str, text: &str) -> Result<PathBuf> {
        let path = self.path(name);
        fs::write(&path, text).with_context(|| format!("write {}", path.display()))?;
        Ok(path)
    }

    pub(super) fn sim_host_config(&self, plan: &SitePlan) -> Result<PathBuf> {
        let system = |host: &HostPlan| SystemConfig {
            host: Some(host.name.clone()),
            vendor: host.vendor.unwrap_or_default().to_owned(),
            mac: host.mac.clone(),
            port: 0,
        };
        let of_dpu = |host: &HostPlan| SystemConfig {
            vendor: host.vendor.map(|_| "bluefield".to_owned()).unwrap_or_default(),
            mac: host.mac.clone(),
            ..SystemConfig::default()
        };
        let hosts = plan.hosts.iter().map(|host| (host.name.clone(), system(host)));
        let dpus = plan.hosts.iter().flat_map(|host| host.dpus.iter().map(move |dpu| (dpu.name.clone(), of_dpu(host))));
        let config = SimHostConfig {
            controller_file: self.path("controller.address"),
            address_file: self.path("bmc.addresses"),
            faults: self.path("bmc"),
            boot_secs: plan.boot_secs,
            boots_at_start: plan.initial_state.is_empty(),
            poll_secs: plan.loop_secs,
            systems: hosts.chain(dpus).collect(),
        };
        self.write("sim-host.toml", &toml::to_string(&config)?)
    }

    /// Descriptions of the hosts for the controller.
    pub(super) fn host_specs(&self, plan: &SitePlan) -> Result<Vec<HostSpec>> {
        let urls: BTreeMap<String, String> = serde_json::from_str(&fs::read_to_string(self.path("bmc.addresses"))?)?;
        let bmc = |name: &str, vendor: Option<&str>| {
            let url = urls.get(name).cloned().unwrap_or_default();
            Some(BmcSpec {
                url,
                username: BMC_USER.into(),
                password: BMC_PASSWORD.into(),
                // Vendors are detected; other BMCs have no settings to check.
                vendor: if vendor.is_some() { "" } else { "generic" }.into(),
                ..BmcSpec::default()
            })
        };
        let dpu = |dpu: &DpuPlan, vendor| DpuSpec {
            machine_id: Some((&dpu.id).into()),
            name: dpu.name.clone(),
            bmc: bmc(&dpu.name, vendor),
            ..DpuSpec::default()
        };
        let host = |host: &HostPlan| HostSpec {
            name: host.name.clone(),
            machine_id: Some((&host.id).into()),
            bmc: bmc(&host.name, host.vendor),
            dpus: host.dpus.iter().map(|it| dpu(it, host.vendor)).collect(),
            initial_state: if host.vendor.is_some() { String::new() } else { plan.initial_state.clone() },
            mac: host.mac.clone(),
            ..HostSpec::default()
        };
        Ok(plan.hosts.iter().map(host).collect())
    }

    /// The site file: networks that do not exist outside this machine, and the hosts with their BMCs.
    pub(super) fn site_file(&self, plan: &SitePlan) -> Result<PathBuf> {
        let network = json!({
            "asn": 4_259_912_557_u32,
            "loopback_prefix": "10.180.62.0/24",
            "admin": { "prefix": "10.180.60.0/24", "vlan": 16 },
            "vni_pool": { "first": 10_000, "last": 10_999 },
            "vlan_pool": { "first": 100, "last": 199 },
            "route_servers": [ROUTE_SERVER.to_string()],
            "site_fabric_prefixes": ["10.20.0.0/16"],
            "min_dpu_functioning_links": 2,
        });
        let mut hosts = json!(self.host_specs(plan)?);
        // A site file says that with `dpus: []`.
        for host in hosts.as_array_mut().into_iter().flatten().filter_map(serde_json::Value::as_object_mut) {
            host.remove("without_dpus");
        }
        let site = json!({ "network": network, "hosts": hosts });
        self.write("site.yaml", &serde_yaml::to_string(&site)?)
    }

    pub(super) fn controller_config(&self, plan: &SitePlan, listen: &str) -> Result<PathBuf> {
        let mut config = json!({
            // A site without any optional features.
            "site": {
                "attestation": false, "bom_validation": false, "dpf": false, "infiniband": false, "nvlink": false,
                "spdm": false, "supernics": false, "hardware_health": "disabled",
            },
            "firmware": { "dpu_bmc": "BF-24.10-17" },
            "listen": listen,
            "address_file": self.path("controller.address"),
            "metrics_listen": "127.0.0.1:0",
            "ui_listen": "127.0.0.1:0",
            "database": plan.database.clone().unwrap_or_else(|| format!("sqlite:{}", self.path("site.db").display())),
            "rules": plan.rules,
            "site_file": self.path("site.yaml"),
            "timing": { "sweep_secs": plan.sweep_secs },
            "interlocks": { "dpu_wait_secs": (2.5 * plan.loop_secs).min(75.0) },
            // This takes minutes on a real site.
            "rule_timeouts": { "power_down_wait": 1, "uefi_boot_wait": 1, "dpu_wait_time": 1, "dpu_reboot_wait": 1 },
            "bmc": { "uefi_password_file": self.write("uefi-password", UEFI_PASSWORD)? },
        });
        if plan.dpus().any(|dpu| dpu.metadata.is_some()) {
            config["instances"] =
                json!({ "fulfilled_by_others": ["os.ipxe", "os.user_data", "os.phone_home_enabled"] });
        }
        if let Some(collector) = &plan.otlp {
            config["log"] = json!({ "otlp": collector });
        }
        if let Some(secs) = plan.recovery_secs {
            config["rule_timeouts"]["first_recovery_reboot"] = secs.into();
            config["rule_timeouts"]["failure_retry_time"] = secs.into();
        }
        if plan.tls {
            let mut tls = self.identity("controller");
            tls["client_ca"] = json!(self.path("ca.pem"));
            config["tls"] = tls;
            config["issuer"] = self.identity("ca");
        }
        self.write("controller.toml", &(toml::to_string(&config)? + &plan.more_config))
    }

    pub(super) fn agent_config(
        &self,
        plan: &SitePlan,
        dpu: &DpuPlan,
        binaries: &Binaries,
        controller: &str,
    ) -> Result<PathBuf> {
        let dir = self.dpu(&dpu.name);
        let program = |name: &str| binaries.path(name).display().to_string();
        let supervisorctl = |verb: &str| json!([program("supervisorctl"), verb, DHCP_PROGRAM]);
        let mut config = json!({
            "controller": controller,
            "machine_id": dpu.id.as_str(),
            "state_dir": dir.join("agent"),
            "period": { "loop_secs": plan.loop_secs, "post_config_check_secs": plan.post_config_check_secs },
            "hbn": {
                "nv": [program("nv")],
                "vtysh": [program("vtysh")],
                "supervisorctl": [program("supervisorctl")],
                "command_timeout_secs": 60.0,
                "confirm_secs": plan.confirm_secs,
                "steady_secs": 0,
                "representor_ip": [],
                "root_dir": dir,
                "policy_dir": format!("/{}", crate::dpu::POLICY_DIR),
                "nvue_file": "/nvue_startup.yaml",
            },
            "dhcp": {
                "server": "kea",
                "config_file": dir.join("kea-dhcp4.conf"),
                "reload": supervisorctl("restart"),
                "stop": supervisorctl("stop"),
                "status": supervisorctl("status"),
                "nameservers": ["10.180.61.53"],
                "ntp_servers": ["10.180.61.123"],
                "provisioning_server": "10.180.61.80",
            },
            "metadata": { "listen": dpu.metadata.as_slice() },
            "health": { "services": ["frr", "nl2doca", "rsyslog"] },
        });
        if plan.tls {
            let mut tls = self.identity(&format!("dpus/{}", dpu.name));
            tls["ca"] = json!(self.path("ca.pem"));
            tls["token_file"] = json!(self.path(&format!("dpus/{}.token", dpu.name)));
            config["tls"] = tls;
        }
        fs::create_dir_all(dir.join(crate::dpu::POLICY_DIR))?;
        self.write(&format!("dpus/{}.toml", dpu.name), &toml::to_string(&config)?)
    }

    /// Configuration lines for the certificate and key of a part of the site.
    fn identity(&self, name: &str) -> serde_json::Value {
        json!({ "cert": self.path(&format!("{name}.pem")), "key": self.path(&format!("{name}.key")) })
    }
}
