// Health: classifications, probes, and how reports are combined.

// What alerts prevent besides state changes: allocating the host, releasing it, or showing its network as applied.
classification("PreventAllocations").prevents("allocation");
classification("PreventHostStateChanges").prevents("readiness");
classification("PreventInstanceDeletion").prevents("release");
classification("SuppressExternalAlerting");
classification("ExcludeFromStateMachineSla");
classification("StopRebootForAutomaticRecoveryFromStateMachine");

// Classifications of hardware faults. None holds up a release.
classification("Leak").prevents("allocation");
classification("SensorFatal").prevents("allocation");
classification("Hardware");
classification("LeakDetector");
classification("SensorCritical");
classification("SensorFailure");
classification("SensorOk");
classification("SensorWarning");
classification("SerialConsole");

// Probes of what the controller reads from BMCs, beside `Leak` and `IntrusionSensorTriggered`.
probe("CriticalPart");
probe("PartWarning");
probe("BrokenSensor");
probe("RackLeak");
probe("SensorsUnread");
probe("GpuEccOff");
probe("BmcUnverified");
probe("BmcAccountsChanged");

// Probes of the controller.
probe("HeartbeatTimeout");
probe("StaleAgentVersion");
probe("MissingReport");
probe("SkuValidation");
probe("PartMissing");
probe("HostUpdateInProgress");
probe("FirmwareOutdated");
probe("FirmwareUnproven");
probe("FirmwareUnread");
probe("Quarantine");
probe("IbCableChanged");
probe("IbCleanupPending");
probe("IbFabricOpen");
probe("IbFabricUnread");
probe("IbPortConflict");
probe("IbPortDown");
probe("IbPortUnread");
probe("IbPortUnseen");
probe("TenantReportedIssue");
probe("ReleaseHeldUp");
probe("NeverGivenVersion");

// Probes of hardware health monitors.
probe("BmcLeakDetection");
probe("BmcSensor");
probe("BmsLeakDetectRack");
probe("BmsLeakDetectRackTray");
probe("BmsLeakSensorFaultRack");
probe("FanSpeed");
probe("IntrusionSensorTriggered");
probe("Leak");
probe("NvueLeakage");
probe("Power");
probe("PowerSupply");
probe("Temperature");
probe("Thermal");
probe("Voltage");

// Probes of services that explore BMCs or validate machines.
probe("BmcExplorationFailure");
probe("FailedValidationTest");
probe("FailedValidationTestCompletion");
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

// Raised by these rules, where measured boot only alerts.
probe("UntrustedBoot");

// Sources of health reports that rules select or store.
source("forge-dpu-agent");
source("hardware-health.*");
source("host-update");
source("infiniband-cleanup");
source("release");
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
        .when(|h| h.site.hardware_health.or("disabled") != "disabled" && h.site.sensors)
        .unclassified_when(|h| only_monitors(h))
    .with("host_merge").only("hardware-health.*")
        .when(|h| h.site.hardware_health.or("disabled") != "disabled" && !h.site.sensors)
        .unclassified_when(|h| only_monitors(h))
        .or_alert("HeartbeatTimeout", ["PreventAllocations", "PreventHostStateChanges"],
            "No hardware health monitor has reported on the host")
    .alert("MissingReport", [], "A hardware health monitor has not reported for longer than it may")
        .when(|h| h.site.hardware_health.or("disabled") == "monitor_only" && monitor_is_silent(h))
    .alert("MissingReport", ["PreventAllocations"], "A hardware health monitor has not reported for longer than it may")
        .when(|h| h.site.hardware_health.or("disabled") == "enabled" && monitor_is_silent(h))
    .alert("UntrustedBoot", [], "The host's boot is not trusted: `sitectl host attestation` says why")
        .when(|h| h.attestation.reported && !is_measured(h))
    .alert("Leak", ["Hardware", "Leak", "PreventAllocations"], "Coolant leaks: {sensors.leaks}")
        .when(|h| has_leak(h)).unclassified_when(|h| only_monitors(h))
    .alert("RackLeak", ["Hardware", "Leak", "PreventAllocations"], "Several hosts in the rack have a leak")
        .when(|h| rack_leaks(h)).unclassified_when(|h| only_monitors(h))
    .alert("CriticalPart", ["Hardware", "PreventAllocations"], "The BMC calls critical: {sensors.critical}")
        .when(|h| has_critical_part(h)).unclassified_when(|h| only_monitors(h))
    .alert("PartWarning", ["Hardware"], "The BMC warns of: {sensors.warnings}")
        .when(|h| counts(h, h.sensors.warnings) && h.sensors.warning_age.or(0) >= timeout("part_warning_wait"))
    .alert("IntrusionSensorTriggered", ["Hardware"], "The chassis is or was open: {sensors.intrusions}")
        .when(|h| counts(h, h.sensors.intrusions))
    .alert("BrokenSensor", ["Hardware", "SensorFailure"], "Out of order: {sensors.broken}")
        .when(|h| h.sensors.broken.any(|part| !part.starts_with("bmc ") && !is_false_alarm(h, part)))
    .alert("BmcUnverified", ["Hardware", "PreventAllocations"], "A BMC may be another machine's: {sensors.broken}")
        .when(|h| h.sensors.broken.any(|part| part.starts_with("bmc ")))
        .unclassified_when(|h| only_monitors(h) || !h.site.sensors)
    .alert("BmcAccountsChanged", ["PreventAllocations"], "The BMC's accounts have changed: {hardware.bmc_account_changes}")
        .when(|h| !h.hardware.bmc_account_changes.is_empty())
    .alert("GpuEccOff", ["Hardware", "PreventAllocations"], "A GPU does not correct its memory: {sensors.warnings}")
        .when(|h| h.sensors.warnings.any(|part| part.starts_with("ecc_mode ") && !is_false_alarm(h, part)))
        .unclassified_when(|h| only_monitors(h))
    .alert("SensorsUnread", ["Hardware"], "The health of the host's parts is not read: {sensors.unread}")
        .when(|h| h.sensors.unread_age.or(0) >= timeout("monitor_reporting_timeout"))
    .alert("FirmwareOutdated", [], "Firmware is behind the site's catalogue")
        .when(|h| firmware_is_outdated(h) && !h.site.outdated_firmware_prevents_allocations)
    .alert("FirmwareOutdated", ["PreventAllocations"], "Firmware is behind the site's catalogue")
        .when(|h| firmware_is_outdated(h) && h.site.outdated_firmware_prevents_allocations)
    .alert("FirmwareUnproven", ["PreventAllocations"], "The host has yet to prove its new firmware")
        .when(|h| h.updates.unproven)
    .alert("FirmwareUnread", ["PreventAllocations"], "Firmware has not been read since the host became free")
        .when(|h| h.updates.unread && h.site.outdated_firmware_prevents_allocations && h.state.path == "Ready")
    .alert("IbFabricOpen", ["PreventAllocations"], "InfiniBand does not keep tenants apart: {infiniband.openings}")
        .when(|h| !h.infiniband.openings.is_empty())
    .alert("IbFabricUnread", ["PreventAllocations"], "InfiniBand cannot be read or changed")
        .when(|h| h.infiniband.fault != "" && h.infiniband.ports > 0 && !h.instance.present)
    .alert("IbCleanupPending", ["PreventAllocations"], "May still have a tenant's key: {infiniband.surplus}")
        .when(|h| !h.infiniband.surplus.is_empty() && !h.instance.present)
    .alert("IbPortUnread", ["PreventAllocations"], "The fabric's agent has not read: {infiniband.unread}")
        .when(|h| !h.infiniband.unread.is_empty())
    .alert("IbPortDown", ["PreventAllocations"], "Down: {infiniband.down}")
        .when(|h| !h.infiniband.down.is_empty())
    .alert("IbPortUnseen", ["PreventAllocations"], "Not seen on the fabric: {infiniband.unseen}")
        .when(|h| !h.infiniband.unseen.is_empty())
    .alert("IbPortConflict", ["PreventAllocations"], "GUIDs or cables are mixed up: {infiniband.conflicts}")
        .when(|h| !h.infiniband.conflicts.is_empty())
    .alert("IbCableChanged", [], "On a new cable: {infiniband.recabled}")
        .when(|h| !h.infiniband.recabled.is_empty())
    .alert("PartMissing", ["Hardware", "PreventAllocations"], "The inventory has lost: {hardware.missing_parts}")
        .when(|h| !h.hardware.missing_parts.is_empty())
    .alert("Quarantine", ["PreventAllocations"], "All traffic through the host's DPUs is blocked")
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
report("release_report")
    .with("host_merge").only("release");

// A repair service works on the host, or is asked to.
report("repair_report")
    .with("host_merge").only("repair-request")
    .with("host_merge").only("request-online-repair");

fn dpus_are_set_up(h) {
    h.state.path.within("DpuDiscoveringState")
        || h.state.path.within("DPUInit")
        || h.state.path.within("DPUReprovision")
}

fn only_monitors(h) {
    h.site.hardware_health.or("disabled") == "monitor_only"
}

fn has_leak(h) {
    counts(h, h.sensors.leaks)
}

fn rack_leaks(h) {
    h.sensors.leaking_in_rack > 0 && h.sensors.leaking_in_rack >= limit("rack_leak_hosts")
}

fn has_critical_part(h) {
    counts(h, h.sensors.critical) && h.sensors.critical_age.or(0) >= timeout("critical_part_wait")
}

fn counts(h, parts) {
    parts.any(|part| !is_false_alarm(h, part))
}

// The parts whose faults a site ignores, such as: h.host.model == "xe9680" && part == "sensor CPU1 Temp"
fn is_false_alarm(h, part) {
    false
}

fn monitor_is_silent(h) {
    h.host.monitor_age.or(0) > timeout("monitor_reporting_timeout")
}

fn stale_agent(d) {
    d.agent_superseded_age.or(0) > days(1)
}
