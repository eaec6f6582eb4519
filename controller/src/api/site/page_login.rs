//! `LoginToPage`: where the web page is, and a token for it.

use app::ops::OpError;
use proto::site;
use types::Timestamp;

use super::service::SiteService;
use crate::access::{Credentials, PageLogins};

impl SiteService {
    pub(super) fn page_login(&self, credentials: Option<&Credentials>) -> Result<site::PageLogin, OpError> {
        let none = || {
            OpError::FailedPrecondition(
                "this controller serves no page: set `ui_listen` in its configuration".to_owned(),
            )
        };
        let page = self.page.as_ref().ok_or_else(none)?;
        let mut login = site::PageLogin { address: page.address.to_string(), tls: page.tls, ..Default::default() };
        if let Some((logins, credentials)) = page.logins.as_ref().zip(credentials) {
            tracing::info!(operator = credentials.owner(), "a login to the page was issued");
            login.token = logins.token(credentials.clone(), Timestamp::now());
            login.token_seconds = PageLogins::TOKEN_TIME.as_secs();
            login.session_seconds = PageLogins::SESSION_TIME.as_secs();
        }
        Ok(login)
    }
}
