// Decommissioning: a host leaves management, reset to its plain condition and without addresses. The order of steps is
// fixed; a step that fails is retried, never skipped.

state("Decommissioning/SuppressingSiteExplorer")
    .sla(minutes(5))
    .wait("Asking site exploration to leave the BMCs alone").when(|h| !h.done("suppress.site_explorer"))
        .does("suppress.site_explorer")
    .go("Decommissioning/DeconfiguringHost").when(|h| h.decommission.exploration_suppressed)
    .wait("Waiting for site exploration to leave the BMCs alone");

// The host: unlocks it and its SuperNICs, resets UEFI settings, clears the UEFI password.
state("Decommissioning/DeconfiguringHost")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/DisableLockdown");

state("Decommissioning/DeconfiguringHost/DisableLockdown")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/RebootAfterLockdown").when(|h| h.bmc.vendor == "supermicro")
        .does("redfish.disable_lockdown")
    .go("Decommissioning/DeconfiguringHost/ClearSuperNicLockdown")
        .does("redfish.disable_lockdown");

state("Decommissioning/DeconfiguringHost/RebootAfterLockdown")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/ClearSuperNicLockdown").does("redfish.force_restart");

state("Decommissioning/DeconfiguringHost/ClearSuperNicLockdown")
    .sla(minutes(40))
    .steps("unlock_supernics").when(|h| h.host.supernics_keyed)
    .go("Decommissioning/DeconfiguringHost/WaitForSuperNicLockdown")
        .when(|h| h.host.supernics_managed || h.site.supernics)
        .does("nics.unlock")
    .go("Decommissioning/DeconfiguringHost/ResetUefiSettings");

state("Decommissioning/DeconfiguringHost/WaitForSuperNicLockdown")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/ResetUefiSettings").when(|h| h.host.supernics_unlocked)
    .wait("Waiting for the SuperNICs to report that they are unlocked");

state("Decommissioning/DeconfiguringHost/ResetUefiSettings")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/ClearUefiPassword").does("redfish.reset_uefi_settings");

state("Decommissioning/DeconfiguringHost/ClearUefiPassword")
    .sla(minutes(40))
    // Of a host that was taken over nobody may have told.
    .go("Decommissioning/DeconfiguringDpus").when(|h| !h.host.bios_password_set.or(true))
    .wait("Clearing the UEFI password").when(|h| !h.done("redfish.clear_uefi_password"))
        .does("redfish.clear_uefi_password")
    .go("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobScheduled");

state("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobScheduled")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/RebootAfterUefiPassword").when(|h| password_job_scheduled(h))
    .go("Decommissioning/DeconfiguringHost/RebootAfterUefiPassword").when(|h| password_job_failed(h))
    .wait("Waiting for the UEFI password job to be scheduled");

state("Decommissioning/DeconfiguringHost/RebootAfterUefiPassword")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion").does("redfish.force_restart");

// The password is gone when its job has completed, when the host accepts an empty one after the boot, or when an
// operator says so.
state("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus").when(|h| !h.host.bios_password_set.or(true))
    .fail("The host keeps its UEFI password: clear it by hand, and report `host.bios_password_set` as false")
        .when(|h| password_stays(h) && h.counter("uefi_password_retries") >= limit("max_uefi_password_retries"))
    .go("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion").when(|h| password_stays(h))
        .does("redfish.clear_uefi_password")
        .count("uefi_password_retries")
    .go("Decommissioning/DeconfiguringDpus").when(|h| h.bmc.uefi_password_job != "" && password_job_over(h))
        .does("db.forget_bios_password")
    .wait("Restarting the host again, so that it loses its UEFI password")
        .when(|h| h.counter("uefi_password_retries") > 0 && !h.done("redfish.force_restart"))
        .when(|h| password_job_scheduled(h))
        .does("redfish.force_restart")
    .wait("Waiting for the UEFI password job to complete").when(|h| h.bmc.uefi_password_job != "")
    .wait("Waiting for the host to boot without its UEFI password")
        .when(|h| !h.host.rebooted_since_restart && h.state.elapsed < timeout("uefi_boot_wait"))
    .go("Decommissioning/DeconfiguringDpus")
        .does("redfish.confirm_no_uefi_password")
        .does("db.forget_bios_password");

// Its DPUs: removes them from DPF and installs a plain image.
dpu_state("Decommissioning/DeconfiguringDpus")
    .barrier()
    .sla(minutes(40))
    .host_go("Decommissioning/SuppressingOobDhcp").when(|h| h.dpus.is_empty())
    .go("Decommissioning/DeconfiguringDpus/DeletingFromDpf").when(|h| by_dpf(h))
    .go("Decommissioning/DeconfiguringDpus/InstallingBfb");

dpu_state("Decommissioning/DeconfiguringDpus/DeletingFromDpf")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus/InstallingBfb").when(|h, d| d.dpf_phase.or("ready") == "missing")
    .wait("Deleting the DPU from DPF").when(|h, d| !d.done("dpf.delete"))
        .does("dpf.delete")
    .wait("Waiting for DPF to forget the DPU");

dpu_state("Decommissioning/DeconfiguringDpus/InstallingBfb")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus/WaitForInstallComplete")
        .does("redfish.clear_uefi_password")
        .does("redfish.install_preingestion_dpu_os", #{ image: |h| preingestion_image() });

dpu_state("Decommissioning/DeconfiguringDpus/WaitForInstallComplete")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus/WaitForInstallComplete").when(|h, d| install_is_due_again(d))
        .does("redfish.install_preingestion_dpu_os", #{ image: |h| preingestion_image() })
    .go("Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall").when(|h, d| d.install_task == "completed")
    .wait("Waiting for the plain image to be installed on the DPU").when(|h, d| installing(d))
    .fail("The plain image could not be installed on a DPU, and is tried again later");

dpu_state("Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall")
        .when(|h, d| dpu_password_stays(d) && d.counter("uefi_password_retries") < limit("max_uefi_password_retries"))
        .does("redfish.clear_uefi_password")
        .does("redfish.restart_dpu")
        .count("uefi_password_retries")
    .go("Decommissioning/DeconfiguringDpus/Complete").when(|h, d| d.booted_since_state_change)
        .does("redfish.confirm_no_uefi_password")
    // It may hang in its boot.
    .go("Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall")
        .when(|h, d| d.elapsed >= timeout("failure_retry_time"))
        .does("redfish.restart_dpu")
    .wait("Waiting for the DPU to boot its plain image");

dpu_state("Decommissioning/DeconfiguringDpus/Complete")
    .barrier()
    .sla(minutes(40))
    .go("Decommissioning/SuppressingOobDhcp");

// DHCP is suppressed before the AC cycle, so that no device gets an address after it.
state("Decommissioning/SuppressingOobDhcp")
    .sla(minutes(5))
    .fail("Out-of-band MACs of a machine are not known, so its addresses cannot be stopped")
        .when(|h| !h.decommission.oob_macs_unknown.is_empty())
    .go("Decommissioning/PowerCyclingHost").does("suppress.oob_dhcp");

state("Decommissioning/PowerCyclingHost")
    .sla(minutes(5))
    .go("Decommissioning/PoweringOnHost").does("redfish.ac_power_cycle");

state("Decommissioning/PoweringOnHost")
    .no_sla()
    .wait("Giving the host time to follow the last power request")
        .when(|h| h.bmc.power_request_age.or(timeout("power_down_wait")) < timeout("power_down_wait"))
    .go("Decommissioning/WaitingForOobDhcpAcknowledgement").when(|h| host_is_on(h) && is_unlocked(h))
    .wait("Waiting for the BMC to show that the host is unlocked").when(|h| host_is_on(h))
    .wait("Waiting for the host to turn on or off").when(|h| h.bmc.power in ["powering_on", "powering_off"])
    .wait("Powering the host on").does("redfish.power_on");

state("Decommissioning/WaitingForOobDhcpAcknowledgement")
    .sla(minutes(15))
    .go("Decommissioning/SuppressingBmcDhcp").when(|h| h.decommission.oob_macs_pending.is_empty())
    .wait("Waiting for out-of-band MACs to be seen without an address");

state("Decommissioning/SuppressingBmcDhcp")
    .sla(minutes(5))
    .fail("A BMC's MAC is not known, so its addresses cannot be stopped")
        .when(|h| !h.decommission.bmc_macs_unknown.is_empty())
    .go("Decommissioning/FactoryResettingBmcs").does("suppress.bmc_dhcp");

state("Decommissioning/FactoryResettingBmcs")
    .sla(minutes(5))
    .go("Decommissioning/WaitingForBmcDhcpAcknowledgement").when(|h| h.decommission.bmcs_to_reset.is_empty())
    .wait("Resetting one BMC after the other to factory settings").does("redfish.bmc_factory_reset");

state("Decommissioning/WaitingForBmcDhcpAcknowledgement")
    .sla(minutes(15))
    .go("Decommissioning/DeletingManagedCredentials").when(|h| h.decommission.bmc_macs_pending.is_empty())
    .wait("Waiting for BMC MACs to be seen without an address");

state("Decommissioning/DeletingManagedCredentials")
    .sla(minutes(5))
    .go("Decommissioning/Decommissioned").does("secrets.delete_device_credentials");

state("Decommissioning/Decommissioned")
    .terminal()
    .no_sla()
    .wait("The host is out of management, and its records stay until it is deleted");

// A try to clear it again that fails has made the former job unknown.
fn password_stays(h) {
    h.tries("redfish.clear_uefi_password") > 0
        || password_job_failed(h)
        || h.failed("redfish.confirm_no_uefi_password") && h.state.elapsed >= timeout("bios_job_stuck")
}

fn dpu_password_stays(d) {
    d.failed("redfish.confirm_no_uefi_password") && d.elapsed >= timeout("decommission_retry_time")
}

// Likewise, a try in this state that fails has made the former task unknown.
fn install_is_due_again(d) {
    d.tries("redfish.install_preingestion_dpu_os") > 0
        || d.elapsed >= timeout("decommission_retry_time") && d.install_task != "completed" && !installing(d)
}
