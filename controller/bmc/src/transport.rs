//! Requests to one BMC, with their limits and errors. For the rest of this crate.

mod links;
mod upload;

use std::{
    collections::HashMap,
    fmt::Display,
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use nv_redfish_bmc_http::{BmcCredentials, CacheSettings, HttpBmc, HttpClient};
use nv_redfish_core::{Bmc, EntityTypeRef, ModificationResponse, NoRepair, ODataETag, ODataId, Raw};
use reqwest::{
    Certificate, Client, ClientBuilder, Method, StatusCode, Url,
    header::{self, HeaderMap},
};
use serde_json::Value;
use types::Timestamp;

use crate::{
    Access, BmcError, Gate, KeyStore, Secret,
    in_process::{InProcessBmcs, InProcessCall, InProcessReply},
    login::Logins,
    tls::{self, KeyVerifier},
    vendors::{VendorTables, VendorTablesError},
    wire::{self, Connection, DryRun, KeyCheck, Pauses, Sessions, Wire, WireError, path_and_query},
    words::{self, ROOT},
};

pub(crate) use links::id_of;

/// Settings for requests to BMCs.
#[derive(Debug, Clone)]
pub struct RedfishSettings {
    /// PEM certificate of the CA that issued the BMCs' certificates. BMCs come with self-signed ones: for those, see
    /// [`Redfish::with_key_store`].
    pub ca: Option<PathBuf>,
    /// Limit for one request.
    pub timeout: Duration,
    /// The UEFI password of the site's machines.
    pub uefi_password: Option<Secret>,
    /// How long to wait before trying a refused user name and password again; doubles with each refusal, up to half an
    /// hour.
    pub login_rest: Duration,
    /// Asked before each request whether it may be sent.
    pub gate: Gate,
}

impl Default for RedfishSettings {
    fn default() -> Self {
        Self {
            ca: None,
            timeout: Duration::from_secs(30),
            uefi_password: None,
            login_rest: Duration::from_secs(5 * 60),
            gate: Gate::default(),
        }
    }
}

/// Redfish over HTTP or HTTPS with basic authentication or sessions.
#[derive(Debug, Clone)]
pub struct Redfish {
    http: Client,
    timeout: Duration,
    uefi_password: Option<Secret>,
    logins: Logins,
    sessions: Sessions,
    pauses: Pauses,
    has_ca: bool,
    keys: Option<Arc<dyn KeyStore>>,
    gate: Gate,
    unknown_is_generic: bool,
    /// The only BMCs that are called, as `scheme://host:port`; `None` for all.
    simulated: Option<Arc<std::collections::HashSet<String>>>,
    in_process: Option<Arc<dyn InProcessBmcs>>,
    dry_run: Option<Arc<DryRun>>,
    pub(crate) vendor_tables: VendorTables,
}

/// The client cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum RedfishSetupError {
    /// The CA certificate cannot be read.
    #[error("cannot use the BMC CA certificate {path}: {why}")]
    Ca {
        /// Where it should be.
        path: String,
        /// Why not.
        why: String,
    },
    /// TLS cannot be set up.
    #[error("cannot set up TLS for BMCs: {0}")]
    Tls(String),
    /// A file of models cannot be used.
    #[error("bmc.vendor_tables: {0}")]
    VendorTables(#[from] VendorTablesError),
}

fn client_builder(timeout: Duration) -> ClientBuilder {
    Client::builder()
        .timeout(timeout)
        .connect_timeout(timeout.min(Duration::from_secs(10)))
        // Redirects would take the password to any host that the BMC names, and turn a POST into a GET.
        .redirect(reqwest::redirect::Policy::none())
        // Only the requests of one question or action share a connection: a site can have more BMCs than descriptors.
        .pool_idle_timeout(Duration::from_secs(2))
        .pool_max_idle_per_host(1)
        .no_proxy()
}

impl Redfish {
    /// A client for all BMCs of the site.
    ///
    /// # Errors
    /// If the CA certificate cannot be read, or TLS not set up.
    pub fn new(settings: &RedfishSettings) -> Result<Self, RedfishSetupError> {
        // This fails if a provider is already installed, which is fine.
        let _ = crate::tls::crypto_provider().install_default();
        let builder = client_builder(settings.timeout);
        let builder = match &settings.ca {
            Some(path) => {
                let fault = |why: &dyn Display| RedfishSetupError::Ca {
                    path: path.display().to_string(),
                    why: why.to_string(),
                };
                let pem = types::read_pem(path, 1 << 20).map_err(|error| fault(&error))?;
                let certificates = Certificate::from_pem_bundle(&pem).map_err(|error| fault(&error))?;
                builder.tls_certs_only(certificates)
            }
            None => builder.tls_danger_accept_invalid_certs(true),
        };
        let http = builder.build().map_err(|error| RedfishSetupError::Tls(causes(&error)))?;
        Ok(Self {
            http,
            timeout: settings.timeout,
            uefi_password: settings.uefi_password.clone(),
            logins: Logins::new(settings.login_rest),
            sessions: Sessions::default(),
            pauses: Pauses::default(),
            has_ca: settings.ca.is_some(),
            keys: None,
            gate: settings.gate.clone(),
            unknown_is_generic: false,
            simulated: None,
            in_process: None,
            dry_run: None,
            vendor_tables: VendorTables::built_in()?,
        })
    }

    /// Whether a BMC whose vendor is neither configured nor recognised counts as one that is configured as generic.
    #[must_use]
    pub fn with_unknown_as_generic(self, unknown_is_generic: bool) -> Self {
        Self { unknown_is_generic, ..self }
    }

    /// Calls no BMC but these simulated ones, each given as `scheme://host:port`.
    #[must_use]
    pub fn only_reaching(self, simulated: impl IntoIterator<Item = String>) -> Self {
        Self { simulated: Some(Arc::new(simulated.into_iter().collect())), ..self }
    }

    /// Reads resources from a simulation. Every other request fails, so nothing reaches the network.
    #[must_use]
    pub fn in_process(self, bmcs: Arc<dyn InProcessBmcs>) -> Self {
        Self { in_process: Some(bmcs), gate: Gate::new(|| false), ..self }
    }

    /// Sends requests over TLS only to BMCs whose keys this store trusts. With a CA, that decides instead.
    #[must_use]
    pub fn with_key_store(self, keys: Arc<dyn KeyStore>) -> Self {
        Self { keys: (!self.has_ca).then_some(keys), ..self }
    }

    /// Returns a client for one BMC that sends no change, and has sessions of its own.
    pub(crate) fn for_dry_run(&self, dry_run: Arc<DryRun>) -> Self {
        Self { dry_run: Some(dry_run), sessions: Sessions::default(), ..self.clone() }
    }

    /// Ends the sessions that this client and its clones have at BMCs.
    pub async fn end_sessions(&self) {
        self.sessions.end_all().await;
    }

    /// A verifier sees no port, so where keys are checked, each operation has an HTTP client of its own.
    fn connection(&self, base: &Url) -> Result<Connection, String> {
        let (gate, pauses) = (self.gate.clone(), self.pauses.clone());
        let dry_run = self.dry_run.clone();
        let Some(store) = self.keys.clone().filter(|_| base.scheme() == "https") else {
            return Ok(Connection { http: self.http.clone(), gate, pauses, dry_run, key: None });
        };
        let verifier = Arc::new(KeyVerifier::new(store.is_enforced()));
        let tls = Arc::clone(&verifier).config().map_err(|error| error.to_string())?;
        let http =
            client_builder(self.timeout).tls_backend_preconfigured(tls).build().map_err(|error| causes(&error))?;
        let key = KeyCheck { store, bmc: base.origin().ascii_serialization(), verifier, loaded: Default::default() };
        Ok(Connection { http, gate, pauses, dry_run, key: Some(Arc::new(key)) })
    }

    /// Adds a site's models to those that are built in.
    #[must_use]
    pub fn with_vendor_tables(mut self, tables: VendorTables) -> Self {
        self.vendor_tables.extend(tables);
        self
    }

    /// UEFI passwords that a machine can have, the likeliest first: its own, the site's, the one it is being given.
    pub(crate) fn uefi_passwords<'a>(&'a self, access: &'a Access) -> Vec<&'a str> {
        let site = self.uefi_password.as_ref().map(Secret::text);
        [access.uefi.current.as_deref(), site, access.uefi.next.as_deref()].into_iter().flatten().collect()
    }

    pub(crate) fn call<'a>(&'a self, access: &'a Access, doing: &'static str) -> Result<Call<'a>, BmcError> {
        if access.url.is_empty() {
            return Err(BmcError::NoAddress);
        }
        let base = Url::parse(&access.url)
            .map_err(|error| BmcError::BadAddress { bmc: "(unreadable)".into(), why: error.to_string() })?;
        let host = base.host_str().unwrap_or_default();
        let port = base.port().map(|port| format!(":{port}")).unwrap_or_default();
        let name = format!("{}://{host}{port}", base.scheme());
        if !matches!(base.scheme(), "http" | "https") {
            return Err(BmcError::BadAddress { bmc: name, why: "expected http or https".into() });
        }
        if self.simulated.as_ref().is_some_and(|simulated| !simulated.contains(&name)) {
            let why = "a development site calls only its own simulated BMCs".into();
            return Err(BmcError::BadAddress { bmc: name, why });
        }
        let connection = self.connection(&base).map_err(|why| BmcError::BadAddress { bmc: name.clone(), why })?;
        let (logins, sessions) = (self.logins.clone(), self.sessions.clone());
        let wire = Wire { connection, logins, sessions, access: access.clone() };
        let in_process = self.in_process.clone().map(InProcessCall::new);
        Ok(Call {
            redfish: self,
            access,
            wire,
            in_process,
            base,
            name,
            doing,
            new_password: "",
            read: Mutex::default(),
        })
    }
}

/// One operation on one BMC.
pub(crate) struct Call<'a> {
    redfish: &'a Redfish,
    access: &'a Access,
    wire: Wire,
    /// This takes the place of the wire in a simulation.
    pub(crate) in_process: Option<InProcessCall>,
    base: Url,
    pub(crate) name: String,
    doing: &'static str,
    /// The password that this operation sets, to be masked like those that are known; empty if it sets none.
    pub(crate) new_password: &'a str,
    /// What this operation has read since its last change, by path. Many links are reached over the same resources.
    read: Mutex<HashMap<String, Resource>>,
}

/// The response to a successful modification or action. Only the status counts, because iLOs report success in an
/// `error` object.
pub(crate) struct Answer(pub(crate) ModificationResponse<Value>);

/// A resource and its ETag, which some BMCs require for changes.
#[derive(Clone)]
pub(crate) struct Resource {
    pub(crate) path: String,
    pub(crate) body: Value,
    pub(crate) etag: Option<ODataETag>,
}

impl Call<'_> {
    pub(crate) fn system_id(&self) -> &str {
        &self.access.system_id
    }

    pub(crate) fn user_name(&self) -> &str {
        &self.access.username
    }

    /// Whether the class is configured, for this BMC or for all that are not recognised.
    pub(crate) fn says_vendor(&self) -> bool {
        self.access.vendor.is_some() || self.redfish.unknown_is_generic
    }

    /// Whether the BMC accepted this login last time.
    pub(crate) fn was_accepted(&self) -> Option<bool> {
        self.redfish.logins.was_accepted(self.access)
    }

    /// Forgets which logins the BMC accepted or refused.
    pub(crate) fn forget_logins(&self) {
        self.redfish.logins.forget(self.access);
        self.redfish.sessions.end_at(&self.access.url);
    }

    /// Allows a new TLS key after a request that resets or updates the BMC, unless its `error` shows that it had no effect.
    pub(crate) async fn expect_new_key(&self, error: Option<&BmcError>, within: Duration) {
        let is_unknown =
            |error: &BmcError| error.is_silence() || matches!(error, BmcError::Refused { status: 500 | 502 | 504, .. });
        if let Some(key) = self.wire.connection.key.as_ref().filter(|_| error.is_none_or(is_unknown)) {
            key.store.expect_change(&key.bmc, within).await;
        }
    }

    /// Limit for one request.
    pub(crate) fn timeout(&self) -> Duration {
        self.redfish.timeout
    }

    /// The BMC as nv-redfish takes it, with extra request headers. Caching is off, because facts have to be fresh.
    pub(crate) fn bmc(&self, headers: HeaderMap) -> HttpBmc<Wire> {
        let cache = CacheSettings::with_capacity(0);
        HttpBmc::with_custom_headers(self.wire.clone(), self.base.clone(), self.user(), cache, headers)
    }

    fn user(&self) -> BmcCredentials {
        BmcCredentials::new(self.access.username.clone(), self.access.password.clone())
    }

    /// The path of a link. Its host is ignored, because BMCs may use another name for themselves, and credentials must
    /// not go anywhere else.
    pub(crate) fn own_path(&self, link: &str) -> Result<String, BmcError> {
        let url = self.base.join(link).map_err(|error| self.unexpected(format!("link `{link}`: {error}")))?;
        if !url.path().starts_with("/redfish/") {
            return Err(self.unexpected(format!("link `{link}` leads away from the BMC")));
        }
        Ok(path_and_query(&url))
    }

    /// The same as nv-redfish's type.
    pub(crate) fn id(&self, link: &str) -> Result<ODataId, BmcError> {
        self.own_path(link).map(ODataId::from)
    }

    fn read(&self) -> MutexGuard<'_, HashMap<String, Resource>> {
        self.read.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Forgets what was read, because a change is about to be sent.
    pub(crate) fn forget_resources(&self) {
        self.read().clear();
    }

    pub(crate) async fn get(&self, path: &str) -> Result<Resource, BmcError> {
        if let Some(known) = self.read().get(path) {
            return Ok(known.clone());
        }
        if let Some(in_process) = &self.in_process {
            return self.get_in_process(in_process, path);
        }
        let bmc = self.bmc(HeaderMap::new());
        let id = self.id(path)?;
        let raw = bmc.get::<Raw>(&id).await.map_err(|error| self.failed(error))?;
        let etag = raw.etag().cloned();
        let body = Arc::try_unwrap(raw).map_or_else(|raw| raw.value().clone(), Raw::into_value);
        let resource = Resource { path: id.to_string().trim_end_matches('/').to_owned(), body, etag };
        self.read().insert(path.to_owned(), resource.clone());
        Ok(resource)
    }

    fn get_in_process(&self, in_process: &InProcessCall, path: &str) -> Result<Resource, BmcError> {
        match in_process.get(self.access, path, self.timeout()) {
            InProcessReply::Resource(body) => {
                Ok(Resource { path: path.trim_end_matches('/').to_owned(), body, etag: None })
            }
            InProcessReply::Status(status) if status == StatusCode::UNAUTHORIZED.as_u16() => {
                Err(self.failed(WireError::Login { message: String::new(), next: Timestamp::now() }))
            }
            InProcessReply::Status(status) => Err(self.refused(status, path.to_owned())),
            InProcessReply::Unreachable => {
                let why = "nothing listens at its address".to_owned();
                Err(BmcError::Unreachable { bmc: self.name.clone(), doing: self.doing, why })
            }
            InProcessReply::Late => Err(self.late(self.doing)),
        }
    }

    /// Polls a task, a job or a task monitor.
    pub(crate) async fn poll(&self, path: &str) -> Result<ModificationResponse<Value>, BmcError> {
        // A monitor can be outside `/redfish`.
        let url = wire::at(&self.base, path).map_err(|error| self.failed(error))?;
        self.wire.poll(url, &self.user(), &HeaderMap::new()).await.map_err(|error| self.failed(error))
    }

    /// Sends a change with exactly this `If-Match`, or without one.
    pub(crate) async fn write(
        &self,
        method: Method,
        path: &str,
        etag: Option<String>,
        body: &Value,
    ) -> Result<ModificationResponse<Value>, WireError> {
        self.forget_resources();
        let request = self.wire.request(method, wire::at(&self.base, path)?).json(body);
        let request = etag.into_iter().fold(request, |request, etag| request.header(header::IF_MATCH, etag));
        self.wire.change(request, &self.user()).await
    }

    /// Error bodies and jobs can repeat what was sent.
    pub(crate) fn without_password(&self, text: &str) -> String {
        let mut secrets = self.redfish.uefi_passwords(self.access);
        secrets.extend([self.access.password.as_str(), self.new_password]);
        words::masked(text, &secrets)
    }

    /// The service root. It needs no login, so a wrong password counts as one failure, not two.
    pub(crate) async fn root(&self) -> Result<Value, BmcError> {
        if let Some(known) = self.read().get(ROOT) {
            return Ok(known.body.clone());
        }
        match self.anonymous_root().await? {
            Some(root) => Ok(root),
            None => self.get(ROOT).await.map(|root| root.body),
        }
    }

    /// The service root, requested without credentials; `None` if the BMC wants some.
    pub(crate) async fn anonymous_root(&self) -> Result<Option<Value>, BmcError> {
        if let Some(in_process) = &self.in_process {
            return self.get_in_process(in_process, ROOT).map(|root| Some(root.body));
        }
        let url = self.base.join(ROOT).map_err(|error| self.unexpected(error.to_string()))?;
        match self.wire.get(url, &BmcCredentials::Anonymous, None, &HeaderMap::new(), &NoRepair).await {
            Err(WireError::Refused { status: StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN, .. }) => Ok(None),
            root => {
                let body: Value = root.map_err(|error| self.failed(error))?;
                self.read().insert(ROOT.to_owned(), Resource { path: ROOT.to_owned(), body: body.clone(), etag: None });
                Ok(Some(body))
            }
        }
    }

    /// The error for operators, with the BMC's message. It names the path of a 4xx, since another path may work.
    pub(crate) fn failed(&self, error: WireError) -> BmcError {
        let (bmc, doing) = (self.name.clone(), self.doing);
        match error {
            WireError::Http(error) if error.is_timeout() && !error.is_connect() => self.late(doing),
            WireError::Http(error) => BmcError::Unreachable {
                bmc,
                doing,
                why: tls::incompatibility(&error).unwrap_or_else(|| causes(&error)),
            },
            WireError::NotReady(why) => self.not_ready(why),
            WireError::Paused { status, until } => {
                self.refused(status.as_u16(), format!("it has asked for no requests before {until}"))
            }
            WireError::Closed => {
                BmcError::Unreachable { bmc, doing, why: "this controller may not send requests now".to_owned() }
            }
            WireError::Login { message, next } => BmcError::Unauthorized { bmc, doing, message, next },
            WireError::Unexpected(why) => BmcError::Unexpected { bmc, doing, why },
            WireError::Refused { path, status, body } => {
                let body: Value = serde_json::from_str(&body).unwrap_or_default();
                if status == StatusCode::FORBIDDEN && words::has_message(&body, "PasswordChangeRequired") {
                    return BmcError::PasswordChangeRequired { bmc, doing, account: words::path_argument(&body) };
                }
                let message = self.without_password(&words::messages(&body));
                if words::has_message(&body, "UnableToModifyDuringSystemPOST") {
                    return self.not_ready(message);
                }
                let message = match (status.is_server_error(), message.is_empty()) {
                    (true, _) => message,
                    (_, true) => path,
                    (_, false) => format!("{path}: {message}"),
                };
                BmcError::Refused { bmc, doing, status: status.as_u16(), message }
            }
        }
    }

    pub(crate) fn late(&self, doing: &'static str) -> BmcError {
        BmcError::Late { bmc: self.name.clone(), doing, seconds: self.redfish.timeout.as_secs().max(1) }
    }

    pub(crate) fn refused(&self, status: u16, message: String) -> BmcError {
        BmcError::Refused { bmc: self.name.clone(), doing: self.doing, status, message }
    }

    pub(crate) fn unexpected(&self, why: String) -> BmcError {
        BmcError::Unexpected { bmc: self.name.clone(), doing: self.doing, why }
    }

    pub(crate) fn unconfirmed(&self, why: String) -> BmcError {
        BmcError::Unconfirmed { bmc: self.name.clone(), doing: self.doing, why }
    }

    pub(crate) fn not_ready(&self, why: String) -> BmcError {
        BmcError::NotReady { bmc: self.name.clone(), doing: self.doing, why }
    }

    pub(crate) fn unsupported(&self, what: impl Into<String>) -> BmcError {
        BmcError::Unsupported { bmc: self.name.clone(), what: what.into() }
    }
}

impl Answer {
    /// A text in its body.
    pub(crate) fn text(&self, name: &str) -> Option<&str> {
        match &self.0 {
            ModificationResponse::Entity(body) | ModificationResponse::Message(body) => body[name].as_str(),
            _ => None,
        }
    }

    /// Path of the task or job that the request started, if it started one.
    pub(crate) fn task(&self, call: &Call<'_>) -> Option<String> {
        let ModificationResponse::Task(task) = &self.0 else { return None };
        wire::at(&call.base, &task.location.0.to_string()).ok().map(|url| path_and_query(&url))
    }
}

fn causes(error: &reqwest::Error) -> String {
    let mut source = std::error::Error::source(error);
    let mut text = String::new();
    while let Some(cause) = source {
        text = cause.to_string();
        source = cause.source();
    }
    // The innermost cause says it best; the outer ones repeat the address.
    if text.is_empty() { error.to_string() } else { text }
}
