//! The table `[boot]` of the configuration file.

use std::{
    fmt,
    net::{IpAddr, SocketAddr},
    path::{Path, PathBuf},
    time::Duration,
};

use serde::Deserialize;
use url::Url;

/// The boot service.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Boot {
    /// Address of its HTTP server. It identifies hosts by their source address, so no proxy or NAT may hide that.
    #[serde(default = "default_listen")]
    pub listen: SocketAddr,
    /// How hosts reach it, e.g. `http://10.180.61.80:8080`. The host `controller_address` stands for that key of the site
    /// file.
    pub url: ServerUrl,
    /// Directory with `ARCH/ipxe.efi`, `ARCH/vmlinuz` and `ARCH/initrd.img`, where ARCH is `x86_64` or `aarch64`. Anybody
    /// who reaches the service can read all files in it.
    pub directory: PathBuf,
    /// How discovery images reach the gRPC server. If absent: the host of `url`, with the port of the top-level `listen`.
    pub controller_url: Option<ServerUrl>,
    /// PEM certificate of the CA that signed `tls.cert`, which discovery images trust; `tls.client_ca` if absent.
    pub ca: Option<PathBuf>,
    /// Directory with templates of iPXE scripts, which override the built-in ones of the same name. It is read at the
    /// start.
    pub templates: Option<PathBuf>,
    /// How long a tenant's system may still run after its BMC has accepted a restart, in seconds. Its host gets no token
    /// before then.
    #[serde(default = "default_restart_grace", deserialize_with = "types::Seconds::number")]
    pub restart_grace_secs: f64,
    /// The site installs its DPUs in another way than by `[dpu_install]`.
    #[serde(default)]
    pub external_dpu_install: bool,
    /// Hosts without DPUs boot from here too, on a network of `[management_dhcp]`. Nothing isolates them, and only their
    /// addresses identify them.
    #[serde(default)]
    pub hosts_without_dpus: bool,
}

impl Boot {
    /// How long a tenant's system may still run after a restart was accepted.
    #[must_use]
    pub fn restart_grace(&self) -> Duration {
        Duration::try_from_secs_f64(self.restart_grace_secs).unwrap_or_default()
    }

    /// Makes relative paths start from `base`.
    pub(super) fn resolve_paths(&mut self, base: &Path) {
        for path in [Some(&mut self.directory), self.ca.as_mut(), self.templates.as_mut()].into_iter().flatten() {
            *path = base.join(&*path);
        }
    }

    /// Refuses settings with which no discovery image could call the controller.
    pub(super) fn validate(&self, has_tls: bool, has_client_ca: bool, has_issuer: bool) -> Result<(), String> {
        let grace = self.restart_grace_secs;
        if !(0.0..=3600.0).contains(&grace) {
            return Err(format!("boot.restart_grace_secs: {grace} is not within 0 and 3600 seconds"));
        }
        let fault = if self.url.is_https() {
            "boot.url: has to begin with http://, as the boot service has no TLS"
        } else if has_client_ca && !has_issuer {
            "[boot] needs [issuer], which signs the certificates of discovery images"
        } else if has_tls && !has_client_ca && self.ca.is_none() {
            "boot.ca: is missing; discovery images need the CA that signed tls.cert"
        } else if has_tls && self.controller_url.as_ref().is_some_and(|url| !url.is_https()) {
            "boot.controller_url: has to begin with https://, as the controller has [tls]"
        } else {
            return Ok(());
        };
        Err(fault.to_owned())
    }
}

/// The scheme, host and port of an HTTP server, without a final slash. It has no character that iPXE, a kernel's command
/// line or a DHCP server would interpret.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct ServerUrl {
    text: String,
    host: String,
    port: u16,
}

/// Leaves room for a file's path in a DHCP option of 255 bytes.
const MAX_URL_BYTES: usize = 200;

impl ServerUrl {
    /// Its name or address, that of IPv6 in brackets.
    #[must_use]
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Its port, or that of its scheme.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port
    }

    /// Its address, unless it has a name.
    #[must_use]
    pub fn address(&self) -> Option<IpAddr> {
        self.host.trim_matches(['[', ']']).parse().ok()
    }

    fn is_https(&self) -> bool {
        self.text.starts_with("https:")
    }
}

impl TryFrom<String> for ServerUrl {
    type Error = String;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let invalid = |cause: &str| format!("{cause}; expected a URL like `http://10.180.61.80:8080`");
        let url = Url::parse(&text).map_err(|error| invalid(&error.to_string()))?;
        if !matches!(url.scheme(), "http" | "https") {
            return Err(invalid("its scheme is neither http nor https"));
        }
        let origin = url.origin().ascii_serialization();
        if url.as_str().strip_suffix('/') != Some(origin.as_str()) {
            return Err(invalid("it has more than a host and a port"));
        }
        let host = url.host_str().unwrap_or_default().to_owned();
        let is_plain = host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte));
        let parsed = Self { text: origin, host, port: url.port_or_known_default().unwrap_or_default() };
        let is_unspecified = parsed.address().is_some_and(|address| address.is_unspecified());
        if !is_plain || is_unspecified || url.port() == Some(0) || parsed.text.len() > MAX_URL_BYTES {
            return Err(invalid("no client can connect to its host and port"));
        }
        Ok(parsed)
    }
}

impl fmt::Display for ServerUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

fn default_listen() -> SocketAddr {
    SocketAddr::from(([0, 0, 0, 0], 8080))
}

fn default_restart_grace() -> f64 {
    15.0
}
