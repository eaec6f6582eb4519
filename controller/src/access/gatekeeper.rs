//! Authenticates a client by its certificate or API token, and refuses calls that its role does not permit.

use std::{fmt, sync::Arc, time::Instant};

use app::ops::{OpError, Operations, Permission, Role};
use fleet::{ApiToken, TenantSettings};
use store::TokenSecret;
use tonic::{Status, codegen::http};
use tracing::info;
use types::Timestamp;

use super::{
    bearer::{bearer_token, has_api_token},
    clients::Clients,
    credentials::Credentials,
    issuer::IMAGE_UNIT,
    methods::{is_for_machines, permission_for},
    oidc::Verifier,
    rate::Rates,
    refused::RefusedCertificates,
    share::Shares,
};
use crate::{
    listen::{PeerInfo, Rated, is_of_this_machine},
    priority::{SHORTEST_WAIT, retry_after},
};

/// The health service, which any client may call, e.g. a load balancer.
pub(crate) const HEALTH_SERVICE: &str = "/grpc.health.v1.Health/";

/// Knows the roles of clients. As a layer, it passes their permitted calls to the services.
#[derive(Debug, Clone)]
pub(crate) struct Gatekeeper {
    /// `None` if clients need no certificates.
    clients: Option<Arc<Clients>>,
    refused: Option<Arc<RefusedCertificates>>,
    pub(super) shares: Shares,
    rates: Rates,
    oidc: Option<Arc<Verifier>>,
    refusals: Arc<Rated>,
    pub(super) requires_reasons: bool,
    has_tls: bool,
    /// Without it, no discovery image and no token is admitted.
    site: Option<Arc<GuardedSite>>,
}

/// Knows which tokens, and which certificates of discovery images, are still valid.
struct GuardedSite(Operations);

impl fmt::Debug for GuardedSite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GuardedSite").finish_non_exhaustive()
    }
}

impl Gatekeeper {
    /// With `clients`, certificates determine the roles; without, everybody may do everything.
    pub(crate) fn new(clients: Option<Clients>, refused: Option<Arc<RefusedCertificates>>) -> Self {
        Self {
            clients: clients.map(Arc::new),
            refused,
            shares: Shares::default(),
            rates: Rates::new(TenantSettings::default().calls_per_second),
            oidc: None,
            refusals: Arc::default(),
            requires_reasons: false,
            has_tls: false,
            site: None,
        }
    }

    /// Whether operators have to give a reason for each change.
    pub(crate) fn requiring_reasons(self, requires_reasons: bool) -> Self {
        Self { requires_reasons, ..self }
    }

    /// Limits the calls of each tenant as these settings say.
    pub(crate) fn limiting(self, tenants: &TenantSettings) -> Self {
        Self { rates: Rates::new(tenants.calls_per_second), ..self }
    }

    /// Also admits the tokens of an OIDC issuer.
    pub(crate) fn signing_in(self, oidc: Option<Arc<Verifier>>) -> Self {
        Self { oidc, ..self }
    }

    /// Whether connections are encrypted. Otherwise only clients on this machine may send tokens.
    pub(crate) fn behind_tls(self, has_tls: bool) -> Self {
        Self { has_tls, ..self }
    }

    /// Also admits the discovery images that have enrolled at a site, and its API tokens.
    pub(crate) fn guarding(self, site: Operations) -> Self {
        Self { site: Some(Arc::new(GuardedSite(site))), ..self }
    }

    /// The role of a request's client, with the token that gives it, unless the role does not permit the call.
    pub(super) fn admit<Q>(&self, request: &http::Request<Q>) -> Result<(Role, Option<Credentials>), Status> {
        let path = request.uri().path();
        let peer = request.extensions().get::<PeerInfo>();
        if path.starts_with(HEALTH_SERVICE) {
            return Ok((Role::Anybody, None));
        }
        let (role, token) = match (self.token_of(request)?, &self.clients) {
            (Some(token), _) => self.redeem(token).map(|(role, token)| (role, Some(token)))?,
            (None, Some(clients)) => (self.identify(clients, peer)?, None),
            (None, None) => return Ok((Role::Anybody, None)),
        };
        if let Role::OfTenant(name) = &role {
            let too_many = |rate| retry_after(SHORTEST_WAIT, format!("{role} may make {rate} calls a second: wait"));
            self.rates.take(name, Instant::now()).map_err(too_many)?;
        }
        let permission = permission_for(path);
        let only_reads = matches!(&token, Some(Credentials::Token(token)) if token.role == fleet::TokenRole::Viewer);
        if only_reads && role.is_for_tenants() && !Role::Viewer.has(permission) {
            return Err(Status::permission_denied(format!("this token of {role} only reads, and may not call {path}")));
        }
        if role.has(permission) {
            Ok((role, token))
        } else if role == Role::Viewer {
            Err(Status::permission_denied(format!("{role} may not call {path}: it only reads, so ask an operator")))
        } else {
            Err(Status::permission_denied(format!("{role} may not call {path}")))
        }
    }

    /// The wait for the issuer's keys, if a request's token is signed with one that may be new.
    pub(super) fn wait_for_keys<Q>(&self, request: &http::Request<Q>) -> Option<impl Future<Output = ()> + use<Q>> {
        self.oidc.as_ref()?.reading_for(self.token_of(request).ok()??)
    }

    /// The role that an API token or an OIDC token gives.
    fn redeem(&self, token: &str) -> Result<(Role, Credentials), Status> {
        if let Some(oidc) = &self.oidc
            && Verifier::is_for(token)
        {
            return oidc.verify(token).map(|sign_in| (sign_in.role.clone(), Credentials::SignIn(Arc::new(sign_in))));
        }
        self.use_token(&TokenSecret::sent(token).hash())
            .map(|token| (Role::of_token(&token), Credentials::Token(token)))
    }

    /// The token of a request, if one counts.
    fn token_of<'a, Q>(&self, request: &'a http::Request<Q>) -> Result<Option<&'a str>, Status> {
        let headers = request.headers();
        let peer = request.extensions().get::<PeerInfo>();
        if !headers.contains_key(http::header::AUTHORIZATION) {
            return Ok(None);
        }
        // Agents of other makers may send credentials of their own. Those must not lock a machine out.
        let certified = self.clients.as_deref().zip(peer.and_then(|peer| peer.names.as_deref()));
        let is_machine = certified.is_some_and(|(clients, names)| matches!(clients.role(names), Ok(Role::Machine(_))));
        if is_machine || (is_for_machines(request.uri().path()) && !has_api_token(headers)) {
            return Ok(None);
        }
        bearer_token(headers, peer, self.has_tls)
    }

    /// The valid token with this hash. Its use is recorded in memory.
    fn use_token(&self, hash: &str) -> Result<Arc<ApiToken>, Status> {
        let site = self.site.as_ref().and_then(|site| site.0.cached_now());
        let site = site.ok_or_else(|| Status::unavailable("the site is being read from its database"))?;
        let unknown = || Status::unauthenticated("the token is not valid: it is unknown, or was revoked");
        let token = site.api_tokens.get(hash).ok_or_else(unknown)?;
        let now = Timestamp::now();
        if token.has_expired(now) {
            return Err(Status::unauthenticated(format!(
                "the token `{}` expired at {}",
                token.own_name(),
                token.expires_at
            )));
        }
        if self.site.as_ref().is_some_and(|site| site.0.is_token_suspended(&token)) {
            return Err(Status::unauthenticated(format!(
                "the token `{}` is suspended, because the site's database is an older copy: an operator with a \
                 certificate can run `sitectl token confirm`",
                token.own_name()
            )));
        }
        site.api_tokens.note_use(hash, now);
        Ok(token)
    }

    /// The role that credentials give now.
    pub(crate) fn role_of(&self, credentials: &Credentials) -> Result<Role, Status> {
        match (credentials, &self.clients) {
            (Credentials::Token(token), _) => self.use_token(&token.hash).map(|token| Role::of_token(&token)),
            (Credentials::SignIn(sign_in), _) => {
                self.oidc.iter().try_for_each(|oidc| oidc.check(sign_in)).map(|()| sign_in.role.clone())
            }
            (Credentials::Connection(peer), Some(clients)) => self.identify(clients, Some(peer)),
            (Credentials::Connection(_), None) => Ok(Role::Anybody),
        }
    }

    /// Whether credentials are valid, and their owner may read the whole site.
    pub(crate) fn may_read(&self, credentials: &Credentials) -> bool {
        self.role_of(credentials).is_ok_and(|role| role.has(Permission::Read))
    }

    /// Returns the verifier of OIDC tokens, if the site has an issuer.
    pub(crate) fn verifier(&self) -> Option<&Arc<Verifier>> {
        self.oidc.as_ref()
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
    pub(super) fn refusal(&self, credentials: &Credentials) -> Option<Status> {
        self.role_of(credentials).err()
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
            let site = self.site.as_ref().ok_or_else(|| Status::permission_denied("this is not for hosts"))?;
            site.0.check_image_certificate(host, &names.serial).map_err(|refusal| match refusal {
                OpError::Unavailable(why) => Status::unavailable(why),
                refusal => Status::permission_denied(refusal.to_string()),
            })?;
        }
        Ok(role)
    }

    /// Logs a refused call, with limits for the number and length of lines.
    pub(super) fn log(&self, path: &str, peer: Option<&PeerInfo>, refusal: &Status) {
        if let Some(times) = self.refusals.now() {
            let call = types::excerpt(path);
            let refusal = types::first_chars(refusal.message(), 200);
            let client = peer.and_then(|peer| peer.names.as_ref()).map(|names| format!("{:.200}", names.owner()));
            let address = peer.map(|peer| peer.address.to_string());
            info!(call, client, address, refusal, times, "a call was refused");
        }
    }
}
