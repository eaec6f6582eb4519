//! Logs in to one BMC within the limits of [`super::logins`], and identifies its machine.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use bmc::{Access, BmcClient as _, BmcError, Identity, Nameplate, Redfish};
use store::{LoginAttempt, LoginOutcome, Store, StoreError};
use types::Timestamp;

use super::logins::{Attempt, Basis, Candidate, Credentials, Keyring, Stop, last_outcome, next};
use crate::{bmc_identity::is_known_by, inventory::bmc_address, management::ManagementNetwork};

/// A machine whose BMC has accepted a login.
#[derive(Clone)]
pub(super) struct Found {
    pub(super) identity: Identity,
    pub(super) credentials: Credentials,
}

/// What is offered to one BMC.
pub(super) struct Offer {
    /// The BMC, without credentials.
    pub(super) access: Access,
    pub(super) candidates: Vec<Candidate>,
    /// What replaces a factory password, if the BMC answers nothing until that is changed.
    pub(super) replacement: Option<Credentials>,
}

/// What the visits of one run share.
pub(super) struct Visitor {
    store: Store,
    redfish: Redfish,
    management: ManagementNetwork,
    keyring: Keyring,
    is_requested: bool,
    attempts: Mutex<HashMap<String, Vec<Attempt>>>,
    guesses_left: Mutex<HashMap<Credentials, usize>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn with(access: &Access, credentials: &Credentials) -> Access {
    Access { username: credentials.username.clone(), password: credentials.password.clone(), ..access.clone() }
}

impl Visitor {
    pub(super) async fn new(
        store: &Store,
        redfish: &Redfish,
        management: ManagementNetwork,
        keyring: Keyring,
        is_requested: bool,
    ) -> Result<Self, StoreError> {
        let attempts = keyring.resolve(store.read().await?.login_attempts().await?);
        let (guesses_left, attempts) = (Mutex::new(keyring.guesses_left(&attempts)), Mutex::new(attempts));
        Ok(Self {
            store: store.clone(),
            redfish: redfish.clone(),
            management,
            keyring,
            is_requested,
            attempts,
            guesses_left,
        })
    }

    /// The machine, or why it is unknown.
    pub(super) async fn visit(&self, mut offer: Offer) -> Result<Found, String> {
        // The BMC may have become the site's since the run began.
        let site = self.store.cached().await.map_err(|error| error.to_string())?;
        let _exploration = self.management.explore(&site, &offer.access).map_err(|error| error.to_string())?;
        let bmc = bmc_address(&offer.access.url).unwrap_or_default();
        let mut is_rationed = false;
        let credentials = loop {
            let attempts = locked(&self.attempts).get(&bmc).cloned().unwrap_or_default();
            let place = next(&offer.candidates, &attempts, self.is_requested, Timestamp::now());
            let place = place.map_err(|stop| if is_rationed { RATIONED.to_owned() } else { explained(stop) })?;
            let Some((credentials, basis)) = offer.candidates.get(place).cloned() else {
                return Err(RATIONED.to_owned());
            };
            let last = last_outcome(&attempts, &credentials);
            let is_new_guess = basis == Basis::Guess && last.is_none();
            if is_new_guess && !self.take_guess(&credentials) {
                offer.candidates.remove(place);
                is_rationed = true;
                continue;
            }
            let result = self.log_in(&bmc, &offer.access, &credentials, last).await;
            let result = result.map_err(|error| format!("its credentials cannot be recorded: {error}"))?;
            if result.as_ref().is_err_and(is_refusal) {
                continue;
            }
            if is_new_guess {
                locked(&self.guesses_left).entry(credentials.clone()).and_modify(|left| *left += 1);
            }
            match result {
                Ok(()) => break credentials,
                Err(BmcError::PasswordChangeRequired { .. }) => break self.replace(&bmc, &offer, &credentials).await?,
                Err(error) => return Err(error.to_string()),
            }
        };
        let access = with(&offer.access, &credentials);
        let identity = Box::pin(self.redfish.identify(&access)).await.map_err(|error| error.to_string())?;
        Ok(Found { identity, credentials })
    }

    fn take_guess(&self, credentials: &Credentials) -> bool {
        let mut all = locked(&self.guesses_left);
        let Some(left) = all.get_mut(credentials).filter(|left| **left > 0) else { return false };
        *left -= 1;
        true
    }

    /// Tries a login. It is recorded before it is sent, so that a run that is interrupted counts, too.
    async fn log_in(
        &self,
        bmc: &str,
        access: &Access,
        credentials: &Credentials,
        last: Option<LoginOutcome>,
    ) -> Result<Result<(), BmcError>, StoreError> {
        let (at, has_worked) = (Timestamp::now(), last == Some(LoginOutcome::Accepted));
        if !has_worked {
            self.record(bmc, credentials, at, Some(LoginOutcome::Unknown)).await?;
        }
        let access = with(access, credentials);
        let result = Box::pin(self.redfish.log_in(&access)).await;
        let outcome = match &result {
            Ok(()) | Err(BmcError::PasswordChangeRequired { .. }) => Some(LoginOutcome::Accepted),
            Err(error) if is_refusal(error) => Some(LoginOutcome::Refused),
            Err(BmcError::Late { .. } | BmcError::Unreachable { .. }) => Some(LoginOutcome::Unknown),
            Err(_) => None,
        };
        if !has_worked {
            self.record(bmc, credentials, at, outcome).await?;
        } else if outcome == Some(LoginOutcome::Refused) {
            // The client repeats a login that has worked, so the BMC has seen two failures.
            self.record(bmc, credentials, at, outcome).await?;
            self.record(bmc, credentials, at.after(Duration::from_micros(1)), outcome).await?;
        }
        Ok(result)
    }

    /// Records the outcome of an attempt; `None` if the BMC has not checked the credentials.
    async fn record(
        &self,
        bmc: &str,
        credentials: &Credentials,
        at: Timestamp,
        outcome: Option<LoginOutcome>,
    ) -> Result<(), StoreError> {
        let (source, known) = (self.keyring.source_of(credentials), outcome.unwrap_or(LoginOutcome::Unknown));
        let attempt = LoginAttempt { bmc: bmc.to_owned(), source, at, outcome: known };
        let mut tx = self.store.write().await?;
        if outcome.is_some() {
            tx.put_login_attempt(&attempt).await?;
        } else {
            tx.delete_login_attempt(&attempt).await?;
        }
        tx.commit().await?;
        let mut all = locked(&self.attempts);
        let attempts = all.entry(attempt.bmc).or_default();
        attempts.retain(|attempt| attempt.at != at || attempt.credentials.as_ref() != Some(credentials));
        attempts.extend(outcome.map(|outcome| Attempt { credentials: Some(credentials.clone()), at, outcome }));
        Ok(())
    }

    /// The host of the site that a BMC names without a login: its BMC may have got another address.
    async fn known_host_at(&self, url: &str) -> Result<Option<String>, String> {
        let root = Box::pin(self.redfish.probe(url)).await.map_err(|error| error.to_string())?;
        if root.serial.is_none() && root.mac.is_none() {
            return Ok(None);
        }
        let plate = Nameplate::new(Vec::from_iter(root.serial), Vec::from_iter(root.mac.map(|mac| mac.to_string())));
        let hosts = self.store.cached().await.map_err(|error| error.to_string())?.all();
        Ok(hosts.iter().find(|record| is_known_by(record, &plate)).map(|record| record.host.name.clone()))
    }

    /// Gives a BMC that demands a new password the listed one, and returns that.
    async fn replace(&self, bmc: &str, offer: &Offer, current: &Credentials) -> Result<Credentials, String> {
        let new = offer.replacement.as_ref().filter(|new| new.username == current.username && *new != current);
        let Some(new) = new else { return Err(WANTS_PASSWORD.to_owned()) };
        if let Some(host) = self.known_host_at(&offer.access.url).await? {
            return Err(format!("it shows the serial or MAC address of host {host}, so its password is left as it is"));
        }
        // First, so that the new password is tried if the response is lost.
        let unrecorded = |error: StoreError| format!("its credentials cannot be recorded: {error}");
        let (at, access) = (Timestamp::now(), with(&offer.access, current));
        self.record(bmc, new, at, Some(LoginOutcome::Accepted)).await.map_err(unrecorded)?;
        if let Err(error) = self.redfish.change_password(&access, &new.password).await {
            if !error.retryable() {
                self.record(bmc, new, at, None).await.map_err(unrecorded)?;
            }
            return Err(error.to_string());
        }
        tracing::info!(bmc, "replaced the factory password of a BMC by the listed one");
        Ok(new.clone())
    }
}

const RATIONED: &str = "no further credentials are tried on it, because other BMCs have refused the listed \
                        credentials: list its address, if it is an expected host's";
const WANTS_PASSWORD: &str = "it answers nothing until its password is changed: list the new password, for DPUs the \
                              same for all, and the controller sets it";

fn is_refusal(error: &BmcError) -> bool {
    matches!(error, BmcError::Unauthorized { .. } | BmcError::Refused { status: 401 | 403, .. })
}

fn explained(stop: Stop) -> String {
    match stop {
        Stop::NoCredentials => "no credentials are known to be its own: list them with its address".to_owned(),
        Stop::Wait(at) => format!(
            "it has refused the credentials: check the listed user and password. So that its account is not locked, \
             the next known credentials wait until {at}"
        ),
        Stop::Refused(at) => format!(
            "it has refused the credentials: correct the listed user and password. So that its account is not locked, \
             only `sitectl host discover` tries again, from {at} on"
        ),
    }
}
