// Health: classifications, probes, and how reports are combined.

// What alerts prevent besides state changes: allocating the host, releasing it, or showing its network as applied.
classification("PreventAllocations").prevents("allocation");
classification("PreventHostStateChanges").prevents("readiness");
classification("PreventInstanceDeletion").prevents("release");
classification("SuppressExternalAlerting");
classification("ExcludeFromStateMachineSla");
classification("StopRebootForAutomaticRecoveryFromStateMachine");

// Classifications of hardware health monitors. They describe an alert and prevent nothing.
classification("Hardware");
classification("Leak");
classification("LeakDetector");
classification("SensorCritical");
classification("SensorFailure");
classification("SensorFatal");
classification("SensorOk");
classification("SensorWarning");

// Probes of the controller.
probe("HeartbeatTimeout");
probe("StaleAgentVersion");
probe("MissingReport");
probe("SkuValidation");
probe("HostUpdateInProgress");
probe("Quarantine");
probe("IbCleanupPending");
probe("TenantReportedIssue");

// Probes of hardware health monitors.
probe("BmcLeakDetection");
probe("BmcSensor");
probe("FanSpeed");
probe("Leak");
probe("Power");
probe("PowerSupply");
probe("Temperature");
probe("Thermal");
probe("Voltage");

// Probes of services that explore BMCs, validate machines or watch InfiniBand.
probe("BmcExplorationFailure");
probe("FailedValidationTest");
probe("FailedValidationTestCompletion");
probe("IbPortDown");
probe("PoweredOff");
probe("SerialNumberMismatch");

// Probes of operators and repair services.
probe("Maintenance");
probe("OnLineRepair");
probe("RequestOnlineRepair");
probe("RequestRepair");

// Probes of the DPU agents.
probe("BgpDaemonEnabled");
probe("BgpPeeringRouteServer");
probe("BgpPeeringTor");
probe("BgpStats");
probe("ClientCertificate");
probe("ConfigDrift");
probe("ContainerExists");
probe("ControlPlanePolicy");
probe("DhcpServer");
probe("DpuDiskUtilizationCheck");
probe("DpuDiskUtilizationCritical");
probe("FileExists");
probe("FileIsValid");
probe("HealthProbes");
probe("HostPort");
probe("Ifreload");
probe("MetadataService");
probe("NetworkConfig");
probe("NvueApiRunning");
probe("PostConfigCheckWait");
probe("RestrictedMode");
probe("ServiceRunning");
probe("SupervisorctlStatus");
probe("UnexpectedBgpPeer");
probe("UplinkState");

// Sources of health reports that rules select or store.
source("forge-dpu-agent");
source("hardware-health.*");
source("host-update");
source("infiniband-cleanup");
source("repair-request");
source("request-online-repair");
source("scout");
source("SkuValidation");

// A replacing report of a DPU hides its others. An agent that never reported raises an alert.
dpu_report("dpu_health")
    .replaced_by("dpu_replace")
    .alert("StaleAgentVersion", [], "The DPU's agent was superseded more than a day ago")
        .when(|h, d| stale_agent(d) && !h.site.stale_agent_prevents_allocations)
    .alert("StaleAgentVersion", ["PreventAllocations"], "The DPU's agent was superseded more than a day ago")
        .when(|h, d| stale_agent(d) && h.site.stale_agent_prevents_allocations)
    // While DPUs are being set up, alerts of their agents prevent nothing.
    .with("dpu_agent")
        .unclassified_when(|h, d| dpus_are_set_up(h))
        .or_alert("HeartbeatTimeout", ["PreventAllocations", "PreventHostStateChanges"],
            "The DPU's agent has not reported")
    .with("dpu_merge");

// The health that decisions use: a replacing report of the host alone, else everything merged. A silent discovery image
// matters only while the host has no tenant.
report("aggregate_health")
    .replaced_by("host_replace")
    .with_dpus("dpu_health")
    .with("host_merge").except("hardware-health.*").except("scout")
    .with("host_merge").only("scout")
        .when(|h| h.state.path == "Ready")
    .with("host_merge").only("hardware-health.*")
        .when(|h| h.site.hardware_health.or("disabled") != "disabled")
        .unclassified_when(|h| h.site.hardware_health.or("disabled") == "monitor_only")
        .or_alert("HeartbeatTimeout", ["PreventAllocations", "PreventHostStateChanges"],
            "No hardware health monitor has reported on the host")
    .alert("MissingReport", [], "A hardware health monitor has not reported for longer than it may")
        .when(|h| h.site.hardware_health.or("disabled") == "monitor_only" && monitor_is_silent(h))
    .alert("MissingReport", ["PreventAllocations"], "A hardware health monitor has not reported for longer than it may")
        .when(|h| h.site.hardware_health.or("disabled") == "enabled" && monitor_is_silent(h))
    .alert("Quarantine", ["PreventAllocations"], "An operator has all traffic of the host blocked")
        .when(|h| h.host.quarantined)
    .with("rack_replace")
    .with("rack_merge");

judged_by("aggregate_health");

// The agent's own report, even where an operator's report replaces it.
dpu_report("own_report")
    .with("dpu_agent");

// The reports with the state of a DPU's first uplink: its replacing report, else its others.
dpu_report("uplink_report")
    .replaced_by("dpu_replace")
    .with("dpu_agent")
    .with("dpu_merge");

// Checked before a host boots over its primary DPU.
report("pxe_report")
    .replaced_by("host_replace")
    .with_dpus("uplink_report").when(|h, d| d.primary);

// Reports that the rules store themselves; other rules ask whether they exist.
report("scout_report")
    .with("host_merge").only("scout");
report("update_report")
    .with("host_merge").only("host-update");
report("infiniband_report")
    .with("host_merge").only("infiniband-cleanup");

// A repair service works on the host, or is asked to.
report("repair_report")
    .with("host_merge").only("repair-request")
    .with("host_merge").only("request-online-repair");

fn dpus_are_set_up(h) {
    h.state.path.within("DpuDiscoveringState")
        || h.state.path.within("DPUInit")
        || h.state.path.within("DPUReprovision")
}

fn monitor_is_silent(h) {
    h.host.monitor_age.or(0) > timeout("monitor_reporting_timeout")
}

fn stale_agent(d) {
    d.agent_superseded_age.or(0) > days(1)
}
