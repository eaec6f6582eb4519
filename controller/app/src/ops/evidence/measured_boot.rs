//! Takes in the evidence of a host's boot, shows it, and lets an operator accept another TPM.

use std::sync::Arc;

use attestation::Challenged;
use fleet::{
    Found, HostRecord,
    boot::{BootRecord, Distrust, EVIDENCE, PINNED, Pinned, RUNNING, Running, Verdict},
};
use proto::{
    MachineId,
    forge::{AttestBootResponse, attest_boot_request::Step},
    hardware::{TpmChallenge, TpmKeys},
    site,
};
use rules::ScoutTask;
use types::{
    Timestamp,
    measured_boot::{Bank, Digest, Evidence, Policy, Quoted, TpmFault},
};

use super::image_order::taken;
use crate::{
    act,
    boot::has_no_tenant,
    findings::CHALLENGED,
    ops::{
        caller::{Caller, Permission},
        context::{Change, Operations},
        error::OpError,
        fields::cut,
    },
};

const NO_BANK: &str = "the TPM has neither a SHA-256 nor a SHA-384 bank: choose SHA-256 in the BIOS";

impl Operations {
    /// One step of a discovery image's attestation; without one, the question whether the site wants it.
    pub async fn attest_boot(
        &self,
        caller: &Caller,
        id: &MachineId,
        step: Option<Step>,
    ) -> Result<AttestBootResponse, OpError> {
        caller.require(Permission::ReportHostResults)?;
        caller.authorize_for(id)?;
        let Some(policy) = self.queries.switches().boot_policy.as_ref().map(Policy::current) else {
            return Ok(AttestBootResponse::default());
        };
        let mut response = AttestBootResponse { wanted: true, challenge: None };
        let Some(step) = step else { return Ok(response) };
        // The image may have been replaced between the script and the download.
        let served = self.required_boot_service()?.served().await;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let record = tx.host_record(id).await?;
        let now = Timestamp::now();
        let running = self.running_boot(&record)?;
        let evidence = match step {
            Step::Keys(keys) => match challenge(&record, &keys, &policy) {
                Ok((challenge, challenged)) => {
                    response.challenge = Some(challenge);
                    tx.put_finding(id, &CHALLENGED.finding(&challenged, now)).await?;
                    return tx.commit().await.map(|()| response);
                }
                Err(evidence) => *evidence,
            },
            Step::Quote(quote) => {
                let challenged = CHALLENGED.of(&record).filter(|challenged| challenged.at >= running.at);
                let challenged =
                    challenged.ok_or_else(|| OpError::FailedPrecondition("no challenge is open".to_owned()))?;
                let mut expected = running.value.expected.clone();
                expected.files.extend(served);
                let judged = attestation::judge(&challenged.value, &expected, &quote);
                judged.map_or_else(|refusal| Evidence::Refused(refusal.to_string()), Evidence::Quoted)
            }
            Step::Fault(fault) => Evidence::NoTpm(tpm_fault(&fault.kind), cut(&fault.detail, 300)),
        };
        store_evidence(&mut tx, &record, &policy, running, &evidence, now).await?;
        tx.commit().await.map(|()| response)
    }

    /// Takes evidence as if [`Self::attest_boot`] had verified it, for simulated hosts, which have no TPM. No interface
    /// may call this, which `tests/tests/layers` checks.
    #[doc(hidden)]
    pub async fn attest_simulated_boot(
        &self,
        caller: &Caller,
        id: &MachineId,
        evidence: &Evidence,
    ) -> Result<(), OpError> {
        caller.require(Permission::ReportHostResults)?;
        caller.authorize_for(id)?;
        let policy = self.required_policy()?;
        let mut tx = self.begin_even_if_paused(caller).await?;
        let record = tx.host_record(id).await?;
        let running = self.running_boot(&record)?;
        store_evidence(&mut tx, &record, &policy, running, evidence, Timestamp::now()).await?;
        tx.commit().await
    }

    /// Returns the boot whose evidence is expected. Fails if none has enrolled, or if the host has a tenant.
    fn running_boot(&self, record: &HostRecord) -> Result<Found<Running>, OpError> {
        check_readable(record)?;
        if let Some(running) = RUNNING.of(record)
            && has_no_tenant(record, &self.queries.rules().of(record))
        {
            return Ok(running);
        }
        let name = &record.host.name;
        Err(OpError::FailedPrecondition(format!("nothing is expected of this boot of {name}: it has to restart")))
    }

    /// A host's last evidence, and how it differs from what the site approves.
    pub async fn host_attestation(&self, caller: &Caller, host: &str) -> Result<site::HostAttestation, OpError> {
        let site = self.view(caller).await?;
        let policy = self.required_policy()?;
        let record = crate::ops::names::cached_host(&site, host)?;
        let Some(verdict) = Verdict::of(&record, &policy) else {
            return Ok(site::HostAttestation { verdict: "unmeasured".to_owned(), ..Default::default() });
        };
        let mut shown = attestation_to_proto(&verdict);
        shown.has_ended = !BootRecord::of(&record).has_current_evidence();
        if let Some(own) = verdict.quoted() {
            let is_equal = |other: &HostRecord| {
                let evidence = EVIDENCE.of(other).map(|found| found.value);
                matches!(evidence, Some(Evidence::Quoted(other)) if firmware(&other) == firmware(own))
            };
            shown.equal_hosts =
                site.all().into_iter().filter(|other| is_equal(other)).count().try_into().unwrap_or(u32::MAX);
        }
        Ok(shown)
    }

    /// Has a host be known by the TPM of its last boot, or by none if that had none.
    pub async fn accept_tpm(&self, caller: &Caller, host: &str) -> Result<(), OpError> {
        caller.require(Permission::Operate)?;
        let policy = self.required_policy()?;
        let mut tx = self.begin(caller).await?;
        let host = crate::ops::names::stored_host(&mut tx, host).await?;
        let record = tx.host_record(&host.id).await?;
        check_readable(&record)?;
        let Some(verdict) = Verdict::of(&record, &policy).filter(Verdict::tpm_changed) else {
            return Err(OpError::FailedPrecondition(format!("{} has shown no other TPM than its own", host.name)));
        };
        if let Some(quoted) = verdict.quoted() {
            tx.put_finding(&host.id, &PINNED.finding(&Pinned::new(quoted.key.clone(), quoted.bank), Timestamp::now()))
                .await?;
            tx.describe(format!("accepted the TPM {:.16}", quoted.key));
        } else {
            tx.remove_finding(&host.id, PINNED.id()).await?;
            tx.describe("accepted that the TPM is gone".to_owned());
        }
        tx.commit().await
    }

    fn required_policy(&self) -> Result<Arc<Policy>, OpError> {
        let missing = "this controller measures no boots: its site file has no `attestation`";
        self.queries
            .switches()
            .boot_policy
            .as_ref()
            .map(Policy::current)
            .ok_or_else(|| OpError::FailedPrecondition(missing.to_owned()))
    }
}

/// Refuses a host with a finding about its boots that cannot be read. Above all, an unreadable pin must not count as
/// none: any TPM would then be pinned as the first.
fn check_readable(record: &HostRecord) -> Result<(), OpError> {
    PINNED.read(record)?;
    EVIDENCE.read(record)?;
    RUNNING.read(record)?;
    CHALLENGED.read(record)?;
    Ok(())
}

/// A challenge in the pinned bank, or else the best; the error is what the keys alone show.
fn challenge(
    record: &HostRecord,
    keys: &TpmKeys,
    policy: &Policy,
) -> Result<(TpmChallenge, Challenged), Box<Evidence>> {
    let mut wanted = PINNED.of(record).map(|pinned| pinned.value.bank).into_iter().chain(Bank::ALL);
    let bank = wanted.find(|bank| keys.banks.iter().any(|active| active == bank.name()));
    let bank = bank.ok_or_else(|| Evidence::NoTpm(TpmFault::Unsupported, NO_BANK.to_owned()))?;
    attestation::challenge(keys, bank, policy).map_err(|refusal| Evidence::Refused(refusal.to_string()).into())
}

fn tpm_fault(kind: &str) -> TpmFault {
    match kind {
        "absent" => TpmFault::Absent,
        "locked" => TpmFault::Locked,
        _ => TpmFault::Unsupported,
    }
}

fn firmware(quoted: &Quoted) -> (Digest, std::collections::BTreeSet<Digest>) {
    (quoted.pcr0.clone(), quoted.programs.iter().map(|program| program.digest.clone()).collect())
}

/// Replaces the last evidence, and remembers its firmware if it is trusted. The first valid quote pins its TPM, unless
/// the site's CAs do not vouch for that.
async fn store_evidence(
    tx: &mut Change<'_>,
    record: &HostRecord,
    policy: &Policy,
    mut running: Found<Running>,
    evidence: &Evidence,
    now: Timestamp,
) -> Result<(), OpError> {
    let id = &record.host.id;
    running.value.has_evidence = true;
    tx.put_finding(id, &RUNNING.finding(&running.value, running.at)).await?;
    let trusted = Verdict::of(record, policy).filter(|last| last.distrust().is_none());
    let pinned = match (PINNED.of(record), trusted.as_ref().and_then(Verdict::quoted), evidence) {
        (Some(mut pinned), Some(last), _) => {
            pinned.value.trusted = Some(firmware(last));
            pinned.value.trusted_at = trusted.as_ref().map(|verdict| verdict.at.micros());
            Some(pinned.value)
        }
        (None, _, Evidence::Quoted(first)) if first.certificate_fault.is_none() => {
            Some(Pinned::new(first.key.clone(), first.bank))
        }
        _ => None,
    };
    if let Some(pinned) = pinned {
        tx.put_finding(id, &PINNED.finding(&pinned, now)).await?;
    }
    tx.put_finding(id, &EVIDENCE.finding(evidence, now)).await?;
    tx.remove_finding(id, CHALLENGED.id()).await?;
    if let Some((order, ScoutTask::Measure)) = taken(record, id) {
        act::work_is_done(tx, order, now).await?;
    }
    Ok(())
}

fn attestation_to_proto(verdict: &Verdict<'_>) -> site::HostAttestation {
    let distrust = verdict.distrust();
    let quoted = verdict.quoted();
    let text = |digest: Option<&Digest>| digest.map(ToString::to_string).unwrap_or_default();
    let programs = quoted.iter().flat_map(|quoted| &quoted.programs).map(|program| site::MeasuredProgram {
        digest: program.digest.to_string(),
        pcr: program.pcr,
        origin: program.origin.clone(),
        from_disk: program.from_disk,
        approved: verdict.is_approved(program),
        is_new: verdict.is_new(program),
    });
    let word = match &distrust {
        None => "trusted",
        Some(Distrust::Pending(_)) => "pending_bundle",
        Some(Distrust::Retired(_)) => "retired",
        Some(Distrust::Revoked(_)) => "revoked",
        Some(_) => "untrusted",
    };
    site::HostAttestation {
        verdict: word.to_owned(),
        fault: distrust.map(|distrust| distrust.to_string()).unwrap_or_default(),
        at: verdict.at.to_string(),
        key: text(quoted.map(|quoted| &quoted.key)),
        pinned_key: text(verdict.pinned.as_ref().map(|pinned| &pinned.key)),
        bank: quoted.map(|quoted| quoted.bank.name()).unwrap_or_default().to_owned(),
        bundle: verdict.bundle.map(|bundle| bundle.name.clone()).unwrap_or_default(),
        pcr0: text(quoted.map(|quoted| &quoted.pcr0)),
        former_pcr0: text(verdict.former_pcr0()),
        programs: programs.collect(),
        ..Default::default()
    }
}
