// DPU initialization: image, power cycle of the host, BIOS settings, network.

// Installs the image over Redfish.
dpu_state("DPUInit/InstallDpuOs/InstallingBFB")
    .sla(minutes(30))
    .steps("dpu_bmc_upgrade").when(|h, d| h.site.dpu_install && bmc_too_old(d))
    .go("DPUInit/InstallDpuOs/WaitForInstallComplete").when(|h, d| h.site.dpu_install && bmc_upgraded(d))
        .does("redfish.enable_rshim").ignoring_failure()
        .does("redfish.install_dpu_bundle")
    .go("DPUInit/InstallDpuOs/WaitForInstallComplete").when(|h| h.site.dpu_install)
        .does("redfish.install_dpu_bundle")
    .go("DPUInit/InstallDpuOs/WaitForInstallComplete").does("redfish.install_dpu_os", #{ image: |h| dpu_image() });

dpu_state("DPUInit/InstallDpuOs/WaitForInstallComplete")
    .sla(minutes(30))
    .wait("The DPU's BMC has not asked the boot server for the image")
        .when(|h, d| installing(d) && awaits_agent(h, d) && !d.bundle_requested)
    .wait("Waiting for the image to be installed on the DPU").when(|h, d| installing(d))
    .go("DPUInit/InstallDpuOs/Completed").when(|h, d| d.install_task == "completed")
    .go("DPUInit/InstallDpuOs/InstallationError");

dpu_state("DPUInit/InstallDpuOs/InstallationError")
    .waits_for_operator()
    .sla(minutes(30))
    .wait("The image could not be installed on the DPU, an operator is needed");

dpu_state("DPUInit/InstallDpuOs/Completed")
    .sla(minutes(30))
    .go("DPUInit/Init");

// Installs the image through DPF, which may ask for power cycles of the host.
dpu_state("DPUInit/DpfStates/Provisioning")
    .sla(minutes(30))
    .host_go("Failed").when(|h| dpf_refuses(h))
        .cause("DpfProvisioning")
    .go("DPUInit/DpfStates/WaitingForReady").does("dpf.register");

dpu_state("DPUInit/DpfStates/WaitingForReady")
    .sla(minutes(30))
    .host_go("DPUInit/DpfStates/HandleReboot").when(|h, d| d.dpf_reboot_wanted.or(false))
    .host_go("Failed").when(|h, d| dpf_refuses(h) || d.dpf_phase == "error")
        .cause("DpfProvisioning")
    .go("DPUInit/DpfStates/DeviceReady").when(|h, d| d.dpf_phase == "ready")
    .wait("Letting DPF install the DPU").when(|h, d| d.dpf_held.or(false))
        .does("dpf.release_hold")
    .wait("Waiting for DPF to provision the DPU");

dpu_state("DPUInit/DpfStates/HandleReboot")
    .barrier()
    .sla(minutes(30))
    .fail("DPF asks for too many power cycles, an operator is needed")
        .when(|h| h.counter("dpf_power_cycles") >= limit("max_dpf_power_cycles"))
    .go("DPUInit/DpfStates/WaitingForReady").when(|h| power_cycled(h))
        .does("dpf.acknowledge_reboot")
        .count("dpf_power_cycles")
    .fail("The host does not follow DPF's power cycle, an operator is needed").when(|h| dpf_power_exhausted(h))
    .steps("power_cycle");

dpu_state("DPUInit/DpfStates/DeviceReady")
    .barrier()
    .sla(minutes(30))
    .go("DPUInit/WaitingForPlatformConfiguration");

// Each DPU has to report itself.
dpu_state("DPUInit/Init")
    .no_sla()
    .host_go("DPUInit/WaitingForPlatformPowercycle/Off")
        .when(|h| h.dpus.all(|d| d.state == "DPUInit/Init" && dpu_installed(h, d)))
        .each_dpu(|h, d| true)
        .does("redfish.restart_all_dpus")
    .wait("Waiting for the other DPUs to be discovered").when(|h, d| dpu_installed(h, d))
    .steps("dpu_installation").when(|h, d| awaits_agent(h, d))
    .steps("dpu_recovery_reboots")
    .wait("Waiting for the DPU to be discovered");

// Once all DPUs are back, the host is powered off and on again.
dpu_state("DPUInit/WaitingForPlatformPowercycle/Off")
    .barrier()
    .sla(minutes(30))
    .pass("dpus_seen")
    .go("DPUInit/WaitingForPlatformPowerOff").does("redfish.power_off");

dpu_state("DPUInit/WaitingForPlatformPowerOff")
    .barrier()
    .sla(minutes(30))
    .go("DPUInit/WaitingForPlatformPowercycle/On").when(|h| host_is_off(h))
    .wait("Powering the host off again: it did not turn off")
        .when(|h| h.bmc.power_request_age.or(timeout("power_down_wait")) >= timeout("power_down_wait"))
        .does("redfish.power_off")
    .wait("Waiting for the host to turn off");

dpu_state("DPUInit/WaitingForPlatformPowercycle/On")
    .barrier()
    .sla(minutes(30))
    .wait("Waiting for the host's power to drain").when(|h| h.state.elapsed < timeout("power_down_wait"))
    .wait("Waiting for the host to be off").when(|h| !host_is_off(h))
    .go("DPUInit/WaitingForPlatformConfiguration").does("redfish.power_on");

dpu_state("DPUInit/WaitingForPlatformConfiguration")
    .sla(minutes(30))
    .go("DPUInit/PollingBiosSetup").when(|h, d| baseline_firmware(h, d) && !d.failed("redfish.machine_setup_dpu"))
        .does("redfish.machine_setup_dpu")
    .steps("dpu_firmware").when(|h, d| d.firmware_update.known && !baseline_firmware(h, d))
    .steps("dpu_recovery_reboots")
    .wait("Waiting for the DPU to have the firmware of its baseline").when(|h, d| !baseline_firmware(h, d))
    .go("DPUInit/PollingBiosSetup").does("redfish.machine_setup_dpu");

dpu_state("DPUInit/PollingBiosSetup")
    .sla(minutes(30))
    .go("DPUInit/WaitingForNetworkConfig").when(|h, d| d.bios_setup == "yes")
    .wait("Waiting for the DPU's BMC to confirm the BIOS settings");

// The report of the DPU's own agent counts here, not the host's health.
dpu_state("DPUInit/WaitingForNetworkConfig")
    .sla(minutes(30))
    .host_go("HostInit/EnableIpmiOverLan")
        .when(|h| h.dpus.all(|d| d.state == "DPUInit/WaitingForNetworkConfig" && dpu_network_ready(d)))
        .unless(|h| h.dpus.any(|d| awaits_agent(h, d)))
    .steps("nic_settings")
    .wait("Waiting for the network of the other DPUs").when(|h, d| dpu_network_ready(d))
    .steps("dpu_recovery_reboots")
    .wait("Waiting for the DPU to report the current network configuration and good health");

// The BMC's task can end long before the installer does, and a restart would interrupt that.
steps("dpu_installation")
    .wait("Waiting for the DPU's agent to report the id of this installation")
        .when(|h, d| d.elapsed < timeout("dpu_install_wait"))
    .steps("dpu_recovery_reboots")
    .wait("The DPU's agent has not reported the id of this installation: see `journalctl -u dpu-install` on the DPU");

// After a restart, the agent reports the id again only if the NIC has the settings that the installation has made.
steps("nic_settings")
    .wait("The settings of the DPU's NIC are not in effect: power-cycle it, see `journalctl -u dpu-install-check`")
        .when(|h, d| d.seen_since_state_change && awaits_agent(h, d));

// The agent of the former installation can still be reporting.
fn awaits_agent(h, d) {
    h.site.dpu_install && d.installation_pending
}

fn dpu_installed(h, d) {
    d.discovered_since_state_change && !awaits_agent(h, d)
}

// Firmware that did not come with the image, and for which the catalogue has a file.
steps("dpu_firmware")
    .wait("Updating the DPU's firmware").when(|h, d| dpu_update_due(d))
        .does("redfish.update_dpu_firmware")
    .wait("Activating the DPU's new firmware").when(|h, d| d.firmware_update == "installed")
        .does("redfish.activate_dpu_firmware")
    .wait("Waiting for the DPU to report its new firmware");

// NVIDIA's installer updates the BMC only if it is given the BMC's password, and the bundle travels without TLS.
steps("dpu_bmc_upgrade")
    .steps("dpu_firmware").when(|h, d| d.firmware_update.known)
    .wait("Waiting for the DPU's BMC to report its new firmware").when(|h, d| !d.bmc_firmware.known)
    .wait("The DPU's BMC needs firmware 24.10 or later: give its file in the catalogue, or update it by hand");

// A BMC that does not tell its version is tried, unless it is being updated.
fn bmc_too_old(d) {
    if d.bmc_firmware.known { !version_at_least(d.bmc_firmware, "24.10") } else { bmc_upgraded(d) }
}

fn bmc_upgraded(d) {
    d.done("redfish.update_dpu_firmware")
}

fn dpu_update_due(d) {
    let pause = timeout("dpu_fw_retry_interval");
    d.firmware_update == "due"
        || d.firmware_update in ["failed", "activated"] && d.action_age("redfish.update_dpu_firmware").or(pause) >= pause
}

fn installing(d) {
    d.install_task in ["new", "starting", "running"]
}

fn baseline_firmware(h, d) {
    by_dpf(h) || chosen_for_dpf(h) || d.firmware_matches
}

fn dpu_network_ready(d) {
    d.seen_since_state_change
        && runs_host_network(d)
        && !d.own_report.missing
        && !d.own_report.has_class("PreventHostStateChanges")
}

fn dpf_refuses(h) {
    h.host.dpf_registration.known && (h.host.dpf_registration == "no" || !h.host.dpf_node_labels_current)
}

// The last allowed power request was sent, and the host had time to follow it.
fn dpf_power_exhausted(h) {
    h.bmc.power_request_age.or(0) >= timeout("power_down_wait")
        && if power_on_asked(h) {
            h.counter("power_ons") >= limit("max_dpf_power_requests")
        } else {
            h.tries("redfish.power_off") >= limit("max_dpf_power_requests") && !host_is_off(h)
        }
}
