//! Sets up the boot service from the configuration, checks it, and starts its driver `boot`.

use std::{io, path::Path, sync::Arc};

use app::{
    Site, SiteFile,
    boot::{BootService, GrpcServer},
    dpu_install::DpuInstaller,
    drivers::Runner,
};
use fleet::{Boot, Config, network::SiteNetwork};
use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use tokio::{net::TcpListener, runtime::Handle};
use tracing::{info, warn};
use types::validation::TestKind;
use x509_cert::{
    Certificate,
    der::{Decode as _, EncodePem as _, pem::LineEnding},
};

use super::{
    checked::Checked,
    drivers::server,
    error::ServeError,
    sockets::{listen, local},
};
use crate::{
    boot::{BootFiles, BootState, NeededFiles, dpu_router, installer_router, router, serve_boot},
    metrics::BootMetrics,
};

/// A boot service that listens, but does not answer yet.
pub(super) struct BootServer {
    listener: TcpListener,
    pub(super) needed: NeededFiles,
    pub(super) service: Arc<BootService>,
}

impl BootServer {
    /// `None` if the configuration has no `[boot]`. `grpc_port` is where the gRPC server listens.
    pub(super) async fn listen(config: &Config, site: &Site, grpc_port: u16) -> Result<Option<Self>, ServeError> {
        let Some(settings) = &config.boot else { return Ok(None) };
        let network = site.network().map(Arc::as_ref);
        let (service, mut needed) = open(config, settings, network, grpc_port)?;
        needed.programs = validation_programs(site.switches());
        for warning in warnings(config, settings, &service, &needed, network) {
            warn!("{warning}");
        }
        let listener = listen(settings.listen).await?;
        info!(address = %local(&listener, settings.listen)?, url = service.url(), "hosts boot from here");
        Ok(Some(Self { listener, needed, service: Arc::new(service) }))
    }

    /// Answers for a site that has this service.
    pub(super) fn start(self, runner: &mut Runner, site: &Site, metrics: BootMetrics) {
        let Self { listener, needed: NeededFiles { boot: files, installer, .. }, service } = self;
        let state = BootState {
            ops: site.operations(),
            service,
            files,
            lead: site.store().lead().clone(),
            metrics: metrics.clone(),
            daemon: Handle::current(),
            failures: Arc::default(),
        };
        let of_dpus = installer.map(|installer| dpu_router(state.clone(), installer));
        let of_hosts = site.switches().boot_without_dpus.then(|| installer_router(state.clone()));
        let router = router(state).merge(of_dpus.unwrap_or_default()).merge(of_hosts.unwrap_or_default());
        runner.start(server("boot", listener, move |listener| serve_boot(listener, router.clone(), metrics.clone())));
    }
}

/// Refuses settings and templates that the service cannot start with. A standby must not find that out only when it is needed.
pub(super) fn check_files(config: &Config) -> Result<(), ServeError> {
    config.boot.as_ref().map(|settings| open(config, settings, None, config.listen.port())).transpose().map(drop)
}

/// What `check-config` says about `[boot]`.
pub(super) fn check(config: &Config, file: Option<&SiteFile>) -> Vec<Checked> {
    let network = file.and_then(|file| file.network.as_ref());
    let Some(settings) = &config.boot else { return Vec::new() };
    match open(config, settings, network, config.listen.port()) {
        Ok((service, mut needed)) => {
            let mut described = rules::Site::default();
            file.inspect(|file| file.describe_to(&mut described));
            needed.programs = validation_programs(&described);
            let fine = format!("hosts boot from {}, and images call {}", service.url(), service.controller_url());
            let warnings = warnings(config, settings, &service, &needed, network);
            let dpus =
                needed.installer.map(|installer| format!("DPUs are installed from {}", installer.bundle().display()));
            [fine]
                .into_iter()
                .chain(dpus)
                .map(Checked::Fine)
                .chain(warnings.into_iter().map(Checked::Warning))
                .collect()
        }
        Err(error) => vec![Checked::Wrong(error)],
    }
}

/// Why a site with these settings cannot have the boot service.
pub(super) fn network_conflict(network: &SiteNetwork) -> Option<String> {
    network.tenant_prefix_on_admin_network().map(|prefix| {
        format!("tenants may announce {prefix}, which overlaps `network.admin.prefix`, so they could get the tokens of hosts")
    })
}

fn open(
    config: &Config,
    settings: &Boot,
    network: Option<&SiteNetwork>,
    port: u16,
) -> Result<(BootService, NeededFiles), ServeError> {
    check_no_secrets(config, &settings.directory)?;
    if let Some(conflict) = network.and_then(network_conflict) {
        return Err(ServeError::Boot(conflict));
    }
    let client_ca = config.tls.as_ref().and_then(|tls| tls.client_ca.as_deref());
    let ca_pem = settings.ca.as_deref().or(client_ca).map(certificates_in).transpose()?;
    let server = GrpcServer { port, ca_pem, needs_certificates: client_ca.is_some() };
    let service = BootService::new(settings, server).map_err(|error| ServeError::Boot(error.to_string()))?;
    let ca = service.ca_pem().unwrap_or_default();
    let functions = config.instances.virtual_functions.unwrap_or_default();
    let installer = config
        .dpu_install
        .as_ref()
        .map(|files| DpuInstaller::open_without_downloads(files, service.url(), ca, functions));
    let installer = installer.transpose().map_err(ServeError::Boot)?.map(Arc::new);
    Ok((service, NeededFiles { boot: BootFiles::new(&settings.directory), programs: Vec::new(), installer }))
}

/// Returns the files of `boot.directory` that a site's validation runs.
pub(super) fn validation_programs(site: &rules::Site) -> Vec<String> {
    let tests = site.tests.iter().flat_map(|tests| tests.iter());
    tests
        .filter_map(|test| if let TestKind::Program(file, _) = &test.kind { Some(file.to_string()) } else { None })
        .collect()
}

/// Refuses a directory that would publish a key, a password or the database.
fn check_no_secrets(config: &Config, directory: &Path) -> Result<(), ServeError> {
    let root = match directory.canonicalize() {
        Ok(root) => root,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(file_error(directory, &error)),
    };
    let secrets = [
        config.tls.as_ref().map(|tls| tls.key.as_path()),
        config.issuer.as_ref().map(|issuer| issuer.key.as_path()),
        config.site_file.as_deref(),
        config.bmc.login_file.as_deref(),
        config.bmc.uefi_password_file.as_deref(),
        config.database.strip_prefix("sqlite:").filter(|path| *path != ":memory:").map(Path::new),
    ];
    // The database and the login file may not exist yet.
    let is_served = |file: &&Path| {
        let real = file.canonicalize().ok().or_else(|| Path::new(".").join(file).parent()?.canonicalize().ok());
        real.is_some_and(|real| real.starts_with(&root))
    };
    match secrets.into_iter().flatten().find(is_served) {
        Some(file) => Err(ServeError::Boot(format!(
            "boot.directory contains {}, which anybody could download: give it a directory of its own",
            file.display()
        ))),
        None => Ok(()),
    }
}

/// What keeps hosts from booting as they should, but not the controller from starting.
fn warnings(
    config: &Config,
    settings: &Boot,
    service: &BootService,
    needed: &NeededFiles,
    network: Option<&SiteNetwork>,
) -> Vec<String> {
    let mut warnings = needed.missing();
    warnings.extend(service.template_warnings());
    warnings.extend(needed.installer.iter().flat_map(|installer| installer.template_warnings()));
    let (server, port) = (settings.url.address(), settings.listen.port());
    if port != 0 && port != settings.url.port() {
        warnings.push(format!("boot.url names port {}, and boot.listen port {port}", settings.url.port()));
    }
    if settings.controller_url.is_none()
        && config.listen.ip().is_loopback()
        && !server.is_some_and(|server| server.is_loopback())
    {
        let listen = config.listen;
        warnings.push(format!("discovery images cannot reach {listen}: change `listen`, or set `boot.controller_url`"));
    }
    warnings.extend(network.zip(server).and_then(|(network, server)| network.boot_server_warning(server)));
    warnings
}

/// The certificates of a PEM file without anything else, as it may also contain the key.
fn certificates_in(path: &Path) -> Result<String, ServeError> {
    let text = types::read_document(path, 1 << 20).map_err(|error| file_error(path, &error))?;
    let mut certificates = String::new();
    for der in CertificateDer::pem_slice_iter(text.as_bytes()) {
        let der = der.map_err(|error| file_error(path, &error))?;
        let pem = Certificate::from_der(&der).and_then(|certificate| certificate.to_pem(LineEnding::LF));
        certificates += &pem.map_err(|error| file_error(path, &error))?;
    }
    if certificates.is_empty() { Err(file_error(path, &"it holds no certificate")) } else { Ok(certificates) }
}

fn file_error(path: &Path, error: &dyn std::fmt::Display) -> ServeError {
    ServeError::File { path: path.display().to_string(), fault: error.to_string() }
}
