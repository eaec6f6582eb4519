// Which health reports there are, what stands in for what, and what alerts mean.

// What alerts keep operators and tenants from, beside moves: a tenant gets no such host, cannot give it back, or does not
// see its network as applied.
classification("PreventAllocations").prevents("allocation");
classification("PreventHostStateChanges").prevents("readiness");
classification("PreventInstanceDeletion").prevents("release");
classification("SuppressExternalAlerting");
classification("ExcludeFromStateMachineSla");
classification("StopRebootForAutomaticRecoveryFromStateMachine");

probe("HeartbeatTimeout");
probe("StaleAgentVersion");
probe("PostConfigCheckWait");
probe("BgpPeeringTor");
probe("BgpStats");
probe("NvueApiRunning");
probe("SkuValidation");
probe("HostUpdateInProgress");
probe("Quarantine");
probe("IbCleanupPending");

// Who reports about hosts and DPUs: what rules pick out, and what they store themselves.
source("forge-dpu-agent");
source("hardware-health.*");
source("host-update");
source("infiniband-cleanup");
source("scout");
source("SkuValidation");

// A DPU's report replaces all others of that DPU. An agent that never reported is an alert of its own.
dpu_report("dpu_health")
    .replaced_by("dpu_replace")
    .alert("StaleAgentVersion", [], "The DPU's agent was superseded more than a day ago")
        .when(|h, d| stale_agent(d) && !h.site.stale_agent_prevents_allocations)
    .alert("StaleAgentVersion", ["PreventAllocations"], "The DPU's agent was superseded more than a day ago")
        .when(|h, d| stale_agent(d) && h.site.stale_agent_prevents_allocations)
    // While DPUs are set up their agents may say what they like: it prevents nothing.
    .with("dpu_agent")
        .unclassified_when(|h, d| dpus_are_set_up(h))
        .or_alert("HeartbeatTimeout", ["PreventAllocations", "PreventHostStateChanges"],
            "The DPU's agent has not reported")
    .with("dpu_merge");

// What the host is judged by: a replacing report of the host alone, else everything. That the discovery image is silent
// matters only while nobody owns the host.
report("aggregate_health")
    .replaced_by("host_replace")
    .with_dpus("dpu_health")
    .with("host_merge").except("hardware-health.*").except("scout")
    .with("host_merge").only("scout")
        .when(|h| h.state.path == "Ready")
    .with("host_merge").only("hardware-health.*")
        .when(|h| h.site.hardware_health != "disabled")
        .unclassified_when(|h| h.site.hardware_health == "monitor_only")
        .or_alert("HeartbeatTimeout", ["PreventAllocations", "PreventHostStateChanges"],
            "No hardware health monitor has reported on the host")
    .alert("Quarantine", ["PreventAllocations"], "An operator has all traffic of the host blocked")
        .when(|h| h.host.quarantined)
    .with("rack_replace")
    .with("rack_merge");

judged_by("aggregate_health");

// What the agent itself says, whatever operators put in its place.
dpu_report("own_report")
    .with("dpu_agent");

// Where a DPU's first uplink shows: its replacing report, else its others.
dpu_report("uplink_report")
    .replaced_by("dpu_replace")
    .with("dpu_agent")
    .with("dpu_merge");

// What a host looks at before it boots over its primary DPU.
report("pxe_report")
    .replaced_by("host_replace")
    .with_dpus("uplink_report").when(|h, d| d.primary);

// What the rules themselves have stored about the host, to see whether it is there.
report("scout_report")
    .with("host_merge").only("scout");
report("update_report")
    .with("host_merge").only("host-update");
report("infiniband_report")
    .with("host_merge").only("infiniband-cleanup");

fn dpus_are_set_up(h) {
    h.state.path.within("DpuDiscoveringState")
        || h.state.path.within("DPUInit")
        || h.state.path.within("DPUReprovision")
}

fn stale_agent(d) {
    d.agent_superseded_age.or(0) > days(1)
}
