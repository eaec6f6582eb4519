// What states, probes and classifications are for. The controller knows them only by these lines, so a new name has to
// be here too. `Group/*` stands for `Group` and all states below it, and `*End` for all states that end so.
// docs/reference/purposes.md says what each purpose does.

// A tenant's way.
purpose("free", "Ready");
purpose("assigned", "Assigned/*");
purpose("handing_over", "Assigned/WaitingForRebootToReady");
purpose("in_use", "Assigned/Ready");
purpose("network_update", "Assigned/NetworkConfigUpdate/*");
purpose("segment_wait", "Assigned/WaitingForNetworkSegmentToBeReady");
purpose("segment_wait", "Assigned/NetworkConfigUpdate/WaitingForNetworkSegmentToBeReady");
purpose("release_start", ["Assigned/HostPlatformConfiguration/FactoryResetBmc", "Assigned/SwitchToAdminNetwork"]);

// Updates.
purpose("host_update", "HostReprovision/*");
purpose("dpu_update", "DPUReprovision/*");
purpose("failed_update", ["HostReprovision/FailedFirmwareUpgrade", "DPUReprovision/InstallDpuOs/InstallationError"]);
purpose("flashing", [
    "HostReprovision/WaitingForRackFirmwareUpgrade",
    "HostReprovision/WaitingForManualUpgrade",
    "HostReprovision/WaitingForScoutUpgrade",
    "HostReprovision/WaitingForScript",
    "HostReprovision/WaitingForUpload",
    "HostReprovision/WaitingForFirmwareUpgrade",
    "HostReprovision/ResetForNewFirmware",
    "HostReprovision/NewFirmwareReportedWait",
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
]);

// Other work on a host.
purpose("machine_validation", "Validation/*");
purpose("bom_validation", "BomValidating/*");
purpose("power_operation", "Maintenance/*");
purpose("failed", "Failed/*");
purpose("bmc_rotation", "RotatingBmc/*");

// Leaving the site.
purpose("decommissioning", "Decommissioning/*");
purpose("oob_dhcp_wait", "Decommissioning/WaitingForOobDhcpAcknowledgement");
purpose("bmc_dhcp_wait", "Decommissioning/WaitingForBmcDhcpAcknowledgement");
purpose("without_bmc", [
    "Decommissioning/WaitingForBmcDhcpAcknowledgement",
    "Decommissioning/DeletingManagedCredentials",
    "Decommissioning/Decommissioned"
]);
purpose("deletion", "ForceDeletion/*");

// The phases of a host's cycle that follow from none of the above.
purpose("phase_setup", ["Created/*", "ConfigureAstra/*", "DpuDiscoveringState/*", "DPUInit/*", "HostInit/*"]);
purpose("phase_provisioning", ["PreAssignedMeasuring/*", "StartAssignmentCycle/*"]);
purpose("phase_cleaning", "WaitingForCleanup/*");
purpose("phase_validation", ["HostInit/Discovered", "Measuring/*", "PostAssignedMeasuring/*"]);
purpose("phase_failed", "*Failed");

// Probes.
purpose("silence", "HeartbeatTimeout");
purpose("planned_work", ["Maintenance", "HostUpdateInProgress"]);
purpose("tenant_issue", "TenantReportedIssue");
purpose("unclean_port", "IbCleanupPending");
purpose("fenced_dpu", "NeverGivenVersion");
purpose("unproven_firmware", "FirmwareUnproven");
purpose("settling", "PostConfigCheckWait");
purpose("danger", ["Leak", "BmcLeakDetection", "BmsLeakDetectRackTray", "NvueLeakage"]);
purpose("routine", ["Quarantine", "FirmwareOutdated", "FirmwareUnproven", "FirmwareUnread", "StaleAgentVersion"]);

// Classifications. Agents and monitors report these names, so add your own beside them.
purpose("out_of_service", "PreventAllocations");
purpose("holds_host", "PreventHostStateChanges");
purpose("no_paging", "SuppressExternalAlerting");
