//! What a client has authenticated itself with.

use std::sync::Arc;

use fleet::ApiToken;

use super::oidc::SignIn;
use crate::listen::PeerInfo;

/// The credentials that gave a client its role. What outlasts a call keeps them, to find out that they are no longer
/// valid.
#[derive(Debug, Clone)]
pub(crate) enum Credentials {
    /// Those of its connection: a certificate, or none.
    Connection(PeerInfo),
    Token(Arc<ApiToken>),
    SignIn(Arc<SignIn>),
}

impl Credentials {
    /// The name of their owner, for audit events and logs.
    pub(crate) fn owner(&self) -> Option<String> {
        match self {
            Self::Connection(peer) => peer.names.as_ref().map(|names| names.owner()),
            Self::Token(token) => Some(token.author()),
            Self::SignIn(sign_in) => Some(sign_in.name.clone()),
        }
    }

    /// The API token, if they are one.
    pub(super) fn token(&self) -> Option<Arc<ApiToken>> {
        if let Self::Token(token) = self { Some(Arc::clone(token)) } else { None }
    }
}
