//! The sections of the configuration file and their defaults. `config.example.toml` shows each key.

use std::{
    net::{Ipv4Addr, Ipv6Addr, SocketAddrV4},
    num::NonZeroU32,
    path::{Path, PathBuf},
    time::Duration,
};

use serde::Deserialize;
use types::MacAddress;

use super::read::{parsed, parsed_some, seconds, seconds_or_none};
use crate::render::{DhcpServer, HbnVersion};

/// Certificates, PEM files; read again whenever they change.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TlsSection {
    /// CA certificates that may sign the controller's certificate.
    pub ca: Option<PathBuf>,
    /// This DPU's certificate.
    pub cert: Option<PathBuf>,
    /// The key of that certificate.
    pub key: Option<PathBuf>,
    /// File with a token of `sitectl dpu token`. Without a valid certificate, the agent gets one with it, and removes
    /// the file.
    pub token_file: Option<PathBuf>,
    /// Name in the controller's certificate, if it differs from the host in `controller`.
    pub domain: Option<String>,
    /// Whether the agent asks the controller to renew the certificate.
    pub renew: bool,
}

/// Calls to the controller: their limits and their way.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RpcSection {
    /// Longest time to connect.
    #[serde(rename = "connect_timeout_secs", deserialize_with = "seconds")]
    pub connect_timeout: Duration,
    /// Longest time from request to response.
    #[serde(rename = "call_timeout_secs", deserialize_with = "seconds")]
    pub call_timeout: Duration,
    /// Largest accepted response, in MiB.
    pub max_message_mib: u16,
    /// The VRF in which the controller and the name servers are reached, `mgmt` on a BlueField; absent: the agent's own.
    pub vrf: Option<String>,
    /// Whether to keep a stream on which the controller announces changes; without it they arrive with the next pass.
    pub notifications: bool,
}

/// Intervals and time limits of the loop, in seconds; fractions are allowed.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PeriodSection {
    /// From one pass to the next.
    #[serde(rename = "loop_secs", deserialize_with = "seconds")]
    pub pass: Duration,
    /// How long a changed configuration must run before it counts as healthy.
    #[serde(rename = "post_config_check_secs", deserialize_with = "seconds_or_none")]
    pub post_config_check: Duration,
    /// How many `NotFound` answers in a row isolate the DPU.
    pub isolate_after: NonZeroU32,
    /// Longest pause between attempts to apply a configuration that keeps failing.
    #[serde(rename = "longest_backoff_secs", deserialize_with = "seconds")]
    pub longest_backoff: Duration,
    /// Time between two checks whether somebody else changed NVUE's configuration; zero: no checks.
    #[serde(rename = "drift_check_secs", deserialize_with = "seconds_or_none")]
    pub drift_check: Duration,
}

/// A command and its first arguments, for example `["crictl", "exec", "{container}", "nv"]`: the id of the running
/// container replaces `{container}`.
pub(crate) type CommandPrefix = Vec<String>;

/// HBN: its devices, its commands, its files.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HbnSection {
    /// Uplinks to the top-of-rack switches, p0 first; absent: p0 and p1, as this release of HBN calls them.
    pub uplinks: Option<Vec<String>>,
    /// HBN's interface towards the metadata service, or `none`; absent: pf0dpu1, as this release of HBN calls it.
    pub metadata_interface: Option<String>,
    /// Release of HBN, for example `2.3.0-doca2.8.0`; absent: it is looked up.
    #[serde(deserialize_with = "parsed_some")]
    pub version: Option<HbnVersion>,
    /// How to run `nv`.
    pub nv: CommandPrefix,
    /// NVUE's REST interface, to be used instead of `nv`.
    pub rest: Option<NvueRest>,
    /// How to run `vtysh`; empty, or no such program: sessions are read with `nv`.
    pub vtysh: CommandPrefix,
    /// How to run `supervisorctl` in HBN; empty: services are not checked.
    pub supervisorctl: CommandPrefix,
    /// How to run `bridge` in HBN; with `ip` it shows the host's MAC addresses. Empty: they are not reported.
    pub bridge: CommandPrefix,
    /// How to run `ip` in HBN, see `bridge`. Empty: the probe `dhcp_ports` runs it as `nv` is run.
    pub ip: CommandPrefix,
    /// How to run `ip` outside HBN, to set the representors of the host's functions up and down; empty: they are left alone.
    pub representor_ip: CommandPrefix,
    /// How to run `cl-acltool` in HBN; empty: as `nv` is run.
    pub acltool: CommandPrefix,
    /// The directory of its policy files, by its path in HBN.
    pub policy_dir: PathBuf,
    /// MAC address of the host's physical function, as the factory gave it.
    pub host_mac: Option<MacAddress>,
    /// Run after each change that NVUE applied; empty: nothing.
    pub after_apply: CommandPrefix,
    /// Longest time for one command.
    #[serde(rename = "command_timeout_secs", deserialize_with = "seconds")]
    pub command_timeout: Duration,
    /// The configuration file, by the path that `nv` gets.
    pub nvue_file: PathBuf,
    /// Where the agent sees the root of HBN's file system: `/` unless HBN runs in a container.
    pub root_dir: PathBuf,
    /// Time within which the agent confirms a change; NVUE rolls back by itself if it does not. 0: apply at once.
    #[serde(rename = "confirm_secs", deserialize_with = "seconds_or_none")]
    pub confirm: Duration,
    /// How long BGP sessions and the controller must stay up before a change is confirmed; at most a quarter of
    /// `confirm_secs`.
    #[serde(rename = "steady_secs", deserialize_with = "seconds_or_none")]
    pub steady: Duration,
}

/// NVUE's REST interface.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NvueRest {
    /// Where it is, for example `https://127.0.0.1:8765`.
    pub url: String,
    /// Name of a user who may change the configuration.
    pub user: String,
    /// File that holds the user's password.
    pub password_file: PathBuf,
    /// The certificate that NVUE shows, as PEM: no other is trusted. Not needed for `http://`.
    #[serde(default)]
    pub certificate: PathBuf,
}

/// The DHCP server for the host.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct DhcpSection {
    /// Which one: `builtin`, `kea`, `dhcpd`, `nico` or `none`. The next five keys are not for `builtin`, the agent's own.
    #[serde(deserialize_with = "parsed")]
    pub server: DhcpServer,
    /// The server's configuration file.
    pub config_file: PathBuf,
    /// Checks a configuration file, whose path is added; empty: not checked.
    pub check: CommandPrefix,
    /// Makes the server read its file; empty: it notices changes by itself.
    pub reload: CommandPrefix,
    /// Stops the server; empty: it stops when its file is gone.
    pub stop: CommandPrefix,
    /// Exits with 0 while the server runs; empty: not checked.
    pub status: CommandPrefix,
    /// Name servers handed to the host, instead of the site file's.
    pub nameservers: Vec<Ipv4Addr>,
    /// Time servers handed to the host, instead of the site file's.
    pub ntp_servers: Vec<Ipv4Addr>,
    /// Server that the host boots from.
    pub provisioning_server: Option<Ipv4Addr>,
    /// Whether the host is told its IPv6 addresses, by router advertisements and DHCPv6.
    pub ipv6: bool,
    /// Name servers handed to the host by DHCPv6, instead of the site file's.
    pub ipv6_nameservers: Vec<Ipv6Addr>,
    /// Directory of Kea's hook libraries, as Kea sees it; absent: Kea identifies a host by its MAC address, not by its
    /// port.
    pub kea_hooks: Option<String>,
    /// The file in which the server records the host's requests; absent: they are not reported, and Kea does not record
    /// them.
    pub requests_file: Option<PathBuf>,
}

/// The metadata service for the host.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct MetadataSection {
    /// Addresses with ports; empty: the service is off.
    pub listen: Vec<SocketAddrV4>,
    /// What the host is told as `sitename`.
    pub site_name: String,
}

/// Probes and what they need.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HealthSection {
    /// The probes to run; absent: all whose command is configured.
    pub probes: Option<Vec<ProbeFamily>>,
    /// Prints the file systems, for example `["df", "-HP"]`; empty: disks are not checked.
    pub df: CommandPrefix,
    /// How to run `crictl`, where HBN runs in a container; empty: it is not looked for.
    pub crictl: CommandPrefix,
    /// Name of HBN's container.
    pub container: String,
    /// Services that `supervisorctl` must show as running.
    pub services: Vec<String>,
    /// How to run `ifreload` in HBN; empty: the interfaces' configuration is not checked.
    pub ifreload: CommandPrefix,
    /// Files that must exist and hold something, by their path in HBN.
    pub files: Vec<PathBuf>,
    /// FRR's list of daemons, by its path in HBN; absent: it is not checked.
    pub frr_daemons: Option<PathBuf>,
    /// Prints the privilege level of the host; run by `dpu-agent check` only.
    pub mlxprivhost: CommandPrefix,
}

/// A family of probes that can be named in `health.probes`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProbeFamily {
    /// Sessions, from `vtysh` or `nv`.
    Bgp,
    /// The link state of the uplinks, from NVUE.
    Links,
    /// HBN's container, from `crictl`.
    Container,
    /// NVUE's REST interface.
    NvueApi,
    /// Services in HBN, from `supervisorctl`.
    Services,
    /// The interfaces' configuration, from `ifreload`.
    Ifreload,
    /// Whether the DHCP server runs, by `dhcp.status`.
    Dhcp,
    /// Whether it has a socket on each port of the host, from `ip` and `ss` in HBN.
    DhcpPorts,
    /// Disk space, from `df`.
    Disk,
    /// Files that HBN needs.
    Files,
    /// The wait after a change, during which the DPU does not count as healthy.
    PostConfigCheck,
}

/// Table `[templates]`.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TemplatesSection {
    /// Directory whose files replace the built-in templates of the same name.
    pub dir: Option<PathBuf>,
}

/// Table `[updates]`.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct UpdatesSection {
    /// Whether this DPU runs the build of the agent that the controller names.
    pub agent: bool,
    /// Whether it uses the controller's templates. It never does if `templates.dir` is set.
    pub templates: bool,
    /// Whether it calls the site file's `network.controllers`, instead of only `controller`.
    pub controllers: bool,
    /// Time within which a new build has to report, on trial and on probation.
    #[serde(rename = "trial_secs", deserialize_with = "seconds")]
    pub trial: Duration,
    /// Time for which a new build has to report without a restart, until its probation is over.
    #[serde(rename = "probation_secs", deserialize_with = "seconds_or_none")]
    pub probation: Duration,
}

impl Default for UpdatesSection {
    fn default() -> Self {
        Self {
            agent: true,
            templates: true,
            controllers: true,
            trial: Duration::from_secs(180),
            probation: Duration::from_secs(300),
        }
    }
}

/// What is logged, on standard error.
#[derive(Debug, Clone, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct LogSection {
    /// For people or for programs.
    pub format: LogFormat,
    /// For example `info` or `info,agent=debug`.
    pub filter: String,
}

/// Form of log lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// One readable line.
    Text,
    /// One JSON object a line.
    Json,
}

impl HbnSection {
    /// The configuration file as the agent sees it.
    #[must_use]
    pub fn nvue_file_here(&self) -> PathBuf {
        under(&self.root_dir, &self.nvue_file)
    }

    /// The configuration that NVUE applies when HBN starts, as the agent sees it.
    pub(crate) fn startup_file_here(&self) -> PathBuf {
        under(&self.root_dir, Path::new("/etc/nvue.d/startup.yaml"))
    }

    /// Returns the entry of the DHCP server with HBN's supervisord, as the agent sees it.
    pub(crate) fn dhcp_service_file_here(&self) -> PathBuf {
        under(&self.root_dir, Path::new("/etc/supervisor/conf.d/dpu-agent-dhcpd.conf"))
    }

    /// The agent's policy file as the agent sees it.
    pub(crate) fn policy_file_here(&self) -> PathBuf {
        under(&self.root_dir, &self.policy_dir).join("70-dpu-agent.rules")
    }

    /// How to run a program in HBN: as `configured`, or else in the way that `nv` is run. Empty if that command
    /// does not end with `nv`.
    pub(crate) fn command(&self, configured: &[String], program: &str) -> CommandPrefix {
        if !configured.is_empty() {
            return configured.to_vec();
        }
        let Some((nv, way)) = self.nv.split_last().filter(|(nv, _)| Path::new(nv).ends_with("nv")) else {
            return Vec::new();
        };
        let beside = Some(Path::new(nv).with_file_name(program)).filter(|path| path.is_absolute() && path.is_file());
        way.iter()
            .cloned()
            .chain([beside.map_or_else(|| program.to_owned(), |path| path.display().to_string())])
            .collect()
    }
}

impl Default for TlsSection {
    fn default() -> Self {
        Self { ca: None, cert: None, key: None, token_file: None, domain: None, renew: true }
    }
}

impl Default for RpcSection {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(5),
            call_timeout: Duration::from_secs(10),
            max_message_mib: 32,
            vrf: None,
            notifications: true,
        }
    }
}

impl Default for PeriodSection {
    fn default() -> Self {
        Self {
            pass: Duration::from_secs(30),
            post_config_check: Duration::from_secs(30),
            isolate_after: NonZeroU32::MIN,
            longest_backoff: Duration::from_secs(300),
            drift_check: Duration::from_secs(300),
        }
    }
}

impl Default for HbnSection {
    fn default() -> Self {
        let words = |words: &[&str]| words.iter().map(|&word| word.to_owned()).collect::<Vec<_>>();
        Self {
            uplinks: None,
            metadata_interface: None,
            version: None,
            nv: words(&["nv"]),
            rest: None,
            vtysh: words(&["vtysh"]),
            supervisorctl: Vec::new(),
            bridge: Vec::new(),
            ip: Vec::new(),
            representor_ip: words(&["ip"]),
            acltool: Vec::new(),
            policy_dir: "/etc/cumulus/acl/policy.d".into(),
            host_mac: None,
            after_apply: Vec::new(),
            command_timeout: Duration::from_secs(45),
            nvue_file: "/var/support/nvue_startup.yaml".into(),
            root_dir: "/".into(),
            confirm: Duration::from_secs(120),
            steady: Duration::from_secs(10),
        }
    }
}

impl Default for DhcpSection {
    fn default() -> Self {
        Self {
            server: DhcpServer::Kea,
            config_file: "/etc/kea/kea-dhcp4.conf".into(),
            check: Vec::new(),
            reload: Vec::new(),
            stop: Vec::new(),
            status: Vec::new(),
            nameservers: Vec::new(),
            ntp_servers: Vec::new(),
            provisioning_server: None,
            ipv6: false,
            ipv6_nameservers: Vec::new(),
            kea_hooks: None,
            requests_file: None,
        }
    }
}

impl Default for HealthSection {
    fn default() -> Self {
        Self {
            probes: None,
            df: Vec::new(),
            crictl: Vec::new(),
            container: "doca-hbn".into(),
            services: Vec::new(),
            ifreload: Vec::new(),
            files: Vec::new(),
            frr_daemons: None,
            mlxprivhost: Vec::new(),
        }
    }
}

impl Default for LogSection {
    fn default() -> Self {
        Self { format: LogFormat::Text, filter: "info".into() }
    }
}

/// Where the agent sees `path` of a system whose root directory is mounted at `root`.
pub(crate) fn under(root: &Path, path: &Path) -> PathBuf {
    root.join(path.strip_prefix("/").unwrap_or(path))
}
