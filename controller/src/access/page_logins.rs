//! Logins to the web page, for operators and viewers whose browsers have no client certificate.
//!
//! A client gets a token over gRPC. It is in a link, where histories and proxies can see it, so it works once and
//! only for a short time: the browser exchanges it for the secret of a session. Both are kept as hashes, in memory,
//! with the certificate or API token that asked for them, so that they end when that is revoked or expires.
//!
//! A person who signs in at the OIDC issuer gets a session at once, which ends at the latest with the issuer's token.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use sha2::{Digest as _, Sha256};
use types::Timestamp;

use super::{credentials::Credentials, oidc::SignIn, secret::new_secret};

/// Limit for tokens and sessions together. A new one beyond it ends the oldest.
const MAX_LOGINS: usize = 1_000;
/// The same for one owner, who therefore cannot end the sessions of others.
const MAX_PER_OWNER: usize = 50;

/// The tokens and sessions of the web page.
#[derive(Debug, Default)]
pub(crate) struct PageLogins(Mutex<VecDeque<Login>>);

#[derive(Debug)]
struct Login {
    hash: [u8; 32],
    is_session: bool,
    owner: Credentials,
    end: Timestamp,
}

impl PageLogins {
    /// How long a token can be used.
    pub(crate) const TOKEN_TIME: Duration = Duration::from_secs(300);
    /// How long a session lasts: a shift.
    pub(crate) const SESSION_TIME: Duration = Duration::from_secs(12 * 3_600);

    /// A new token for the owner of these credentials.
    pub(crate) fn token(&self, owner: Credentials, now: Timestamp) -> String {
        self.add(false, owner, now.after(Self::TOKEN_TIME))
    }

    /// Uses up a token, and returns the secret of a new session.
    pub(crate) fn begin_session(&self, token: &str, now: Timestamp) -> Option<String> {
        let login = {
            let mut logins = self.current(now);
            let position = position(&logins, token, false)?;
            logins.remove(position)?
        };
        Some(self.add(true, login.owner, now.after(Self::SESSION_TIME)))
    }

    /// Returns the secret of a new session for somebody who has signed in at the issuer, and how long it lasts.
    pub(crate) fn begin_signed_in(&self, sign_in: SignIn, now: Timestamp) -> (String, Duration) {
        let time = sign_in.end.saturating_sub(now.since_epoch()).min(Self::SESSION_TIME);
        (self.add(true, Credentials::SignIn(Arc::new(sign_in)), now.after(time)), time)
    }

    /// The client that a session belongs to.
    pub(crate) fn owner(&self, secret: &str, now: Timestamp) -> Option<Credentials> {
        let logins = self.current(now);
        logins.get(position(&logins, secret, true)?).map(|login| login.owner.clone())
    }

    fn add(&self, is_session: bool, owner: Credentials, end: Timestamp) -> String {
        let secret = new_secret();
        let mut logins = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let name = owner.owner();
        let own: Vec<_> =
            logins.iter().enumerate().filter(|(_, login)| login.owner.owner() == name).map(|(at, _)| at).collect();
        if own.len() >= MAX_PER_OWNER
            && let Some(&oldest) = own.first()
        {
            logins.remove(oldest);
        } else if logins.len() == MAX_LOGINS {
            logins.pop_front();
        }
        logins.push_back(Login { hash: Sha256::digest(&secret).into(), is_session, owner, end });
        secret
    }

    fn current(&self, now: Timestamp) -> MutexGuard<'_, VecDeque<Login>> {
        let mut logins = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        logins.retain(|login| now < login.end);
        logins
    }
}

/// Hashes are compared, so the time that this takes says nothing about a secret.
fn position(logins: &VecDeque<Login>, secret: &str, is_session: bool) -> Option<usize> {
    let hash: [u8; 32] = Sha256::digest(secret).into();
    logins.iter().position(|login| login.hash == hash && login.is_session == is_session)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::listen::{PeerInfo, certificate::Names};

    fn certified(name: &str) -> Credentials {
        let names = Names { common_name: name.to_owned(), ..Names::default() };
        Credentials::Connection(PeerInfo { address: ([10, 0, 0, 1], 7).into(), names: Some(Arc::new(names)) })
    }

    #[test]
    fn many_logins_of_one_owner_end_only_its_own() {
        let (logins, now) = (PageLogins::default(), Timestamp::default());
        let (of_ada, first) = (logins.token(certified("ada"), now), logins.token(certified("bob"), now));
        for _ in 0..MAX_LOGINS {
            logins.token(certified("bob"), now);
        }
        assert!(logins.begin_session(&of_ada, now).is_some());
        assert!(logins.begin_session(&first, now).is_none());
    }

    #[test]
    fn tokens_work_once_and_everything_ends() {
        let (logins, at) = (PageLogins::default(), |seconds: u64| Timestamp::from_micros(seconds * 1_000_000));
        let token = || logins.token(certified("ada"), at(0));
        let (used, late) = (token(), token());
        assert!(logins.owner(&used, at(1)).is_none(), "a token is no session");
        let session = logins.begin_session(&used, at(299)).unwrap();
        for (secret, seconds) in [(&used, 299), (&session, 299), (&late, 300)] {
            assert_eq!(logins.begin_session(secret, at(seconds)), None);
        }
        assert_eq!(logins.owner(&session, at(299 + 43_199)).unwrap().owner().as_deref(), Some("ada"));
        assert!(logins.owner(&session, at(299 + 43_200)).is_none());
    }
}
