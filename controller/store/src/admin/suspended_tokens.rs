//! The API tokens of an older copy of the database. Each may have been revoked since the copy was made, so it is refused
//! until an operator confirms it.

use std::sync::PoisonError;

use fleet::ApiToken;

use crate::{
    error::Result,
    writer::{Store, Tx},
};

/// The hash of a suspended token follows this in the name of a note of the site.
const SUSPENDED: &str = "suspended.";

impl Tx {
    /// Suspends all API tokens from the next [`Store::load_pause`] on.
    pub(super) async fn suspend_api_tokens(&mut self) -> Result<()> {
        for token in self.api_tokens().await? {
            self.put_site_note(&format!("{SUSPENDED}{}", token.hash), &token.name).await?;
        }
        Ok(())
    }

    /// Ends a token's suspension. After the commit, call [`Store::remember_confirmed_token`].
    pub async fn confirm_api_token(&mut self, token: &ApiToken) -> Result<()> {
        self.delete_site_note(&format!("{SUSPENDED}{}", token.hash)).await
    }
}

impl Store {
    /// True if the token has to be refused until an operator confirms it.
    pub fn is_token_suspended(&self, token: &ApiToken) -> bool {
        self.pause.suspended_tokens.read().unwrap_or_else(PoisonError::into_inner).contains(&token.hash)
    }

    /// Takes the committed end of a token's suspension into memory.
    pub fn remember_confirmed_token(&self, token: &ApiToken) {
        self.pause.suspended_tokens.write().unwrap_or_else(PoisonError::into_inner).remove(&token.hash);
    }

    pub(super) async fn load_suspended_tokens(&self, tx: &mut Tx) -> Result<()> {
        let hashes = tx.site_notes_under(SUSPENDED).await?.into_keys().collect();
        *self.pause.suspended_tokens.write().unwrap_or_else(PoisonError::into_inner) = hashes;
        Ok(())
    }
}
