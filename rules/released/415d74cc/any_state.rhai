// Rules that are tried before a state's own arms, in this order.

any_state("missing_dpu_snapshots")
    .fail("The topology lists DPUs, but none of their snapshots loaded")
        .when(|h| h.host.associated_dpus > 0 && h.dpus.is_empty());

any_state("admin_force_delete")
    .except("ForceDeletion")
    .go("ForceDeletion").when(|h| h.requests.force_delete);

// If an agent stops reporting, an alert replaces its last report, whatever that said.
any_state("dpu_heartbeat_timeout")
    .except("ForceDeletion")
    .wait("A DPU's agent has fallen silent: its heartbeat alert is recorded")
        .first_dpu(|h, d| agent_is_silent(d) && !d.own_report.has_probe("HeartbeatTimeout"))
        .does("health.write_heartbeat_timeout", #{
            source: "forge-dpu-agent",
            probe: "HeartbeatTimeout",
            target: "forge-dpu-agent",
            message: "The DPU's agent has not reported for longer than it may",
            classifications: ["PreventAllocations", "PreventHostStateChanges"]
        });

// An operator's power operation is done in the state that the host is in. The first four states have arms of their own
// for it, and in the others the controller has no login any more.
any_state("operator_power")
    .except([
        "Ready",
        "Maintenance",
        "BootConfiguring/Failed",
        "Assigned/Ready",
        "Decommissioning/WaitingForBmcDhcpAcknowledgement",
        "Decommissioning/DeletingManagedCredentials",
        "Decommissioning/Decommissioned",
        "ForceDeletion"
    ])
    .wait("Turning the host on, as an operator asked").when(|h| is_asked_now(h, "power_on"))
        .does("redfish.power_on")
        .does("db.clear_request", #{ kind: "maintenance" })
        .reset("operator_power_offs")
    .wait("Turning the host off, as an operator asked").when(|h| is_asked_now(h, "power_off"))
        .does("redfish.power_off")
        .does("db.clear_request", #{ kind: "maintenance" })
        .count("operator_power_offs")
    .wait("Power-cycling the host, as an operator asked").when(|h| is_asked_now(h, "power_cycle"))
        .does("redfish.ac_power_cycle")
        .does("db.clear_request", #{ kind: "maintenance" })
        .reset("operator_power_offs")
    .wait("Resetting the BMC, as an operator asked").when(|h| is_asked_now(h, "bmc_reset"))
        .does("redfish.bmc_reset")
        .does("db.clear_request", #{ kind: "maintenance" })
    // The action changes nothing on the host, but makes the start count for the state's own arms.
    .wait("Somebody has turned the host on by hand")
        .when(|h| h.counter("operator_power_offs") > 0).when(|h| is_on_again(h))
        .does("redfish.power_on")
        .reset("operator_power_offs")
    .wait("An operator has turned the host off: all work on it rests until `sitectl host power` turns it on")
        .when(|h| h.counter("operator_power_offs") > 0);

// Restart for trust: a host that has started before its DPU may run its former tenant's system. The controller has
// quarantined it until this restart. An erasure of boot storage ends with a restart of its own.
any_state("start_without_dpu")
    .within(["PostAssignedMeasuring", "Measuring", "WaitingForCleanup", "Failed"])
    .except("WaitingForCleanup/SecureEraseBoss")
    .wait("Restarting the host, which has started before its DPU")
        .when(|h| h.tenancy.former_system_may_run && has_no_tenant(h) && !is_turned_off(h)).when(|h| dpus_are_back(h))
        .does("redfish.force_restart");

// A restart that the BMC's event log does not show is repeated once, then taken as done.
any_state("restart_verification")
    .except("ForceDeletion")
    .wait("Searching the BMC's event log for the last restart")
        .when(|h| restart_is_missing(h) && restart_may_show(h))
    .wait("Restarting the host again: the BMC's event log does not show the last restart")
        .when(|h| restart_is_missing(h) && h.counter("repeated_restarts") == 0)
        .does("redfish.force_restart").count("repeated_restarts")
    .wait("Searching the event log of a DPU's BMC for the last restart")
        .when(|h| h.dpus.any(|d| d.restart_unverified.or(false) && dpu_restart_may_show(d)))
    // The second restart is not searched for, since the log has not shown the one before.
    .wait("Restarting a DPU again: its BMC's event log does not show the last restart")
        .each_dpu(|h, d| d.restart_unverified.or(false) && !d.failed("redfish.restart_dpu"))
        .does("redfish.restart_dpu");

// An operator can start the lifecycle of a host without a tenant again. A host that is being decommissioned cannot come
// back, as its passwords and addresses are removed.
any_state("operator_reset")
    .except(["Decommissioning", "ForceDeletion", "Reset"])
    .go("Reset").when(|h| h.requests.reset && !h.instance.present);

any_state("dpu_reprovision_restart")
    .within(["DPUReprovision", "Assigned/Failed", "Failed"])
    .go("DPUReprovision/DpfStates/Reprovisioning").when(|h| restart_allowed(h) && by_dpf(h))
        .each_dpu(|h, d| d.reprovision_started && d.reprovision_restart_requested)
        .for_dpus(|h, d| d.reprovision_requested).others("DPUReprovision/NotUnderReprovision")
        .clears_failure()
    .go("DPUReprovision/InstallDpuOs/InstallingBFB").when(|h| restart_allowed(h) && redfish_install_supported(h))
        .each_dpu(|h, d| d.reprovision_started && d.reprovision_restart_requested)
        .for_dpus(|h, d| d.reprovision_requested).others("DPUReprovision/NotUnderReprovision")
        .does("redfish.restart_dpu")
        .clears_failure()
    .go("DPUReprovision/WaitingForNetworkInstall").when(|h| restart_allowed(h))
        .each_dpu(|h, d| d.reprovision_started && d.reprovision_restart_requested)
        .for_dpus(|h, d| d.reprovision_requested).others("DPUReprovision/NotUnderReprovision")
        .does("redfish.boot_once_uefi_http")
        .does("redfish.restart_dpu")
        .clears_failure();

any_state("machine_failure_assigned")
    .within(["Assigned", "HostReprovision", "DPUReprovision"])
    .except("Assigned/Failed")
    .go("Assigned/Failed").when(|h| machine_failed(h) && (h.state.path.within("Assigned") || from_tenant(h)));

// A host that was unlocked to change its boot interface is locked again.
any_state("machine_failure_not_assigned")
    .except([
        "Assigned", "Failed", "ForceDeletion", "Created", "Decommissioning/Decommissioned", "Maintenance", "Reset"
    ])
    .go("Failed").when(|h| machine_failed(h) && h.state.path.within("BootConfiguring") && !h.host.never_locked)
        .does("redfish.enable_lockdown")
    .go("Failed").when(|h| machine_failed(h));

any_state("boot_storage_failure")
    .within([
        "WaitingForCleanup/SecureEraseBoss/HandleJobFailure", "WaitingForCleanup/CreateBossVolume/HandleJobFailure"
    ])
    .go("Failed").when(|h| boss_exhausted(h))
        .cause("BootStorageFailed");

fn is_asked_now(h, operation) {
    h.requests.maintenance_immediate
        && h.requests.maintenance_operation == operation
        && !has_failed_in_maintenance(h)
        && (has_no_tenant(h) || h.requests.maintenance_approved)
        && (operation == "power_on" || !power_can_damage(h) || h.requests.maintenance_risks_damage)
}

// Such a host goes through `Maintenance` again, which leads it back to `Ready`.
fn has_failed_in_maintenance(h) {
    h.state.path == "Failed" && !machine_failed(h)
}

// This does not ask for an instance: a host that stays in its state without one, and moves with one, is on offer.
fn has_no_tenant(h) {
    h.host.use_admin_network && !h.tenancy.in_use
}

// Firmware, or the system of a DPU, may be being written. DPUs lose power with their host.
fn power_can_damage(h) {
    h.state.path in [
        "HostReprovision/WaitingForRackFirmwareUpgrade",
        "HostReprovision/WaitingForManualUpgrade",
        "HostReprovision/WaitingForScoutUpgrade",
        "HostReprovision/WaitingForScript",
        "HostReprovision/WaitingForUpload",
        "HostReprovision/WaitingForFirmwareUpgrade",
        "HostReprovision/ResetForNewFirmware",
        "HostReprovision/NewFirmwareReportedWait"
    ]
        || h.dpus.any(|d| dpu_is_written(d))
}

fn dpu_is_written(d) {
    d.state in [
        "DPUInit/InstallDpuOs/InstallingBFB",
        "DPUInit/InstallDpuOs/WaitForInstallComplete",
        "DPUInit/DpfStates/WaitingForReady",
        "DPUInit/Init",
        "DPUInit/WaitingForPlatformConfiguration",
        "DPUReprovision/InstallDpuOs/InstallingBFB",
        "DPUReprovision/InstallDpuOs/WaitForInstallComplete",
        "DPUReprovision/DpfStates/WaitingForReady",
        "DPUReprovision/WaitingForNetworkInstall",
        "DPUReprovision/BmcFirmwareUpgrade",
        "DPUReprovision/FirmwareUpgrade",
        "DPUReprovision/VerifyFirmareVersions",
        "Decommissioning/DeconfiguringDpus/InstallingBfb",
        "Decommissioning/DeconfiguringDpus/WaitForInstallComplete"
    ]
}

// A BMC can show a host as on for a while after it has accepted the power-off.
fn is_on_again(h) {
    h.bmc.power_request_age.or(0) >= timeout("power_down_wait") && h.bmc.power.or("off") == "on" && h.bmc.power_is_fresh
}

// A DPU can still report once after the power operation, so it first gets time to go down.
fn dpus_are_back(h) {
    h.bmc.power_request_age.or(timeout("dpu_wait_time")) >= timeout("dpu_wait_time")
        && h.dpus.all(|d| !d.primary || d.booted_since_restart && runs_host_network(d) && !network_starting(d))
}

fn agent_is_silent(d) {
    d.observation_age.or(0) > timeout("dpu_up_threshold")
}

fn restart_is_missing(h) {
    h.bmc.restart_unverified.or(false)
}

fn restart_may_show(h) {
    h.bmc.restart_verification_attempts.or(0) < limit("restart_verifications")
        || h.host.reboot_age.or(timeout("restart_log_wait")) < timeout("restart_log_wait")
}

fn dpu_restart_may_show(d) {
    d.reboot_age.or(timeout("restart_log_wait")) < timeout("restart_log_wait")
}

fn machine_failed(h) {
    h.failure.cause != "" && h.failure.cause != "NoError"
}

// A failed host restarts reprovisioning only if that may have caused the failure.
fn restart_allowed(h) {
    h.state.path != "Failed"
        || h.failure.cause == "DpfProvisioning"
        || (h.failure.cause == "BiosSetupFailed" && h.failure.on_host)
}
