//! A controller whose responses are set by a test, on a real port: for tests of a single agent.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread::JoinHandle,
    time::Duration,
};

use proto::forge::{
    AgentBuildPartRequest, AgentBuildPartResponse, BuildInfo, DpuNetworkStatus, FlatInterfaceConfig,
    InstancePhoneHomeLastContactRequest, InstancePhoneHomeLastContactResponse, MachineCertificate,
    MachineCertificateRenewRequest, MachineCertificateResult, ManagedHostNetworkConfig,
    ManagedHostNetworkConfigRequest, ManagedHostNetworkConfigResponse, NetworkConfigNotification,
    NetworkConfigWatchRequest, VersionRequest,
    forge_server::{Forge, ForgeServer},
};
use tokio::{
    net::TcpListener,
    sync::{mpsc, oneshot},
};
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::{
    Code, Request, Response, Status,
    codegen::BoxStream,
    metadata::MetadataValue,
    transport::{Server, ServerTlsConfig, server::TcpIncoming},
};

use crate::block_until;

/// Maximum size of a response in bytes: more than an agent accepts.
const MAX_ANSWER: usize = 64 << 20;

/// The controller's side of the agents' protocol, whose responses are set by a test: for tests of a single agent.
#[derive(Debug, Default)]
pub struct ScriptedController {
    shared: SharedScript,
    /// Its own port, if it was started with one.
    listener: Option<Listener>,
}

#[derive(Debug, Clone, Default)]
struct SharedScript(Arc<Mutex<Script>>);

/// Responses of a [`ScriptedController`], and the reports that it received.
#[derive(Debug)]
pub struct Script {
    /// Response to requests for the configuration.
    pub answer: Result<Box<ManagedHostNetworkConfigResponse>, Code>,
    /// Delay of this response.
    pub delay: Duration,
    /// Number of these responses.
    pub asked: usize,
    /// Reports so far, oldest first.
    pub reports: Vec<DpuNetworkStatus>,
    /// The instance of each call home. These calls fail while `answer` is an error.
    pub phoned_home: Vec<String>,
    /// The boot requests that were relayed. Each gets the name of its resource, and fails while `answer` is an error.
    pub relayed: Vec<proto::forge::RelayedBootRequest>,
    /// Response to requests for a new certificate; without it, they are refused.
    pub renewed: Option<MachineCertificate>,
    /// Requests for one: the certificate in each, in DER, if there was one.
    pub renewals: Vec<Option<Vec<u8>>>,
    /// Response to requests for a stream of notifications. With one, each configuration offers the stream, and has the
    /// number of its request as its tag.
    pub notifies: Option<Result<(), Code>>,
    /// The tag in each of these requests.
    pub watches: Vec<String>,
    /// The parts of each build of the agent, by its digest.
    pub builds: BTreeMap<String, Vec<Vec<u8>>>,
    /// The last stream. Dropping it ends the stream.
    pub stream: Option<mpsc::UnboundedSender<Result<NetworkConfigNotification, Status>>>,
}

impl Default for Script {
    fn default() -> Self {
        Self {
            answer: Err(Code::FailedPrecondition),
            delay: Duration::ZERO,
            asked: 0,
            reports: Vec::new(),
            phoned_home: Vec::new(),
            relayed: Vec::new(),
            renewed: None,
            renewals: Vec::new(),
            notifies: None,
            watches: Vec::new(),
            builds: BTreeMap::new(),
            stream: None,
        }
    }
}

/// A port on which a controller listens. Dropping it closes all its connections, as if the process had ended.
#[derive(Debug)]
pub struct Listener {
    address: SocketAddr,
    stop: Option<oneshot::Sender<()>>,
    thread: Option<JoinHandle<()>>,
}

impl Listener {
    /// Where it listens.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        drop(self.stop.take());
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

/// A controller's response for the primary DPU of a host on the admin network, with this port.
#[must_use]
pub fn admin_answer(version: u64, port: FlatInterfaceConfig) -> ManagedHostNetworkConfigResponse {
    ManagedHostNetworkConfigResponse {
        asn: 4_259_912_557,
        managed_host_config: Some(ManagedHostNetworkConfig {
            loopback_ip: "192.168.96.36".into(),
            ..ManagedHostNetworkConfig::default()
        }),
        managed_host_config_version: format!("V{version}-T1733950583707475"),
        use_admin_network: true,
        is_primary_dpu: true,
        admin_interface: Some(port),
        network_virtualization_type: Some(0),
        vpc_isolation_behavior: 2,
        ..ManagedHostNetworkConfigResponse::default()
    }
}

impl ScriptedController {
    /// Starts one on a free loopback port. It returns errors until a response is set.
    ///
    /// # Panics
    /// If it cannot listen.
    #[must_use]
    pub fn start() -> Self {
        let controller = Self::default();
        let listener = controller.listen("127.0.0.1:0", None);
        Self { listener: Some(listener), ..controller }
    }

    /// URL of one that was started with its own port.
    ///
    /// # Panics
    /// If it was not.
    #[must_use]
    pub fn url(&self) -> String {
        format!("http://{}", self.listener.as_ref().expect("a port of its own").address)
    }

    /// Listens on an address, with or without TLS.
    ///
    /// # Panics
    /// If the address is in use, or the certificates are invalid.
    #[must_use]
    pub fn listen(&self, address: &str, tls: Option<ServerTlsConfig>) -> Listener {
        let listener = std::net::TcpListener::bind(address).expect("a free port");
        listener.set_nonblocking(true).expect("a listener");
        let address = listener.local_addr().expect("its address");
        let mut server = Server::builder();
        if let Some(tls) = tls {
            server = server.tls_config(tls).expect("certificates");
        }
        let server = server.add_service(ForgeServer::new(self.shared.clone()).max_encoding_message_size(MAX_ANSWER));
        let (stop, stopped) = oneshot::channel::<()>();
        let thread = std::thread::spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
            runtime.block_on(async {
                let incoming = TcpIncoming::from(TcpListener::from_std(listener).expect("a listener"));
                tokio::select! {
                    served = server.serve_with_incoming(incoming) => served.expect("a server"),
                    _ = stopped => (),
                }
            });
        });
        Listener { address, stop: Some(stop), thread: Some(thread) }
    }

    /// Its responses, and the reports that it received.
    pub fn script(&self) -> MutexGuard<'_, Script> {
        self.shared.script()
    }

    /// Sets the response to agents.
    pub fn wants(&self, answer: ManagedHostNetworkConfigResponse) {
        self.script().answer = Ok(Box::new(answer));
    }

    /// From now on, agents get an error.
    pub fn fails(&self, code: Code) {
        self.script().answer = Err(code);
    }

    /// From now on, agents are unknown.
    pub fn forgets(&self) {
        self.fails(Code::NotFound);
    }

    /// Tells the agent to poll now.
    ///
    /// # Panics
    /// If it has no stream.
    pub fn notify(&self) {
        self.script().stream.as_ref().expect("a stream").send(Ok(NetworkConfigNotification {})).expect("its reader");
    }

    /// The last report.
    ///
    /// # Panics
    /// If there is none.
    #[must_use]
    pub fn last_report(&self) -> DpuNetworkStatus {
        self.script().reports.last().cloned().expect("a report")
    }

    /// Waits for a new report that is as expected; `look` returns what is wrong with the last one, if anything.
    ///
    /// # Panics
    /// If there is none within `limit`.
    pub fn wait_for_report(
        &self,
        what: &str,
        limit: Duration,
        look: impl Fn(Option<&DpuNetworkStatus>) -> Result<(), String>,
    ) -> DpuNetworkStatus {
        let before = self.script().reports.len();
        block_until(what, limit, || {
            let script = self.script();
            let news = script.reports.get(before..).unwrap_or_default();
            look(news.last())?;
            news.last().cloned().ok_or_else(|| "no report".to_owned())
        })
    }
}

impl SharedScript {
    fn script(&self) -> MutexGuard<'_, Script> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[tonic::async_trait]
impl Forge for SharedScript {
    async fn version(&self, _: Request<VersionRequest>) -> Result<Response<BuildInfo>, Status> {
        Ok(Response::new(BuildInfo::default()))
    }

    async fn get_managed_host_network_config(
        &self,
        _: Request<ManagedHostNetworkConfigRequest>,
    ) -> Result<Response<ManagedHostNetworkConfigResponse>, Status> {
        let delay = self.script().delay;
        tokio::time::sleep(delay).await;
        let mut script = self.script();
        script.asked += 1;
        let config = script.answer.as_ref().map_err(|code| Status::new(*code, "says the test"))?;
        let mut response = Response::new((**config).clone());
        if script.notifies.is_some() {
            response.metadata_mut().insert(proto::CONFIG_TAG, MetadataValue::from(script.asked));
            response.metadata_mut().insert(proto::NOTIFIES, MetadataValue::from_static("1"));
        }
        Ok(response)
    }

    async fn watch_network_config(
        &self,
        request: Request<NetworkConfigWatchRequest>,
    ) -> Result<Response<BoxStream<NetworkConfigNotification>>, Status> {
        let mut script = self.script();
        script.watches.push(request.into_inner().config_tag);
        script.notifies.unwrap_or(Err(Code::Unimplemented)).map_err(|code| Status::new(code, "says the test"))?;
        let (sender, receiver) = mpsc::unbounded_channel();
        script.stream = Some(sender);
        let stream: BoxStream<_> = Box::pin(UnboundedReceiverStream::new(receiver));
        Ok(Response::new(stream))
    }

    async fn record_dpu_network_status(&self, report: Request<DpuNetworkStatus>) -> Result<Response<()>, Status> {
        self.script().reports.push(report.into_inner());
        Ok(Response::new(()))
    }

    async fn update_instance_phone_home_last_contact(
        &self,
        request: Request<InstancePhoneHomeLastContactRequest>,
    ) -> Result<Response<InstancePhoneHomeLastContactResponse>, Status> {
        let mut script = self.script();
        script.answer.as_ref().map_err(|code| Status::new(*code, "says the test"))?;
        script.phoned_home.push(request.into_inner().instance_id.unwrap_or_default().value);
        Ok(Response::new(InstancePhoneHomeLastContactResponse::default()))
    }

    async fn get_agent_build_part(
        &self,
        request: Request<AgentBuildPartRequest>,
    ) -> Result<Response<AgentBuildPartResponse>, Status> {
        let AgentBuildPartRequest { sha256, part } = request.into_inner();
        let content = self.script().builds.get(&sha256).and_then(|parts| parts.get(part as usize).cloned());
        Ok(Response::new(AgentBuildPartResponse {
            content: content.ok_or_else(|| Status::failed_precondition("none"))?,
        }))
    }

    async fn relay_boot_request(
        &self,
        request: Request<proto::forge::RelayedBootRequest>,
    ) -> Result<Response<proto::forge::RelayedBootResponse>, Status> {
        let mut script = self.script();
        script.answer.as_ref().map_err(|code| Status::new(*code, "says the test"))?;
        let content = request.get_ref().resource().as_str_name().to_owned();
        script.relayed.push(request.into_inner());
        Ok(Response::new(proto::forge::RelayedBootResponse { content }))
    }

    async fn renew_machine_certificate(
        &self,
        request: Request<MachineCertificateRenewRequest>,
    ) -> Result<Response<MachineCertificateResult>, Status> {
        let shown = request.metadata().get_bin(proto::FORMER_CERTIFICATE);
        let mut script = self.script();
        script.renewals.push(shown.and_then(|former| Some(former.to_bytes().ok()?.to_vec())));
        let renewed = script.renewed.clone().ok_or_else(|| Status::unimplemented("says the test"))?;
        Ok(Response::new(MachineCertificateResult { machine_certificate: Some(renewed) }))
    }
}
