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
