//! Sets up the web page from the configuration, and starts its drivers: `ui`, `ui_counts`, and `ui_tls` for changed certificates.

use std::sync::Arc;

use app::drivers::Runner;
use axum::middleware::from_fn_with_state;
use fleet::{
    Config,
    config::{ConfigError, OidcClient},
};
use tokio::net::TcpListener;
use tracing::info;

use super::{
    drivers::{TlsReload, server},
    error::ServeError,
    sockets::{listen, local},
};
use crate::{
    access::{CodeFlow, Gatekeeper},
    api::site::PageEntrance,
    listen::{TlsFiles, serve_browsers},
    priority::{Share, within_share},
    ui::{self, Access, Admission, PageSources},
};

const MAX_SECRET_BYTES: u64 = 4_096;

/// A page that listens, but does not answer yet.
pub(super) struct WebPage {
    listener: TcpListener,
    tls: Option<Arc<TlsFiles>>,
    access: Access,
    pub(super) entrance: PageEntrance,
}

fn needs_login(config: &Config) -> bool {
    config.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some())
}

fn oidc_client(config: &Config) -> Option<&OidcClient> {
    config.oidc.as_ref()?.ui.as_ref()
}

fn client_secret(client: &OidcClient) -> Result<Option<String>, ServeError> {
    let Some(path) = &client.client_secret_file else { return Ok(None) };
    let fault = |fault: String| ServeError::File { path: path.display().to_string(), fault };
    let secret = types::read_secret(path, MAX_SECRET_BYTES).map_err(|error| fault(error.to_string()))?;
    if secret.trim().is_empty() {
        return Err(fault("it is empty, but has to have the secret of `oidc.ui.client_id`".to_owned()));
    }
    Ok(Some(secret.trim().to_owned()))
}

/// Returns the means to sign browsers in at the OIDC issuer, if the settings ask for that.
fn code_flow(config: &Config, gatekeeper: &Gatekeeper) -> Result<Option<CodeFlow>, ServeError> {
    let Some((client, verifier)) = oidc_client(config).zip(gatekeeper.verifier()) else { return Ok(None) };
    let flow = CodeFlow::new(Arc::clone(verifier), client.clone(), client_secret(client)?);
    flow.map(Some).map_err(|error| ServeError::File { path: "oidc.ca".to_owned(), fault: format!("{error:#}") })
}

/// Refuses a page that other machines could read without a login, unless that is meant, and one in which anybody could act.
pub(super) fn check(config: &Config) -> Result<(), ServeError> {
    for (setting, is_set) in [("ui_actions", config.ui_actions), ("oidc.ui", oidc_client(config).is_some())] {
        if is_set && !(needs_login(config) && config.ui_listen.is_some()) {
            let fault = "needs ui_listen and tls.client_ca: without them there is no web UI with a login".to_owned();
            return Err(ConfigError::Wrong { path: setting.to_owned(), fault }.into());
        }
    }
    oidc_client(config).map(client_secret).transpose()?;
    match config.ui_listen {
        Some(address) if !address.ip().is_loopback() && !needs_login(config) && !config.open => {
            Err(ServeError::OpenPage(address))
        }
        _ => Ok(()),
    }
}

impl WebPage {
    /// `None` if the configuration asks for no page. That of a development site has actions without a login.
    pub(super) async fn listen(
        config: &Config,
        gatekeeper: &Gatekeeper,
        is_development: bool,
    ) -> Result<Option<Self>, ServeError> {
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
        let has_actions = config.ui_actions || is_development;
        let access = Access { admission, code_flow: code_flow(config, gatekeeper)?, has_actions };
        Ok(Some(Self { listener, tls, access, entrance }))
    }

    pub(super) fn start(self, runner: &mut Runner, share: Share, sources: PageSources) {
        let Self { listener, tls, access, entrance } = self;
        info!(address = %entrance.address, tls = entrance.tls, "the page is served");
        if let Some(tls) = tls.clone() {
            runner.start(Box::new(TlsReload::new("ui_tls", tls)));
        }
        runner.start(Box::new(ui::CountsDriver::new(&sources)));
        let router = ui::router(sources, access).layer(from_fn_with_state(share, within_share));
        runner.start(server("ui", listener, move |listener| {
            let serving = serve_browsers(listener, tls.clone(), router.clone());
            async { match serving.await {} }
        }));
    }
}
