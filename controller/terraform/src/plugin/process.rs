//! Starts and ends the plugin's process.
//!
//! The plugin listens on a Unix socket in a directory that only its user can enter, and prints one line that tells
//! OpenTofu where. That directory is what keeps other users out: OpenTofu's client certificate is on the curve P-521,
//! which `ring` cannot verify.

use std::{env, fs::Permissions, io, os::unix::fs::PermissionsExt as _};

use data_encoding::BASE64_NOPAD;
use tokio::{
    net::UnixListener,
    signal::unix::{SignalKind, signal},
};
use tokio_stream::wrappers::UnixListenerStream;
use tokio_util::sync::CancellationToken;
use tonic::{
    Request, Response, Status,
    transport::{Identity, Server, ServerTlsConfig},
};

use super::{
    service::Service,
    wire::{
        process::{
            Empty,
            grpc_controller_server::{GrpcController, GrpcControllerServer},
        },
        provider::provider_server::ProviderServer,
    },
};

const HANDSHAKE_VERSION: u8 = 1;
const PROTOCOL_VERSION: u8 = 6;
const ONLY_OWNER: u32 = 0o700;
/// A request has a resource three times, and a group can have thousands of rules.
const MAX_REQUEST_BYTES: usize = 64 << 20;

#[derive(Debug, thiserror::Error)]
pub(crate) enum ServeError {
    #[error("this is a plugin, which OpenTofu or Terraform starts; see docs/opentofu.md")]
    StartedByHand,
    #[error("cannot listen on a socket in the temporary directory, which TMPDIR chooses")]
    Listen(#[source] io::Error),
    #[error("cannot handle signals")]
    Signals(#[source] io::Error),
    #[error("cannot create a certificate")]
    Certificate(#[from] rcgen::Error),
    #[error("cannot serve")]
    Transport(#[from] tonic::transport::Error),
}

/// Serves until OpenTofu or SIGTERM ends the plugin. Calls that are running then still return their state.
pub(crate) async fn serve() -> Result<(), ServeError> {
    if env::var_os("TF_PLUGIN_MAGIC_COOKIE").is_none() {
        return Err(ServeError::StartedByHand);
    }
    // This fails only if one is installed already.
    #[expect(deprecated, reason = "ring lacks only post-quantum key exchange, and is far smaller than AWS-LC")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    // Ctrl-C reaches the plugin too, which has to live on to report what it has created.
    let _ignored = signal(SignalKind::interrupt()).map_err(ServeError::Signals)?;
    let mut terminate = signal(SignalKind::terminate()).map_err(ServeError::Signals)?;

    let directory = tempfile::Builder::new().permissions(Permissions::from_mode(ONLY_OWNER)).tempdir();
    let directory = directory.map_err(ServeError::Listen)?;
    let socket = directory.path().join("plugin");
    let listener = UnixListener::bind(&socket).map_err(ServeError::Listen)?;

    let mut server = Server::builder();
    let mut certificate = String::new();
    if env::var_os("PLUGIN_CLIENT_CERT").is_some() {
        let own = rcgen::generate_simple_self_signed(["localhost".to_owned()])?;
        let identity = Identity::from_pem(own.cert.pem(), own.signing_key.serialize_pem());
        server = server.tls_config(ServerTlsConfig::new().identity(identity))?;
        certificate = BASE64_NOPAD.encode(own.cert.der());
    }
    println!("{HANDSHAKE_VERSION}|{PROTOCOL_VERSION}|unix|{}|grpc|{certificate}", socket.display());

    let ended = CancellationToken::new();
    let provider = ProviderServer::new(Service::new(ended.child_token())).max_decoding_message_size(MAX_REQUEST_BYTES);
    let router = server.add_service(provider).add_service(GrpcControllerServer::new(Process { ended: ended.clone() }));
    let end = async {
        ended.run_until_cancelled(terminate.recv()).await;
        ended.cancel();
    };
    Ok(router.serve_with_incoming_shutdown(UnixListenerStream::new(listener), end).await?)
}

struct Process {
    ended: CancellationToken,
}

#[async_trait::async_trait]
impl GrpcController for Process {
    async fn shutdown(&self, _: Request<Empty>) -> Result<Response<Empty>, Status> {
        self.ended.cancel();
        Ok(Response::new(Empty {}))
    }
}
