//! Which logins BMCs accepted or refused. Refused ones are tried again with backoff, because BMCs lock accounts after
//! several failures. For [`crate::transport`].

use std::{
    collections::HashMap,
    hash::{BuildHasher, RandomState},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use types::Timestamp;

use crate::Access;

/// Maximum backoff. BMCs that lock accounts after four failures forget the failures within twenty minutes.
const MAX_BACKOFF: Duration = Duration::from_secs(30 * 60);

/// The first backoffs of a login that has worked: its refusal is more likely a fault of the BMC than a new password.
const SHORT_BACKOFFS: [Duration; 2] = [Duration::from_secs(10), Duration::from_secs(60)];

/// The BMC's address, and a hash of the credentials with a random key.
pub(crate) type LoginId = (String, u64);

/// The last result of each login at each BMC. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Logins {
    first_rest: Duration,
    hasher: RandomState,
    last: Arc<Mutex<HashMap<LoginId, Login>>>,
}

/// The last result of a login.
#[derive(Debug, Clone, Default)]
pub(crate) struct Login {
    /// Refusals in a row; 0 if it was accepted.
    failures: u32,
    /// The BMC accepted it before these refusals.
    has_worked: bool,
    /// When it may be tried again.
    pub(crate) next: Timestamp,
    /// What the BMC said.
    pub(crate) message: String,
}

impl Logins {
    pub(crate) fn new(first_rest: Duration) -> Self {
        Self { first_rest, hasher: RandomState::new(), last: Arc::default() }
    }

    fn last(&self) -> MutexGuard<'_, HashMap<LoginId, Login>> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn id(&self, access: &Access) -> LoginId {
        (access.url.clone(), self.hasher.hash_one((&access.username, &access.password)))
    }

    /// The refusal because of which this login is not tried at `now`.
    pub(crate) fn resting(&self, access: &Access, now: Timestamp) -> Option<Login> {
        self.last().get(&self.id(access)).filter(|last| last.failures > 0 && now < last.next).cloned()
    }

    /// Whether the BMC accepted it last time; `None` if it was never tried.
    pub(crate) fn was_accepted(&self, access: &Access) -> Option<bool> {
        self.last().get(&self.id(access)).map(|last| last.failures == 0)
    }

    /// Whether a session is tried instead of basic authentication, which was refused. They take turns, because both at
    /// once would double the failures of a wrong password.
    pub(crate) fn is_turn_of_session(&self, access: &Access) -> bool {
        let login = self.last().get(&self.id(access)).cloned().unwrap_or_default();
        if login.has_worked { login.failures % 4 == 2 } else { login.failures % 2 == 1 }
    }

    /// Records that the BMC refused it at `now`. Returns when it may be tried again.
    pub(crate) fn refuse(&self, access: &Access, message: &str, now: Timestamp) -> Timestamp {
        let mut last = self.last();
        let login = last.entry(self.id(access)).or_default();
        let short: &[Duration] = if login.has_worked { &SHORT_BACKOFFS } else { &[] };
        let rest = match short.get(login.failures as usize) {
            Some(short) => self.first_rest.min(*short),
            None => {
                let doublings = login.failures - short.len() as u32;
                types::doubled_pause(self.first_rest, doublings, MAX_BACKOFF)
            }
        };
        login.failures += 1;
        (login.next, login.message) = (now.after(rest), message.to_owned());
        login.next
    }

    /// Records that the BMC accepted it.
    pub(crate) fn accept(&self, access: &Access) {
        self.last().insert(self.id(access), Login { has_worked: true, ..Login::default() });
    }

    /// Forgets all logins at the BMC, because it has other users or passwords now.
    pub(crate) fn forget(&self, access: &Access) {
        self.last().retain(|(url, _), _| *url != access.url);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_login_rests_longer_each_time() {
        let logins = Logins::new(Duration::from_secs(300));
        let access =
            |password: &str| Access { url: "https://b".into(), password: password.into(), ..Access::default() };
        let (wrong, mut now) = (access("a"), Timestamp::from_micros(0));
        for minutes in [5, 10, 20, 30, 30] {
            assert!(logins.resting(&wrong, now).is_none(), "{minutes}");
            let next = logins.refuse(&wrong, "No.", now);
            assert_eq!(next.since(now), Duration::from_secs(60 * minutes));
            let resting = logins.resting(&wrong, next.before(Duration::from_secs(1))).map(|last| last.message);
            assert_eq!(resting.as_deref(), Some("No."));
            assert!(logins.resting(&access("b"), now).is_none(), "another password is tried at once");
            now = next;
        }
        logins.accept(&wrong);
        assert_eq!((logins.was_accepted(&wrong), logins.was_accepted(&access("b"))), (Some(true), None));
        for seconds in [10, 60, 300, 600] {
            assert_eq!(logins.refuse(&wrong, "", now).since(now), Duration::from_secs(seconds), "it has worked");
        }
    }
}
