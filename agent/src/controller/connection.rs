//! The connection to the site controller: TLS, time limits, and when a channel is dropped. `fetch`, `renewal` and
//! `report` use it for their calls.

use std::{
    collections::VecDeque,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use hyper_util::rt::TokioIo;
use proto::forge::{ManagedHostNetworkConfigResponse, VersionRequest, forge_client::ForgeClient};
use tonic::{
    Code, Status,
    metadata::AsciiMetadataValue,
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity},
};

use super::{
    certificate::{OwnCertificate, Validity},
    dial::dial,
};
use crate::{
    Settings,
    config::{RpcSection, TlsSection},
    state::{KnownControllers, modified},
};

/// The client of the site controller.
///
/// A channel is kept while it works, and dropped after a failure that may be a transport error. So a half-open
/// connection, a restarted controller or renewed certificates make at most one pass fail. The next call goes to the next
/// address, if there are several: one of them is the active controller's.
pub(super) struct Controller {
    pub(super) settings: ConnectionSettings,
    connection: Option<Connection>,
    /// How many connections were made.
    connections: u64,
    /// Whether the last complete configuration came with an offer of notifications; `None` before the first.
    pub(super) notifies: Option<bool>,
    /// The last configuration came with the word that this DPU is fenced.
    pub(super) is_fenced: bool,
    pub(super) own: Option<OwnCertificate>,
    /// The last configuration, if it came with a tag: the controller does not send it again.
    pub(super) tagged: Option<(AsciiMetadataValue, Box<ManagedHostNetworkConfigResponse>)>,
}

pub(super) struct ConnectionSettings {
    /// The first one is called.
    addresses: VecDeque<String>,
    pub(super) tls: TlsSection,
    rpc: RpcSection,
    /// Silence after which a connection with an open call or stream is pinged.
    ping_after: Duration,
}

struct Connection {
    channel: Channel,
    /// The certificate files that it was made with, and when each was written.
    certificates: Vec<(PathBuf, Option<SystemTime>)>,
}

/// Why no connection can be tried.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectFault {
    #[error("cannot read {path}: {source}")]
    Read { path: PathBuf, source: std::io::Error },
    #[error("{uri} cannot be used with the certificates given: {reason}")]
    Endpoint { uri: String, reason: String },
}

impl Controller {
    pub(super) fn new(settings: &Settings) -> Self {
        Self::at(known_addresses(settings), settings.tls.clone(), settings.rpc.clone(), settings.period.pass)
    }

    /// The client of an agent that calls once in each `period`.
    pub(super) fn at(controller: Vec<String>, tls: TlsSection, rpc: RpcSection, period: Duration) -> Self {
        let secured = controller.iter().any(|address| address.starts_with("https://"));
        let pair = tls.cert.clone().zip(tls.key.clone()).filter(|_| secured);
        let own = pair.map(|(cert, key)| OwnCertificate::new(cert, key));
        // Polls check the connection. Pings between them would cost the controller nearly as much again.
        let ping_after = Duration::from_secs(20).saturating_add(period.saturating_mul(2));
        Self {
            settings: ConnectionSettings { addresses: controller.into(), tls, rpc, ping_after },
            connection: None,
            connections: 0,
            notifies: None,
            is_fenced: false,
            own,
            tagged: None,
        }
    }

    /// The validity of this DPU's own certificate; none without a readable one.
    pub(super) fn certificate(&mut self) -> Option<Validity> {
        self.own.as_mut()?.validity()
    }

    /// Whether the controller responds at all.
    pub(super) async fn responds(&mut self) -> Result<(), String> {
        let mut client = self.client().map_err(|fault| fault.to_string())?;
        #[cfg(feature = "simulated")]
        let client = crate::simulated::Client(&mut client);
        match bounded(self.call_limit(), client.version(VersionRequest::default())).await {
            Err(status) if may_be_transport(&status) => {
                self.after(&status);
                Err(describe(&status))
            }
            // A refusal also shows that the controller responds.
            _ => Ok(()),
        }
    }

    /// A client on the current channel.
    pub(super) fn client(&mut self) -> Result<ForgeClient<Channel>, ConnectFault> {
        Ok(ForgeClient::new(self.channel()?).max_decoding_message_size(self.settings.message_limit()))
    }

    /// The current channel, or a new one if there is none or certificates have changed.
    pub(super) fn channel(&mut self) -> Result<Channel, ConnectFault> {
        if let Some(connection) = &self.connection
            && connection.certificates.iter().all(|(path, seen)| modified(path) == *seen)
        {
            return Ok(connection.channel.clone());
        }
        if let Some(own) = &self.own
            && let Err(error) = own.finish()
        {
            tracing::warn!("an interrupted renewal of this DPU's certificate cannot be completed: {error}");
        }
        match self.settings.connect() {
            Ok(connection) => {
                self.connections += 1;
                Ok(self.connection.insert(connection).channel.clone())
            }
            // A renewal in progress leaves a half-written pair: the working channel stays until the files are good again.
            Err(fault) => match &mut self.connection {
                Some(connection) => {
                    tracing::warn!("the new certificates are not usable, the old ones stay: {fault}");
                    connection.certificates.iter_mut().for_each(|(path, seen)| *seen = modified(path));
                    Ok(connection.channel.clone())
                }
                None => Err(fault),
            },
        }
    }

    /// The channel of the last call with its number, unless it was dropped.
    pub(super) fn current(&self) -> Option<(u64, &Channel)> {
        self.connection.as_ref().map(|connection| (self.connections, &connection.channel))
    }

    /// Drops the channel after an error that may be a transport error, or a standby's, and turns to the next address.
    pub(super) fn after(&mut self, status: &Status) {
        if may_be_transport(status) {
            self.connection = None;
            self.settings.addresses.rotate_left(1);
        }
    }

    /// Replaces the addresses. The next call goes to `first`.
    pub(super) fn turn_to(&mut self, first: String, mut others: Vec<String>) {
        if first != self.settings.address() {
            self.connection = None;
        }
        others.retain(|address| *address != first);
        others.insert(0, first);
        self.settings.addresses = others.into();
    }

    pub(super) fn call_limit(&self) -> Duration {
        self.settings.call_limit()
    }
}

/// Returns the addresses in the order in which they are tried: the site's, its former ones, and the DPU's own.
pub(super) fn known_addresses(settings: &Settings) -> Vec<String> {
    if !settings.updates.controllers {
        return settings.controller.clone();
    }
    let known = KnownControllers::read(&settings.state_dir);
    let mut addresses = or_own(&known.current, settings).to_vec();
    for address in known.former.iter().chain(&settings.controller) {
        if !addresses.contains(address) {
            addresses.push(address.clone());
        }
    }
    addresses
}

/// Returns the addresses that the site names, or the DPU's own if it names none.
pub(super) fn or_own<'a>(named: &'a [String], settings: &'a Settings) -> &'a [String] {
    if named.is_empty() { &settings.controller } else { named }
}

pub(super) fn may_be_transport(status: &Status) -> bool {
    matches!(status.code(), Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled | Code::Unknown)
}

impl ConnectionSettings {
    /// The address that is called.
    pub(super) fn address(&self) -> &str {
        self.addresses.front().map_or("", String::as_str)
    }

    /// How many there are.
    pub(super) fn addresses(&self) -> usize {
        self.addresses.len()
    }

    /// The time limit of a call that has to connect first.
    fn call_limit(&self) -> Duration {
        self.rpc.connect_timeout + self.rpc.call_timeout
    }

    fn connect(&self) -> Result<Connection, ConnectFault> {
        let files = [&self.tls.ca, &self.tls.cert, &self.tls.key];
        let certificates = files.iter().filter_map(|file| file.as_ref()).map(|path| (path.clone(), modified(path)));
        let certificates = certificates.collect();
        let identity = match (&self.tls.cert, &self.tls.key) {
            (Some(cert), Some(key)) => Some(Identity::from_pem(read(cert)?, read(key)?)),
            _ => None,
        };
        Ok(Connection { channel: self.channel(identity)?, certificates })
    }

    /// A client with or without a client certificate. It connects when it is first used.
    pub(super) fn client(&self, identity: Option<Identity>) -> Result<ForgeClient<Channel>, ConnectFault> {
        Ok(ForgeClient::new(self.channel(identity)?).max_decoding_message_size(self.message_limit()))
    }

    /// The size of the largest response, in bytes.
    pub(super) fn message_limit(&self) -> usize {
        usize::from(self.rpc.max_message_mib) * 1024 * 1024
    }

    fn channel(&self, identity: Option<Identity>) -> Result<Channel, ConnectFault> {
        let uri = self.address().to_owned();
        let secured = uri.starts_with("https://");
        let fault = |error: tonic::transport::Error| ConnectFault::Endpoint { uri: uri.clone(), reason: chain(&error) };
        let mut endpoint = Endpoint::from_shared(uri.clone())
            .map_err(fault)?
            .connect_timeout(self.rpc.connect_timeout)
            .timeout(self.rpc.call_timeout)
            // The controller would keep a table of headers for each of its many connections.
            .http2_header_table_size(0)
            .http2_keep_alive_interval(self.ping_after)
            .keep_alive_timeout(self.rpc.connect_timeout);
        if secured {
            endpoint = endpoint.tls_config(self.tls(identity)?).map_err(fault)?;
        }
        let (vrf, time) = (self.rpc.vrf.clone(), self.rpc.connect_timeout);
        let connector = tower::service_fn(move |uri| {
            let stream = dial(uri, vrf.clone(), time);
            async move { stream.await.map(TokioIo::new) }
        });
        Ok(endpoint.connect_with_connector_lazy(connector))
    }

    fn tls(&self, identity: Option<Identity>) -> Result<ClientTlsConfig, ConnectFault> {
        let mut tls = ClientTlsConfig::new();
        if let Some(ca) = &self.tls.ca {
            tls = tls.ca_certificate(Certificate::from_pem(read(ca)?));
        }
        if let Some(identity) = identity {
            tls = tls.identity(identity);
        }
        if let Some(domain) = &self.tls.domain {
            tls = tls.domain_name(domain);
        }
        Ok(tls)
    }
}

/// Limits a call as a whole: the endpoint's own limits do not cover a name server that never responds.
pub(super) async fn bounded<T>(
    limit: Duration,
    call: impl Future<Output = Result<tonic::Response<T>, Status>>,
) -> Result<tonic::Response<T>, Status> {
    match tokio::time::timeout(limit, call).await {
        Ok(response) => response,
        Err(_) => Err(Status::deadline_exceeded(format!("no answer within {} s", limit.as_secs_f32()))),
    }
}

pub(super) fn read(path: &Path) -> Result<Vec<u8>, ConnectFault> {
    types::read_pem(path, crate::MAX_FILE_BYTES).map_err(|source| ConnectFault::Read { path: path.to_owned(), source })
}

/// A status in one line: its code, its message and its causes.
pub(super) fn describe(status: &Status) -> String {
    let cause = std::error::Error::source(status).map(|source| format!(" ({})", chain(source)));
    format!("{:?}: {}{}", status.code(), status.message(), cause.unwrap_or_default())
}

fn chain(error: &dyn std::error::Error) -> String {
    let mut text = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        let cause_text = cause.to_string();
        if !text.contains(&cause_text) {
            text = format!("{text}: {cause_text}");
        }
        source = cause.source();
    }
    text
}
