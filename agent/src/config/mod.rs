//! The configuration file: its sections, defaults and checks. Every module may read [`Settings`].

pub(crate) mod builtin_dhcp;
mod log;
mod read;
mod sections;

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use proto::MachineId;
use serde::Deserialize;

use self::{
    read::parsed,
    sections::{HealthSection, MetadataSection, PeriodSection, TemplatesSection, UpdatesSection},
};
use crate::render::{DhcpServer, DhcpSettings, Environment, MetadataInterface};

pub(crate) use read::{one_or_more, seconds};
pub use sections::LogFormat;
pub(crate) use sections::{
    CommandPrefix, DhcpSection, HbnSection, LogSection, NvueRest, ProbeFamily, RpcSection, TlsSection, under,
};

/// Placeholder in a command for the id of HBN's container.
const CONTAINER: &str = "{container}";

/// The configuration of one agent, from a TOML file. Unknown keys are refused.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// The site controller, `http://host:port` or `https://host:port`, or a list of controllers of which one is active.
    #[serde(deserialize_with = "one_or_more")]
    pub controller: Vec<String>,
    /// Id of this DPU.
    #[serde(deserialize_with = "parsed")]
    pub machine_id: MachineId,
    /// Directory of the marker, the controller's last response, `status.json` and the applied configuration.
    #[serde(default = "state_dir")]
    pub state_dir: PathBuf,
    /// Certificates for an `https://` controller.
    #[serde(default)]
    pub tls: TlsSection,
    /// Limits of calls to the controller.
    #[serde(default)]
    pub rpc: RpcSection,
    /// Intervals and time limits of the loop.
    #[serde(default)]
    pub period: PeriodSection,
    /// HBN and the commands that run inside it.
    #[serde(default)]
    pub hbn: HbnSection,
    /// The DHCP server for the host.
    #[serde(default)]
    pub dhcp: DhcpSection,
    /// The metadata service for the host.
    #[serde(default)]
    pub metadata: MetadataSection,
    /// Table `[health]`: which probes run, and the commands that they need.
    #[serde(default)]
    pub health: HealthSection,
    /// Table `[templates]`: the directory of templates that replace the built-in ones.
    #[serde(default)]
    pub templates: TemplatesSection,
    /// Table `[updates]`: what this DPU takes from the controller's rollouts.
    #[serde(default)]
    pub updates: UpdatesSection,
    /// Table `[log]`: format and filter of the log on standard error.
    #[serde(default)]
    pub log: LogSection,
}

/// Why a configuration file is not usable.
#[derive(Debug, thiserror::Error)]
pub enum ConfigFault {
    /// It could not be read.
    #[error("cannot read the configuration {path}")]
    Read {
        /// Path of the file, as given with `--config`.
        path: PathBuf,
        /// The reason that the operating system gives.
        source: std::io::Error,
    },
    /// Its content is not valid.
    #[error("the configuration {path} is not usable: {fault}")]
    Content {
        /// Path of the file, as given with `--config`.
        path: PathBuf,
        /// Where in the file, and why.
        fault: String,
    },
}

/// Gives the text of a configuration file to `parse`.
pub(crate) fn load<T>(path: &Path, parse: fn(&str) -> Result<T, String>) -> Result<T, ConfigFault> {
    let text = types::read_document(path, crate::MAX_FILE_BYTES)
        .map_err(|source| ConfigFault::Read { path: path.into(), source })?;
    parse(&text).map_err(|fault| ConfigFault::Content { path: path.into(), fault })
}

/// Reads TOML as people type it.
pub(crate) fn from_toml<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, String> {
    toml::from_str(text).or_else(|_| toml::from_str(&types::plain_spaces(text))).map_err(|error| {
        let fault = error.to_string().trim_end().to_owned();
        // The message quotes the line.
        types::typographic_hint(&fault).map_or_else(|| fault.clone(), |hint| format!("{fault}\n{hint}"))
    })
}

/// Checks the settings of the connection to the controller.
pub(crate) fn check_link(controller: &[String], tls: &TlsSection) -> Result<(), &'static str> {
    let is_url = |text: &String| text.starts_with("http://") || text.starts_with("https://");
    if controller.is_empty() || !controller.iter().all(is_url) {
        return Err("`controller` must start with http:// or https://");
    }
    if tls.cert.is_some() != tls.key.is_some() {
        return Err("`tls.cert` and `tls.key` go together");
    }
    Ok(())
}

impl Settings {
    /// Reads and checks a TOML file.
    ///
    /// # Errors
    /// [`ConfigFault`] with the file and the place.
    pub fn load(path: &Path) -> Result<Self, ConfigFault> {
        load(path, Self::parse)
    }

    /// Reads and checks TOML text.
    ///
    /// # Errors
    /// The place and the reason, as text.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut settings: Self = from_toml(text)?;
        if settings.dhcp.server == DhcpServer::Builtin {
            builtin_dhcp::complete(&mut settings.dhcp, &settings.hbn)?;
        }
        settings.check()?;
        Ok(settings)
    }

    fn check(&self) -> Result<(), String> {
        let fault = |text: &str| Err(text.to_owned());
        check_link(&self.controller, &self.tls)?;
        if self.tls.token_file.is_some() && self.tls.cert.is_none() {
            return fault("`tls.token_file` needs `tls.cert` and `tls.key`, where the certificate is stored");
        }
        if self.period.pass < Duration::from_millis(50) {
            return fault("`period.loop_secs` must be at least 0.05");
        }
        if self.hbn.nv.is_empty() {
            return fault("`hbn.nv` must name a command, for example [\"nv\"]");
        }
        // dhcpd exits with an error when it has no network to serve, which would look like a failure to stop it.
        if self.dhcp.server == DhcpServer::Dhcpd && !self.dhcp.reload.is_empty() && self.dhcp.stop.is_empty() {
            return fault("`dhcp.stop` must say how dhcpd is stopped, beside `dhcp.reload`");
        }
        if matches!(self.dhcp.server, DhcpServer::Dhcpd | DhcpServer::None) && self.dhcp.requests_file.is_some() {
            return fault(
                "`dhcp.requests_file` is for the servers kea and nico: dhcpd records nothing about fixed addresses",
            );
        }
        if self.dhcp.ipv6 && matches!(self.dhcp.server, DhcpServer::Nico | DhcpServer::None) {
            return fault("`dhcp.ipv6` needs the server builtin, kea or dhcpd");
        }
        if self.names_container() && self.health.crictl.is_empty() {
            return fault("`health.crictl` must say how containers are listed, for commands with `{container}`");
        }
        if self.rpc.vrf.as_ref().is_some_and(|name| !(1..16).contains(&name.len()) || name.contains('/')) {
            return fault("`rpc.vrf` must be the name of a network device, for example \"mgmt\"");
        }
        if self.hbn.uplinks.as_ref().is_some_and(Vec::is_empty) {
            return fault("`hbn.uplinks` must name at least one uplink");
        }
        Ok(())
    }

    /// Whether a command contains the placeholder for the id of HBN's container.
    pub(crate) fn names_container(&self) -> bool {
        self.clone().commands().into_iter().flatten().any(|word| word.contains(CONTAINER))
    }

    /// The settings with the container's id in place of the placeholder.
    pub(crate) fn in_container(&self, id: &str) -> Self {
        let mut settings = self.clone();
        for word in settings.commands().into_iter().flatten() {
            *word = word.replace(CONTAINER, id);
        }
        settings
    }

    /// The commands that may contain the placeholder.
    fn commands(&mut self) -> [&mut CommandPrefix; 12] {
        let Self { hbn, dhcp, health, .. } = self;
        [
            &mut hbn.nv,
            &mut hbn.vtysh,
            &mut hbn.supervisorctl,
            &mut hbn.bridge,
            &mut hbn.ip,
            &mut hbn.acltool,
            &mut hbn.after_apply,
            &mut health.ifreload,
            &mut dhcp.check,
            &mut dhcp.reload,
            &mut dhcp.stop,
            &mut dhcp.status,
        ]
    }

    /// What rendering needs to know of this DPU.
    #[must_use]
    pub fn environment(&self) -> Environment {
        let Self { hbn, dhcp, .. } = self;
        Environment {
            uplinks: hbn.uplinks.clone(),
            metadata_interface: hbn.metadata_interface.as_deref().map(MetadataInterface::from).unwrap_or_default(),
            hbn_version: hbn.version.clone(),
            nvue_rest: hbn.rest.is_some(),
            dhcp: DhcpSettings {
                server: dhcp.server,
                nameservers: dhcp.nameservers.clone(),
                ntp_servers: dhcp.ntp_servers.clone(),
                provisioning_server: dhcp.provisioning_server,
                ipv6: dhcp.ipv6,
                ipv6_nameservers: dhcp.ipv6_nameservers.clone(),
                kea_hooks: dhcp.kea_hooks.clone(),
                kea_leases: dhcp.requests_file.as_ref().map(|file| file.display().to_string()),
                ..DhcpSettings::default()
            },
        }
    }

    /// Whether probes of a family run: what they need is configured, and `health.probes` names them or is absent.
    #[must_use]
    pub fn probes(&self, family: ProbeFamily) -> bool {
        let configured = match family {
            ProbeFamily::Container => !self.health.crictl.is_empty(),
            ProbeFamily::NvueApi => self.hbn.rest.is_some(),
            ProbeFamily::Ifreload => !self.health.ifreload.is_empty(),
            ProbeFamily::Services => !self.hbn.supervisorctl.is_empty() && !self.health.services.is_empty(),
            ProbeFamily::Dhcp if self.dhcp.server == DhcpServer::Builtin => true,
            ProbeFamily::Dhcp => self.dhcp.server != DhcpServer::None && !self.dhcp.status.is_empty(),
            // The built-in server has one socket for all ports.
            ProbeFamily::DhcpPorts => !matches!(self.dhcp.server, DhcpServer::None | DhcpServer::Builtin),
            ProbeFamily::Disk => !self.health.df.is_empty(),
            ProbeFamily::Files => !self.health.files.is_empty(),
            ProbeFamily::Bgp | ProbeFamily::Links | ProbeFamily::PostConfigCheck => true,
        };
        configured && self.health.probes.as_ref().is_none_or(|list| list.contains(&family))
    }
}

fn state_dir() -> PathBuf {
    "/var/lib/dpu-agent".into()
}

#[cfg(test)]
mod tests {
    use super::*;

    const EXAMPLE: &str = include_str!("../../config.example.toml");
    const LEAST: &str = "controller = \"http://127.0.0.1:1\"\n\
        machine_id = \"fm100ds0123456789abcdefghijklmnopqrstuv0123456789abcdefghij\"\n";

    #[test]
    fn the_example_is_read_and_shows_the_defaults() {
        let example = Settings::parse(EXAMPLE).unwrap();
        let least = Settings::parse(LEAST).unwrap();
        assert_eq!(format!("{:?}", example.period), format!("{:?}", least.period));
        assert_eq!(format!("{:?}", example.rpc), format!("{:?}", least.rpc));
        assert_eq!(format!("{:?}", example.hbn), format!("{:?}", least.hbn));
        assert_eq!(format!("{:?}", example.log), format!("{:?}", least.log));
        assert_eq!(example.health.container, least.health.container);
        assert_eq!(example.state_dir, least.state_dir);
        assert_eq!(example.dhcp.config_file, least.dhcp.config_file);
    }

    #[test]
    fn the_example_has_every_key() {
        for section in ["", "tls", "rpc", "period", "hbn", "hbn.rest", "dhcp", "metadata", "health", "templates", "log"]
        {
            let header = if section.is_empty() { String::new() } else { format!("[{section}]\n") };
            // A key that is not there is answered with all that are.
            let fault = Settings::parse(&format!("{LEAST}{header}no_such_key = 1")).unwrap_err();
            let (_, known) = fault.split_once("expected ").unwrap();
            let keys: Vec<&str> = known.split('`').skip(1).step_by(2).collect();
            assert!(!keys.is_empty(), "{fault}");
            let bare: Vec<&str> = EXAMPLE.lines().map(|line| line.trim_start_matches("# ")).collect();
            let start = bare.iter().position(|line| *line == header.trim_end()).unwrap();
            let body = || bare[start + 1..].iter().take_while(|line| !line.starts_with('['));
            for key in keys {
                let as_value = body().any(|line| line.starts_with(&format!("{key} = ")));
                let as_table = bare.contains(&format!("[{section}.{key}]").replace("[.", "[").as_str());
                assert!(as_value || as_table, "{section}.{key} is not in the example");
            }
        }
    }

    #[test]
    fn faults_name_the_place() {
        for (text, place) in [
            ("machine_id = \"x\"\ncontroller = \"http://x\"", "is not a machine id"),
            ("controller = \"http://x\"", "machine_id"),
            (&format!("{LEAST}colour = 1"), "colour"),
            (&format!("{LEAST}[hbn]\nnvue = 1"), "nvue"),
            (&format!("{LEAST}[period]\nloop_secs = 0"), "above 0"),
            (&format!("{LEAST}[period]\nloop_secs = 0.001"), "at least 0.05"),
            (&format!("{LEAST}[period]\nloop_secs = -1"), "0 to 86400"),
            (&format!("{LEAST}[period]\nisolate_after = 0"), "isolate_after"),
            (&format!("{LEAST}[dhcp]\nserver = \"dnsmasq\""), "dnsmasq"),
            (&format!("{LEAST}[dhcp]\nserver = \"dhcpd\"\nreload = [\"true\"]"), "dhcp.stop"),
            (&format!("{LEAST}[dhcp]\nserver = \"dhcpd\"\nrequests_file = \"/x\""), "dhcp.requests_file"),
            (&format!("{LEAST}[dhcp]\nserver = \"nico\"\nipv6 = true"), "dhcp.ipv6"),
            (&format!("{LEAST}[dhcp]\nserver = \"builtin\""), "hbn.supervisorctl"),
            (&format!("{LEAST}[dhcp]\nserver = \"builtin\"\nconfig_file = \"/x\""), "remove `dhcp.config_file`"),
            (&format!("{LEAST}[hbn]\nhost_mac = \"02:00\""), "not a MAC address"),
            (&format!("{LEAST}[tls]\ncert = \"a\""), "tls.key"),
            (&format!("{LEAST}[tls]\ntoken_file = \"a\""), "tls.cert"),
            (&LEAST.replace("http://", "ftp://"), "http://"),
            (&LEAST.replace("\"http://127.0.0.1:1\"", "[]"), "http://"),
            (&LEAST.replace("\"http://127.0.0.1:1\"", "[\"http://a\", \"b\"]"), "http://"),
            (&LEAST.replace("\"http://127.0.0.1:1\"", "7"), "expected a text or a list of texts"),
        ] {
            let fault = Settings::parse(text).unwrap_err();
            assert!(fault.contains(place), "{place}: {fault}");
        }
    }

    #[test]
    fn a_file_as_editors_save_it_reads_as_a_clean_one() {
        let clean = format!("{LEAST}[period]\nloop_secs = 90\n[hbn]\nhost_mac = \"02:00:5e:00:00:0a\"\n");
        let typed = clean.replace("90", "\"1m30s\"").replace("02:00:5e:00:00:0a", "02005E00000A");
        let saved = format!("\u{feff}{}", typed.replace('\n', "\r\n").replace(" = ", "\u{a0}=\u{a0}"));
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("agent.toml");
        std::fs::write(&path, saved.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
        assert_eq!(format!("{:?}", Settings::load(&path).unwrap()), format!("{:?}", Settings::parse(&clean).unwrap()));
        let curly = Settings::parse(&format!("{LEAST}state_dir = “/var”")).unwrap_err();
        assert!(curly.contains("use straight quotes"), "{curly}");
    }

    #[test]
    fn paths_of_hbn_are_seen_below_its_root() {
        let mut settings = Settings::parse(LEAST).unwrap();
        assert_eq!(settings.hbn.nvue_file_here(), Path::new("/var/support/nvue_startup.yaml"));
        settings.hbn.root_dir = "/var/lib/hbn".into();
        assert_eq!(settings.hbn.nvue_file_here(), Path::new("/var/lib/hbn/var/support/nvue_startup.yaml"));
    }

    #[test]
    fn probes_run_if_their_command_is_configured_and_listed() {
        let mut settings = Settings::parse(LEAST).unwrap();
        assert!(settings.probes(ProbeFamily::Bgp));
        assert!(!settings.probes(ProbeFamily::Disk));
        assert!(!settings.probes(ProbeFamily::Services));
        settings.health.df = vec!["df".into()];
        assert!(settings.probes(ProbeFamily::Disk));
        settings.health.probes = Some(vec![ProbeFamily::Disk]);
        assert!(!settings.probes(ProbeFamily::Bgp));
    }
}
