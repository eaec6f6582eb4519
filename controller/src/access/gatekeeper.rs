//! Authenticates a client by its certificate, and refuses calls that its role does not permit.

use std::{fmt, sync::Arc};

use app::ops::{OpError, Operations, Role};
use tonic::{Status, codegen::http};
use tracing::info;
use types::Timestamp;

use super::{
    clients::Clients, issuer::IMAGE_UNIT, methods::permission_for, refused::RefusedCertificates, share::Shares,
};
use crate::listen::{PeerInfo, Rated, is_of_this_machine};

/// The health service, which any client may call, e.g. a load balancer.
pub(crate) const HEALTH_SERVICE: &str = "/grpc.health.v1.Health/";

/// Knows the roles of clients. As a layer, it passes their permitted calls to the services.
#[derive(Debug, Clone)]
pub(crate) struct Gatekeeper {
    /// `None` if clients need no certificates.
    clients: Option<Arc<Clients>>,
    refused: Option<Arc<RefusedCertificates>>,
    pub(super) shares: Shares,
    refusals: Arc<Rated>,
    pub(super) requires_reasons: bool,
    /// Without it, no discovery image is admitted.
    images: Option<Arc<Images>>,
}

/// Knows which certificates of discovery images are still valid.
struct Images(Operations);

impl fmt::Debug for Images {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Images").finish_non_exhaustive()
    }
}

impl Gatekeeper {
    /// With `clients`, certificates determine the roles; without, everybody may do everything.
    pub(crate) fn new(clients: Option<Clients>, refused: Option<Arc<RefusedCertificates>>) -> Self {
        Self {
            clients: clients.map(Arc::new),
            refused,
            shares: Shares::default(),
            refusals: Arc::default(),
            requires_reasons: false,
            images: None,
        }
    }

    /// Whether operators have to give a reason for each change.
    pub(crate) fn requiring_reasons(self, requires_reasons: bool) -> Self {
        Self { requires_reasons, ..self }
    }

    /// Also admits the discovery images that have enrolled at a site.
    pub(crate) fn admitting_images_of(self, site: Operations) -> Self {
        Self { images: Some(Arc::new(Images(site))), ..self }
    }

    pub(super) fn role<Q>(&self, request: &http::Request<Q>) -> Result<Role, Status> {
        let Some(clients) = &self.clients else { return Ok(Role::Anybody) };
        let path = request.uri().path();
        if path.starts_with(HEALTH_SERVICE) {
            return Ok(Role::Anybody);
        }
        let role = self.identify(clients, request.extensions().get::<PeerInfo>())?;
        if role.has(permission_for(path)) {
            Ok(role)
        } else {
            Err(Status::permission_denied(format!("{role} may not call {path}")))
        }
    }

    /// Whether a connection is an operator's: by its certificate or, if clients need none, by its address.
    pub(crate) fn is_operator(&self, peer: &PeerInfo) -> bool {
        match &self.clients {
            Some(clients) => matches!(self.identify(clients, Some(peer)), Ok(Role::Operator)),
            None => is_of_this_machine(peer),
        }
    }

    /// Whether a service may do the work of an action. Without certificates, anybody may.
    pub(crate) fn is_served(&self, action: &str) -> bool {
        self.clients.as_ref().is_none_or(|clients| clients.has_service_for(action))
    }

    /// A warning for each line of `access.refused` that revokes nothing.
    pub(crate) fn invalid_revocations(&self) -> Vec<String> {
        self.refused.as_ref().map(|refused| refused.invalid_lines()).unwrap_or_default()
    }

    /// Why a client that was admitted no longer is.
    pub(super) fn refusal(&self, peer: &PeerInfo) -> Option<Status> {
        self.identify(self.clients.as_deref()?, Some(peer)).err()
    }

    fn identify(&self, clients: &Clients, peer: Option<&PeerInfo>) -> Result<Role, Status> {
        let Some(names) = peer.and_then(|peer| peer.names.as_ref()) else { return Ok(Role::Nobody) };
        // TLS checks this only when a connection is opened, which can stay open for long.
        if names.end.is_some_and(|end| Timestamp::now().since_epoch() > end) {
            return Err(Status::permission_denied("the client's certificate has expired"));
        }
        if self.refused.as_ref().is_some_and(|refused| refused.has(names)) {
            return Err(Status::permission_denied("the client's certificate is refused here"));
        }
        let role = clients.role(names).map_err(|unknown| Status::permission_denied(unknown.to_string()))?;
        if let Role::Machine(host) = &role
            && names.units.iter().any(|unit| unit == IMAGE_UNIT)
        {
            let images = self.images.as_ref().ok_or_else(|| Status::permission_denied("this is not for hosts"))?;
            images.0.check_image_certificate(host, &names.serial).map_err(|refusal| match refusal {
                OpError::Unavailable(why) => Status::unavailable(why),
                refusal => Status::permission_denied(refusal.to_string()),
            })?;
        }
        Ok(role)
    }

    /// Logs a refused call, with limits for the number and length of lines.
    pub(super) fn log(&self, path: &str, peer: Option<&PeerInfo>, refusal: &Status) {
        if let Some(times) = self.refusals.now() {
            let call: String = path.chars().take(80).collect();
            let refusal: String = refusal.message().chars().take(200).collect();
            let client = peer.and_then(|peer| peer.names.as_ref()).map(|names| format!("{:.200}", names.owner()));
            let address = peer.map(|peer| peer.address.to_string());
            info!(call, client, address, refusal, times, "a call was refused");
        }
    }
}
