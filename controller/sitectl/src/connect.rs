//! Connection to the controller.

use std::{
    io::{self, IsTerminal as _, Write as _},
    net::SocketAddr,
    path::PathBuf,
    time::Duration,
};

use proto::{
    MachineId,
    forge::{VersionRequest, forge_client::ForgeClient},
    site::{
        Alert, CallerTerms, DpuStatus, HostRef, HostSummary, ListDpusRequest, ListHostsRequest, site_client::SiteClient,
    },
};
use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use tonic::{
    Request, Status,
    metadata::{AsciiMetadataValue, MetadataValue},
    service::{Interceptor, interceptor::InterceptedService},
    transport::{Certificate, ClientTlsConfig, Endpoint, Identity},
};
use x509_cert::der::Decode as _;

use crate::{
    bearer,
    failure::Failure,
    profile::{self, Profile},
    retry::Retrying,
    terminal,
    transport::reason,
};

/// Where a controller on this machine listens unless it is told otherwise, a development site too.
const DEFAULT_CONTROLLER: &str = "http://127.0.0.1:1079";
/// How long a command waits to hear whether a controller is a development site.
const DEVELOPMENT_TIMEOUT: Duration = Duration::from_secs(5);

/// Address and credentials for the connection to the controller.
#[derive(Debug, Clone, clap::Args)]
#[command(next_help_heading = "Options of all commands")]
pub(crate) struct ControllerArgs {
    /// Address of the controller; with a standby, both addresses, separated by a comma. Without it, the stored profile
    /// counts: ~/.config/sitectl/default.yaml, or NAME.yaml with SITECTL_PROFILE=NAME. Without a profile, or with
    /// SITECTL_PROFILE=none, it is `http://127.0.0.1:1079`
    #[arg(long, env = "SITECTL_CONTROLLER", global = true, value_delimiter = ',')]
    controller: Vec<String>,
    /// The site's name, if the address is from a profile.
    #[arg(skip)]
    site: Option<String>,
    /// CA certificate (PEM) that signed the controller's certificate; needed for https
    #[arg(long, env = "SITECTL_CA", global = true, value_name = "FILE")]
    pub(crate) ca: Option<PathBuf>,
    /// Certificate (PEM) of this operator
    #[arg(long, env = "SITECTL_CERT", global = true, value_name = "FILE", requires = "key")]
    pub(crate) cert: Option<PathBuf>,
    /// Key (PEM) of this operator
    #[arg(long, env = "SITECTL_KEY", global = true, value_name = "FILE", requires = "cert")]
    pub(crate) key: Option<PathBuf>,
    /// File with an API token or an OIDC token, to call with its role instead of a certificate; or set SITECTL_TOKEN to the token
    #[arg(long, env = "SITECTL_TOKEN_FILE", hide_env_values = true, global = true, value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// Reason for the change, recorded in the audit log (`sitectl event list`)
    #[arg(long = "reason", global = true, value_name = "TEXT")]
    pub(crate) why: Option<String>,
}

/// Adds to each call who makes it, and why.
#[derive(Clone)]
pub(crate) struct Signed {
    author: String,
    reason: Option<String>,
    authorization: Option<AsciiMetadataValue>,
}

impl Interceptor for Signed {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let texts = [(proto::AUTHOR, Some(&self.author)), (proto::REASON, self.reason.as_ref())];
        for (name, text) in texts {
            if let Some(text) = text {
                request.metadata_mut().insert_bin(name, MetadataValue::from_bytes(text.as_bytes()));
            }
        }
        if let Some(value) = &self.authorization {
            request.metadata_mut().insert("authorization", value.clone());
        }
        Ok(request)
    }
}

/// Clients for both APIs of a controller.
#[derive(Clone)]
pub(crate) struct Controller {
    pub(crate) url: String,
    has_certificate: bool,
    has_token: bool,
    /// The operator's reason for a change.
    pub(crate) why: Option<String>,
    pub(crate) site: SiteClient<InterceptedService<Retrying, Signed>>,
    pub(crate) forge: ForgeClient<InterceptedService<Retrying, Signed>>,
}

// Enough for the lists without pages, such as all addresses, of a site with 100,000 hosts.
const MESSAGE_LIMIT: usize = 256 << 20;
/// Hosts that are listed with one call.
const PAGE_SIZE: u32 = 1_000;

impl ControllerArgs {
    /// Fills in what the options and variables leave open. If they give an address, the profile is not even read, so its
    /// credentials never go to another controller.
    fn completed(&self) -> Result<Self, Failure> {
        if !self.controller.is_empty() {
            return Ok(self.clone());
        }
        Ok(match profile::current()? {
            Some(profile) => self.clone().with_profile(profile),
            None => Self { controller: vec![DEFAULT_CONTROLLER.to_owned()], ..self.clone() },
        })
    }

    fn with_profile(mut self, profile: Profile) -> Self {
        self.site = Some(profile.site);
        self.controller = profile.controller.split(',').map(str::to_owned).collect();
        self.ca = self.ca.or(profile.ca);
        // A caller who brings credentials must not get the role of the profile's.
        if self.cert.is_none() && self.token_file.is_none() && !bearer::is_in_environment() {
            self.cert = profile.cert;
            self.key = profile.key;
            self.token_file = profile.token_file;
        }
        self
    }

    /// Connects to the controller. A person at a terminal is told the site before the first change, and at once if the
    /// default address leads to a development site.
    pub(crate) async fn connect(&self) -> Result<Controller, Failure> {
        let args = self.completed()?;
        // A script can be older than the profile, and may have meant the default address.
        if let Some(site) = &args.site
            && profile::chosen_name().is_none()
            && !io::stderr().is_terminal()
        {
            let address = args.controller.join(",");
            terminal::warn(&format!(
                "using site {site} at {address} from the stored profile; SITECTL_PROFILE=default hides this note"
            ));
        }
        let mut controller = args.connect_to_active().await?;
        if controller.url == DEFAULT_CONTROLLER
            && io::stderr().is_terminal()
            && controller.development_directory().await.is_some()
        {
            let _ = writeln!(io::stderr(), "(development site: its machines are simulated)");
        } else if let Some(site) = &args.site {
            terminal::set_site(format!("site {site} at {}", controller.url));
        } else {
            terminal::set_site(format!("site at {}", controller.url));
        }
        Ok(controller)
    }

    /// The directory of the development site that these arguments lead to; `None` for a real site, or for none.
    pub(crate) async fn development_directory(&self) -> Option<PathBuf> {
        let args = self.completed().ok()?;
        let [url] = args.controller.as_slice() else { return None };
        let address = url.trim().strip_prefix("http://")?.trim_end_matches('/');
        if !address.starts_with("localhost:") && !address.parse::<SocketAddr>().ok()?.ip().is_loopback() {
            return None;
        }
        args.connect_to(url).await.ok()?.development_directory().await
    }

    /// Connects to the controller, and prints nothing.
    pub(crate) async fn connect_quietly(&self) -> Result<Controller, Failure> {
        self.completed()?.connect_to_active().await
    }

    /// Connects to the first address that is not a standby's.
    async fn connect_to_active(&self) -> Result<Controller, Failure> {
        let mut silent = Vec::new();
        for url in &self.controller {
            let connected = match self.connect_to(url).await {
                Ok(mut controller) if self.controller.len() > 1 => controller.check_active().await.map(|()| controller),
                connected => connected,
            };
            match connected {
                Err(Failure::Unreachable { controller, why } | Failure::Unavailable { controller, why }) => {
                    silent.push((controller, why))
                }
                connected => return connected,
            }
        }
        let (controllers, reasons): (Vec<_>, Vec<_>) = silent.into_iter().unzip();
        Err(Failure::Unreachable { controller: controllers.join(", "), why: reasons.join("; ") })
    }

    async fn connect_to(&self, url: &str) -> Result<Controller, Failure> {
        let url = url.trim().to_owned();
        let endpoint = Endpoint::from_shared(url.clone())
            .map_err(|error| Failure::Usage(format!("--controller {url}: {error}")))?
            .connect_timeout(Duration::from_secs(5))
            // The controller's own limit for a call. A dry run of rules can take most of it.
            .timeout(Duration::from_secs(120));
        let authorization = bearer::authorization(self.token_file.as_deref(), endpoint.uri())?;
        let has_token = authorization.is_some();
        let endpoint = match self.tls(&url)? {
            Some(tls) => {
                endpoint.tls_config(tls).map_err(|error| Failure::Usage(format!("TLS: {}", reason(&error, false))))?
            }
            None => endpoint,
        };
        let channel = endpoint.connect().await.map_err(|error| Failure::Unreachable {
            controller: url.clone(),
            why: reason(&error, url.starts_with("https://")),
        })?;
        let channel = Retrying(channel);
        let signed = Signed { author: myself(), reason: self.why.clone(), authorization };
        Ok(Controller {
            site: SiteClient::with_interceptor(channel.clone(), signed.clone())
                .max_decoding_message_size(MESSAGE_LIMIT),
            forge: ForgeClient::with_interceptor(channel, signed).max_decoding_message_size(MESSAGE_LIMIT),
            url,
            has_certificate: self.cert.is_some(),
            has_token,
            why: self.why.clone(),
        })
    }

    fn tls(&self, url: &str) -> Result<Option<ClientTlsConfig>, Failure> {
        if !url.starts_with("https://") {
            return Ok(None);
        }
        let Some(ca) = &self.ca else {
            return Err(Failure::Usage("https needs --ca FILE (or SITECTL_CA)".into()));
        };
        let read = |path: &PathBuf| {
            types::read_pem(path, 1 << 20)
                .map_err(|error| Failure::Usage(format!("cannot read {}: {error}", path.display())))
        };
        let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(read(ca)?));
        Ok(Some(match (&self.cert, &self.key) {
            (Some(cert), Some(key)) => tls.identity(Identity::from_pem(unexpired(read(cert)?)?, read(key)?)),
            _ => tls,
        }))
    }
}

impl Controller {
    /// For `map_err` on any call.
    pub(crate) fn failure(&self) -> impl Fn(tonic::Status) -> Failure + use<> {
        let (url, has_certificate, has_token) = (self.url.clone(), self.has_certificate, self.has_token);
        move |status| match status.code() {
            tonic::Code::PermissionDenied if has_token => Failure::Refused(status.message().to_owned()),
            _ => Failure::from_status(&status, &url, has_certificate),
        }
    }

    /// Whether it serves the site, as a standby does not.
    async fn check_active(&mut self) -> Result<(), Failure> {
        match self.forge.version(VersionRequest::default()).await.map_err(self.failure()) {
            Err(standby @ (Failure::Unreachable { .. } | Failure::Unavailable { .. })) => Err(standby),
            // A refusal comes from the active one, too.
            _ => Ok(()),
        }
    }

    /// What the site says about the operator's changes. Nothing, if it does not answer: the next call says why.
    pub(crate) async fn terms(&mut self) -> CallerTerms {
        self.site.get_caller(()).await.map(tonic::Response::into_inner).unwrap_or_default()
    }

    /// Refuses a controller that would ignore the newer fields of a request about servers, and so do something else.
    pub(crate) async fn require_server_options(&mut self) -> Result<(), Failure> {
        if self.site.get_caller(()).await.map_err(self.failure())?.get_ref().reads_server_options {
            return Ok(());
        }
        Err(Failure::Refused(
            "the controller is too old for these options: use the `sitectl` of its release".to_owned(),
        ))
    }

    async fn development_directory(&mut self) -> Option<PathBuf> {
        let terms = tokio::time::timeout(DEVELOPMENT_TIMEOUT, self.terms()).await.ok()?;
        Some(terms.development_directory).filter(|directory| !directory.is_empty()).map(PathBuf::from)
    }

    /// All hosts whose state path starts with this.
    pub(crate) async fn hosts(&mut self, state: &str) -> Result<Vec<HostSummary>, Failure> {
        self.matching_hosts(&ListHostsRequest { state_prefix: state.to_owned(), ..Default::default() }).await
    }

    /// All hosts that match, by name.
    pub(crate) async fn matching_hosts(&mut self, filter: &ListHostsRequest) -> Result<Vec<HostSummary>, Failure> {
        let pages = all_pages(async |page_token| {
            let request = ListHostsRequest { page_size: PAGE_SIZE, page_token, ..filter.clone() };
            let page = self.site.list_hosts(request).await?.into_inner();
            Ok((page.hosts, page.next_page_token))
        });
        pages.await.map_err(self.failure())
    }

    /// A host by id or name.
    pub(crate) async fn host(&mut self, host: &str) -> Result<Option<HostSummary>, Failure> {
        match self.site.get_host(HostRef { host: host.to_owned() }).await {
            Ok(detail) => Ok(detail.into_inner().summary),
            Err(status) if status.code() == tonic::Code::NotFound => Ok(None),
            Err(status) => Err(self.failure()(status)),
        }
    }

    /// The same, or `None` for a caller who may not read hosts, as tenants may not.
    pub(crate) async fn readable_host(&mut self, host: &str) -> Result<Option<HostSummary>, Failure> {
        match self.site.get_host(HostRef { host: host.to_owned() }).await {
            Ok(detail) => Ok(detail.into_inner().summary),
            Err(status) if [tonic::Code::NotFound, tonic::Code::PermissionDenied].contains(&status.code()) => Ok(None),
            Err(status) => Err(self.failure()(status)),
        }
    }

    /// Whether the controller refuses to list hosts to this caller.
    pub(crate) async fn is_for_tenants(&mut self) -> bool {
        let one = self.site.list_hosts(ListHostsRequest { page_size: 1, ..Default::default() }).await;
        one.is_err_and(|status| status.code() == tonic::Code::PermissionDenied)
    }

    /// The DPUs of a host or of a DPU's host, or all if that is empty.
    pub(crate) async fn dpus(&mut self, machine: &str) -> Result<Vec<DpuStatus>, Failure> {
        let pages = all_pages(async |page_token| {
            let request = ListDpusRequest { host: machine.to_owned(), page_size: PAGE_SIZE, page_token };
            let page = self.site.list_dpus(request).await?.into_inner();
            Ok((page.dpus, page.next_page_token))
        });
        pages.await.map_err(self.failure())
    }

    /// The alerts in all reports on a host or DPU.
    pub(crate) async fn alerts(&mut self, machine: &MachineId) -> Result<Vec<Alert>, Failure> {
        let failure = self.failure();
        let dpus = self.dpus(machine.as_str()).await?;
        let (host, dpu) = match dpus.into_iter().find(|dpu| dpu.machine_id == machine.as_str()) {
            Some(dpu) => (dpu.host, dpu.name),
            None => (machine.to_string(), String::new()),
        };
        let detail = self.site.get_host(HostRef { host }).await.map_err(failure)?.into_inner();
        Ok(detail.alerts.into_iter().filter(|alert| alert.dpu == dpu).collect())
    }

    /// The machine id of a host or DPU given by id or by name. The controller refuses a name that both have.
    pub(crate) async fn machine(&mut self, name: &str) -> Result<MachineId, Failure> {
        if let Ok(id) = name.parse() {
            return Ok(id);
        }
        let text = match self.dpu(name).await? {
            Some(dpu) => Some(dpu.machine_id),
            None => self.host(name).await?.map(|host| host.machine_id),
        };
        parsed_id(name, &text.ok_or_else(|| Failure::NotFound(format!("no host or DPU is named `{name}`")))?)
    }

    /// The same for a command that takes only hosts, so that a DPU of the same name is no candidate.
    pub(crate) async fn host_id(&mut self, name: &str) -> Result<MachineId, Failure> {
        if let Ok(id) = name.parse() {
            return Ok(id);
        }
        match self.host(name).await? {
            Some(host) => parsed_id(name, &host.machine_id),
            None => self.machine(name).await,
        }
    }

    /// A DPU by id or name.
    pub(crate) async fn dpu(&mut self, name: &str) -> Result<Option<DpuStatus>, Failure> {
        let dpus = match self.dpus(name).await {
            Err(Failure::NotFound(_)) => Vec::new(),
            dpus => dpus?,
        };
        Ok(dpus.into_iter().find(|dpu| dpu.machine_id == name || dpu.name.eq_ignore_ascii_case(name)))
    }
}

fn parsed_id(name: &str, id: &str) -> Result<MachineId, Failure> {
    id.parse().map_err(|error| Failure::Refused(format!("invalid machine id of `{name}`: {error}")))
}

/// Refuses a certificate that is not valid now: the controller would only close the connection.
fn unexpired(pem: Vec<u8>) -> Result<Vec<u8>, Failure> {
    let own = CertificateDer::from_pem_slice(&pem).ok().and_then(|der| x509_cert::Certificate::from_der(&der).ok());
    let now = types::Timestamp::now().since_epoch();
    let why = match own.as_ref().map(|own| own.tbs_certificate().validity()) {
        Some(valid) if valid.not_after.to_unix_duration() < now => format!("expired at {}", valid.not_after),
        Some(valid) if now < valid.not_before.to_unix_duration() => {
            format!("is not valid yet, but from {}", valid.not_before)
        }
        _ => return Ok(pem),
    };
    Err(Failure::Usage(format!("the certificate of --cert {why}; see `sitectl pki renew`")))
}

/// Reads a list page by page: `read` takes a token, and returns the page and the next token.
pub(crate) async fn all_pages<T>(
    mut read: impl AsyncFnMut(String) -> tonic::Result<(Vec<T>, String)>,
) -> tonic::Result<Vec<T>> {
    let (mut all, mut token) = read(String::new()).await?;
    while !token.is_empty() {
        let (page, next) = read(token).await?;
        all.extend(page);
        token = next;
    }
    Ok(all)
}

/// The user and this machine, as `ada@ops-1`.
pub(crate) fn myself() -> String {
    let user = std::env::var("USER").unwrap_or_else(|_| "operator".to_owned());
    match types::read_text(std::path::Path::new("/proc/sys/kernel/hostname"), 256) {
        Ok(machine) => format!("{user}@{}", machine.trim()),
        Err(_) => user,
    }
}

/// The message of a response, after its warning has been shown.
pub(crate) fn heeded<T>(response: tonic::Response<T>) -> T {
    heeded_except(response, &[])
}

/// Works like [`heeded`], but leaves out the parts of the warning that have been `shown` before the call.
pub(crate) fn heeded_except<T>(response: tonic::Response<T>, shown: &[String]) -> T {
    if let Some(Ok(warning)) = response.metadata().get_bin(proto::WARNING).map(|value| value.to_bytes()) {
        let warning = String::from_utf8_lossy(&warning);
        let parts: Vec<&str> =
            warning.split("; ").filter(|part| !shown.iter().any(|one| part.ends_with(one))).collect();
        if !parts.is_empty() {
            terminal::warn(&parts.join("; "));
        }
    }
    response.into_inner()
}
