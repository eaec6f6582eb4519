//! `LoginToPage`: where the web page is, and a token for it.

use app::ops::OpError;
use proto::site;
use types::Timestamp;

use super::service::SiteService;
use crate::{access::PageLogins, listen::PeerInfo};

impl SiteService {
    pub(super) fn page_login(&self, peer: Option<&PeerInfo>) -> Result<site::PageLogin, OpError> {
        let none = || {
            OpError::FailedPrecondition(
                "this controller serves no page: set `ui_listen` in its configuration".to_owned(),
            )
        };
        let page = self.page.as_ref().ok_or_else(none)?;
        let mut login = site::PageLogin { address: page.address.to_string(), tls: page.tls, ..Default::default() };
        if let Some((logins, peer)) = page.logins.as_ref().zip(peer) {
            let operator = peer.names.as_ref().map(|names| names.owner());
            tracing::info!(operator, "a login to the page was issued");
            login.token = logins.token(peer.clone(), Timestamp::now());
            login.token_seconds = PageLogins::TOKEN_TIME.as_secs();
            login.session_seconds = PageLogins::SESSION_TIME.as_secs();
        }
        Ok(login)
    }
}
