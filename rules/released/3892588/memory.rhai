// What hosts and DPUs carry from state to state: causes of failure, notes and counters. What is not kept is forgotten
// when a state is left.

failure_cause("NoError");
failure_cause("Discovery");
failure_cause("NVMECleanFailed");
failure_cause("MachineValidation");
failure_cause("BiosSetupFailed");
failure_cause("DpfProvisioning");
failure_cause("SpdmAttestationFailed");
failure_cause("MeasurementsCAValidationFailed");
failure_cause("MeasurementsFailedSignatureCheck");
failure_cause("MeasurementsNotReceived");
failure_cause("MeasurementsRetired");
failure_cause("MeasurementsRevoked");
failure_cause("Reprovisioning");
failure_cause("UnhandledState");

// Why the host is validated: what it is to be fit for.
note("validation_context", ["ingestion", "cleanup"])
    .kept_in(["HostInit", "BomValidating", "Validation", "WaitingForCleanup", "PostAssignedMeasuring"]);

// The host has been up since its last restart, so nobody has to wait for a report of its boot.
note("skip_reboot_wait", ["yes"]).kept_in("HostInit/Discovered");

// Which way lockdown is to change.
note("lockdown", ["enable", "disable"]).kept_in("HostInit/WaitingForLockdown");

// Where measurements were asked for, and where a host goes on when they are good.
note("measuring_for", ["host_init", "ready", "release"])
    .kept_in(["HostInit/Measuring", "HostInit/SpdmMeasuring", "Measuring", "PostAssignedMeasuring", "Failed"]);

// Where reprovisioning began, and so where it ends.
note("entered_from", ["ready", "assigned"]).kept_in(["HostReprovision", "DPUReprovision", "Failed", "Assigned/Failed"]);

// Restarts of the present state that were meant to help it along.
counter("recovery_reboots").kept_in([]);

// The last restart was repeated because no log shows it.
counter("repeated_restarts").kept_in([]);

// Tries to switch the host on in the present state.
counter("power_ons").kept_in([]);

// Failures of the BIOS setup, through the whole loop of setup, job and polling.
counter("bios_config_retries").kept_in([
    "HostInit/WaitingForPlatformConfiguration",
    "HostInit/WaitingForLockdown",
    "HostInit/WaitingForBiosJob",
    "HostInit/PollingBiosSetup",
    "HostInit/SetBootOrder",
    "Assigned/HostPlatformConfiguration"
]);

// Boot orders that the BMC took and did not show afterwards.
counter("boot_order_retries").kept_in(["HostInit/SetBootOrder", "Assigned/HostPlatformConfiguration/SetBootOrder"]);

// Repairs of a boot configuration that had been undone.
counter("boot_repairs").kept_in("Validation");

// Failures of boot storage jobs.
counter("boss_recoveries")
    .kept_in(["WaitingForCleanup/SecureEraseBoss", "WaitingForCleanup/CreateBossVolume"]);

// Looks at a DPU's secure boot status that needed a restart.
counter("secure_boot_checks")
    .kept_in(["DpuDiscoveringState/EnableSecureBoot", "DpuDiscoveringState/DisableSecureBoot"]);

// Restarts of a DPU so that a change of secure boot takes effect.
counter("dpu_reboots").kept_in([
    "DpuDiscoveringState/EnableSecureBoot/RebootDPU",
    "DpuDiscoveringState/EnableSecureBoot/RebootDPUWait",
    "DpuDiscoveringState/DisableSecureBoot/RebootDPU",
    "DpuDiscoveringState/DisableSecureBoot/RebootDPUWait"
]);

// Resets after which new firmware did not show, and updates that failed.
counter("firmware_resets").kept_in([]);
counter("firmware_retries").kept_in("HostReprovision");
