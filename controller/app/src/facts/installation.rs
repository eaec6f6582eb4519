//! Facts about the installation of an instance's operating system.

use fleet::{HostRecord, InstallSource, InstallStage, Instance, InstanceInterface, PortFunction};
use types::{Timestamp, installer::RELAY_TARGET};

use super::machines::AGENT_SOURCE;

/// Whether the agent of the host's primary DPU last said that it relays between the host and the boot service.
pub(crate) fn agent_relays_boots(record: &HostRecord) -> bool {
    let reports = record.dpus.iter().filter(|dpu| dpu.primary()).filter_map(|dpu| record.health.get(&dpu.id));
    let of_agent = reports.flatten().filter(|applied| applied.report.source == AGENT_SOURCE);
    let mut successes = of_agent.flat_map(|applied| applied.report.successes.iter());
    successes.any(|success| success.target.as_deref() == Some(RELAY_TARGET))
}

/// Whether a host has no DPUs, and boots from the boot service all the same.
pub(crate) fn boots_without_dpus(record: &HostRecord, site: &rules::Site) -> bool {
    site.boot_without_dpus && record.dpu_positions().is_none()
}

/// Whether a host can boot over this interface.
pub(crate) fn is_boot_interface(interface: &InstanceInterface) -> bool {
    interface.dpu_position == 0 && interface.function == PortFunction::Physical && interface.address.is_ipv4()
}

/// Returns true if the tenant has asked that the instance counts as ready only after its system has called home.
pub(super) fn asks_for_call_home(instance: &Instance) -> bool {
    instance.config.os.as_ref().is_some_and(|os| os.phone_home_enabled)
}

/// Returns true if a system from this source calls home even though the tenant has not asked for it.
fn always_calls_home(source: InstallSource) -> bool {
    source != InstallSource::Script
}

/// Returns true if the host's instance lacks a call home that its system may have made already. Systems call only once.
pub(crate) fn awaits_call_home(record: &HostRecord) -> bool {
    let Some(instance) = &record.instance else { return false };
    if instance.phone_home_at.is_some() || instance.deletion_requested_at.is_some() {
        return false;
    }
    let is_asked_for = asks_for_call_home(instance);
    let Some(installation) = record.installation() else { return is_asked_for };
    installation.stage == InstallStage::Done && (is_asked_for || always_calls_home(installation.source))
}

/// Adds these facts to the others of an instance, on a site with a boot service.
pub(super) fn with_installation(
    facts: rules::Instance,
    record: &HostRecord,
    instance: &Instance,
    site: &rules::Site,
) -> rules::Instance {
    let boot_relay = boots_without_dpus(record, site)
        || agent_relays_boots(record) && instance.interfaces.iter().any(is_boot_interface);
    let source = InstallSource::of(&instance.config);
    let every_boot = instance.config.os.as_ref().is_some_and(|os| os.run_provisioning_instructions_on_every_boot);
    let Some(installation) = record.installation() else {
        let install_pending = every_boot && source == Some(InstallSource::Script);
        return rules::Instance { boot_relay, install_pending, ..facts };
    };
    // An installed image has to boot once before it is installed again.
    let is_up = installation.stage == InstallStage::Done
        && (!always_calls_home(installation.source) || instance.phone_home_at.is_some());
    let installing = installation.is_unfinished();
    rules::Instance {
        boot_relay,
        installing,
        install_pending: source.is_some() && (installing || (every_boot && is_up)),
        install_failed: matches!(installation.stage, InstallStage::Failed { .. }) && !facts.custom_ipxe_requested,
        phone_home_seen: facts.phone_home_seen && is_up && !facts.custom_ipxe_requested,
        installer_heard_at: record.installation_changed_at().filter(|_| installing).map(Timestamp::micros),
        ..facts
    }
}
