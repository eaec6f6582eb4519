//! The daemon's configuration: a TOML file, parsed and checked as a whole before anything starts.

mod backups;
mod boot;
mod command;
mod consoles;
mod discovery;
mod dpu_install;
mod error;
mod firmware_updates;
mod interlocks;
mod management_dhcp;
mod notifications;
mod oidc;
mod passwords;
mod replay;
mod rollout;
mod sections;
mod sensors;
mod syntax;
mod time_zone;
mod values;
mod wipe;

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use serde::Deserialize;
use types::read_document;

use self::error::{MAX_BYTES, read_fault};

use crate::network::Claim;

pub use backups::BackupSettings;
pub use boot::{Boot, ServerUrl};
pub use command::{CommandFault, password_from};
pub use consoles::ConsoleSettings;
pub use discovery::Discovery;
pub use dpu_install::DpuInstall;
pub use error::ConfigError;
pub use firmware_updates::FirmwareUpdateSettings;
pub use interlocks::InterlockSettings;
pub use management_dhcp::{ManagementDhcp, ManagementSubnet};
pub use notifications::Notifications;
pub use oidc::{Oidc, OidcClient};
pub use passwords::{has_password, without_passwords};
pub use replay::ReplayLimits;
pub use rollout::RolloutSettings;
pub use sections::{
    Access, BmcAccess, Firmware, Instances, IssuerFiles, Log, LogFormat, NicoAgent, OthersFulfil, TenantSettings,
    Timing, Tls, VirtualFunctions,
};
pub use sensors::SensorSettings;
pub use wipe::{KnownLimit, WipeSettings};

/// Environment variable with the database's URL, for one with a password. It counts before the file's.
pub const DATABASE_VARIABLE: &str = "SITE_CONTROLLER_DATABASE";

/// Settings of the daemon, as its TOML file gives them.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// Name of the site, which the web page shows; `nico_agent.site_name` if absent.
    pub site_name: Option<String>,
    /// Address of the gRPC server; port 0 chooses a free one.
    #[serde(default = "default_listen")]
    pub listen: SocketAddr,
    /// Allows everybody who can reach `listen` to do everything. Without this and without client certificates, only
    /// loopback addresses are served.
    #[serde(default)]
    pub open: bool,
    /// Address of the metrics server, which also has `/healthz` and `/readyz`; none if absent.
    pub metrics_listen: Option<SocketAddr>,
    /// Also serve the metrics of the first release under its names, which have no prefix. If absent: only on a site that
    /// has run that release.
    pub unprefixed_metrics: Option<bool>,
    /// Address of the web page; none if absent. It has to be a loopback address, unless clients need certificates or
    /// `open` is set.
    pub ui_listen: Option<SocketAddr>,
    /// Lets operators cordon a host, switch its power, retry it and pass a site's step in the web UI. It needs
    /// `tls.client_ca`, since without that the UI has no login.
    #[serde(default)]
    pub ui_actions: bool,
    /// `sqlite:PATH`, `sqlite::memory:` or `postgres://USER:PASSWORD@HOST/DATABASE`.
    #[serde(default = "default_database")]
    pub database: String,
    /// File with the value of `database`, for URLs with a password.
    pub database_file: Option<PathBuf>,
    /// File with the URL of a PostgreSQL replica, from which histories, events and deleted hosts are read.
    pub read_replica_file: Option<PathBuf>,
    /// The URL from that file.
    #[serde(skip)]
    pub read_replica: Option<String>,
    /// Wait as a standby while another controller works on the database, which has to be PostgreSQL.
    #[serde(default)]
    pub standby: bool,
    /// Directory of the rule pack. If absent, a new site starts with the built-in rules, and keeps its active ones.
    pub rules: Option<PathBuf>,
    /// Share of all hosts, and of tenants' hosts, from 0 to 1, that new rules may decide differently without `--force`.
    #[serde(default = "default_rules_changed_share")]
    pub rules_changed_share: f64,
    /// Use the directory's pack if the last active one cannot be used. Only an option, because in a file it would stay
    /// set.
    #[serde(skip)]
    pub replace_rules: bool,
    /// Go on although the login file lacks passwords that the controller has changed. Only an option, because in a file
    /// it would stay set.
    #[serde(skip)]
    pub accept_lost_logins: bool,
    /// The site is new, so its database may be empty. Only an option, because in a file it would stay set.
    #[serde(skip)]
    pub new_site: bool,
    /// Time zone of `site.local_time` and `site.weekday` in rules, e.g. `Europe/Oslo`; UTC if absent.
    pub time_zone: Option<String>,
    /// Refuse changes by operators that give no `--reason`.
    #[serde(default)]
    pub require_reason: bool,
    /// Site file.
    pub site_file: Option<PathBuf>,
    /// File to which the address of the gRPC server is written once it is ready.
    pub address_file: Option<PathBuf>,
    /// Times.
    #[serde(default)]
    pub timing: Timing,
    /// Notifications that make DPUs fetch a changed configuration at once.
    #[serde(default)]
    pub notifications: Notifications,
    /// TLS; plain if absent.
    pub tls: Option<Tls>,
    /// Roles of clients, by their certificates. Only used if clients need one.
    pub access: Option<Access>,
    /// Sign-in with the tokens of an OpenID Connect issuer; none if absent.
    pub oidc: Option<Oidc>,
    /// CA that renews machines' certificates; they are not renewed if absent.
    pub issuer: Option<IssuerFiles>,
    /// The boot service, which gives hosts their iPXE scripts and images. If absent, the site needs a boot server of its own.
    pub boot: Option<Boot>,
    /// NICo's own agent, on DPUs that still run it.
    #[serde(default)]
    pub nico_agent: NicoAgent,
    /// Log lines.
    #[serde(default)]
    pub log: Log,
    /// Settings for requests to BMCs.
    #[serde(default)]
    pub bmc: BmcAccess,
    /// How expected hosts are paired with their DPUs.
    #[serde(default)]
    pub discovery: Discovery,
    /// What the controller installs on DPUs; they are installed in another way if absent.
    pub dpu_install: Option<DpuInstall>,
    /// DHCP for BMCs and DPUs, by a Kea server that the controller configures; left to other services if absent.
    pub management_dhcp: Option<ManagementDhcp>,
    /// Desired firmware.
    #[serde(default)]
    pub firmware: Firmware,
    /// Limits of what rules can do to tenants.
    #[serde(default)]
    pub interlocks: InterlockSettings,
    /// How network settings, templates and agents reach the DPUs.
    #[serde(default)]
    pub rollout: RolloutSettings,
    /// Whether hosts' firmware is compared with the catalogue, and updated without a request.
    #[serde(default)]
    pub firmware_updates: FirmwareUpdateSettings,
    /// How hosts' serial consoles are opened.
    #[serde(default)]
    pub consoles: ConsoleSettings,
    /// How the health of hosts' parts is read from their BMCs.
    #[serde(default)]
    pub sensors: SensorSettings,
    /// What the site asks of the wiping of disks.
    #[serde(default)]
    pub wipe: WipeSettings,
    /// How many decisions are kept for `sitectl rules replay`.
    #[serde(default)]
    pub replay: ReplayLimits,
    /// The backups that the controller makes by itself.
    #[serde(default)]
    pub backups: BackupSettings,
    /// Instances.
    #[serde(default)]
    pub instances: Instances,
    /// Tenants.
    #[serde(default)]
    pub tenants: TenantSettings,
    /// Switches of the site, which rules see; `sitectl rules facts site` lists them.
    #[serde(default)]
    pub site: rules::Site,
    /// Versions of the agent that should be replaced, each with the date since when.
    #[serde(default, deserialize_with = "values::dates")]
    pub superseded_agents: BTreeMap<String, String>,
    /// Timeouts in seconds, by name; they override those of the rule pack.
    #[serde(default, deserialize_with = "values::whole_seconds")]
    pub rule_timeouts: BTreeMap<String, i64>,
    /// Limits by name; they override those of the rule pack.
    #[serde(default)]
    pub rule_limits: BTreeMap<String, i64>,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            site_name: None,
            listen: default_listen(),
            open: false,
            metrics_listen: None,
            unprefixed_metrics: None,
            ui_listen: None,
            ui_actions: false,
            database_file: None,
            read_replica_file: None,
            read_replica: None,
            database: default_database(),
            standby: false,
            rules: None,
            rules_changed_share: default_rules_changed_share(),
            replace_rules: false,
            accept_lost_logins: false,
            new_site: false,
            time_zone: None,
            require_reason: false,
            site_file: None,
            address_file: None,
            timing: Timing::default(),
            notifications: Notifications::default(),
            tls: None,
            access: None,
            oidc: None,
            issuer: None,
            boot: None,
            nico_agent: NicoAgent::default(),
            log: Log::default(),
            bmc: BmcAccess::default(),
            discovery: Discovery::default(),
            dpu_install: None,
            management_dhcp: None,
            firmware: Firmware::default(),
            interlocks: InterlockSettings::default(),
            rollout: RolloutSettings::default(),
            firmware_updates: FirmwareUpdateSettings::default(),
            consoles: ConsoleSettings::default(),
            sensors: SensorSettings::default(),
            wipe: WipeSettings::default(),
            replay: ReplayLimits::default(),
            backups: BackupSettings::default(),
            instances: Instances::default(),
            tenants: TenantSettings::default(),
            site: rules::Site::default(),
            superseded_agents: BTreeMap::new(),
            rule_timeouts: BTreeMap::new(),
            rule_limits: BTreeMap::new(),
        }
    }
}

impl Config {
    /// Returns what these settings claim: the controller's addresses, and the management networks with their servers.
    #[must_use]
    pub fn claims(&self) -> Vec<Claim> {
        let api_port = Some(self.listen.port());
        let mut claims = Vec::from_iter(Claim::of_server("listen", self.listen.ip(), api_port));
        if let Some(boot) = &self.boot {
            let at = |field, url: &ServerUrl, port| Claim::of_server(field, url.address()?, port);
            claims.extend(at("boot.url", &boot.url, Some(boot.url.port())));
            claims.extend(match &boot.controller_url {
                Some(url) => at("boot.controller_url", url, Some(url.port())),
                None => at("boot.controller_url", &boot.url, api_port),
            });
        }
        if let Some(dhcp) = &self.management_dhcp {
            claims.extend(dhcp.subnet_claims());
            for server in &dhcp.dns_servers {
                claims.extend(Claim::of_name_server("management_dhcp.dns_servers", (*server).into()));
            }
            for server in &dhcp.ntp_servers {
                claims.extend(Claim::of_time_server("management_dhcp.ntp_servers", (*server).into()));
            }
        }
        claims
    }

    /// Reads a file. Relative paths in it are relative to the file's directory.
    ///
    /// # Errors
    /// If it cannot be read, is not TOML, or has an unknown key or an invalid value.
    pub fn read(path: &Path) -> Result<Self, ConfigError> {
        let shown = path.display().to_string();
        let text = read_document(path, MAX_BYTES).map_err(|error| read_fault(path, &error))?;
        let mut config = Self::parse(&shown, &text)?;
        let base = path.parent().unwrap_or(Path::new(""));
        let files = [
            &mut config.rules,
            &mut config.site_file,
            &mut config.address_file,
            &mut config.bmc.ca,
            &mut config.bmc.uefi_password_file,
            &mut config.bmc.login_file,
            &mut config.bmc.vendor_tables,
            &mut config.bmc.dpu_platform_certificate,
            &mut config.firmware.catalogue,
            &mut config.backups.directory,
        ];
        for file in files.into_iter().filter_map(Option::as_mut) {
            *file = base.join(&*file);
        }
        config.bmc.read_platform_certificate()?;
        if let Some(install) = &mut config.dpu_install {
            install.resolve(base);
        }
        config.management_dhcp.iter_mut().for_each(|dhcp| dhcp.resolve_paths(base));
        config.consoles.directory = base.join(&config.consoles.directory);
        let bmc = &mut config.bmc;
        for command in
            [&mut bmc.uefi_password_command, &mut bmc.new_password_command, &mut bmc.new_uefi_password_command]
        {
            if let Some(program) = command.first_mut().filter(|program| program.contains('/')) {
                *program = base.join(&*program).display().to_string();
            }
        }
        if let Some(tls) = &mut config.tls {
            for file in [Some(&mut tls.cert), Some(&mut tls.key), tls.client_ca.as_mut()].into_iter().flatten() {
                *file = base.join(&*file);
            }
        }
        if let Some(issuer) = &mut config.issuer {
            for file in [&mut issuer.cert, &mut issuer.key] {
                *file = base.join(&*file);
            }
        }
        if let Some(boot) = &mut config.boot {
            boot.resolve_paths(base);
        }
        if let Some(access) = &mut config.access
            && let Some(file) = &mut access.refused
        {
            *file = base.join(&*file);
        }
        if let Some(oidc) = &mut config.oidc {
            oidc.resolve_paths(base);
        }
        let url_in = |file: &PathBuf| {
            let file = base.join(file);
            read_document(&file, MAX_BYTES)
                .map(|text| text.trim().to_owned())
                .map_err(|error| read_fault(&file, &error))
        };
        if let Some(file) = &config.database_file {
            config.database = url_in(file)?;
        }
        config.read_replica = config.read_replica_file.as_ref().map(url_in).transpose()?;
        if let Some(file) = config.database.strip_prefix("sqlite:")
            && file != ":memory:"
        {
            config.database = format!("sqlite:{}", base.join(file).display());
        }
        if !config.database.starts_with("sqlite:") {
            config.bmc.login_file.get_or_insert_with(|| base.join("bmc-logins.json"));
        }
        Ok(config)
    }

    /// Reads the text of a file; `path` is its name in errors.
    ///
    /// # Errors
    /// If it is not TOML, or has an unknown key or an invalid value.
    pub fn parse(path: &str, text: &str) -> Result<Self, ConfigError> {
        let wrong = |fault: String| ConfigError::Wrong { path: path.to_owned(), fault: without_passwords(&fault) };
        let mut config: Self = syntax::parse(text).map_err(wrong)?;
        for (name, value) in [
            ("timing.sweep_secs", config.timing.sweep_secs),
            ("timing.report_times_secs", config.timing.report_times_secs),
            ("timing.drain_secs", config.timing.drain_secs),
            ("bmc.timeout_secs", config.bmc.timeout_secs),
        ] {
            if !(0.01..=86_400.0).contains(&value) {
                return Err(wrong(format!("{name}: {value} is not within 0.01 and 86400 seconds")));
            }
        }
        if let Some(fault) = config
            .interlocks
            .fault()
            .or_else(|| config.rollout.fault())
            .or_else(|| config.wipe.fault())
            .or_else(|| config.bmc.accounts_fault())
            .or_else(|| config.oidc.as_ref()?.fault())
            .or_else(|| config.sensors.fault())
            .or_else(|| config.consoles.fault())
            .or_else(|| config.backups.fault())
            .or_else(|| firmware_updates::rule_fault(&config.rule_timeouts, &config.rule_limits))
        {
            return Err(wrong(fault));
        }
        let superseded =
            config.superseded_agents.iter().map(|(version, date)| match date.parse::<prost_types::Timestamp>() {
                Ok(since) => Ok((version.clone(), types::Timestamp::from(since).micros())),
                Err(_) => {
                    Err(wrong(format!("superseded_agents.\"{version}\": `{date}` is not a date like 2026-01-31")))
                }
            });
        config.site.superseded_agents = superseded.collect::<Result<BTreeMap<_, _>, _>>()?.into();
        if (config.site.weekday, config.site.midnight_at) != Default::default() {
            return Err(wrong("site: the day and time come from the clock; set `time_zone` at the top".to_owned()));
        }
        if let Some(zone) = &config.time_zone {
            config.site.utc_offsets = time_zone::utc_offsets(zone).map_err(wrong)?.into();
        }
        if let Some(dhcp) = &config.management_dhcp {
            dhcp.check().map_err(|fault| wrong(format!("management_dhcp.{fault}")))?;
        }
        config.site.dpu_install =
            dpu_install::is_on(&config.site, config.boot.as_ref(), config.dpu_install.as_ref()).map_err(wrong)?;
        match &config.boot {
            Some(boot) => {
                let has_client_ca = config.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some());
                boot.validate(config.tls.is_some(), has_client_ca, config.issuer.is_some()).map_err(wrong)?;
                config.site.boot_service = true;
            }
            None if config.site.boot_service => {
                return Err(wrong("site.boot_service: is set by the table [boot], which is missing".to_owned()));
            }
            None => {}
        }
        let boots_without_dpus = config.boot.as_ref().is_some_and(|boot| boot.hosts_without_dpus);
        if boots_without_dpus && config.management_dhcp.is_none() {
            let fault = "boot.hosts_without_dpus: needs [management_dhcp], whose leases identify such hosts";
            return Err(wrong(fault.to_owned()));
        }
        if config.site.boot_without_dpus && !boots_without_dpus {
            return Err(wrong("site.boot_without_dpus: is set by `boot.hosts_without_dpus`".to_owned()));
        }
        (config.site.boot_without_dpus, config.discovery.boots_without_dpus) = (boots_without_dpus, boots_without_dpus);
        let derived = [
            ("sensors", config.site.sensors && !config.sensors.enabled, "`sensors.enabled`"),
            ("consoles", config.site.consoles && !config.consoles.enabled, "`consoles.enabled`"),
            ("dpu_platform_key", config.site.dpu_platform_key, "`bmc.dpu_platform_certificate`"),
            ("fabric_agent", config.site.fabric_agent, "`infiniband` in the site file"),
            ("measured_boot", config.site.measured_boot, "`attestation` in the site file"),
        ];
        if let Some((name, _, by)) = derived.into_iter().find(|(_, is_set_by_hand, _)| *is_set_by_hand) {
            return Err(wrong(format!("site.{name}: is set by {by}")));
        }
        config.site.dpu_platform_key = config.bmc.dpu_platform_certificate.is_some();
        if config.site.supernic_lock && config.boot.is_none() {
            return Err(wrong("site.supernic_lock: needs [boot], whose discovery image sets the lock".to_owned()));
        }
        (config.site.sensors, config.site.consoles) = (config.sensors.enabled, config.consoles.enabled);
        let checks = config.firmware_updates.check || config.firmware_updates.automatic;
        if !checks && (config.site.firmware_check || config.site.outdated_firmware_prevents_allocations) {
            return Err(wrong("site: its switches about firmware need `firmware_updates.check`".to_owned()));
        }
        (config.firmware_updates.check, config.site.firmware_check) = (checks, checks);
        let share = config.rules_changed_share;
        if !(0.0..=1.0).contains(&share) {
            return Err(wrong(format!("rules_changed_share: {share} is not a share from 0 to 1")));
        }
        if !config.nico_agent.register_from.is_empty() && config.issuer.is_none() {
            return Err(wrong("nico_agent.register_from: needs [issuer], which signs the certificates".to_owned()));
        }
        if config.nico_agent.version.as_deref().is_some_and(|version| version.trim().is_empty()) {
            return Err(wrong("nico_agent.version: is empty; leave it out if all agents keep theirs".to_owned()));
        }
        Ok(config)
    }
}

fn default_rules_changed_share() -> f64 {
    0.2
}

fn default_listen() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 1079))
}

fn default_database() -> String {
    "sqlite:site.db".to_owned()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn an_empty_file_gives_the_defaults() {
        assert_eq!(Config::parse("c", "").unwrap(), Config::default());
    }

    #[test]
    fn fractions_of_a_second_are_kept() {
        let config = Config::parse("c", "listen = '127.0.0.1:0'\n[timing]\nsweep_secs = 0.5").unwrap();
        assert_eq!((config.timing.sweep(), config.listen.port()), (Duration::from_millis(500), 0));
    }

    #[test]
    fn a_time_zone_has_summer_time() {
        let site = Config::parse("c", "time_zone = 'CET-1CEST,M3.5.0,M10.5.0/3'").unwrap().site;
        // 2026-03-29 01:00 UTC, and midnight by the clocks before and after it.
        let change = 1_774_746_000_000_000;
        assert_eq!(site.at(change - 1).clock_change_at, Some(change));
        assert_eq!([change - 1, change].map(|now| (change - site.at(now).midnight_at) / 3_600_000_000), [2, 3]);
    }

    #[test]
    fn what_is_wrong_is_named() {
        for (text, fault) in [
            ("lisen = 'x'", "c: line 1: lisen: unknown key, did you mean `listen`?"),
            ("[tls]\ncert='a'\nkey='b'\nca='c'", "c: line 4: tls.ca: unknown key; known are cert, key, client_ca"),
            ("open = true\n\n[timng]\nsweep_secs = 1", "c: line 3: timng: unknown key, did you mean `timing`?"),
            ("[timing]\nsweep_secs = 0", "c: timing.sweep_secs: 0 is not within 0.01 and 86400 seconds"),
            (
                "[nico_agent]\nregister_from = ['10.0.0.0/8']",
                "c: nico_agent.register_from: needs [issuer], which signs the certificates",
            ),
            ("[nico_agent]\nversion = ' '", "c: nico_agent.version: is empty; leave it out if all agents keep theirs"),
            ("site.weekday = 'friday'", "c: site: the day and time come from the clock; set `time_zone` at the top"),
            (
                "time_zone = 'Europe/Olso'",
                "c: time_zone: `Europe/Olso` is not in /usr/share/zoneinfo: name a zone like `Europe/Oslo`, or install tzdata",
            ),
            ("rules_changed_share = 20", "c: rules_changed_share: 20 is not a share from 0 to 1"),
            ("[timing]\nsweep_secs = nan", "c: timing.sweep_secs: NaN is not within 0.01 and 86400 seconds"),
        ] {
            assert_eq!(Config::parse("c", text).unwrap_err().to_string(), fault);
        }
        let secret = "database = 'postgres://site:p@ss@db/site?password=x";
        let error = Config::parse("c", secret).unwrap_err().to_string();
        assert!(
            error.contains("postgres://***@") && !error.contains("p@ss") && !error.contains("password=x"),
            "{error}"
        );
        let error = Config::parse("c", "instances.fulfilled_by_others = ['os.userdata']").unwrap_err().to_string();
        assert!(error.contains("unknown variant `os.userdata`, expected one of `os.ipxe`"), "{error}");
        let error = Config::parse("c", "database = 7").unwrap_err().to_string();
        assert!(error.contains("line 1") && error.contains("expected a string"), "{error}");
    }
}
