// Decommissioning: a host leaves management in a fixed order, in plain condition and with no address left. A step that
// fails is tried again; nothing is skipped.

state("Decommissioning/SuppressingSiteExplorer")
    .sla(minutes(5))
    .wait("Asking site exploration to leave the BMCs alone").when(|h| !h.done("suppress.site_explorer"))
        .does("suppress.site_explorer")
    .go("Decommissioning/DeconfiguringHost").when(|h| h.decommission.exploration_suppressed)
    .wait("Waiting for site exploration to leave the BMCs alone");

// The host: unlocked, its SuperNICs unlocked, UEFI settings reset, UEFI password cleared.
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
    .go("Decommissioning/DeconfiguringHost/WaitForSuperNicLockdown").when(|h| h.host.supernics_managed)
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
    .go("Decommissioning/DeconfiguringDpus").when(|h| !h.host.bios_password_set)
    .wait("Clearing the UEFI password").when(|h| !h.done("redfish.clear_uefi_password"))
        .does("redfish.clear_uefi_password")
    .go("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobScheduled").when(|h| h.bmc.uefi_password_job != "")
    .go("Decommissioning/DeconfiguringDpus").does("db.forget_bios_password");

state("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobScheduled")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/RebootAfterUefiPassword").when(|h| password_job_scheduled(h))
    .wait("Waiting for the UEFI password job to be scheduled");

state("Decommissioning/DeconfiguringHost/RebootAfterUefiPassword")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion").does("redfish.force_restart");

state("Decommissioning/DeconfiguringHost/WaitForUefiPasswordJobCompletion")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus").when(|h| password_job_over(h))
        .does("db.forget_bios_password")
    .wait("Waiting for the UEFI password job to complete");

// Its DPUs: out of DPF, and with a plain image.
dpu_state("Decommissioning/DeconfiguringDpus")
    .barrier()
    .sla(minutes(40))
    .host_go("Decommissioning/SuppressingOobDhcp").when(|h| h.dpus.is_empty())
    .go("Decommissioning/DeconfiguringDpus/DeletingFromDpf").when(|h| h.host.ingested_with_dpf)
    .go("Decommissioning/DeconfiguringDpus/InstallingBfb");

dpu_state("Decommissioning/DeconfiguringDpus/DeletingFromDpf")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus/InstallingBfb").when(|h, d| d.dpf_phase == "missing")
    .wait("Deleting the DPU from DPF").when(|h, d| !d.done("dpf.delete"))
        .does("dpf.delete")
    .wait("Waiting for DPF to forget the DPU");

dpu_state("Decommissioning/DeconfiguringDpus/InstallingBfb")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus/WaitForInstallComplete")
        .does("redfish.install_preingestion_dpu_os", #{ image: preingestion_image() });

dpu_state("Decommissioning/DeconfiguringDpus/WaitForInstallComplete")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall").when(|h, d| d.install_task == "completed")
    .wait("Waiting for the plain image to be installed on the DPU").when(|h, d| installing(d))
    .fail("The plain image could not be installed on a DPU, an operator is needed");

dpu_state("Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall")
    .sla(minutes(40))
    .go("Decommissioning/DeconfiguringDpus/Complete").when(|h, d| d.booted_since_state_change)
    .wait("Waiting for the DPU to boot its plain image");

dpu_state("Decommissioning/DeconfiguringDpus/Complete")
    .barrier()
    .sla(minutes(40))
    .go("Decommissioning/SuppressingOobDhcp");

// No address is given out after the AC cycle, so suppression comes first.
state("Decommissioning/SuppressingOobDhcp")
    .sla(minutes(5))
    .go("Decommissioning/PowerCyclingHost").does("suppress.oob_dhcp");

state("Decommissioning/PowerCyclingHost")
    .sla(minutes(5))
    .go("Decommissioning/PoweringOnHost").does("redfish.ac_power_cycle");

state("Decommissioning/PoweringOnHost")
    .no_sla()
    .wait("Giving the host time to follow the last power request")
        .when(|h| h.bmc.power_request_age.or(timeout("power_down_wait")) < timeout("power_down_wait"))
    .go("Decommissioning/WaitingForOobDhcpAcknowledgement").when(|h| host_is_on(h))
    .wait("Waiting for the host to turn on or off").when(|h| h.bmc.power in ["powering_on", "powering_off"])
    .wait("Powering the host on").does("redfish.power_on");

state("Decommissioning/WaitingForOobDhcpAcknowledgement")
    .sla(minutes(15))
    .go("Decommissioning/SuppressingBmcDhcp").when(|h| h.decommission.oob_macs_pending.is_empty())
    .wait("Waiting for out-of-band MACs to be seen without an address");

state("Decommissioning/SuppressingBmcDhcp")
    .sla(minutes(5))
    .fail("A BMC's MAC is not known, so its addresses cannot be stopped")
        .when(|h| h.decommission.bmc_macs.len() <= h.host.associated_dpus)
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
    .wait("The host is out of management, only force deletion removes its records");
