// DPU reprovisioning: installs some of a host's DPUs again. The others take no part; the host waits until all are well.

dpu_state("DPUReprovision/InstallDpuOs/InstallingBFB")
    .sla(minutes(30))
    .steps("dpu_bmc_upgrade").when(|h, d| h.site.dpu_install && bmc_too_old(d))
    .go("DPUReprovision/InstallDpuOs/WaitForInstallComplete").when(|h, d| h.site.dpu_install && bmc_upgraded(d))
        .does("redfish.enable_rshim").ignoring_failure()
        .does("redfish.install_dpu_bundle")
    .go("DPUReprovision/InstallDpuOs/WaitForInstallComplete").when(|h| h.site.dpu_install)
        .does("redfish.install_dpu_bundle")
    .go("DPUReprovision/InstallDpuOs/WaitForInstallComplete").does("redfish.install_dpu_os", #{ image: |h| dpu_image() });

dpu_state("DPUReprovision/InstallDpuOs/WaitForInstallComplete")
    .sla(minutes(30))
    .wait("The DPU's BMC has not asked the boot server for the image")
        .when(|h, d| installing(d) && awaits_agent(h, d) && !d.bundle_requested)
    .wait("Waiting for the image to be installed on the DPU").when(|h, d| installing(d))
    .go("DPUReprovision/InstallDpuOs/Completed").when(|h, d| d.install_task == "completed")
    .go("DPUReprovision/InstallDpuOs/InstallationError");

dpu_state("DPUReprovision/InstallDpuOs/InstallationError")
    .waits_for_operator()
    .sla(minutes(30))
    .wait("The image could not be installed on the DPU: restart the reprovisioning");

dpu_state("DPUReprovision/InstallDpuOs/Completed")
    .sla(minutes(30))
    .go("DPUReprovision/WaitingForNetworkInstall");

// Two former states, for hosts that an older release left in them.
dpu_state("DPUReprovision/BmcFirmwareUpgrade")
    .deprecated()
    .sla(minutes(30))
    .go("DPUReprovision/FirmwareUpgrade");

dpu_state("DPUReprovision/FirmwareUpgrade")
    .deprecated()
    .sla(minutes(30))
    .go("DPUReprovision/WaitingForNetworkInstall");

// Through DPF, as in DPU initialization.
dpu_state("DPUReprovision/DpfStates/Reprovisioning")
    .sla(minutes(30))
    .host_go("Failed").when(|h| dpf_refuses(h) && !from_tenant(h))
        .cause("DpfProvisioning")
    .host_go("Assigned/Failed").when(|h| dpf_refuses(h))
        .cause("DpfProvisioning")
    .wait("Registering the DPU with DPF")
        .when(|h, d| (has_dpf_label(h) || d.dpf_phase == "missing") && !d.done("dpf.register"))
        .does("dpf.register")
    .go("DPUReprovision/DpfStates/WaitingForReady").does("dpf.reprovision");

dpu_state("DPUReprovision/DpfStates/WaitingForReady")
    .sla(minutes(30))
    .host_go("DPUReprovision/DpfStates/HandleReboot").when(|h, d| d.dpf_reboot_wanted.or(false))
    .host_go("Failed").when(|h, d| d.dpf_phase == "error" && !from_tenant(h))
        .cause("DpfProvisioning")
    .host_go("Assigned/Failed").when(|h, d| d.dpf_phase == "error")
        .cause("DpfProvisioning")
    .go("DPUReprovision/DpfStates/DeviceReady").when(|h, d| d.dpf_phase == "ready")
    .wait("Letting DPF install the DPU").when(|h, d| d.dpf_held.or(false))
        .does("dpf.release_hold")
    .wait("Waiting for DPF to provision the DPU");

dpu_state("DPUReprovision/DpfStates/HandleReboot")
    .barrier()
    .sla(minutes(30))
    .fail("DPF asks for too many power cycles, an operator is needed")
        .when(|h| h.counter("dpf_power_cycles") >= limit("max_dpf_power_cycles"))
    .go("DPUReprovision/DpfStates/WaitingForReady").when(|h| power_cycled(h))
        .does("dpf.acknowledge_reboot")
        .count("dpf_power_cycles")
    .fail("The host does not follow DPF's power cycle, an operator is needed").when(|h| dpf_power_exhausted(h))
    .steps("power_cycle");

dpu_state("DPUReprovision/DpfStates/DeviceReady")
    .barrier()
    .sla(minutes(30))
    .go("DPUReprovision/PoweringOffHost");

dpu_state("DPUReprovision/WaitingForNetworkInstall")
    .sla(minutes(30))
    .go("DPUReprovision/PoweringOffHost").when(|h, d| dpu_installed(h, d))
    .steps("dpu_installation").when(|h, d| awaits_agent(h, d))
    .steps("dpu_recovery_reboots")
    .wait("Waiting for the DPU to report itself");

dpu_state("DPUReprovision/PoweringOffHost")
    .barrier()
    .sla(minutes(30))
    .go("DPUReprovision/PowerDown").does("redfish.power_off");

dpu_state("DPUReprovision/PowerDown")
    .barrier()
    .sla(minutes(30))
    .wait("Waiting for the host's power to drain")
        .when(|h| h.bmc.power_request_age.or(h.state.elapsed) < timeout("power_down_wait"))
    .wait("Powering the host off again: it did not turn off").when(|h| !host_is_off(h))
        .does("redfish.power_off")
    .go("DPUReprovision/VerifyFirmareVersions").does("redfish.power_on");

dpu_state("DPUReprovision/BufferTime")
    .deprecated()
    .sla(minutes(30))
    .go("DPUReprovision/VerifyFirmareVersions");

dpu_state("DPUReprovision/VerifyFirmareVersions")
    .sla(minutes(30))
    .go("DPUReprovision/WaitingForNetworkConfig").when(|h, d| baseline_firmware(h, d))
    .steps("dpu_firmware").when(|h, d| d.firmware_update.known)
    .wait("Waiting for the DPU to have the firmware of its baseline");

dpu_state("DPUReprovision/WaitingForNetworkConfig")
    .sla(minutes(30))
    .host_go("DPUReprovision/HostBootRepair").when(|h| reprovisioned(h) && boot_configuration_lost(h))
    .host_go("DPUReprovision/HostBootRepair").when(|h| reprovisioned(h) && from_tenant(h) && lock_is_missing(h))
    .host_go("DPUReprovision/RebootHostBmc").when(|h| reprovisioned(h))
    .steps("nic_settings")
    .wait("Waiting for the network of the other DPUs").when(|h, d| dpu_network_ready(d))
    .steps("dpu_recovery_reboots")
    .wait("Waiting for the DPU to report the current network configuration and good health");

// After its reinstallation, a DPU can be a different boot device for the host.
state("DPUReprovision/HostBootRepair")
    .sla(minutes(30))
    .go("DPUReprovision/RebootHostBmc").when(|h| !boot_configuration_lost(h) && h.host.never_locked)
    .steps("lock_for_tenant").when(|h| !boot_configuration_lost(h) && from_tenant(h) && lock_is_missing(h))
    .go("DPUReprovision/RebootHostBmc").when(|h| !boot_configuration_lost(h))
        .does("redfish.enable_lockdown")
    .steps("boot_repair");

state("DPUReprovision/RebootHostBmc")
    .sla(minutes(30))
    .go("DPUReprovision/RebootHost").when(|h| h.bmc.vendor == "lenovo")
        .does("redfish.bmc_reset")
    .go("DPUReprovision/RebootHost");

state("DPUReprovision/RebootHost")
    .sla(minutes(30))
    .go("HostInit/Discovered").when(|h| !from_tenant(h))
        .does("redfish.force_restart")
        .does("db.clear_dpu_reprovision_request")
    .go("HostReprovision/CheckingFirmware").when(|h| h.requests.host_reprovision_approved)
        .does("redfish.force_restart")
        .does("db.clear_dpu_reprovision_request")
    .go("Assigned/Ready")
        .does("redfish.force_restart")
        .does("db.clear_dpu_reprovision_request");

dpu_state("DPUReprovision/NotUnderReprovision")
    .aside()
    .sla(minutes(30))
    .wait("This DPU is not being reprovisioned");

// Every DPU is up and healthy, including those that took no part.
fn reprovisioned(h) {
    h.dpus.all(|d| dpu_network_ready(d) && d.state in [
        "DPUReprovision/WaitingForNetworkConfig",
        "DPUReprovision/NotUnderReprovision"
    ]) && !h.dpus.any(|d| d.state == "DPUReprovision/WaitingForNetworkConfig" && awaits_agent(h, d))
}
