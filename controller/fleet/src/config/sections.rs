//! The tables of the configuration file.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    time::Duration,
};

use bmc::Secret;
use ipnet::IpNet;
use serde::Deserialize;
use types::read_secret;

use super::{
    command::password_from,
    error::{ConfigError, MAX_BYTES, read_fault},
};

/// Desired firmware.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Firmware {
    /// Catalogue of firmware versions and files. Without one, a service has to report which updates a host needs.
    pub catalogue: Option<PathBuf>,
    /// Version that the BMCs of DPUs should have, as they report it. Used for DPUs without an entry in the catalogue;
    /// without either, a new DPU waits.
    pub dpu_bmc: Option<String>,
}

/// Settings for requests to BMCs.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BmcAccess {
    /// PEM certificate of the CA that issued the BMCs' certificates. Without it, the TLS key of each BMC is remembered at
    /// first contact.
    pub ca: Option<PathBuf>,
    /// A BMC whose TLS key has changed gets no password until `sitectl bmc accept-key`; if false, there is only a warning.
    /// If absent: true, except on a site that has run a release without this setting. Not used with `ca`.
    pub enforce_keys: Option<bool>,
    /// Limit for one request, in seconds.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub timeout_secs: f64,
    /// File with the UEFI password of the site's hosts; without one, hosts that need a password wait.
    pub uefi_password_file: Option<PathBuf>,
    /// A command that prints that password, instead of the file: the program and its arguments.
    pub uefi_password_command: Vec<String>,
    /// A command that prints a new BMC password for the machine named by its last argument, and stores it in the site's
    /// secret store. Without one, the controller generates new passwords itself.
    pub new_password_command: Vec<String>,
    /// The same for new UEFI passwords.
    pub new_uefi_password_command: Vec<String>,
    /// File in which the controller stores users and passwords of BMCs. By default, it is next to the SQLite database,
    /// or next to the configuration for other databases. Once the controller has changed a password, it does not start
    /// without this file.
    pub login_file: Option<PathBuf>,
    /// A BMC whose vendor is neither set nor recognised counts as `generic`, so its settings are not checked.
    /// If absent: only on a site that has run the first release.
    pub unknown_is_generic: Option<bool>,
    /// YAML file with models of machines, which add to the vendors' tables or override them. It is read at the start.
    pub vendor_tables: Option<PathBuf>,
    /// The site's own accounts on hosts' BMCs, each with its highest role, as in `{ monitor = "ReadOnly" }`. They never
    /// count as left by a tenant.
    pub own_accounts: BTreeMap<String, String>,
    /// PEM certificate that a DPU without a platform key gets for secure boot. If absent, that is a work order.
    pub dpu_platform_certificate: Option<PathBuf>,
    /// The text of that file.
    #[serde(skip)]
    pub platform_certificate: Option<String>,
}

impl Default for BmcAccess {
    fn default() -> Self {
        Self {
            ca: None,
            enforce_keys: None,
            timeout_secs: 30.0,
            uefi_password_file: None,
            uefi_password_command: Vec::new(),
            new_password_command: Vec::new(),
            new_uefi_password_command: Vec::new(),
            login_file: None,
            unknown_is_generic: None,
            vendor_tables: None,
            own_accounts: BTreeMap::new(),
            dpu_platform_certificate: None,
            platform_certificate: None,
        }
    }
}

impl BmcAccess {
    /// Limit for one request.
    #[must_use]
    pub fn timeout(&self) -> Duration {
        seconds(self.timeout_secs)
    }

    /// Returns the fault of `own_accounts`, if it has one.
    pub(super) fn accounts_fault(&self) -> Option<String> {
        let is_plain = |text: &String| !text.is_empty() && text.trim() == text;
        let (name, _) = self.own_accounts.iter().find(|(name, role)| !is_plain(name) || !is_plain(role))?;
        Some(format!(
            "bmc.own_accounts: `{}` needs a name and a role, as in `monitor = \"ReadOnly\"`",
            name.escape_debug()
        ))
    }

    /// Reads `dpu_platform_certificate`.
    pub(super) fn read_platform_certificate(&mut self) -> Result<(), ConfigError> {
        let Some(path) = &self.dpu_platform_certificate else { return Ok(()) };
        let text = types::read_document(path, MAX_BYTES).map_err(|error| read_fault(path, &error))?;
        if text.matches("-----BEGIN").count() != 1 || !text.contains("-----BEGIN CERTIFICATE-----") {
            return Err(read_fault(path, &std::io::Error::other("it must have one PEM certificate, and no key")));
        }
        self.platform_certificate = Some(text.replace('\r', ""));
        Ok(())
    }

    /// The UEFI password, from its file or its command.
    ///
    /// # Errors
    /// If there is none.
    pub fn uefi_password(&self) -> Result<Option<Secret>, ConfigError> {
        if !self.uefi_password_command.is_empty() {
            if self.uefi_password_file.is_some() {
                return Err(ConfigError::UefiPassword("there is `uefi_password_file`, too: say it once".to_owned()));
            }
            let password = password_from(&self.uefi_password_command, Path::new(""));
            return match password {
                Ok(password) => Ok(Some(Secret::new(password))),
                Err(fault) => Err(ConfigError::UefiPassword(fault.to_string())),
            };
        }
        let Some(path) = &self.uefi_password_file else { return Ok(None) };
        let text = read_secret(path, MAX_BYTES).map_err(|error| read_fault(path, &error))?;
        match text.trim() {
            "" => Err(read_fault(path, &std::io::Error::other("it is empty"))),
            password => Ok(Some(Secret::new(password))),
        }
    }
}

/// Times in seconds; fractions are allowed.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Timing {
    /// Time between two sweeps. Each checks 500 hosts for missed changes, and evaluates those that were idle for 120 sweeps.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub sweep_secs: f64,
    /// Seconds between writing the times of DPUs' last unchanged reports to the database.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub report_times_secs: f64,
    /// How long a shutdown waits for running work.
    #[serde(deserialize_with = "types::Seconds::number")]
    pub drain_secs: f64,
}

impl Default for Timing {
    fn default() -> Self {
        Self { sweep_secs: 30.0, report_times_secs: 60.0, drain_secs: 10.0 }
    }
}

impl Timing {
    /// Time between writing the times of DPUs' last unchanged reports.
    #[must_use]
    pub fn report_times(&self) -> Duration {
        seconds(self.report_times_secs)
    }

    /// Time between sweeps.
    #[must_use]
    pub fn sweep(&self) -> Duration {
        seconds(self.sweep_secs)
    }

    /// How long a shutdown waits.
    #[must_use]
    pub fn drain(&self) -> Duration {
        seconds(self.drain_secs)
    }
}

/// Certificate and key of the server.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// Certificate chain, PEM.
    pub cert: PathBuf,
    /// Private key, PEM.
    pub key: PathBuf,
    /// CA that signs client certificates; clients need none if absent.
    pub client_ca: Option<PathBuf>,
}

/// Log lines.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Log {
    /// How they are written.
    pub format: LogFormat,
    /// What is written, e.g. `info` or `controller=debug`.
    pub filter: String,
    /// Collector to which requests and decisions are sent as traces, by OTLP over gRPC without TLS, e.g.
    /// `http://localhost:4317`.
    pub otlp: Option<String>,
}

impl Default for Log {
    fn default() -> Self {
        Self { format: LogFormat::Text, filter: "info".to_owned(), otlp: None }
    }
}

/// How log lines are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// For people.
    Text,
    /// For programs.
    Json,
}

/// Roles by names in client certificates: `OU=NAME`, or a URI, which may end with `*`. In URIs of machines,
/// `{machine_id}` stands for their id.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Access {
    /// DPUs and hosts: each may only report for itself.
    pub machines: Vec<String>,
    /// May do everything.
    pub operators: Vec<String>,
    /// May read what operators read, except tenants' secrets, and change nothing.
    pub viewers: Vec<String>,
    /// Services that act for tenants.
    pub tenants: Vec<String>,
    /// Credentials of one tenant each: URIs in which `{tenant}` stands for its name.
    pub bound_tenants: Vec<String>,
    /// Services that report events and health of hosts.
    pub observers: Vec<String>,
    /// `fabric-agent`, which may only read what InfiniBand should have, and report what it has.
    pub fabric_agents: Vec<String>,
    /// Services that take work orders: by the name in their certificate, the actions that each may do, e.g. `dpf.*`.
    pub services: BTreeMap<String, Vec<String>>,
    /// File of revoked certificates, one per line: a serial number in hexadecimal, a URI, `OU=NAME` or `CN=NAME`.
    pub refused: Option<PathBuf>,
}

impl Default for Access {
    fn default() -> Self {
        Self {
            machines: vec!["spiffe://forge.local/forge-system/machine/{machine_id}".to_owned()],
            operators: vec!["OU=operators".to_owned()],
            viewers: vec!["OU=viewers".to_owned()],
            tenants: vec!["OU=tenants".to_owned()],
            bound_tenants: Vec::new(),
            observers: vec!["OU=observers".to_owned()],
            fabric_agents: vec!["OU=fabric-agents".to_owned()],
            services: BTreeMap::new(),
            refused: None,
        }
    }
}

/// Tenants.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct TenantSettings {
    /// Refuses a request that names an unknown tenant, instead of creating that.
    pub must_exist: bool,
    /// Calls that the credentials bound to one tenant may make together; those of ten seconds may come at once.
    pub calls_per_second: std::num::NonZeroU32,
    /// Multiplies what a tenant's images and keys, its groups' rules and its instances may each take together.
    pub storage_factor: std::num::NonZeroU8,
    /// MiB that their changes may add to the audit log in a day, even at once; 0 for no limit.
    pub audit_megabytes_per_day: u32,
    /// Milliseconds of CPU time that those calls may take each second; those of 20 seconds may be taken at once.
    pub cpu_millis_per_second: std::num::NonZeroU32,
    /// A tenant may create tokens until it has this many valid ones. With 0, only operators manage tokens.
    pub max_tokens: u8,
    /// For how many days at most a token is valid that a tenant creates. No token is valid for more than 365.
    pub max_token_days: std::num::NonZeroU16,
    /// So many of a tenant's instances whose release has not finished count against no quota. Further ones do.
    pub max_unfinished_releases: u16,
}

impl Default for TenantSettings {
    fn default() -> Self {
        Self {
            must_exist: false,
            storage_factor: std::num::NonZeroU8::MIN,
            max_tokens: 0,
            max_unfinished_releases: 8,
            max_token_days: std::num::NonZeroU16::MIN.saturating_add(29),
            calls_per_second: std::num::NonZeroU32::MIN.saturating_add(49),
            audit_megabytes_per_day: 64,
            cpu_millis_per_second: std::num::NonZeroU32::MIN.saturating_add(99),
        }
    }
}

/// Instances.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Instances {
    /// What others on the site read from an instance's config and fulfil. Requests for the rest are refused.
    pub fulfilled_by_others: BTreeSet<OthersFulfil>,
    /// How many virtual functions HBN has ports for on each DPU. Requests for others are refused.
    /// If absent: 14, but 16 on a site that has run a release without this setting.
    pub virtual_functions: Option<VirtualFunctions>,
}

/// How many virtual functions each DPU has, numbered from 0. The default is that of HBN.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "u32")]
pub struct VirtualFunctions(u32);

impl VirtualFunctions {
    /// As many as a DPU can have.
    pub const MAX: Self = Self(traffic::limits::MAX_VIRTUAL_FUNCTIONS);

    /// Their number.
    #[must_use]
    pub fn count(self) -> u32 {
        self.0
    }
}

impl Default for VirtualFunctions {
    fn default() -> Self {
        Self(traffic::limits::DEFAULT_VIRTUAL_FUNCTIONS)
    }
}

impl TryFrom<u32> for VirtualFunctions {
    type Error = String;

    fn try_from(count: u32) -> Result<Self, Self::Error> {
        let most = traffic::limits::MAX_VIRTUAL_FUNCTIONS;
        if count <= most { Ok(Self(count)) } else { Err(format!("must be 0 to {most}, not {count}")) }
    }
}

/// A field of an instance's config that the controller only keeps: a boot server, or an agent with a metadata service,
/// can read and fulfil it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum OthersFulfil {
    /// The iPXE script that the host boots.
    #[serde(rename = "os.ipxe")]
    Ipxe,
    /// An image of the site.
    #[serde(rename = "os.os_image_id")]
    OsImage,
    /// An operating system of the site.
    #[serde(rename = "os.operating_system_id")]
    OperatingSystem,
    /// The operating system reports that it is up, and the instance is not ready before.
    #[serde(rename = "os.phone_home_enabled")]
    PhoneHome,
    /// The iPXE script runs at every boot.
    #[serde(rename = "os.run_provisioning_instructions_on_every_boot")]
    EveryBoot,
    /// Data for the operating system's first boot.
    #[serde(rename = "os.user_data")]
    UserData,
    /// SSH keys.
    #[serde(rename = "tenant.tenantKeysetIds")]
    Keysets,
    /// A disk image by its URL.
    #[serde(rename = "os.image")]
    Image,
    /// SSH keys in the instance's own config.
    #[serde(rename = "os.ssh_keys")]
    SshKeys,
}

/// CA that renews machines' certificates.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct IssuerFiles {
    /// Certificate of the CA, PEM; `tls.client_ca` must trust it.
    pub cert: PathBuf,
    /// Its private key, PEM.
    pub key: PathBuf,
    /// How long a certificate is valid, in days.
    #[serde(default = "thirty")]
    pub valid_days: u16,
    /// How long after its expiry a certificate may still be renewed, in days.
    #[serde(default = "thirty")]
    pub late_days: u16,
}

/// What NICo's own agent, `forge-dpu-agent`, may do and is told, on DPUs that still run it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NicoAgent {
    /// Networks from which DPUs that the site knows get a certificate for their serial numbers. Nothing but DPUs may be
    /// able to send from them.
    #[serde(deserialize_with = "super::values::prefixes")]
    pub register_from: Vec<IpNet>,
    /// Version that the agents should have: others install it. If absent, all keep theirs.
    pub version: Option<String>,
    /// Name of the site in the metadata that the agents serve to tenants.
    pub site_name: Option<String>,
}

fn thirty() -> u16 {
    30
}

fn seconds(value: f64) -> Duration {
    Duration::try_from_secs_f64(value).unwrap_or_default()
}
