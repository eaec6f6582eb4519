//! Facts about a host's hardware and its SKU, and what is wrong with either, for operators.

use std::sync::Arc;

use fleet::{
    EventKind, FindingId, Host, HostRecord,
    hardware::{HardwareSummary, MissingParts, SkuVerdict},
    infiniband::{HostPorts, MissingPort},
};
use rules::{Purpose, RuleSet};
use types::Components;

use crate::findings::KnownAccounts;

/// How a host's serials contradict the one that it is listed with.
pub(crate) fn serial_mismatch(host: &Host, hardware: &HardwareSummary) -> Option<String> {
    let listed = host.serial().filter(|listed| hardware.contradicts(listed))?;
    Some(format!("listed with the serial {listed}, but reports {}", hardware.serials.join(", ")))
}

/// Names the parts that an earlier inventory of the host had, and its last one lacks.
pub(crate) fn missing_parts(record: &HostRecord) -> Vec<String> {
    let mut names = MissingParts::FINDING.read_or_default(record).unwrap_or_default().names();
    names.extend(HostPorts::missing_of(record).iter().map(MissingPort::name));
    names
}

/// The area `hardware`. In a site whose file has SKUs, the facts about them replace the reported ones in `validation`.
pub(super) fn hardware(record: &HostRecord, site: &rules::Site, validation: &mut rules::Validation) -> rules::Hardware {
    fn int(number: impl TryInto<i64>) -> i64 {
        number.try_into().unwrap_or(i64::MAX)
    }
    let summary = HardwareSummary::cached(record);
    let verdict = SkuVerdict::of(&site.skus, &record.host, &summary);
    if let Some(verdict) = &verdict {
        let differences = match verdict {
            SkuVerdict::Compared { differences, .. } => Some(differences.len()),
            SkuVerdict::Undefined(_) | SkuVerdict::Unmatched(..) => None,
        };
        validation.sku_assigned = verdict.sku().is_some().into();
        validation.sku_exists = differences.is_some().into();
        validation.sku_match_found = (differences == Some(0)).into();
        validation.sku_differences = int(differences.unwrap_or_default()).into();
    }
    let serial_mismatch = serial_mismatch(&record.host, &summary).is_some();
    let accounts = KnownAccounts::FINDING.of(record).map(|found| found.value);
    let reported = summary.bill.is_some();
    let bill = summary.bill.unwrap_or_default();
    rules::Hardware {
        reported,
        processors: int(Components::total(&bill.processors)),
        cores: int(summary.cores),
        memory_gib: int(bill.memory_gib),
        disks: int(Components::total(&bill.disks)),
        nics: int(Components::total(&bill.nics)),
        gpus: int(Components::total(&bill.gpus)),
        model: bill.model,
        missing_disks: int(summary.missing_disks),
        missing_parts: missing_parts(record),
        new_disks: if summary.new_disks > 0 && record.is_cleaning_due() { int(summary.new_disks) } else { 0 },
        serial_mismatch,
        only_4k_sectors: summary.only_4k_sectors,
        wipe_methods: summary.last_wipe.used.into_iter().collect(),
        refused_wipe_methods: summary.last_wipe.refused.into_iter().collect(),
        bmc_accounts_unread: accounts.is_none(),
        bmc_accounts_due: KnownAccounts::is_due(record),
        bmc_accounts_unconfirmed: accounts.as_ref().is_some_and(KnownAccounts::is_unconfirmed),
        bmc_account_changes: accounts.map(|accounts| accounts.changes()).unwrap_or_default(),
        skus_in_site_file: verdict.is_some(),
        sku: verdict.as_ref().and_then(SkuVerdict::sku).unwrap_or_default().to_owned(),
    }
}

/// Whether the host had Secure Boot on at the last reading, and has not asked for its boot script since its restart.
fn may_refuse_ipxe(record: &HostRecord, snapshot: &rules::Snapshot) -> bool {
    let Some(read) = record.finding(&record.host.id, FindingId::SECURE_BOOT) else { return false };
    let is_on = read.value == rules::SecureBoot::Enabled.as_str();
    is_on && snapshot.site.boot_service && snapshot.host.boot_requested_at < snapshot.host.reboot_requested_at
}

/// A host's reason with what is wrong with its hardware: why it may not boot,
/// why its cleaning has failed, how it differs from its SKU, and why
/// the fabric does not show what its instance needs.
pub(crate) fn with_hardware_faults(
    record: &HostRecord,
    rules: &RuleSet,
    snapshot: &rules::Snapshot,
    reason: Arc<str>,
) -> Arc<str> {
    let hardware = &snapshot.hardware;
    let mut faults = super::evidence::faults(record, snapshot);
    if hardware.reported && snapshot.host.cleanup_failed {
        let mut events = record.events.get(&record.host.id).into_iter().flatten();
        let error =
            events.find(|event| event.kind == EventKind::Cleaned).and_then(|event| event.arguments.get("error"));
        faults.extend(error.map(|error| format!("the last cleaning failed: {error}")));
    } else if hardware.new_disks > 0 {
        faults.push(format!("new disks that are not wiped yet: {}", hardware.new_disks));
    }
    if hardware.skus_in_site_file && rules.is_for(Purpose::BomValidation, &snapshot.state.path) {
        let verdict = SkuVerdict::of(&snapshot.site.skus, &record.host, &HardwareSummary::cached(record));
        faults.extend(verdict.as_ref().and_then(SkuVerdict::fault));
    }
    if may_refuse_ipxe(record, snapshot) && !rules.is_for(Purpose::InUse, &snapshot.state.path) {
        faults.push("its BMC has shown Secure Boot on, which refuses an unsigned iPXE: turn it off".to_owned());
    }
    let rules::Infiniband { pending, surplus, fault, .. } = &snapshot.infiniband;
    if snapshot.instance.present && !(pending.is_empty() && surplus.is_empty()) {
        let ports = pending.iter().chain(surplus).collect::<std::collections::BTreeSet<_>>().len();
        let cause = if fault.is_empty() { String::new() } else { format!(", as {fault}") };
        faults.push(format!("InfiniBand does not show {ports} ports as wanted{cause}"));
    }
    if faults.is_empty() { reason } else { format!("{reason}; {}", faults.join("; ")).into() }
}
