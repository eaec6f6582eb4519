//! A running boot service: its settings, and the text of each script.

use std::{sync::Arc, time::Duration};

use data_encoding::HEXLOWER;
use fleet::{Boot, HostRecord};
use proto::forge;
use rules::BootTarget;
use sha2::{Digest as _, Sha256};
use types::{Timestamp, measured_boot::Served};

use super::{
    scripts::{AUTOEXEC, DISK, DPU, IMAGE, ScriptError, Scripts, Values, WAIT},
    served::ServedFiles,
};

/// The path below which the files of `boot.directory` are served.
pub const FILES_PATH: &str = "/public/blobs/internal";

/// The metadata service of a host's DPU.
const METADATA_URL: &str = "http://169.254.169.254";

/// The controller's gRPC server, as discovery images have to know it.
#[derive(Debug, Clone)]
pub struct GrpcServer {
    /// The port that it listens on.
    pub port: u16,
    /// The certificates of its CA, PEM; `None` without TLS.
    pub ca_pem: Option<String>,
    /// Whether clients need certificates.
    pub needs_certificates: bool,
}

/// An iPXE script for one client. It has no `Debug`, as its text can have a token or a tenant's secrets.
pub struct BootScript {
    /// What it boots; `None` if it asks again, asks the DPU, or leaves iPXE because no rules apply.
    pub target: Option<BootTarget>,
    /// The script.
    pub text: String,
}

/// The settings and templates of the boot service.
#[derive(Debug)]
pub struct BootService {
    url: String,
    files_url: String,
    controller_url: String,
    ca_sha256: Option<String>,
    server: GrpcServer,
    scripts: Scripts,
    files: Arc<ServedFiles>,
    pub(super) restart_grace: Duration,
    pub(super) started_at: Timestamp,
}

impl BootService {
    /// Loads the templates, and renders each once.
    ///
    /// # Errors
    /// If a template of the site is invalid.
    pub fn new(settings: &Boot, server: GrpcServer) -> Result<Self, ScriptError> {
        let scheme = if server.ca_pem.is_some() { "https" } else { "http" };
        let beside = || format!("{scheme}://{}:{}", settings.url.host(), server.port);
        let service = Self {
            url: settings.url.to_string(),
            files_url: format!("{}{FILES_PATH}", settings.url),
            controller_url: settings.controller_url.as_ref().map_or_else(beside, ToString::to_string),
            ca_sha256: server.ca_pem.as_ref().map(|pem| HEXLOWER.encode(&Sha256::digest(pem))),
            server,
            scripts: Scripts::load(settings.templates.as_deref())?,
            files: Arc::new(ServedFiles::new(&settings.directory)),
            restart_grace: settings.restart_grace(),
            started_at: Timestamp::now(),
        };
        for name in [AUTOEXEC, DISK, DPU, IMAGE, WAIT] {
            let known = Values { machine_id: Some("id"), token: Some("token"), known: true, ..service.values() };
            service.scripts.render(name, &known)?;
            service.scripts.render(name, &service.values())?;
        }
        Ok(service)
    }

    /// A warning for each file in `boot.templates` that replaces no template.
    pub fn template_warnings(&self) -> impl Iterator<Item = String> {
        self.scripts.ignored.iter().map(|ignored| format!("boot.templates: ignoring {ignored}"))
    }

    /// How hosts reach the service, without a final slash.
    #[must_use]
    pub fn url(&self) -> &str {
        &self.url
    }

    /// How machines reach the gRPC server.
    #[must_use]
    pub fn controller_url(&self) -> &str {
        &self.controller_url
    }

    /// The CA of the gRPC server, PEM; `None` without TLS.
    #[must_use]
    pub fn ca_pem(&self) -> Option<&str> {
        self.server.ca_pem.as_deref()
    }

    /// The URL of a file below `boot.directory`.
    pub(crate) fn url_of(&self, file: &str) -> String {
        format!("{}/{file}", self.files_url)
    }

    /// The digests of the files that hosts boot now.
    pub(crate) async fn served(&self) -> Served {
        let files = Arc::clone(&self.files);
        tokio::task::spawn_blocking(move || files.digests()).await.unwrap_or_default()
    }

    /// Whether discovery images have to enrol.
    pub(crate) fn issues_tokens(&self) -> bool {
        self.server.needs_certificates
    }

    /// Has a DPU send its host here. A source address identifies a host on the admin network, so the host may use no
    /// other there.
    pub(crate) fn announce(&self, config: &mut forge::ManagedHostNetworkConfigResponse) {
        for port in config.admin_interface.iter_mut().chain(&mut config.tenant_interfaces) {
            port.boot_service_url.clone_from(&self.url);
        }
        if let Some(admin) = &mut config.admin_interface {
            admin.own_source_only = true;
        }
    }

    /// The script that newer builds of iPXE run at their start.
    pub fn autoexec_script(&self) -> Result<String, ScriptError> {
        self.scripts.render(AUTOEXEC, &self.values())
    }

    /// The script that shows a reason, and asks again.
    pub fn wait_script(&self, reason: &'static str) -> Result<String, ScriptError> {
        self.scripts.render(WAIT, &Values { reason, ..self.values() })
    }

    /// The script that leaves iPXE.
    pub(crate) fn disk_script(&self, reason: &'static str) -> Result<String, ScriptError> {
        self.scripts.render(DISK, &Values { reason, ..self.values() })
    }

    /// The script that asks the client's DPU.
    pub(crate) fn dpu_script(&self, known: bool) -> Result<String, ScriptError> {
        self.scripts.render(DPU, &Values { known, ..self.values() })
    }

    /// The script that boots the image without an identity.
    pub(crate) fn relayed_image_script(&self, record: &HostRecord, target: BootTarget) -> Result<String, ScriptError> {
        let metadata_url = if record.dpu_positions().is_some() { METADATA_URL } else { &self.url };
        let values = Values { target: target.name(), vendor: vendor(record), metadata_url, ..self.values() };
        self.scripts.render(IMAGE, &values)
    }

    /// The script that boots the image as the host.
    pub(crate) fn discovery_script(&self, record: &HostRecord, token: Option<&str>) -> Result<String, ScriptError> {
        let (target, machine_id) = (BootTarget::Discovery.name(), Some(record.host.id.as_str()));
        self.scripts.render(IMAGE, &Values { target, vendor: vendor(record), machine_id, token, ..self.values() })
    }

    fn values(&self) -> Values<'_> {
        Values {
            url: &self.url,
            files_url: &self.files_url,
            controller_url: &self.controller_url,
            metadata_url: METADATA_URL,
            ca_sha256: self.ca_sha256.as_deref(),
            ..Values::default()
        }
    }
}

fn vendor(record: &HostRecord) -> &str {
    record.finding(&record.host.id, rules::Bmc::vendor).and_then(|found| found.value.as_str()).unwrap_or_default()
}
