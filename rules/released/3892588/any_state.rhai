// What comes before a state's own arms, in this order.

any_state("missing_dpu_snapshots")
    .fail("The topology lists DPUs, but none of their snapshots loaded")
        .when(|h| h.host.associated_dpus > 0 && h.dpus.is_empty());

any_state("admin_force_delete")
    .except("ForceDeletion")
    .go("ForceDeletion").when(|h| h.requests.force_delete);

// An agent that reported well and then fell silent gets an alert in place of its report.
any_state("dpu_heartbeat_timeout")
    .except("ForceDeletion")
    .wait("A DPU's agent has fallen silent: its heartbeat alert is recorded")
        .first_dpu(|h, d| d.agent_report_alerts == 0 && d.observation_age.or(0) > timeout("dpu_up_threshold"))
        .does("health.write_heartbeat_timeout", #{
            source: "forge-dpu-agent",
            probe: "HeartbeatTimeout",
            target: "forge-dpu-agent",
            message: "The DPU's agent has not reported for longer than it may",
            classifications: ["PreventAllocations", "PreventHostStateChanges"]
        });

// A restart that the BMC's event log does not show is repeated once, and then believed.
any_state("restart_verification")
    .except("ForceDeletion")
    .wait("Searching the BMC's event log for the last restart")
        .when(|h| h.bmc.restart_unverified && h.bmc.restart_verification_attempts < limit("restart_verifications"))
    .wait("Restarting the host again: the BMC's event log does not show the last restart")
        .when(|h| h.bmc.restart_unverified && h.counter("repeated_restarts") == 0)
        .does("redfish.force_restart").count("repeated_restarts");

// An operator can send a host without a tenant through its whole life again.
any_state("operator_reset")
    .except(["ForceDeletion", "Reset"])
    .go("Reset").when(|h| h.requests.reset && !h.instance.present);

any_state("dpu_reprovision_restart")
    .within(["DPUReprovision", "Assigned/Failed", "Failed"])
    .go("DPUReprovision/DpfStates/Reprovisioning").when(|h| restart_allowed(h) && h.host.ingested_with_dpf)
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
        .does("redfish.restart_dpu")
        .clears_failure();

any_state("machine_failure_assigned")
    .within(["Assigned", "HostReprovision", "DPUReprovision"])
    .except("Assigned/Failed")
    .go("Assigned/Failed").when(|h| machine_failed(h) && (h.state.path.within("Assigned") || from_tenant(h)));

// A host that was unlocked to change its boot interface is not left unlocked.
any_state("machine_failure_not_assigned")
    .except([
        "Assigned", "Failed", "ForceDeletion", "Created", "Decommissioning/Decommissioned", "Maintenance", "Reset"
    ])
    .go("Failed").when(|h| machine_failed(h) && h.state.path.within("BootConfiguring") && !h.host.never_locked)
        .does("redfish.enable_lockdown")
    .go("Failed").when(|h| machine_failed(h));

fn machine_failed(h) {
    h.failure.cause != "" && h.failure.cause != "NoError"
}

// A failed host goes back to reprovisioning only if that can have been what failed.
fn restart_allowed(h) {
    h.state.path != "Failed"
        || h.failure.cause == "DpfProvisioning"
        || (h.failure.cause == "BiosSetupFailed" && h.failure.on_host)
}
