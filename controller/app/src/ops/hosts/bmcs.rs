//! Lists and accepts the TLS keys of BMCs, accepts their accounts, and has requests retried that a BMC has refused.

use std::collections::HashMap;

use fleet::{Finding, FindingId};
use proto::site;
use store::{BmcKey, StoreError};
use types::Timestamp;

use crate::{
    bmc_identity::{consent_to_move, note_new_key},
    bmc_keys::machines_of,
    findings::KnownAccounts,
    ops::{
        caller::{Caller, Permission},
        context::Operations,
        error::{OpError, invalid},
    },
};

impl Operations {
    /// The remembered keys, by the names of their machines.
    pub async fn bmc_keys(
        &self,
        caller: &Caller,
        request: &site::ListBmcKeysRequest,
    ) -> Result<Vec<site::BmcKey>, OpError> {
        caller.require(Permission::Read)?;
        let hosts = match request.host.as_str() {
            "" => self.cached().await?.all(),
            host => vec![self.host_record(host).await?.into()],
        };
        let keys = self.store.read().await?.bmc_keys().await?;
        let keys = keys.iter().filter(|key| !request.changed || key.presented.is_some());
        let by_address: HashMap<_, _> = keys.map(|key| (key.bmc.as_str(), key)).collect();
        let machines = hosts.iter().flat_map(|record| machines_of(record));
        let mut listed: Vec<_> = machines
            .filter_map(|(_, name, bmc)| by_address.get(bmc.origin()?.as_str()).map(|key| to_proto(name, key)))
            .collect();
        listed.sort_by(|one, other| one.machine.cmp(&other.machine));
        Ok(listed)
    }

    /// Trusts the changed key that the BMC of a host or DPU presents, instead of its former one. For a BMC that has
    /// moved to plain HTTP, it agrees that there is no key.
    pub async fn accept_bmc_key(
        &self,
        caller: &Caller,
        request: &site::AcceptBmcKeyRequest,
    ) -> Result<site::BmcKey, OpError> {
        caller.require(Permission::Operate)?;
        let wanted = Some(request.key.trim()).filter(|key| !key.is_empty()).map(fingerprint).transpose()?;
        let machine = request.machine.as_str();
        let unknown = || OpError::NotFound(format!("the site knows no host or DPU `{}`", machine.escape_default()));
        let record = self.cached().await?.find_one_machine(machine)?.ok_or_else(unknown)?;
        let found =
            machines_of(&record).find(|(id, name, _)| id.as_str() == machine || name.eq_ignore_ascii_case(machine));
        let (id, name, bmc) = found.ok_or_else(unknown)?;
        let refused = |why: &str| OpError::FailedPrecondition(format!("the BMC of {name} {why}"));
        let mut tx = self.begin_even_if_paused(caller).await?;
        if wanted.is_none() && consent_to_move(&mut tx, &record, id, Timestamp::now()).await? {
            tx.describe(format!("agreed that the BMC of {name} gets its password at its new address"));
            tx.commit().await?;
            let url = bmc.origin().unwrap_or_default();
            return Ok(site::BmcKey { machine: name.to_owned(), url, ..site::BmcKey::default() });
        }
        let known = tx.bmc_key(&bmc.origin().unwrap_or_default()).await?;
        let known = known.ok_or_else(|| refused("has presented no TLS key yet"))?;
        let presented = match &known.presented {
            Some((presented, _)) if wanted.as_ref().is_none_or(|wanted| wanted == presented) => presented,
            Some((presented, _)) => return Err(refused(&format!("presents another key: {presented}"))),
            None if wanted.as_ref() == Some(&known.trusted) => {
                tx.confirm().await?;
                return Ok(to_proto(name, &known));
            }
            None => return Err(refused("has presented no changed TLS key")),
        };
        let now = Timestamp::now();
        let accepted = BmcKey::trusting(&known.bmc, presented, now);
        tx.put_bmc_key(&accepted, Some(id)).await?;
        note_new_key(&mut tx, &record, id, false, now).await?;
        tx.put_finding(&record.host.id, &Finding::new(FindingId::BMC_RETRY, true, now)).await?;
        tx.describe(format!("accepted a new TLS key of the BMC of {name}: {presented}, instead of {}", known.trusted));
        tx.commit().await?;
        Ok(to_proto(name, &accepted))
    }

    /// The login of a host's or DPU's BMC, once the audit event is stored.
    pub async fn bmc_login(&self, caller: &Caller, machine: &str) -> Result<proto::site::BmcLogin, OpError> {
        caller.require(Permission::Operate)?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let id = match tx.find_dpu(machine).await {
            Ok(dpu) => dpu.id,
            Err(StoreError::Missing { .. }) => tx.find_host(machine).await?.id,
            Err(error) => return Err(error.into()),
        };
        let record = tx.record_of_machine(&id).await?;
        let (name, bmc) = record.dpu(&id).map_or((&record.host.name, &record.host.bmc), |dpu| (&dpu.name, &dpu.bmc));
        if bmc.password.is_empty() {
            return Err(OpError::FailedPrecondition(format!("the site has no password for the BMC of {name}")));
        }
        tx.put_finding(&record.host.id, &crate::findings::LOGIN_SHOWN.finding(name, Timestamp::now())).await?;
        tx.describe(format!("read the BMC's password of {name}"));
        tx.commit().await?;
        Ok(proto::site::BmcLogin {
            url: bmc.url.clone(),
            username: bmc.username.clone(),
            password: bmc.password.clone(),
        })
    }

    /// Accepts the accounts that a host's alert names. The alert ends when the rules have had the BMC read again.
    pub async fn accept_bmc_accounts(&self, caller: &Caller, host: &str) -> Result<(), OpError> {
        self.accept_named_bmc_accounts(caller, host, &[]).await
    }

    /// Accepts a host's changed accounts, unless `only` has names and lacks one of theirs.
    pub async fn accept_named_bmc_accounts(&self, caller: &Caller, host: &str, only: &[String]) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let host = self.host_record(host).await?.host.id;
        let mut tx = self.begin(caller).await?;
        let record = tx.host_record(&host).await?;
        let known = KnownAccounts::FINDING.read_or_default(&record).map_err(StoreError::from)?;
        let changes = known.changes();
        if changes.is_empty() {
            let why = format!("no new account has been found on the BMC of {}", record.host.name);
            return Err(OpError::FailedPrecondition(why));
        }
        if !only.is_empty() && !known.has_only(only) {
            return Err(OpError::FailedPrecondition(format!("more has changed: {}", changes.join(", "))));
        }
        let now = Timestamp::now();
        tx.put_finding(&host, &KnownAccounts::FINDING.finding(&known.accepted(), now)).await?;
        tx.put_finding(&host, &fleet::BMC_ACCOUNTS_DUE.finding(&true, now)).await?;
        tx.describe(format!(
            "accepted these changes of the BMC's accounts, unless they have been undone: {}",
            changes.join(", ")
        ));
        tx.commit().await
    }

    /// Has the failed actions of a host at its BMCs tried again now, also those that were given up.
    pub async fn retry_bmc_actions(&self, caller: &Caller, host: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let host = self.host_record(host).await?.host.id;
        let mut tx = self.begin(caller).await?;
        tx.put_finding(&host, &Finding::new(FindingId::BMC_RETRY, true, Timestamp::now())).await?;
        tx.describe("asked for a retry of failed actions at BMCs");
        tx.commit().await
    }
}

/// A fingerprint as it is stored. It may be written in upper case, with colons, and without the algorithm.
fn fingerprint(text: &str) -> Result<String, OpError> {
    let text = text.to_ascii_lowercase();
    let digits = text.strip_prefix("sha256:").unwrap_or(&text).replace(':', "");
    if digits.len() != 64 || !digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return Err(invalid("key", "expected `sha256:` and 64 hexadecimal digits"));
    }
    Ok(format!("sha256:{digits}"))
}

fn to_proto(machine: &str, key: &BmcKey) -> site::BmcKey {
    let presented = key.presented.as_ref().map(|(key, at)| (key.clone(), at.to_string()));
    let (presented, presented_at) = presented.unwrap_or_default();
    site::BmcKey {
        machine: machine.to_owned(),
        url: key.bmc.clone(),
        trusted: key.trusted.clone(),
        trusted_at: key.trusted_at.to_string(),
        presented,
        presented_at,
    }
}
