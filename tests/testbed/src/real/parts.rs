//! Finds the real parts that are installed on this machine. Tests check before they use one.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::OnceLock,
};

/// A real part that tests use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Part {
    /// Permission to create network namespaces.
    Namespaces,
    /// FRR's `zebra`, `bgpd` and `vtysh`.
    Frr,
    /// `kea-dhcp4`.
    Kea,
    /// `kea-dhcp6`, and `dhcpcd` as its client.
    Dhcp6,
    /// ISC's `dhcpd`.
    Dhcpd,
    /// `udhcpc`, the DHCP client of simulated hosts.
    DhcpClient,
    /// `supervisord`, which runs the built-in DHCP server, and `dhclient` and `dhcpcd` as further clients.
    Supervisor,
    /// User-Mode Linux, for VRFs.
    Guest,
    /// PostgreSQL's server programs.
    Postgres,
    /// `chromium`, and `chromedriver` to control it.
    Browser,
    /// `sushy-emulator`, a BMC.
    RedfishEmulator,
    /// `rf_service_validator`, which checks a BMC against the Redfish schemas.
    RedfishValidator,
    /// `openapi-python-client` and `schemathesis`, as clients of the HTTP API.
    ApiClients,
    /// `ansible` and `ansible-inventory`.
    Ansible,
    /// `ipmitool`, and `ipmi_sim` as a BMC.
    Ipmi,
    /// `ssh` and `sshd`.
    Ssh,
    /// `node`, and `oidc-provider` as an issuer of tokens.
    Oidc,
    /// `swtpm`, a TPM, and `tpm2-tools` as a second client.
    Tpm,
}

impl Part {
    /// How to install it.
    fn package(self) -> &'static str {
        match self {
            Self::Namespaces => "root and the Debian package iproute2",
            Self::Frr => "the Debian package frr",
            Self::Kea => "the Debian package kea-dhcp4-server",
            Self::Dhcp6 => "the Debian packages kea-dhcp6-server and dhcpcd-base",
            Self::Dhcpd => "the Debian package isc-dhcp-server",
            Self::DhcpClient => "the Debian package udhcpc",
            Self::Supervisor => "the Debian packages supervisor, isc-dhcp-client and dhcpcd-base",
            Self::Guest => "the Debian packages user-mode-linux and busybox",
            Self::Postgres => "the Debian package postgresql",
            Self::Browser => "the Debian packages chromium and chromium-driver",
            Self::RedfishEmulator => "the Python package sushy-tools, and openssl",
            Self::RedfishValidator => "the Python package redfish-service-validator",
            Self::ApiClients => "the Python packages openapi-python-client and schemathesis",
            Self::Ansible => "the Debian package ansible-core",
            Self::Ipmi => "the Debian packages ipmitool and openipmi",
            Self::Ssh => "the Debian packages openssh-client and openssh-server",
            Self::Oidc => "Node.js and the npm package oidc-provider",
            Self::Tpm => "the Debian packages swtpm, swtpm-tools and tpm2-tools",
        }
    }

    fn there(self) -> bool {
        match self {
            Self::Namespaces => namespaces_work(),
            Self::Frr => frr_program("bgpd").is_file() && program("vtysh").is_some(),
            Self::Kea => program("kea-dhcp4").is_some(),
            Self::Dhcp6 => program("kea-dhcp6").is_some() && program("dhcpcd").is_some(),
            Self::Tpm => ["swtpm", "swtpm_setup", "tpm2_pcrextend"].into_iter().all(|name| program(name).is_some()),
            Self::Dhcpd => program("dhcpd").is_some(),
            Self::DhcpClient => program("udhcpc").is_some(),
            Self::Supervisor => ["supervisord", "dhclient", "dhcpcd"].into_iter().all(|name| program(name).is_some()),
            Self::Guest => program("linux.uml").is_some() && program("busybox").is_some(),
            Self::Postgres => postgres_program("initdb").is_some(),
            Self::Browser => program("chromium").is_some() && program("chromedriver").is_some(),
            Self::RedfishEmulator => emulator_program().is_file() && program("openssl").is_some(),
            Self::RedfishValidator => validator_program().is_file(),
            Self::ApiClients => api_client_program("schemathesis").is_file(),
            Self::Ansible => program("ansible-inventory").is_some(),
            Self::Ipmi => program("ipmitool").is_some() && program("ipmi_sim").is_some(),
            Self::Ssh => program("ssh").is_some() && program("sshd").is_some(),
            Self::Oidc => program("node").is_some() && oidc_packages().join("node_modules/oidc-provider").is_dir(),
        }
    }
}

/// Whether a part is missing.
#[must_use]
pub fn missing(parts: &[Part]) -> bool {
    parts.iter().any(|part| !part.there())
}

/// Fails the test if a part is missing, so that it never passes without having run.
///
/// # Panics
/// If a part is missing.
pub fn require(parts: &[Part]) {
    let lacking: Vec<&str> = parts.iter().filter(|part| !part.there()).map(|part| part.package()).collect();
    assert!(lacking.is_empty(), "this test needs {} (run tests/install)", lacking.join(", "));
}

/// Full path of a program, in PATH or in Debian's directories for system daemons.
pub(super) fn program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let system = ["/usr/sbin", "/sbin"].map(PathBuf::from);
    std::env::split_paths(&path).chain(system).map(|directory| directory.join(name)).find(|file| file.is_file())
}

/// FRR's daemons are not in PATH.
pub(super) fn frr_program(name: &str) -> PathBuf {
    Path::new("/usr/lib/frr").join(name)
}

/// Debian has one directory per release, none of them in PATH.
pub(super) fn postgres_program(name: &str) -> Option<PathBuf> {
    let release = |path: &PathBuf| path.file_name().and_then(|name| name.to_str()?.parse::<u32>().ok());
    let releases = std::fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten().map(|entry| entry.path());
    let newest = releases.filter(|path| path.join("bin").join(name).is_file()).max_by_key(release);
    newest.map(|path| path.join("bin").join(name)).or_else(|| program(name))
}

pub(super) fn emulator_program() -> PathBuf {
    target().join("real-parts/venv/bin/sushy-emulator")
}

/// DMTF's validator of Redfish services.
#[must_use]
pub fn validator_program() -> PathBuf {
    target().join("real-parts/venv/bin/rf_service_validator")
}

/// A program of the virtual environment with the clients of the HTTP API.
#[must_use]
pub fn api_client_program(name: &str) -> PathBuf {
    target().join("real-parts/api-clients/bin").join(name)
}

/// The directory whose `node_modules` has the OIDC issuer.
#[must_use]
pub fn oidc_packages() -> PathBuf {
    target().join("real-parts/oidc")
}

/// Directory for parts that `tests/install` does not install system-wide.
fn target() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target")
}

fn namespaces_work() -> bool {
    static WORK: OnceLock<bool> = OnceLock::new();
    *WORK.get_or_init(|| {
        let name = format!("real-{}-try", std::process::id());
        let ip = |arguments: &[&str]| {
            let quiet = Command::new("ip").args(arguments).stdout(Stdio::null()).stderr(Stdio::null()).status();
            quiet.is_ok_and(|status| status.success())
        };
        ip(&["netns", "add", &name]) && ip(&["netns", "exec", &name, "true"]) & ip(&["netns", "del", &name])
    })
}
