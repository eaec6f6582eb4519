//! Sets up authentication from the configuration: clients' roles, revoked certificates, and the issuer of machines'
//! ones.

use std::{io, sync::Arc};

use fleet::Config;
use tracing::warn;

use super::error::ServeError;
use crate::{
    access::{Clients, Gatekeeper, Issuer, KeyReader, RefusedCertificates, Verifier},
    listen::TlsFiles,
};

/// The gatekeeper, and the issuer of machines' certificates if one is configured.
pub(super) fn open(config: &Config) -> Result<(Gatekeeper, Option<Arc<Issuer>>), ServeError> {
    let clients = clients(config)?;
    super::web_page::check(config)?;
    let (issuer, refused) = (issuer(config, clients.as_ref())?, refused_certificates(config)?.map(Arc::new));
    let issuer = issuer.map(|issuer| Arc::new(issuer.refusing(refused.clone())));
    let gatekeeper =
        Gatekeeper::new(clients, refused).requiring_reasons(config.require_reason).limiting(&config.tenants);
    Ok((gatekeeper.behind_tls(config.tls.is_some()), issuer))
}

/// Returns the verifier of OIDC tokens, if the site has an issuer.
pub(super) fn verifier(config: &Config) -> Option<Arc<Verifier>> {
    config.oidc.clone().map(|settings| Arc::new(Verifier::new(settings)))
}

/// Returns the driver that reads a verifier's keys.
pub(super) fn key_reader(config: &Config, verifier: Option<&Arc<Verifier>>) -> Result<Option<KeyReader>, ServeError> {
    let Some(verifier) = verifier else { return Ok(None) };
    let ca = config.oidc.as_ref().and_then(|settings| settings.ca.as_ref());
    let path = ca.map_or("the system's CAs".to_owned(), |path| path.display().to_string());
    KeyReader::new(Arc::clone(verifier))
        .map(Some)
        .map_err(|error| ServeError::File { path, fault: format!("{error:#}") })
}

/// The files of `[tls]`, which also watch the ends of the site's other CAs.
pub(super) fn tls_files(config: &Config) -> Result<Option<TlsFiles>, ServeError> {
    let Some(tls) = &config.tls else { return Ok(None) };
    let of_issuer = config.issuer.as_ref().map(|issuer| issuer.cert.clone());
    let of_boot = config.boot.as_ref().and_then(|boot| boot.ca.clone());
    let others = of_issuer.into_iter().chain(of_boot).filter(|path| Some(path) != tls.client_ca.as_ref());
    Ok(Some(TlsFiles::with_authorities(tls, others.collect())?))
}

/// Clients' roles; `None` if clients need no certificates.
fn clients(config: &Config) -> Result<Option<Clients>, ServeError> {
    let has_ca = config.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some());
    match &config.access {
        Some(_) if !has_ca => Err(ServeError::NoCertificates),
        access if has_ca => Ok(Some(Clients::new(&access.clone().unwrap_or_default())?)),
        _ if !config.listen.ip().is_loopback() && !config.open => Err(ServeError::Open(config.listen)),
        _ => {
            warn!("whoever reaches this address may do everything: set tls.client_ca on anything but a demo");
            Ok(None)
        }
    }
}

/// Revoked certificates, if the configuration names a file of them.
fn refused_certificates(config: &Config) -> Result<Option<RefusedCertificates>, ServeError> {
    let Some(path) = config.access.as_ref().and_then(|access| access.refused.as_ref()) else { return Ok(None) };
    let fault = |error: io::Error| ServeError::File { path: path.display().to_string(), fault: error.to_string() };
    RefusedCertificates::open(path).map(Some).map_err(fault)
}

fn issuer(config: &Config, clients: Option<&Clients>) -> Result<Option<Issuer>, ServeError> {
    let Some(files) = &config.issuer else { return Ok(None) };
    let client_ca = config.tls.as_ref().and_then(|tls| tls.client_ca.as_ref());
    let (Some(client_ca), Some(clients)) = (client_ca, clients) else { return Err(ServeError::NothingToRenew) };
    Ok(Some(Issuer::open(files, client_ca, clients.clone())?))
}
