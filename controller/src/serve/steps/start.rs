//! Step 3: starts the servers and the drivers. The site is announced last, when nothing of the start can fail any more.

use std::{
    io::{self, Write as _},
    net::SocketAddr,
    path::Path,
    sync::Arc,
};

use app::{
    DecisionLog, Reconciler, Site,
    consoles::Consoles,
    drivers::{BoardEntry, Runner, SiteDrivers},
};
use atomic_write_file::AtomicWriteFile;
use bmc::Redfish;
use fleet::Timing;
use futures_util::future::BoxFuture;
use store::{LeaderLease, LeaderLock};
use tokio::net::TcpListener;
use tonic::service::Routes;
use tonic_reflection::server::v1::{ServerReflection, ServerReflectionServer};
use tower::ServiceBuilder;
use tracing::info;

use super::{
    build::{Api, Built},
    open::{Process, notify_ready},
    prepare::MAX_NAME_MESSAGE_BYTES,
};
use crate::{
    access::Order,
    api::add_services,
    listen::{TlsFiles, accept, serve_grpc},
    priority::{Class, run_apart},
    rest::gateway,
    serve::{
        development::{Addresses, Development},
        drivers::of_daemon,
        error::ServeError,
        health,
        loaded_files::LoadedFiles,
        metrics_page,
        only_leader::OnlyLeader,
        stop::{Stop, StopGuard},
    },
    ui::PageSources,
};

/// A daemon whose drivers run. The last step runs its server and its reconciler, and closes the rest.
pub(in crate::serve) struct Started {
    /// This future answers gRPC and the HTTP API. After `stop`, it ends with the last open request.
    pub(super) server: BoxFuture<'static, ()>,
    pub(super) runner: Runner,
    pub(super) reconciler: Reconciler,
    /// The reconciler's line in the list of drivers.
    pub(super) reconciler_entry: BoardEntry,
    pub(super) stop: Stop,
    pub(super) stop_guard: StopGuard,
    pub(super) timing: Timing,
    pub(super) site: Site,
    pub(super) lock: LeaderLock,
    pub(super) files: LoadedFiles,
    pub(super) decisions: Option<Arc<DecisionLog>>,
    pub(super) consoles: Consoles,
    pub(super) redfish: Redfish,
}

/// Starts the daemon, and announces it in the address file, to systemd, and to a development site.
pub(in crate::serve) async fn start(built: Built, development: Option<Development>) -> Result<Started, ServeError> {
    built.process.metrics_sources.get_or_init(|| built.metrics_sources());
    let Built { process, site, lock, files, workers, listener, api, page, boot, boot_metrics } = built;
    let Process {
        config,
        tls,
        health,
        health_routes,
        stop,
        stop_guard,
        mut runner,
        lanes,
        metrics_socket,
        metrics_sources,
        key_reader,
    } = process;
    let store = site.store().clone();

    // A standby serves metrics already. Others bind only now: the controller that they waited for may have had the address.
    let metrics = if config.standby {
        None
    } else {
        metrics_page::start(&mut runner, &config, &metrics_socket, &metrics_sources, &lanes, tls.clone())?
    };
    let addresses = Addresses { grpc: api.address, page: page.as_ref().map(|page| page.entrance.address), metrics };
    let order = Order(Arc::clone(&lanes));
    let server =
        api_server(listener, api.clone(), order, health_routes, tls.clone(), store.lead().clone(), stop.clone())?;
    if let Some(page) = page {
        let packs = Arc::clone(site.packs());
        page.start(
            &mut runner,
            lanes.share(&Class::Viewers),
            PageSources::new(&config, api.operator, api.forge, store.clone(), packs),
        );
    }
    if let Some(boot) = boot {
        boot.start(&mut runner, &site, boot_metrics);
    }
    health::set_serving(&health, true).await;

    runner.open(&store);
    let mut of_site = SiteDrivers::new(&site, &config, &workers.reconciler, &workers.explorer);
    of_site.decisions = workers.decisions.clone();
    of_site.bmc = Some(Arc::new(workers.redfish.clone()));
    of_site.consoles = Some(workers.consoles.clone());
    of_site.sensors = workers.sensors;
    of_site.management_dhcp = workers.management_dhcp;
    let mut drivers = of_site.into_list();
    drivers.extend(of_daemon(&site, &health, tls, workers.notifier, key_reader));
    for driver in drivers {
        runner.start_within(driver, run_apart);
    }
    let reconciler_entry = runner.board().entry("hosts");

    if let Some(path) = &config.address_file {
        write_address(path, addresses.grpc)?;
    }
    info!(address = %addresses.grpc, tls = config.tls.is_some(), "site is served");
    notify_ready("active");
    if let Some(development) = development {
        let _ = development.serving.send(addresses);
    }
    Ok(Started {
        server,
        runner,
        reconciler: workers.reconciler,
        reconciler_entry,
        stop,
        stop_guard,
        timing: config.timing,
        site,
        lock,
        files,
        decisions: workers.decisions,
        consoles: workers.consoles,
        redfish: workers.redfish,
    })
}

/// Begins to accept connections, and returns the future that answers them. Each call is counted, then admitted by the
/// gatekeeper, refused unless this controller leads, and served in its order. Calls of the HTTP API take the same way.
fn api_server(
    listener: TcpListener,
    api: Api,
    order: Order,
    health_routes: Routes,
    tls: Option<Arc<TlsFiles>>,
    lead: LeaderLease,
    stop: Stop,
) -> Result<BoxFuture<'static, ()>, ServeError> {
    let admission = api.gatekeeper.clone();
    let incoming = accept(listener, tls.clone(), Arc::new(move |peer| admission.is_operator(peer)));
    let routes = health_routes.add_service(reflection()?.max_decoding_message_size(MAX_NAME_MESSAGE_BYTES));
    let routes = add_services(routes, api.forge, api.operator).prepare();
    let service = ServiceBuilder::new()
        .layer(api.calls)
        .layer(api.gatekeeper)
        .layer(OnlyLeader(lead))
        .layer(order)
        .service(routes);
    let http_api = gateway(service.clone(), tls.as_deref());
    Ok(Box::pin(serve_grpc(incoming, service, http_api, async move { stop.requested().await })))
}

/// The gRPC reflection service.
fn reflection() -> Result<ServerReflectionServer<impl ServerReflection>, ServeError> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
        .build_v1()
        .map_err(|error| ServeError::Server(error.to_string()))
}

/// Writes the file atomically, as others wait for it.
fn write_address(path: &Path, address: SocketAddr) -> Result<(), ServeError> {
    let write = || -> io::Result<()> {
        let mut file = AtomicWriteFile::open(path)?;
        writeln!(file, "{address}")?;
        file.commit()
    };
    write().map_err(|error| ServeError::File { path: path.display().to_string(), fault: error.to_string() })
}
