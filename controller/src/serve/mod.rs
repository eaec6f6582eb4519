//! The daemon: opens the site, serves until it is stopped, and then finishes what it has begun. `main` calls it.

mod boot_routes;
mod boot_service;
mod check;
mod check_addresses;
mod check_logins;
mod check_rule_settings;
mod checked;
mod development;
mod drivers;
mod error;
mod example_dpus;
mod first_release;
mod fit;
mod health;
mod host_work;
mod identities;
mod import;
mod inputs;
mod inspector;
mod loaded_files;
mod management_dhcp;
mod metrics_page;
mod missing_services;
mod new_site;
mod only_leader;
mod open_site;
mod own_address;
mod rehearsal;
mod samples;
mod services;
mod site_input;
mod sockets;
mod standby;
mod steps;
mod stop;
mod this_machine;
mod upgrade;
mod web_page;

use fleet::Config;
use store::Contender;
use tracing::error;

use self::{
    open_site::OpenSite,
    steps::{Daemon, End},
};

pub use check::check_config;
pub use checked::Checked;
#[cfg(feature = "dev")]
pub(crate) use development::Addresses;
pub(crate) use development::Development;
pub use error::ServeError;
pub use inspector::rollout_inspector;
pub use new_site::NewSiteError;
pub use samples::{RENDER_SAMPLES, render_samples, render_samples_apart};

/// Runs a site until `stop` is ready.
///
/// # Errors
/// If it cannot start, or its server fails. Faults of requests, hosts and BMCs are not errors of the daemon, and neither
/// is the loss of its database server.
pub async fn serve(config: Config, stop: impl Future<Output = ()> + Send + 'static) -> Result<(), ServeError> {
    serve_as(config, stop, None).await
}

/// Runs a real site, or a development site.
pub(crate) async fn serve_as(
    config: Config,
    stop: impl Future<Output = ()> + Send + 'static,
    development: Option<Development>,
) -> Result<(), ServeError> {
    let mut daemon = steps::prepare(config, stop).await?;
    let mut end = Box::pin(run_term(&daemon, development)).await?;
    while let End::LockLost(files) = end {
        daemon.become_standby(files);
        end = run_next_term(&daemon).await;
    }
    Ok(())
}

/// Becomes the leader, and works until the signal to stop or the loss of the lock.
async fn run_term(daemon: &Daemon, development: Option<Development>) -> Result<End, ServeError> {
    let Some(opened) = steps::open(daemon).await? else { return Ok(End::Stopped) };
    let built = steps::build(opened, development.as_ref()).await?;
    let started = steps::start(built, development).await?;
    steps::run_until_stopped(started, daemon).await
}

/// Repeats a start until it succeeds. The database can go away again at any point of it.
async fn run_next_term(daemon: &Daemon) -> End {
    let mut logged = String::new();
    loop {
        let fault = match Box::pin(run_term(daemon, None)).await {
            Ok(end) => return end,
            Err(error) => error.to_string(),
        };
        if fault != logged {
            error!(fault, "this controller cannot start again, and keeps trying");
            logged = fault;
        }
        // A start that fails at once must neither spin nor miss the signal.
        if daemon.is_stopped_within_pause().await {
            return End::Stopped;
        }
    }
}

/// Creates a new site without serving it, and says where it is. For a controller that a service manager is to start.
///
/// # Errors
/// As for a first start.
pub async fn create_site(config: Config) -> Result<String, ServeError> {
    let config = Config { new_site: true, standby: false, ..config };
    let config = Box::pin(own_address::with_own_address(&config)).await?;
    let OpenSite { site, lock, .. } = Box::pin(open_site::open(&config, &Contender::default(), None)).await?;
    let store = site.store();
    let hosts = store.cached().await?.host_ids().len();
    store.close().await;
    drop(lock);
    Ok(format!("{} has a new site with {hosts} hosts", fleet::config::without_passwords(&config.database)))
}
