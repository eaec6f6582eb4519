//! Sets up the web page from the configuration, and starts its drivers: `ui`, `ui_counts`, and `ui_tls` for changed certificates.

use std::sync::Arc;

use app::drivers::Runner;
use axum::middleware::from_fn_with_state;
use fleet::Config;
use tokio::net::TcpListener;
use tracing::info;

use super::{
    drivers::{TlsReload, server},
    error::ServeError,
    sockets::{listen, local},
};
use crate::{
    access::Gatekeeper,
    api::site::PageEntrance,
    listen::{TlsFiles, serve_browsers},
    priority::{Share, within_share},
    ui::{self, Admission, PageSources},
};

/// A page that listens, but does not answer yet.
pub(super) struct WebPage {
    listener: TcpListener,
    tls: Option<Arc<TlsFiles>>,
    admission: Admission,
    pub(super) entrance: PageEntrance,
}

fn needs_login(config: &Config) -> bool {
    config.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some())
}

/// Refuses a page that other machines could read without a login, unless that is meant.
pub(super) fn check(config: &Config) -> Result<(), ServeError> {
    match config.ui_listen {
        Some(address) if !address.ip().is_loopback() && !needs_login(config) && !config.open => {
            Err(ServeError::OpenPage(address))
        }
        _ => Ok(()),
    }
}

impl WebPage {
    /// `None` if the configuration asks for no page.
    pub(super) async fn listen(config: &Config, gatekeeper: &Gatekeeper) -> Result<Option<Self>, ServeError> {
        let Some(wanted) = config.ui_listen else { return Ok(None) };
        let tls = config.tls.as_ref().map(TlsFiles::open).transpose()?.map(Arc::new);
        let listener = listen(wanted).await?;
        let logins = needs_login(config).then(Arc::default);
        let admission = match &logins {
            Some(logins) => Admission::Readers(gatekeeper.clone(), Arc::clone(logins)),
            None if wanted.ip().is_loopback() => Admission::ThisMachine,
            None => Admission::Anybody,
        };
        let entrance = PageEntrance { address: local(&listener, wanted)?, tls: tls.is_some(), logins };
        Ok(Some(Self { listener, tls, admission, entrance }))
    }

    pub(super) fn start(self, runner: &mut Runner, share: Share, sources: PageSources) {
        let Self { listener, tls, admission, entrance } = self;
        info!(address = %entrance.address, tls = entrance.tls, "the page is served");
        if let Some(tls) = tls.clone() {
            runner.start(Box::new(TlsReload::new("ui_tls", tls)));
        }
        runner.start(Box::new(ui::CountsDriver::new(&sources)));
        let router = ui::router(sources, admission).layer(from_fn_with_state(share, within_share));
        runner.start(server("ui", listener, move |listener| {
            let serving = serve_browsers(listener, tls.clone(), router.clone());
            async { match serving.await {} }
        }));
    }
}
