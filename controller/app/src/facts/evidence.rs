//! Facts about a host's measured boot and its validation, and what is wrong with either, for operators.

use fleet::{
    EventKind, Found, HostRecord,
    boot::{BootRecord, Distrust, Verdict},
    validation::RUN,
};
use rules::{Attestation, Measurement, Purpose, TpmStatus, Validation};
use types::measured_boot::{Evidence, Policy, Program, TpmFault};

/// The area `attestation`. Where the controller measures boots, its own facts replace those that a service has `reported`.
pub(super) fn attestation(record: &HostRecord, site: &rules::Site, reported: Attestation) -> Attestation {
    let Some(policy) = site.boot_policy.as_ref().map(Policy::current) else { return reported };
    let Attestation { spdm, clear_refused, .. } = reported;
    let mut facts = Attestation { spdm, clear_refused, redo: true.into(), ..Attestation::default() };
    facts.measurement = Measurement::Discovered.into();
    let Some(verdict) = Verdict::of(record, &policy) else { return facts };
    let distrust = verdict.distrust();
    facts.redo = (distrust.is_some() && !verdict.never_had_tpm()).into();
    facts.tpm = Some(match verdict.evidence {
        Evidence::NoTpm(TpmFault::Absent, _) => TpmStatus::Absent,
        Evidence::NoTpm(TpmFault::Locked, _) => TpmStatus::Locked,
        Evidence::NoTpm(..) => TpmStatus::Unsupported,
        Evidence::Refused(_) | Evidence::Quoted(_) => TpmStatus::Ok,
    });
    if !BootRecord::of(record).has_current_evidence() {
        return facts;
    }
    facts.measurement = match distrust {
        None => Measurement::Measured,
        Some(Distrust::Pending(_)) => Measurement::PendingBundle,
        Some(Distrust::Retired(_)) => Measurement::Retired,
        Some(Distrust::Revoked(_)) => Measurement::Revoked,
        Some(_) => Measurement::Discovered,
    }
    .into();
    (facts.reported, facts.ek_changed) = (true, verdict.tpm_changed().into());
    facts.signature_bad = matches!(verdict.evidence, Evidence::Refused(_)).into();
    if let Some(quoted) = verdict.quoted() {
        facts.ek_cert_verified = quoted.certificate_fault.is_none().into();
        (facts.image_matches, facts.log_replays) =
            (quoted.image_fault.is_none().into(), quoted.log_fault.is_none().into());
        let has_new = quoted.programs.iter().any(|program| verdict.is_new(program));
        facts.firmware_changed = (has_new || verdict.former_pcr0().is_some()).into();
        // A new BIOS brings new drivers, and no wipe removes a card's.
        let is_added =
            |program: &Program| verdict.is_new(program) && verdict.former_pcr0().is_none() && program.card().is_none();
        let mut unknown = quoted.programs.iter().filter(|program| !verdict.is_approved(program));
        facts.foreign_program = unknown.any(|program| program.from_disk || is_added(program)).into();
    }
    facts
}

/// Adds the facts of the host's last run. A host that is being validated gets only those of a run in its present state,
/// so that no rule judges the new run by the former one.
pub(super) fn add_run(record: &HostRecord, facts: &mut Validation) {
    let awaits_run = facts.completed || Purpose::MachineValidation.is_default_of(record.life.state.as_str());
    if !awaits_run {
        let mut events = record.events.get(&record.host.id).into_iter().flatten();
        facts.failed = events.any(|event| event.kind == EventKind::Validated && event.says_failed());
    }
    let Some(Found { value: run, at, .. }) = RUN.of(record) else { return };
    if at.micros() > record.life.version.micros() {
        facts.running = run.running;
        facts.planned_time = run.planned_secs.into();
    } else if awaits_run {
        return;
    }
    facts.failed_tests = run.failed.into();
    facts.errors = run.errors.into();
    facts.max_disk_wear = run.max_disk_wear;
    facts.narrow_links = run.narrow_links;
    facts.corrected_memory_errors = run.corrected_memory_errors;
}

/// What keeps a host from a tenant: why its boot is not trusted, which test runs, and which has failed.
pub(super) fn faults(record: &HostRecord, snapshot: &rules::Snapshot) -> Vec<String> {
    let mut faults = Vec::new();
    let site = &snapshot.site;
    let is_enforced = snapshot.attestation.reported && site.attestation.known() == Some(&true);
    let policy = if is_enforced { site.boot_policy.as_ref().map(Policy::current) } else { None };
    let verdict = policy.as_ref().and_then(|policy| Verdict::of(record, policy));
    let verdict = verdict.filter(|verdict| !verdict.never_had_tpm() || !snapshot.failure.cause.is_empty());
    faults.extend(verdict.and_then(|verdict| verdict.distrust()).map(|why| format!("its boot is not trusted: {why}")));
    if !snapshot.validation.running.is_empty() {
        faults.push(format!("test {} runs", snapshot.validation.running));
    } else if snapshot.failure.cause == "MachineValidation"
        && let Some(run) = RUN.of(record).map(|run| run.value)
    {
        faults.extend((!run.running.is_empty()).then(|| format!("test {} has not ended", run.running)));
        faults.extend((!run.faults.is_empty()).then_some(run.faults));
    }
    faults
}
