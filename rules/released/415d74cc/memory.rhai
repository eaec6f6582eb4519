// What is remembered of hosts and DPUs between states: causes of failure, notes and counters. Notes and counters are
// deleted when the host or DPU leaves the states they are `kept_in`, those with an empty list with every state.

failure_cause("NoError");
failure_cause("Discovery");
failure_cause("NVMECleanFailed");
failure_cause("BootStorageFailed");
failure_cause("MachineValidation");
failure_cause("BiosSetupFailed");
failure_cause("DpfProvisioning");
failure_cause("SpdmAttestationFailed");
failure_cause("MeasurementsCAValidationFailed");
failure_cause("MeasurementsFailedSignatureCheck");
failure_cause("MeasurementsNotReceived");
failure_cause("MeasurementsRetired");
failure_cause("MeasurementsRevoked");
failure_cause("MeasurementsTpmReplaced");
failure_cause("MeasurementsNoTpm");
failure_cause("MeasurementsWrongImage");
failure_cause("MeasurementsLogIncomplete");
failure_cause("Reprovisioning");
failure_cause("UnhandledState");

// Why the host is validated.
note("validation_context", ["ingestion", "cleanup"])
    .kept_in(["HostInit", "BomValidating", "Validation", "WaitingForCleanup", "PostAssignedMeasuring"]);

// A new host is wiped in the middle of its initialization, and continues there.
note("cleaning_for", ["ingestion"]).kept_in(["WaitingForCleanup", "BomValidating/UpdatingInventory", "Failed"]);

// The host has already reported since its last restart, so its boot need not be waited for.
note("skip_reboot_wait", ["yes"]).kept_in("HostInit/Discovered");

// A released host has just been power-cycled.
note("power_cycled", ["yes"]).kept_in("Assigned/HostPlatformConfiguration/UnlockHost/DisableLockdown");

// Nothing has changed on that host since, so the boot that began then is the one into the discovery image.
note("boot_goes_on", ["yes"]).kept_in(["Assigned/WaitingForDpusToUp", "Assigned/BootingWithDiscoveryImage"]);

// Whether lockdown is to be enabled or disabled.
note("lockdown", ["enable", "disable"]).kept_in("HostInit/WaitingForLockdown");

// Where measurements were requested; the host continues from there once they are good.
note("measuring_for", ["host_init", "ready", "release"])
    .kept_in(["HostInit/Measuring", "HostInit/SpdmMeasuring", "Measuring", "PostAssignedMeasuring", "Failed"]);

// Where reprovisioning began; the host returns there.
note("entered_from", ["ready", "assigned"]).kept_in(["HostReprovision", "DPUReprovision", "Failed", "Assigned/Failed"]);

// The host itself, and not its BMC, was restarted for its new firmware.
note("restarted_for_firmware", ["yes"]).kept_in("HostReprovision/NewFirmwareReportedWait");

// The power operation that a site's step has asked for.
note("asked_by_step", ["power_cycle", "bmc_reset"]).kept_in("Maintenance");

// Recovery restarts in the current state.
counter("recovery_reboots").kept_in([]);

// Restarts of a host whose installer was silent, in the current state.
counter("installer_restarts").kept_in([]);

// Network updates that were sent to the DPUs in the current state.
counter("updates_promoted").kept_in([]);

// Restarts that were repeated because the BMC's event log did not show them.
counter("repeated_restarts").kept_in([]);

// An operator has turned the host off in the current state, and nobody has turned it on since.
counter("operator_power_offs").kept_in([]);

// Attempts to power the host on in the current state.
counter("power_ons").kept_in([]);

// Failures of the BIOS setup, counted over the whole loop of setup, job and polling.
counter("bios_config_retries").kept_in([
    "HostInit/WaitingForPlatformConfiguration",
    "HostInit/WaitingForLockdown",
    "HostInit/WaitingForBiosJob",
    "HostInit/PollingBiosSetup",
    "HostInit/SetBootOrder",
    "Assigned/HostPlatformConfiguration"
]);

// Boot orders that the BMC accepted but did not show afterwards.
counter("boot_order_retries").kept_in(["HostInit/SetBootOrder", "Assigned/HostPlatformConfiguration/SetBootOrder"]);

// Repairs of a boot configuration that was lost.
counter("boot_repairs").kept_in([
    "Validation",
    "BomValidating",
    "HostInit/Discovered",
    "HostInit/WaitingForLockdown",
    "Assigned/HostPlatformConfiguration",
    "Assigned/WaitingForDpusToUp",
    "Assigned/BootingWithDiscoveryImage",
    "Assigned/WaitingForRebootToReady"
]);

// Changes of the lockdown that the BMC accepted but did not show afterwards.
counter("lockdown_retries").kept_in("HostInit/WaitingForLockdown");

// Attempts to lock a host in the current state.
counter("locks").kept_in([]);

// Changes of the UEFI password that did not take effect.
counter("uefi_password_retries").kept_in([
    "HostInit/UefiSetup",
    "Decommissioning/DeconfiguringHost",
    "Decommissioning/DeconfiguringDpus/WaitingForBootAfterBfbInstall"
]);

// UEFI passwords that were sent in the current state.
counter("uefi_passwords_sent").kept_in([]);

// Failures of boot storage jobs.
counter("boss_recoveries")
    .kept_in(["WaitingForCleanup/SecureEraseBoss", "WaitingForCleanup/CreateBossVolume"]);

// Checks of a DPU's secure boot status that needed a restart.
counter("secure_boot_checks")
    .kept_in(["DpuDiscoveringState/EnableSecureBoot", "DpuDiscoveringState/DisableSecureBoot"]);

// Restarts of a DPU that make a change of secure boot take effect.
counter("dpu_reboots").kept_in([
    "DpuDiscoveringState/EnableSecureBoot/RebootDPU",
    "DpuDiscoveringState/EnableSecureBoot/RebootDPUWait",
    "DpuDiscoveringState/DisableSecureBoot/RebootDPU",
    "DpuDiscoveringState/DisableSecureBoot/RebootDPUWait"
]);

// Resets after which the new firmware was not reported; updates that failed.
counter("firmware_resets").kept_in([]);
counter("firmware_retries").kept_in("HostReprovision");

// Wipes that only remove a foreign program, and clears of the TPM by the BIOS. Each is tried once.
counter("uncounted_wipes").kept_in(["HostInit/Measuring", "Measuring", "PostAssignedMeasuring"]);
counter("tpm_clears").kept_in(["HostInit/Measuring", "Measuring", "PostAssignedMeasuring", "WaitingForCleanup"]);

// Validations that were repeated because a test had not done its work.
counter("validation_repeats").kept_in("Validation");

// Power cycles that DPF has got in one installation.
counter("dpf_power_cycles").kept_in([
    "DPUInit/DpfStates/WaitingForReady",
    "DPUInit/DpfStates/HandleReboot",
    "DPUReprovision/DpfStates/WaitingForReady",
    "DPUReprovision/DpfStates/HandleReboot"
]);
