//! The secrets from which the keys of SuperNICs are derived. They are in the login file, and are never removed: a card
//! whose key is lost has to be replaced.

use std::collections::BTreeMap;

use crate::{
    logins::{LOCK_SECRET, Login},
    writer::Tx,
};

impl Tx {
    /// All committed secrets by their versions.
    #[must_use]
    pub fn lock_secrets(&self) -> BTreeMap<u64, String> {
        let secret = |(key, login): (&String, &Login)| {
            Some((key.strip_prefix(LOCK_SECRET)?.parse().ok()?, login.password.clone()))
        };
        self.credentials.with_all(|logins| logins.iter().filter_map(secret).collect())
    }

    /// Adds one with a new version.
    pub fn add_lock_secret(&mut self, version: u64, secret: String) {
        let login = Login { username: LOCK_SECRET.to_owned(), password: secret, ..Login::default() };
        self.logins.insert(format!("{LOCK_SECRET}{version}"), login);
    }
}
