//! Trust on first use for the TLS keys of BMCs. The database has them, so they survive a restart, a takeover and a
//! restore.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use async_trait::async_trait;
use bmc::{Access, KeyStore};
use fleet::HostRecord;
use proto::MachineId;
use store::{Author, BmcKey, Store, StoreError};
use tracing::warn;
use types::Timestamp;

use crate::bmc_identity::{login, note_new_key};

/// The keys of a site's BMCs, for its Redfish client.
#[derive(Debug, Clone)]
pub struct BmcKeys {
    store: Store,
    is_enforced: bool,
    /// The machines behind the BMCs whose keys have changed while this ran. An action can be under way at that moment.
    rekeyed: Arc<Mutex<HashMap<String, Vec<MachineId>>>>,
}

/// What a key that a BMC presents means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum KeyStatus {
    /// It is the first one, or the trusted one.
    Trusted,
    /// It is new after a reset or an update by the controller.
    Expected,
    /// It is new without a known cause.
    Changed,
}

/// The status of a presented key, and the record to store for it.
fn evaluate(known: Option<&BmcKey>, bmc: &str, key: &str, now: Timestamp) -> (KeyStatus, BmcKey) {
    let Some(known) = known else { return (KeyStatus::Trusted, BmcKey::trusting(bmc, key, now)) };
    if known.trusted == key {
        return (KeyStatus::Trusted, BmcKey { presented: None, ..known.clone() });
    }
    if known.may_change_until.is_some_and(|until| now < until) {
        return (KeyStatus::Expected, BmcKey::trusting(bmc, key, now));
    }
    let same = known.presented.clone().filter(|(presented, _)| presented == key);
    (KeyStatus::Changed, BmcKey { presented: same.or_else(|| Some((key.to_owned(), now))), ..known.clone() })
}

/// Id, name and BMC of a host and each of its DPUs.
pub(crate) fn machines_of(record: &HostRecord) -> impl Iterator<Item = (&MachineId, &str, &Access)> {
    let host = (&record.host.id, record.host.name.as_str(), &record.host.bmc);
    [host].into_iter().chain(record.dpus.iter().map(|dpu| (&dpu.id, dpu.name.as_str(), &dpu.bmc)))
}

impl BmcKeys {
    /// Unless `is_enforced`, a changed key is only reported.
    #[must_use]
    pub fn new(store: Store, is_enforced: bool) -> Self {
        Self { store, is_enforced, rekeyed: Arc::default() }
    }

    fn rekeyed(&self) -> MutexGuard<'_, HashMap<String, Vec<MachineId>>> {
        self.rekeyed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Host, id and name of the machines behind a BMC.
    async fn machines_at(&self, bmc: &str) -> Result<Vec<(Arc<HostRecord>, MachineId, String)>, StoreError> {
        let mut found = Vec::new();
        for record in self.store.cached().await?.all() {
            let own = machines_of(&record).filter(|(_, _, access)| access.origin().as_deref() == Some(bmc));
            found.extend(own.map(|(id, name, _)| (Arc::clone(&record), id.clone(), name.to_owned())));
        }
        Ok(found)
    }

    /// Records a presented key. Returns why it is not trusted, if it is not.
    async fn record(&self, bmc: &str, key: &str) -> Result<Option<String>, StoreError> {
        let now = Timestamp::now();
        let known = self.store.read().await?.bmc_key(bmc).await?;
        let (mut status, next) = evaluate(known.as_ref(), bmc, key, now);
        // Not at a first contact, which every BMC of a large site has: this looks at all hosts.
        let is_usual = status == KeyStatus::Trusted && known.as_ref().is_none_or(|known| *known == next);
        let machines = if is_usual { Vec::new() } else { self.machines_at(bmc).await? };
        let name = machines.first().map_or(bmc, |(_, _, name)| name.as_str());
        if known != Some(next) {
            let mut tx = self.store.write().await?;
            let known = tx.bmc_key(bmc).await?;
            let next;
            (status, next) = evaluate(known.as_ref(), bmc, key, now);
            let event = match status {
                _ if known.as_ref() == Some(&next) => None,
                KeyStatus::Trusted => None,
                KeyStatus::Expected => Some(("accepted a new TLS key", "the controller has reset or updated the BMC")),
                KeyStatus::Changed => Some(("detected a changed TLS key", "")),
            };
            tx.put_bmc_key(&next, machines.first().map(|(_, id, _)| id)).await?;
            if known.as_ref().is_some_and(|known| *known != next) {
                self.rekeyed().insert(bmc.to_owned(), machines.iter().map(|(_, id, _)| id.clone()).collect());
                for (record, id, _) in &machines {
                    note_new_key(&mut tx, record, id, status == KeyStatus::Expected, now).await?;
                }
            }
            if let Some((what, reason)) = event {
                tx.set_author(Some(&Author::controller(reason)));
                tx.describe(format!("{what} of the BMC of {name}: {key}"));
            }
            tx.commit().await?;
            if status == KeyStatus::Changed {
                warn!(machine = name, bmc, key, is_refused = self.is_enforced, "the TLS key of a BMC has changed");
            }
        }
        Ok((status == KeyStatus::Changed).then(|| {
            format!(
                "its TLS key has changed, so it gets no password until an operator accepts the new one: \
                 `sitectl bmc accept-key {name} --fingerprint {key}`"
            )
        }))
    }

    async fn allow_change(&self, bmc: &str, until: Timestamp) -> Result<(), StoreError> {
        let mut tx = self.store.write().await?;
        let Some(known) = tx.bmc_key(bmc).await? else { return Ok(()) };
        // Where changed keys are tolerated, the request may have gone to another device.
        if !self.is_enforced && known.presented.is_some() {
            return Ok(());
        }
        tx.put_bmc_key(&BmcKey { may_change_until: known.may_change_until.max(Some(until)), ..known }, None).await?;
        tx.commit().await
    }
}

fn unchecked(error: StoreError) -> String {
    format!("its TLS key cannot be checked: {error}")
}

#[async_trait]
impl KeyStore for BmcKeys {
    fn is_enforced(&self) -> bool {
        self.is_enforced
    }

    async fn trusted(&self, bmc: &str) -> Result<Option<String>, String> {
        let known = self.store.read().await.map_err(unchecked)?.bmc_key(bmc).await.map_err(unchecked)?;
        Ok(known.and_then(|known| match known.presented {
            None => Some(known.trusted),
            // The trusted key is checked then, too, so that its return is recorded.
            Some((presented, _)) => (!self.is_enforced).then_some(presented),
        }))
    }

    async fn check(&self, bmc: &str, key: &str) -> Result<(), String> {
        match self.record(bmc, key).await.map_err(unchecked)? {
            Some(refusal) if self.is_enforced => Err(refusal),
            _ => Ok(()),
        }
    }

    async fn check_change(&self, bmc: &str) -> Result<(), String> {
        let machines = self.rekeyed().get(bmc).cloned();
        let Some(machines) = machines else { return Ok(()) };
        let site = self.store.cached().await.map_err(unchecked)?;
        let doubt = machines.iter().find_map(|machine| {
            let record = site.host_of(machine)?;
            // The machine may have another address by now.
            machines_of(&record).find(|(id, _, access)| *id == machine && access.origin().as_deref() == Some(bmc))?;
            login(&record, machine).err()
        });
        doubt.map_or(Ok(()), |doubt| Err(doubt.to_string()))
    }

    async fn expect_change(&self, bmc: &str, within: Duration) {
        if let Err(error) = self.allow_change(bmc, Timestamp::now().after(within)).await {
            warn!(bmc, %error, "if the BMC comes back with a new TLS key, an operator has to accept it");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reset_allows_one_new_key_for_a_limited_time() {
        let at = Timestamp::from_micros;
        let reset = BmcKey { may_change_until: Some(at(10)), ..BmcKey::trusting("b", "old", at(1)) };
        assert_eq!(evaluate(Some(&reset), "b", "old", at(5)), (KeyStatus::Trusted, reset.clone()));
        let (status, replaced) = evaluate(Some(&reset), "b", "new", at(9));
        assert_eq!((status, replaced.trusted.as_str()), (KeyStatus::Expected, "new"));
        assert_eq!(evaluate(Some(&replaced), "b", "third", at(9)).0, KeyStatus::Changed);
        let (status, late) = evaluate(Some(&reset), "b", "new", at(10));
        assert_eq!((status, late.trusted.as_str()), (KeyStatus::Changed, "old"));
        assert_eq!(evaluate(Some(&late), "b", "new", at(20)).1, late, "the time of the change stays");
        assert_eq!(evaluate(Some(&late), "b", "old", at(20)).1.presented, None);
    }
}
